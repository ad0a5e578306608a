package servertest

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/server"
	"vermilion/internal/testutil/faulty"
	"vermilion/internal/testutil/testclock"
)

// Server is an in-process server. It stops when its test ends.
type Server struct {
	*server.Server
	T        testing.TB
	Socket   string // path of the unix socket, which only a server on the real clock has
	LogFile  string // path of the log file
	address  string // at which Connect reaches a simulated server
	stopOnce sync.Once
}

// Stop stops the server. It may be called more than once.
func (ts *Server) Stop() { ts.stopOnce.Do(ts.Server.Stop) }

// StopAfterAOFWrite stops the server once all changes are in its append-only file. Stop alone may lose the last ones,
// because with appendfsync everysec a running sync postpones writes, but not replies.
func (ts *Server) StopAfterAOFWrite() {
	ts.T.Helper()
	ts.Dial().AwaitField("aof_buffer_length", "0")
	ts.Stop()
}

// PauseCron is a prepare function that acts like DEBUG PAUSE-CRON 1. The command would not end a cycle that has begun.
func PauseCron(s *server.Server) { s.Debug.PauseCron.Store(true) }

// WithoutJournal is a prepare function that turns the journal off, for a test that the journal would disturb.
func WithoutJournal(s *server.Server) { s.Cfg.Journal = false }

// Start starts a server with the given number of event loops. The prepare functions run just before it starts.
func Start(t testing.TB, loops int, prepare ...func(*server.Server)) *Server {
	t.Helper()
	return StartConfigured(t, loops, func(*config.Config) {}, prepare...)
}

// StartWithAOF starts a server that keeps its append-only file on the given fault-injecting file system, and loads the
// existing data.
func StartWithAOF(t testing.TB, disk *faulty.FS, configure ...func(*config.Config)) *Server {
	t.Helper()
	return Start(t, 2, func(s *server.Server) {
		s.FS, s.Cfg.Appendonly = disk, true
		s.Cfg.Host.Getwd = func() (string, error) { return "/", nil }
		for _, f := range configure {
			f(s.Cfg)
		}
	})
}

// StartConfigured is like Start, but calls configure before the server is created.
func StartConfigured(t testing.TB, loops int, configure func(*config.Config), prepare ...func(*server.Server)) *Server {
	t.Helper()
	ts := StartEmpty(t, loops, configure, prepare...)
	if err := ts.LoadData(); err != nil {
		t.Fatal(err)
	}
	return ts
}

// StartEmpty is like StartConfigured, but does not load data. The server replies LOADING until the test calls LoadData.
func StartEmpty(t testing.TB, loops int, configure func(*config.Config), prepare ...func(*server.Server)) *Server {
	t.Helper()
	m := machineOf(t)
	if m == nil {
		testclock.Real(t)
		addLoops(loops)
		t.Cleanup(func() { addLoops(-loops) })
	}
	dir, err := os.MkdirTemp("", "server") // TempDir's path may be too long for a socket's address
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	cfg := config.Defaults()
	cfg.IoThreads = loops
	cfg.IoThreadsAlwaysActive = true                // a test's load is too light to activate them
	cfg.SearchTimeout = int(Timeout.Milliseconds()) // so that a busy machine does not change the replies
	if m == nil {
		cfg.Port, cfg.Unixsocket = 0, filepath.Join(dir, "s")
	} else {
		cfg.Port, cfg.Host.FS = FreePort(t), unsyncedDisk{fsys.OS}
	}
	cfg.EnableDebugCommand = config.ProtectionYes
	cfg.Host.Getwd = func() (string, error) { return dir, nil }
	configure(cfg)
	log := logfile.New()
	ts := &Server{T: t, Socket: cfg.Unixsocket, LogFile: filepath.Join(dir, "log")}
	log.SetFile(ts.LogFile)
	if ts.Server, err = server.New(cfg, log); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ts.Release)
	// Many thresholds are fractions of maxmemory, so used_memory must not include the heap of earlier tests.
	ts.Counters.StartMemory = 1
	if m != nil {
		ts.Embedded, ts.Ports.Net = true, m.host.NewProcess()
	}
	for _, f := range prepare {
		f(ts.Server)
	}
	ts.address = fmt.Sprint("127.0.0.1:", cfg.Port)
	if err := ts.Server.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(ts.Stop)
	return ts
}

// procs counts the event loops of all servers in this process, because parallel tests share GOMAXPROCS.
var procs struct {
	sync.Mutex
	loops  int
	before int // GOMAXPROCS without any server
}

// addLoops adjusts GOMAXPROCS to n more event loops, or fewer if n is negative. An event loop that waits for I/O keeps
// its P (Go scheduler processor) for up to 10 ms. With only one P per loop, the tests' own goroutines would have to
// wait that long, so there are two more.
func addLoops(n int) {
	procs.Lock()
	defer procs.Unlock()
	if procs.loops == 0 {
		procs.before = runtime.GOMAXPROCS(0)
	}
	procs.loops += n
	want := procs.before
	if procs.loops > 0 {
		want = max(want, procs.loops+2)
	}
	runtime.GOMAXPROCS(want)
}

// Dial opens a connection, which is closed when the test ends. Connections are assigned to event loops round-robin.
func (ts *Server) Dial() *Client {
	ts.T.Helper()
	conn, err := ts.Connect()
	return clientOf(ts.T, conn, err)
}

// Connect is like Dial, but leaves errors and closing to the caller. Any goroutine may call it.
func (ts *Server) Connect() (net.Conn, error) {
	if ts.Socket != "" {
		return net.Dial("unix", ts.Socket)
	}
	return DialTCP(ts.T, ts.address)
}

// clientOf returns a Client for the result of dialing, and closes it when the test ends.
func clientOf(t testing.TB, conn net.Conn, err error) *Client {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return NewClient(t, conn)
}
