package integration_test

import (
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

func TestPauseWriteHoldsWritesBack(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		admin := ts.Dial()
		admin.Want("client pause 100000 write", "OK")
		var writers []*servertest.Client
		for i := range 4 { // on both loops
			w := ts.Dial()
			key := "k" + strconv.Itoa(i)
			// The input after the postponed command waits too, including an incomplete command.
			pipeline := resp.AppendCommand(nil, "GET", key)
			pipeline = resp.AppendCommand(pipeline, "SET", key, "v")
			pipeline = resp.AppendCommand(pipeline, "GET", key)
			rest := resp.AppendCommand(nil, "APPEND", key, "w")
			if _, err := w.Conn.Write(append(pipeline, rest[:len(rest)-5]...)); err != nil {
				t.Fatal(err)
			}
			if v := w.Receive(); !v.Null {
				t.Errorf("a read during the pause: %s", servertest.Flat(v))
			}
			defer func() {
				if _, err := w.Conn.Write(rest[len(rest)-5:]); err != nil {
					t.Fatal(err)
				}
				if v := w.Receive(); v.Int != 2 {
					t.Errorf("incomplete command: got %s", servertest.Flat(v))
				}
			}()
			writers = append(writers, w)
		}
		admin.AwaitField("blocked_clients", "4")
		admin.Want("exists k0 k1 k2 k3", "0")
		admin.Want("set k", "-ERR wrong number of arguments for 'set' command")
		admin.Want("client unpause", "OK")
		admin.AwaitField("blocked_clients", "0")
		for _, w := range writers {
			if a, b := servertest.Flat(w.Receive()), servertest.Flat(w.Receive()); a != "+OK" || b != "$v" {
				t.Errorf("after the pause: %s, %s", a, b)
			}
		}
	})
}

func TestPauseEndsByItself(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c, other := ts.Dial(), ts.Dial()
		c.Want("client pause 20", "OK")
		other.Want("ping", "PONG")
		c.Want("client pause 30", "OK")
		c.Want("ping", "PONG")
		c.Want("client pause 0", "OK")
		c.AwaitField("blocked_clients", "0")
	})
}

func TestPauseKeepsData(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		c.Want("debug set-active-expire 0", "OK")
		c.Want("set k v px 1", "OK")
		c.Want("client pause 100000 write", "OK")
		c.Want("debug set-active-expire 1", "OK")
		c.Await("k is hidden", func() bool { return c.Line("get k").Null })
		c.Want("dbsize", "1")
		if n := c.InfoField("expired_keys"); n != "0" {
			t.Errorf("%s keys expired during the pause", n)
		}
		c.Want("client unpause", "OK")
		c.AwaitField("expired_keys", "1")
		c.Want("dbsize", "0")
	})
}

func TestPauseTransaction(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		admin, reads, writes := ts.Dial(), ts.Dial(), ts.Dial()
		reads.Want("multi", "OK")
		reads.Want("get k", "QUEUED")
		writes.Want("multi", "OK")
		writes.Want("set k v", "QUEUED")
		admin.Want("client pause 100000 write", "OK")
		if got := servertest.Flat(reads.Line("exec")); got != "*[null ]" {
			t.Errorf("EXEC of a read: %s", got)
		}
		writes.Send("EXEC")
		admin.AwaitField("blocked_clients", "1")
		for _, line := range clientLines(admin) {
			if f := servertest.ClientFields(line); (f["flags"] == "xb") != (f["cmd"] == "exec" && f["multi"] != "-1") {
				t.Errorf("flags=%s of %s", f["flags"], line)
			}
		}
		admin.Want("client unpause", "OK")
		if got := servertest.Flat(writes.Receive()); got != "*[+OK ]" {
			t.Errorf("EXEC of a write: %s", got)
		}
	})
}

// A paused client can disconnect or be killed.
func TestPausedClientDisconnects(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		admin, gone, killed := ts.Dial(), ts.Dial(), ts.Dial()
		id := strconv.FormatInt(killed.Do("CLIENT", "ID").Int, 10)
		admin.Want("client pause 100000 write", "OK")
		gone.Send("SET", "k", "v")
		killed.Send("SET", "k", "v")
		admin.AwaitField("blocked_clients", "2")
		gone.Conn.Close()
		admin.Want("client kill id "+id, "1")
		if !killed.Closed() {
			t.Error("the killed client got a reply")
		}
		admin.AwaitField("blocked_clients", "0")
		admin.Want("client unpause", "OK")
		admin.Want("exists k", "0")
	})
}

// A pause that starts while a command waits for exclusive access to the gate also postpones that command.
func TestNothingIsWrittenAfterPause(t *testing.T) {
	testclock.Real(t) // its clients must run in parallel
	ts := servertest.Start(t, 4)
	admin := ts.Dial()
	var stop atomic.Bool
	var writers sync.WaitGroup
	for range 6 {
		c := ts.Dial()
		writers.Go(func() {
			for !stop.Load() {
				c.Do("EVAL", "return redis.call('incr','n')", "0")
			}
		})
	}
	for range 200 {
		admin.Want("client pause 100000 write", "OK")
		before := admin.Do("GET", "n").Str
		for range 10 {
			if now := admin.Do("GET", "n").Str; now != before {
				t.Fatalf("n was %s, and is %s during the pause", before, now)
			}
		}
		admin.Want("client unpause", "OK")
	}
	stop.Store(true)
	writers.Wait()
}
