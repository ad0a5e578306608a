package raftgroup

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/base/logfile"
	"vermilion/internal/persist/wal"
)

// Founding a group
//
// One node, the founder, takes a snapshot of its dataset and makes it the start of a new log in which all nodes are
// members. The others receive that snapshot from the first leader, like any follower that lags.
//
// A group is founded only while the nodes at all addresses are present and none has a log. A majority would not do: two
// nodes that have lost their disks would found an empty group while the third, which has the data, is unreachable.
// That goes for the standbys too, which may have become the group.
//
// Recovering a group that has lost its majority is founding a new one from the data of a survivor. Only the
// survivor's site gets votes in it.

// foundingKind reports whether a node is founding a group. It ignores Raft meanwhile.
type foundingKind uint8

const (
	notFounding     foundingKind = iota
	foundingGroup                // taking the first snapshot
	recoveringGroup              // applying the whole log, and then taking a snapshot
	storingFounder               // storing the new log
)

// maybeFound begins to found the group if this node is its founder.
func (n *Node) maybeFound() {
	if n.membership.History != "" || n.founding != notFounding {
		return
	}
	// The addresses of a node that a group has excluded are out of date. With other such nodes, it could otherwise
	// found a second group as soon as the first one is out of reach.
	if n.excludedBy() != nil {
		n.cfg.MayFound = false
	}
	members, founder, obstacle := n.planFounding()
	if obstacle != "" || founder != n.peers.self.address {
		return
	}
	n.founding = foundingGroup
	n.founders = members
}

const (
	awaitingGroup = "waiting for the leader of the existing group to add this node"
	noOwnAddress  = "none of the addresses in raft-nodes is known to lead to this node"
)

// planFounding returns the members of a new group and the address of its founder. If no group can be founded now, it
// returns the reason instead.
func (n *Node) planFounding() (members []Member, founder, obstacle string) {
	addresses := slices.Sorted(slices.Values(n.cfg.Addresses))
	all := slices.Concat(addresses, n.cfg.Standbys)
	for _, p := range n.peers.list {
		if n.isRecent(p) && p.history != "" {
			return nil, "", awaitingGroup + " (" + p.From + " has its log)"
		}
	}
	var missing, withData []string
	for _, address := range all {
		p := n.peerAt(address)
		if address == n.peers.self.address {
			p = &peer{id: n.cfg.ID, Hello: Hello{
				Addresses: addresses, Hears: []uint64{n.cfg.ID}, MayFound: n.cfg.MayFound, HasData: n.cfg.HasData,
				UsersSum: n.cfg.UsersSum, Standbys: n.cfg.Standbys,
			}}
		}
		// A Hello that names this node was sent after this node got its ID. An older one might predate a group of which
		// this node's predecessor was a member.
		if p == nil || !slices.Contains(p.Hears, n.cfg.ID) {
			missing = append(missing, address)
			continue
		}
		if obstacle := n.founderObstacle(address, p, members); obstacle != "" {
			return nil, "", obstacle
		}
		if p.HasData {
			withData = append(withData, address)
		}
		members = append(members, Member{ID: p.id, Address: address, Voter: slices.Contains(addresses, address)})
	}
	switch {
	case !slices.Contains(all, n.peers.self.address):
		return nil, "", noOwnAddress
	case len(missing) != 0:
		return nil, "", "a group is founded only when all its nodes are present; waiting for " +
			strings.Join(missing, ", ")
	case len(withData) > 1:
		return nil, "", "only one node may have data when a group is founded, but these have an RDB file or an AOF: " +
			strings.Join(withData, ", ")
	case len(withData) == 1:
		return members, withData[0], ""
	}
	return members, addresses[0], ""
}

// founderObstacle returns why the node at an address cannot found a group with this one and some others, or "".
func (n *Node) founderObstacle(address string, p *peer, others []Member) string {
	differ := func(a, b []string) bool {
		return !slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
	}
	const mismatch = "%s must be the same on all nodes, but is \"%s\" here and \"%s\" on %s"
	switch {
	case !p.MayFound:
		return awaitingGroup + " (" + address + " has belonged to it, or been excluded from it)"
	case differ(n.cfg.Addresses, p.Addresses):
		return fmt.Sprintf(mismatch, "raft-nodes", strings.Join(n.cfg.Addresses, " "), strings.Join(p.Addresses, " "),
			address)
	case differ(n.cfg.Standbys, p.Standbys):
		return fmt.Sprintf(mismatch, "raft-standby-nodes", strings.Join(n.cfg.Standbys, " "),
			strings.Join(p.Standbys, " "), address)
	case slices.ContainsFunc(others, func(m Member) bool { return m.ID == p.id }):
		return "two addresses in raft-nodes lead to the same node; one is " + address
	case p.UsersSum != n.cfg.UsersSum:
		return "requirepass and the ACL users must be the same on all nodes that found a group, but differ between " +
			"this node and " + address
	case p.HasData && slices.Contains(p.Standbys, address):
		return "the standby " + address + " has an RDB file or an AOF; move it to one of raft-nodes, or away"
	}
	return ""
}

func (n *Node) isRecovering() bool { return n.founding != notFounding && n.membership.History != "" }

// CheckRecover returns the error that Recover would return.
func (n *Node) CheckRecover() error {
	switch {
	case n.snapshots.stored.Index == 0:
		return errors.New("this node has none of the group's data")
	case n.founding != notFounding:
		return errors.New("the recovery is in progress")
	case n.repair.unloadable:
		return errors.New("this node cannot load its snapshot")
	case n.isReplaced():
		return errors.New(n.replacedProblem())
	case n.leader != 0:
		return errors.New("the group has a leader")
	case n.reachesMajority(n.membership):
		return errors.New("a majority of the voters is reachable, so the group can elect a leader")
	case n.hasNoAddress():
		return errors.New(noOwnAddress)
	case n.peers.self.address == "" || n.ticks-n.peers.self.firstTick < 2*TicksPerElection:
		return errors.New("this node has not had time to look for the other nodes")
	}
	for _, p := range n.peers.list {
		switch {
		case !n.isRecent(p):
		case p.Recovering:
			return fmt.Errorf("%s is being recovered already; see RAFT STATUS there", p.From)
		case n.isOtherGroup(p.history):
			return fmt.Errorf("%s has been recovered or restored already; move raft-dir away here to join it", p.From)
		case p.history != "" && p.Last.isAfter(n.storedEnd()) && !p.Unloadable:
			return fmt.Errorf("%s has a more recent log; recover that node instead", p.From)
		}
	}
	return nil
}

// Recover makes this node the only voter of a new group, with the effects of all entries in its log. Nodes without a
// log at the other addresses then join that group. The entries that only the other nodes of the old group had are lost.
// So are the commands that fail.
func (n *Node) Recover() error {
	if err := n.CheckRecover(); err != nil {
		return err
	}
	n.host.Logf(logfile.Warning, "Recovering the Raft group from the log of this node alone, which ends at entry %d",
		n.disk.lastIndex)
	n.founding = recoveringGroup
	n.founders = []Member{{ID: n.cfg.ID, Address: n.peers.self.address, Voter: true}}
	// Take the data from the log, so that it does not depend on what the dataset has executed as the leader.
	n.dataset.loaded = n.dataset.loaded && !n.dataset.isAhead() && !n.isBroken()
	n.greetPeers()
	n.advance()
	return nil
}

// foundingAddresses returns Membership.Addresses and Membership.Standbys for a group that this node founds.
func (n *Node) foundingAddresses() (addresses, standbys []string) {
	self := n.peers.self.address
	addresses, standbys = n.addresses(), n.standbys()
	if slices.Contains(standbys, self) || slices.Contains(standbys, n.recordedAddress()) {
		addresses, standbys = standbys, addresses
	}
	if moved := n.movedWithin(); moved != nil {
		addresses = moved
	}
	if !slices.Contains(addresses, self) {
		addresses = append(slices.Clone(addresses), self)
	}
	return addresses, except(standbys, addresses...)
}

// storeFounder replaces the log with one that starts with a snapshot of this node's dataset.
func (n *Node) storeFounder(s snapshot) {
	addresses, standbys := n.foundingAddresses()
	s.Index, s.Term = n.disk.lastIndex+1, n.term()+1
	s.Summary = logSummary{}
	format := n.writtenFormat() // a recovery does not negotiate, because the other nodes may be older
	if n.membership.History == "" {
		format = n.commonFormat(n.founders)
	}
	s.Membership = Membership{
		History: n.cfg.NewHistory(), Copy: n.cfg.Copy, Format: format, Addresses: addresses, Members: n.founders,
		Standbys: standbys, Replaces: n.replacements(),
	}
	state := &pb.HardState{Term: new(s.Term), Commit: new(s.Index)}
	n.queueSnapshot(s)
	n.disk.queued.updates = append(n.disk.queued.updates, wal.Update{State: state, Restore: s.encode()})
	n.founding = storingFounder
}

// finishFounding starts Raft on the new log.
func (n *Node) finishFounding() {
	n.founding, n.founders = notFounding, nil
	n.dataset.loaded = false // loading the snapshot gives the dataset the group's replication ID
	if err := n.startRaft(); err != nil {
		n.fail(err)
		return
	}
	n.host.Logf(logfile.Notice, "Founded the Raft group. Membership: %v", n.membership)
	_ = n.raft.Campaign() // cannot fail; otherwise the first election would wait for a timeout
}
