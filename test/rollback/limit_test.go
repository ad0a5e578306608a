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
		"maxmemory-load-eviction no", "appendonly yes", "appendfsync always")
	awaitInfo(t, n, "loading", "0")
	return n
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
		n.Kill(t)
		n.Start(t)
		awaitInfo(t, n, "loading", "0")
		wantReply(t, n, "SET k v", "OOM")
		wantReply(t, n, "STRLEN big", "12000001")
	}
	wantReply(t, n, "CONFIG SET maxmemory 10m", "OK")
	awaitInfo(t, n, "evicted_keys", "1")
	awaitLimitRecord(t, n, "maxmemory 10000000")
}

func TestLowerLimitEvictsOnlyOnCommand(t *testing.T) {
	t.Parallel()
	n := startCache(t)
	wantReply(t, n, "CONFIG SET maxmemory 50m", "OK")
	awaitLimitRecord(t, n, "maxmemory 50000000")
	wantReply(t, n, "SETRANGE big 12000000 x", "12000001")
	wantKeptUntilConfirmed(t, n)
}

func TestNewReplicaWithLowerLimit(t *testing.T) {
	t.Parallel()
	master, n := deploytest.StartNode(t, oracle.Ours(t)), startCache(t)
	wantReply(t, master, "SETRANGE big 12000000 x", "12000001")
	wantReply(t, n, "REPLICAOF 127.0.0.1 "+master.Port, "OK")
	awaitInfo(t, n, "master_link_status", "up")
	awaitAOF(t, n)
	wantReply(t, n, "REPLICAOF NO ONE", "OK")
	wantReply(t, n, "SET k v", "OOM")
	awaitLimitRecord(t, n, "")
	wantKeptUntilConfirmed(t, n)
}

func TestFullCacheServesAfterCrash(t *testing.T) {
	t.Parallel()
	n := startCache(t)
	wantReply(t, n, "SETRANGE big 12000000 x", "12000001")
	n.Kill(t)
	n.Start(t)
	awaitInfo(t, n, "loading", "0")
	wantReply(t, n, "SET k v", "OK")
}
