package migrate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

func TestWithoutPING(t *testing.T) {
	t.Parallel()
	var addresses []string
	for range 2 {
		s := serve(t, oracle.Ours(t), "--rename-command", "PING", "hidden")
		s[0].Client(t).Must(t, "SET", "key", "value")
		s[0].Client(t).Must(t, "ACL", "SETUSER", "user", "on", ">secret", "~*", "+@all")
		addresses = append(addresses, "redis://user:secret@"+s.address())
	}
	start(t, "--once", "--scan", "--replace", addresses[0], addresses[1]).awaitExit(0)
}

func TestWaitsForSourceAloud(t *testing.T) {
	t.Parallel()
	source := serve(t, oracle.Ours(t), "--replica-serve-stale-data", "no")
	target := serve(t, oracle.Ours(t))
	c := source[0].Client(t)
	c.Must(t, "DEBUG", "POPULATE", "200")
	c.Must(t, "REPLICAOF", "127.0.0.1", "1")
	r := start(t, "--once", "--scan", source.address(), target.address())
	r.awaitOutput("waiting: ")
	c.Must(t, "REPLICAOF", "NO", "ONE")
	r.awaitExit(0)
	same(t, source, target)
}

func TestTargetCannotSave(t *testing.T) {
	t.Parallel()
	source, target := serve(t, oracle.Ours(t)), serve(t, oracle.Ours(t))
	source[0].Client(t).Must(t, "SET", "key", "value")
	if err := os.Mkdir(filepath.Join(target[0].Dir, "dump.rdb"), 0o700); err != nil {
		t.Fatal(err)
	}
	c := target[0].Client(t)
	c.Must(t, "CONFIG", "SET", "save", "1000 1")
	defer c.Must(t, "CONFIG", "SET", "save", "")
	c.Must(t, "BGSAVE")
	oracle.Eventually(t, "the save fails", func() bool { return c.Info(t, "rdb_last_bgsave_status") == "err" })
	r := start(t, "--once", "--patience", "1ms", source.address(), target.address())
	r.awaitExit(1)
	if out := r.output(); !strings.Contains(out, "MISCONF") || strings.Contains(out, "--db") {
		t.Error("the output gives the wrong cause")
	}
}
