package raftgroup

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	pb "go.etcd.io/raft/v3/raftpb"
)

// MaxNodes is the largest number of addresses in a group.
const MaxNodes = 7

// Membership is the composition of a group. It is part of the log. Its slices are never modified in place.
type Membership struct {
	// History is chosen at random when the group is founded. It tells groups apart, and is their replication ID.
	History string `json:"history"`
	// Copy is Config.Copy of the nodes whose addresses these are.
	Copy string `json:"copy,omitempty"`
	// Format is the format of the log. Nodes that do not support it cannot be members.
	Format int `json:"format"`
	// Addresses are where the operator wants the group to have a voter.
	Addresses []string `json:"addresses"`
	// Standbys are where the operator wants it to have a node without a vote; see standby.go.
	Standbys []string `json:"standbys,omitempty"`
	// Replaces has the groups from which this one has been recovered, oldest first; see replaced.go.
	Replaces []replacement `json:"replaces,omitempty"`
	// Members are the nodes that Raft knows. While a node is being replaced, two members have the same address.
	Members []Member `json:"members"`
}

// Member is a node of a group.
type Member struct {
	ID      uint64 `json:"id"`
	Address string `json:"address"`
	Voter   bool   `json:"voter"` // otherwise a learner, which receives the log but is not part of any majority
}

// String lists the members, for the server's log.
func (m Membership) String() string {
	var list []string
	for _, member := range m.Members {
		role := "learner"
		if member.Voter {
			role = "voter"
		} else if m.hasStandby(member.Address) {
			role = "standby"
		}
		list = append(list, fmt.Sprintf("%s (%s %016x)", member.Address, role, member.ID))
	}
	return strings.Join(list, ", ")
}

func (m *Membership) validate() error {
	if m.Format > Format {
		return fmt.Errorf("the group uses log format %d, but this server supports only %d", m.Format, Format)
	}
	for i, member := range m.Members {
		if !validID(member.ID) || m.indexOf(member.ID) != i {
			return errors.New("the membership has an invalid node ID")
		}
	}
	if m.History == "" || len(m.confState().GetVoters()) == 0 {
		return errors.New("the membership is incomplete")
	}
	return nil
}

func (m *Membership) confState() *pb.ConfState {
	state := new(pb.ConfState)
	for _, member := range m.Members {
		if member.Voter {
			state.Voters = append(state.Voters, member.ID)
		} else {
			state.Learners = append(state.Learners, member.ID)
		}
	}
	return state
}

func (m *Membership) indexOf(id uint64) int {
	return slices.IndexFunc(m.Members, func(member Member) bool { return member.ID == id })
}

// member returns the member with an ID, or the zero value.
func (m *Membership) member(id uint64) Member {
	if i := m.indexOf(id); i >= 0 {
		return m.Members[i]
	}
	return Member{}
}

// voterAt returns the ID of the voter at an address, or 0.
func (m *Membership) voterAt(address string) uint64 {
	for _, member := range m.Members {
		if member.Voter && member.Address == address {
			return member.ID
		}
	}
	return 0
}

func (m *Membership) hasAddress(address string) bool { return slices.Contains(m.Addresses, address) }

// includes reports whether all the given nodes are members.
func (m *Membership) includes(nodes []Member) bool {
	return !slices.ContainsFunc(nodes, func(node Member) bool { return m.indexOf(node.ID) < 0 })
}

// without returns a copy that lacks a member.
func (m Membership) without(id uint64) Membership {
	m.Members = slices.DeleteFunc(slices.Clone(m.Members), func(member Member) bool { return member.ID == id })
	return m
}

// with returns a copy in which a member is added or replaced.
func (m Membership) with(member Member) Membership {
	m = m.without(member.ID)
	m.Members = append(m.Members, member)
	return m
}

// Add makes the group expect a voter at another address. The node there joins as soon as it is reachable.
func (n *Node) Add(address string) error {
	if err := n.checkAdd(address); err != nil {
		return err
	}
	if n.callsItselfStandby(n.peerAt(address)) {
		return errors.New(address + " " + standbyConflict + "; add it with STANDBY, or change its configuration")
	}
	next := n.membership
	next.Addresses = append(slices.Clone(next.Addresses), address)
	return n.changeAddresses(next)
}

func (n *Node) checkAdd(address string) error {
	switch m := &n.membership; {
	case !n.established():
		return ErrNotLeader
	case m.lists(address):
		return fmt.Errorf("%s belongs to the group already", address)
	case len(m.Addresses)+len(m.Standbys) >= MaxNodes:
		return fmt.Errorf("a group has at most %d nodes", MaxNodes)
	}
	return nil
}

var errMoving = errors.New("the addresses of the nodes are changing; try again when the group has recorded them")

// except returns a copy of a list without some items.
func except[T comparable](list []T, unwanted ...T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool { return slices.Contains(unwanted, item) })
}

// Remove removes an address and its node from the group. If that is the leader, it transfers the leadership first.
func (n *Node) Remove(address string) error { return n.remove(address, 2) }

// ForceRemove is like Remove, but may leave a single voter.
func (n *Node) ForceRemove(address string) error { return n.remove(address, 1) }

func (n *Node) remove(address string, minVoters int) error {
	next := n.membership
	switch {
	case !n.established():
		return ErrNotLeader
	case !next.lists(address):
		return fmt.Errorf("%s does not belong to the group", address)
	case n.hasDisplacedVoter():
		return errMoving
	}
	next.Addresses, next.Standbys = except(next.Addresses, address), except(next.Standbys, address)
	remaining := next // without the members of earlier removals too, which may still be in progress
	remaining.Members = slices.DeleteFunc(slices.Clone(next.Members), func(m Member) bool {
		return !next.lists(m.Address)
	})
	switch {
	case next.isSwitching() && len(next.Addresses) < 2:
		return errors.New("fewer than two voters would remain after the switch; switch back first")
	case next.voterAt(address) == 0:
	case len(remaining.confState().GetVoters()) == 0:
		return errors.New("no voter would remain")
	case len(remaining.confState().GetVoters()) < minVoters:
		return errors.New("fewer than two voters would remain, so one lost disk would lose data; to accept that, add " +
			"FORCE")
	case !n.reachesMajority(remaining):
		return fmt.Errorf("without %s, no majority of the voters would be reachable", address)
	}
	return n.changeAddresses(next)
}

func (n *Node) changeAddresses(next Membership) error {
	if !n.mayChange() {
		return ErrChanging
	}
	n.proposeChange(pb.ConfChangeUpdateNode, 0, next)
	n.advance()
	return nil
}

// reachesMajority reports whether this node hears from a majority of the voters of a membership.
func (n *Node) reachesMajority(m Membership) bool {
	voters, reachable := m.confState().GetVoters(), 0
	for _, id := range voters {
		if id == n.cfg.ID || (n.peerByID(id) != nil && !n.hasForkedFrom(id)) {
			reachable++
		}
	}
	return reachable > len(voters)/2
}

// mayChange reports whether the leader may propose a membership change. Raft allows one at a time.
func (n *Node) mayChange() bool { return n.decided >= n.tenure.changeIndex && n.tenure.successor == 0 }

func (n *Node) proposeChange(kind pb.ConfChangeType, id uint64, next Membership) {
	n.drainRaft()
	n.tenure.changeIndex = n.disk.lastIndex + 1
	if err := n.raft.ProposeConfChange(encodeChange(kind, id, next)); err != nil {
		n.stepDown(err.Error())
	}
}

// reconcile takes the next step, if any, towards a membership with exactly one voter at each of the Addresses, and one
// learner at each of the Standbys.
func (n *Node) reconcile() {
	if !n.hasDisplacedVoter() {
		n.tenure.move = move{}
	}
	if !n.mayChange() {
		return
	}
	for _, member := range n.membership.Members {
		if n.reconcileMember(member) {
			return
		}
	}
	if n.hasDisplacedVoter() {
		n.recordMoves()
		return
	}
	if n.isBroken() { // it could not take the snapshot that a new node needs
		return
	}
	for _, address := range slices.Concat(n.membership.Addresses, n.membership.Standbys) {
		p := n.peerAt(address)
		if p != nil && n.membership.indexOf(p.id) < 0 && !n.isOtherGroup(p.history) && p.Format >= n.membership.Format {
			n.proposeChange(pb.ConfChangeAddLearnerNode, p.id, n.membership.with(Member{ID: p.id, Address: address}))
			return
		}
	}
	n.raiseFormat()
}

// reconcileMember is the part of reconcile for one member. It reports whether it has taken a step.
func (n *Node) reconcileMember(member Member) bool {
	m := n.membership
	incumbent := m.voterAt(member.Address)
	where := n.presenceOf(member.ID)
	isGone := where == displaced || where == superseded
	switch {
	case !m.hasAddress(member.Address) && member.ID == n.cfg.ID:
		successor := n.bestSuccessor()
		if n.severityOf(successor) == Unfit || (m.hasStandby(member.Address) && !m.hasAllVoters()) {
			return false
		}
		n.beginTransfer(successor)
	case !m.lists(member.Address), !member.Voter && isGone: // a learner that has moved joins again
		return n.removeMember(member.ID)
	case m.hasStandby(member.Address):
		return member.Voter && n.demote(member)
	case member.Voter || !n.isReady(member.ID) || n.hasDisplacedVoter():
		return false
	case n.callsItselfStandby(n.peerByID(member.ID)):
		return false
	case n.tenure.followers[member.ID].match < n.tenure.changeIndex: // it may have failed since the last step
		return false
	case incumbent != 0 && n.answers(incumbent): // it is not lost, so the address leads to two nodes
		return false
	case incumbent != 0:
		// Remove the lost voter first. Adding a voter would raise the majority while one of the voters is known to be
		// gone.
		return n.removeMember(incumbent)
	default:
		member.Voter = true
		n.proposeChange(pb.ConfChangeAddNode, member.ID, m.with(member))
	}
	return true
}

// removeMember proposes to remove another node, unless the remaining ones could not continue. It reports whether it
// did.
func (n *Node) removeMember(id uint64) bool {
	next := n.membership.without(id)
	if id == n.cfg.ID || !n.reachesMajority(next) {
		return false
	}
	delete(n.tenure.followers, id)
	n.proposeChange(pb.ConfChangeRemoveNode, id, next)
	return true
}
