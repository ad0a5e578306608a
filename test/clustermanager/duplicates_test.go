//go:build unix

package clustermanager

import (
	"fmt"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

func TestFixComparesTTLs(t *testing.T) {
	c := startWithOpenSlot(t)
	c.setLastKey(0, "same", "PXAT", "9000000000000")
	c.setLastKey(1, "same", "PXAT", "9000000000001")
	c.expectFixToStop("or TTLs")
	c.setLastKey(1, "same")
	c.expectFixToStop("or TTLs")
	c.manage("fix", c.nodes[0].Addr, "--cluster-replace")
	c.expectKeysOn(1)
}

func TestFixComparesConsumerGroups(t *testing.T) {
	c := startWithOpenSlot(t)
	c.do(0, "CLUSTER", "SETSLOT", "0", "STABLE")
	for node := range 2 {
		c.doInLastDatabase(node, "XADD", "{06S}stream", "1-1", "field", "value")
	}
	c.doInLastDatabase(1, "XGROUP", "CREATE", "{06S}stream", "workers", "0")
	c.do(0, "CLUSTER", "SETSLOT", "0", "MIGRATING", c.do(1, "CLUSTER", "MYID"))
	c.expectFixToStop("having different values")
}

func TestFixListsAllConflicts(t *testing.T) {
	const count = 25 // more than one batch
	c := startWithOpenSlot(t)
	c.do(0, "CLUSTER", "SETSLOT", "0", "STABLE")
	for i := range count {
		for node := range 2 {
			c.doInLastDatabase(node, "SET", fmt.Sprint("{06S}", i), fmt.Sprint(node))
		}
	}
	c.expectFixToStop(fmt.Sprintf("Found %d key(s) of slot 0, database 1,", count))
}

func TestFixAsksBeforeOverwritingOwner(t *testing.T) {
	c := startWithOpenSlot(t)
	c.setLastKey(1, "importer")
	c.do(0, "CLUSTER", "SETSLOT", "0", "STABLE")
	c.expectFixToStop("Overwrite the copies that clients use?", "--cluster-replace")
	if got := c.doInLastDatabase(0, "GET", "{06S}last"); got != "source" {
		t.Fatalf("the owner has %q after a refusal", got)
	}
	c.manage("fix", c.nodes[0].Addr, "--cluster-replace")
	if got := c.doInLastDatabase(0, "GET", "{06S}last"); got != "importer" {
		t.Fatalf("the owner has %q after a confirmation", got)
	}
}

func TestFixOverwritesOnlyListedKeys(t *testing.T) {
	c := startWithOpenSlot(t)
	c.setLastKey(1, "importer")
	c.doInLastDatabase(1, "SET", "{06S}other", "importer")
	c.do(0, "CLUSTER", "SETSLOT", "0", "STABLE")
	write := func() { c.doInLastDatabase(0, "SET", "{06S}other", "written during the prompt") }
	output := c.runWithPause("fix", write, "yes\n", "--cluster-replace")
	if got := c.doInLastDatabase(0, "GET", "{06S}other"); got != "written during the prompt" {
		t.Fatalf("the owner has %q:\n%s", got, output)
	}
}

// A slot that is left importing would let the next fix move the outdated keys without being asked to.
func TestRefusedFixChangesNothing(t *testing.T) {
	c := startWithOpenSlot(t)
	c.setLastKey(1, "outdated")
	c.do(0, "CLUSTER", "SETSLOT", "0", "STABLE")
	c.do(1, "CLUSTER", "SETSLOT", "0", "STABLE")
	c.expectFixToStop("in both source node and target node", searchOwners)
	if nodes := c.do(1, "CLUSTER", "NODES"); strings.Contains(nodes, "[0-<-") {
		t.Fatalf("the slot is left importing:\n%s", nodes)
	}

	// Keep the owner's copy, as the message advises.
	owner := c.do(0, "CLUSTER", "MYID")
	c.do(1, "CLUSTER", "DELSLOTS", "0")
	c.do(1, "CLUSTER", "SETSLOT", "0", "NODE", owner)
	c.do(1, "CLUSTER", "SETSLOT", "0", "IMPORTING", owner)
	c.awaitReply(1, "cluster_state:ok", "CLUSTER", "INFO")
	c.doInLastDatabase(1, "DEL", "{06S}last")
	c.manage("fix", c.nodes[0].Addr)
	if got := c.doInLastDatabase(0, "GET", "{06S}last"); got != "source" {
		t.Fatalf("the owner has %q", got)
	}
}

// startWithReplicatedTarget starts a cluster in which a key of slot 0 has moved from node 0 to node 1, whose replica is
// node 3. The slot is still open.
func startWithReplicatedTarget(t *testing.T, bin oracle.Binary) *cluster {
	c := start(t, bin, 4, "--repl-diskless-sync-delay", "0", "--enable-debug-command", "yes")
	first := c.nodes[0].Addr
	c.manage("create", first, c.nodes[1].Addr, c.nodes[2].Addr)
	source, target := c.do(0, "CLUSTER", "MYID"), c.do(1, "CLUSTER", "MYID")
	c.manage("add-node", c.nodes[3].Addr, first, "--cluster-slave", "--cluster-master-id", target)
	for i := range c.nodes {
		c.awaitReply(i, "cluster_state:ok", "CLUSTER", "INFO")
		c.awaitReply(i, "slave "+target, "CLUSTER", "NODES")
	}
	c.do(0, "SET", "{06S}moved", "value")
	c.do(1, "CLUSTER", "SETSLOT", "0", "IMPORTING", source)
	c.do(0, "CLUSTER", "SETSLOT", "0", "MIGRATING", target)
	host, port, _ := strings.Cut(c.nodes[1].Addr, ":")
	c.do(0, "MIGRATE", host, port, "{06S}moved", "0", "60000", "AUTH", password)
	c.awaitReply(3, "db0:keys=1,", "INFO", "keyspace")
	return c
}

// In Redis, the replica that replaces the target of a migration has its keys, but does not know about the migration.
func TestFixAfterFailoverOfTarget(t *testing.T) {
	c := startWithReplicatedTarget(t, oracle.Real(t))
	first, source, successor := c.nodes[0].Addr, c.do(0, "CLUSTER", "MYID"), c.do(3, "CLUSTER", "MYID")
	c.do(3, "CLUSTER", "FAILOVER", "TAKEOVER")
	for i := range c.nodes {
		c.awaitReply(i, "slave "+successor, "CLUSTER", "NODES")
	}

	output, status := c.call(c.ours, "", "--cluster", "fix", first)
	if status != 1 || !strings.Contains(output, "IMPORTING "+source) {
		t.Fatalf("fix exits with status %d:\n%s", status, output)
	}
	c.do(3, "CLUSTER", "SETSLOT", "0", "IMPORTING", source)
	c.do(0, "CLUSTER", "SETSLOT", "0", "MIGRATING", successor)
	c.manage("fix", first)
	if got := c.do(3, "GET", "{06S}moved"); got != "value" {
		t.Errorf("the moved key is %q", got)
	}
}

// Giving up an unreachable master does not give up its replica, whatever state the replica is in.
func TestFixKeepsReplicaOfUnreachableMaster(t *testing.T) {
	c := startWithReplicatedTarget(t, oracle.Ours(t))
	c.do(3, "CONFIG", "SET", "cluster-replica-no-failover", "yes")
	c.kill(1)
	c.expectFixToKeepReplica(c.nodes[3].Addr + ", replica of")

	letIn := c.lockOut(3)
	c.expectFixToKeepReplica(c.nodes[3].Addr + ", replica of")
	letIn()

	const allPackets = "-2"
	c.do(0, "DEBUG", "DROP-CLUSTER-PACKET-FILTER", allPackets)
	c.do(3, "CLUSTER", "FAILOVER", "TAKEOVER")
	c.expectFixToKeepReplica("still lists it as a replica")
}

func TestFixKeepsReplicaOfForgottenMaster(t *testing.T) {
	c := startWithReplicatedTarget(t, oracle.Ours(t))
	master := c.do(1, "CLUSTER", "MYID")
	c.do(0, "CLUSTER", "SETSLOT", "0", "STABLE")
	c.do(3, "CONFIG", "SET", "cluster-replica-no-failover", "yes")
	c.kill(1)
	c.do(0, "CLUSTER", "FORGET", master)
	c.expectFixToKeepReplica(c.nodes[3].Addr + ", replica of " + master)
}

// expectFixToKeepReplica checks that fix stops for the given reason before it changes anything.
func (c *cluster) expectFixToKeepReplica(reason string) {
	c.Helper()
	output, status := c.call(c.ours, "yes\nyes\n", "--cluster", "fix", c.nodes[0].Addr,
		"--cluster-fix-with-unreachable-masters")
	if status != 1 || !strings.Contains(output, reason) || strings.Contains(output, "Fixing") {
		c.Fatalf("fix exits with status %d:\n%.2000s", status, output)
	}
}

// awaitReply waits until a node's reply to a command contains want.
func (c *cluster) awaitReply(node int, want string, args ...string) {
	c.Helper()
	oracle.Eventually(c.T, fmt.Sprintf("%s on node %d contains %q", args, node, want), func() bool {
		return strings.Contains(c.do(node, args...), want)
	})
}
