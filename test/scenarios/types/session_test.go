//go:build linux

package types

import (
	"bytes"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// An inputMethod passes the lines of a session to redis-cli and returns all output.
type inputMethod func(t *testing.T, cli, port string, lines []string) string

func TestSession(t *testing.T) {
	session, err := os.ReadFile("testdata/session.cli")
	if err != nil {
		t.Fatal(err)
	}
	lines := strings.Split(strings.TrimSuffix(string(session), "\n"), "\n")
	cli := oracletest.Program(t, "redis-cli")
	for _, c := range []struct {
		name string
		ask  inputMethod
	}{
		{"arguments", asArguments()},
		{"arguments-no-raw", asArguments("--no-raw")},
		{"input", asInput()},
		{"input-no-raw", asInput("--no-raw")},
		{"prompt", atPrompt},
	} {
		t.Run(c.name, func(t *testing.T) {
			play := func(t *testing.T, bin oracle.Binary) string {
				s := oracle.Start(t, bin, oracle.Options{TCP: true})
				_, port, err := net.SplitHostPort(s.Addr)
				if err != nil {
					t.Fatal(err)
				}
				return c.ask(t, cli, port, lines)
			}
			golden := filepath.Join("testdata", c.name+".golden")
			if *updateFlag {
				if err := os.WriteFile(golden, []byte(play(t, oracle.Real(t))), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			want, err := os.ReadFile(golden)
			if err != nil {
				t.Fatal(err)
			}
			onBoth(t, func(t *testing.T, bin oracle.Binary) {
				compare(t, play(t, bin), string(want))
			})
		})
	}
}

// asArguments runs redis-cli through the shell once per line, as scripts do.
func asArguments(options ...string) inputMethod {
	command := strings.Join(append([]string{"redis-cli"}, options...), " ") + " "
	return func(t *testing.T, cli, port string, lines []string) string {
		var out bytes.Buffer
		for _, line := range lines {
			out.WriteString("$ " + command + line + "\n")
			cmd := exec.Command("sh", "-c", `exec "$0" -p "$1" `+strings.TrimPrefix(command, "redis-cli ")+line, cli, port)
			cmd.Stdout, cmd.Stderr = &out, &out
			if err := cmd.Run(); err != nil {
				t.Fatalf("%q: %v\n%s", line, err, &out)
			}
		}
		return out.String()
	}
}

// asInput runs redis-cli once, with the session on its standard input.
func asInput(options ...string) inputMethod {
	return func(t *testing.T, cli, port string, lines []string) string {
		cmd := exec.Command(cli, append([]string{"-p", port}, options...)...)
		cmd.Stdin = strings.NewReader(strings.Join(lines, "\n") + "\n")
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("%s: %v\n%s", cmd, err, out)
		}
		return string(out)
	}
}

// compare reports the first differing line, with context.
func compare(t *testing.T, got, want string) {
	t.Helper()
	if got == want {
		return
	}
	g, w := strings.SplitAfter(got, "\n"), strings.SplitAfter(want, "\n")
	at := 0
	for at < len(g) && at < len(w) && g[at] == w[at] {
		at++
	}
	around := func(lines []string) string { return strings.Join(lines[max(0, at-5):min(len(lines), at+5)], "") }
	t.Errorf("line %d differs; printed:\n%s\nrecorded:\n%s", at+1, around(g), around(w))
}
