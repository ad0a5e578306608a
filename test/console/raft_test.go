package console

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// startGroup starts a Raft group of three nodes. Its election timeout is long, so that a busy machine rarely causes an
// election.
func startGroup(t *testing.T, args ...string) (g *grouptest.Group, leader *grouptest.Node) {
	t.Helper()
	args = append([]string{"--latency-monitor-threshold", "60000"}, args...) // it also has slow commits
	g = grouptest.Start(t, grouptest.Options{ElectionTimeout: grouptest.SteadyTimeout, Args: args})
	g.Must(t, "SET", "greeting", "hello")
	return g, g.AwaitLeader(t)
}

// seesNode waits for a row in the table of nodes.
func (p *page) seesNode(n *grouptest.Node, role, state string) {
	p.t.Helper()
	p.sees(n.Addr + "\t" + role + "\t" + state)
}

// The console is started with a follower. That node dies, then the group loses its quorum, and then it recovers.
func TestRaftFailures(t *testing.T) {
	t.Parallel()
	g, leader := startGroup(t)
	followers := g.Others(leader)
	p := visit(t, start(t, followers[0].Addr)+"#/topology")
	p.sees("Healthy")
	p.sees("tolerates 1 failure")
	p.sees("Raft group " + grouptest.Name)
	p.sees("\tleader\tonline")
	p.sees("\tfollower\tonline\t0 entries")
	p.checkViewports("raft")

	followers[0].Kill(t)
	g.Must(t, "SET", "greeting", "hello again")
	p.seesNode(followers[0], "voter", "not responding")
	p.sees("missing: " + followers[0].Addr)
	p.sees("tolerates no failure")
	p.checkViewports("raft-dead-node")

	followers[1].Kill(t)
	p.sees("Restart or reconnect at least 1 voter.")
	p.sees("No majority of the voters is reachable")
	if enabled := p.eval(`document.querySelector('.tools :enabled')?.textContent ?? ''`); enabled != "" {
		t.Errorf("%q is offered without a leader", enabled)
	}
	p.checkViewports("raft-no-quorum")
	p.click("Overview")
	p.sees("The group has no leader")
	p.click("Keys")
	p.sees("has no leader, so its data is unavailable")
	p.sees("Loading failed")

	followers[0].Start(t)
	p.click("Overview")
	p.sees("One more failure stops the group.")
	p.click("Keys")
	p.click("greeting")
	p.sees("hello again")
}

// A new leader does not know how much of the log its dead predecessor has.
func TestRaftLagOfDeadLeader(t *testing.T) {
	t.Parallel()
	g, leader := startGroup(t)
	leader.Kill(t)
	successor := g.AwaitLeader(t)
	p := visit(t, start(t, successor.Addr)+"#/topology")
	p.sees("\tleader\tonline")
	p.seesNode(leader, "voter", "not responding\tunknown")
	c := successor.Client(t)
	oracle.Eventually(t, "that no lag is reported", func() bool { return c.Info(t, "raft_max_follower_lag") == "0" })
}

func TestRaftSlowCommit(t *testing.T) {
	t.Parallel()
	g, leader := startGroup(t, "--latency-monitor-threshold", "1")
	p := visit(t, start(t, leader.Addr)+"#/topology")
	p.sees("Commit p99")
	p.await(`/\tfollower\t.*s\t[\d.]+ .?s$/m.test(document.body.innerText)`, "")
	g.Must(t, "SET", "large", strings.Repeat("x", 8<<20))
	p.sees("for their commit")
}

func TestRaftChanges(t *testing.T) {
	t.Parallel()
	g, leader := startGroup(t)
	successor := g.Others(leader)[1]
	p := visit(t, start(t, leader.Addr)+"#/topology")
	p.click("Transfer leadership")
	p.choose("dialog select", successor.Addr)
	p.press("dialog .primary")
	p.sees("Done: " + successor.Addr + " is the leader.")
	p.seesNode(successor, "leader", "online")

	added := g.Prepare(t)
	p.click("Add a node")
	p.fill("dialog input", added.Entry+"\r")
	p.sees("Waiting for the node to connect.")
	p.seesNode(added, "new node", "not connected")
	added.Start(t)
	p.sees("Done: " + added.Addr + " is a voter.")
	p.sees("4 of 4")

	p.click("Remove a node")
	p.choose("dialog select", successor.Addr)
	p.sees(successor.Addr + " transfers the leadership")
	p.sees("The group then has 3 voters and tolerates 1 failure.")
	p.checkViewports("raft-remove")
	p.press("dialog .danger")
	p.sees("Done: " + successor.Addr + " has left the group")
	p.sees("3 of 3")
	successor.Kill(t)
	g.Nodes = g.Others(successor)
	g.AwaitHealthy(t)

	p.click("Add a node")
	p.fill("dialog input", added.Entry+"\r")
	p.sees("belongs to the group already")

	p.press(".read-only input")
	p.await(`document.querySelector('.tools:empty')`, "")
	p.sees("Healthy")
}

// A standby is added, is no voter, and is lost.
func TestRaftStandby(t *testing.T) {
	t.Parallel()
	g, leader := startGroup(t)
	standby := g.Prepare(t)
	p := visit(t, start(t, leader.Addr)+"#/topology")
	p.click("Add a node")
	p.press("dialog [name=standby]")
	p.fill("dialog input", standby.Entry+"\r")
	p.seesNode(standby, "new standby", "not connected")
	p.sees("No standby has the recent writes.")
	standby.Start(t)
	p.sees("Done: " + standby.Addr + " is a standby.")
	p.seesNode(standby, "standby", "online")
	p.await(`/Standby lag\s+\d+ s/i.test(document.body.innerText)`, "")
	p.sees("3 of 3")
	p.sees("Healthy")
	p.checkViewports("raft-standby")

	standby.Kill(t)
	p.sees("Standbys are missing: " + standby.Addr)
	p.sees("tolerates 1 failure")
	standby.Start(t)
	p.seesNode(standby, "standby", "online")
	p.click("Transfer leadership")
	p.await(`document.querySelector('dialog select')`, "")
	if offered := p.eval(`document.querySelector('dialog select').innerText`); strings.Contains(offered, standby.Addr) {
		t.Errorf("the leadership is offered to a standby: %q", offered)
	}
}

// expect sends a request and checks that the response contains a text.
func (v apiClient) expect(path, body, want string) {
	v.t.Helper()
	if status, response := v.send(path, body); !strings.Contains(response, want) {
		v.t.Errorf("%s %s: %d %s, want %s", path, body, status, response, want)
	}
}

// Requests reach the leader after a transfer and after a crash, and users can log in while the configured node is down.
func TestRaftFollowsLeader(t *testing.T) {
	t.Parallel()
	g, leader := startGroup(t)
	configured := g.Others(leader)[0]
	address := start(t, configured.Addr)
	v := login(t, address, "", "")
	const increment = `{"commands":[["INCR","n"]]}`
	v.expect("api/command", increment, `[1]`)
	v.expect("api/line", `{"id":"a","line":"GET greeting"}`, leader.Addr)

	leader.Client(t).AwaitAccepted(t, "not ready", "RAFT", "TRANSFER", configured.Addr)
	v.expect("api/command", increment, `[2]`)
	v.expect("api/line", `{"id":"a","line":"INCR n"}`, "The command was not run")
	v.expect("api/line", `{"id":"a","line":"INCR n"}`, "(integer) 3")

	configured.Kill(t)
	g.AwaitLeader(t)
	v.expect("api/command", increment, `[4]`)
	login(t, address, "", "").expect("api/command", increment, `[5]`)
}

// awaitGroupUser waits until all nodes have a user.
func awaitGroupUser(t *testing.T, g *grouptest.Group, name string) {
	t.Helper()
	for _, n := range g.Nodes {
		c := n.Client(t)
		oracle.Eventually(t, "the user on "+n.Addr, func() bool { return userLine(t, c, name) != "" })
	}
}

func TestRaftSecurity(t *testing.T) {
	t.Parallel()
	g, leader := startGroup(t)
	g.Must(t, "ACL", "SETUSER", "reader", "on", ">pass", "~*", "+@read", "+@connection", "+multi", "+discard", "+info")
	g.Must(t, "ACL", "SETUSER", "mover", "on", ">pass", "+@connection", "+raft|status", "+raft|transfer")
	awaitGroupUser(t, g, "mover")
	follower := g.Others(leader)[0]
	address := start(t, follower.Addr)
	const probe = `{"commands":["RAFT STATUS","RAFT TRANSFER","RAFT ADD","RAFT REMOVE"]}`
	reader := login(t, address, "reader", "pass")
	reader.expect("api/session", probe, `"may":[false,false,false,false]`)
	reader.expect("api/command", `{"commands":[["GET","greeting"]]}`, `["hello"]`)
	login(t, address, "mover", "pass").expect("api/session", probe, `"may":[true,true,false,false]`)

	readOnly := login(t, start(t, follower.Addr+"?readonly"), "", "")
	readOnly.expect("api/session", probe, `"may":[true,false,false,false]`)
	readOnly.expect("api/command", `{"commands":[["RAFT","TRANSFER"]]}`, "read-only mode")

	// As Sentinels, the nodes would be contacted without a login, and so as the default user.
	sentinelURI := "sentinel://" + leader.Addr + "/" + grouptest.Name
	login(t, start(t, sentinelURI), "reader", "pass").expect("api/command", write, "NOPERM")

	// RAFT ADD alone does not make the console connect to an address.
	stranger := serve(t)
	g.Must(t, "RAFT", "ADD", stranger.Addr+"@1")
	body := fmt.Sprintf(`{"node":%q,"commands":[["PING"]]}`, stranger.Addr)
	if status, response := login(t, address, "", "").send("api/command", body); status != http.StatusBadRequest {
		t.Errorf("a request for an address without a member: %d %s", status, response)
	}
}

// The nodes of a group and an ordinary replica of its leader are shown together.
func TestRaftWithReplica(t *testing.T) {
	t.Parallel()
	g, leader := startGroup(t, "--repl-diskless-sync-delay", "0")
	args := []string{"--replicaof", "127.0.0.1 " + leader.Port}
	replica := startKillable(t, oracle.Ours(t), oracle.Options{TCP: true, Args: args})
	p := visit(t, start(t, g.Others(leader)[0].Addr)+"#/topology")
	p.sees(replica.Addr)
	p.sees("Healthy")
	p.click("Clients")
	p.sees("All 4 nodes")
	p.click("Configuration")
	p.await(`document.querySelector('[aria-label=Node] :checked')?.text === 'Current leader'`, "")
}

// A hidden diagram has no width. Drawing it would make the browser log errors, which fail the test.
func TestHiddenDiagram(t *testing.T) {
	t.Parallel()
	_, leader := startGroup(t)
	p := visit(t, start(t, leader.Addr)+"#/topology")
	p.await(`document.querySelector('svg.diagram')`, "")
	p.eval(`(async () => {
		const card = document.querySelector('.card.map');
		card.style.display = 'none';
		for (let i = 0; i < 3; i++) await new Promise(requestAnimationFrame);
		card.style.display = '';
		return '';
	})()`)
	p.await(`document.querySelector('svg.diagram').clientWidth > 0`, "")
}

// A user who may run neither RAFT STATUS nor INFO reaches the leader, also if the console was started with it.
func TestReaderFollowsLeader(t *testing.T) {
	t.Parallel()
	g, leader := startGroup(t)
	g.Must(t, "ACL", "SETUSER", "reader", "on", ">pass", "~*", "+@read")
	awaitGroupUser(t, g, "reader")
	follower := g.Others(leader)[0]
	p := visit(t, start(t, follower.Addr)+"#/keys")
	p.press(`[aria-label="Log out"]`)
	p.fill("[name=user]", "reader")
	p.fill("[name=password]", "pass\r")
	p.sees("user reader")
	p.click("greeting")
	p.sees("hello")

	const get = `{"commands":[["GET","greeting"]]}`
	viaFollower := login(t, start(t, follower.Addr), "reader", "pass")
	address := start(t, leader.Addr)
	viaLeader := login(t, address, "reader", "pass")
	viaFollower.expect("api/command", get, `["hello"]`)
	leader.Client(t).AwaitAccepted(t, "not ready", "RAFT", "TRANSFER", follower.Addr)
	viaFollower.expect("api/command", get, `["hello"]`)
	oracle.Eventually(t, "that the session ends", func() bool {
		status, _ := viaLeader.send("api/command", get)
		return status == http.StatusUnauthorized
	})
	login(t, address, "reader", "pass").expect("api/command", get, `["hello"]`)
}
