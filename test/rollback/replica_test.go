package rollback

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

// wantCopies expects a number of kept copies on disk and in INFO, and returns their paths, oldest first.
func wantCopies(t *testing.T, n *deploytest.Node, count int) []string {
	t.Helper()
	copies := files(t, n, "dump.rdb.kept-*")
	if len(copies) != count {
		t.Fatalf("%s keeps %q, want %d copies", n.Addr, copies, count)
	}
	awaitInfo(t, n, "repl_kept_copies", strconv.Itoa(count))
	return copies
}

// recoverKeys follows "Recovering keys from a kept copy" in docs/operations/replication.md.
func recoverKeys(t *testing.T, file, pattern string, target *deploytest.Node) {
	t.Helper()
	cmd := oracle.ToolCommand(t, "redis-migrate", "--once", "--replace", "--match", pattern, file, target.Addr)
	if output, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%s: %v\n%s", cmd, err, output)
	}
}

func TestEveryLoadingPathKeepsACopy(t *testing.T) {
	t.Parallel()
	for _, c := range []struct{ master, load, dualChannel string }{
		{"ours", "disabled", "no"}, {"ours", "on-empty-db", "yes"}, {"ours", "swapdb", "no"},
		{"ours", "flushdb", "yes"}, {"real", "flushdb", "no"},
	} {
		t.Run(fmt.Sprint(c), func(t *testing.T) {
			t.Parallel()
			master := deploytest.StartNode(t, oracle.Named(t, c.master))
			replica := deploytest.StartNode(t, oracle.Ours(t), "replicaof 127.0.0.1 "+master.Port,
				"repl-diskless-load "+c.load, "repl-rdb-channel "+c.dualChannel)
			deploytest.Shard{master, replica}.AwaitMaster(t)
			write(t, master, "old", 1)
			wantReply(t, master, "SAVE", "OK")
			write(t, master, "new", 1)
			master.Kill(t)
			master.Start(t)
			write(t, master, "later", 1)
			file := wantCopies(t, replica, 1)[0]
			recoverKeys(t, file, "new", master)
			wantReply(t, master, "EXISTS old new later", "3")
			check(t, os.Remove(file))
			wantCopies(t, replica, 0)
		})
	}
}

func TestCopiesAreBounded(t *testing.T) {
	t.Parallel()
	shard := deploytest.StartShard(t, 1, "repl-kept-copies 2")
	master := shard[0]
	for _, key := range []string{"first", "large", "third", "last"} {
		if key == "large" {
			wantReply(t, master, "SETBIT bits 1000000 1", "0")
		}
		write(t, master, key, 1)
		master.Kill(t)
		master.Start(t, "--repl-rollback-protection", "no")
		awaitInfo(t, master, "sync_full", "1")
		shard.AwaitMaster(t)
	}
	for _, file := range wantCopies(t, shard[1], 2) {
		recoverKeys(t, file, "*", master)
	}
	wantReply(t, master, "EXISTS large last", "2")
}

func TestReplicaWithoutDataIsNoCandidate(t *testing.T) {
	t.Parallel()
	master := deploytest.StartNode(t, oracle.Ours(t), "repl-diskless-sync-delay 1000")
	replica := deploytest.StartNode(t, oracle.Ours(t), "replicaof 127.0.0.1 "+master.Port)
	wantInfo(t, replica, "slave_priority", "0")
	wantInfo(t, replica, "replica_promotion_obstacle", "no-data")
	wantReply(t, master, "CONFIG SET repl-diskless-sync-delay 0", "OK")
	awaitInfo(t, replica, "slave_priority", "100")
}

func TestRestartedReplica(t *testing.T) {
	t.Parallel()
	for _, config := range []string{"appendonly no", "appendonly yes"} {
		t.Run(config, func(t *testing.T) {
			t.Parallel()
			shard := deploytest.StartShard(t, 1, config, "appendfsync always", "repl-rollback-timeout 1000")
			master, replica := shard[0], shard[1]
			awaitAOF(t, replica)
			write(t, master, "k", 1)
			wantReply(t, replica, "SAVE", "OK")
			replica.Kill(t)
			master.Kill(t)
			replica.Start(t)
			wantInfo(t, replica, "slave_priority", "0")
			if age := replica.Client(t).InfoInt(t, "master_link_down_since_seconds"); age < 0 {
				t.Error("the replica has forgotten the age of its data")
			}

			// If the master stays away, the age decides.
			wantReply(t, replica, "CONFIG SET repl-rollback-timeout 1", "OK")
			awaitInfo(t, replica, "slave_priority", "100")
			wantReply(t, replica, "CONFIG SET repl-rollback-timeout 1000", "OK")

			// If it returns without its data, the replica has the best copy.
			imitateSentinel(t, replica)
			remove(t, master, "*")
			master.Start(t)
			awaitInfo(t, master, "repl_rollback_state", "yielding")
			awaitInfo(t, replica, "slave_priority", "100")
			wantReply(t, replica, "EXISTS k", "1")
		})
	}
}

func TestOutdatedReplicaDoesNotDeposeMaster(t *testing.T) {
	t.Parallel()
	shard := deploytest.StartShard(t, 1, "appendonly yes", "appendfsync always", "repl-rollback-timeout 1000")
	master, replica := shard[0], shard[1]
	imitateSentinel(t, replica)
	write(t, master, "old", 1)
	wantReply(t, replica, "CONFIG SET masterauth wrong", "OK")
	for i := range 3 {
		master.Kill(t)
		remove(t, master, "*.replicas") // to save the time of waiting for the replica
		master.Start(t)
		write(t, master, fmt.Sprint("new", i), 0)
	}
	replica.Client(t).Must(t, "CONFIG", "SET", "masterauth", "")
	write(t, master, "last", 1)
	wantReply(t, replica, "DBSIZE", "5")
	wantCopies(t, replica, 0)
}

// After a failover, a restart with the original arguments can make two servers replicas of each other.
func TestReplicasOfEachOtherCanBePromoted(t *testing.T) {
	t.Parallel()
	shard := deploytest.StartShard(t, 1, "repl-rollback-timeout 1000")
	write(t, shard[0], "k", 1)
	for _, n := range shard {
		wantReply(t, n, "SAVE", "OK")
		n.Kill(t)
	}
	shard[0].Start(t, "--replicaof", "127.0.0.1", shard[1].Port)
	shard[1].Start(t)
	awaitInfo(t, shard[0], "slave_priority", "100")
}

func TestPlannedFailover(t *testing.T) {
	t.Parallel()
	shard := deploytest.StartShard(t, 1, "repl-rollback-timeout 1000")
	old, successor := shard[0], shard[1]
	write(t, old, "k", 1)
	write(t, old, "deleted", 1)
	awaitRecord(t, old, "replicas 1")
	wantReply(t, successor, "CONFIG SET repl-diskless-sync-delay 1000", "OK")
	wantReply(t, successor, "REPLICAOF NO ONE", "OK")
	wantReply(t, old, "PEXPIREAT deleted 1", "1")
	wantReply(t, old, "REPLICAOF 127.0.0.1 "+successor.Port, "OK")
	wantInfo(t, old, "slave_priority", "100") // in case the successor fails now
	wantReply(t, successor, "CONFIG SET repl-diskless-sync-delay 0", "OK")
	shard.AwaitMaster(t)
	wantCopies(t, old, 0)
}

func TestFailedCopyStopsTheSynchronization(t *testing.T) {
	t.Parallel()
	master := deploytest.StartNode(t, oracle.Ours(t))
	replica := deploytest.StartNode(t, oracle.Ours(t))
	write(t, replica, "k", 0)
	replica.Client(t).Must(t, "CONFIG", "SET", "save", "3600 1")
	check(t, os.Mkdir(filepath.Join(replica.Dir, "temp-bg-"+replica.Info("process_id")+".rdb"), 0o700))
	wantReply(t, replica, "REPLICAOF 127.0.0.1 "+master.Port, "OK")
	awaitInfo(t, master, "sync_full", "1")
	awaitInfo(t, master, "connected_slaves", "0")
	wantReply(t, replica, "EXISTS k", "1")
	wantReply(t, replica, "CONFIG SET repl-kept-copies 0", "OK")
	awaitInfo(t, replica, "master_link_status", "up")
}

// With appendfsync no, only the base of the AOF is synced. The lineage that follows it must not hold up WAITAOF.
func TestWaitAOFIgnoresTheLineage(t *testing.T) {
	t.Parallel()
	master := deploytest.StartNode(t, oracle.Ours(t), "appendonly yes")
	c := master.Client(t)
	c.Must(t, "SET", "k", "v")
	deploytest.StartNode(t, oracle.Ours(t), "appendonly yes", "appendfsync no", "replicaof 127.0.0.1 "+master.Port)
	c.Must(t, "WAITAOF", "0", "1", "0")
}

// A file of Redis does not say how old its data is, so waiting proves nothing.
func TestReplicaOfUnknownAgeIsNoCandidate(t *testing.T) {
	t.Parallel()
	shard := deploytest.StartShard(t, 1, "repl-rollback-timeout 1")
	master, replica := shard[0], shard[1]
	redis := deploytest.StartNode(t, oracle.Named(t, oracletest.Redis7), "replicaof 127.0.0.1 "+master.Port)
	write(t, master, "k", 2)
	wantReply(t, redis, "SAVE", "OK")
	replica.Kill(t)
	master.Kill(t)
	check(t, os.Rename(filepath.Join(redis.Dir, "dump.rdb"), filepath.Join(replica.Dir, "dump.rdb")))
	replica.Start(t)
	c := replica.Client(t)
	oracle.Eventually(t, "the timeout has passed", func() bool { return c.InfoInt(t, "uptime_in_seconds") > 2 })
	wantInfo(t, replica, "replica_promotion_obstacle", "unconfirmed")
}

// Replicas that have restarted since their master was lost still find out which of them has the most data.
func TestBestOfRestartedReplicas(t *testing.T) {
	t.Parallel()
	shards := deploytest.StartCluster(t, 2, "repl-rollback-timeout 1000")
	master, stale, current := shards[0][0], shards[0][1], shards[0][2]
	for i, n := range []*deploytest.Node{stale, current} {
		write(t, master, fmt.Sprint("{b}", i), 2-i)
		wantReply(t, n, "SAVE", "OK")
		wantReply(t, n, "CLUSTER SAVECONFIG", "OK")
		n.Kill(t)
	}
	master.Kill(t)
	stale.Start(t)
	current.Start(t)
	awaitInfo(t, current, "loading", "0")
	takesOver := func(n *deploytest.Node) bool {
		reply, err := n.Do("CLUSTER", "FAILOVER", "TAKEOVER", "IFBEST")
		check(t, err)
		return !reply.IsError()
	}
	oracle.Eventually(t, "the replica with all writes takes over", func() bool {
		if takesOver(stale) {
			t.Fatal("the replica that lacks a write has taken over")
		}
		return takesOver(current)
	})
}

// After an outage of all nodes, restarted Sentinels can still tell the lost master's replica from a server that only
// names its address.
func TestRestartedSentinelsKnowTheHistory(t *testing.T) {
	t.Parallel()
	shard := deploytest.StartShard(t, 2, "repl-rollback-timeout 1")
	master, replica, stranger := shard[0], shard[1], shard[2]
	sentinels := shard.StartSentinels(t, oracle.Ours(t))
	write(t, master, "k", 2)
	wantInfo(t, replica, "replica_confirmed_by_master", "1")
	wantReply(t, replica, "SAVE", "OK")
	for _, n := range sentinels {
		// A replica's data may be ten times as old as this, which leaves a busy machine time for the restarts.
		wantReply(t, n, "SENTINEL SET "+deploytest.MasterName+" down-after-milliseconds 8000", "OK")
		wantReply(t, n, "SENTINEL FLUSHCONFIG", "OK")
		n.Kill(t)
	}
	replica.Kill(t)
	master.Kill(t)

	other := deploytest.StartNode(t, oracle.Ours(t))
	wantReply(t, stranger, "REPLICAOF 127.0.0.1 "+other.Port, "OK")
	write(t, other, "unrelated", 1)
	wantReply(t, stranger, "CONFIG SET replica-priority 1", "OK")
	wantReply(t, stranger, "REPLICAOF 127.0.0.1 "+master.Port, "OK")
	wantInfo(t, stranger, "replica_confirmed_by_master", "0")

	replica.Start(t)
	awaitInfo(t, replica, "replica_promotion_obstacle", "none")
	for _, n := range sentinels {
		n.Start(t)
	}
	oracle.Eventually(t, "a promotion", func() bool {
		return replica.Info("role") == "master" || stranger.Info("role") == "master"
	})
	awaitInfo(t, stranger, "master_port", replica.Port)
}
