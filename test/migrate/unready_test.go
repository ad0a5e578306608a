package migrate

import (
	"strings"
	"testing"

	"vermilion/test/tooltest"
)

func TestWithoutPING(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		var addresses []string
		for range 2 {
			s := serve(t, tooltest.Ours(t), "--rename-command", "PING", "hidden")
			s[0].Client(t).Must(t, "SET", "key", "value")
			s[0].Client(t).Must(t, "ACL", "SETUSER", "user", "on", ">secret", "~*", "+@all")
			addresses = append(addresses, "redis://user:secret@"+s.address())
		}
		start(t, "--once", "--scan", "--replace", addresses[0], addresses[1]).awaitExit(0)
	})
}

func TestWaitsForSourceAloud(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source := serve(t, tooltest.Ours(t), "--replica-serve-stale-data", "no")
		target := serve(t, tooltest.Ours(t))
		c := source[0].Client(t)
		c.Must(t, "DEBUG", "POPULATE", "200")
		c.Must(t, "REPLICAOF", "127.0.0.1", "1")
		r := start(t, "--once", "--scan", source.address(), target.address())
		r.awaitOutput("waiting: ")
		c.Must(t, "REPLICAOF", "NO", "ONE")
		r.awaitExit(0)
		same(t, source, target)
	})
}

func TestTargetCannotSave(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		source[0].Client(t).Must(t, "SET", "key", "value")
		target[0].Node.Remove("dump.rdb")
		target[0].WriteFile("dump.rdb/obstacle", nil)
		c := target[0].Client(t)
		c.Must(t, "BGSAVE")
		tooltest.Eventually(t, "the save fails", func() bool { return c.Info(t, "rdb_last_bgsave_status") == "err" })
		r := start(t, "--once", "--patience", "1ms", source.address(), target.address())
		r.awaitExit(1)
		if out := r.output(); !strings.Contains(out, "MISCONF") || strings.Contains(out, "--db") {
			t.Error("the output gives the wrong cause")
		}
	})
}
