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
	done   chan struct{} // closed when redis-cli has exited
	home   string

	mu   sync.Mutex
	text bytes.Buffer // output that expect has not consumed yet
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

// send sends keystrokes.
func (x *terminal) send(keys string) {
	x.t.Helper()
	if _, err := x.master.WriteString(keys); err != nil {
		x.t.Fatal(err)
	}
}

// expect waits until want is printed, and discards the output up to that point.
func (x *terminal) expect(want string) {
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

// TestTerminal exercises the features that are available only at a terminal.
func TestTerminal(t *testing.T) {
	s := startServer(t)
	s.fill(t)
	prompt := "127.0.0.1:" + s.port
	x := openTerminal(t, "-p", s.port)
	x.expect(prompt + "> ")

	x.send("set k v")
	x.expect("\x1b[90m [NX|XX]") // the hint
	x.send("\r")
	x.expect("OK\r\n")
	x.expect("> ") // the terminal is now in raw mode
	x.send("conf\t")
	x.expect("CONFIG")
	x.send("\t set\x15config get maxmemory-pol\t") // Ctrl-U empties the line
	x.expect("maxmemory-policy")
	x.send("\x15")
	x.send("get stri\t\r")
	x.expect("get string")
	x.expect("\"some text\"")
	x.expect("> ")
	x.send("\x1b[A\r") // up
	x.expect("get string")
	x.expect("\"some text\"")
	x.expect("> ")
	x.send("k v\x12\r") // Ctrl-R
	x.expect("OK\r\n")
	x.send("select 2\r")
	x.expect(prompt + "[2]> ")
	x.send("multi\r")
	x.expect(prompt + "[2](TX)> ")
	x.send("discard\r")
	x.expect(prompt + "[2]> ")
	x.send("auth alice wonder\r")
	x.expect("OK\r\n")
	x.expect("> ")
	x.send("hgetall nothing | tr a-z A-Z\r")
	x.expect("(EMPTY ARRAY)")
	x.expect("> ")
	x.send("eval \"return {1,\r2}\" 0\r")
	x.expect("... ")
	x.expect("2) (integer) 2")
	x.expect("> ")
	x.send("\x1b[200~eval \"\r\treturn [[a\r\rb]]\r\" 0\x1b[201~\r") // pasted, with a tab and an empty line
	x.expect(`"a\n\nb"`)
	x.expect("> ")
	x.send("eval \"never\r")
	x.expect("... ")
	x.send("\x03")
	x.expect(prompt + "[2]> ")

	x.testInterrupt(prompt)
	x.testReconnect(s, prompt)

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

// testInterrupt checks that Ctrl-C returns from a streaming command to the prompt.
func (x *terminal) testInterrupt(prompt string) {
	x.t.Helper()
	x.send("subscribe news\r")
	x.expect("3) (integer) 1")
	x.expect("Reading messages... (press Ctrl-C to quit or any key to type command)")
	x.send("ping\r")
	x.expect("(subscribed mode)> ")
	x.expect("1) \"pong\"")
	x.expect("Reading messages... ")
	x.send("\x03")
	x.expect(prompt + "[2]> ")
	x.send("monitor\r")
	x.expect("OK\r\n")
	x.send("\x03")
	x.expect(prompt + "[2]> ")
	x.send("psync ? -1\r")
	x.expect("Logging commands from master.")
	x.send("\x03")
	x.expect("not connected> ")
	x.send("ping\r")
	x.expect("PONG")
	x.expect(prompt + "[2]> ")
}

// testReconnect checks that a lost connection is reported and that the next command reconnects.
func (x *terminal) testReconnect(s *oracleServer, prompt string) {
	x.t.Helper()
	if _, err := s.conn.do("CLIENT", "KILL", "TYPE", "normal"); err != nil {
		x.t.Fatal(err)
	}
	x.send("ping\r")
	x.expect("Error: Server closed the connection")
	x.expect("not connected> ")
	x.send("ping\r")
	x.expect("PONG")
	x.expect(prompt + "[2]> ")
	x.send("shutdown nosave\r")
	x.expect("not connected> ")
	x.send("ping\r")
	x.expect("Could not connect to Redis at " + prompt + ": Connection refused")
	x.send("quit\r")
	<-x.done
}
