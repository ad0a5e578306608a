package cluster

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/test/oracle"
)

// counter is a client that increments its own key and follows redirections.
type counter struct {
	key    string
	counts atomic.Int64 // acknowledged increments
	unsure int64        // increments whose outcome is unknown
}

// run increments the key until stop is set. It starts at the address home, and falls back to that address after a
// failure.
func (w *counter) run(home string, stop *atomic.Bool) {
	var c *oracle.Client
	for at := home; !stop.Load(); {
		if c == nil {
			conn, err := net.Dial("tcp", at)
			if err != nil { // the node was killed
				at = home
				time.Sleep(10 * time.Millisecond)
				continue
			}
			c = oracle.NewClient(conn)
		}
		reply, err := c.Do("INCR", w.key)
		text := string(reply.Text)
		switch {
		case err == nil && !reply.IsError():
			w.counts.Add(1)
			time.Sleep(100 * time.Microsecond)
			continue
		case err != nil:
			w.unsure++
			at = home
		case strings.HasPrefix(text, "MOVED "):
			at = text[strings.LastIndexByte(text, ' ')+1:]
		default: // for example, the cluster is briefly down
			time.Sleep(10 * time.Millisecond)
			continue
		}
		c.Close()
		c = nil
	}
	if c != nil {
		c.Close()
	}
}

// countDuring runs a function while clients increment counters in slots across the cluster. Afterward, each increment
// must have been applied exactly once, and each key must exist on exactly one master.
func countDuring(t *testing.T, nodes []*node, action func()) {
	t.Helper()
	var stop atomic.Bool
	var done sync.WaitGroup
	counters := make([]counter, 12)
	for i := range counters {
		counters[i].key = fmt.Sprint("counter:", i)
		done.Go(func() { counters[i].run(nodes[2].Addr, &stop) })
	}
	defer func() {
		stop.Store(true)
		done.Wait()
	}()
	goOn := func() {
		for i := range counters {
			before := counters[i].counts.Load()
			oracle.Eventually(t, counters[i].key+" is counted", func() bool {
				return counters[i].counts.Load() > before
			})
		}
	}
	goOn()
	action()
	goOn()
	stop.Store(true)
	done.Wait()
	c := client(t, nodes...)
	for i := range counters {
		n, err := c.Get(t.Context(), counters[i].key).Int64()
		if least := counters[i].counts.Load(); err != nil || n < least || n > least+counters[i].unsure {
			t.Errorf("%s is %d (%v), want %d and up to %d more", counters[i].key, n, err, least, counters[i].unsure)
		}
	}
	masters := slices.DeleteFunc(slices.Clone(nodes), func(n *node) bool { return n.c.Info(t, "role") != "master" })
	oracle.Eventually(t, "each key is there once", func() bool {
		sum := 0
		for _, m := range masters {
			sum += stored(t, m)
		}
		return sum == len(counters)
	})
	for _, m := range masters {
		m.c.Must(t, "FLUSHALL")
	}
}

// states lists the states of a migration, each with the setting that makes the source hold the migration in that state.
var states = []struct {
	name      string
	set       []string
	hold, end string
}{
	{"snapshotting", []string{"CONFIG", "SET", "rdb-key-save-delay"}, "500000", "0"},
	{"waiting-to-pause", []string{"DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE"}, "1", "0"},
	{"failover-granted", []string{"DEBUG", "SLOTMIGRATION", "PREVENT-FAILOVER"}, "1", "0"},
}

// isMigrating reports whether the node is part of an unfinished migration.
func (n *node) isMigrating(t *testing.T) bool {
	t.Helper()
	return !strings.Contains(string(n.c.Must(t, "CLUSTER", "INFO").Text), "cluster_slot_migration_active_tasks:0\r")
}

// stop stalls the node's process for longer than the other nodes' timeout.
func (n *node) stop(t *testing.T) {
	t.Helper()
	n.Pause(t)
	defer n.Resume()
	time.Sleep(5 * time.Second)
}

// serving returns the node that serves a slot.
func serving(t *testing.T, nodes []*node, slot int) (found *node) {
	t.Helper()
	oracle.Eventually(t, fmt.Sprint("slot ", slot, " is served"), func() bool {
		for _, n := range nodes {
			if reply, err := n.c.Do("GET", "{"+crc.SlotTag(slot)+"}"); err == nil && !reply.IsError() {
				found = n
			}
		}
		return found != nil
	})
	return found
}

// An event is a disruption of a slot migration.
type event struct {
	what string
	do   func(source, target *node)
}

// migrateWithFaults migrates slots between the first two masters, once for each combination of event and migration
// state.
func migrateWithFaults(t *testing.T, nodes []*node, events []event) {
	t.Helper()
	for _, state := range states {
		for _, e := range events {
			t.Run(state.name+"/"+e.what, func(t *testing.T) {
				source, target := serving(t, nodes, 0), serving(t, nodes, 8000)
				if source == target {
					target = serving(t, nodes, 5300) // this slot never moves
				}
				countDuring(t, nodes, func() {
					source.c.Must(t, append(state.set, state.hold)...)
					oracle.AwaitClusterAgreement(t, servers(nodes)...)
					source.c.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "5000", "NODE", target.id)
					oracle.Eventually(t, "the move is "+state.name, func() bool {
						if result := source.migrationResult(t); result != "" {
							t.Fatalf("the move has ended early: %s", result)
						}
						return source.state(t) == state.name
					})
					e.do(source, target)
					source.c.Must(t, append(state.set, state.end)...)
					for _, n := range nodes {
						oracle.Eventually(t, "the move is over", func() bool { return !n.isMigrating(t) })
					}
				})
			})
		}
	}
}

// For any fault on either side and in any state of a migration, no acknowledged write is lost or duplicated, and each
// slot has exactly one owner.
func TestAtomicMigrationWithFaults(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("the test stalls servers for several seconds")
	}
	ours := oracle.Ours(t)
	masters := []*node{start(t, ours), start(t, ours), start(t, ours)}
	for _, n := range masters {
		// With everysec, a node whose disk is busy replies before it has written, so killing it can lose writes.
		n.c.Must(t, "CONFIG", "SET", "appendfsync", "no")
		n.args = append(n.args, "--appendfsync", "no")
	}
	join(t, masters, nil)
	restart := func(n *node) {
		n.kill(t)
		n.launch(t, ours)
	}
	write := func(n *node) {
		n.c.Must(t, "BGREWRITEAOF")
		n.c.Must(t, "BGSAVE", "SCHEDULE")
	}
	full := func(n *node, limit string) { n.c.Must(t, "CONFIG", "SET", "maxmemory", limit) }
	migrateWithFaults(t, masters, []event{
		{"the source is killed", func(source, _ *node) { restart(source) }},
		{"the target is killed", func(_, target *node) { restart(target) }},
		{"the source stands still", func(source, _ *node) { source.stop(t) }},
		{"the target stands still", func(_, target *node) { target.stop(t) }},
		{"both write their files", func(source, target *node) { write(source); write(target) }},
		{"the target is full", func(source, target *node) {
			full(target, "1")
			time.Sleep(100 * time.Millisecond)
			full(target, "0")
		}},
	})
}

// Both nodes name the cause if the target refuses a write for lack of memory.
func TestFullTargetIsReported(t *testing.T) {
	t.Parallel()
	source, target := start(t, oracle.Ours(t)), start(t, oracle.Ours(t))
	join(t, []*node{target, source}, nil)
	source.c.Must(t, "DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", "1")
	source.c.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "15000", "15999", "NODE", target.id)
	oracle.Eventually(t, "the copy has ended", func() bool { return source.state(t) == "waiting-to-pause" })
	target.c.Must(t, "CONFIG", "SET", "maxmemory", "1")
	source.c.Must(t, "SET", "a", "value") // in slot 15495
	for _, n := range []*node{source, target} {
		oracle.Eventually(t, "the migration ends", func() bool { return n.migrationResult(t) != "" })
		if result := n.migrationResult(t); !strings.Contains(result, "OOM") {
			t.Errorf("the result is %q", result)
		}
	}
}

// The same guarantees hold when the source or the target fails over.
func TestAtomicMigrationWithFailover(t *testing.T) {
	ours := oracle.Ours(t)
	masters := []*node{start(t, ours), start(t, ours), start(t, ours)}
	replicas := []*node{start(t, ours), start(t, ours)}
	join(t, masters, replicas)
	nodes := append(masters, replicas...)
	replace := func(old *node) {
		t.Helper()
		for _, successor := range nodes {
			if successor.c.Info(t, "role") == "slave" && successor.c.Info(t, "master_port") == old.args[1] {
				oracle.FailOver(t, successor.Server, servers(nodes)...)
				return
			}
		}
		t.Fatal("there is no replica")
	}
	migrateWithFaults(t, nodes, []event{
		{"the source is replaced", func(source, _ *node) { replace(source) }},
		{"the target is replaced", func(_, target *node) { replace(target) }},
	})
}

// state returns the state of the node's most recent migration.
func (n *node) state(t *testing.T) string {
	t.Helper()
	for _, one := range n.c.Must(t, "CLUSTER", "GETSLOTMIGRATIONS").Elems {
		for i := 0; i+1 < len(one.Elems); i += 2 {
			if string(one.Elems[i].Text) == "state" {
				return string(one.Elems[i+1].Text)
			}
		}
	}
	return ""
}
