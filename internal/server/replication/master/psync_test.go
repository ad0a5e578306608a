package master_test

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
)

// fakeReplica is a replica that a test controls.
type fakeReplica struct {
	*servertest.Client
	in *bufio.Reader // the reader that Client uses
}

func dialReplica(ts *servertest.Server) (f fakeReplica) {
	f.Client = ts.Dial()
	f.in = bufio.NewReader(f.Conn)
	f.Reader = resp.NewReader(f.in)
	return f
}

// psync sends PSYNC for the given replication ID and offset, and returns the words of the reply.
func psync(ts *servertest.Server, id string, from int) (f fakeReplica, reply []string) {
	ts.T.Helper()
	f = dialReplica(ts)
	f.Want("replconf capa psync2", "OK")
	return f, strings.Fields(f.Do("PSYNC", id, strconv.Itoa(from)).Str)
}

// snapshot returns the RDB file that follows +FULLRESYNC.
func (f fakeReplica) snapshot() []byte {
	f.T.Helper()
	line := "\n" // the master sends empty lines until the file is ready
	for line == "\n" {
		var err error
		if line, err = f.in.ReadString('\n'); err != nil {
			f.T.Fatal(err)
		}
	}
	size, err := strconv.Atoi(strings.Trim(line, "$\r\n"))
	if err != nil {
		f.T.Fatal(err)
	}
	file := make([]byte, size)
	if _, err := io.ReadFull(f.in, file); err != nil {
		f.T.Fatal(err)
	}
	return file
}

// wantStream checks the next commands of the stream.
func (f fakeReplica) wantStream(want ...string) {
	f.T.Helper()
	for _, w := range want {
		if got := servertest.Flat(f.Receive()); got != w {
			f.T.Errorf("the stream has %s, want %s", got, w)
		}
	}
}

// online returns a replica that has its snapshot.
func online(ts *servertest.Server, c *servertest.Client) fakeReplica {
	ts.T.Helper()
	f, _ := psync(ts, "?", -1)
	f.snapshot()
	c.Await("the replica is online", func() bool { return strings.Contains(c.InfoField("slave0"), "state=online") })
	return f
}

// TestPSYNC checks that a replica receives a point-in-time snapshot and then each later write once, and only the missed
// writes after a disconnection.
func TestPSYNC(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		c.Want("config set repl-ping-replica-period 3600", "OK")
		c.Want("debug populate 100", "OK")
		before := c.Digest()
		c.Want("config set rdb-key-save-delay 1000", "OK")
		f, reply := psync(ts, "?", -1)
		if len(reply) != 3 || reply[0] != "FULLRESYNC" {
			t.Fatalf("PSYNC ? -1 = %q, want FULLRESYNC", reply)
		}
		c.Want("set key:1 during", "OK")
		file := f.snapshot()
		copied := servertest.Start(t, 1, func(s *server.Server) {
			if err := os.WriteFile(filepath.Join(s.Cfg.Dir(), s.Cfg.Dbfilename), file, 0o600); err != nil {
				t.Fatal(err)
			}
		})
		if got := copied.Dial().Digest(); got != before {
			t.Errorf("snapshot digest = %s, want %s", got, before)
		}
		f.wantStream("*[$SELECT $0 ]", "*[$set $key:1 $during ]")
		id := reply[1]
		had, _ := strconv.Atoi(c.InfoField("master_repl_offset"))
		f.Conn.Close()
		c.Want("set missed 1", "OK")
		f, reply = psync(ts, id, had+1)
		if fmt.Sprint(reply) != fmt.Sprint([]string{"CONTINUE", id}) {
			t.Fatalf("PSYNC after reconnecting = %q, want CONTINUE", reply)
		}
		c.Want("set later 1", "OK")
		f.wantStream("*[$set $missed $1 ]", "*[$set $later $1 ]")
		another, _ := psync(ts, "?", -1)
		another.snapshot()
		c.Want("set last 1", "OK")
		another.wantStream("*[$SELECT $0 ]", "*[$set $last $1 ]")
		for _, ask := range []struct {
			id   string
			from int
		}{{strings.Repeat("0", 40), had + 1}, {id, had + 1000}, {id, 0}} {
			_, reply = psync(ts, ask.id, ask.from)
			if reply[0] != "FULLRESYNC" {
				t.Errorf("PSYNC %s %d = %q, want FULLRESYNC", ask.id, ask.from, reply)
			}
		}
		for field, want := range map[string]string{"sync_full": "5", "sync_partial_ok": "1", "sync_partial_err": "3"} {
			if got := c.InfoField(field); got != want {
				t.Errorf("%s is %s, want %s", field, got, want)
			}
		}
	})
}

// TestWAIT checks that WAIT counts the replicas that have the client's last write, and that min-replicas-to-write
// counts the responsive ones.
func TestWAIT(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c, admin := ts.Dial(), ts.Dial()
		c.Want("config set repl-ping-replica-period 3600", "OK")
		f := online(ts, admin)
		c.Want("config set min-replicas-to-write 2", "OK")
		c.Want("set k v", "-NOREPLICAS Not enough good replicas to write.")
		c.Want("config set min-replicas-to-write 1", "OK")
		c.Want("set k v", "OK")
		length, _ := strconv.Atoi(admin.InfoField("master_repl_offset"))
		c.Send("WAIT", "1", "0")
		admin.AwaitField("blocked_clients", "1")
		f.Send("REPLCONF", "ACK", strconv.Itoa(length-1))
		admin.Await("the first answer", func() bool {
			return strings.Contains(admin.InfoField("slave0"), fmt.Sprintf("offset=%d,", length-1))
		})
		if admin.InfoField("blocked_clients") != "1" {
			t.Error("WAIT returned before the replica acknowledged the last byte")
		}
		f.Send("REPLCONF", "ACK", strconv.Itoa(length))
		if v := c.Receive(); v.Int != 1 {
			t.Errorf("WAIT = %s, want 1", v)
		}
		c.Want("wait 1 0", "1")
	})
}

// A replica that stops reading is disconnected once its lag exceeds client-output-buffer-limit and the backlog size.
func TestSlowReplicaIsDropped(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		c.Want(`config set repl-backlog-size 1mb client-output-buffer-limit "replica 2mb 0 0"`, "OK")
		online(ts, c)
		value := strings.Repeat("x", 100<<10)
		for i := 0; c.InfoField("connected_slaves") == "1"; i++ {
			c.Do("SET", "k", value)
			if i == 1000 {
				t.Fatal("the replica lags by 100 MB but was not disconnected")
			}
		}
		log, err := os.ReadFile(ts.LogFile)
		if err != nil || !strings.Contains(string(log), "scheduled to be closed ASAP for overcoming of output buffer limits") {
			t.Errorf("output buffer limit message is missing (read error %v); log:\n%s", err, log)
		}
	})
}

// A diskless transfer with an end marker is used only if the master is configured for it and the replica supports it.
func TestDisklessSync(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, c := range []struct {
			diskless, capa string
			marked         bool
		}{{"yes", "eof", true}, {"no", "eof", false}, {"yes", "psync2", false}} {
			ts := servertest.Start(t, 1)
			ts.Dial().Want("config set repl-diskless-sync-delay 0 repl-diskless-sync "+c.diskless, "OK")
			f := ts.Dial()
			// The replica can read the version of the master's own file.
			f.Want("replconf capa rdb-99 capa "+c.capa, "OK")
			f.Send("PSYNC", "?", "-1")
			in, header := bufio.NewReader(f.Conn), ""
			for !strings.HasPrefix(header, "$") {
				var err error
				if header, err = in.ReadString('\n'); err != nil {
					t.Fatal(err)
				}
			}
			if strings.HasPrefix(header, "$EOF:") != c.marked {
				t.Errorf("%+v: the snapshot begins with %q", c, header)
			}
		}
	})
}

// The writes before the first replica have the offset 0. A replica that was only sent its snapshot does not have them.
func TestWaitNeedsAnAcknowledgmentAfterAFullSync(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 2)
		c := ts.Dial()
		c.Line("set k v")
		online(ts, c)
		if got := c.Line("wait 1 50").Int; got != 0 {
			t.Errorf("WAIT counts %d replicas", got)
		}
	})
}
