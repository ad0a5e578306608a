package main

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// keySpace is the number of distinct keys that redis-benchmark uses (-r).
const keySpace = 100_000

// server is a running server with a connection to it.
type server struct {
	*oracle.Server
	client       *oracle.Client
	opts         oracle.Options
	hasSaveRules bool
	// dialApp opens a connection for an application workload.
	dialApp func() (*oracle.Client, error)
}

// A starter starts bin on the given CPUs, or on all if set is nil.
type starter func(bin oracle.Binary, set *unix.CPUSet, args ...string) (*server, error)

// start is a starter of servers that listen on a Unix socket.
func start(bin oracle.Binary, set *unix.CPUSet, args ...string) (*server, error) {
	return startWith(bin, set, oracle.Options{Args: args})
}

// startTCP is a starter of servers that listen on a TCP port.
func startTCP(bin oracle.Binary, set *unix.CPUSet, args ...string) (*server, error) {
	return startWith(bin, set, oracle.Options{Args: args, TCP: true})
}

func startWith(bin oracle.Binary, set *unix.CPUSet, opts oracle.Options) (*server, error) {
	dir, err := os.MkdirTemp("", "vermilion-bench")
	if err != nil {
		return nil, err
	}
	opts.Args = append([]string{"--save", ""}, opts.Args...)
	opts.Wrap = func(cmd *exec.Cmd) error { return startOn(set, cmd) }
	s := &server{opts: opts}
	s.dialApp = func() (*oracle.Client, error) { return s.Dial() }
	if err := s.launch(bin, dir); err != nil {
		os.RemoveAll(dir)
		return nil, err
	}
	return s, nil
}

func (s *server) launch(bin oracle.Binary, dir string) error {
	process, err := oracle.Launch(bin, dir, s.opts)
	if err != nil {
		return err
	}
	client, err := process.Dial()
	if err != nil {
		process.Kill()
		return err
	}
	s.Server, s.client = process, client
	return nil
}

// startAll starts each of the servers to compare. A server that is pinned to a core gets one thread for its clients.
func (b *bench) startAll(start starter, set *unix.CPUSet, args ...string) (servers []*server, err error) {
	if set != nil {
		args = append([]string{"--io-threads", "1"}, args...)
	}
	if b.hasDefaults {
		args = append([]string{"--save", defaultSave}, args...)
	}
	for _, bin := range b.servers {
		srv, err := start(bin, set, args...)
		if err != nil {
			stopAll(servers...)
			return nil, err
		}
		srv.hasSaveRules, servers = b.hasDefaults, append(servers, srv)
	}
	return servers, nil
}

// restart stops the server and starts it again with the same data files.
func (s *server) restart() error {
	s.client.Close()
	if err := s.Stop(); err != nil {
		return err
	}
	return s.launch(s.Binary, s.Dir)
}

// stopAll stops servers and removes their directories.
func stopAll(servers ...*server) {
	for _, s := range servers {
		s.client.Close()
		if err := s.Stop(); err != nil {
			progress("%v", err)
		}
		os.RemoveAll(s.Dir)
	}
}

// do runs one command. An error reply becomes an error.
func (s *server) do(argv ...string) (oracle.Reply, error) {
	r, err := s.client.Do(argv...)
	if err := replyErr(r, err); err != nil {
		return r, fmt.Errorf("%s: %w", argv[0], err)
	}
	return r, nil
}

// has reports whether the server has a command.
func (s *server) has(command string) (bool, error) {
	found, err := s.do("COMMAND", "LIST", "FILTERBY", "PATTERN", command)
	return len(found.Elems) > 0, err
}

// replyErr returns err, or an error if r is an error reply.
func replyErr(r oracle.Reply, err error) error {
	if err == nil && r.IsError() {
		err = fmt.Errorf("%s", r)
	}
	return err
}

// roundTrip sends a pipeline and reads its replies, none of which may be an error.
func roundTrip(client *oracle.Client, pipeline []byte, replies int) error {
	err := client.Write(pipeline)
	for ; err == nil && replies > 0; replies-- {
		err = replyErr(client.Read())
	}
	return err
}

// The numbers of commands in a pipeline, or of elements in a command, with which data is loaded.
const (
	smallBatch = 20 // lets other clients run
	largeBatch = 500
)

// pipeline sends n commands, and reads the replies of each batch before it sends the next.
func pipeline(c *oracle.Client, n, batch int, argv func(i int) []string) error {
	var out []byte
	for from := 0; from < n; from += batch {
		out = out[:0]
		count := min(batch, n-from)
		for i := range count {
			out = oracle.AppendCommand(out, argv(from+i)...)
		}
		if err := roundTrip(c, out, count); err != nil {
			return err
		}
	}
	return nil
}

// infoField returns the value of an integer field of INFO.
func infoField(c *oracle.Client, name string) (int64, error) {
	r, err := c.Do("INFO")
	if err != nil {
		return 0, err
	}
	for line := range bytes.Lines(r.Text) {
		if v, ok := bytes.CutPrefix(line, []byte(name+":")); ok {
			return strconv.ParseInt(string(bytes.TrimSpace(v)), 10, 64)
		}
	}
	return 0, fmt.Errorf("INFO has no %s: %s", name, r)
}

// cpuPer returns the CPU time that a process uses while work runs, in microseconds and divided by n.
func cpuPer(pid, n int, work func() error) (float64, error) {
	before, err := cpuTime(pid)
	if err != nil {
		return 0, err
	}
	workErr := work()
	after, err := cpuTime(pid)
	return float64(after-before) / float64(time.Microsecond) / float64(n), cmp.Or(workErr, err)
}

// redisTool returns a command that runs a program of Redis 8.8, or the one in PATH if that is not installed.
func redisTool(program string, args ...string) *exec.Cmd {
	path, _ := oracletest.Find(oracletest.Redis88, program)
	return exec.Command(cmp.Or(path, program), args...)
}

// load is one run of redis-benchmark.
type load struct {
	args     []string // a test, such as "-t", "get", or a literal command
	n        int      // number of commands
	keys     int      // number of distinct keys; 0 for keySpace
	pipeline int
	conns    int
	cpus     *unix.CPUSet // where redis-benchmark runs; nil for anywhere
}

// drive runs the load against a server, and returns its CPU time per command in microseconds.
func (l load) drive(pid int, addr string) (float64, error) {
	args := []string{"-s", addr}
	if _, port, found := strings.Cut(addr, ":"); found {
		args = []string{"-p", port}
	}
	args = append(args, "-q", "-n", strconv.Itoa(l.n), "-P", strconv.Itoa(l.pipeline), "-c", strconv.Itoa(l.conns),
		"-r", strconv.Itoa(cmp.Or(l.keys, keySpace)), "-d", "32")
	cmd := redisTool("redis-benchmark", append(args, l.args...)...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	return cpuPer(pid, l.n, func() error {
		if err := startOn(l.cpus, cmd); err != nil {
			return err
		}
		if err := cmd.Wait(); err != nil {
			return fmt.Errorf("redis-benchmark %q: %w\n%s", l.args, err, out.String())
		}
		return nil
	})
}
