package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"

	"vermilion/test/oracle"
)

// fillCluster writes some keys to each node.
func fillCluster(t *testing.T, nodes []*oracle.Server) {
	t.Helper()
	for _, s := range nodes {
		c := s.Client(t)
		for i := range 500 {
			// keys of other nodes get a MOVED reply
			if _, err := c.Do("SET", fmt.Sprint("key:", i), "value"); err != nil {
				t.Fatal(err)
			}
		}
	}
}

// openSlots counts the migrating and importing slots.
func openSlots(t *testing.T, nodes []*oracle.Server) (count int) {
	t.Helper()
	for _, s := range nodes {
		count += strings.Count(string(s.Client(t).Must(t, "CLUSTER", "NODES").Text), "[")
	}
	return count
}

// nodeID returns a node's cluster ID.
func nodeID(t *testing.T, s *oracle.Server) string {
	t.Helper()
	return string(s.Client(t).Must(t, "CLUSTER", "MYID").Text)
}

// acceptPlans accepts each plan that the page shows, and closes the card when the operation is done.
func (p *page) acceptPlans() {
	p.t.Helper()
	p.await(`(() => {
		const work = document.querySelector('.operation');
		const button = (name) => [...work.querySelectorAll('button')].find((el) => el.textContent === name);
		if (button('Apply') && window.agreed !== work.innerText) {
			window.agreed = work.innerText;
			button('Apply').click();
		}
		return work.innerText.includes('Done') && button('Close');
	})()`, "el.click()")
}

// A node is added, receives slots in a rebalance that is stopped, gives them back and is removed. Then an open slot is
// fixed.
func TestClusterTopology(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	fillCluster(t, nodes)
	added := clusterNode(t)
	p := open(t, nodes[0], "#/topology")
	p.click("Add a node")
	p.fill("dialog input", nodes[1].Addr)
	p.press("dialog .primary")
	p.sees("Nothing was changed.")
	p.sees("It knows other nodes")
	if n := p.eval(`String(document.querySelectorAll('header option').length)`); n != "1" {
		t.Errorf("%s databases are offered", n)
	}
	p.click("Add a node")
	p.fill("dialog input", added.Addr)
	p.press("dialog .primary")
	p.sees(added.Addr + " joins as a master without slots")
	p.acceptPlans()
	p.sees(added.Addr + " has no slots.")

	p.click("Rebalance")
	p.sees("5,462 slots with")
	p.checkViewports("topology-plan")
	p.click("Apply")
	p.sees("slots and")
	p.click("Stop")
	p.sees("Stopped: ")
	p.click("Close")
	if open := openSlots(t, nodes); open > 0 {
		t.Errorf("%d slots are open", open)
	}

	p.click("Remove a node")
	p.choose("dialog select", added.Addr)
	p.sees("will move to the other masters first.")
	p.press("dialog .primary")
	p.acceptPlans()
	p.sees(added.Addr + "\treplica of ") // it replicates the master that took its last slot
	for _, s := range nodes {            // otherwise the next plan would be out of date
		c := s.Client(t)
		oracle.Eventually(t, "that all know the replica", func() bool {
			return strings.Contains(string(c.Must(t, "CLUSTER", "NODES").Text), " slave ")
		})
	}
	p.click("Remove a node")
	p.choose("dialog select", added.Addr)
	p.press("dialog .primary")
	p.sees(added.Addr + " leaves the cluster and is emptied")
	p.acceptPlans()

	nodes[1].Client(t).Must(t, "CLUSTER", "SETSLOT", "16383", "MIGRATING", nodeID(t, nodes[0]))
	nodes[0].Client(t).Must(t, "CLUSTER", "SETSLOT", "16383", "IMPORTING", nodeID(t, nodes[1]))
	p.sees("1 slot is open for migration.")
	p.click("Fix")
	p.sees("Nothing has been changed yet")
	p.acceptPlans()
	if open := openSlots(t, nodes); open > 0 {
		t.Errorf("%d slots are open", open)
	}
	p.click("Overview")
	p.sees("cluster: 2 masters, 0 replicas")
	p.checkViewports("overview-cluster")
}

// The target of a migration, which is also the console's configured node, dies. The page reports the failure, reassigns
// the node's slots and removes the node.
func TestClusterLosesMaster(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	fillCluster(t, nodes)
	dead := clusterNode(t)
	addToCluster(t, nodes[0], dead)
	p := open(t, dead, "#/topology")
	p.sees(dead.Addr + " has no slots.")
	p.click("Move slots")
	p.choose("dialog select[name=to]", dead.Addr)
	p.fill("dialog input", "5000")
	p.press("dialog .primary")
	p.sees("5,000 slots with")
	p.click("Apply")
	p.sees(" of 5,000 slots and 1")
	dead.Kill()
	p.sees("Failed after ")
	p.sees(dead.Addr + " is not responding")
	p.sees("cannot be served, and it has no replica")
	p.checkViewports("topology-failed")
	p.click("Close")

	p.click("Remove a node")
	p.choose("dialog select", dead.Addr)
	p.sees("Reassign them first with “Fix”.")
	p.press("dialog button")
	p.click("Fix")
	p.sees("will be reassigned, and their keys will be lost.")
	p.press("dialog .danger")
	p.sees("Nothing has been changed yet")
	p.acceptPlans() // first the open slot, then the uncovered slots
	p.sees(dead.Addr + " is not responding. Restart it, or check that redis-console can reach it")
	p.click("Remove a node")
	p.choose("dialog select", dead.Addr)
	p.press("dialog .primary")
	p.sees("Run CLUSTER FORGET on")
	p.press("dialog .danger")
	p.sees("was removed from the cluster")
	for _, s := range nodes {
		c := s.Client(t)
		if got := string(c.Must(t, "CLUSTER", "NODES").Text); strings.Contains(got, dead.Addr) || strings.Contains(got, "[") {
			t.Errorf("%s sees\n%s", s.Addr, got)
		}
		oracle.Eventually(t, "that the cluster serves all slots", func() bool {
			return strings.Contains(string(c.Must(t, "CLUSTER", "INFO").Text), "cluster_state:ok")
		})
	}
}

// A migration to a frozen node blocks, and a node with an unreachable bus port never joins. The user can stop both
// operations and fix the open slot afterwards.
func TestClusterUnresponsiveNode(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	p := open(t, nodes[0], "#/topology")
	p.click("Move slots")
	p.choose("dialog select[name=to]", nodes[1].Addr)
	p.fill("dialog input", "8000")
	p.press("dialog .primary")
	p.click("Apply")
	p.sees(" of 8,000 slots and")
	halt(t, nodes[1])
	p.click("Stop")
	p.sees("Stopping after the current slot.")
	p.click("Force stop")
	p.sees("Stopped")
	p.click("Close")
	nodes[1].Resume()
	p.sees("1 slot is open for migration.")
	p.await(`!document.body.innerText.includes('not responding') && document.body`, "")
	p.click("Fix")
	p.acceptPlans()
	if open := openSlots(t, nodes); open > 0 {
		t.Errorf("%d slots are open", open)
	}

	p.click("Add a node")
	p.fill("dialog input", clusterNode(t, "--cluster-announce-bus-port", "1").Addr)
	p.press("dialog .primary")
	p.click("Apply")
	p.sees("In progress.")
	p.click("Stop")
	p.sees("Stopped in the middle of the plan.")
}

// A migration continues when its user leaves. Other users see it and cannot start a second job. Shutting the console
// down stops the job between two slots.
func TestClusterJobIsShared(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	fillCluster(t, nodes)
	address, stop := launch(t, nodes[0].Addr)
	first, second := visit(t, address+"#/topology"), visit(t, address+"#/topology")
	second.sees("have no replica") // the buttons are now enabled
	first.click("Move slots")
	first.choose("dialog select[name=to]", nodes[1].Addr)
	first.fill("dialog input", "8000")
	first.press("dialog .primary")
	first.click("Apply")
	first.do("leave", chromedp.Navigate("about:blank"))

	second.allowed = []string{"409 (Conflict)", "ERR_CONNECTION_REFUSED"}
	body := `{"action":"fix"}`
	if status, response := login(t, address, "", "").send("api/cluster", body); status != http.StatusConflict {
		t.Errorf("a second job started during a migration: %s", response)
	}
	second.sees(" of 8,000 slots and 1")
	stop()
	second.sees("Cannot connect to redis-console.")
	second.sees("Moved slots stay moved.")
	second.checkViewports("topology-console-gone")
	if open := openSlots(t, nodes); open > 0 {
		t.Errorf("%d slots are open after the end of the console", open)
	}
}

// A node joins as a replica and is promoted. When it dies, the old master is promoted again.
func TestClusterFailover(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 3)
	added := clusterNode(t)
	p := open(t, nodes[0], "#/topology")
	p.click("Add a node")
	p.fill("dialog input", added.Addr)
	p.choose("dialog select", nodeID(t, nodes[1]))
	p.press("dialog .primary")
	p.sees(added.Addr + " joins as a replica of " + nodes[1].Addr)
	p.acceptPlans()
	p.sees("up to date")
	p.checkViewports("topology-cluster")
	p.click("Fail over")
	p.sees(added.Addr + " takes over its 5,461 slots")
	p.press("dialog .primary")
	p.sees("Done: " + added.Addr + " is the master.")
	p.click("Close")
	p.sees("up to date")

	added.Kill()
	p.sees("Restart it, or promote a replica")
	p.click("Remove a node")
	p.choose("dialog select", added.Addr)
	p.sees("Promote one first")
	p.press("dialog button")
	p.click("Fail over")
	p.sees("Writes that were not yet replicated are lost.")
	p.press("dialog .primary")
	p.sees("Done: " + nodes[1].Addr + " is the master.")
}

// A console on a replica offers the same operations, and names the slots of a shard that is down with its replica.
func TestClusterSeenFromAReplica(t *testing.T) {
	t.Parallel()
	nodes, own, other := cluster(t, 2), clusterNode(t), clusterNode(t)
	for i, replica := range []*oracle.Server{own, other} {
		addToCluster(t, nodes[i], replica)
		replica.Client(t).AwaitAccepted(t, "Unknown node", "CLUSTER", "REPLICATE", nodeID(t, nodes[i]))
	}
	oracle.AwaitPart(t, own.Client(t), "slave "+nodeID(t, nodes[1]), "CLUSTER", "NODES")
	p := open(t, own, "#/topology")
	p.sees("Add a node")
	other.Kill()
	nodes[1].Kill()
	p.sees("8,192 slots cannot be served")
}

// A plan can be accepted only with its ID, and fails if the cluster has changed since it was made.
func TestOutdatedPlan(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	v := login(t, start(t, nodes[0].Addr), "", "")
	v.send("api/cluster", fmt.Sprintf(`{"action":"reshard","from":[%q],"to":%q,"slots":10}`, nodeID(t, nodes[0]), nodeID(t, nodes[1])))
	v.awaitJobState(t, `"phase":"review"`)
	if status, response := v.send("api/cluster", `{"action":"accept","plan":"another"}`); status != http.StatusConflict {
		t.Errorf("a plan that was not shown is accepted: %s", response)
	}
	for _, s := range []*oracle.Server{nodes[1], nodes[0]} {
		s.Client(t).Must(t, "CLUSTER", "SETSLOT", "5", "NODE", nodeID(t, nodes[1]))
	}
	v.accept(t)
	v.awaitJobState(t, `"phase":"failed"`)
	if _, state := v.send("api/cluster", "{}"); !strings.Contains(state, "has changed since the plan was made") {
		t.Errorf("the reason is missing: %s", state)
	}
	if open := openSlots(t, nodes); open > 0 {
		t.Errorf("%d slots are open", open)
	}
}

// accept waits for a plan and accepts it.
func (v apiClient) accept(t *testing.T) {
	t.Helper()
	v.awaitJobState(t, `"phase":"review"`)
	_, state := v.send("api/cluster", "{}")
	_, rest, _ := strings.Cut(state, `"plan":"`)
	plan, _, _ := strings.Cut(rest, `"`)
	if status, response := v.send("api/cluster", `{"action":"accept","plan":"`+plan+`"}`); status != http.StatusOK {
		t.Errorf("accept: %s", response)
	}
}

// awaitJobState waits until the state of the cluster job contains the given text.
func (v apiClient) awaitJobState(t *testing.T, state string) {
	t.Helper()
	oracle.Eventually(t, state, func() bool {
		_, now := v.send("api/cluster", "{}")
		return strings.Contains(now, state)
	})
}
