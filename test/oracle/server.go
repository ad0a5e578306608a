package oracle

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
)

const (
	startTimeout = time.Minute // a server built with -race on a busy machine is slow
	stopTimeout  = time.Minute
	logTailLines = 40

	// readyLine is a substring of both the TCP log line, "Ready to accept connections", and the Unix socket log line,
	// "... is now ready to accept connections at".
	readyLine = "eady to accept connections"
	// sentinelReadyLine is what a Sentinel logs instead.
	sentinelReadyLine = "Sentinel ID is"
)

// Binary is a server program that can be started.
type Binary struct {
	Name string // name used in reports, such as "real" or "ours"
	Path string
	// Args are fixed arguments that precede all others.
	Args []string
	// IsOurs is true for Vermilion.
	IsOurs bool
	// Compresses makes Vermilion compress every eligible value after each command.
	Compresses bool
	// Spills makes Vermilion move every eligible value to its tier after each command.
	Spills bool
}

// Options configure how a server is started.
type Options struct {
	// Args are redis-server options. They follow, and can override, the harness's defaults, which enable DEBUG and
	// protected parameters. With --io-threads, Vermilion also gets io-threads-always-active, because the load of a test
	// is too light to activate a second event loop.
	Args []string
	// ConfigFile, if not empty, is the content of a configuration file to pass before the options.
	ConfigFile string
	// TCP makes the server listen on a free port of 127.0.0.1 instead of a Unix socket.
	TCP bool
	// Env is added to the environment.
	Env []string
	// Wrap, if set, is called instead of the command's Start method, for example to start the process on specific CPUs.
	Wrap func(cmd *exec.Cmd) error
}

// Server is a running server process.
type Server struct {
	Binary
	Dir     string // working directory
	Network string // "unix" or "tcp"
	Addr    string // path of the socket, or host:port
	Log     *Log

	cmd    *exec.Cmd
	exited chan struct{} // closed when the process has exited
	err    error         // result of Wait; valid once the exited channel is closed
}

// Start starts bin and stops it at the end of the test.
func Start(t testing.TB, bin Binary, opts Options) *Server {
	t.Helper()
	s, err := Launch(bin, t.TempDir(), opts)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		t.Helper()
		if err := s.Stop(); err != nil {
			t.Error(err)
		}
	})
	return s
}

// Launch starts bin in the directory dir and waits until it accepts connections. The caller must call Stop.
func Launch(bin Binary, dir string, opts Options) (*Server, error) {
	for attempt := 0; ; attempt++ {
		s, err := launchOnce(bin, dir, opts)
		// Another process may have taken the free port in the meantime.
		if err != nil && opts.TCP && attempt < 3 && strings.Contains(err.Error(), "already in use") {
			continue
		}
		return s, err
	}
}

func launchOnce(bin Binary, dir string, opts Options) (*Server, error) {
	s, err := Spawn(bin, dir, opts)
	if err != nil {
		return nil, err
	}
	return s, s.AwaitReady()
}

// Spawn is like Launch, but does not wait until the server accepts connections.
func Spawn(bin Binary, dir string, opts Options) (*Server, error) {
	s := newServer(bin, dir)
	args := slices.Clone(bin.Args)
	if opts.ConfigFile != "" {
		path := filepath.Join(dir, "redis.conf")
		if err := os.WriteFile(path, []byte(opts.ConfigFile), 0o600); err != nil {
			return nil, err
		}
		args = append(args, path)
	}
	args = append(args, "--dir", dir, "--enable-debug-command", "yes", "--enable-protected-configs", "yes")
	if bin.Compresses {
		args = append(args, "--value-compression", "yes", "--value-compression-eager", "yes")
	}
	if bin.Spills {
		args = append(args, "--tier-dir", ".", "--tier-max-size", "2gb", "--tier-eager", "yes")
	}
	if bin.IsOurs && slices.Contains(opts.Args, "--io-threads") {
		args = append(args, "--io-threads-always-active", "yes")
	}
	if opts.TCP {
		port, err := oracletest.FreePort()
		if err != nil {
			return nil, err
		}
		s.Network, s.Addr = "tcp", fmt.Sprintf("127.0.0.1:%d", port)
		args = append(args, "--bind", "127.0.0.1", "--port", fmt.Sprint(port))
	} else {
		// The socket goes in a separate directory, because a test directory's path can exceed the 107-byte limit of a
		// socket address.
		sockDir, err := os.MkdirTemp("", "vs")
		if err != nil {
			return nil, err
		}
		s.Network, s.Addr = "unix", filepath.Join(sockDir, "s")
		args = append(args, "--port", "0", "--unixsocket", s.Addr)
	}
	if err := s.run(append(args, opts.Args...), opts.Env, opts.Wrap); err != nil {
		s.removeSocket()
		return nil, fmt.Errorf("start %s: %w", bin.Name, err)
	}
	return s, nil
}

// LaunchExactly is like Launch, but passes exactly the given arguments, so that all other settings keep their defaults.
// The arguments must make the server listen on the TCP address addr.
func LaunchExactly(bin Binary, dir, addr string, args ...string) (*Server, error) {
	s := newServer(bin, dir)
	s.Network, s.Addr = "tcp", addr
	if err := s.run(args, nil, nil); err != nil {
		return nil, fmt.Errorf("start %s: %w", bin.Name, err)
	}
	return s, s.AwaitReady()
}

func newServer(bin Binary, dir string) *Server {
	return &Server{Binary: bin, Dir: dir, Log: &Log{ready: make(chan struct{})}, exited: make(chan struct{})}
}

// run starts the process and a goroutine that collects the process's log and waits for it to exit.
func (s *Server) run(args, env []string, wrap func(*exec.Cmd) error) error {
	s.cmd = exec.Command(s.Path, args...)
	s.cmd.Dir = s.Dir
	s.cmd.Env = append(os.Environ(), env...)
	s.cmd.WaitDelay = time.Second
	s.cmd.SysProcAttr = childAttr()
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	s.cmd.Stdout, s.cmd.Stderr = w, w
	if wrap == nil {
		wrap = (*exec.Cmd).Start
	}
	err = wrap(s.cmd)
	_ = w.Close() // closing a pipe loses nothing
	if err != nil {
		_ = r.Close() // closing a pipe loses nothing
		return err
	}
	go func() {
		s.Log.follow(r)
		_ = r.Close() // closing a pipe loses nothing
		s.err = s.cmd.Wait()
		close(s.exited)
	}()
	return nil
}

// AwaitReady waits until the server accepts connections. If it returns an error, the process has exited.
func (s *Server) AwaitReady() error {
	limit := time.NewTimer(startTimeout)
	defer limit.Stop()
	select {
	case <-s.Log.ready:
		return nil
	case <-s.exited:
		s.removeSocket()
		return fmt.Errorf("%s exited before it was ready (%v); its log:\n%s", s.Name, s.err, s.Log.Tail())
	case <-limit.C:
		s.cmd.Process.Kill()
		<-s.exited
		s.removeSocket()
		return fmt.Errorf("%s was not ready after %v; its log:\n%s", s.Name, startTimeout, s.Log.Tail())
	}
}

// PID returns the process ID.
func (s *Server) PID() int { return s.cmd.Process.Pid }

// HostPort returns a TCP server's address as "host port", the form that REPLICAOF takes.
func (s *Server) HostPort() string { return strings.Replace(s.Addr, ":", " ", 1) }

// Exited returns a channel that is closed when the process has exited.
func (s *Server) Exited() <-chan struct{} { return s.exited }

// Stop terminates the process with SIGTERM. It returns an error if the process had already exited, did not exit
// cleanly, or logged a bug.
func (s *Server) Stop() error {
	if err := s.checkAlive(); err != nil {
		return err
	}
	defer s.removeSocket()
	if err := s.cmd.Process.Signal(syscall.SIGTERM); err != nil && !errors.Is(err, os.ErrProcessDone) {
		return fmt.Errorf("stop %s: %w", s.Name, err)
	}
	limit := time.NewTimer(stopTimeout)
	defer limit.Stop()
	select {
	case <-s.exited:
	case <-limit.C:
		s.Kill()
		return fmt.Errorf("%s ignored SIGTERM for %v; its log:\n%s", s.Name, stopTimeout, s.Log.Tail())
	}
	if code := s.cmd.ProcessState.ExitCode(); code != 0 {
		return fmt.Errorf("%s exited with code %d after SIGTERM; its log:\n%s", s.Name, code, s.Log.FailureExcerpt())
	}
	return s.Check()
}

// Abort is like Stop, but kills the process instead of shutting it down gracefully.
func (s *Server) Abort() error {
	if err := s.checkAlive(); err != nil {
		return err
	}
	s.Kill()
	return s.Check()
}

// checkAlive returns an error if the process has already exited.
func (s *Server) checkAlive() error {
	select {
	case <-s.exited:
		s.removeSocket()
		return fmt.Errorf("%s exited unexpectedly (%v); its log:\n%s", s.Name, s.err, s.Log.FailureExcerpt())
	default:
		return nil
	}
}

// Kill sends SIGKILL and waits for the process to exit.
func (s *Server) Kill() {
	s.cmd.Process.Kill()
	<-s.exited
	s.removeSocket()
}

// Wait waits for the process to exit and returns its exit code.
func (s *Server) Wait() int {
	<-s.exited
	s.removeSocket()
	return s.cmd.ProcessState.ExitCode()
}

// Check returns an error if the log contains a bug report, a data race or a Go panic.
func (s *Server) Check() error {
	if text, found := s.Log.bugReport(); found {
		return fmt.Errorf("the log of %s contains a bug report:\n%s", s.Name, text)
	}
	return nil
}

func (s *Server) removeSocket() {
	if s.Network == "unix" {
		os.RemoveAll(filepath.Dir(s.Addr))
	}
}

// Log collects a server's standard output and standard error.
type Log struct {
	mu    sync.Mutex
	text  []byte
	ready chan struct{} // closed when a line first contains readyLine or sentinelReadyLine
}

func (l *Log) follow(r io.Reader) {
	lines := bufio.NewReader(r)
	seen := false
	for {
		line, err := lines.ReadBytes('\n')
		l.mu.Lock()
		l.text = append(l.text, line...)
		l.mu.Unlock()
		if !seen && (bytes.Contains(line, []byte(readyLine)) || bytes.Contains(line, []byte(sentinelReadyLine))) {
			seen = true
			close(l.ready)
		}
		if err != nil {
			return
		}
	}
}

// String returns the complete log so far.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.text)
}

// Tail returns the last lines of the log.
func (l *Log) Tail() string {
	lines := strings.SplitAfter(l.String(), "\n")
	return strings.Join(lines[max(0, len(lines)-logTailLines):], "")
}

// RunToEnd runs bin with exactly the given arguments and waits for it to exit. It is meant for tests in which startup
// is expected to fail. It returns the exit code and the combined output. A program that does not exit in time is
// killed, and its exit code is -1.
func RunToEnd(bin Binary, dir string, stdin string, args ...string) (exit int, output string, err error) {
	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	cmd := exec.CommandContext(ctx, bin.Path, args...)
	cmd.Dir = dir
	cmd.Stdin = strings.NewReader(stdin)
	cmd.SysProcAttr = childAttr()
	text, err := cmd.CombinedOutput()
	if state := cmd.ProcessState; state != nil {
		return state.ExitCode(), string(text), nil
	}
	return 0, string(text), err
}

// FailureExcerpt returns the part of the log that best explains a failure: the start of a bug report if there is one,
// and otherwise the last lines.
func (l *Log) FailureExcerpt() string {
	if text, found := l.bugReport(); found {
		return text
	}
	return l.Tail()
}

// bugReport returns the start of the first bug report in the log, and reports whether there is one.
func (l *Log) bugReport() (string, bool) {
	text := l.String()
	first := -1
	for _, marker := range []string{"REDIS BUG REPORT", "DATA RACE", "\npanic: ", "\nfatal error: "} {
		if at := strings.Index(text, marker); at >= 0 && (first < 0 || at < first) {
			first = at
		}
	}
	if first < 0 {
		return "", false
	}
	lines := strings.SplitAfter(text[strings.LastIndexByte(text[:first], '\n')+1:], "\n")
	return strings.Join(lines[:min(len(lines), 2*logTailLines)], ""), true
}
