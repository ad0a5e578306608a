package rollback

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
	"vermilion/test/deploytest"
	"vermilion/test/oracle"
)

// A writer adds numbers to a set on any node that accepts them, and remembers those that both replicas have confirmed.
type writer struct {
	next int

	mu        sync.Mutex
	confirmed []string
}

const writerKey = deploytest.HashTag + "numbers"

func (w *writer) run(ctx context.Context, shard deploytest.Shard) {
	for i := 0; ctx.Err() == nil; time.Sleep(5 * time.Millisecond) {
		if !w.writeTo(shard[i%len(shard)]) {
			i++
		}
	}
}

func (w *writer) writeTo(n *deploytest.Node) (confirmed bool) {
	c, err := n.Dial()
	if err != nil {
		return false
	}
	defer c.Close()
	w.next++
	number := fmt.Sprint(w.next)
	if reply, err := c.Do("SADD", writerKey, number); err != nil || reply.IsError() {
		return false
	}
	if reply, err := c.Do("WAIT", "2", "200"); err != nil || reply.String() != ":2" {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.confirmed = append(w.confirmed, number)
	return true
}

func (w *writer) numbers() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.confirmed)
}

func (w *writer) awaitProgress(t *testing.T) {
	t.Helper()
	before := len(w.numbers())
	oracle.Eventually(t, "writes resume", func() bool { return len(w.numbers()) > before+20 })
}

// A restarter kills and restarts the nodes of a shard.
type restarter struct {
	t       *testing.T
	rng     *rand.Rand
	shard   deploytest.Shard
	cluster []deploytest.Shard // nil under Sentinel
	// awaitMonitors waits until the Sentinels or the other masters have seen that the shard is healthy.
	awaitMonitors func(master *deploytest.Node)
	oldFiles      map[*deploytest.Node]string // a directory with an early copy of each node's files
	writer        writer
}

func TestRandomRestarts(t *testing.T) {
	t.Parallel()
	for i, config := range []string{"appendonly no", "appendonly yes"} {
		t.Run("sentinel, "+config, func(t *testing.T) {
			t.Parallel()
			shard := deploytest.StartShard(t, 2, config)
			sentinels := shard.StartSentinels(t, oracle.Ours(t))
			r := &restarter{t: t, shard: shard}
			r.awaitMonitors = func(master *deploytest.Node) { shard.AwaitSentinels(t, sentinels, master) }
			r.run(uint64(i))
		})
		t.Run("cluster, "+config, func(t *testing.T) {
			t.Parallel()
			cluster := deploytest.StartCluster(t, 2, config)
			r := &restarter{t: t, shard: cluster[0], cluster: cluster}
			r.awaitMonitors = func(master *deploytest.Node) { deploytest.AwaitGossip(t, cluster, master) }
			r.run(uint64(2 + i))
		})
	}
}

func (r *restarter) run(stream uint64) {
	t := r.t
	r.rng = rand.New(rand.NewPCG(campaign.Seed(t), stream))
	var writing sync.WaitGroup
	writing.Go(func() { r.writer.run(t.Context(), r.shard) })
	t.Cleanup(writing.Wait)
	r.writer.awaitProgress(t)
	r.copyFiles()
	for range max(4, campaign.Size(t, 20)) {
		r.writer.awaitProgress(t)
		master := r.shard.AwaitMaster(t)
		r.awaitMonitors(master)
		victim := master
		if r.rng.IntN(2) == 0 {
			victim = r.shard[r.rng.IntN(len(r.shard))]
		}
		r.restart(victim, victim == master)
		r.writer.awaitProgress(t)
		r.verify()
	}
}

func (r *restarter) copyFiles() {
	r.oldFiles = map[*deploytest.Node]string{}
	for _, n := range r.shard {
		awaitAOF(r.t, n)
		wantReply(r.t, n, "SAVE", "OK")
		dir := r.t.TempDir()
		check(r.t, os.Link(filepath.Join(n.Dir, "dump.rdb"), filepath.Join(dir, "dump.rdb")))
		for _, aof := range files(r.t, n, "appendonlydir") {
			check(r.t, os.CopyFS(filepath.Join(dir, "appendonlydir"), os.DirFS(aof)))
		}
		r.oldFiles[n] = dir
	}
}

func (r *restarter) restart(n *deploytest.Node, isMaster bool) {
	t := r.t
	disk := []string{"intact", "stale", "without data", "empty"}[r.rng.IntN(4)]
	late := r.rng.IntN(3) == 0
	t.Logf("restarting %s; master: %t, disk: %s, late: %t", n.Addr, isMaster, disk, late)
	id, _ := n.Do("CLUSTER", "MYID")
	n.Kill(t)
	switch disk {
	case "stale":
		remove(t, n, "dump.rdb", "appendonlydir")
		check(t, os.CopyFS(n.Dir, os.DirFS(r.oldFiles[n])))
	case "without data":
		remove(t, n, "dump.rdb", "appendonlydir")
	case "empty":
		remove(t, n, "*")
	}
	if late {
		time.Sleep(time.Duration(1000+r.rng.IntN(3000)) * time.Millisecond) // before, during or after the failover
	}
	n.Start(t)
	if disk == "empty" && r.cluster != nil {
		r.rejoin(n, string(id.Text))
	}
}

// rejoin does what an operator does for a cluster node that has lost its identity.
func (r *restarter) rejoin(n *deploytest.Node, oldID string) {
	others := slices.DeleteFunc(slices.Clone(r.shard), func(other *deploytest.Node) bool { return other == n })
	master := others.AwaitMaster(r.t)
	for _, other := range slices.Concat(others, r.cluster[1], r.cluster[2]) {
		other.Do("CLUSTER", "FORGET", oldID) // fails if the node has already learned it by gossip
	}
	n.JoinAsReplica(r.t, master)
}

func (r *restarter) verify() {
	confirmed := r.writer.numbers()
	var reply oracle.Reply
	oracle.Eventually(r.t, "the master replies", func() bool {
		var err error // Sentinel closes connections when it reconfigures a server
		reply, err = r.shard.AwaitMaster(r.t).Do(append([]string{"SMISMEMBER", writerKey}, confirmed...)...)
		return err == nil && !reply.IsError()
	})
	if lost := strings.Count(string(reply.Raw), ":0"); lost > 0 {
		r.t.Fatalf("%d of %d confirmed writes are lost", lost, len(confirmed))
	}
}
