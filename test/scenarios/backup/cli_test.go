//go:build linux

package backup

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// prompter is a redis-cli process attached to a terminal.
type prompter struct {
	t        *testing.T
	terminal *os.File
	port     string
}

func startCLI(t *testing.T, port string) *prompter {
	t.Helper()
	cli := oracletest.Program(t, "redis-cli")
	terminal, far := oracle.OpenTerminal(t)
	cmd := exec.Command(cli, "-p", port)
	cmd.Env = append(os.Environ(), "TERM=dumb", "HOME="+t.TempDir(), "REDISCLI_RCFILE=", "REDISCLI_HISTFILE=/dev/null")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = far, far, far
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	far.Close()
	t.Cleanup(func() {
		cmd.Process.Kill()
		_ = cmd.Wait() // the error only reports the kill
	})
	p := &prompter{t, terminal, port}
	p.until("127.0.0.1:" + port + "> ")
	return p
}

// until returns the terminal output up to text.
func (p *prompter) until(text string) string {
	p.t.Helper()
	var shown strings.Builder
	if err := oracle.ReadUntil(p.terminal, &shown, text); err != nil {
		p.t.Fatalf("no %q (%v) in %q", text, err, shown.String())
	}
	return strings.ReplaceAll(shown.String(), "\r\n", "\n")
}

// wantLine types a line and checks the output up to the next prompt.
func (p *prompter) wantLine(line, shown, prompt string) {
	p.t.Helper()
	if _, err := p.terminal.WriteString(line + "\n"); err != nil {
		p.t.Fatal(err)
	}
	if got := p.until(prompt); got != line+"\n"+shown+prompt {
		p.t.Errorf("%q shows %q, want %q", line, got, line+"\n"+shown+prompt)
	}
}

const disconnected = "not connected> "

func TestShutdownAtThePrompt(t *testing.T) {
	for line, saved := range map[string]bool{
		"shutdown": true, "shutdown nosave": false, "shutdown save": true, "shutdown now": true, "shutdown nosave force now": false,
	} {
		t.Run(line, func(t *testing.T) {
			onBoth(t, func(t *testing.T, bin oracle.Binary) {
				s, err := oracle.Launch(bin, t.TempDir(), oracle.Options{TCP: true, Args: []string{"--save", "3600 100"}})
				if err != nil {
					t.Fatal(err)
				}
				t.Cleanup(s.Kill)
				_, port, _ := net.SplitHostPort(s.Addr)
				p := startCLI(t, port)
				p.wantLine("set a 1", "OK\n", "127.0.0.1:"+port+"> ")
				p.wantLine("shutdown abort", "(error) ERR No shutdown in progress.\n", "127.0.0.1:"+port+"> ")
				p.wantLine(line, "", disconnected)
				ended(t, s)
				if _, err := os.Stat(filepath.Join(s.Dir, "dump.rdb")); (err == nil) != saved {
					t.Errorf("saved: %v, want %v", err == nil, saved)
				}
			})
		})
	}
}

func TestPasswordAtThePrompt(t *testing.T) {
	onBoth(t, func(t *testing.T, bin oracle.Binary) {
		s, err := oracle.Launch(bin, t.TempDir(), oracle.Options{TCP: true, Args: []string{"--requirepass", "redis"}})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(s.Kill)
		_, port, _ := net.SplitHostPort(s.Addr)
		p, prompt := startCLI(t, port), "127.0.0.1:"+port+"> "
		for _, line := range []string{"save", "bgsave", "dbsize", "keys *", "lastsave", "shutdown nosave"} {
			p.wantLine(line, "(error) NOAUTH Authentication required.\n", prompt)
		}
		p.wantLine("auth wrong", "(error) WRONGPASS invalid username-password pair or user is disabled.\n", prompt)
		p.wantLine("auth redis", "OK\n", prompt)
		p.wantLine("set a 1", "OK\n", prompt)
		p.wantLine("save", "OK\n", prompt)
		p.wantLine("bgsave", "Background saving started\n", prompt)
		p.wantLine("keys *", "1) \"a\"\n", prompt)
		p.wantLine("shutdown nosave", "", disconnected)
		ended(t, s)
	})
}
