package cluster

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/oracletest"
	"vermilion/test/oracle"
)

// shards returns the shard ID of each node listed in this node's nodes.conf.
func (n *node) shards(t *testing.T) map[string]string {
	t.Helper()
	n.c.Must(t, "CLUSTER", "SAVECONFIG")
	file, err := os.ReadFile(filepath.Join(n.dir, "nodes.conf"))
	if err != nil {
		t.Fatal(err)
	}
	ids := map[string]string{}
	for _, m := range regexp.MustCompile(`(?m)^(\w+) .*?shard-id=(\w+)`).FindAllStringSubmatch(string(file), -1) {
		ids[m[1]] = m[2]
	}
	return ids
}

// In a cluster of all supported server versions, the nodes agree on shard IDs, the IDs survive a failover, and
// forgetting a node on one member removes it from all.
func TestVersionsInOneCluster(t *testing.T) {
	t.Parallel()
	ours, redis, valkey := oracle.Ours(t), oracle.Newer(t, oracletest.Redis8), oracle.Newer(t, oracletest.Valkey9)
	masters := []*node{start(t, ours), start(t, redis), start(t, valkey), start(t, oracle.Real(t))}
	replicas := []*node{start(t, redis), start(t, ours), start(t, ours)}
	join(t, masters, replicas)
	newer := slices.Concat(masters[:3], replicas)
	agree := func(when string) {
		t.Helper()
		oracle.Eventually(t, "all agree on the shards "+when, func() bool {
			for _, n := range newer {
				ids := n.shards(t)
				for i, r := range replicas {
					id := string(masters[i].c.Must(t, "CLUSTER", "MYSHARDID").Text)
					mine := string(r.c.Must(t, "CLUSTER", "MYSHARDID").Text)
					if ids[masters[i].id] != id || ids[r.id] != id || mine != id {
						return false
					}
				}
			}
			return true
		})
	}
	agree("at the start")
	before := newer[0].shards(t)
	for _, r := range replicas {
		r.c.Must(t, "CLUSTER", "FAILOVER", "TAKEOVER")
		oracle.Eventually(t, r.Name+" is a master", func() bool { return r.nodesField(t, r, 2) == "myself,master" })
	}
	agree("after failovers")
	for id, shard := range newer[0].shards(t) {
		if shard != before[id] && id != masters[3].id {
			t.Errorf("node %s has changed from shard %s to %s", id, before[id], shard)
		}
	}
	old := masters[3]
	replicas[1].c.Must(t, "CLUSTER", "FORGET", old.id)
	for _, n := range newer {
		oracle.Eventually(t, n.Name+" forgets the node", func() bool {
			return !strings.Contains(string(n.c.Must(t, "CLUSTER", "NODES").Text), old.id)
		})
	}
}

// awaitReplica waits until a master sees its replica as ready, both on the replication link and through gossip.
func awaitReplica(t *testing.T, master *node) {
	t.Helper()
	oracle.Eventually(t, "that the replica of "+master.Name+" is ready", func() bool {
		return strings.Contains(master.c.Info(t, "slave0"), "state=online") &&
			len(master.c.Must(t, "CLUSTER", "REPLICAS", master.id).Elems) != 0
	})
}

// A replica tracks its master's slot migrations, and continues them after it is promoted.
func TestMigrationSurvivesFailover(t *testing.T) {
	t.Parallel()
	ours, valkey := oracle.Ours(t), oracle.Newer(t, oracletest.Valkey9)
	masters := []*node{start(t, ours), start(t, valkey)}
	replicas := []*node{start(t, valkey), start(t, ours)}
	join(t, masters, replicas)
	targets := []*node{masters[1], replicas[0]} // the first failover changes the master
	for i, m := range masters {
		other, slot := targets[i], []string{"100", "10000"}[i]
		awaitReplica(t, m) // otherwise the replica would miss the migration
		oracle.Eventually(t, m.Name+" knows that the target is a master", func() bool {
			return m.nodesField(t, other, 2) == "master"
		})
		m.c.Must(t, "CLUSTER", "SETSLOT", slot, "MIGRATING", other.id, "TIMEOUT", "10000")
		replicas[i].c.Must(t, "CLUSTER", "FAILOVER", "TAKEOVER")
		oracle.Eventually(t, replicas[i].Name+" goes on", func() bool {
			return strings.Contains(string(replicas[i].c.Must(t, "CLUSTER", "NODES").Text), "["+slot+"->-"+other.id+"]")
		})
	}
	// The command fails if a replica does not respond in time.
	lone := []*node{start(t, ours), start(t, ours)}
	join(t, lone[:1], lone[1:])
	awaitReplica(t, lone[0])
	lone[1].Pause(t)
	defer lone[1].Resume()
	oracle.Eventually(t, "that all threads of the replica stand still", func() bool {
		threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/stat", lone[1].PID()))
		return err == nil && !slices.ContainsFunc(threads, func(path string) bool {
			stat, err := os.ReadFile(path)
			return err == nil && !strings.Contains(string(stat), ") T ")
		})
	})
	reply, err := lone[0].c.Do("CLUSTER", "SETSLOT", "5", "STABLE", "TIMEOUT", "100")
	if err != nil || !strings.HasPrefix(string(reply.Text), "NOREPLICAS") {
		t.Errorf("without an answer of the replica: %s, %v", reply, err)
	}
}
