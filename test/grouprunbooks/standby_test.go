package grouprunbooks

import (
	"fmt"
	"strconv"
	"time"

	"vermilion/test/world"
)

// standbyRunbooks are for a group with the machines a, b and c in one region, and x, y and z in another.
var standbyRunbooks = []runbook{{
	name:     "add a standby site",
	sections: []string{recovery + "Set up a standby site"},
	scene: func(s *site) {
		healthyGroup(s)
		s.placeRegions()
		s.announce("xyz")
	},
	steps: steps(
		onAll("xyz", "start", inOrder(asNodeOf("orders", "abc", standbyNodes), (*machine).start)),
		command("RAFT ADD x:6379 STANDBY", leader("abc")),
		command("RAFT ADD y:6379 STANDBY", leader("abc")),
		command("RAFT ADD z:6379 STANDBY", leader("abc")),
		wait("the standbys are ready", hasStandbys("abc", "xyz")),
	),
	wrong:  []target{follower("abc"), node("x")},
	groups: []string{"abc"},
	goal:   hasStandbys("abc", "xyz"),
}, {
	name:        "drill",
	sections:    []string{recovery + "Run a drill"},
	scene:       twoRegions,
	steps:       steps(recoverCopyOf("x"), writeToCopy("w")),
	beginsAgain: true,
	wrong:       []target{node("x"), node("a")},
	groups:      []string{"abc", "w"},
	goal:        allOf(hasStandbys("abc", "xyz"), copyIsSeparate("abcxyz", "w")),
}, {
	name:     "switch",
	sections: []string{recovery + "Switch to the other site"},
	scene:    twoRegions,
	steps:    steps(command("RAFT SWITCH x:6379", leader("abcxyz")), loseDisk("b")),
	wrong:    []target{node("a"), node("b"), node("x")},
	groups:   []string{"xyz"},
	goal:     hasStandbys("xyz", "abc"),
}, {
	name:     "lost site",
	sections: []string{recovery + "The main site is lost"},
	scene:    loseMainSite,
	steps: steps(
		keepAway("abc").withWarning("can both be live after a forced switch"),
		recoverGroup("orders", "x"),
		waitForHealth("xyz"),
		returnIfAble("abc"),
		command("RAFT REMOVE a:6379", leader("xyz")),
		command("RAFT REMOVE b:6379", leader("xyz")),
		command("RAFT REMOVE c:6379", leader("xyz")),
	),
	wrong:  []target{node("y"), node("z")},
	groups: []string{"xyz"},
}, {
	name:     "return to the main site",
	sections: []string{recovery + "Return to the main site"},
	scene: func(s *site) {
		loseMainSite(s)
		s.recoverAtX()
	},
	steps: steps(
		action("restore the link", target{}, func(s *site, _ *machine) error {
			s.w.Heal()
			return nil
		}).withWarning("they serve their old data", keys...),
		onAll("abc", "start", (*machine).start),
		wait("the old nodes have stopped serving", haveRole("abc", "removed")),
		recoverCopyOf("a"),
		request("write what is missing", leader("xyz"), rescuing("w", lostKey)),
		onEach("a", "move raft-dir away and restart", (*machine).startEmpty),
		onAll("bc", "move raft-dir away and restart", (*machine).startEmpty),
		wait("the standbys are ready", hasStandbys("xyz", "abc")),
		command("RAFT SWITCH a:6379", leader("abcxyz")),
	),
	wrong:  []target{node("a"), node("y")},
	groups: []string{"abc"},
	goal:   hasStandbys("abc", "xyz"),
}, {
	name:     "mistaken recovery",
	sections: []string{recovery + "Undo a mistaken recovery"},
	scene: func(s *site) {
		s.startRegions()
		s.serve("abc") // the application stays at the main site, so none of its writes may be lost
		s.cutOffStandbys()
		s.recoverAtX()
		s.w.Heal()
		s.must(s.await(func() error { return haveRole("abc", "removed")(s) }))
	},
	steps: steps(
		onAll("xyz", "stop", (*machine).stop),
		wait("a few seconds have passed", func(*site) error {
			time.Sleep(5 * time.Second)
			return nil
		}),
		onAll("abc", "restart", (*machine).restart),
		onEach("x", "move raft-dir away on", (*machine).empty),
		onAll("yz", "move raft-dir away on", (*machine).empty),
		onAll("xyz", "start", (*machine).start),
	),
	beginsAgain: true,
	groups:      []string{"abc"},
	goal:        hasStandbys("abc", "xyz"),
}}

var standbyNodes = "raft-standby-nodes " + addresses("xyz")

// placeRegions puts a distance between the regions.
func (s *site) placeRegions() {
	for _, near := range s.hosts("abc") {
		for _, far := range s.hosts("xyz") {
			s.w.SetDistance(near, far, 50*time.Millisecond)
		}
	}
}

func (s *site) hosts(names string) (list []*world.Node) {
	for _, m := range s.machines(names) {
		list = append(list, m.Node)
	}
	return list
}

// startRegions founds the group orders with the standbys x, y and z, and makes a its leader.
func (s *site) startRegions() {
	s.placeRegions()
	s.each("xyz", inOrder(asNodeOf("orders", "abc", standbyNodes), (*machine).start))
	s.startGroup("orders", "abc", standbyNodes)
	s.must(s.await(func() error { return hasStandbys("abc", "xyz")(s) }))
}

func twoRegions(s *site) {
	s.startRegions()
	s.serve("abcxyz")
}

// lostKey is acknowledged by the main site, but reaches no standby.
const lostKey = "{b}last-order"

// cutOffStandbys breaks the link while no write is on its way, so that no standby is ahead of x. It returns the
// application's mark at that time.
func (s *site) cutOffStandbys() (mark int) {
	s.app.setPaused(true)
	defer s.app.setPaused(false)
	time.Sleep(time.Second)
	s.w.Isolate(s.hosts("xyz")...)
	return s.app.mark()
}

// loseMainSite cuts off z, then the other standbys, and then crashes the main site. The link stays down.
func loseMainSite(s *site) {
	twoRegions(s)
	for _, m := range s.hosts("abc") {
		s.w.Block(m, s.machine("z").Node)
	}
	time.Sleep(2 * requestInterval)
	mark := s.cutOffStandbys()
	s.must(s.machine("a").send("SET", lostKey, "acknowledged"))
	time.Sleep(2 * requestInterval)
	s.each("abc", (*machine).crash)
	time.Sleep(alertDelay)
	s.app.forgive(mark, keys...)
}

// recoverAtX follows "The main site is lost".
func (s *site) recoverAtX() {
	s.must(s.await(func() error { return s.machine("x").send("RAFT", "RECOVER", "orders") }))
	s.must(s.await(func() error { return s.checkHealth("xyz") }))
	time.Sleep(2 * time.Second) // the nodes rewrite their files
}

// recoverCopyOf returns the steps that start a copy of one node on the machine w.
func recoverCopyOf(name string) []step {
	return steps(
		onEach("w", "copy the disk to", func(m *machine) error {
			m.Kill()
			m.RestoreDisk(m.site.machine(name).SnapshotDisk())
			m.writeConfig("raft-group orders\nraft-nodes w:6379\nrequirepass " + password + "\n")
			return nil
		}),
		onEach("w", "set raft-copy on", configuring("raft-copy staging-1")),
		onEach("w", "start", func(m *machine) error {
			defer time.Sleep(3 * time.Second)
			return m.restart()
		}),
		localCommand("RAFT RECOVER orders", node("w")),
	)
}

// haveRole returns a check that some nodes have a role.
func haveRole(names, role string) func(*site) error {
	return func(s *site) error {
		for _, m := range s.machines(names) {
			if got := m.status("role"); got != role {
				return fmt.Errorf("%s has the role %q, and not %s", m, got, role)
			}
		}
		return nil
	}
}

// hasStandbys returns a check that the standbys of a group are exactly the given ones, and are ready.
func hasStandbys(voters, standbys string) func(*site) error {
	count := strconv.Itoa(len(standbys))
	return allOf(
		haveRole(standbys, "standby"),
		wantOnAll(standbys, reportWith, "raft_ready:1", "INFO raft"),
		wantOnAll(voters, reportWith, "raft_standbys:"+count, "INFO raft"),
		wantOnAll(voters, reportWith, "raft_standbys_reachable:"+count, "INFO raft"),
	)
}
