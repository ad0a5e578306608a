package backup

import (
	"bytes"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"vermilion/internal/base/simtime"
	format "vermilion/internal/tools/backup/repository"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// interceptingRelay relays connections to a server, and returns its address. It calls act once, before it first passes
// a request with the given text on.
func interceptingRelay(t *testing.T, address, text string, act func()) string {
	var acting simtime.Mutex
	act = sync.OnceFunc(act)
	return tooltest.Relay(t, address, func(client, server net.Conn) {
		go io.Copy(client, server)
		var err error
		for buffer := make([]byte, 64<<10); err == nil; {
			var n int
			n, err = client.Read(buffer)
			if bytes.Contains(buffer[:n], []byte(text)) {
				acting.Lock() // waiting for the lock inside of act would stop a simulated clock
				act()
				acting.Unlock()
			}
			server.Write(buffer[:n])
		}
	})
}

func wantRefusalWith(t *testing.T, err error, text string) {
	t.Helper()
	if !isRefusal(err) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want a refusal with %q", err, text)
	}
}

// A client creates a key after the first check. SETNAME opens the connections that write, and "old" is the value.
func TestKeyCreatedDuringRestore(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		v := newViewer(t, tooltest.Ours(t))
		for _, test := range []struct{ write, moment string }{
			{"SET k old", "old"},
			{"HSET k f old", "old"},
			{"SET k old", "SETNAME"},
			{"SETRANGE k 70000000 old", "SETNAME"}, // too large for one command
		} {
			v.c.Must(t, "FLUSHALL")
			s := newScript(t, format.Single)
			s.log(format.Single, 1, test.write, "SELECT 1", "SET other 1")
			writer := v.Client(t)
			target := interceptingRelay(t, v.Addr, test.moment, func() { pipeline(writer, []string{"SET", "k", "7"}) })
			_, err := s.do("restore", "--target", target)
			wantRefusalWith(t, err, `the key "k" exists`)
			oracle.Want(t, v.c, "8", "INCR", "k")
			oracle.Want(t, v.c, "1", "MOVE", "k", "1")
			v.c.Must(t, "SWAPDB", "0", "1")
			oracle.Want(t, v.c, "1", "EXISTS", "other")
		}
	})
}

func TestKeysOfMigrationAreRestored(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, "SET redis-migrate:x 1")
		s.into(v)
		v.wantCounters(t, counters{"redis-migrate:x": 1})
	})
}

func TestUnsuitableTarget(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, "SET k 1")
		_, err := s.do("restore", "--target", v.Addr, "--db", "0:99")
		wantRefusalWith(t, err, "database 99")
		v.c.Must(t, "REPLICAOF", "127.0.0.1", "1")
		_, err = s.do("restore", "--target", v.Addr)
		wantRefusalWith(t, err, "is a replica")
	})
}

func TestSelectionFlags(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newScript(t, format.Single), newViewer(t, tooltest.Ours(t))
		s.log(format.Single, 1, "SET k 1")
		if _, err := s.do("restore", "--target", v.Addr, "--replace", "--match", ""); err == nil {
			t.Error("an empty pattern is accepted")
		}
		oracle.Want(t, v.c, "0", "DBSIZE")
		_, err := s.do("restore", "--target", v.Addr, "--timeline", "abc")
		wantRefusalWith(t, err, "no timeline abc")
		if out := s.must("log", "--since", "2d"); !bytes.Contains(out, []byte("SET k 1")) {
			t.Errorf("got %q", out)
		}
	})
}

func TestFailedCommandIsLocated(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		v := newViewer(t, tooltest.Ours(t))
		for _, failing := range [][]string{{"LPUSH k 1"}, {"MULTI", "INCR k", "LPUSH k 1", "EXEC"}} {
			s := newScript(t, format.Single)
			s.log(format.Single, 1, "SET k "+strings.Repeat("x", 1<<20), "SET k 1", "INCR k")
			at := position{idOf(format.Single), s.tips[format.Single].Offset}.String()
			s.log(format.Single, 2, append(failing, "INCR k", "LPUSH k 2")...)
			wantRefusalWith(t, v.restore(s.repository), "at position "+at+" ")
			check(t, v.restore(s.repository, "--before", at))
			v.wantCounters(t, counters{"k": 2})
		}
	})
}

func TestShardWithoutPositionIsReported(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		s, v := newClusterScript(t, 8192), newViewer(t, tooltest.Ours(t))
		s.log("a", 1, "FLUSHALL")
		s.log("b", 1, "FLUSHALL")
		r := s.into(v, "--allow-empty", "--before", idOf("a")+":0")
		if !strings.Contains(strings.Join(r.Warnings, ""), "1 of 2 shards") {
			t.Errorf("got %+v", r)
		}
		r = s.into(v, "--allow-empty", "--before", idOf("a")+":0", "--before", idOf("b")+":0")
		if len(r.Warnings) > 0 {
			t.Errorf("got %+v", r)
		}
	})
}
