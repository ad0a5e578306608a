package clustermanager

import (
	"bufio"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
)

// migrationRun is the result of migrateSlot.
type migrationRun struct {
	stdout, stderr string
	attempts       int
	keyByKey       bool
	err            error
}

// migrateSlot moves slot 5 between fake nodes. status returns the fields of the source's CLUSTER GETSLOTMIGRATIONS
// entry, given the attempt and the time since it began.
func migrateSlot(t *testing.T, terminal bool, status func(attempt int, elapsed time.Duration) []any) (run migrationRun) {
	synctest.Test(t, func(*testing.T) {
		from, to := &plan.Node{ID: "aa", Host: "a", Port: 1}, &plan.Node{ID: "bb", Host: "b", Port: 2}
		from.Slots.Add(5)
		var begun time.Time
		node := &fakeNode{answer: func(args []string) resp.Value {
			switch args[1] {
			case "1":
				return refused("ERR DB index is out of range")
			case "MIGRATESLOTS":
				run.attempts++
				begun = time.Now()
			case "GETSLOTMIGRATIONS":
				return array(array(append([]any{"slot_ranges", "5-5"}, status(run.attempts, time.Since(begun))...)...))
			case "NODES":
				return bulk("aa a:1@2 myself,master - 0 0 1 connected\n")
			case "SETSLOT":
				run.keyByKey = true
			}
			return resp.Value{Type: resp.TypeStatus, Str: "OK"}
		}}
		var stdout, stderr strings.Builder
		m := Manager{
			Out: bufio.NewWriter(&stdout), Err: &stderr, Terminal: terminal, nodes: []*plan.Node{from, to},
			conns: map[*plan.Node]Conn{from: node, to: node}, keyByKey: map[*plan.Node]bool{},
		}
		run.err = m.moveSlots([]plan.Step{{Action: plan.MoveSlot, Slot: 5, Node: from, To: to}}, false)
		m.Out.Flush()
		run.stdout, run.stderr = stdout.String(), stderr.String()
	})
	return run
}

func TestMigrationProgress(t *testing.T) {
	numbers := []any{"keys_total", 4000, "keys_sent", 1000, "bytes_sent", 3 << 20, "time_left_ms", 61500}
	const text = "Migrating 1 slots: 1000 of 4000 keys, 3.00M sent, 1m2s left, snapshotting"
	for _, c := range []struct {
		name     string
		terminal bool
		takes    time.Duration
		fields   []any
		want     string
	}{
		{"log", false, 5 * time.Second, numbers, text + "\n" + text + "\n"},
		{"short", false, time.Second, numbers, ""},
		{"terminal", true, 300 * time.Millisecond, numbers, "\r\x1b[K\x1b[?7l" + text + "\x1b[?7h\r\x1b[K"},
		{"Valkey", false, 3 * time.Second, nil, "Migrating 1 slots: snapshotting\n"},
		{
			"unknown time", false, 3 * time.Second,
			[]any{"keys_total", 4, "keys_sent", 0, "bytes_sent", 0, "time_left_ms", -1},
			"Migrating 1 slots: 0 of 4 keys, 0B sent, snapshotting\n",
		},
	} {
		run := migrateSlot(t, c.terminal, func(_ int, elapsed time.Duration) []any {
			if elapsed >= c.takes {
				return []any{"state", "success"}
			}
			return append([]any{"state", "snapshotting"}, c.fields...)
		})
		if run.err != nil || run.stdout != "#" || run.stderr != c.want {
			t.Errorf("%s: %#v, want %q on standard error", c.name, run, c.want)
		}
	}
}

// A migration that fails after the target has accepted it is retried, and never falls back to key-by-key migration.
func TestMigrationRetry(t *testing.T) {
	const reason = "no replica has acknowledged the data"
	for _, c := range []struct {
		name     string
		progress []any // shows that the target has accepted the first attempt
		failures int
	}{
		{"once", []any{"state", "snapshotting", "bytes_sent", 10}, 1},
		{"always", []any{"state", "snapshotting", "bytes_sent", 10}, migrationAttempts},
		{"without numbers", []any{"state", "waiting-to-pause"}, migrationAttempts},
	} {
		run := migrateSlot(t, false, func(attempt int, elapsed time.Duration) []any {
			switch {
			case attempt == 1 && elapsed == 0:
				return c.progress
			case attempt <= c.failures:
				return []any{"state", "failed", "message", reason}
			}
			return []any{"state", "success"}
		})
		succeeds := c.failures < migrationAttempts
		if (run.err == nil) != succeeds || run.keyByKey || run.attempts != min(c.failures+1, migrationAttempts) {
			t.Errorf("%s: %+v", c.name, run)
		}
		if strings.Count(run.stdout, reason) != c.failures {
			t.Errorf("%s: want the reason %d times in\n%s", c.name, c.failures, run.stdout)
		}
	}
}
