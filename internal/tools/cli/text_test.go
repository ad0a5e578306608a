package cli

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/testutil/texttest"
)

// sentBy runs redis-cli with a file as its input, and returns the words of the commands that a server has received,
// except for ECHO and those with which redis-cli introduces itself. If the run fails, the error has its output.
func sentBy(t *testing.T, input string, args ...string) (words []string, err error) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan struct{})
	go func() {
		defer close(done)
		if c, err := l.Accept(); err == nil {
			words = answer(c)
			_ = c.Close()
		}
	}()
	stdin, err := os.Open(input)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = stdin.Close() })
	_, port, _ := net.SplitHostPort(l.Addr().String())
	command := exec.Command(os.Args[0])
	command.Args = append([]string{"redis-cli", "-p", port}, args...)
	command.Env, command.Stdin = append(os.Environ(), noRaceDelay), stdin
	output, err := command.CombinedOutput()
	_ = l.Close()
	<-done
	if err != nil {
		return words, errors.New(input + ": " + string(output))
	}
	return words, nil
}

// answer serves inline commands and those in RESP until the connection ends, and returns their words.
func answer(c net.Conn) (words []string) {
	in := bufio.NewReader(c)
	for {
		line, err := in.ReadString('\n')
		if err != nil {
			return words
		}
		args := strings.Fields(line)
		var n int
		if _, err := fmt.Sscanf(line, "*%d", &n); err == nil {
			args = make([]string, n)
			for i := range args {
				_, _ = fmt.Fscanf(in, "$%d\n", &n)
				arg := make([]byte, n+2)
				_, _ = io.ReadFull(in, arg)
				args[i] = string(arg[:n])
			}
		}
		switch {
		case len(args) == 0:
		case args[0] == "ECHO":
			_, _ = fmt.Fprintf(c, "$%d\r\n%s\r\n", len(args[1]), args[1])
		case args[0] == "COMMAND", args[0] == "INFO":
			_, _ = fmt.Fprint(c, "-ERR unknown command\r\n")
		default:
			words = append(words, args...)
			_, _ = fmt.Fprint(c, "+OK\r\n")
		}
	}
}

func TestInputAsSaved(t *testing.T) {
	const commands = "RPUSH k größe\nRPUSH k 2\n"
	for name, args := range map[string][]string{"commands": nil, "pipe": {"--pipe"}} {
		t.Run(name, func(t *testing.T) {
			texttest.Check(t, commands, "RPUSH k größe RPUSH k 2", func(path string) (string, error) {
				words, err := sentBy(t, path, args...)
				return strings.Join(words, " "), err
			})
		})
	}
	t.Run("script", func(t *testing.T) {
		texttest.Check(t, "-- one\nreturn 1\n", "EVAL -- one return 1 0", func(path string) (string, error) {
			words, err := sentBy(t, os.DevNull, "--eval", path)
			return strings.Join(strings.Fields(strings.Join(words, " ")), " "), err
		})
	})
}

func TestBinaryInputIsKept(t *testing.T) {
	const value = "\xff\xfea\x00\rb\n\ufeff"
	for _, c := range []struct{ input, args, want string }{
		{value, "-x SET k", "SET k " + value},
		{"SELECT 1\r\n" + string(resp.AppendCommand(nil, "SET", "k", value)), "--pipe", "SELECT 1 SET k " + value},
	} {
		path := t.TempDir() + "/input"
		if err := os.WriteFile(path, []byte(c.input), 0o600); err != nil {
			t.Fatal(err)
		}
		if words, err := sentBy(t, path, strings.Fields(c.args)...); err != nil || strings.Join(words, " ") != c.want {
			t.Errorf("%s has sent %q: %v", c.args, words, err)
		}
	}
}

func TestPasswordAsSaved(t *testing.T) {
	texttest.CheckSecret(t, "a wört", func(path string) (string, error) {
		words, err := sentBy(t, os.DevNull, "--password-file", path, "PING")
		return strings.TrimSuffix(strings.TrimPrefix(strings.Join(words, " "), "AUTH "), " PING"), err
	})
}
