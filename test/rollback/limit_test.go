package rollback

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

func startCache(t *testing.T) *deploytest.Node {
	t.Helper()
	n := deploytest.StartNode(t, oracle.Ours(t), "maxmemory 10m", "maxmemory-policy allkeys-lru",
		"maxmemory-shrink-protection yes", "appendonly yes", "appendfsync always", "repl-backlog-size 4m")
	awaitInfo(t, n, "loading", "0")
	return n
}

// startRaisedCache starts a cache whose limit a restart will lower.
func startRaisedCache(t *testing.T) *deploytest.Node {
	t.Helper()
	n := startCache(t)
	wantReply(t, n, "CONFIG SET maxmemory 50m", "OK")
	awaitLimitRecord(t, n, "maxmemory 50000000")
	return n
}

func restartCache(t *testing.T, n *deploytest.Node) {
	t.Helper()
	n.Kill(t)
	n.Start(t)
	awaitInfo(t, n, "loading", "0")
}

func awaitLimitRecord(t *testing.T, n *deploytest.Node, text string) {
	t.Helper()
	oracle.Eventually(t, "the server records "+text, func() bool {
		record, _ := os.ReadFile(filepath.Join(n.Dir, "dump.rdb.maxmemory"))
		return strings.TrimSpace(string(record)) == text
	})
}

// wantKeptUntilConfirmed expects a key above the limit to survive restarts, but not a confirmation of the limit.
func wantKeptUntilConfirmed(t *testing.T, n *deploytest.Node) {
	t.Helper()
	for range 2 {
		restartCache(t, n)
		wantReply(t, n, "SET k v", "OOM")
		wantReply(t, n, "STRLEN big", "12000001")
	}
	wantReply(t, n, "CONFIG SET maxmemory 10m", "OK")
	awaitInfo(t, n, "evicted_keys", "1")
	awaitLimitRecord(t, n, "maxmemory 10000000")
}

func TestLowerLimitEvictsOnlyOnCommand(t *testing.T) {
	t.Parallel()
	n := startRaisedCache(t)
	wantReply(t, n, "SETRANGE big 12000000 x", "12000001")
	wantKeptUntilConfirmed(t, n)
}

// copyAndPromote gives n the data of a master by a full synchronization.
func copyAndPromote(t *testing.T, n, master *deploytest.Node) {
	t.Helper()
	wantReply(t, n, "REPLICAOF 127.0.0.1 "+master.Port, "OK")
	awaitInfo(t, n, "master_link_status", "up")
	awaitAOF(t, n)
	wantReply(t, n, "REPLICAOF NO ONE", "OK")
}

// The replica's own record says nothing about the data that it receives.
func TestReplicaWithLowerLimit(t *testing.T) {
	t.Parallel()
	master, n := deploytest.StartNode(t, oracle.Ours(t)), startCache(t)
	restartCache(t, n)
	wantReply(t, master, "SETRANGE big 12000000 x", "12000001")
	copyAndPromote(t, n, master)
	wantReply(t, n, "SET k v", "OOM")
	wantKeptUntilConfirmed(t, n)
}

func TestReplicaOfFullCacheServes(t *testing.T) {
	t.Parallel()
	master, n := startCache(t), startCache(t)
	wantReply(t, master, "CONFIG SET maxmemory-policy noeviction", "OK")
	wantReply(t, master, "SETRANGE big 12000000 x", "12000001")
	copyAndPromote(t, n, master)
	wantReply(t, n, "SET k v", "OK")
}

// With 3 to 3.6 MB of startup memory, the value fits without the backlog, but not with it.
func TestLowerLimitCountsFullBacklog(t *testing.T) {
	t.Parallel()
	n := startRaisedCache(t)
	wantReply(t, n, "SETRANGE big 5000000 x", "5000001")
	replica := deploytest.StartNode(t, oracle.Ours(t), "replicaof 127.0.0.1 "+n.Port)
	awaitInfo(t, replica, "master_link_status", "up")
	wantReply(t, n, "SET k v", "OK")
	restartCache(t, n)
	oracle.Eventually(t, "the server warns", func() bool { return strings.Contains(n.LastLog(), "a new maxmemory") })
	wantReply(t, n, "SET k v", "OK")
	wantReply(t, n, "DEL big", "1")
	awaitLimitRecord(t, n, "maxmemory 10000000")
}

func TestLowerLimitWithoutBacklog(t *testing.T) {
	t.Parallel()
	n := startRaisedCache(t)
	wantReply(t, n, "SETRANGE big 5000000 x", "5000001")
	restartCache(t, n)
	awaitLimitRecord(t, n, "maxmemory 10000000")
}

// The record on the volume says nothing about a snapshot that an operator has brought.
func TestImportedSnapshotAboveLimit(t *testing.T) {
	t.Parallel()
	source, n := deploytest.StartNode(t, oracle.Ours(t)), startCache(t)
	wantReply(t, source, "SETRANGE big 12000000 x", "12000001")
	wantReply(t, source, "SAVE", "OK")
	n.Kill(t)
	remove(t, n, "appendonlydir")
	if err := os.Rename(filepath.Join(source.Dir, "dump.rdb"), filepath.Join(n.Dir, "dump.rdb")); err != nil {
		t.Fatal(err)
	}
	n.Start(t, "--appendonly", "no")
	awaitInfo(t, n, "loading", "0")
	wantReply(t, n, "SET k v", "OOM")
}

func TestLowerLimitKeepsIndexComplete(t *testing.T) {
	t.Parallel()
	n := startRaisedCache(t)
	wantReply(t, n, "FT.CREATE i SCHEMA n NUMERIC", "OK")
	if _, err := n.Do("EVAL", "for i = 1, 2500 do redis.call('hset', i, 'n', i) end", "0"); err != nil {
		t.Fatal(err)
	}
	wantReply(t, n, "SETRANGE big 12000000 x", "12000001")
	restartCache(t, n)
	wantReply(t, n, "CONFIG SET search-on-oom ignore search-timeout 0", "OK")
	reply, err := n.Do("FT.SEARCH", "i", "*", "LIMIT", "0", "0")
	if err != nil || !strings.Contains(reply.String(), "2500") {
		t.Errorf("FT.SEARCH: %s, %v; want 2500 documents", reply, err)
	}
}

func TestFullCacheServesAfterCrash(t *testing.T) {
	t.Parallel()
	n := startCache(t)
	wantReply(t, n, "SETRANGE big 12000000 x", "12000001")
	restartCache(t, n)
	wantReply(t, n, "SET k v", "OK")
}

func TestRecordDoesNotOutliveProtection(t *testing.T) {
	t.Parallel()
	n := startCache(t)
	awaitLimitRecord(t, n, "maxmemory 10000000")
	n.Kill(t)
	n.Start(t, "--maxmemory-shrink-protection", "no", "--maxmemory", "50m")
	awaitInfo(t, n, "loading", "0")
	wantReply(t, n, "SETRANGE big 12000000 x", "12000001")
	wantKeptUntilConfirmed(t, n)
}
