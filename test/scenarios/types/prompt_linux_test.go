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

// atPrompt types the session into a redis-cli that is attached to a terminal. It waits for the prompt before each line,
// so that the echo appears where a user would see it.
func atPrompt(t *testing.T, cli, port string, lines []string) string {
	terminal, far := oracle.OpenTerminal(t)
	cmd := exec.Command(cli, "-p", port)
	// A dumb terminal suppresses control sequences. A temporary home directory excludes the user's history and
	// settings.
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
	// No prompt follows "quit", so this reads until EIO, which indicates that the program has closed the terminal.
	if err := oracle.ReadUntil(terminal, &shown, prompt); !errors.Is(err, unix.EIO) {
		t.Fatalf("redis-cli does not quit (%v):\n%s", err, shown.String())
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("redis-cli: %v", err)
	}
	return strings.NewReplacer("\r\n", "\n", prompt, "127.0.0.1:6379> ").Replace(shown.String())
}
