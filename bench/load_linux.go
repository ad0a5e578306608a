package main

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"vermilion/test/oracle"
)

// keySpace is the number of distinct keys that redis-benchmark uses (-r).
const keySpace = 100_000

// server is a running server with its working directory and start options.
type server struct {
	*oracle.Server
	dir  string
	opts oracle.Options
}

// start starts bin on the given CPUs, listening on a Unix socket.
func start(bin oracle.Binary, set *unix.CPUSet, args ...string) (*server, error) {
	return startWith(bin, set, oracle.Options{Args: args})
}

// startTCP is like start, but the server listens on a TCP port.
func startTCP(bin oracle.Binary, set *unix.CPUSet, args ...string) (*server, error) {
	return startWith(bin, set, oracle.Options{Args: args, TCP: true})
}

func startWith(bin oracle.Binary, set *unix.CPUSet, opts oracle.Options) (*server, error) {
	dir, err := os.MkdirTemp("", "vermilion-bench")
	if err != nil {
		return nil, err
	}
	opts.Wrap = func(cmd *exec.Cmd) error { return startOn(set, cmd) }
	s, err := oracle.Launch(bin, dir, opts)
	if err != nil {
		os.RemoveAll(dir)
		return nil, err
	}
	return &server{s, dir, opts}, nil
}

// restart stops the server and starts it again with the same data files.
func (s *server) restart() error {
	if err := s.Stop(); err != nil {
		return err
	}
	restarted, err := oracle.Launch(s.Binary, s.dir, s.opts)
	if err == nil {
		s.Server = restarted
	}
	return err
}

// stop stops the server and removes its directory.
func (s *server) stop() error {
	defer os.RemoveAll(s.dir)
	return s.Stop()
}

// do runs one command on a new connection.
func (s *server) do(argv ...string) (oracle.Reply, error) {
	c, err := s.Dial()
	if err != nil {
		return oracle.Reply{}, err
	}
	defer c.Close()
	r, err := c.Do(argv...)
	if err == nil && r.IsError() {
		err = fmt.Errorf("%s: %q: %s", s.Name, argv, r)
	}
	return r, err
}

// infoField returns the value of an integer field of INFO.
func infoField(c *oracle.Client, name string) (int64, error) {
	r, err := c.Do("INFO", "everything")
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

// commands returns the lowercase names of the commands that the server supports.
func (s *server) commands() (map[string]bool, error) {
	r, err := s.do("COMMAND", "LIST")
	if err != nil {
		return nil, err
	}
	supported := map[string]bool{}
	for _, e := range r.Elems {
		supported[strings.ToLower(string(e.Text))] = true
	}
	return supported, nil
}

// load is one run of redis-benchmark.
type load struct {
	args       []string // a test, such as "-t", "get", or a literal command
	n          int      // number of commands
	pipeline   int
	conns      int
	threads    int
	serverCPUs *unix.CPUSet
}

// argv returns the arguments for redis-benchmark. addrArgs are the options that give the server's address.
func (l load) argv(addrArgs ...string) []string {
	argv := append(addrArgs, "-n", strconv.Itoa(l.n), "-P", strconv.Itoa(l.pipeline),
		"-c", strconv.Itoa(l.conns), "-r", strconv.Itoa(keySpace), "-d", "32", "--precision", "3")
	if l.threads > 1 {
		argv = append(argv, "--threads", strconv.Itoa(l.threads))
	}
	return append(argv, l.args...)
}

// sample is the result of one run.
type sample struct {
	cpu             float64 // server CPU time per command, in microseconds
	rps             float64
	p50, p99, p99_9 float64 // milliseconds
}

// drive runs the load against s.
func (l load) drive(s *server) (sample, error) {
	addrArgs := []string{"-s", s.Addr}
	if _, port, found := strings.Cut(s.Addr, ":"); found && s.Network == "tcp" {
		addrArgs = []string{"-p", port}
	}
	result, err := l.driveProcess(s.PID(), addrArgs...)
	if err != nil {
		err = fmt.Errorf("%s: %w", s.Name, err)
	}
	return result, err
}

// driveProcess runs the load against the server with the given process ID.
func (l load) driveProcess(pid int, addrArgs ...string) (sample, error) {
	before, err := cpuTime(pid)
	if err != nil {
		return sample{}, err
	}
	cmd := exec.Command("redis-benchmark", l.argv(addrArgs...)...)
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	set := loadCPU
	if l.serverCPUs == nil {
		set = nil
	}
	if err := startOn(set, cmd); err != nil {
		return sample{}, err
	}
	if err := cmd.Wait(); err != nil {
		return sample{}, fmt.Errorf("redis-benchmark %q: %w\n%s", l.args, err, out.String())
	}
	after, err := cpuTime(pid)
	if err != nil {
		return sample{}, err
	}
	result, err := parseBenchmark(out.String())
	if err != nil {
		return sample{}, fmt.Errorf("redis-benchmark %q: %w", l.args, err)
	}
	result.cpu = float64(after-before) / float64(time.Microsecond) / float64(l.n)
	return result, nil
}

// parseBenchmark parses redis-benchmark's verbose report, the only format that includes p99.9. It takes p99.9 from the
// first step of the latency distribution at or above 99.9%.
func parseBenchmark(text string) (sample, error) {
	if addrArgs := strings.Index(text, "Error"); addrArgs >= 0 {
		return sample{}, fmt.Errorf("benchmark failed: %q", text[addrArgs:min(len(text), addrArgs+200)])
	}
	var s sample
	conns := strings.Split(strings.ReplaceAll(text, "\r", "\n"), "\n")
	for i, line := range conns {
		f := strings.Fields(line)
		switch {
		case len(f) >= 3 && f[0] == "throughput":
			s.rps, _ = strconv.ParseFloat(f[2], 64)
		case len(f) == 6 && f[0] == "avg" && i+1 < len(conns):
			if v := strings.Fields(conns[i+1]); len(v) == 6 {
				s.p50, _ = strconv.ParseFloat(v[2], 64)
				s.p99, _ = strconv.ParseFloat(v[4], 64)
			}
		case len(f) > 3 && strings.HasSuffix(f[0], "%") && f[1] == "<=" && s.p99_9 == 0:
			if share, err := strconv.ParseFloat(strings.TrimSuffix(f[0], "%"), 64); err == nil && share >= 99.9 {
				s.p99_9, _ = strconv.ParseFloat(f[2], 64)
			}
		}
	}
	if s.rps == 0 {
		return s, fmt.Errorf("no throughput in the report:\n%s", text)
	}
	return s, nil
}
