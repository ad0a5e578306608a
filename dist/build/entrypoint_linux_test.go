package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestEntryPointPassesRedisArgs(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"redis-server", "redis-sentinel"} {
		script := "#!/bin/sh\necho \"$*; ${REDIS_PASSWORD-}\"\n"
		if err := os.WriteFile(filepath.Join(dir, name), []byte(script), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	for _, c := range []struct{ command, args, password, want string }{
		{"--hz 5", "--bind * --save 60 1", "", "--hz 5 --bind * --save 60 1; \n"},
		{"redis-server", "--requirepass word --hz 5", "", "--hz 5; word\n"},
		{"redis-server", "--requirepass word", "word", "; word\n"},
		{"redis-server", "--requirepass word", "other", "REDIS_PASSWORD and --requirepass in REDIS_ARGS differ"},
		{"redis-server", "--requirepass", "", "has no value"},
		{"redis-sentinel a.conf", "--port 1", "", "a.conf; \n"},
		{"a.conf --sentinel", "--port 1", "", "a.conf --sentinel; \n"},
	} {
		cmd := exec.Command("/bin/sh", "../image/usr/local/bin/docker-entrypoint.sh")
		cmd.Args = append(cmd.Args, strings.Fields(c.command)...)
		cmd.Env = []string{
			"PATH=" + dir + ":/usr/bin:/bin", "SKIP_DROP_PRIVS=1", "REDIS_ARGS=" + c.args, "REDIS_PASSWORD=" + c.password,
		}
		got, err := cmd.CombinedOutput()
		if !strings.Contains(string(got), c.want) || (err == nil) != strings.HasSuffix(c.want, "\n") {
			t.Errorf("%+v: got %q, %v", c, got, err)
		}
	}
}
