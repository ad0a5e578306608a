//go:build unix

package integration_test

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/server/servertest"
	"vermilion/internal/testutil/testclock"
)

// While the configuration or ACL file is being replaced, other clients are served, and the calling client eventually
// gets the result, even in a transaction. The test stalls the replacement by making the file an empty pipe.
func TestFileReplacementDoesNotBlockOthers(t *testing.T) {
	testclock.Real(t) // waiting for a named pipe would stop the simulated clock
	const bad = "-ERR Rewriting config file: Is a directory"
	for _, test := range []struct {
		lines, want string
		fails       bool
	}{
		{"config rewrite", "+OK", false},
		{"config rewrite", bad, true},
		{"acl save", "+OK", false}, // waits for the other file
		{"multi|config rewrite|get k|acl save|config rewrite|exec", "*[+OK $v +OK +OK ]", false},
		{"multi|set k w|config rewrite|get k|config rewrite|exec", "*[+OK " + bad + " $w " + bad + " ]", true},
	} {
		t.Run(fmt.Sprint(test.lines, test.fails), func(t *testing.T) {
			dir := t.TempDir()
			pipe, users := filepath.Join(dir, "redis.conf"), filepath.Join(dir, "users.acl")
			if err := errors.Join(syscall.Mkfifo(pipe, 0o600), os.WriteFile(users, nil, 0o600)); err != nil {
				t.Fatal(err)
			}
			ts := servertest.StartConfigured(t, 1, func(c *config.Config) { c.ConfigFile, c.Aclfile = pipe, users })
			first, operator, c := ts.Dial(), ts.Dial(), ts.Dial()
			c.Want("set k v", "OK")
			first.Send("CONFIG", "REWRITE")
			w, err := os.OpenFile(pipe, os.O_WRONLY, 0) // returns once the first rewrite has opened the pipe to read it
			if err != nil {
				t.Fatal(err)
			}
			lines := strings.Split(test.lines, "|")
			for _, line := range lines {
				operator.Send(servertest.Words(line)...)
			}
			c.Want("set other v", "OK")
			if test.fails { // put a directory in the file's place
				err = errors.Join(os.Remove(pipe), os.Mkdir(pipe, 0o700))
			}
			if err = errors.Join(err, w.Close()); err != nil {
				t.Fatal(err)
			}
			first.Receive()
			var got string
			for range lines {
				got = servertest.Flat(operator.Receive())
			}
			if got != test.want {
				t.Errorf("%s, want %s", got, test.want)
			}
		})
	}
}
