package cli

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// terminal is a redis-cli on a pseudo-terminal.
type terminal struct {
	t      *testing.T
	master *os.File
	done   chan struct{} // closed when redis-cli has ended
	home   string

	mu   sync.Mutex
	text bytes.Buffer // what it printed and was not yet waited for
	more chan struct{}
}

func openTerminal(t *testing.T, args ...string) *terminal {
	t.Helper()
	ours, _ := binaries(t)
	master, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Skip("NO TERMINAL TO TEST ON:", err)
	}
	fd := int(master.Fd())
	number, err := unix.IoctlGetInt(fd, unix.TIOCGPTN)
	if err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetPointerInt(fd, unix.TIOCSPTLCK, 0); err != nil {
		t.Fatal(err)
	}
	if err := unix.IoctlSetWinsize(fd, unix.TIOCSWINSZ, &unix.Winsize{Row: 24, Col: 120}); err != nil {
		t.Fatal(err)
	}
	slave, err := os.OpenFile(fmt.Sprintf("/dev/pts/%d", number), os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Fatal(err)
	}
	term := &terminal{t: t, master: master, done: make(chan struct{}), more: make(chan struct{}, 1), home: t.TempDir()}
	command := exec.Command(filepath.Join(ours, "redis-cli"), args...)
	command.Env = append(os.Environ(), "TERM=xterm", "HOME="+term.home)
	command.Stdin, command.Stdout, command.Stderr = slave, slave, slave
	command.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true}
	if err := command.Start(); err != nil {
		t.Fatal(err)
	}
	slave.Close()
	go func() {
		command.Wait()
		close(term.done)
	}()
	go term.collect()
	t.Cleanup(func() {
		command.Process.Kill()
		<-term.done
		master.Close()
	})
	return term
}

func (x *terminal) collect() {
	buf := make([]byte, 4096)
	for {
		n, err := x.master.Read(buf)
		x.mu.Lock()
		x.text.Write(buf[:n])
		x.mu.Unlock()
		select {
		case x.more <- struct{}{}:
		default:
		}
		if err != nil {
			return
		}
	}
}

// typed sends keys.
func (x *terminal) typed(keys string) {
	x.t.Helper()
	if _, err := x.master.WriteString(keys); err != nil {
		x.t.Fatal(err)
	}
}

// sees waits until want was printed, and forgets everything up to it.
func (x *terminal) sees(want string) {
	x.t.Helper()
	deadline := time.After(time.Minute)
	for {
		x.mu.Lock()
		text := x.text.String()
		if i := strings.Index(text, want); i >= 0 {
			x.text.Next(i + len(want))
			x.mu.Unlock()
			return
		}
		x.mu.Unlock()
		select {
		case <-x.more:
		case <-deadline:
			x.t.Fatalf("%q is not among %q", want, text)
		}
	}
}

// TestTerminal is a session at a terminal with all that scripts do not get.
func TestTerminal(t *testing.T) {
	s := startServer(t)
	s.fill(t)
	prompt := "127.0.0.1:" + s.port
	x := openTerminal(t, "-p", s.port)
	x.sees(prompt + "> ")

	x.typed("set k v")
	x.sees("\x1b[90m [NX|XX]") // the hint
	x.typed("\r")
	x.sees("OK\r\n")
	x.sees("> ") // from here on the terminal leaves all keys to redis-cli
	x.typed("conf\t")
	x.sees("CONFIG")
	x.typed("\t set\x15config get maxmemory-pol\t") // Ctrl-U empties the line
	x.sees("maxmemory-policy")
	x.typed("\x15")
	x.typed("get stri\t\r")
	x.sees("get string")
	x.sees("\"some text\"")
	x.sees("> ")
	x.typed("\x1b[A\r") // up
	x.sees("get string")
	x.sees("\"some text\"")
	x.sees("> ")
	x.typed("k v\x12\r") // Ctrl-R
	x.sees("OK\r\n")
	x.typed("select 2\r")
	x.sees(prompt + "[2]> ")
	x.typed("multi\r")
	x.sees(prompt + "[2](TX)> ")
	x.typed("discard\r")
	x.sees(prompt + "[2]> ")
	x.typed("auth alice wonder\r")
	x.sees("OK\r\n")
	x.sees("> ")
	x.typed("hgetall nothing | tr a-z A-Z\r")
	x.sees("(EMPTY ARRAY)")
	x.sees("> ")
	x.typed("eval \"return {1,\r2}\" 0\r")
	x.sees("... ")
	x.sees("2) (integer) 2")
	x.sees("> ")
	x.typed("\x1b[200~eval \"\r\treturn [[a\r\rb]]\r\" 0\x1b[201~\r") // pasted, with a tab and an empty line
	x.sees(`"a\n\nb"`)
	x.sees("> ")
	x.typed("eval \"never\r")
	x.sees("... ")
	x.typed("\x03")
	x.sees(prompt + "[2]> ")

	x.interrupted(prompt)
	x.reconnected(s, prompt)

	kept, err := os.ReadFile(filepath.Join(x.home, ".rediscli_history"))
	if err != nil {
		t.Fatal(err)
	}
	if !strings.HasPrefix(string(kept), "set k v\nget string\n") {
		t.Errorf("the history is %q", kept)
	}
	if strings.Contains(string(kept), "wonder") {
		t.Error("a password is in the history")
	}
}

// interrupted: Ctrl-C leads from what has no end of its own back to the prompt.
func (x *terminal) interrupted(prompt string) {
	x.t.Helper()
	x.typed("subscribe news\r")
	x.sees("3) (integer) 1")
	x.sees("Reading messages... (press Ctrl-C to quit or any key to type command)")
	x.typed("ping\r")
	x.sees("(subscribed mode)> ")
	x.sees("1) \"pong\"")
	x.sees("Reading messages... ")
	x.typed("\x03")
	x.sees(prompt + "[2]> ")
	x.typed("monitor\r")
	x.sees("OK\r\n")
	x.typed("\x03")
	x.sees(prompt + "[2]> ")
	x.typed("psync ? -1\r")
	x.sees("Logging commands from master.")
	x.typed("\x03")
	x.sees("not connected> ")
	x.typed("ping\r")
	x.sees("PONG")
	x.sees(prompt + "[2]> ")
}

// reconnected: a connection that broke is told of and made again by the next command.
func (x *terminal) reconnected(s *oracleServer, prompt string) {
	x.t.Helper()
	if _, err := s.conn.do("CLIENT", "KILL", "TYPE", "normal"); err != nil {
		x.t.Fatal(err)
	}
	x.typed("ping\r")
	x.sees("Error: Server closed the connection")
	x.sees("not connected> ")
	x.typed("ping\r")
	x.sees("PONG")
	x.sees(prompt + "[2]> ")
	x.typed("shutdown nosave\r")
	x.sees("not connected> ")
	x.typed("ping\r")
	x.sees("Could not connect to Redis at " + prompt + ": Connection refused")
	x.typed("quit\r")
	<-x.done
}
