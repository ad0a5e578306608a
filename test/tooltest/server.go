package tooltest

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/testutil/oracletest"
	"vermilion/test/grouptest"
	"vermilion/test/oracle"
	"vermilion/test/world"
)

// A Server is a server or a Sentinel. It keeps its address and its files when it is restarted.
type Server struct {
	oracle.Binary
	Addr string
	// Node is its machine in a world, and otherwise nil.
	Node *world.Node

	t    *testing.T
	args []string
	dial func() (*oracle.Client, error)

	// Only for processes:
	dir     string
	process *oracle.Server // nil while it is down
}

// Start starts a server, which is stopped at the end of the test.
func Start(t *testing.T, bin oracle.Binary, args ...string) *Server {
	t.Helper()
	s := New(t, bin, args...)
	s.Start()
	return s
}

// StartSentinel starts a Sentinel that monitors nothing.
func StartSentinel(t *testing.T, bin oracle.Binary) *Server {
	t.Helper()
	s := New(t, bin, "--sentinel")
	s.Args = []string{"sentinel.conf"}
	s.WriteFile("sentinel.conf", []byte("\n"))
	s.Start()
	return s
}

// New is like Start, but leaves it to the test to start the server, after it has prepared its files.
func New(t *testing.T, bin oracle.Binary, args ...string) *Server {
	t.Helper()
	s := &Server{Binary: bin, t: t, args: args}
	dial := Dialer(t)
	s.dial = func() (*oracle.Client, error) {
		conn, err := dial(s.Addr)
		if err != nil {
			return nil, err
		}
		return oracle.NewClient(conn), nil
	}
	if sim := simulationOf(t); sim != nil {
		sim.servers++
		s.Node = sim.NewNode(fmt.Sprint("server", sim.servers))
		s.Addr = s.Node.Addr()
		return s
	}
	s.Addr, s.dir = net.JoinHostPort(Host(t), FreePort(t)), t.TempDir()
	t.Cleanup(func() {
		if s.process == nil {
			return
		}
		if err := s.process.Stop(); err != nil {
			t.Error(err)
		} else if t.Failed() {
			t.Logf("the log of %s:\n%s", s.Addr, s.process.Log.Tail())
		}
	})
	return s
}

// InGroup returns a node of a group as a Server, only for connecting to it.
func InGroup(t *testing.T, n *grouptest.Node) *Server {
	return &Server{Binary: Ours(t), Addr: n.Addr, t: t, dial: n.Dial}
}

// Start starts a server that is down, and waits until it is ready. The arguments apply only to this start.
func (s *Server) Start(args ...string) {
	s.t.Helper()
	_, port, _ := net.SplitHostPort(s.Addr)
	args = slices.Concat([]string{"--port", port}, s.args, args)
	if s.Node == nil {
		process, err := oracle.Launch(s.Binary, s.dir, oracle.Options{TCP: true, Args: args})
		check(s.t, err)
		s.process = process
		return
	}
	if s.Compresses {
		args = append([]string{"--value-compression", "yes", "--value-compression-eager", "yes"}, args...)
	}
	s.Node.Args = slices.Concat(s.Args, args)
	s.Node.Start()
}

// Kill ends a running server with SIGKILL. The test fails if it had crashed.
func (s *Server) Kill() {
	s.t.Helper()
	if s.Node != nil {
		s.Node.Kill()
		return
	}
	process := s.process
	s.process = nil
	check(s.t, process.Abort())
}

// AwaitExit waits until a process has exited by itself.
func (s *Server) AwaitExit() {
	s.t.Helper()
	select {
	case <-s.process.Exited():
	case <-time.After(time.Minute):
		s.Kill()
		s.t.Fatalf("%s does not exit", s.Addr)
	}
	process := s.process
	s.process = nil
	check(s.t, process.Check())
}

// Wipe kills a running server, and deletes its files.
func (s *Server) Wipe() {
	s.t.Helper()
	if s.Node != nil {
		s.Node.Wipe()
		return
	}
	s.Kill()
	s.dir = s.t.TempDir()
}

// Save returns the RDB file that SAVE writes.
func (s *Server) Save() []byte {
	s.t.Helper()
	s.Client(s.t).AwaitAccepted(s.t, "in progress", "SAVE")
	return s.ReadFile("dump.rdb")
}

// RevertTo kills a running server, and starts it with nothing but an RDB file. A mere restart would lose no writes,
// because of the journal.
func (s *Server) RevertTo(snapshot []byte) {
	s.t.Helper()
	s.Wipe()
	s.WriteFile("dump.rdb", snapshot)
	s.Start()
}

// ReadFile returns a file in the server's directory.
func (s *Server) ReadFile(name string) []byte {
	s.t.Helper()
	if s.Node != nil {
		return []byte(s.Node.ReadFile(name))
	}
	data, err := os.ReadFile(filepath.Join(s.dir, name))
	check(s.t, err)
	return data
}

// WriteFile creates or replaces a file in the server's directory, and creates its missing parents.
func (s *Server) WriteFile(name string, data []byte) {
	s.t.Helper()
	if s.Node != nil {
		s.Node.WriteFile(name, string(data))
		return
	}
	name = filepath.Join(s.dir, name)
	check(s.t, errors.Join(os.MkdirAll(filepath.Dir(name), 0o700), os.WriteFile(name, data, 0o600)))
}

// Export returns a path at which the tools can read a file of the server, or a directory with files, as it is now.
func (s *Server) Export(name string) string {
	s.t.Helper()
	if s.Node == nil {
		return filepath.Join(s.dir, name)
	}
	dir, files := s.t.TempDir(), []string{name}
	if fsys.IsDir(s.Node.Disk(), path.Join(world.Dir, name)) {
		check(s.t, os.Mkdir(filepath.Join(dir, name), 0o700))
		files = s.Node.Glob(name + "/*")
	}
	for _, file := range files {
		check(s.t, os.WriteFile(filepath.Join(dir, file), s.ReadFile(file), 0o600))
	}
	return filepath.Join(dir, name)
}

// HostPort returns the address as "host port", the form that REPLICAOF takes.
func (s *Server) HostPort() string { return strings.Replace(s.Addr, ":", " ", 1) }

// Dial opens a connection. Any goroutine may call it.
func (s *Server) Dial() (*oracle.Client, error) { return s.dial() }

// Client opens a connection that is closed at the end of the test.
func (s *Server) Client(t *testing.T) *oracle.Client {
	t.Helper()
	c, err := s.Dial()
	check(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// FormCluster is oracletest.FormCluster on the network of the test.
func FormCluster(t *testing.T, masters, replicas []string) {
	t.Helper()
	oracletest.FormClusterWith(t, Dialer(t), masters, replicas)
}

// AwaitClusterAgreement is like oracle.AwaitClusterAgreement.
func AwaitClusterAgreement(t *testing.T, nodes ...*Server) {
	t.Helper()
	var clients []*oracle.Client
	for _, s := range nodes {
		c := s.Client(t)
		defer c.Close()
		clients = append(clients, c)
	}
	oracle.AwaitSameClusterView(t, clients...)
}
