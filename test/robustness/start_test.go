package robustness

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// TestRefusedStarts starts both servers with invalid configurations. They must report the same reason and exit with
// code 1.
func TestRefusedStarts(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	port := fmt.Sprint(taken.Addr().(*net.TCPAddr).Port)

	for _, c := range []struct {
		name  string
		conf  string // contents of redis.conf; no file if empty
		stdin string
		args  []string
		hint  string // a line that only our server adds
	}{
		{name: "unknown parameter", conf: "port 0\nno-such-parameter 1\n"},
		{name: "unknown parameter without a value", conf: "# comment\n\nfoo\n"},
		{name: "too many values", conf: "port 0 1\n"},
		{name: "no value", conf: "maxmemory\n"},
		{name: "not a number", conf: "databases many\n"},
		{name: "number out of range", conf: "port 70000\n"},
		{name: "bad enum", conf: "appendfsync sometimes\n"},
		{name: "bad bool", conf: "appendonly maybe\n"},
		{name: "bad unit", conf: "maxmemory 1xb\n"},
		{name: "unbalanced quotes", conf: "dir \"/tmp\n"},
		{name: "bad save", conf: "save 1\n"},
		{name: "bad output limit", conf: "client-output-buffer-limit foo 1 2 3\n"},
		{name: "bad directory", conf: "dir /no/such/directory\n"},
		{name: "include that does not exist", conf: "include /no/such/file.conf\n"},
		{name: "include with an error in it", conf: "include INCLUDED\n", hint: "\nThat is line 3 of DIR/included.conf."},
		{name: "rename of an unknown command", conf: "rename-command NOSUCH x\n"},
		{name: "bad facility", conf: "syslog-facility loud\n"},
		{name: "bad title", conf: "proc-title-template {nothing}\n"},
		{name: "config file that does not exist", args: []string{"/no/such/redis.conf"}},
		{name: "option without a value", args: []string{"--port"}},
		{name: "unknown option", args: []string{"--no-such-option", "1"}},
		{name: "bad option", args: []string{"--port", "abc"}},
		{name: "option in one word", args: []string{"--port abc"}},
		{name: "standard input", stdin: "port abc\n", args: []string{"-"}},
		{name: "port taken", args: []string{"--port", port, "--bind", "127.0.0.1"}},
		{name: "address of another machine", args: []string{"--port", "0", "--bind", "192.0.2.1", "--port", port}},
		{name: "socket in a directory that does not exist", args: []string{"--port", "0", "--unixsocket", "/no/such/dir/socket"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var exits [2]int
			var texts [2]string
			for i, bin := range []oracle.Binary{oracle.Ours(t), oracle.Real(t)} {
				dir := t.TempDir()
				included := filepath.Join(dir, "included.conf")
				if err := os.WriteFile(included, []byte("save\n\nhz fast\n"), 0o600); err != nil {
					t.Fatal(err)
				}
				args := c.args
				if c.conf != "" {
					path := filepath.Join(dir, "redis.conf")
					if err := os.WriteFile(path, []byte(strings.ReplaceAll(c.conf, "INCLUDED", included)), 0o600); err != nil {
						t.Fatal(err)
					}
					args = append([]string{path, "--port", "0"}, args...)
				}
				var err error
				if exits[i], texts[i], err = oracle.RunToEnd(bin, dir, c.stdin, args...); err != nil {
					t.Fatal(err)
				}
				texts[i] = reason(texts[i], dir)
			}
			// Port 0 without a socket also prevents startup, but that is not the error under test.
			if exits[1] != 1 || strings.Contains(texts[1], "not listen anywhere") {
				t.Fatalf("the real server ends with exit code %d, this case is none:\n%s", exits[1], texts[1])
			}
			if exits[0] != exits[1] || texts[0] != texts[1]+c.hint {
				t.Errorf("ours: exit %d\n%s\nreal: exit %d\n%s", exits[0], texts[0], exits[1], texts[1])
			}
		})
	}
}

var logLine = regexp.MustCompile(`(?m)^\d+:[A-Z] \d\d \w\w\w \d{4} \d\d:\d\d:\d\d\.\d{3} (. )`)

var versionInText = regexp.MustCompile(`\(Redis \d+\.\d+\.\d+\)`)

// optionInText matches our name for the place of a bad option. To Redis, the first option is line 2 of a file.
var optionInText = regexp.MustCompile(`Reading the command line, at the option \S+`)

// reason extracts the cause of a failed start from a server's output: all of standard error plus the logged warnings,
// without timestamps, paths and the messages that every start logs.
func reason(text, dir string) string {
	text = strings.ReplaceAll(text, dir, "DIR")
	text = versionInText.ReplaceAllString(text, "(Redis)")
	text = optionInText.ReplaceAllString(text, "Reading the configuration file, at line 2")
	text = logLine.ReplaceAllString(text, "$1")
	var keep []string
	for line := range strings.Lines(text) {
		line = strings.TrimRight(line, "\r\n")
		switch {
		case strings.HasPrefix(line, "* "), strings.HasPrefix(line, "- "), strings.HasPrefix(line, ". "):
		case strings.HasPrefix(line, "# oO0Oo"), strings.HasPrefix(line, "# Redis version="), strings.HasPrefix(line, "# Configuration loaded"),
			strings.HasPrefix(line, "# Warning: no config file"), strings.HasPrefix(line, "# WARNING"), strings.HasPrefix(line, "# Server initialized"):
		default:
			keep = append(keep, line)
		}
	}
	return strings.Join(keep, "\n")
}
