package cluster

import (
	"slices"
	"strings"
	"testing"

	"vermilion/test/oracle"
)

// A master with a replica ends an import only under an epoch that a majority knows, unless the operator forces one.
func TestSetSlotNeedsMajority(t *testing.T) {
	t.Parallel()
	ours := oracle.Ours(t)
	target, source, replica := start(t, ours), start(t, ours), start(t, ours)
	join(t, []*node{target, source}, []*node{replica})
	awaitReplica(t, target)
	outrankTarget := func() {
		oracle.Eventually(t, "the source knows the target's epoch", func() bool {
			return source.nodesField(t, target, 6) == target.nodesField(t, target, 6)
		})
		source.run(t, "CLUSTER BUMPEPOCH")
		oracle.Eventually(t, "the target knows the source's epoch", func() bool {
			return target.nodesField(t, source, 6) == source.nodesField(t, source, 6)
		})
	}

	target.run(t, "CLUSTER SETSLOT 16000 IMPORTING "+source.id)
	outrankTarget()
	target.c.Must(t, "CLUSTER", "SETSLOT", "16000", "NODE", target.id)
	oracle.Eventually(t, "the replica knows the new owner", func() bool {
		return slices.Contains(strings.Fields(string(replica.c.Must(t, "CLUSTER", "NODES").Text)), "16000")
	})

	target.run(t, "CLUSTER SETSLOT 16001 IMPORTING "+source.id)
	outrankTarget()
	source.kill(t)
	reply, err := target.c.Do("CLUSTER", "SETSLOT", "16001", "NODE", target.id)
	if err != nil || !strings.Contains(string(reply.Text), "CLUSTER BUMPEPOCH") {
		t.Fatalf("without a majority, the reply is %v, %v", reply, err)
	}
	target.run(t, "CLUSTER BUMPEPOCH|CLUSTER SETSLOT 16001 NODE "+target.id)
}

// A replica that synchronizes during a key-by-key import keeps the imported keys when it is promoted.
func TestReplicaJoinsDuringImport(t *testing.T) {
	t.Parallel()
	ours := oracle.Ours(t)
	target, source, replica := start(t, ours), start(t, ours), start(t, ours)
	join(t, []*node{target, source}, []*node{replica})
	replica.kill(t)
	oracle.Eventually(t, "the replica is gone", func() bool { return target.c.Info(t, "connected_slaves") == "0" })
	target.run(t, "CLUSTER SETSLOT 15495 IMPORTING "+source.id+"|ASKING|SET a 1")
	replica.launch(t, ours)
	oracle.Eventually(t, "the replica knows of the import", func() bool {
		reply, _ := replica.c.Do("CLUSTER", "NODES") // may be refused while the replica loads
		return strings.Contains(string(reply.Text), "[15495-<-")
	})
	replica.run(t, "CLUSTER FAILOVER TAKEOVER")
	if n := replica.c.Must(t, "CLUSTER", "GETKEYSINSLOT", "15495", "1").Elems; len(n) != 1 {
		t.Error("the imported key is gone")
	}
}

// The owner of a slot claims it in every ping. No ping is processed between the commands of a transaction or a script.
func TestBusWaitsForTransaction(t *testing.T) {
	t.Parallel()
	ours := oracle.Ours(t)
	taker, owner := start(t, ours), start(t, ours)
	join(t, []*node{taker, owner}, nil)
	owner.run(t, "CONFIG SET cluster-ping-interval 10")
	taker.run(t, "CONFIG SET busy-reply-threshold 600000") // a node that replies BUSY also answers pings
	const spin = "local start = os.clock() while os.clock() - start < 1 do end "

	taker.run(t, "MULTI|CLUSTER DELSLOTS 16000")
	taker.c.Must(t, "EVAL", spin, "0")
	taker.run(t, "CLUSTER ADDSLOTS 16000")
	if reply := taker.c.Must(t, "EXEC").Elems[2]; string(reply.Text) != "OK" {
		t.Errorf("in a transaction, ADDSLOTS replies %v", reply)
	}

	reply, err := taker.c.Do("EVAL",
		"redis.call('CLUSTER', 'DELSLOTS', 16001) "+spin+"return redis.call('CLUSTER', 'ADDSLOTS', 16001)", "0")
	if err != nil || string(reply.Text) != "OK" {
		t.Errorf("in a script, ADDSLOTS replies %v, %v", reply, err)
	}
}
