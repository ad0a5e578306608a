package integration_test

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
)

// raw sends bytes and returns all output until the server closes the connection.
func raw(c *servertest.Client, request []byte) string {
	c.T.Helper()
	if _, err := c.Conn.Write(request); err != nil {
		c.T.Fatal(err)
	}
	all, err := io.ReadAll(c.Conn)
	if err != nil {
		c.T.Fatal(err)
	}
	return string(all)
}

// multiLines lists commands whose replies must each match those of Redis. No other client is connected.
const multiLines = `
exec
multi
get a
exec
multi
nosuch x
exec
multi
client nosuch
exec
multi
set a
exec
multi
discard a
exec
multi
multi a
exec
multi
shutdown
exec
multi
command count x
exec
multi
reset
exec
watch a
set a 1
reset
multi
exec
config set requirepass secret
multi
reset
multi
set a 1
exec
auth secret
exec
config set requirepass ""
set big "0123456789012345678901234567890123456789"
config set maxmemory 1
multi
ping
discard x
exec
multi
discard
config set maxmemory 0
multi
get big
ping
config set maxmemory 1
exec
config set maxmemory 0
reset
del a
multi
set big 1
get big
client setname in-multi
object encoding big
keys b*
dbsize
scan 0 count 100
randomkey
exists big
incr nosuch
sadd big x
select 3
dbsize
set other 1
keys *
swapdb 0 3
keys *
flushdb
dbsize
select 0
exists other
unwatch
config set maxmemory bla
time x
exec
client getname
keys *
`

// TestTransactionsAgainstRedis runs multiLines on both servers. The memory cases set maxmemory from the same
// connection, because a queued CONFIG SET would take effect too late.
func TestTransactionsAgainstRedis(t *testing.T) {
	oracle := oracletest.Start(t)
	ts := servertest.Start(t, 2)
	ours := ts.Dial()
	for line := range strings.Lines(strings.TrimSpace(multiLines)) {
		args := servertest.Words(strings.TrimSpace(line))
		want, got := servertest.FlatOracle(oracle.Do(args...)), servertest.Flat(ours.Do(args...))
		if got != want {
			t.Errorf("%s: got %s, want %s", strings.TrimSpace(line), got, want)
		}
	}
}

// Commands with a Valkey-only option reject other extra arguments before they run or are queued, as in Redis.
func TestExtraArguments(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("exec x", "-EXECABORT Transaction discarded because of: wrong number of arguments for 'exec' command")
		c.Want("multi", "OK")
		c.Want("sismember s m xx", "QUEUED")
		c.Want("sismember s m x", "-ERR wrong number of arguments for 'sismember' command")
		c.Want("move k 1 replace x", "-ERR wrong number of arguments for 'move' command")
		c.Want("exec", "-EXECABORT Transaction discarded because of previous errors.")
		c.Want("sismember s m xx", "-1")
	})
}

// TestExecConditions checks that EXEC runs nothing unless all its conditions hold.
func TestExecConditions(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Want("set a 1", "OK")
		c.Want("rpush list x", "1")
		const ran, not = "*[+OK ]", "null"
		for conditions, want := range map[string]string{
			"ifeq a 1": ran, "ifeq a 2": not, "ifeq none 1": not, "ifne a 1": not, "IFNE a 2": ran, "ifne none 1": ran,
			"nx a": not, "nx none": ran, "xx a": ran, "xx none": not, "xx list": ran,
			"xx a ifeq a 1 nx none": ran, "xx a ifeq a 1 xx none": not, "xx none ifeq list x": not,
			"ifeq list x": "-EXECABORT Transaction discarded because of: " + command.ErrWrongType,
			"ifeq a":      "-EXECABORT Transaction discarded because of: invalid check condition syntax",
			"xx none a":   "-EXECABORT Transaction discarded because of: invalid check condition syntax",
		} {
			c.Want("set ran 0", "OK")
			c.Want("multi", "OK")
			c.Want("set ran 1", "QUEUED")
			c.Want("exec "+conditions, want)
			if want == ran {
				c.Want("get ran", "1")
			} else {
				c.Want("get ran", "0")
			}
			c.Want("exec", "-ERR EXEC without MULTI")
		}
		c.Want("exec nx a", "-ERR EXEC without MULTI")
		c.Want("acl setuser bob on nopass +@all ~q", "OK")
		c.Want("auth bob x", "OK")
		c.Want("multi", "OK")
		c.Want("exec xx a", "-EXECABORT Transaction discarded because of: NOPERM No permissions to access a key")
	})
}

// TestClientFieldsOfTransactions compares the transaction fields of CLIENT INFO, before and during EXEC.
func TestClientFieldsOfTransactions(t *testing.T) {
	oracle := oracletest.Start(t)
	ts := servertest.Start(t, 2)
	ours, mine := ts.Dial(), ts.Dial()
	other := servertest.DialOracle(t, oracle)
	id, oracleID := fmt.Sprint(ours.Do("CLIENT", "ID").Int), oracle.Do("CLIENT", "ID").Text
	look := func(when string) {
		t.Helper()
		got := servertest.ClientFields(mine.Do("CLIENT", "LIST", "ID", id).Str)
		want := servertest.ClientFields(other.Do("CLIENT", "LIST", "ID", oracleID).Str)
		for _, name := range []string{"flags", "multi", "multi-mem", "cmd"} {
			if got[name] != want[name] {
				t.Errorf("%s: %s=%s, want %s", when, name, got[name], want[name])
			}
		}
	}
	for _, line := range strings.Split("watch k|multi|set k 1|mset k 2 l 33333|client info|set k|get k|exec|watch k|set k 2|multi|get k|"+
		"exec|nosuch|client nosuch|get|watch k|set k 1|unwatch|watch k|set k 1|discard|multi|discard|multi|reset|ping", "|") {
		oracle.Do(servertest.Words(line)...)
		ours.Line(line)
		look(line)
	}
	inside := func(list string) (text string) {
		f := servertest.ClientFields(list)
		for _, name := range []string{"flags", "multi", "multi-mem", "argv-mem", "cmd"} {
			text += name + "=" + f[name] + " "
		}
		return text
	}
	var want, got string
	for _, line := range []string{"multi", "ping", "client info", "exec"} {
		w, g := oracle.Do(servertest.Words(line)...), ours.Line(line)
		if line == "exec" {
			want, got = inside(w.Elems[1].Text), inside(g.Elems[1].Str)
		}
	}
	if got != want {
		t.Errorf("inside: got %s, want %s", got, want)
	}
}

// TestStatisticsOfTransactions compares the counters that transactions change.
func TestStatisticsOfTransactions(t *testing.T) {
	oracle := oracletest.Start(t)
	ours := servertest.Start(t, 2).Dial()
	for _, line := range strings.Split("config resetstat|multi|set k v|incr k|sadd k x|get k|exec|exec|discard|multi|nosuch|get k|exec|"+
		"exec|multi|get|discard|multi|multi|watch k|exec|watch k|set k 1|multi|get k|exec|config set maxmemory 1|multi|"+
		"get k|"+
		"set k 1|exec|config set maxmemory 0|multi|shutdown|exec|multi|keys *|flushall|exec|"+
		"exec x|sismember s m x|move k 1 x|multi|sismember s m x|exec|multi|get k|exec x", "|") {
		oracle.Do(servertest.Words(line)...)
		ours.Line(line)
	}
	pick := func(text string) (lines []string) {
		for line := range strings.SplitSeq(text, "\r\n") {
			name, value, _ := strings.Cut(line, ":")
			switch {
			case strings.HasPrefix(name, "cmdstat_"):
				f := servertest.ClientFields(strings.ReplaceAll(value, ",", " "))
				lines = append(lines, fmt.Sprint(name, " ", f["calls"], " ", f["rejected_calls"], " ", f["failed_calls"]))
			case strings.HasPrefix(name, "errorstat_"), name == "total_error_replies", name == "total_commands_processed":
				lines = append(lines, line)
			}
		}
		return lines
	}
	want, got := asSet(pick(oracle.Do("INFO", "everything").Text)), asSet(pick(ours.Do("INFO", "everything").Str))
	for line := range want {
		if !got[line] {
			t.Errorf("missing: %s", line)
		}
	}
	for line := range got {
		if !want[line] {
			t.Errorf("got: %s", line)
		}
	}
}

func asSet(lines []string) map[string]bool {
	set := map[string]bool{}
	for _, line := range lines {
		set[line] = true
	}
	return set
}

// TestReplyModesInTransactions checks that CLIENT REPLY in a transaction takes effect immediately, in the middle of
// EXEC's reply.
func TestReplyModesInTransactions(t *testing.T) {
	oracle, ts := oracletest.Start(t), servertest.Start(t, 1)
	for name, pipeline := range map[string]string{
		"off inside":     "multi|ping 1|client reply off|ping 2|exec|ping 3|client reply on|ping 4",
		"on inside":      "client reply off|multi|ping 1|client reply on|ping 2|exec|ping 3",
		"off and on":     "multi|client reply off|ping 1|client reply on|ping 2|exec|ping 3",
		"skip inside":    "multi|ping 1|client reply skip|ping 2|exec|ping 3|ping 4",
		"skip before":    "multi|ping 1|client reply skip|exec|ping 2",
		"exec skipped":   "multi|ping 1|exec|client reply skip|ping 2|ping 3",
		"queued skipped": "multi|client reply skip|ping 1|ping 2|exec|ping 3",
		"while off":      "client reply off|multi|ping 1|exec|client reply on|ping 2",
		"abort while off": "client reply off|multi|nosuch x|exec|client reply on|ping 2|multi|client reply off|nosuch x|exec|" +
			"ping 3",
	} {
		pipeline += "|quit"
		var bytes []byte
		for line := range strings.SplitSeq(pipeline, "|") {
			bytes = append(bytes, line+"\r\n"...)
		}
		want, got := raw(servertest.DialOracle(t, oracle), bytes), raw(ts.Dial(), bytes)
		if got != want {
			t.Errorf("%s: got %q, want %q", name, got, want)
		}
	}
}

// TestTimeIsFrozenInTransactions checks that all commands of a transaction see the same time.
func TestTimeIsFrozenInTransactions(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		for _, line := range []string{"multi", "set k v px 10", "debug sleep 0.02", "pttl k", "get k"} {
			c.Line(line)
		}
		if got, want := servertest.Flat(c.Line("exec")), "*[+OK +OK :10 $v ]"; got != want {
			t.Errorf("got %s, want %s", got, want)
		}
		c.Want("exists k", "0")
	})
}

// Queued commands count toward client-query-buffer-limit; otherwise a client could exhaust memory with them.
func TestQueueCountsAsUnread(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.Want("config set client-query-buffer-limit 1mb", "OK")
		c.Want("multi", "OK")
		value := strings.Repeat("x", 400<<10)
		for range 2 {
			if v := c.Do("SET", "k", value); v.Str != "QUEUED" {
				t.Fatalf("SET: %s", v)
			}
		}
		_, _ = c.Conn.Write(resp.AppendCommand(nil, "SET", "k", value))
		if !c.Closed() {
			t.Error("the connection is still open")
		}
	})
}
