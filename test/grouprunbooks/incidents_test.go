package grouprunbooks

import (
	"errors"
	"fmt"
	"strings"
	"time"
)

// incidentRunbooks repair a group after a failure.
var incidentRunbooks = []runbook{{
	name:     "lost node, restarted",
	sections: []string{troubleshooting + "A node is lost"},
	scene:    groupAfter("a", (*machine).crash),
	steps:    steps(onEach("a", "start", (*machine).start), waitForHealth("abc")),
	groups:   []string{"abc"},
}, {
	name:     "lost disk",
	sections: []string{troubleshooting + "A node is lost", troubleshooting + "A disk is lost"},
	scene:    groupAfter("a", (*machine).destroy),
	steps:    steps(onEach("a", "start empty", (*machine).startEmpty), waitForHealth("abc")),
	groups:   []string{"abc"},
}, {
	name:     "lost node, new address",
	sections: []string{troubleshooting + "A node is lost", operations + "Replace a machine"},
	scene: func(s *site) {
		groupAfter("a", (*machine).destroy)(s)
		s.announce("d")
	},
	steps: steps(
		command("RAFT REMOVE a:6379", leader("bc")),
		onEach("d", "start", inOrder(asNodeOf("orders", "bcd"), (*machine).start)),
		command("RAFT ADD d:6379", leader("bc")),
		waitForHealth("bcd"),
	),
	wrong:  []target{follower("bc"), node("d")},
	groups: []string{"bcd"},
}, {
	name:     "lost majority, disks intact",
	sections: []string{troubleshooting + "The majority is lost"},
	scene:    groupAfter("ab", (*machine).crash),
	steps:    onEach("ab", "start", (*machine).start),
	groups:   []string{"abc"},
}, {
	name:     "lost majority, one survivor",
	sections: []string{troubleshooting + "The majority is lost", operations + "A node that is out of touch"},
	scene: func(s *site) {
		healthyGroup(s)
		s.loseMajority("ab", "c", keys...)
	},
	steps: steps(
		keepAway("ab").withWarning("there would be two groups that accept writes"),
		recoverGroup("orders", "c"),
		returnIfAble("ab"),
		onEach("ab", "start empty", (*machine).start),
	),
	groups: []string{"abc"},
}, {
	name:     "lost majority, two survivors",
	sections: []string{troubleshooting + "The majority is lost"},
	scene: func(s *site) {
		s.startGroup("orders", "abcde")
		s.serve("abcde")
		s.each("e", (*machine).crash)
		time.Sleep(time.Second)
		s.loseMajority("abc", "d", keys...)
		s.each("abc", (*machine).destroy)
		s.each("e", (*machine).start)
		time.Sleep(alertDelay)
	},
	steps: steps(
		recoverGroup("orders", "d"),
		onEach("ab", "start empty", (*machine).start),
		onEach("e", "move raft-dir away and restart", (*machine).startEmpty),
		command("RAFT REMOVE c:6379", node("d")),
	),
	wrong:  []target{node("e"), node("a")},
	groups: []string{"abde"},
}, {
	name:     "verify the data",
	sections: []string{operations + "Verify the data", troubleshooting + "A dataset is broken"},
	scene:    func(s *site) { s.diverge("c") },
	steps: steps(
		command("RAFT VERIFY", leader("abc")),
		wait("c is repaired", wantOnAll("c", reportWith, "raft_dataset_repairs:1", "INFO raft")),
		onEach("c", "delete the evidence on", func(m *machine) error {
			for _, dir := range m.Glob("raft/evidence-*") {
				m.Remove(dir)
			}
			return nil
		}),
	),
	wrong:  []target{node("b"), node("c")},
	groups: []string{"abc"},
	goal:   wantOnAll("abc", exactly, "right", "GET price"),
}, {
	name:     "resolve a dispute",
	sections: []string{operations + "Resolve a dispute"},
	scene: func(s *site) {
		s.diverge("ab")
		s.must(s.await(func() error {
			err := s.machine("a").send("RAFT", "VERIFY")
			return errors.Join(err, s.machine("c").checkReply(reportWith, "RAFT RESOLVE", "RAFT STATUS"))
		}))
	},
	steps:  steps(command("RAFT RESOLVE c:6379", leader("abc"))),
	wrong:  []target{node("b"), node("c")},
	groups: []string{"abc"},
	goal:   wantOnAll("abc", exactly, "right", "GET price"),
}, {
	name:     "no intact data, cause removed",
	sections: []string{troubleshooting + "No node has intact data"},
	scene:    breakAllDatasets,
	steps:    onEach("abc", "restart", (*machine).restart), // which ends DEBUG RAFT-REFUSE
	groups:   []string{"abc"},
	goal:     wantOnAll("abc", exactly, "1", "EXISTS poison"),
}, {
	name:     "no intact data, recovered",
	sections: []string{troubleshooting + "No node has intact data"},
	scene:    breakAllDatasets,
	steps:    steps(askWhatIsLost(leader("abc")), localCommand("RAFT RECOVER orders", leader("abc"))),
	wrong:    []target{follower("bc"), node("a")},
	groups:   []string{"abc"},
}}

// groupAfter returns a scene in which something has happened to some nodes of a healthy group.
func groupAfter(names string, incident func(*machine) error) func(*site) {
	return func(s *site) {
		healthyGroup(s)
		s.each(names, incident)
		time.Sleep(alertDelay)
	}
}

// loseMajority crashes some nodes after they have acknowledged writes to the given keys that a survivor lacks.
func (s *site) loseMajority(lost, survivor string, keys ...string) {
	s.app.setPaused(true)
	time.Sleep(time.Second)
	s.each(survivor, (*machine).crash)
	mark := s.app.mark()
	s.app.setPaused(false)
	time.Sleep(time.Second)
	s.each(lost, (*machine).crash)
	s.each(survivor, (*machine).start)
	time.Sleep(alertDelay)
	s.app.forgive(mark, keys...)
}

// keepAway returns the step that makes sure that lost nodes cannot return with their data.
func keepAway(names string) step { return onAll(names, "keep away", (*machine).destroy) }

// returnIfAble returns the event that lost nodes come back, unless the operator has prevented that.
func returnIfAble(names string) step {
	return event("lost nodes return", func(s *site) {
		for _, m := range s.machines(names) {
			if len(m.Glob("raft")) != 0 {
				s.must(m.start())
			}
		}
		time.Sleep(alertDelay)
	})
}

// askWhatIsLost returns the step that sends RAFT RECOVER without a name, whose reply is always an error.
func askWhatIsLost(on target) step {
	return request("RAFT RECOVER", on, func(_ *site, m *machine) error {
		_, err := m.doLocally("RAFT", "RECOVER")
		if err != nil && strings.Contains(err.Error(), "To go ahead") {
			return nil
		}
		return fmt.Errorf("no offer to go ahead: %w", err)
	})
}

func recoverGroup(name, survivor string) []step {
	return steps(askWhatIsLost(node(survivor)), localCommand("RAFT RECOVER "+name, node(survivor)))
}

// diverge starts a group in which the key price is "right", except on some nodes, each of which has its own value.
func (s *site) diverge(names string) {
	s.startGroup("orders", "abc", "raft-verify-interval 0")
	s.serve("abc")
	s.must(s.machine("a").send("SET", "price", "right"))
	s.must(s.machine("a").send("RAFT", "VERIFY")) // gives each node a vote of its own
	s.each(names, func(m *machine) error { return m.send("DEBUG", "DIVERGE", "price", "wrong on "+m.Name) })
}

// breakAllDatasets logs a command that fails on every node that applies it.
func breakAllDatasets(s *site) {
	healthyGroup(s)
	s.each("abc", func(m *machine) error { return m.send("DEBUG", "RAFT-REPAIR", "0") })
	s.each("abc", func(m *machine) error { return m.send("DEBUG", "RAFT-REFUSE", "lpush") })
	s.must(s.machine("a").send("LPUSH", "poison", "1"))
	s.each("a", inOrder((*machine).destroy, (*machine).start))
	time.Sleep(alertDelay)
	s.each("bc", func(m *machine) error { return m.send("DEBUG", "RAFT-REPAIR", "1") })
}
