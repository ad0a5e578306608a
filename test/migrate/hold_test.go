package migrate

import (
	"fmt"
	"slices"
	"strings"
	"syscall"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

func wantSetting(t *testing.T, c *oracle.Client, name, want string) {
	t.Helper()
	if got := c.Must(t, "CONFIG", "GET", name); len(got.Elems) != 2 || string(got.Elems[1].Text) != want {
		t.Errorf("%s is %s, want %s", name, got, want)
	}
}

// renewLate starts a migration, and returns it once the target has a key and a field that have expired there, although
// the source has renewed them. The renewals are on their way.
func renewLate(t *testing.T, source, target site) *tool {
	from, to := source.session(t), target.session(t)
	from.run(t, "SET lasting 1 PXAT 4000000000000")
	r := start(t, source.address(), target.address())
	r.awaitOutput("replicating changes")
	// The source's keys outlive their TTLs in its own import-mode, so no step depends on the speed of the machine.
	from.run(t, "CONFIG SET import-mode yes; CLIENT IMPORT-SOURCE ON; HSET session a 1; PEXPIREAT session 1000; "+
		"HSET fields f 1 g 1; HPEXPIREAT fields 1000 FIELDS 1 f; SET sent 1")
	tooltest.Eventually(t, "the changes", func() bool { return to.run(t, "EXISTS sent")[0] == ":1" })
	if got := to.run(t, "EXISTS session; HEXISTS fields f; PEXPIRETIME lasting"); !slices.Equal(got,
		[]string{":0", ":0", ":4000000000000"}) {
		t.Errorf("the target does not have the true expiration times: %s", got)
	}
	r.Kill()
	from.run(t, "HSET session b 2; PERSIST session; HPERSIST fields FIELDS 1 f; CONFIG SET import-mode no")
	return start(t, source.address(), target.address())
}

func TestLateRenewals(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndValkey, func(t *testing.T, bin oracle.Binary) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, bin)
		r := renewLate(t, source, target)
		r.awaitOutput("replicating changes")
		r.cutOver()
		wantSetting(t, target[0].Client(t), "import-mode", "no")
		start(t, "--compare", "100", source.address(), target.address()).awaitExit(0)
		if got := target.session(t).run(t, "DBSIZE; HLEN session; HLEN fields"); !slices.Equal(got,
			[]string{":4", ":2", ":2"}) {
			t.Errorf("got %s", got)
		}
	})
}

// A snapshot may have keys and fields that the source renews after it, and that have expired when they are copied.
func TestLateRenewalsAfterSnapshot(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndValkey, func(t *testing.T, bin oracle.Binary) {
		source, target := serve(t, bin, "--import-mode", "yes"), serve(t, bin)
		from := source.session(t)
		from.run(t, "CLIENT IMPORT-SOURCE ON; HSET session a 1; PEXPIREAT session 1000; HSET fields f 1 g 1; "+
			"HPEXPIREAT fields 1000 FIELDS 1 f")
		r := start(t, source.address(), target.address())
		r.awaitOutput("replicating changes")
		from.run(t, "PERSIST session; HPERSIST fields FIELDS 1 f")
		r.cutOver()
		if got := target.session(t).run(t, "HLEN session; HGET fields f"); !slices.Equal(got,
			source.session(t).run(t, "HLEN session; HGET fields f")) || got[0] != ":1" {
			t.Errorf("got %s", got)
		}
	})
}

// Redis has no import-mode, so the keys that have expired there too early are copied again.
func TestEarlyExpiryIsRepaired(t *testing.T) {
	t.Parallel()
	source, target := serve(t, tooltest.Ours(t)), serve(t, oracle.Named(t, "redis8"))
	r := renewLate(t, source, target)
	r.awaitOutput("the target has no import-mode")
	r.awaitOutput("replicating changes")
	r.cutOver()
	start(t, "--compare", "100", source.address(), target.address()).awaitExit(0)
}

// After the source has died, the target is right, and the command that the tool names completes the cutover.
func TestSourceDies(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t))[0], serve(t, tooltest.Ours(t))
		source.Client(t).Must(t, "SET", "session", "1", "EX", "5000")
		args := []string{"--patience", "1s", "--flush", source.Addr, target.address()}
		r := start(t, args...)
		r.awaitOutput("replicating changes")
		source.Kill()
		r.Signal(syscall.SIGUSR1)
		r.awaitExit(1)
		const advice = "send CONFIG SET import-mode no"
		_, last, _ := strings.Cut(r.output(), "the source is gone")
		if !strings.Contains(last, advice) {
			t.Error("the tool does not say how to use the target")
		}
		r = start(t, append(args, "--cutover", "1mb")...)
		r.awaitExit(1)
		r.awaitOutput(advice)

		to := target[0].Client(t)
		to.Must(t, "CONFIG", "SET", "import-mode", "no")
		to.Must(t, "SET", "new", "1")
		source.Start()
		r = start(t, args...) // as a job that retries
		r.awaitExit(1)
		r.awaitOutput("import-mode was ended")
		wantSetting(t, to, "import-mode", "no")
		if ttl, _ := to.Must(t, "TTL", "session").Int(); ttl <= 0 || ttl > 5000 {
			t.Errorf("the TTL is %d s", ttl)
		}
		if n, _ := to.Must(t, "EXISTS", "new").Int(); n != 1 {
			t.Error("the application's key is gone")
		}
	})
}

// The number of commands during the pause does not depend on the number of keys.
func TestCutoverVisitsNoKeys(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		source[0].Client(t).Must(t, "EVAL", "for i = 1, 5000 do redis.call('SET', i, 1, 'EX', 5000) end", "0")
		source.session(t).run(t, "HSETEX h EX 5000 FIELDS 1 f v")
		r := start(t, "--pause", "1s", source.address(), target.address())
		r.awaitOutput("replicating changes")
		to := target[0].Client(t)
		to.Must(t, "CONFIG", "RESETSTAT")
		r.cutOver()
		var commands int
		if _, err := fmt.Sscan(to.Info(t, "total_commands_processed"), &commands); err != nil || commands > 500 {
			t.Errorf("the cutover has taken %d commands (%v)", commands, err)
		}
	})
}

// Valkey forgets import-mode when it restarts.
func TestValkeyRestarts(t *testing.T) {
	t.Parallel()
	source := serve(t, tooltest.Ours(t))
	target := tooltest.Start(t, oracle.Newer(t, oracletest.Valkey9), "--appendonly", "yes", "--appendfsync", "always")
	r := start(t, source.address(), target.Addr)
	r.awaitOutput("replicating changes")
	target.Kill()
	target.Start()
	source.session(t).run(t, "SET k 1")
	r.awaitOutput("was not in import-mode for a while")
	wantSetting(t, target.Client(t), "import-mode", "yes")
	r.cutOver()
	wantSetting(t, target.Client(t), "import-mode", "no")
}

// A full target evicts nothing, and each run that stops says how to end the mode.
func TestTargetDoesNotEvict(t *testing.T) {
	t.Parallel()
	const undo = "CONFIG SET import-mode no"
	tooltest.OnEach(t, oursAndValkey, func(t *testing.T, bin oracle.Binary) {
		source := serve(t, tooltest.Ours(t))
		target := serve(t, bin, "--maxmemory", "12mb", "--maxmemory-policy", "allkeys-lfu")
		source[0].Client(t).Must(t, "DEBUG", "POPULATE", "20000", "key", "1000")
		args := []string{"--cutover", "0", source.address(), target.address()}
		r := start(t, args...)
		r.awaitOutput("waiting: OOM")
		r.Kill()

		r = start(t, append(args, "--patience", "100ms")...)
		r.awaitExit(1)
		_, last, _ := strings.Cut(r.output(), "the target is out of memory")
		if !strings.Contains(last, undo) {
			t.Error("the error does not say how to undo the setting")
		}

		to := target[0].Client(t)
		to.Must(t, "CONFIG", "SET", "maxmemory", "1gb")
		r = start(t, source.address(), target.address())
		r.awaitOutput("replicating changes")
		r.Signal(syscall.SIGTERM)
		r.awaitExit(130)
		_, last, _ = strings.Cut(r.output(), "stopped")
		if !strings.Contains(last, undo) {
			t.Error("the stopped tool does not say how to undo the setting")
		}

		start(t, args...).awaitExit(0)
		wantSetting(t, to, "import-mode", "no")
		if keys, _ := to.Must(t, "DBSIZE").Int(); keys != 20000 || to.Info(t, "evicted_keys") != "0" {
			t.Errorf("%d keys, %s evicted", keys, to.Info(t, "evicted_keys"))
		}
	})
}

// Of two migrations into one target, the last one ends import-mode.
func TestMigrationsShareTheTarget(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		target := serve(t, tooltest.Ours(t))
		var tools []*tool
		for range 2 {
			r := start(t, "--replace", serve(t, tooltest.Ours(t)).address(), target.address())
			r.awaitOutput("replicating changes")
			tools = append(tools, r)
		}
		tools[0].cutOver()
		tools[0].awaitOutput("another migration is still running")
		wantSetting(t, target[0].Client(t), "import-mode", "yes")
		tools[1].cutOver()
		wantSetting(t, target[0].Client(t), "import-mode", "no")
	})
}

// The operator's cutover stops a tool that is still running. If it was a mistake, the migration can go on.
func TestEndOfImportModeStopsTheTool(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		args := []string{"--flush", source.address(), target.address()}
		r := start(t, args...)
		r.awaitOutput("replicating changes")
		to := target.session(t)
		to.run(t, "CONFIG SET import-mode no; SET k application")
		source.session(t).run(t, "SET k straggler")
		r.awaitOutput("import-mode was ended")
		r.awaitExit(1)
		start(t, args...).awaitExit(1)
		wantSetting(t, target[0].Client(t), "import-mode", "no")
		if got := to.run(t, "GET k")[0]; !strings.Contains(got, "application") {
			t.Errorf("k is %s", got)
		}

		to.run(t, "CONFIG SET import-mode yes")
		r = start(t, args...)
		r.awaitOutput("resuming")
		r.cutOver()
		if got := to.run(t, "GET k")[0]; !strings.Contains(got, "straggler") {
			t.Errorf("after the migration has resumed, k is %s", got)
		}
	})
}

// Once the mode has ended, the keys of an interrupted copy are replaced only on request.
func TestEndOfImportModeAfterPartialCopy(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		source[0].Client(t).Must(t, "DEBUG", "POPULATE", "5000")
		r := start(t, "--max-keys", "500", source.address(), target.address())
		to := target[0].Client(t)
		tooltest.Eventually(t, "some keys", func() bool {
			keys, _ := to.Must(t, "DBSIZE").Int()
			return keys > 10
		})
		r.Kill()
		to.Must(t, "CONFIG", "SET", "import-mode", "no")
		r = start(t, "--cutover", "0", source.address(), target.address())
		r.awaitExit(1)
		r.awaitOutput("--flush removes them")
		start(t, "--flush", "--cutover", "0", source.address(), target.address()).awaitExit(0)
		same(t, source, target)
	})
}

// A migration from another source ends the mode of an abandoned one, even if it does not need the mode itself.
func TestLaterMigrationEndsImportMode(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		target := serve(t, tooltest.Ours(t))
		for _, option := range []string{"--cutover=0", "--once"} {
			r := start(t, serve(t, tooltest.Ours(t)).address(), target.address())
			r.awaitOutput("replicating changes")
			r.Kill()
			start(t, option, serve(t, tooltest.Ours(t)).address(), target.address()).awaitExit(0)
			wantSetting(t, target[0].Client(t), "import-mode", "no")
		}
	})
}

// A user who may not run CONFIG can use the mode that an operator has set.
func TestImportModeSetByHand(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source, target := serve(t, tooltest.Ours(t)), serve(t, tooltest.Ours(t))
		target.session(t).run(t, "CONFIG SET import-mode yes; ACL SETUSER default -@admin")
		r := renewLate(t, source, target)
		r.awaitOutput("replicating changes")
		r.cutOver()
		r.awaitOutput("send CONFIG SET import-mode no to " + target.address())
		if got := target.session(t).run(t, "HLEN session; HLEN fields"); !slices.Equal(got, []string{":2", ":2"}) {
			t.Errorf("got %s", got)
		}
	})
}
