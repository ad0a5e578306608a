package integration_test

import (
	"bytes"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// largeReplies lists commands that reply with large strings, and commands that change or free those strings. VALUE
// stands for the string, or in a reply for its RESP encoding.
var largeReplies = []struct{ put, ask, reply, changes string }{
	{"set k VALUE", "get k", "VALUE",
		"set k other, set k LATER, setrange k 100 xyz, append k more, setbit k 77 1, del k, unlink k, flushall, " +
			"flushall async, rename k j, set k 5, getset k other, bitfield k set u8 0 1, getdel k, swapdb 0 1, " +
			"debug reload, setrange k 999999 x, incrbyfloat k 1, pexpire k 1, bgsave"},
	{"set k VALUE", "mget k none k", "*3\r\nVALUE$-1\r\nVALUE", "set k LATER, unlink k"},
	{"set k VALUE", "multi\r\nget k\r\ninfo nothing\r\nget k\r\nexec",
		"+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\nVALUE$0\r\n\r\nVALUE", "set k LATER, setrange k 100 xyz"},
	{"set k VALUE", "multi\r\nget k\r\nconfig set appendonly no\r\nexec", // the reply to EXEC is deferred
		"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\nVALUE+OK\r\n", "config set appendonly yes, set k LATER"},
	{"set k VALUE", "multi\r\nget k\r\nclient reply off\r\nget k\r\nexec\r\nget k\r\nclient reply on",
		"+OK\r\n+QUEUED\r\n+QUEUED\r\n+QUEUED\r\n*3\r\nVALUE+OK\r\n", "set k LATER"},
	{"set k VALUE", "eval 'return redis.call(\"get\",KEYS[1])' 1 k", "VALUE", "set k LATER"},
	{"set k VALUE", "getdel k", "VALUE", "set k LATER"},
	{"hset k f VALUE", "hgetall k", "*2\r\n$1\r\nf\r\nVALUE",
		"hset k f LATER, hdel k f, unlink k, hpexpire k 1 fields 1 f"},
	{"hset k f VALUE g 1", "hget k f", "VALUE",
		"hset k f LATER, hset k g 12345, hdel k g, hpexpire k 9999999 fields 1 f"},
	{"hset k g 1 f VALUE", "hvals k", "*2\r\n$1\r\n1\r\nVALUE",
		"hset k f LATER, hset k g 12345, hdel k g, hpexpire k 1 fields 1 f"},
	{"rpush k 0 VALUE 1", "lrange k 0 -1", "*3\r\n$1\r\n0\r\nVALUE$1\r\n1\r\n",
		"lset k 1 LATER, lrem k 0 1, linsert k before 1 new, lpop k 3, ltrim k 2 2, lpush k LATER"},
	{"rpush k VALUE VALUE", "lpop k 2", "*2\r\nVALUEVALUE", "rpush k LATER"},
	{"rpush k VALUE", "lindex k 0", "VALUE", "lset k 0 LATER, rpush k LATER, lmove k k left right"},
	{"rpush k VALUE", "lmove k k left right", "VALUE", "lset k 0 LATER"},
	{"rpush k a b c; lset k 0 VALUE", "lpop k", "VALUE", "lpush k LATER"},
	{"rpush k a b c; lset k 1 VALUE; lpop k", "blpop k 0", "*2\r\n$1\r\nk\r\nVALUE", "lindex k 0"},
	{"rpush k a b c; linsert k after a VALUE", "lindex k 1", "VALUE", "lpop k, rpop k, ltrim k 1 -1, lrem k 1 a"},
	{"sadd k VALUE", "srandmember k -1", "*1\r\nVALUE", "srem k VALUE, sadd k LATER, sadd k short"},
	{"zadd k 1 VALUE", "zrange k 0 -1", "*1\r\nVALUE",
		"zadd k 2 VALUE, zrem k VALUE, zadd k 1 LATER, zadd k 0 short"},
}

// TestZeroCopyRepliesAreStable checks that a client that reads late gets each large string as it was when the command
// ran, whatever has happened to the key since.
func TestZeroCopyRepliesAreStable(t *testing.T) {
	testclock.Real(t) // only epoll sends values without a copy, as far as a socket takes them
	if testing.Short() {
		t.Skip("takes seconds")
	}
	for _, r := range largeReplies {
		t.Run(strings.ReplaceAll(r.ask, "\r\n", "; "), func(t *testing.T) {
			ts := servertest.Start(t, 2)
			for _, change := range strings.Split(r.changes, ", ") {
				readLate(t, ts, r.put, r.ask, r.reply, change)
			}
			if !strings.ContainsAny(r.put[:1], "hz") && !strings.HasPrefix(r.put, "sadd") {
				return
			}
			const limit = "1000000" // the largest element, in bytes, that may share a block with others
			ts.Dial().Do("CONFIG", "SET", "hash-max-listpack-value", limit, "set-max-listpack-value", limit,
				"zset-max-listpack-value", limit)
			for _, change := range strings.Split(r.changes, ", ") {
				readLate(t, ts, r.put, r.ask, r.reply, change)
			}
		})
	}
}

// readLate makes one client request a large string repeatedly while another changes it, and only then reads the
// replies.
func readLate(t *testing.T, ts *servertest.Server, put, ask, reply, change string) {
	const size = 300_000
	other, reader := ts.Dial(), ts.Dial()
	reader.Conn.SetDeadline(time.Now().Add(servertest.Timeout))
	run := func(lines, value, later string) {
		for line := range strings.SplitSeq(lines, "; ") {
			args := servertest.Words(line)
			for i := range args {
				args[i] = strings.NewReplacer("VALUE", value, "LATER", later).Replace(args[i])
			}
			other.Do(args...)
		}
	}
	var want []byte
	for i := range 4 {
		value := strings.Repeat("abcdefg", size/6)[i : i+size] // one repeated letter would hide a shift
		later := strings.ToUpper(value)
		other.Do("DEL", "k", "asked")
		run(put, value, later)
		if _, err := io.WriteString(reader.Conn, ask+"\r\nSET asked yes\r\n"); err != nil {
			t.Fatal(err)
		}
		want = append(want, strings.ReplaceAll(reply, "VALUE", fmt.Sprintf("$%d\r\n%s\r\n", size, value))+"+OK\r\n"...)
		for other.Do("EXISTS", "asked").Int == 0 { // until the server has run the command
		}
		run(change, value, later)
		other.Do("SET", "filler", strings.Repeat("z", size)) // would overwrite the freed memory
	}
	got := make([]byte, len(want))
	if _, err := io.ReadFull(reader.Conn, got); err != nil {
		t.Fatal(err)
	}
	for i := 0; !bytes.Equal(got, want); i++ {
		if got[i] != want[i] {
			t.Fatalf("%s: byte %d of %d is %q, want %q", change, i, len(got),
				got[i:min(i+20, len(got))], want[i:min(i+20, len(want))])
		}
	}
}

// TestSlowReadersHoldNoCopies checks that pinned values do not count as client memory until their keys are deleted, and
// that they are freed when the clients disconnect.
func TestSlowReadersHoldNoCopies(t *testing.T) {
	testclock.Real(t) // only epoll sends values without a copy, as far as a socket takes them
	const size, clients = 1 << 20, 10
	ts := servertest.Start(t, 2)
	caller := ts.Dial()
	field := func(name string) (n int) {
		fmt.Sscan(caller.InfoField(name), &n)
		return n
	}
	before := field("used_memory")
	caller.Do("SET", "k", strings.Repeat("x", size))
	filled := field("used_memory")
	var readers []*servertest.Client
	for range clients {
		c := ts.Dial()
		c.Send(servertest.Words("mget k k k k k k k k k k")...)
		readers = append(readers, c)
	}
	shared := 0
	caller.Await("replies that refer to the value", func() bool {
		shared = field("mem_clients_normal_shared")
		return shared > 8*clients*size
	})
	if own, used := field("mem_clients_normal"), field("used_memory"); own > size || used > filled+size {
		t.Errorf("%d clients take %d bytes, and %d are in use, %d before", clients, own, used, filled)
	}
	for _, c := range readers[1:] {
		c.Conn.Close()
	}
	caller.Await("the end of the others", func() bool { return field("mem_clients_normal_shared") <= 10*size })
	if n := field("mem_clients_normal_unshared"); n != 0 {
		t.Errorf("got %d bytes retained only for a client", n)
	}
	caller.Do("DEL", "k")
	caller.Await("the value to be the reader's", func() bool { return field("mem_clients_normal") > size })
	if n, used := field("mem_clients_normal_unshared"), field("used_memory"); n < size-10 || used > filled+size {
		t.Errorf("got %d bytes retained only for the reader, %d in use", n, used)
	}
	readers[0].Conn.Close()
	caller.Await("the memory", func() bool {
		return field("mem_clients_normal_shared") == 0 && field("used_memory") < before+size/2
	})
}

func TestUnsharedOutputIsPartOfShared(t *testing.T) {
	testclock.Real(t) // only epoll sends values without a copy, as far as a socket takes them
	c := servertest.Start(t, 1).Dial()
	c.Want("setrange k 99999 x", "100000")
	for _, line := range []string{"multi", "get k", "del k", "client info"} {
		c.Line(line)
	}
	fields := servertest.ClientFields(c.Line("exec").Elems[2].Str)
	if shared, unshared := fields["omem-shared"], fields["omem-unshared"]; shared != "100000" || unshared != shared {
		t.Errorf("omem-shared is %s and omem-unshared is %s, want 100000", shared, unshared)
	}
}
