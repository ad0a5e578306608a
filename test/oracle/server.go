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
	"strconv"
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

	// readyLine is common to the line for TCP, "Ready to accept connections",
	// and the one for a unix socket, "... is now ready to accept connections at".
	readyLine = "eady to accept connections"
)

// Binary is a server program that can be started.
type Binary struct {
	Name string // "real" or "ours", for reports
	Path string
	// Args come before Options.Args, for programs that need some.
	Args []string
}

// Options say how to start a server.
type Options struct {
	// Args are command-line options of redis-server, after the harness's own
	// (which Args may override): no save rules, DEBUG and protected
	// parameters allowed.
	Args []string
	// ConfigFile, if not empty, is the text of a configuration file given first.
	ConfigFile string
	// TCP asks for a free port of 127.0.0.1 instead of a unix socket.
	TCP bool
	// Env is added to the environment.
	Env []string
	// Wrap, if set, is called instead of (*exec.Cmd).Start, for instance to
	// start the process on given CPUs.
	Wrap func(cmd *exec.Cmd) error
}

// Server is a running server process.
type Server struct {
	Binary
	Dir     string // its working directory
	Network string // "unix" or "tcp"
	Addr    string // path of the socket, or host:port
	Log     *Log

	cmd    *exec.Cmd
	exited chan struct{} // closed when the process has ended
	err    error         // of Wait; read after exited
}

// Start starts bin for the length of a test.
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

// Launch starts bin in the directory dir and waits until it accepts
// connections. The caller has to Stop it.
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
	s, err := Begin(bin, dir, opts)
	if err != nil {
		return nil, err
	}
	return s, s.AwaitReady()
}

// Begin is Launch without the wait: the process has just begun, and listens soon.
func Begin(bin Binary, dir string, opts Options) (*Server, error) {
	s := &Server{Binary: bin, Dir: dir, Log: &Log{ready: make(chan struct{})}, exited: make(chan struct{})}
	args := slices.Clone(bin.Args)
	if opts.ConfigFile != "" {
		path := filepath.Join(dir, "redis.conf")
		if err := os.WriteFile(path, []byte(opts.ConfigFile), 0o600); err != nil {
			return nil, err
		}
		args = append(args, path)
	}
	args = append(args, "--save", "", "--dir", dir,
		"--enable-debug-command", "yes", "--enable-protected-configs", "yes")
	if opts.TCP {
		port, err := oracletest.FreePort()
		if err != nil {
			return nil, err
		}
		s.Network, s.Addr = "tcp", fmt.Sprintf("127.0.0.1:%d", port)
		args = append(args, "--bind", "127.0.0.1", "--port", fmt.Sprint(port))
	} else {
		// Not in dir: the path of a test's directory can be longer than the
		// 107 bytes that a socket address holds.
		sockDir, err := os.MkdirTemp("", "vs")
		if err != nil {
			return nil, err
		}
		s.Network, s.Addr = "unix", filepath.Join(sockDir, "s")
		args = append(args, "--port", "0", "--unixsocket", s.Addr)
	}
	s.cmd = exec.Command(bin.Path, append(args, opts.Args...)...)
	s.cmd.Dir = dir
	s.cmd.Env = append(os.Environ(), opts.Env...)
	s.cmd.WaitDelay = time.Second
	s.cmd.SysProcAttr = childAttr()
	if err := s.run(opts.Wrap); err != nil {
		s.removeSocket()
		return nil, fmt.Errorf("start %s: %w", bin.Name, err)
	}
	return s, nil
}

// run starts the process and the goroutines that follow its log and its end.
func (s *Server) run(wrap func(*exec.Cmd) error) error {
	r, w, err := os.Pipe()
	if err != nil {
		return err
	}
	s.cmd.Stdout, s.cmd.Stderr = w, w
	if wrap == nil {
		wrap = (*exec.Cmd).Start
	}
	err = wrap(s.cmd)
	w.Close()
	if err != nil {
		r.Close()
		return err
	}
	go func() {
		s.Log.follow(r)
		r.Close()
		s.err = s.cmd.Wait()
		close(s.exited)
	}()
	return nil
}

// AwaitReady waits until the server accepts connections. One that does not come so far has ended when it returns.
func (s *Server) AwaitReady() error {
	limit := time.NewTimer(startTimeout)
	defer limit.Stop()
	select {
	case <-s.Log.ready:
		return nil
	case <-s.exited:
		s.removeSocket()
		return fmt.Errorf("%s ended before it was ready (%v); its log:\n%s", s.Name, s.err, s.Log.Tail())
	case <-limit.C:
		s.cmd.Process.Kill()
		<-s.exited
		s.removeSocket()
		return fmt.Errorf("%s was not ready after %v; its log:\n%s", s.Name, startTimeout, s.Log.Tail())
	}
}

// PID is the process's number.
func (s *Server) PID() int { return s.cmd.Process.Pid }

// HostPort is the address of a server on TCP as two words, the way REPLICAOF wants it.
func (s *Server) HostPort() string { return strings.Replace(s.Addr, ":", " ", 1) }

// Exited is closed when the process has ended.
func (s *Server) Exited() <-chan struct{} { return s.exited }

// Stop ends the process by SIGTERM and reports what was wrong with its life:
// that it had ended before, did not end when told, or logged a bug.
func (s *Server) Stop() error {
	if err := s.aliveStill(); err != nil {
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
		return fmt.Errorf("%s ended with exit code %d after SIGTERM; its log:\n%s", s.Name, code, s.Log.LastWords())
	}
	return s.Check()
}

// Abort is Stop without an orderly end: it kills the process.
func (s *Server) Abort() error {
	if err := s.aliveStill(); err != nil {
		return err
	}
	s.Kill()
	return s.Check()
}

// aliveStill returns an error if the process has ended by itself.
func (s *Server) aliveStill() error {
	select {
	case <-s.exited:
		s.removeSocket()
		return fmt.Errorf("%s died by itself (%v); its log:\n%s", s.Name, s.err, s.Log.LastWords())
	default:
		return nil
	}
}

// Kill ends the process at once and waits for its end.
func (s *Server) Kill() {
	s.cmd.Process.Kill()
	<-s.exited
	s.removeSocket()
}

// Wait waits until the process ends by itself and returns its exit code.
func (s *Server) Wait() int {
	<-s.exited
	s.removeSocket()
	return s.cmd.ProcessState.ExitCode()
}

// Check returns an error if the log holds a bug report, a data race or the
// end of a Go program by a panic.
func (s *Server) Check() error {
	if text, found := s.Log.trouble(); found {
		return fmt.Errorf("the log of %s has:\n%s", s.Name, text)
	}
	return nil
}

func (s *Server) removeSocket() {
	if s.Network == "unix" {
		os.RemoveAll(filepath.Dir(s.Addr))
	}
}

// Log collects what a server writes on its standard output and error.
type Log struct {
	mu    sync.Mutex
	text  []byte
	ready chan struct{} // closed by the first line with readyLine
}

func (l *Log) follow(r io.Reader) {
	lines := bufio.NewReader(r)
	seen := false
	for {
		line, err := lines.ReadBytes('\n')
		l.mu.Lock()
		l.text = append(l.text, line...)
		l.mu.Unlock()
		if !seen && bytes.Contains(line, []byte(readyLine)) {
			seen = true
			close(l.ready)
		}
		if err != nil {
			return
		}
	}
}

// String returns all that was logged so far.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return string(l.text)
}

// Tail returns the last lines.
func (l *Log) Tail() string {
	lines := strings.SplitAfter(l.String(), "\n")
	return strings.Join(lines[max(0, len(lines)-logTailLines):], "")
}

// RSS is the resident memory of the process in bytes. It needs Linux's /proc.
func (s *Server) RSS() (int64, error) {
	text, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.PID()))
	if err != nil {
		return 0, err
	}
	for line := range bytes.Lines(text) {
		if rest, ok := bytes.CutPrefix(line, []byte("VmRSS:")); ok {
			kib, err := strconv.ParseInt(string(bytes.Fields(rest)[0]), 10, 64)
			return kib << 10, err
		}
	}
	return 0, fmt.Errorf("process %d has no VmRSS", s.PID())
}

// OpenFiles is the number of the process's open files. It needs Linux's /proc.
func (s *Server) OpenFiles() (int, error) {
	list, err := os.ReadDir(fmt.Sprintf("/proc/%d/fd", s.PID()))
	return len(list), err
}

// RunToEnd runs bin with exactly these arguments and waits for its end, for
// starts that are to fail. It returns the exit code and all the output; a
// program that does not end is killed and has exit code -1.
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

// LastWords returns what tells most about the end of a server: the start of a
// bug report if there is one, otherwise the last lines.
func (l *Log) LastWords() string {
	if text, found := l.trouble(); found {
		return text
	}
	return l.Tail()
}

// trouble looks for the reports of bugs, and returns the start of the first.
func (l *Log) trouble() (string, bool) {
	text := l.String()
	first := -1
	for _, sign := range []string{"REDIS BUG REPORT", "DATA RACE", "\npanic: ", "\nfatal error: "} {
		if at := strings.Index(text, sign); at >= 0 && (first < 0 || at < first) {
			first = at
		}
	}
	if first < 0 {
		return "", false
	}
	lines := strings.SplitAfter(text[strings.LastIndexByte(text[:first], '\n')+1:], "\n")
	return strings.Join(lines[:min(len(lines), 2*logTailLines)], ""), true
}
