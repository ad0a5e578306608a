//go:build unix

package lifecycle

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// An unreadProcess is a program whose standard output and standard error are a pipe without a reader.
type unreadProcess struct {
	cmd    *exec.Cmd
	exited chan struct{}
}

func startUnread(t *testing.T, program string, args ...string) *unreadProcess {
	t.Helper()
	r, w, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	r.Close()
	defer w.Close()
	p := &unreadProcess{oracle.ToolCommand(t, program, args...), make(chan struct{})}
	p.cmd.Dir, p.cmd.Stdout, p.cmd.Stderr = t.TempDir(), w, w
	if err := p.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		_ = p.cmd.Wait() // the result is in ProcessState
		close(p.exited)
	}()
	t.Cleanup(func() {
		_ = p.cmd.Process.Kill() // fails if the process has exited
		<-p.exited
	})
	return p
}

// await waits for a condition. The process must keep running meanwhile.
func (p *unreadProcess) await(t *testing.T, description string, cond func() bool) {
	t.Helper()
	oracle.Eventually(t, description, func() bool {
		select {
		case <-p.exited:
			t.Fatalf("the process has ended with %v", p.cmd.ProcessState)
		default:
		}
		return cond()
	})
}

func (p *unreadProcess) awaitEnd(t *testing.T, want string) {
	t.Helper()
	<-p.exited
	if got := p.cmd.ProcessState.String(); got != want {
		t.Errorf("the process has ended with %s, want %s", got, want)
	}
}

func (p *unreadProcess) stop(t *testing.T) {
	t.Helper()
	if err := p.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	p.awaitEnd(t, "exit status 0")
}

// acknowledges returns a condition that sends a command to a port, and holds if the reply is not an error.
func acknowledges(port string, argv ...string) func() bool {
	return func() bool {
		conn, err := net.Dial("tcp", "127.0.0.1:"+port)
		if err != nil {
			return false
		}
		defer conn.Close()
		reply, err := oracle.NewClient(conn).Do(argv...)
		return err == nil && !reply.IsError()
	}
}

func TestClosedOutput(t *testing.T) {
	freePort := func(t *testing.T) string {
		port, err := oracletest.FreePort()
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprint(port)
	}
	startServer := func(t *testing.T) *oracle.Server {
		options := oracle.Options{TCP: true, Args: []string{"--repl-diskless-sync-delay", "0"}}
		return oracle.Start(t, oracle.Ours(t), options)
	}

	t.Run("server", func(t *testing.T) {
		port := freePort(t)
		p := startUnread(t, "redis-server", "--bind", "127.0.0.1", "--port", port)
		p.await(t, "the server takes a write", acknowledges(port, "SET", "k", "v"))
		p.stop(t)
		if _, err := os.Stat(filepath.Join(p.cmd.Dir, "dump.rdb")); err != nil {
			t.Error(err)
		}
	})
	t.Run("Sentinel", func(t *testing.T) {
		port, file := freePort(t), filepath.Join(t.TempDir(), "sentinel.conf")
		if err := os.WriteFile(file, []byte("bind 127.0.0.1\nport "+port+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		p := startUnread(t, "redis-server", file, "--sentinel")
		p.await(t, "the Sentinel answers", acknowledges(port, "PING"))
		p.stop(t)
	})
	t.Run("backup", func(t *testing.T) {
		source, repository := startServer(t), t.TempDir()
		p := startUnread(t, "redis-backup", "run", source.Addr, repository, "--spool", t.TempDir())
		p.await(t, "the repository can be restored", func() bool {
			restore := oracle.ToolCommand(t, "redis-backup", "restore", "--dry-run", "--allow-empty", repository)
			return restore.Run() == nil
		})
		p.stop(t)
		startUnread(t, "redis-backup", "list", repository).awaitEnd(t, "signal: broken pipe")
	})
	t.Run("migration", func(t *testing.T) {
		source, target := startServer(t), startServer(t)
		p := startUnread(t, "redis-migrate", source.Addr, target.Addr)
		from, to := source.Client(t), target.Client(t)
		for _, key := range []string{"copied", "followed"} {
			from.Must(t, "SET", key, "v")
			p.await(t, "the target has the key "+key, func() bool { return !to.Must(t, "GET", key).Null })
		}
	})
	t.Run("console", func(t *testing.T) {
		address := "127.0.0.1:" + freePort(t)
		p := startUnread(t, "redis-console", "--listen", address, startServer(t).Addr)
		p.await(t, "the console answers", func() bool {
			response, err := http.Get("http://" + address)
			return err == nil && response.Body.Close() == nil
		})
		p.stop(t)
	})
	// The supervisors get as far as reporting a mistake.
	t.Run("pod", func(t *testing.T) {
		startUnread(t, "redis-pod", "standalone", "--mistake").awaitEnd(t, "exit status 2")
	})
	t.Run("local group", func(t *testing.T) {
		startUnread(t, "redis-server", "--local-group", "--shards", "none").awaitEnd(t, "exit status 1")
	})
	t.Run("redis-cli", func(t *testing.T) {
		args := strings.Fields("-r -1 -u redis://" + startServer(t).Addr + " PING")
		startUnread(t, "redis-cli", args...).awaitEnd(t, "signal: broken pipe")
	})
}
