package grouprunbooks

import (
	"errors"
	"strings"
)

// maintenanceRunbooks restart, add, remove and move the nodes of a healthy group.
var maintenanceRunbooks = []runbook{{
	name:     "rolling restart",
	sections: []string{operations + "Restart or upgrade the nodes", operations + "Check the health of the group"},
	scene:    healthyGroup,
	steps: steps(
		rollingRestart("abc", "bc"),
		command("RAFT TRANSFER b:6379", node("a")),
		rollingRestart("abc", "a"),
	),
	wrong:  []target{node("b"), node("c")},
	groups: []string{"abc"},
}, {
	name:     "try a version",
	sections: []string{operations + "Versions and the log format"},
	scene:    healthyGroup,
	steps: steps(
		rollingRestart("abc", "b", "raft-max-log-format 5"),
		onEach("b", "remove the setting and restart", func(m *machine) error {
			m.unconfigure("raft-max-log-format")
			return m.restart()
		}),
	),
	groups: []string{"abc"},
}, {
	name:     "turn on cluster mode",
	sections: []string{clients + "Turning it on for an existing group"},
	scene:    healthyGroup,
	steps:    rollingRestart("abc", "bca", "cluster-enabled yes"),
	groups:   []string{"abc"},
	goal:     wantOnAll("abc", reportWith, "cluster_state:ok", "CLUSTER INFO"),
}, {
	name:     "add nodes",
	sections: []string{operations + "Add and remove nodes"},
	scene: func(s *site) {
		healthyGroup(s)
		s.announce("de")
	},
	steps: steps(
		onEach("de", "start", inOrder(asNodeOf("orders", "abcde"), (*machine).start)),
		command("RAFT ADD d:6379", leader("abc")),
		command("RAFT ADD e:6379", leader("abc")),
		waitForHealth("abcde"),
		loseDisk("b"),
	),
	wrong:  []target{node("c"), node("d")},
	groups: []string{"abcde"},
}, {
	name:     "remove nodes",
	sections: []string{operations + "Add and remove nodes"},
	scene: func(s *site) {
		s.startGroup("orders", "eabcd")
		s.serve("abcde")
	},
	steps: steps(
		command("RAFT REMOVE d:6379", leader("abcde")),
		command("RAFT REMOVE e:6379", leader("abcde")),
		waitForHealth("abc"),
		onEach("de", "stop and empty", (*machine).empty),
		loseDisk("b"),
	),
	wrong:  []target{follower("abc"), node("d")},
	groups: []string{"abc"},
}, {
	name:     "replace a machine, new address",
	sections: []string{operations + "Replace a machine"},
	scene: func(s *site) {
		healthyGroup(s)
		s.announce("d")
	},
	steps: steps(
		onEach("d", "start", inOrder(asNodeOf("orders", "bcd"), (*machine).start)),
		command("RAFT ADD d:6379", leader("abc")),
		wait("d votes", wantOnAll("d", reportWith, "raft_role:follower", "INFO raft")),
		command("RAFT REMOVE a:6379", leader("abcd")),
		onEach("a", "stop and empty", (*machine).empty),
	),
	wrong:  []target{follower("bc"), node("d")},
	groups: []string{"bcd"},
}, {
	name:     "replace two machines, same addresses",
	sections: []string{operations + "Replace a machine"},
	scene:    healthyGroup,
	steps: steps(
		onEach("a", "replace", replaceKeepingDisk),
		waitForHealth("abc"),
		onEach("b", "replace", replaceKeepingDisk),
	),
	remedy: func(s *site) {
		if b := s.machine("b"); b.oldDisk != nil && b.status("leader") == "" {
			s.must(b.stop())
			b.RestoreDisk(*b.oldDisk)
			s.must(b.start())
		}
	},
	groups: []string{"abc"},
}, {
	name:     "move all nodes",
	sections: []string{operations + "Move a group to new addresses"},
	scene: func(s *site) {
		healthyGroup(s)
		s.each("xyz", asNodeOf("orders", "abc"))
		s.announce("xyz")
	},
	steps:  steps(moveNodes("abc", "xyz", "xyz"), waitForHealth("xyz"), dropConfirmation("xyz")),
	groups: []string{"xyz"},
}, {
	name:     "move one node",
	sections: []string{operations + "Move a group to new addresses"},
	scene: func(s *site) {
		healthyGroup(s)
		s.each("x", asNodeOf("orders", "abc"))
		s.announce("x")
	},
	steps:  steps(moveNodes("a", "x", "xbc"), waitForHealth("xbc")),
	wrong:  []target{node("x")},
	groups: []string{"xbc"},
}, {
	name:     "ordinary replica",
	sections: []string{operations + "Ordinary replicas"},
	scene:    healthyGroup,
	steps: steps(
		onEach("r", "start", inOrder(configuring("replicaof b 6379", "masterauth "+password), (*machine).start)),
		wait("it has synchronized", wantOnAll("r", reportWith, "master_link_status:up", "INFO replication")),
		command("REPLICAOF c 6379", node("r")),
	),
	wrong:  []target{node("a"), node("b")},
	groups: []string{"abc"},
	goal:   wantOnAll("c", reportWith, "state=online", "INFO replication"),
}}

// rollingRestart returns the steps that restart some nodes of a group, with further lines in their configuration.
func rollingRestart(group, names string, lines ...string) (list []step) {
	for _, name := range strings.Split(names, "") {
		restart := onEach(name, "restart", inOrder(configuring(lines...), (*machine).restart))
		health := waitForHealth(group)
		health.name += " after " + name
		list = steps(list, restart, health)
	}
	return list
}

// moveNodes returns the steps that move the disks of some machines to others. group is the new list of nodes.
func moveNodes(from, to, group string) []step {
	return steps(
		onEach(from, "stop", (*machine).stop),
		onEach(to, "attach the disk to", func(m *machine) error {
			return m.takeDisk(m.site.machine(string(from[strings.Index(to, m.Name)])))
		}),
		onEach(to, "set raft-nodes on", configuring("raft-nodes "+addresses(group))),
		onEach(to, "set raft-move-to on", configuring("raft-move-to "+addresses(group))),
		onEach(to, "start", (*machine).restart),
	)
}

// dropConfirmation returns the step that waits until some machines have removed raft-move-to from their files.
func dropConfirmation(names string) step {
	return wait("raft-move-to is gone", func(s *site) error {
		for _, m := range s.machines(names) {
			if strings.Contains(m.config(), "raft-move-to") {
				return errors.New(m.Name + " still has it")
			}
		}
		return nil
	})
}

// replaceKeepingDisk stops a machine, and starts an empty one at its address.
func replaceKeepingDisk(m *machine) error {
	m.site.must(m.stop())
	m.oldDisk = new(m.SnapshotDisk())
	return m.startEmpty()
}

// loseDisk returns an event that shows whether a node's files are good enough to join the group again.
func loseDisk(name string) step {
	return event(name+" loses its disk", func(s *site) { s.each(name, inOrder((*machine).destroy, (*machine).start)) })
}
