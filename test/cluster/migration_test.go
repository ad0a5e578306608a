package cluster

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/redis/go-redis/v9"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// migrationResult returns the outcome of the node's most recent migration, or "" if it is still running.
func (n *node) migrationResult(t *testing.T) string {
	t.Helper()
	list := n.c.Must(t, "CLUSTER", "GETSLOTMIGRATIONS").Elems
	if len(list) == 0 {
		return ""
	}
	fields := map[string]string{}
	for i := 0; i+1 < len(list[0].Elems); i += 2 {
		fields[string(list[0].Elems[i].Text)] = string(list[0].Elems[i+1].Text)
	}
	switch state := fields["state"]; state {
	case "success", "failed", "cancelled":
		return state + fields["message"]
	}
	return ""
}

// All slots of a master migrate to another master and back, using both Redis's and Valkey's commands. Meanwhile,
// clients increment counters in many slots, pop from a list and block on a list. No increment is lost or duplicated on
// masters or replicas, and no keys remain on the source.
func TestAtomicMigration(t *testing.T) {
	ours := oracle.Ours(t)
	masters, replicas := []*node{start(t, ours), start(t, ours)}, []*node{start(t, ours), start(t, ours)}
	join(t, masters, replicas)
	ctx, c := context.Background(), client(t, masters...)
	const keys, clients = 200, 4
	name := func(i int) string { return fmt.Sprint("key:", i%keys) }
	pipe := c.Pipeline()
	for i := range 5_000 {
		pipe.Set(ctx, fmt.Sprint("still:", i), i, 0)
	}
	if _, err := pipe.Exec(ctx); err != nil {
		t.Fatal(err)
	}

	var done sync.WaitGroup
	var stop atomic.Bool
	var counted, popped atomic.Int64
	for range clients {
		done.Go(func() {
			for n := 0; !stop.Load(); n++ {
				if err := c.Incr(ctx, name(n)).Err(); err != nil {
					t.Errorf("INCR: %v", err)
					return
				}
				counted.Add(1)
			}
		})
	}
	done.Go(func() {
		for {
			value, err := c.BLPop(ctx, 0, "queue").Result()
			if err != nil {
				t.Errorf("BLPOP: %v", err)
				return
			}
			if value[1] == "end" {
				return
			}
			popped.Add(1)
		}
	})
	defer done.Wait()
	defer c.RPush(ctx, "queue", "end")
	defer stop.Store(true)

	pushed := int64(0)
	for i := range 4 {
		before := counted.Load()
		oracle.Eventually(t, "the clients go on", func() bool { return counted.Load() > before+keys || t.Failed() })
		from, to := masters[i%2], masters[1-i%2]
		oracle.AwaitClusterAgreement(t, servers(masters)...)
		if i < 2 {
			from.c.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "0", "8000", "NODE", to.id)
		} else {
			to.c.Must(t, "CLUSTER", "MIGRATION", "IMPORT", "0", "8000")
		}
		oracle.Eventually(t, "the slots have moved", func() bool {
			if result := from.migrationResult(t); strings.HasPrefix(result, "failed") {
				t.Fatalf("migration %d: %s", i, result)
			}
			return to.migrationResult(t) == "success" && from.migrationResult(t) == "success"
		})
		if err := c.RPush(ctx, "queue", "value").Err(); err != nil {
			t.Error(err)
		}
		pushed++
		oracle.Eventually(t, "the value is taken", func() bool { return popped.Load() == pushed || t.Failed() })
	}
	stop.Store(true)
	c.RPush(ctx, "queue", "end")
	done.Wait()
	got := 0
	for i := range keys {
		n, err := c.Get(ctx, name(i)).Int()
		if err != nil {
			t.Errorf("%s: %v", name(i), err)
		}
		got += n
	}
	if got != int(counted.Load()) {
		t.Errorf("counted to %d, want %d", got, counted.Load())
	}
	oracle.Eventually(t, "each key is there once", func() bool { return size(t, masters) == 5_000+keys })
	for _, m := range masters {
		oracle.Eventually(t, m.Name+" has deleted what it gave away", func() bool {
			_, after, found := strings.Cut(string(m.c.Must(t, "CLUSTER", "INFO").Text), "_active_trim_completed:")
			return found && after[0] != '0'
		})
	}
	oracle.Eventually(t, "so on the replicas", func() bool { return size(t, replicas) == 5_000+keys })
}

// size returns the total number of keys on the nodes.
func size(t *testing.T, nodes []*node) (sum int64) {
	t.Helper()
	for _, n := range nodes {
		keys, _ := n.c.Must(t, "DBSIZE").Int()
		sum += keys
	}
	return sum
}

// stored returns the number of keys on a node, including hidden keys in slots that it does not own.
func stored(t *testing.T, n *node) (keys int) {
	t.Helper()
	_, _ = fmt.Sscanf(n.c.Info(t, "db0"), "keys=%d", &keys) // the field is absent if there are no keys
	return keys
}

// When a migration is interrupted for any reason, the source keeps its slots and the target keeps none of their keys.
// The test acts as the source.
func TestAtomicMigrationInterrupted(t *testing.T) {
	ours := oracle.Ours(t)
	target, source, successor := start(t, ours), start(t, ours), start(t, ours)
	join(t, []*node{target, source}, []*node{successor})
	successor.c.Must(t, "CONFIG", "SET", "cluster-replica-no-failover", "yes") // allow only manual failovers
	c := redis.NewClient(&redis.Options{Addr: source.Addr})
	defer c.Close()
	const name = "a" // in slot 15495
	ctx := context.Background()
	if err := c.Set(ctx, name, "value", 0).Err(); err != nil {
		t.Fatal(err)
	}
	payload, err := c.Dump(ctx, name).Result()
	if err != nil {
		t.Fatal(err)
	}
	id := 0
	bring := func() *oracle.Client {
		t.Helper()
		id++
		s := target.Client(t)
		s.AwaitAccepted(t, "^TRYAGAIN|already being imported|the cluster is down",
			"CLUSTER", "SYNCSLOTS", "BRING", strconv.Itoa(id), source.id, "15000", "15999")
		s.Send("RESTORE", name, "0", payload, "ABSTTL") // the target replies only on failure
		s.Must(t, "PING")
		if n := stored(t, target); n != 1 {
			t.Errorf("the target has %d keys", n)
		}
		if n := size(t, []*node{target}); n != 0 {
			t.Errorf("the target shows %d keys", n)
		}
		for _, words := range [][]string{
			{"KEYS", "*"}, {"SCAN", "0", "COUNT", "100"}, {"RANDOMKEY"},
			{"CLUSTER", "GETKEYSINSLOT", "15495", "9"}, {"CLUSTER", "COUNTKEYSINSLOT", "15495"},
		} {
			reply := target.c.Must(t, words...).String()
			if strings.Contains(reply, `"`+name+`"`) || reply == ":1" {
				t.Errorf("%q shows a copy: %s", words, reply)
			}
		}
		if reply, _ := target.c.Do("GET", name); !strings.HasPrefix(string(reply.Text), "MOVED") {
			t.Errorf("the target answers %s", reply)
		}
		return s
	}
	gone := func(n *node) {
		t.Helper()
		oracle.Eventually(t, "the copies are gone", func() bool { return stored(t, n) == 0 })
		if owner := n.nodesField(t, source, 8); owner != "8192-16383" {
			t.Errorf("the source has slots %s", owner)
		}
	}

	s := bring()
	s.Close()
	gone(target)

	s = bring()
	target.c.Must(t, "FLUSHALL")
	if reply, err := s.Do("CLUSTER", "SYNCSLOTS", "TAKE", strconv.Itoa(id), "1"); err == nil {
		t.Errorf("after FLUSHALL the target takes over: %s", reply)
	}
	gone(target)

	s = bring()
	shard := string(source.c.Must(t, "CLUSTER", "MYSHARDID").Text)
	export := fmt.Sprintf("%d/%s/%s/1/15000-15999", id, target.id, target.id)
	if outcome := target.c.Must(t, "CLUSTER", "SYNCSLOTS", "ENDED", export, shard); len(outcome.Elems[0].Text) != 0 {
		t.Errorf("the target has taken over: %s", outcome)
	}
	if reply, err := s.Do("CLUSTER", "SYNCSLOTS", "TAKE", strconv.Itoa(id), "1"); err == nil {
		t.Errorf("the target takes over in the end: %s", reply)
	}
	gone(target)

	bring()
	target.kill(t)
	target.launch(t, ours)
	gone(target)

	bring()
	oracle.Eventually(t, "the replica has the copy", func() bool { return stored(t, successor) == 1 })
	successor.c.Must(t, "CLUSTER", "FAILOVER", "TAKEOVER")
	gone(successor)
}

// A snapshot has the keys of an import, but not the migration state. That must follow it, however late it begins.
func TestReplicaSyncsDuringImport(t *testing.T) {
	t.Parallel()
	ours := oracle.Ours(t)
	source, target, replica := start(t, ours), start(t, ours), start(t, ours)
	join(t, []*node{target, source}, nil)
	source.c.Must(t, "SET", "a", "value") // in slot 15495
	source.c.Must(t, "DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", "1")
	source.c.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "15000", "15999", "NODE", target.id)
	oracle.Eventually(t, "the target has the copy", func() bool { return stored(t, target) == 1 })
	target.c.Must(t, "CONFIG", "SET", "repl-diskless-sync-delay", "2")
	replica.c.Must(t, "CLUSTER", "MEET", "127.0.0.1", target.args[1], target.args[5])
	oracle.AwaitClusterAgreement(t, servers([]*node{source, target, replica})...)
	replica.c.Must(t, "CLUSTER", "REPLICATE", target.id)
	oracle.Eventually(t, "the link is up", func() bool { return replica.c.Info(t, "master_link_status") == "up" })
	oracle.Eventually(t, "the replica hides the copy", func() bool {
		return stored(t, replica) == 1 && size(t, []*node{replica}) == 0
	})
	source.c.Must(t, "DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", "0")
	oracle.Eventually(t, "the replica shows the key", func() bool { return size(t, []*node{replica}) == 1 })
}

// A replica of a Valkey master that is importing slots hides their keys until the master owns the slots.
func TestReplicaOfImportingValkey(t *testing.T) {
	t.Parallel()
	valkey := oracle.Newer(t, oracletest.Valkey9)
	source, target, replica := start(t, valkey), start(t, valkey), start(t, oracle.Ours(t))
	join(t, []*node{target, source}, []*node{replica})
	source.c.Must(t, "SET", "a", "value") // in slot 15495
	source.c.Must(t, "DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", "1")
	source.c.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "15000", "15999", "NODE", target.id)
	oracle.Eventually(t, "the replica has the copy", func() bool { return stored(t, replica) == 1 })
	if n := size(t, []*node{replica}); n != 0 {
		t.Errorf("the replica shows %d keys", n)
	}
	source.c.Must(t, "DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", "0")
	oracle.Eventually(t, "the replica shows the key", func() bool { return size(t, []*node{replica}) == 1 })
	if n := replica.c.Info(t, "unexpected_error_replies"); n != "0" {
		t.Errorf("%s commands of the master have failed", n)
	}
}
