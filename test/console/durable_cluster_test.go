package console

import (
	"fmt"
	"testing"

	"vermilion/test/grouptest"
)

// startDurableCluster starts two shards. The key "b" is in the first shard, and "a" in the second.
func startDurableCluster(t *testing.T) *grouptest.Cluster {
	t.Helper()
	c := grouptest.StartCluster(t, 2, grouptest.Options{ElectionTimeout: grouptest.SteadyTimeout})
	c.Must(t, "b", "SET", "b", "first shard")
	c.Must(t, "a", "SET", "a", "second shard")
	return c
}

// seesShard waits for a row in the table of shards.
func (p *page) seesShard(g *grouptest.Group, slots string) {
	p.t.Helper()
	p.sees(g.Name() + "\tactive\t" + g.AwaitLeader(p.t).Addr + "\t3 of 3\t" + slots)
}

// The console is started with a follower. All views cover both shards, and then one shard dies.
func TestDurableClusterViews(t *testing.T) {
	t.Parallel()
	c := startDurableCluster(t)
	first, second := c.Shards[0], c.Shards[1]
	address := start(t, first.Others(first.AwaitLeader(t))[0].Addr)
	checkRedirections(t, login(t, address, "", ""), second)

	p := visit(t, address)
	p.sees("durable cluster shop: 2 shards")
	p.sees("Healthy")
	p.click("Clients")
	p.sees("All 6 nodes")
	p.click("Keys")
	p.click("a")
	p.sees("second shard")
	p.click("b")
	p.sees("first shard")

	p.click("Topology")
	p.sees("Healthy")
	p.seesShard(first, "8,192\t1")
	p.seesShard(second, "8,192\t1")
	p.sees("s2 · leader · 1 key")
	p.sees("Remove a shard")
	const want = "Rebalance,Move slots,Add a shard,Remove a shard"
	if got := p.eval(`[...document.querySelectorAll('.tools button')].map((b) => b.textContent).join()`); got != want {
		t.Errorf("the operations are %s, want %s", got, want)
	}
	p.checkViewports("durable-cluster")

	source, target := first.AwaitLeader(t), second.AwaitLeader(t)
	id := string(second.Must(t, "CLUSTER", "MYID").Text)
	halt(t, target.Process) // keeps the move from finishing
	first.Must(t, "CLUSTER", "MIGRATESLOTS", "SLOTSRANGE", "100", "199", "NODE", id)
	p.sees("100-199")
	p.sees(source.Addr + "\t" + target.Addr)
	for _, n := range second.Nodes {
		n.Kill(t)
	}
	p.sees("Shard s2 is not responding.")
	p.sees("Shard s1: The shard 's2' is down or cut off")
	p.sees("s2\tdown\tnone\t0 of 3\t8,192")
	p.checkViewports("durable-cluster-shard-down")
}

// checkRedirections checks that requests and the command line reach another shard, in the right database.
func checkRedirections(t *testing.T, v apiClient, other *grouptest.Group) {
	t.Helper()
	v.expect("api/command", `{"db":1,"commands":[["INCR","a"]]}`, `[1]`)
	v.expect("api/line", `{"id":"a","db":1,"line":"INCR a"}`, "Redirected to "+other.AwaitLeader(t).Addr)
	for n := range 2 {
		v.expect("api/line", `{"id":"a","line":"INCR a"}`, fmt.Sprint("(integer) ", 3+n))
	}
	v.expect("api/line", `{"id":"a","line":"DEL a"}`, "(integer) 1")
}

// A shard is added, receives slots, gives them back and is removed. Then the configured shard gives all its slots away.
func TestDurableClusterChanges(t *testing.T) {
	t.Parallel()
	c := startDurableCluster(t)
	added := c.NewGroup(t)
	for _, n := range added.Nodes {
		n.Start(t)
	}
	added.AwaitLeader(t)
	p := visit(t, start(t, c.Shards[0].Nodes[0].Addr)+"#/topology")
	p.click("Add a shard")
	p.fill("dialog input", added.Nodes[0].Addr+"\r")
	p.sees("joins with its group")
	p.acceptPlans()
	p.sees("Shard s3 has no slots.")
	p.click("Rebalance")
	p.sees("5,462 slots with")
	p.acceptPlans()
	p.seesShard(added, "5,462")

	for _, step := range []struct{ plan, result string }{
		{"5,462 slots with", "Shard s3 has no slots."}, {"leaves the cluster", "Healthy"},
	} {
		p.click("Remove a shard")
		p.choose("dialog select", added.AwaitLeader(t).Addr)
		p.press("dialog .primary")
		p.sees(step.plan)
		p.acceptPlans()
		p.sees(step.result)
	}
	if state := added.AwaitLeader(t).Info("raft_shard_state"); state != "left" {
		t.Errorf("the removed shard is in the state %q", state)
	}

	p.click("Move slots")
	p.choose("dialog [name=to]", c.Shards[1].AwaitLeader(t).Addr)
	p.fill("dialog input", c.Shards[0].AwaitLeader(t).Info("raft_slots")+"\r")
	p.sees("will be moved")
	p.acceptPlans()
	p.seesShard(c.Shards[1], "16,384\t2")
	p.click("Keys")
	p.click("b")
	p.sees("first shard")
}
