package cluster

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/test/clustertest"
)

// awaitStatus waits until a task of CLUSTER MIGRATION has the given state and reason on a node.
func awaitStatus(c *clustertest.Cluster, n *clustertest.Node, id, state, why string) {
	c.Await(n.Name+" says "+state+" because of "+why, func() bool {
		task := firstRecord(n.Must("CLUSTER", "MIGRATION", "STATUS", "ID", id))
		return task["state"] == state && strings.Contains(task["last_error"], why)
	})
}

// An event that invalidates a migration cancels it, and the status gives the reason. The source keeps the slots and
// their keys.
func TestAtomicMigrationCanceled(t *testing.T) {
	clustertest.Run(t, 3, 0, func(t *testing.T, c *clustertest.Cluster) {
		source, target, third := c.Masters[0], c.Masters[1], c.Masters[2]
		source.Must("CONFIG", "SET", "cluster-require-full-coverage", "no") // the node will forget a master
		source.Must("SET", "{b}", "value")                                  // in slot 3300
		begin := func() string {
			t.Helper()
			source.Must("CONFIG", "SET", "rdb-key-save-delay", "100000000")
			c.Settle()
			id := target.Text("CLUSTER", "MIGRATION", "IMPORT", "3000", "3999")
			awaitStatus(c, source, id, "send-bulk-and-stream", "")
			awaitStatus(c, target, id, "accumulate-buffer", "")
			return id
		}
		kept := func() {
			t.Helper()
			source.Must("CONFIG", "SET", "rdb-key-save-delay", "0")
			c.Await("the copies are gone", func() bool { return target.StoredKeys() == 0 })
			source.Want("value", "GET", "{b}")
		}

		id := begin()
		if n, _ := target.Must("CLUSTER", "MIGRATION", "CANCEL", "ID", "").Int(); n != 0 {
			t.Errorf("%d tasks have no ID", n)
		}
		target.Must("FLUSHALL")
		awaitStatus(c, target, id, "canceled", "flushed")
		kept()

		id = begin()
		c.Block(third.Node, target.Node) // if the target heard first, the source would only see its connection close
		third.Must("CLUSTER", "BUMPEPOCH")
		third.Must("CLUSTER", "SETSLOT", "3999", "NODE", third.ID)
		awaitStatus(c, source, id, "canceled", "slots configuration updated")
		c.Heal()
		awaitStatus(c, target, id, "canceled", "slots configuration updated")
		kept()
		third.Must("CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "3999", "3999", "NODE", source.ID)
		c.Await("the slot is back", func() bool { return migrationResult(source) == "success" })

		id = begin()
		source.Must("CLUSTER", "FORGET", target.ID)
		awaitStatus(c, source, id, "canceled", "node deleted")
		kept()
	})
}

// Slots can migrate away from a source whose writes are paused, but their keys are not deleted until the pause ends.
func TestAtomicMigrationFromPausedSource(t *testing.T) {
	clustertest.Run(t, 2, 0, func(t *testing.T, c *clustertest.Cluster) {
		source, target := c.Masters[0], c.Masters[1]
		const keys = 3000                                           // more than one deletion batch
		source.Must("DEBUG", "POPULATE", strconv.Itoa(keys), "{b}") // in slot 3300
		source.Must("CLIENT", "PAUSE", "1000000", "WRITE")
		id := target.Text("CLUSTER", "MIGRATION", "IMPORT", "3000", "3999")
		awaitStatus(c, source, id, "completed", "")
		time.Sleep(nodeTimeout)
		if n := source.StoredKeys(); n != keys {
			t.Errorf("the source still has %d keys", n)
		}
		source.Must("CLIENT", "UNPAUSE")
		c.Await("the keys are gone", func() bool { return source.StoredKeys() == 0 })
		if n := target.StoredKeys(); n != keys {
			t.Errorf("the target has %d keys", n)
		}
	})
}

// The target times out on an unresponsive source, and restarts the migration when the source recovers.
func TestAtomicMigrationFromUnresponsiveSource(t *testing.T) {
	clustertest.Run(t, 2, 0, func(t *testing.T, c *clustertest.Cluster) {
		source, target := c.Masters[0], c.Masters[1]
		source.Must("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", "1")
		id := target.Text("CLUSTER", "MIGRATION", "IMPORT", "3000", "3999")
		awaitStatus(c, target, id, "wait-stream-eof", "")
		source.Pause()
		awaitStatus(c, target, id, "failed", "no interaction")
		source.Resume()
		source.Must("DEBUG", "SLOTMIGRATION", "PREVENT-PAUSE", "0")
		awaitStatus(c, target, id, "completed", "")
	})
}

// A master keeps the keys in slots that it does not own, unless it has recorded that they have moved.
func TestStrayKeys(t *testing.T) {
	clustertest.Run(t, 2, 1, func(t *testing.T, c *clustertest.Cluster) {
		source, target, successor := c.Masters[0], c.Masters[1], c.Replicas[0]
		source.Run("SET {b} value", "WAIT 1 0") // in slot 3300
		source.Pause()
		target.Must("CLUSTER", "SETSLOT", "3300", "IMPORTING", source.ID)
		target.Must("CLUSTER", "SETSLOT", "3300", "NODE", target.ID)
		c.Await("the replica knows the new owner", func() bool {
			return successor.ViewOf(target).Slots[0] == [2]int{3300, 3300}
		})
		source.Kill()
		successor.Must("CLUSTER", "FAILOVER", "TAKEOVER")
		for _, n := range []*clustertest.Node{successor, target} {
			_, _ = n.Do("CLUSTER", "FORGET", source.ID) // the node may already have forgotten the source through gossip
		}
		c.AwaitAgreement()
		if n := successor.StoredKeys(); n != 1 {
			t.Fatalf("the promoted replica has %d keys, want the only copy of {b}", n)
		}
		const refusal = "already has keys in slot 3300"
		for action, id := range map[string]string{"IMPORTING": target.ID, "NODE": successor.ID} {
			reply, _ := successor.Do("CLUSTER", "SETSLOT", "3300", action, id)
			if !strings.Contains(reply.String(), refusal) {
				t.Fatalf("SETSLOT %s makes the key visible: %v", action, reply)
			}
		}
		refused := successor.Text("CLUSTER", "MIGRATION", "IMPORT", "3300", "3300")
		c.Await("the atomic import is refused", func() bool {
			return strings.Contains(successor.Must("CLUSTER", "MIGRATION", "STATUS", "ID", refused).String(), refusal)
		})
		successor.Run("CLUSTER MIGRATION CANCEL ALL")
		if successor.StoredKeys() != 1 {
			t.Fatal("the import has deleted the only copy of {b}")
		}
		successor.Run("TRIMSLOTS RANGES 1 3300 3300")
		c.Await("TRIMSLOTS deletes the key", func() bool { return successor.StoredKeys() == 0 })
	})
}

// A master that restarts from a file that is older than a migration deletes the keys that have moved.
func TestMovedKeysInOldFile(t *testing.T) {
	clustertest.Run(t, 2, 0, func(t *testing.T, c *clustertest.Cluster) {
		source, target := c.Masters[0], c.Masters[1]
		source.Must("SET", "{f}", "value") // in slot 3168
		source.Must("CONFIG", "SET", "appendonly", "no")
		source.Must("SAVE")
		id := target.Text("CLUSTER", "MIGRATION", "IMPORT", "3168", "3168")
		awaitStatus(c, source, id, "completed", "")
		c.Await("the source has trimmed the slot", func() bool {
			return strings.Contains(source.Text("CLUSTER", "INFO"), "trim_running:0")
		})
		source.Must("CLUSTER", "SAVECONFIG")
		source.Kill()
		source.Args = append(source.Args, "--appendonly", "no")
		source.Start()
		if loaded := source.Info("rdb_last_load_keys_loaded"); loaded != "1" {
			t.Fatalf("%s keys were loaded", loaded)
		}
		c.Await("the restarted master deletes the key", func() bool { return source.StoredKeys() == 0 })
	})
}

// So does a replica that was promoted after the migration.
func TestMovedKeysInOldFileOfPromotedReplica(t *testing.T) {
	clustertest.Run(t, 2, 1, func(t *testing.T, c *clustertest.Cluster) {
		source, target := c.Masters[0], c.Masters[1]
		replica := c.ReplicaOf(source)
		source.Run("SET {f} value", "WAIT 1 0") // in slot 3168
		replica.Run("CONFIG SET appendonly no", "SAVE")
		id := target.Text("CLUSTER", "MIGRATION", "IMPORT", "3168", "3168")
		awaitStatus(c, source, id, "completed", "")
		c.Await("the replica has trimmed the slot", func() bool { return replica.StoredKeys() == 0 })
		c.AwaitAgreement()
		source.Kill()
		replica.Must("CLUSTER", "FAILOVER", "TAKEOVER")
		replica.Must("CLUSTER", "SAVECONFIG")

		replica.Kill()
		replica.Args = append(replica.Args, "--appendonly", "no")
		replica.Start()
		if loaded := replica.Info("rdb_last_load_keys_loaded"); loaded != "1" {
			t.Fatalf("%s keys were loaded", loaded)
		}
		c.Await("the restarted master deletes the key", func() bool { return replica.StoredKeys() == 0 })
	})
}

// The source loses power while the target waits for the slots, and is back before any node suspects it. The target
// notices that its request is lost, and repeats it.
func TestImportSurvivesRebootOfSource(t *testing.T) {
	clustertest.Run(t, 2, 0, func(t *testing.T, c *clustertest.Cluster) {
		source, target := c.Masters[0], c.Masters[1]
		source.Run("SET b 1", "WAITAOF 1 0 0", "DEBUG SLOTMIGRATION PREVENT-PAUSE 1")
		id := target.Text("CLUSTER", "MIGRATION", "IMPORT", "3000", "3999")
		awaitStatus(c, target, id, "wait-stream-eof", "")
		source.PowerOff()
		source.Start()
		awaitStatus(c, target, id, "completed", "")
		target.Want("1", "GET", "b")
	})
}
