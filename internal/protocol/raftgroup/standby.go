package raftgroup

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	pb "go.etcd.io/raft/v3/raftpb"
)

// Standbys
//
// A standby is a learner that is not promoted, usually at another site. Its address is in Membership.Standbys, apart
// from Membership.Addresses, so a rule that knows nothing of standbys counts only voters.
//
// A switch is one entry that exchanges the two lists. Whichever node leads then does the rest, one change at a time:
//
//	promote each former standby ──> transfer the leadership to one of them ──> demote each former voter
//
// Every step is committed by a majority of the voters of its time. Halfway, neither site has one alone, so a broken
// link stops the group. No step is ever taken on a timer. For a site that is gone, see replaced.go.

func (m *Membership) hasStandby(address string) bool { return slices.Contains(m.Standbys, address) }

// lists reports whether the operator wants a voter or a standby at an address.
func (m *Membership) lists(address string) bool {
	return m.hasAddress(address) || m.hasStandby(address)
}

// isSwitching reports whether a voter has yet to be demoted.
func (m *Membership) isSwitching() bool {
	isLeaving := func(member Member) bool { return member.Voter && m.hasStandby(member.Address) }
	return slices.ContainsFunc(m.Members, isLeaving)
}

// hasAllVoters reports whether there is a voter at each of the Addresses.
func (m *Membership) hasAllVoters() bool {
	return !slices.ContainsFunc(m.Addresses, func(address string) bool { return m.voterAt(address) == 0 })
}

// standbys returns the addresses of the group's standbys, as far as this node knows.
func (n *Node) standbys() []string {
	if n.usesConfiguredAddresses() {
		return n.cfg.Standbys
	}
	return n.membership.Standbys
}

// standbyOf returns the value of Hello.StandbyOf.
func (n *Node) standbyOf() []string {
	if slices.Contains(n.cfg.Standbys, n.peers.self.address) {
		return n.cfg.Addresses
	}
	return nil
}

// standbyConflict describes a node that gets no vote, as a sentence without its subject.
const standbyConflict = "lists itself in raft-standby-nodes"

// callsItselfStandby reports whether a peer, which may be nil, was started as a standby of the site that votes now. A
// vote would make that site depend on the other. After a switch or a recovery, the voters that it names have none.
func (n *Node) callsItselfStandby(p *peer) bool {
	return p != nil && slices.ContainsFunc(p.StandbyOf, n.membership.hasAddress)
}

// AddStandby is like Add, but the node gets no vote.
func (n *Node) AddStandby(address string) error {
	if err := n.checkAdd(address); err != nil {
		return err
	}
	next := n.membership
	next.Standbys = append(slices.Clone(next.Standbys), address)
	return n.changeAddresses(next)
}

// Switch makes the site of the node at an address the one that votes. It does nothing if that is so already.
func (n *Node) Switch(address string) error {
	next := n.membership
	switch {
	case !n.established():
		return ErrNotLeader
	case !n.mayChange(): // it may be another switch
		return ErrChanging
	case next.hasAddress(address):
		return nil
	case !next.hasStandby(address):
		return fmt.Errorf("%s does not belong to the group", address)
	case len(next.Standbys) < 2:
		return errors.New("the group has only one standby, so one lost disk would lose data; add another")
	case n.hasDisplacedVoter() && !next.isSwitching():
		return errMoving
	}
	for _, standby := range next.Standbys {
		if reason := n.whyNotReadyAt(standby); reason != "" {
			return fmt.Errorf("%s cannot take over: it %s", standby, reason)
		}
	}
	next.Addresses, next.Standbys = next.Standbys, next.Addresses
	return n.changeAddresses(next)
}

// whyNotReadyAt says why the member at an address could not lead, as a sentence without its subject, or returns "".
func (n *Node) whyNotReadyAt(address string) string {
	if address == n.peers.self.address {
		return ""
	}
	switch p := n.peerAt(address); {
	case p == nil:
		return "is not reachable"
	case n.membership.member(p.id).Address != address:
		return "has not joined the group"
	case p.Defect != "":
		return "has a broken dataset"
	case p.Health.Impediment.Severity != Fit:
		return p.Health.Impediment.Reason
	case !p.Ready || p.Age == 0 || p.Age > lagTimeouts*n.cfg.ElectionTimeout:
		return "lags behind the leader"
	case !n.hasRightClock(p.id):
		return "has a wrong clock"
	}
	return ""
}

// demote proposes to make a voter a standby, if its turn in a switch has come. It reports whether it did.
func (n *Node) demote(member Member) bool {
	m := &n.membership
	member.Voter = false
	next := m.with(member)
	if !m.hasAllVoters() || !m.hasAddress(n.recordedAddress()) || !n.reachesMajority(next) {
		return false
	}
	n.proposeChange(pb.ConfChangeAddLearnerNode, member.ID, next)
	return true
}

// UnknownLag is the value of Status.StandbyLag if no standby is known to have caught up.
const UnknownLag time.Duration = -1

// standbyLag returns the value of Status.StandbyLag.
func (n *Node) standbyLag() time.Duration {
	var lags []time.Duration
	if n.membership.hasStandby(n.recordedAddress()) && n.catchUp.currentAt != 0 {
		lags = append(lags, n.age())
	}
	for _, p := range n.peers.list {
		if p.Age != 0 && n.membership.hasStandby(n.membership.member(p.id).Address) {
			lags = append(lags, p.Age+n.host.Now()-p.heardAt)
		}
	}
	if len(lags) == 0 {
		return UnknownLag
	}
	return slices.Min(lags)
}

// standbyProblems returns a sentence for each thing that keeps the standbys from being able to take over.
func (n *Node) standbyProblems(s *Status) (list []string) {
	var absent []string
	for _, m := range s.Members {
		if m.Standby && (!m.Reachable || m.ID == 0) {
			absent = append(absent, m.Address)
		}
		p := n.peerByID(m.ID)
		if m.ID == n.cfg.ID {
			p = &peer{StandbyOf: n.standbyOf()}
		}
		if !m.Standby && !m.Voter && n.callsItselfStandby(p) {
			list = append(list, m.Address+" was added as a voter, but "+standbyConflict+", and so gets no vote; "+
				"remove it, and add it with STANDBY")
		}
	}
	if len(absent) != 0 {
		list = append(list, "standbys are missing: "+strings.Join(absent, ", "))
	}
	if n.tenure != nil && n.membership.isSwitching() {
		list = append(list, "a switch to "+strings.Join(s.Addresses, ", ")+" is in progress")
	}
	return list
}
