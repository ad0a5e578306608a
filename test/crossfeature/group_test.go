package crossfeature

import (
	"slices"
	"strings"

	"vermilion/test/commandgen"
	"vermilion/test/grouptest"
)

// leaderChanges is the kind of any finding that was made after an unplanned election.
const leaderChanges = "the leader changes"

// refusedInGroup lists the events that a group refuses by design. The other refused commands are never generated.
var refusedInGroup = []string{"BGREWRITEAOF", "DEBUG RELOAD"}

// stepForGroup replaces a refused event with the nearest equivalent.
func stepForGroup(s commandgen.Step) commandgen.Step {
	if slices.Contains(refusedInGroup, strings.Join(s.Argv, " ")) {
		s.Argv = []string{"RAFT", "SNAPSHOT"}
	}
	return s
}

func (p *testbed) openGroup() (err error) {
	p.group, err = grouptest.Create(p.root, grouptest.Options{
		Binary: p.binary, ElectionTimeout: grouptest.SteadyTimeout,
		Args: slices.Concat(serverArgs, masterArgs, []string{"--raft-snapshot-log-size", "64kb", "--raft-verify-interval", "1"}),
	})
	if err != nil {
		return err
	}
	return p.launchGroup()
}

// launchGroup starts the nodes that are not running, and makes the leader the master.
func (p *testbed) launchGroup() error {
	p.leader = nil
	leader, err := p.group.Launch()
	if err != nil {
		return &finding{kind: "the group does not start", detail: err.Error() + "\n" + p.group.Logs()}
	}
	p.leader = leader
	p.elected, _ = leader.Status() // a failure counts as an election
	p.master = p.monitorNode(leader, "leader")
	p.followers = nil
	for _, n := range p.group.Others(leader) {
		p.followers = append(p.followers, p.monitorNode(n, "follower"))
	}
	if p.control != nil {
		p.control.Close()
	}
	p.control, err = p.master.connect()
	return err
}

func (p *testbed) monitorNode(n *grouptest.Node, role string) *process {
	s := p.monitor(n.Process, role)
	s.member = true
	return s
}

func (p *testbed) compareFollowers() error {
	for _, follower := range p.followers {
		if err := p.compare(follower, readState); err != nil {
			return err
		}
	}
	if err := p.group.Verify(); err != nil {
		return &finding{kind: "the group's verification fails", detail: err.Error() + "\n" + p.group.Logs()}
	}
	return nil
}

// verifyRestarts kills the leader, and then all nodes. Each time, the group must come back with the data of reference.
func (p *testbed) verifyRestarts(reference *process) error {
	for _, n := range p.group.Nodes {
		// As in quiesce, nothing may be evicted from now on.
		n.Args = []string{"--maxmemory", "0", "--client-output-buffer-limit", "normal 0 0 0"}
		_, err := n.Do("CONFIG", "SET", "maxmemory", "0", "client-output-buffer-limit", "normal 0 0 0")
		if err != nil {
			return err
		}
	}
	reference.role = "the data before the restart"
	for _, victims := range [][]*grouptest.Node{{p.leader}, p.group.Nodes} {
		p.leader = nil
		for _, n := range victims {
			if err := n.Abort(); err != nil {
				return &finding{kind: "a node crashes", detail: err.Error()}
			}
		}
		if err := p.launchGroup(); err != nil {
			return err
		}
		if err := p.compare(reference, readState); err != nil {
			return err
		}
		if err := p.compareFollowers(); err != nil {
			return err
		}
	}
	return nil
}
