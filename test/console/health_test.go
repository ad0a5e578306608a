package console

import (
	"strings"
	"testing"

	"vermilion/test/grouptest"
	"vermilion/test/oracle"
)

// seesHealth waits until Overview and Topology both list a finding.
func (p *page) seesHealth(text string) {
	p.t.Helper()
	for _, view := range []string{"overview", "topology"} {
		p.goTo(view)
		p.sees(text)
	}
}

func TestHealthOfStandbys(t *testing.T) {
	t.Parallel()
	g := grouptest.Start(t, grouptest.Options{ElectionTimeout: grouptest.SteadyTimeout, Standbys: 2})
	leader := g.AwaitLeader(t)
	p := visit(t, start(t, leader.Addr))
	p.sees("Uptime")
	g.Standbys()[0].Kill(t)
	p.seesHealth("Standbys are missing: " + g.Standbys()[0].Addr)
	p.seesHealth("No memory limit is set.")
}

// Nodes that the console may not send the password to are not reported as down.
func TestNodesThatAreNotAllowed(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	for _, s := range nodes {
		s.Client(t).Must(t, "CONFIG", "SET", "requirepass", "secret")
	}
	address, _ := launchExactly(t, nodes[0].Addr)
	p := visit(t, address)
	p.fill("[name=password]", "secret\r")
	p.sees("cluster: 2 masters")
	p.seesHealth("The console may not connect to " + nodes[1].Addr)
	p.sees("--allow")
	p.sees("state unknown")
	p.lacks("not responding", "Restart")
}

// The table has the slots of each master, and a master keeps its color when its slots change.
func TestSlotRangesAndColors(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2)
	p := open(t, nodes[0], "#/topology")
	p.sees("\t0–8191")
	const colors = `[...document.querySelectorAll('.server:has(.shard)')]
		.map((el) => el.querySelector('title').textContent + el.querySelector('.shard').classList).sort().join()`
	before := p.eval(colors)
	for _, s := range []*oracle.Server{nodes[1], nodes[0]} {
		s.Client(t).Must(t, "CLUSTER", "SETSLOT", "0", "NODE", nodeID(t, nodes[1]))
	}
	p.goTo("topology")
	p.sees("\t0, 8192–16383")
	if after := p.eval(colors); after != before {
		t.Errorf("the colors were %s, and are %s", before, after)
	}
}

// Nothing on the page speaks for a node that has died.
func TestDeadNodeOfGroup(t *testing.T) {
	t.Parallel()
	g, leader := startGroup(t)
	successor := g.Others(leader)[0]
	address := start(t, leader.Addr)
	settings := visit(t, address+"#/clients")
	settings.sees("raft-log")
	if settings.eval(`String(document.querySelector('[aria-label="Disconnect raft-log"]'))`) != "null" {
		t.Error("the client that applies the Raft log can be disconnected")
	}
	settings.goTo("config")
	settings.sees(maxmemoryDescription)

	p := visit(t, address+"#/topology")
	steps := "Transfer leadership > dialog select = " + successor.Addr + " > Transfer"
	p.writeOnce(leader, "raft|transfer", steps)
	p.sees("Done: " + successor.Addr + " is the leader.")
	successor.Kill(t)
	p.sees(successor.Addr + " took over, but is no longer the leader")
	settings.choose("[aria-label=Node]", successor.Addr)
	settings.sees("Loading failed")
	settings.lacks(maxmemoryDescription)
}

// A change does not claim to last if an option overrides the file, or if there is no file.
func TestSettingsThatCannotLast(t *testing.T) {
	t.Parallel()
	options := oracle.Options{TCP: true, ConfigFile: "hz 10\n", Args: []string{"--timeout", "0"}}
	s := oracle.Start(t, oracle.Ours(t), options)
	p := open(t, s, "#/config")
	p.change("timeout", "7000\r")
	p.sees("timeout was changed. It lasts until a restart, because an option on the command line overrides the file.")
	p.change("maxclients", "77\r")
	p.sees("maxclients was changed. It lasts until a restart, unless you use “Save to file”.")

	p = open(t, serve(t), "#/users")
	p.sees("no password")
	p.createUser("ada", "secret", "+get")
	p.sees("ada was created.")
	if text := p.text(); strings.Contains(text, "Save to file") || !strings.Contains(text, "no file to save it in") {
		t.Errorf("the page offers to save, or does not say why not:\n%s", text)
	}
}
