package migrate

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"vermilion/internal/testutil/testclock"
	"vermilion/test/oracle"
	"vermilion/test/tooltest"
)

// The tool reports each obstacle with a clear message, and changes nothing.
func TestErrorReports(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, testErrorReports)
}

func testErrorReports(t *testing.T, bin oracle.Binary) {
	source := serve(t, bin)
	source[0].Client(t).Must(t, "MSET", "a", "1", "b", "2")
	full := serve(t, bin)
	full[0].Client(t).Must(t, "SET", "old", "1")
	locked := serve(t, bin, "--requirepass", "secret")
	replica := serve(t, bin, "--replicaof", "127.0.0.1 1")
	for _, c := range []struct {
		name string
		args []string
		code int
		says string
	}{
		{"no password", []string{source.address(), locked.address()}, 1, "NOAUTH"},
		{"where the password goes", []string{source.address(), locked.address()}, 1, "REDIS_MIGRATE_TARGET_PASSWORD"},
		{"wrong password", []string{source.address(), "redis://:wrong@" + locked.address()}, 1, "WRONGPASS"},
		{"nobody there", []string{"--patience", "100ms", source.address(), "127.0.0.1:1"}, 1, "connection refused"},
		{"a replica", []string{source.address(), replica.address()}, 1, "READONLY"},
		{"keys in the target", []string{source.address(), full.address()}, 1, "--flush removes them"},
		{"too many databases", []string{"--db", "0:99", source.address(), full.address()}, 1,
			"source database 0: database 99 cannot be selected"},
		{"no such file", []string{"./none.rdb", full.address()}, 2, "no such file"},
		{"types without --once", []string{"--type", "hash", source.address(), full.address()}, 2,
			"--type needs --once"},
		{"differences", []string{"--compare", "100", source.address(), full.address()}, 3, "3 differ"},
		{"dry run", []string{"--dry-run", source.address(), full.address()}, 3, "the target has keys in database 0"},
	} {
		t.Log("the case:", c.name)
		r := start(t, c.args...)
		r.awaitExit(c.code)
		r.awaitOutput(c.says)
	}
	if got, _ := full[0].Client(t).Must(t, "DBSIZE").Int(); got != 1 {
		t.Errorf("the target has %d keys", got)
	}
}

// The tool waits while the target is out of memory.
func TestFullTarget(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
		source, target := serve(t, bin), serve(t, bin, "--maxmemory", "3mb")
		fill(t, source[0], 20000)
		r := start(t, "--once", source.address(), target.address())
		r.awaitOutput("waiting: OOM")
		target[0].Client(t).Must(t, "CONFIG", "SET", "maxmemory", "0")
		r.awaitExit(0)
		same(t, source, target)
	})
}

// The tool reports a target that evicts keys, because those keys are missing.
func TestEvictingTarget(t *testing.T) {
	testclock.Real(t)
	t.Parallel()
	source := serve(t, oracle.Real(t))
	// The path from TempDir may be too long for a socket.
	socket := filepath.Join(os.TempDir(), "redis-migrate-test-"+strconv.Itoa(os.Getpid()))
	defer os.Remove(socket)
	target := serve(t, oracle.Real(t), "--maxmemory", "3mb", "--maxmemory-policy", "allkeys-lru", "--unixsocket",
		socket)
	source[0].Client(t).Must(t, "DEBUG", "POPULATE", "50000", "key", "100")
	r := start(t, "--once", source.address(), socket)
	r.awaitOutput("CONFIG SET maxmemory-policy noeviction")
	wantSetting(t, target[0].Client(t), "maxmemory-policy", "allkeys-lru")
	r.awaitOutput("the target has evicted")
	if r.wait() == 0 {
		t.Error("exit code 0")
	}
}

// A second instance of the tool takes over. The first instance detects this and stops modifying the data.
func TestTakeOver(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
		source, target := serve(t, bin), serve(t, tooltest.Ours(t))
		fill(t, source[0], 1000)
		first := start(t, source.address(), target.address())
		first.awaitOutput("replicating changes")
		second := start(t, source.address(), target.address())
		second.awaitOutput("replicating changes")
		w := write(t, source[0], "")
		w.more(t, 1000)
		first.awaitExit(1)
		first.awaitOutput("another redis-migrate has taken over")
		w.end()
		second.cutOver()
		same(t, source, target)
	})
}

// The connection may also be lost while the tool compares a key whose renewal has found no TTL.
func TestTargetLosesChangesDuringACheck(t *testing.T) {
	t.Parallel()
	tooltest.Simulate(t, func(t *testing.T) {
		source := serve(t, tooltest.Ours(t)).session(t)
		target := serve(t, tooltest.Ours(t), "--rename-command", "CONFIG", "") // so it has no import-mode
		reached, restarted := make(chan struct{}), make(chan struct{})
		proxy := cutOnce(t, target.address(), func(request []byte) bool {
			if !bytes.Contains(request, []byte("DUMP\r\n$7\r\nsession")) {
				return false
			}
			close(reached)
			<-restarted
			return true
		})
		r := start(t, source.address(), proxy)
		r.awaitOutput("replicating changes")
		snapshot := target[0].Save()
		source.run(t, "SET order paid; SET session 1; EXPIRE session 5000")
		<-reached
		target[0].RevertTo(snapshot)
		close(restarted)
		r.awaitOutput("resuming from the last checkpoint")
		r.cutOver()
		oracle.Want(t, target[0].Client(t), "paid", "GET", "order")
	})
}

// The target is killed and restarts from an older state. The stored replication offset is equally old, so the tool
// resends the lost changes.
func TestTargetLosesChanges(t *testing.T) {
	t.Parallel()
	tooltest.OnEach(t, oursAndRedis, func(t *testing.T, bin oracle.Binary) {
		source, target := serve(t, bin), serve(t, bin)
		fill(t, source[0], 1000)
		w := write(t, source[0], "")
		r := start(t, source.address(), target.address())
		r.awaitOutput("replicating changes")
		w.more(t, 1000)
		c, snapshot := target[0].Client(t), target[0].Save()
		place := func() string { return string(c.Must(t, "GET", "redis-migrate:"+source.address()).Text) }
		// The tool notices a loss only if it has received the reply to a lost transaction. It sends one transaction at
		// a time, so the second change of the checkpoint proves that the first one was acknowledged.
		for range 2 {
			last := place()
			tooltest.Eventually(t, "a change after the snapshot", func() bool { return place() != last })
		}
		target[0].RevertTo(snapshot)
		r.awaitOutput("was restarted")
		r.awaitOutput("resuming from the last checkpoint")
		w.more(t, 1000)
		w.end()
		r.cutOver()
		same(t, source, target)
	})
}
