//go:build linux

package install

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

const (
	readyLine = "Ready to accept connections"

	// smallest is the minimal redis.conf that start requires.
	smallest = "port PORT\ndir ../data\nlogfile redis-test.log\n"

	// waitTimeout limits every wait for the server. It is far longer than a healthy server needs, even with -race on a
	// busy machine, so only a failing test reaches it.
	waitTimeout = time.Minute
)

func TestMain(m *testing.M) { os.Exit(oracle.Main(m)) }

// onBoth runs a scenario against Vermilion and against Redis.
func onBoth(t *testing.T, scenario func(t *testing.T, bin oracle.Binary)) {
	t.Run("ours", func(t *testing.T) { scenario(t, oracle.Ours(t)) })
	t.Run("real", func(t *testing.T) { scenario(t, oracle.Real(t)) })
}

// installation is a directory tree with a server and its configuration; see the package documentation.
type installation struct {
	root string
	port string // port in redis.conf; free at the time it was chosen
}

// install creates the directories and links the server into them. The map files gives the contents of each
// configuration file, in which PORT is replaced by the port.
func install(t *testing.T, bin oracle.Binary, files map[string]string) *installation {
	t.Helper()
	port, err := oracletest.FreePort()
	if err != nil {
		t.Fatal(err)
	}
	i := &installation{root: t.TempDir(), port: fmt.Sprint(port)}
	for _, dir := range []string{"src", "conf.d", "data"} {
		if err := os.Mkdir(i.path(dir), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	program, err := filepath.Abs(bin.Path)
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(program, i.path("src/redis-server")); err != nil {
		t.Fatal(err)
	}
	for name, text := range files {
		text = strings.ReplaceAll(text, "PORT", i.port)
		if err := os.WriteFile(i.path(name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	return i
}

func (i *installation) path(name string) string { return filepath.Join(i.root, name) }

// process is a running server.
type process struct {
	*installation
	cmd    *exec.Cmd
	out    bytes.Buffer  // standard output and error; valid once exited is closed
	exited chan struct{} // closed when the process has exited
}

// command returns the command "./redis-server args...", to be run in the directory src.
func (i *installation) command(args ...string) *exec.Cmd {
	cmd := exec.Command("./redis-server", args...)
	cmd.Dir = i.path("src")
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

// start starts the server and waits for the ready line in data/redis-test.log. The process is killed at the end of the
// test if it is still running.
func (i *installation) start(t *testing.T, stdin string, args ...string) *process {
	t.Helper()
	before := strings.Count(i.log(t), readyLine)
	p := &process{installation: i, cmd: i.command(args...), exited: make(chan struct{})}
	p.cmd.Stdin = strings.NewReader(stdin)
	p.cmd.Stdout, p.cmd.Stderr = &p.out, &p.out
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		p.cmd.Wait() // the result is in cmd.ProcessState
		close(p.exited)
	}()
	t.Cleanup(func() {
		p.cmd.Process.Kill()
		<-p.exited
	})
	p.waitLog(t, readyLine, before+1)
	return p
}

// log returns the contents of the log file, or "" if the file does not exist yet.
func (i *installation) log(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(i.path("data/redis-test.log"))
	if err != nil && !os.IsNotExist(err) {
		t.Fatal(err)
	}
	return string(text)
}

// waitLog waits until text occurs the given number of times in the log.
func (p *process) waitLog(t *testing.T, text string, times int) {
	t.Helper()
	poll, limit := time.NewTicker(5*time.Millisecond), time.NewTimer(waitTimeout)
	defer poll.Stop()
	defer limit.Stop()
	for ended := false; strings.Count(p.log(t), text) < times; {
		if ended {
			t.Fatalf("the server ended (%v) without %q in its log:\n%s\nits output:\n%s", p.cmd.ProcessState, text, p.log(t), &p.out)
		}
		select {
		case <-poll.C:
		case <-p.exited:
			ended = true // check the log one last time
		case <-limit.C:
			t.Fatalf("no %q in the log after %v:\n%s", text, waitTimeout, p.log(t))
		}
	}
}

// signal sends a signal.
func (p *process) signal(t *testing.T, sig syscall.Signal) {
	t.Helper()
	if err := p.cmd.Process.Signal(sig); err != nil {
		t.Fatalf("%v: %v", sig, err)
	}
}

// end waits for the process to exit and checks its exit code.
func (p *process) end(t *testing.T, exit int) {
	t.Helper()
	select {
	case <-p.exited:
	case <-time.After(waitTimeout):
		t.Fatalf("the server has not ended after %v; its log:\n%s", waitTimeout, p.log(t))
	}
	if got := p.cmd.ProcessState; got.ExitCode() != exit {
		t.Fatalf("the server ended with %v, want exit code %d; its log:\n%s\nits output:\n%s", got, exit, p.log(t), &p.out)
	}
}

// dial opens a connection that is closed at the end of the test.
func (p *process) dial(t *testing.T) *oracle.Client {
	t.Helper()
	conn, err := net.Dial("tcp", "127.0.0.1:"+p.port)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return oracle.NewClient(conn)
}

// withPassword holds the redis-cli options for a server whose password is "redis".
var withPassword = []string{"-a", "redis", "--no-auth-warning"}

// cli runs redis-cli against the server and returns its output.
func (p *process) cli(t *testing.T, stdin string, args ...string) string {
	t.Helper()
	path := oracletest.Program(t, "redis-cli")
	cmd := exec.Command(path, append([]string{"-p", p.port}, args...)...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("redis-cli %q: %v\n%s", args, err, out)
	}
	return string(out)
}

// wantCLI checks the output of redis-cli.
func (p *process) wantCLI(t *testing.T, want, stdin string, args ...string) {
	t.Helper()
	if got := p.cli(t, stdin, args...); got != want {
		t.Errorf("redis-cli %q with input %q prints %q, want %q", args, stdin, got, want)
	}
}
