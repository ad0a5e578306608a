package grouptest

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// A Node is a member of a group. It keeps its address and its directory when its process is restarted.
type Node struct {
	Port  string // client port
	Addr  string // host and client port
	Entry string // the node's entry in raft-nodes
	Dir   string // working directory
	// ProxyAddr, SentinelAddr and MetricsAddr are set only with Options.ClientPorts.
	ProxyAddr, SentinelAddr, MetricsAddr string
	// Args are options for the next start of this node. They override all others.
	Args []string
	// Process is the latest process, or nil before the first start.
	Process *oracle.Server

	group       *Group
	running     bool // started and not stopped by the test
	paused      bool
	portArgs    []string // the options for Options.ClientPorts
	previousLog string   // end of the log of the process before Process

	// Only for Options.Relayed:
	source  string // IP address from which the node connects
	busPort string // port on which the node listens, behind the relay
	relay   net.Listener
}

// newNode appends a node to g.Nodes without starting it.
func (g *Group) newNode() (*Node, error) {
	port, err := freePort()
	if err != nil {
		return nil, err
	}
	n := &Node{Port: port, Addr: "127.0.0.1:" + port, Dir: filepath.Join(g.dir, port), group: g}
	n.Entry = n.Addr
	if err := os.Mkdir(n.Dir, 0o700); err != nil {
		return nil, err
	}
	if g.options.Relayed {
		if err := n.openRelay(); err != nil {
			return nil, err
		}
	}
	if g.options.ClientPorts {
		if err := n.chooseClientPorts(); err != nil {
			return nil, err
		}
	}
	g.Nodes = append(g.Nodes, n)
	return n, nil
}

func (n *Node) chooseClientPorts() error {
	for option, address := range map[string]*string{
		"--raft-proxy-port": &n.ProxyAddr, "--raft-sentinel-port": &n.SentinelAddr, "--metrics-port": &n.MetricsAddr,
	} {
		port, err := freePort()
		if err != nil {
			return err
		}
		*address = "127.0.0.1:" + port
		n.portArgs = append(n.portArgs, option, port)
	}
	return nil
}

func freePort() (string, error) {
	port, err := oracletest.FreePort()
	return strconv.Itoa(port), err
}

// ChangePort gives a node that is not running, and has no relay, a new address.
func (n *Node) ChangePort(t testing.TB) {
	t.Helper()
	port, err := freePort()
	check(t, err)
	n.Port, n.Addr = port, "127.0.0.1:"+port
	n.Entry = n.Addr
}

// String returns the node's address.
func (n *Node) String() string { return n.Addr }

// Start starts the node's process and waits until it accepts connections.
func (n *Node) Start(t testing.TB) {
	t.Helper()
	check(t, n.launch())
}

func (n *Node) launch() error {
	options := n.group.options
	args := []string{
		"--bind", "127.0.0.1", "--port", n.Port, "--raft-group", options.Name, "--raft-nodes", n.group.NodeList(),
		"--raft-election-timeout", strconv.FormatInt(options.ElectionTimeout.Milliseconds(), 10),
	}
	if options.Password != "" {
		args = append(args, "--requirepass", options.Password)
	}
	if options.Relayed {
		args = append(args, "--raft-port", n.busPort, "--bind-source-addr", n.source)
	}
	args = slices.Concat(args, n.portArgs, options.Args, n.Args)
	process, err := oracle.Launch(options.Binary, n.Dir, oracle.Options{Args: args})
	if err != nil {
		return err
	}
	if n.Process != nil {
		n.previousLog = n.Process.Log.Tail()
	}
	n.Process = process
	n.running = true
	n.paused = false
	return nil
}

// Kill ends the process with SIGKILL, if it is running. The test fails if the process has crashed before.
func (n *Node) Kill(t testing.TB) {
	t.Helper()
	check(t, n.Abort())
}

// Abort is like Kill, but returns the error.
func (n *Node) Abort() error {
	if !n.running {
		return nil
	}
	n.running = false
	return n.Process.Abort()
}

// Stop ends the process with SIGTERM, and expects a clean exit.
func (n *Node) Stop(t testing.TB) {
	t.Helper()
	n.running = false
	check(t, n.Process.Stop())
}

// Wipe kills the node and deletes all its files.
func (n *Node) Wipe(t testing.TB) {
	t.Helper()
	n.Kill(t)
	check(t, os.RemoveAll(n.Dir))
	check(t, os.Mkdir(n.Dir, 0o700))
}

// Dial opens an authenticated connection to the Unix socket of the current process.
func (n *Node) Dial() (*oracle.Client, error) {
	c, err := n.Process.Dial()
	if err != nil {
		return nil, err
	}
	// If all passwords are wrong, the caller's first command fails with NOAUTH.
	for _, password := range n.group.Passwords {
		if _, err := c.Do("AUTH", password); err != nil {
			c.Close()
			return nil, err
		}
	}
	return c, nil
}

// Client is like Dial, but closes the connection at the end of the test.
func (n *Node) Client(t testing.TB) *oracle.Client {
	t.Helper()
	c, err := n.Dial()
	check(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// Do runs one command on a new connection.
func (n *Node) Do(argv ...string) (oracle.Reply, error) {
	c, err := n.Dial()
	if err != nil {
		return oracle.Reply{}, err
	}
	defer c.Close()
	return c.Do(argv...)
}
