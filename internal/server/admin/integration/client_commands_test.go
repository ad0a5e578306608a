package integration_test

import (
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/oracletest"
	"vermilion/internal/testutil/testclock"
)

func TestClientInfoShowsTheSession(t *testing.T) {
	testclock.Real(t) // it needs a Unix socket
	ts := servertest.Start(t, 2)
	c := ts.Dial()
	c.Want("client setname bob", "OK")
	c.Want("client no-evict on", "OK")
	c.Want("select 3", "OK")
	c.Do("HELLO", "3")
	v := c.Do("CLIENT", "INFO")
	f := servertest.ClientFields(v.Str)
	for name, want := range map[string]string{
		"id": strconv.FormatInt(c.Do("CLIENT", "ID").Int, 10), "name": "bob", "db": "3", "flags": "Ue", "cmd": "client|info",
		"resp": "3", "qbuf": "0", "argv-mem": "10", "obl": "0", "oll": "0", "omem": "0", "events": "r", "user": "default",
		"addr": ts.Socket + ":0", "laddr": ts.Socket + ":0", "multi": "-1", "redir": "-1",
	} {
		if f[name] != want {
			t.Errorf("%s=%s, want %s", name, f[name], want)
		}
	}
	for name, minSeconds := range map[string]int{"fd": 3, "age": 0, "idle": 0} {
		if n, err := strconv.Atoi(f[name]); err != nil || n < minSeconds {
			t.Errorf("%s=%s", name, f[name])
		}
	}
	if v.Format != "txt" {
		t.Errorf("got format %q, want txt", v.Format)
	}
	c.Do("RESET")
	if f := servertest.ClientFields(c.Do("CLIENT", "INFO").Str); f["name"] != "" || f["flags"] != "U" || f["db"] != "0" || f["resp"] != "2" {
		t.Errorf("after RESET: %v", f)
	}
}

func TestClientListOrderAndSelection(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 3)
		var ids []string
		var last *servertest.Client
		for range 7 {
			last = ts.Dial()
			ids = append(ids, strconv.FormatInt(last.Do("CLIENT", "ID").Int, 10))
		}
		list := func(args ...string) (got []string) {
			for line := range strings.Lines(last.Do(append([]string{"CLIENT", "LIST"}, args...)...).Str) {
				got = append(got, servertest.ClientFields(line)["id"])
			}
			return got
		}
		if got := list(); !slices.Equal(got, ids) {
			t.Errorf("got %v, want %v", got, ids)
		}
		if got := list("TYPE", "NORMAL"); !slices.Equal(got, ids) {
			t.Errorf("normal: got %v", got)
		}
		for _, none := range []string{"master", "replica", "slave", "pubsub"} {
			if got := list("TYPE", none); got != nil {
				t.Errorf("%s: got %v", none, got)
			}
		}
		if got, want := list("ID", ids[4], "999", ids[1], ids[4]), []string{ids[4], ids[1], ids[4]}; !slices.Equal(got, want) {
			t.Errorf("by ID: got %v, want %v", got, want)
		}
	})
}

// TestClientsAreFoundByAddress checks the address filters over TCP, while other clients leave.
func TestClientsAreFoundByAddress(t *testing.T) {
	testclock.Real(t) // it needs a Unix socket
	ts := servertest.Start(t, 2)
	ln, err := ts.Poll.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var clients []*servertest.Client
	for range 6 {
		conn, err := net.Dial("tcp", ln.Addr())
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		c := servertest.NewClient(t, conn)
		c.Want("ping", "PONG")
		clients = append(clients, c)
	}
	admin := ts.Dial()
	for i, c := range clients {
		address := c.Conn.LocalAddr().String()
		_, port, _ := net.SplitHostPort(address)
		for filter, want := range map[string]int{
			"addr " + address: 1, "addr 127.0.0.2:" + port: 0, "addr 127.0.0.1:0" + port: 0, "addr nonsense": 0,
			"addr " + ts.Socket + ":0": 1, "not-addr " + address: len(clients) - i,
			"laddr " + ln.Addr(): len(clients) - i, "ip 127.0.0.1": len(clients) - i, "ip 127.0.0.2": 0,
		} {
			if got := strings.Count(admin.Line("client list "+filter).Str, "\n"); got != want {
				t.Errorf("CLIENT LIST %s: %d clients, want %d", filter, got, want)
			}
		}
		admin.Want("client kill "+address, "OK")
		if !c.Closed() {
			t.Errorf("client %d is still connected", i)
		}
	}
}

// TestClientTrafficIsCounted checks that the counters in CLIENT INFO grow with the client's traffic.
func TestClientTrafficIsCounted(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		grown := func(do func()) map[string]int64 {
			t.Helper()
			before := servertest.ClientFields(c.Do("CLIENT", "INFO").Str)
			do()
			got := map[string]int64{}
			for name, value := range servertest.ClientFields(c.Do("CLIENT", "INFO").Str) {
				now, err := strconv.ParseInt(value, 10, 64)
				then, _ := strconv.ParseInt(before[name], 10, 64)
				if err == nil {
					got[name] = now - then
				}
			}
			return got
		}
		const infoCommand = 26 // bytes
		check := func(what string, got, want map[string]int64) {
			t.Helper()
			for name, n := range want {
				if got[name] != n {
					t.Errorf("%s: %s grew by %d, want %d", what, name, got[name], n)
				}
			}
		}
		check("nothing", grown(func() {}), map[string]int64{
			"tot-net-in": infoCommand, "tot-cmds": 1, "read-events": 1,
			"avg-pipeline-len-sum": 1, "avg-pipeline-len-cnt": 1,
		})
		check("a script", grown(func() {
			c.Do("EVAL", "redis.call('ping') redis.call('ping')", "0")
		}), map[string]int64{"tot-cmds": 4})
		check("a pipeline", grown(func() {
			c.Conn.Write([]byte(strings.Repeat("*1\r\n$4\r\nPING\r\n", 5)))
			for range 5 {
				c.Receive()
			}
		}), map[string]int64{
			"tot-net-in": infoCommand + 5*14, "tot-cmds": 6, "read-events": 2,
			"avg-pipeline-len-sum": 6, "avg-pipeline-len-cnt": 2,
		})
		c.Want("watch a b", "OK")
		if f := servertest.ClientFields(c.Do("CLIENT", "INFO").Str); f["watch"] != "2" {
			t.Errorf("got watch=%s, want 2", f["watch"])
		}
		c.Want("unwatch", "OK")

		other := ts.Dial()
		of := func(name string) int64 {
			id := strconv.FormatInt(c.Do("CLIENT", "ID").Int, 10)
			n, _ := strconv.ParseInt(servertest.ClientFields(other.Do("CLIENT", "LIST", "ID", id).Str)[name], 10, 64)
			return n
		}
		before := of("tot-cmds")
		c.Send("BLPOP", "list", "0")
		other.AwaitField("blocked_clients", "1")
		waits := servertest.ClientFields(other.Do("CLIENT", "LIST", "FLAGS", "b").Str)
		if waits["tot-cmds"] != strconv.FormatInt(before, 10) {
			t.Errorf("tot-cmds=%s while it waits, want %d", waits["tot-cmds"], before)
		}
		other.Do("RPUSH", "list", "x")
		c.Receive()
		if got := of("tot-cmds"); got != before+2 { // includes the CLIENT ID sent by the helper
			t.Errorf("tot-cmds=%d in the end, want %d", got, before+2)
		}
	})
}

func TestClientNoTouch(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.Want("set k v", "OK")
		c.Want("set l v", "OK")
		ts.Space.SetClockOffset(100 * time.Second)
		c.Await("the loop's clock", func() bool { return c.Line("object idletime k").Int >= 100 })
		c.Want("client no-touch on", "OK")
		if f := servertest.ClientFields(c.Do("CLIENT", "INFO").Str); f["flags"] != "T" {
			t.Errorf("got flags=%s, want T", f["flags"])
		}
		c.Want("get k", "v")
		c.Want("append k w", "2")
		c.Do("EVAL", "return redis.call('get', KEYS[1])", "1", "k")
		if idle := c.Line("object idletime k").Int; idle < 100 {
			t.Errorf("got idle time %d s, want at least 100", idle)
		}
		ts.Dial().Want("get l", "v") // another client's
		c.Want("touch k", "1")
		for _, key := range []string{"k", "l"} {
			if idle := c.Line("object idletime " + key).Int; idle > 50 {
				t.Errorf("%s: got idle time %d s, want at most 50", key, idle)
			}
		}
		c.Want("client no-touch off", "OK")
	})
}

func TestClientKill(t *testing.T) {
	testclock.Real(t) // it needs a Unix socket
	ts := servertest.Start(t, 2)
	caller := ts.Dial()
	var others []*servertest.Client
	for range 6 {
		others = append(others, ts.Dial())
		others[len(others)-1].Want("ping", "PONG")
	}
	id := func(c *servertest.Client) string { return strconv.FormatInt(c.Do("CLIENT", "ID").Int, 10) }
	for _, c := range others[:2] { // one on each loop
		if n := caller.Do("CLIENT", "KILL", "ID", id(c), "TYPE", "normal", "USER", "default").Int; n != 1 {
			t.Errorf("killed %d clients, want 1", n)
		}
		if !c.Closed() {
			t.Error("a killed client got a reply")
		}
	}
	if got := caller.InfoField("connected_clients"); got != "5" {
		t.Errorf("connected_clients %s, want 5", got)
	}
	caller.Want("client kill skipme yes", "4")
	for _, c := range others[2:] {
		if !c.Closed() {
			t.Error("a killed client got a reply")
		}
	}
	caller.Want("client kill addr "+ts.Socket+":0 laddr "+ts.Socket+":0 skipme no", "1")
	if !caller.Closed() {
		t.Error("the client that killed itself is still connected")
	}
	caller = ts.Dial()
	caller.Want("client kill "+ts.Socket+":0", "OK")
	if !caller.Closed() {
		t.Error("the client that killed itself by address is still connected")
	}
}

// TestClientKillWhileBusy kills clients of both loops that are in the middle of pipelines.
func TestClientKillWhileBusy(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 2)
	var busy sync.WaitGroup
	for n := range 8 {
		busy.Go(func() {
			for range 8 {
				c := ts.Dial()
				pipeline := strings.Repeat("*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n"+strconv.Itoa(n)+"\r\n", 50) +
					strings.Repeat("*2\r\n$6\r\nCLIENT\r\n$4\r\nLIST\r\n", 5)
				for range 5 {
					if _, err := c.Conn.Write([]byte(pipeline)); err != nil {
						break
					}
				}
				c.Conn.Close()
			}
		})
	}
	killer := ts.Dial()
	for range 60 {
		killer.Do("CLIENT", "KILL", "TYPE", "normal")
		killer.Do("INFO", "everything")
	}
	busy.Wait()
	killer.Want("ping", "PONG")
}

// TestPostIsCutOff makes the server close a connection while its reply is open.
func TestPostIsCutOff(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.Send("PING")
		c.Send("POST", "/")
		for replies := 0; !c.Closed(); replies++ {
			if replies == 1 { // the PONG was one
				t.Fatal("still connected")
			}
		}
		ts.Dial().Want("ping", "PONG")
	})
}

func TestClientReply(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.Start(t, 1).Dial()
		c.Send("CLIENT", "REPLY", "OFF")
		c.Send("PING", "1")
		c.Send("CLIENT", "REPLY", "SKIP")
		c.Send("NOSUCH")
		c.Want("client reply on", "OK")
		c.Want("ping 2", "2")
		c.Send("CLIENT", "REPLY", "SKIP")
		c.Send("PING", "3")
		c.Want("ping 4", "4")
		c.Send("CLIENT", "REPLY", "SKIP")
		c.Want("client reply on", "OK")
		c.Want("ping 5", "5")
		if got := c.InfoField("errorstat_ERR"); got != "count=1" {
			t.Errorf("got errorstat_ERR %s, want count=1 for an error whose reply was suppressed", got)
		}
	})
}

func TestKilledClientsMemoryIsReturned(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		caller := ts.Dial()
		caller.Want("ping", "PONG")
		before := caller.InfoField("mem_clients_normal")
		for i := range 20 {
			ts.Dial().Do("ECHO", strings.Repeat("x", 100*i))
		}
		if n := caller.Do("CLIENT", "KILL", "SKIPME", "yes").Int; n != 20 {
			t.Errorf("killed %d clients, want 20", n)
		}
		caller.Want("ping", "PONG")
		if after := caller.InfoField("mem_clients_normal"); after != before {
			t.Errorf("mem_clients_normal %s, want %s", after, before)
		}
		if got := fmt.Sprint(len(strings.Split(strings.TrimSpace(caller.Do("CLIENT", "LIST").Str), "\n"))); got != "1" {
			t.Errorf("got %s clients, want 1", got)
		}
	})
}

// Each command with subcommands has a HELP whose lines alternate between usage and description.
func TestHelp(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		c := servertest.StartNode(t, 1).Dial()
		texts := 0
		for _, row := range cmdtable.All() {
			if row.Sub == nil || row.LookupSub([]byte("help")) == nil {
				continue
			}
			v := c.Do(row.Name, "HELP")
			if len(v.Elems) < 5 || len(v.Elems)%2 != 1 || !strings.HasPrefix(v.Elems[2].Str, "    ") {
				t.Errorf("%s HELP: %s", row.Name, v)
			}
			texts++
		}
		if texts < 10 {
			t.Errorf("checked %d help texts, want at least 10", texts)
		}
		if v := c.Do("DEBUG", "HELP"); len(v.Elems) < 5 {
			t.Errorf("DEBUG HELP: %s", v)
		}
	})
}

// CLIENT LIST shows the growing output buffer of a subscriber that does not read, until the limit is reached.
func TestOutputMemoryOfSubscriber(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c, subscriber := ts.Dial(), ts.Dial()
		if v := c.Do("CONFIG", "SET", "client-output-buffer-limit", "pubsub 100000 0 0"); v.Str != "OK" {
			t.Fatal(v.Str)
		}
		id := strconv.FormatInt(subscriber.Do("CLIENT", "ID").Int, 10)
		subscriber.Line("subscribe news")
		waiting := 0
		for {
			c.Do("PUBLISH", "news", strings.Repeat("x", 150))
			list := c.Do("CLIENT", "LIST", "ID", id).Str
			if list == "" {
				break
			}
			waiting, _ = strconv.Atoi(servertest.ClientFields(list)["omem"])
		}
		if waiting < 70_000 || waiting > 100_000 {
			t.Errorf("%d bytes were pending when the subscriber was closed, want 70000 to 100000", waiting)
		}
	})
}

// TestClientIDsAgainstRedis checks that client IDs start after those that Redis uses internally.
func TestClientIDsAgainstRedis(t *testing.T) {
	oracle := oracletest.StartReal(t, oracletest.Redis8)
	ours := servertest.Start(t, 1).Dial()
	if want, got := oracle.Do("CLIENT", "ID").Text, ours.Line("client id").Int; strconv.FormatInt(got, 10) != want {
		t.Errorf("got the ID %d, want %s", got, want)
	}
}
