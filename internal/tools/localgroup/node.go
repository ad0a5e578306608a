package localgroup

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/process"
	"vermilion/internal/tools/remote"
)

// node is a server of the group.
type node struct {
	port      int
	proxyPort int // 0 in a cluster
	dir       string
	pid       atomic.Int64 // of the latest process
}

func newNode(port int, parentDir string, dirNumber int) *node {
	return &node{port: port, dir: filepath.Join(parentDir, strconv.Itoa(dirNumber))}
}

// hasLog reports whether the node has run before.
func (n *node) hasLog() bool {
	_, err := os.Stat(filepath.Join(n.dir, "raft"))
	return err == nil
}

func (n *node) logPath() string { return filepath.Join(n.dir, "redis.log") }

// restartDelay is long enough for the other nodes to elect a leader, and for the user to see that they carry on alone.
const restartDelay = 5 * time.Second

// supervise keeps a node running until ctx is canceled, and then kills it, which loses no acknowledged write. It
// returns an error if the node cannot start or exits with an error, because a restart would probably fail as well.
func (g *group) supervise(ctx context.Context, n *node) error {
	for ; ctx.Err() == nil; sleep(ctx, restartDelay) {
		cmd, err := g.start(ctx, n)
		if ctx.Err() != nil && err != nil {
			break
		}
		if err != nil {
			return err
		}
		g.out.Printf("Started a node on port %d, PID %d.", n.port, cmd.Process.Pid)
		_ = cmd.Wait() // ProcessState has the details
		switch {
		case ctx.Err() != nil:
		case cmd.ProcessState.ExitCode() > 0 && runtime.GOOS != "windows": // there, a kill has an exit code too
			return fmt.Errorf("the node on port %d has failed. Its log ends with:\n%s", n.port, n.logTail())
		default:
			g.out.Printf("The node on port %d has ended (%v). It restarts in %v.",
				n.port, cmd.ProcessState, restartDelay)
		}
	}
	return nil
}

// start starts a process for a node. The process is killed when ctx is canceled.
func (g *group) start(ctx context.Context, n *node) (*exec.Cmd, error) {
	program, err := process.Executable()
	if err != nil {
		return nil, err
	}
	if err := os.MkdirAll(n.dir, fsys.DataDirMode); err != nil {
		return nil, err
	}
	logFile, err := os.OpenFile(n.logPath(), os.O_WRONLY|os.O_CREATE|os.O_APPEND, fsys.DataFileMode)
	if err != nil {
		return nil, err
	}
	defer logFile.Close() //nolint:errcheck // the node writes through its own descriptor
	cmd := exec.CommandContext(ctx, program, g.arguments(n)...)
	cmd.Args[0] = os.Args[0] // for the process title
	cmd.Stdout = logFile
	cmd.Stderr = logFile
	cmd.Env = append(os.Environ(), nodeVariable+"=1")
	if _, err := cmd.StdinPipe(); err != nil { // see ExitWithSupervisor; cmd keeps the pipe open
		return nil, err
	}
	if err := cmd.Start(); err != nil {
		return nil, err
	}
	n.pid.Store(int64(cmd.Process.Pid))
	return cmd, nil
}

// arguments returns the command line of a node. Its own settings come last, so that they override the shared ones.
func (g *group) arguments(n *node) []string {
	mode := []string{"--raft-proxy-port", strconv.Itoa(n.proxyPort)}
	if g.shards != 0 {
		mode = []string{"--raft-cluster", "local"}
	}
	firstSite := len(g.nodes) - g.standbys
	nodes := g.addresses(g.nodes[:firstSite])
	return slices.Concat(g.shared, mode, []string{
		"--dir", n.dir, "--port", strconv.Itoa(n.port),
		"--raft-group", g.name, "--raft-nodes", nodes, "--raft-standby-nodes", g.addresses(g.nodes[firstSite:]),
		"--raft-move-to", nodes, // the group follows --port
	})
}

// addresses returns those of some nodes, separated by spaces.
func (g *group) addresses(nodes []*node) string {
	var list []string
	for _, n := range nodes {
		list = append(list, address(g.host(), n.port))
	}
	return strings.Join(list, " ")
}

// nodeVariable is set in the environment of the nodes.
const nodeVariable = "VERMILION_LOCAL_GROUP_NODE"

// ExitWithSupervisor does nothing unless this process is a node of a local group. It then makes the process exit when
// its supervisor has ended, even by SIGKILL, which closes the pipe on the standard input.
func ExitWithSupervisor() {
	if os.Getenv(nodeVariable) == "" {
		return
	}
	go crash.Guarded(func() {
		_, _ = io.Copy(io.Discard, os.Stdin) // an error ends the pipe as well
		os.Exit(1)
	})()
}

// logTail returns the last lines of the node's log.
func (n *node) logTail() string {
	const count = 5
	text, err := os.ReadFile(n.logPath())
	if err != nil {
		return err.Error()
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	return strings.Join(lines[max(0, len(lines)-count):], "\n")
}

// probe reports whether the node replies to a command, even with an error, and whether redis-relay may use it. The user
// may have suspended its process, and the kernel would still accept connections for it.
func (o *options) probe(n *node) (answers, admitsRelay bool) {
	conn, err := o.connect(n.port, time.Second)
	if err == nil {
		defer conn.Close()
		_, err = conn.Do("RAFT", "RELAY", "NODES")
	}
	_, isRefusal := errors.AsType[remote.ReplyError](err)
	return err == nil || isRefusal, err == nil
}

// connect opens a connection to the node on a port, and logs in. timeout limits each step, unless it is 0.
func (o *options) connect(port int, timeout time.Duration) (*remote.Conn, error) {
	raw, err := net.DialTimeout("tcp", address(loopback, port), timeout)
	if err != nil {
		return nil, err
	}
	conn := remote.NewConn(raw)
	conn.Timeout = timeout
	if err := conn.Login(o.credentials()); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// raftInfo returns a node's INFO raft.
func (o *options) raftInfo(n *node) (remote.Fields, error) {
	conn, err := o.connect(n.port, time.Second) // the user may have suspended the process
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	return conn.RaftInfo()
}
