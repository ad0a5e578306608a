package types

import (
	"errors"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"golang.org/x/sys/unix"

	"vermilion/test/oracle"
)

// atPrompt types the session into a redis-cli that sits at a terminal. Each line is typed when the prompt is there, so
// that the terminal's echo of it stands where a user would see it.
func atPrompt(t *testing.T, cli, port string, lines []string) string {
	terminal, far := oracle.OpenTerminal(t)
	cmd := exec.Command(cli, "-p", port)
	// A dumb terminal gets no control sequences. The home directory keeps the operator's own history and settings out.
	cmd.Env = append(os.Environ(), "TERM=dumb", "HOME="+t.TempDir(), "REDISCLI_RCFILE=", "REDISCLI_HISTFILE=/dev/null")
	cmd.Stdin, cmd.Stdout, cmd.Stderr = far, far, far
	cmd.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Setctty: true, Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	far.Close()
	defer cmd.Wait()
	defer cmd.Process.Kill()

	prompt := "127.0.0.1:" + port + "> "
	var shown strings.Builder
	for _, line := range append(slices.Clone(lines), "quit") {
		if err := oracle.ReadUntil(terminal, &shown, prompt); err != nil {
			t.Fatalf("no prompt (%v) after:\n%s", err, shown.String())
		}
		if _, err := terminal.WriteString(line + "\n"); err != nil {
			t.Fatal(err)
		}
	}
	// When the last program at a terminal has ended, reading gives EIO. No text ends in the prompt after "quit".
	if err := oracle.ReadUntil(terminal, &shown, prompt); !errors.Is(err, unix.EIO) {
		t.Fatalf("redis-cli does not quit (%v):\n%s", err, shown.String())
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("redis-cli: %v", err)
	}
	return strings.NewReplacer("\r\n", "\n", prompt, "127.0.0.1:6379> ").Replace(shown.String())
}
