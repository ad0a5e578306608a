package replica_test

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/server"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// fakeMaster is a master that a test controls.
type fakeMaster struct {
	t  testing.TB
	ln net.Listener
}

// masterLinkEnd is the master's end of a link.
type masterLinkEnd struct {
	*servertest.Client
	psync string // the replica's PSYNC request
}

func newFakeMaster(t testing.TB) *fakeMaster {
	t.Helper()
	return &fakeMaster{t, servertest.Listen(t)}
}

// replicaofCommand returns the command that makes a server replicate from m.
func (m *fakeMaster) replicaofCommand() string {
	_, port, _ := net.SplitHostPort(m.ln.Addr().String())
	return "replicaof 127.0.0.1 " + port
}

// accept waits for the replica and answers its handshake up to PSYNC. It skips connections that the replica has
// abandoned.
func (m *fakeMaster) accept() *masterLinkEnd {
	m.t.Helper()
	conn, err := m.ln.Accept()
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(time.Minute))
	l := &masterLinkEnd{Client: servertest.NewClient(m.t, conn)}
	for {
		v, err := l.Reader.Read()
		if err != nil {
			return m.accept()
		}
		reply := "+OK\r\n"
		switch v.Elems[0].Str {
		case "PING":
			reply = "+PONG\r\n"
		case "PSYNC":
			l.psync = v.Elems[1].Str + " " + v.Elems[2].Str
			return l
		}
		if _, err := io.WriteString(l.Conn, reply); err != nil {
			return m.accept()
		}
	}
}

func (l *masterLinkEnd) write(text string) {
	l.T.Helper()
	if _, err := io.WriteString(l.Conn, text); err != nil {
		l.T.Error(err)
	}
}

// acked waits until the replica acknowledges offset.
func (l *masterLinkEnd) acked(offset int) {
	l.T.Helper()
	for {
		v := l.Receive() // the replica sends only acknowledgments
		if len(v.Elems) < 3 || v.Elems[0].Str != "REPLCONF" || v.Elems[1].Str != "ACK" {
			l.T.Fatalf("the replica sent %s, want REPLCONF ACK", servertest.Flat(v))
		}
		if v.Elems[2].Str == fmt.Sprint(offset) {
			return
		}
	}
}

const (
	testID   = "0123456789abcdef0123456789abcdef01234567"
	testMark = "89abcdef0123456789abcdef0123456789abcdef"
)

// snapshotFile returns an RDB file with the keys k0 to k99 and "new".
func snapshotFile(t *testing.T) string {
	t.Helper()
	ts := servertest.Start(t, 1)
	c := ts.Dial()
	for i := range 100 {
		c.Want(fmt.Sprintf("set k%d %d", i, i), "OK")
	}
	c.Want("set new 1", "OK")
	c.Want("save", "OK")
	file, err := os.ReadFile(filepath.Join(ts.Cfg.Dir(), ts.Cfg.Dbfilename))
	if err != nil {
		t.Fatal(err)
	}
	return string(file)
}

// TestFailedFullSyncs checks that the replica retries after each kind of failure, and never exposes partially loaded
// data.
func TestFailedFullSyncs(t *testing.T) {
	for _, load := range []string{"disabled", "on-empty-db", "swapdb"} {
		t.Run(load, func(t *testing.T) {
			servertest.Run(t, func(t *testing.T) {
				good := snapshotFile(t)
				bad := []byte(good)
				bad[len(bad)/2] ^= 0x55
				half := good[:len(good)/2]
				ts := servertest.Start(t, 1)
				m, c := newFakeMaster(t), ts.Dial()
				c.Want("config set repl-diskless-load "+load, "OK")
				if load != "on-empty-db" {
					c.Want("set old 1", "OK")
				}
				for _, payload := range []string{
					"", "-ERR no\r\n", "nonsense\r\n", "$nonsense\r\n", "$EOF:short\r\n", "\n\n\n", strings.Repeat("x", 2000),
					fmt.Sprintf("$%d\r\n%s", len(good), half), "$EOF:" + testMark + "\r\n" + half,
					fmt.Sprintf("$%d\r\n%s", len(bad), bad), "$EOF:" + testMark + "\r\n" + string(bad) + testMark,
					"$0\r\n", "$EOF:" + testMark + "\r\n" + testMark,
				} {
					c.Want(m.replicaofCommand(), "OK")
					l := m.accept()
					// The replica may disconnect.
					_, _ = l.Conn.Write([]byte("+FULLRESYNC " + testID + " 1000\r\n" + payload))
					l.Conn.(interface{ CloseWrite() error }).CloseWrite()
					io.Copy(io.Discard, l.Conn) // until the replica disconnects
					switch n := c.Line("dbsize").Int; {
					case load == "swapdb" && n != 1, n > 1:
						t.Errorf("got %d keys after loading the invalid payload %.30q", n, payload)
					}
					c.Want("replicaof no one", "OK")
				}
				c.Want(m.replicaofCommand(), "OK")
				l := m.accept()
				l.write("+FULLRESYNC " + testID + " 1000\r\n$EOF:" + testMark + "\r\n" + half)
				l.Conn.Close()
				l = m.accept() // the replica reconnects on its own
				l.write("+FULLRESYNC " + testID + " 1000\r\n\n$EOF:" + testMark + "\r\n" + good + testMark)
				l.acked(1000)
				c.Want("dbsize", "101")
				c.Want("get k42", "42")
				if left, _ := filepath.Glob(filepath.Join(ts.Cfg.Dir(), "temp-*")); len(left) != 0 {
					t.Errorf("leftover temporary files: %q", left)
				}
			})
		})
	}
}

// link starts a replica that is synchronized with a fake master at offset 0.
func link(t *testing.T, loops int) (*servertest.Server, *fakeMaster, *masterLinkEnd) {
	t.Helper()
	ts, m := servertest.Start(t, loops), newFakeMaster(t)
	ts.Dial().Want(m.replicaofCommand(), "OK")
	l := m.accept()
	l.write("+FULLRESYNC " + testID + " 0\r\n$EOF:" + testMark + "\r\n" + emptyRDB + testMark)
	l.acked(0)
	return ts, m, l
}

// emptyRDB is an RDB file with no keys and no checksum.
const emptyRDB = "REDIS0010\xff\x00\x00\x00\x00\x00\x00\x00\x00"

// A key that a full synchronization creates counts as changed for the clients that watch it.
func TestFullSyncTouchesWatchedKeys(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, m := servertest.Start(t, 1), newFakeMaster(t)
		created, absent := ts.Dial(), ts.Dial()
		created.Want("watch new", "OK")
		absent.Want("watch absent", "OK")
		ts.Dial().Want(m.replicaofCommand(), "OK")
		l := m.accept()
		l.write("+FULLRESYNC " + testID + " 0\r\n$EOF:" + testMark + "\r\n" + snapshotFile(t) + testMark)
		l.acked(0)
		for c, wantRun := range map[*servertest.Client]bool{created: false, absent: true} {
			c.Want("multi", "OK")
			c.Want("ping", "QUEUED")
			if reply := servertest.Flat(c.Line("exec")); strings.Contains(reply, "PONG") != wantRun {
				t.Errorf("EXEC replied %s; want it to run: %v", reply, wantRun)
			}
		}
	})
}

// TestStream checks that the master's commands are applied, and counted in the offset, only as complete units.
func TestStream(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, m, l := link(t, 1)
		c, sent := ts.Dial(), 0
		send := func(text string) {
			l.write(text)
			sent += len(text)
		}
		frame := func(args ...string) string { return string(resp.AppendCommand(nil, args...)) }
		send(frame("SELECT", "2") + frame("SET", "a", "1"))
		before := sent
		send("\n" + frame("REPLCONF", "GETACK", "*"))
		l.acked(before)
		send(frame("MULTI") + frame("INCR", "a"))
		cut := sent - len(frame("MULTI")+frame("INCR", "a"))
		l.Conn.Close()
		l = m.accept()
		if want := fmt.Sprintf("%s %d", testID, cut+1); l.psync != want {
			t.Errorf("in a transaction the link was cut: the replica asks for %s, want %s", l.psync, want)
		}
		next := strings.ToUpper(testMark)
		l.write("+CONTINUE " + next + "\r\n")
		sent = cut
		send(frame("MULTI") + frame("INCR", "a"))
		send(frame("INCR", "a") + frame("EXEC"))
		send(frame("BLPOP", "nothing", "0") + frame("SET", "big", strings.Repeat("x", 1<<20)))
		l.acked(sent)
		c.Want("select 2", "OK")
		c.Want("get a", "3")
		c.Want("strlen big", fmt.Sprint(1<<20))
		c.Want("set a 5", "-READONLY You can't write against a read only replica.")
		for field, want := range map[string]string{
			"master_replid": next, "master_replid2": testID, "second_repl_offset": fmt.Sprint(cut + 1), "master_repl_offset": fmt.Sprint(sent),
		} {
			if got := c.InfoField(field); got != want {
				t.Errorf("%s is %s, want %s", field, got, want)
			}
		}
		if v := c.Do("ROLE"); len(v.Elems) != 5 || v.Elems[0].Str != "slave" || v.Elems[3].Str != "connected" || v.Elems[4].Int != int64(sent) {
			t.Errorf("unexpected reply to ROLE: %s", v)
		}
		c.Want("replicaof no one", "OK")
		c.Await("the end of the link to the master", l.Closed) // acknowledgments may come first
		c.Want("set a 5", "OK")
	})
}

// TestDemotionUnblocksClients checks that blocked clients get an error when a master becomes a replica, because they
// would otherwise wait forever.
func TestDemotionUnblocksClients(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, m := servertest.Start(t, 2), newFakeMaster(t)
		c := ts.Dial()
		var waiting []*servertest.Client
		for range 3 {
			w := ts.Dial()
			w.Send("BLPOP", "k", "0")
			waiting = append(waiting, w)
		}
		c.AwaitField("blocked_clients", "3")
		c.Want(m.replicaofCommand(), "OK")
		for _, w := range waiting {
			if got := servertest.Flat(w.Receive()); !strings.HasPrefix(got, "-UNBLOCKED ") || !w.Closed() {
				t.Errorf("got %s, want UNBLOCKED and a closed connection", got)
			}
		}
	})
}

// TestBrokenStream checks that a protocol error from the master forces a full synchronization.
func TestBrokenStream(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		for _, text := range []string{"SET inline 1\r\n", "*x\r\n", "*1\r\n$-5\r\n", "*2\r\n!\r\n", strings.Repeat("x", 100_000)} {
			_, m, l := link(t, 2)
			l.write(text)
			l = m.accept()
			if l.psync != "? -1" {
				t.Errorf("after %.20q: replica sent PSYNC %s, want ? -1", text, l.psync)
			}
		}
	})
}

// FuzzMaster sends arbitrary bytes in place of a master's replies.
func FuzzMaster(f *testing.F) {
	ts := servertest.Start(f, 1, func(s *server.Server) { s.Cfg.EnableDebugCommand = 0 })
	m := newFakeMaster(f)
	admin := ts.Dial()
	head := "+PONG\r\n+OK\r\n+OK\r\n+FULLRESYNC " + testID + " 0\r\n"
	for _, text := range []string{
		"", "+PONG\r\n", "-NOAUTH\r\n-x\r\n-y\r\n-z\r\n", head, head + "$18\r\n" + emptyRDB, "+PONG\r\n+OK\r\n+OK\r\n+CONTINUE\r\n*1\r\n$4\r\nPING\r\n",
		head + "$EOF:" + testMark + "\r\n" + emptyRDB + testMark + "*2\r\n$6\r\nSELECT\r\n$1\r\n9\r\n*1\r\n$5\r\nMULTI\r\n*3\r\n$3\r\nSET\r\n$1\r\na\r\n$1\r\n1\r\n*1\r\n$4\r\nEXEC\r\n",
		head + "$18\r\n" + emptyRDB + "*1\r\n$5\r\nRESET\r\n*1\r\n$4\r\nQUIT\r\n", head + "$18\r\n" + emptyRDB + "*1\r\n$7\r\nMONITOR\r\n",
		head + "$18\r\n" + emptyRDB + "*2\r\n$9\r\nSUBSCRIBE\r\n$1\r\na\r\n*3\r\n$7\r\nPUBLISH\r\n$1\r\na\r\n$1\r\nb\r\n",
		head + "$18\r\n" + emptyRDB + "*3\r\n$9\r\nREPLICAOF\r\n$2\r\nNO\r\n$3\r\nONE\r\n", head + "$18\r\n" + emptyRDB + "*2\r\n$99999999999999\r\n",
	} {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, text []byte) {
		if bytes.Contains(bytes.ToUpper(text), []byte("SLEEP")) {
			t.Skip()
		}
		admin.T = t
		admin.Want(m.replicaofCommand(), "OK")
		conn, err := m.ln.Accept()
		if err != nil {
			t.Fatal(err)
		}
		conn.Write(text)
		conn.(*net.TCPConn).CloseWrite()
		conn.SetReadDeadline(time.Now().Add(20 * time.Second))
		io.Copy(io.Discard, conn) // until the replica closes the connection
		conn.Close()
		admin.Want("replicaof no one", "OK") // not PING, which a replica that has discarded its data refuses
	})
}

// TestStopInEachState shuts a replica down in each link state.
func TestStopInEachState(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		full := "+FULLRESYNC " + testID + " 0\r\n"
		for _, text := range []string{
			"", full, full + "$1000\r\nREDIS0010", full + "$18\r\n" + emptyRDB, full + "$18\r\n" + emptyRDB + "*1\r\n$5\r\nMULTI\r\n",
		} {
			for _, load := range []string{"disabled", "on-empty-db", "swapdb"} {
				ts, m := servertest.Start(t, 2), newFakeMaster(t)
				c := ts.Dial()
				c.Want("config set repl-diskless-load "+load, "OK")
				c.Want(m.replicaofCommand(), "OK")
				l := m.accept()
				l.write(text)
				if strings.Contains(text, "REDIS") {
					for c.InfoField("master_sync_read_bytes") == "0" { // the field is absent once the link is up
					}
				}
				ts.Stop()
				for !l.Closed() { // acknowledgments may come first
				}
			}
		}
		ts := servertest.Start(t, 1) // no master listens on that port
		ts.Dial().Want("replicaof 127.0.0.1 1", "OK")
		ts.Stop()
	})
}

// TestLargeCopyFromMaster checks that a replica serves other clients while it copies a large value. It must then resume
// the stream at the same point, and advance its offset only after the copy.
func TestLargeCopyFromMaster(t *testing.T) {
	testclock.Real(t) // commands must overlap with work in the background
	const members = 100_000
	ts, _, l := link(t, 2)
	add := []string{"SADD", "live"}
	for i := range members {
		add = append(add, fmt.Sprint(i, " member"))
	}
	text := string(resp.AppendCommand(resp.AppendCommand(nil, "SELECT", "0"), add...))
	copying := string(resp.AppendCommand(resp.AppendCommand(nil, "COPY", "live", "old"), "SADD", "live", "new"))
	l.write(text)
	l.acked(len(text))
	l.write(copying)
	c := ts.Dial()
	c.Await("the end of the stream", func() bool { return c.Do("SCARD", "live").Int == members+1 })
	c.Want("scard old", fmt.Sprint(members))
	l.acked(len(text) + len(copying))
}

// As soon as INFO calls the link up, the master is a client that CLIENT KILL finds.
func TestLinkIsUpOnlyWithItsClient(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts, m, l := link(t, 1)
		c := ts.Dial()
		for range 200 {
			l.Conn.Close()
			l = m.accept()
			l.write("+CONTINUE\r\n")
			for isUp := false; !isUp; {
				c.SendAll(servertest.Words("info replication"), servertest.Words("client list type master"))
				isUp = strings.Contains(c.Receive().Str, "master_link_status:up")
				if clients := c.Receive().Str; isUp && clients == "" {
					t.Fatal("the link is up, but there is no client of the type master")
				}
			}
		}
	})
}
