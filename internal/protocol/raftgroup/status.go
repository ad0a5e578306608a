package raftgroup

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"go.etcd.io/raft/v3"
	"go.etcd.io/raft/v3/tracker"
)

// Role is the part that a node plays in its group.
type Role string

// The roles.
const (
	Joining   Role = "joining" // it has not received the group's data yet
	Learner   Role = "learner"
	Standby   Role = "standby"
	Follower  Role = "follower"
	Candidate Role = "candidate"
	Leader    Role = "leader"
	Removed   Role = "removed" // or its whole group has been replaced
)

// State is what a host must know to answer clients. It changes rarely.
type State struct {
	Role   Role
	Term   uint64
	Leader string // the leader's address; "" if there is no known leader
	// Readable is set if the dataset holds committed data only, and is not being recovered. It is not set while the
	// dataset executes commands as the leader.
	Readable bool
	Format   int // the format in which the leader may log from now on; 0 before the node has joined a group
	// Defect says why the dataset is broken, or is "". A broken dataset is not readable and executes no commands.
	Defect string
}

func (n *Node) state() State {
	s := State{Term: n.term(), Readable: n.isReadable(), Format: n.membership.Format, Defect: n.repair.defect}
	if n.leader != 0 {
		s.Leader = n.addressOf(n.leader)
	}
	switch self := n.membership.member(n.cfg.ID); {
	case n.membership.History == "":
		s.Role = Joining
	case n.role == raft.StateLeader:
		s.Role = Leader
	case self.ID == 0 || n.isReplaced() || (n.leader == 0 && n.excludedBy() != nil):
		s.Role, s.Readable = Removed, false
	case !self.Voter && n.membership.hasStandby(self.Address):
		s.Role = Standby
	case !self.Voter:
		s.Role = Learner
	case n.role == raft.StateFollower:
		s.Role = Follower
	default:
		s.Role = Candidate
	}
	return s
}

func (n *Node) reportState() {
	if s := n.state(); s != n.reported {
		n.reported = s
		n.host.Changed(s)
	}
}

// excludedBy returns a member of the group in whose opinion this node's address does not belong to it, or nil.
func (n *Node) excludedBy() *peer {
	current, old := n.peers.self.address, n.recordedAddress()
	for _, p := range n.peers.list {
		isListed := p.lists(current) || p.lists(old)
		if n.isRecent(p) && p.history != "" && !n.isOtherGroup(p.history) && p.Commit >= n.decided && !isListed {
			return p
		}
	}
	return nil
}

// Status describes a node and its view of the group, for operators.
type Status struct {
	State
	ID       uint64
	LeaderID uint64 // 0 if there is no known leader; Members may not have it yet
	Address  string // "" if the node does not know its address yet

	CommitIndex, AppliedIndex, LastIndex, SnapshotIndex uint64

	MembershipIndex uint64 // the index at which Members and Format are valid
	// CurrentAt is the last time, on the clock of Host.Now, of which this follower has all commits; 0 if there is none.
	CurrentAt time.Duration

	Offset        int64 // the replication offset at AppliedIndex
	Clock         int64 // the leader's time at AppliedIndex, in Unix ms; 0 if there has been no write
	LeaderChanges int64 // since the node started
	HasQuorum     bool  // there is a leader, and this node hears from a majority of the voters
	CaughtUp      bool  // this follower lags by less than two election timeouts
	Defects       int64 // how often the dataset has broken since the node started
	Repairs       int64 // how often a new snapshot has repaired it
	Moving        bool  // Addresses may be out of date, because a voter is not at its address in the membership
	Capacity      int64 // the least Config.Capacity of this node and the members that it has heard from
	Addresses     []string
	Standbys      []string
	Members       []MemberStatus // one for each member, and one with the ID 0 for each address without a member
	Problem       string         // what keeps the group from working as it should, or ""

	// Rewinds and FailedRewinds count how often the group has lost writes of this node since it started. After a failed
	// rewind, the dataset is reloaded.
	Rewinds, FailedRewinds int64

	Lag        time.Duration // for how long this follower has known of a committed entry that it has not applied
	WrongClock bool          // a majority of the voters agrees on another time than this node's

	// StandbyLag is the time since the best standby was last known to have all writes, or UnknownLag.
	StandbyLag time.Duration
	Switching  bool // a switch has begun, and a former voter still votes
	Replaced   bool // the role is Removed because the group has been recovered at another site

	WriteLimit int64 // the bytes per second to which this leader slows its writers because followers lag, or 0

	Impediment         Impediment
	HasHealthyFollower bool // another voter follows, and reports neither trouble nor an impediment

	// SnapshotIsUrgent is set if an operator or another node waits for this node's snapshot, or writers soon would.
	SnapshotIsUrgent bool
}

// MemberStatus describes a member as another node sees it, at its current address.
type MemberStatus struct {
	Member
	RecordedAddress string // its address in the membership

	Leader    bool
	Standby   bool // its address is one of the Standbys, and it has no vote
	Reachable bool
	Unapplied uint64 // the number of committed entries that another node has stored but not applied
	// CommitIndex is what another node last reported. It is 0 unless that node is reachable.
	CommitIndex uint64
	Traits      Traits    // likewise
	Disk        DiskSpace // unknown unless it is this node or reachable
	Healthy     bool      // it is another voter, which follows and reports neither trouble nor an impediment
	// Only the leader knows the remaining fields.
	MatchIndex uint64 // it has stored the log up to this index
	Offset     int64  // and the replication stream at least up to this offset
}

// Status returns the node's status.
func (n *Node) Status() Status {
	s := Status{
		State: n.state(), ID: n.cfg.ID, Address: n.addressOf(n.cfg.ID), Addresses: n.addresses(),
		CommitIndex: n.disk.state.GetCommit(), AppliedIndex: n.dataset.at.Index, LastIndex: n.disk.lastIndex,
		SnapshotIndex: n.snapshots.stored.Index, Offset: n.dataset.at.Offset, LeaderChanges: n.leaderChanges,
		Clock: n.dataset.at.Clock, HasQuorum: n.leader != 0 && n.reachesMajority(n.membership),
		CaughtUp: n.isCaughtUp(), Defects: n.repairs.defects, Repairs: n.repairs.repairs,
		Lag: n.lag(), WrongClock: n.clocks.outvoted, LeaderID: n.leader, WriteLimit: n.writeLimit(),
		Impediment: n.impediment(), HasHealthyFollower: slices.ContainsFunc(n.membership.Members, n.isHealthyFollower),
	}
	s.Moving = n.hasDisplacedVoter() || !n.answers(n.cfg.ID)
	s.SnapshotIsUrgent = n.backlog.urgent || n.snapshots.isAwaited()
	s.MembershipIndex = n.decided
	s.Rewinds, s.FailedRewinds = n.rewinds.done, n.rewinds.failed
	s.CurrentAt = n.catchUp.currentAt
	s.Standbys, s.StandbyLag, s.Switching = n.standbys(), n.standbyLag(), n.membership.isSwitching()
	s.Replaced = n.isReplaced()
	for _, member := range n.membership.Members {
		s.Members = append(s.Members, n.memberStatus(member))
	}
	for _, address := range slices.Concat(s.Addresses, s.Standbys) {
		if !slices.ContainsFunc(n.membership.Members, func(m Member) bool { return m.Address == address }) {
			reachable := address == n.peers.self.address || n.peerAt(address) != nil
			s.Members = append(s.Members, MemberStatus{
				Member: Member{Address: address}, Reachable: reachable, Standby: slices.Contains(s.Standbys, address),
			})
		}
	}
	slices.SortStableFunc(s.Members, func(a, b MemberStatus) int { return strings.Compare(a.Address, b.Address) })
	s.Capacity = n.leastCapacity()
	s.Problem = n.problem(&s)
	return s
}

func (n *Node) leastCapacity() int64 {
	least := n.cfg.Capacity
	for _, p := range n.peers.list {
		if p.Capacity > 0 && n.membership.indexOf(p.id) >= 0 {
			least = min(least, p.Capacity)
		}
	}
	return least
}

func (n *Node) memberStatus(member Member) MemberStatus {
	s := MemberStatus{
		Member: member, Leader: member.ID == n.leader, Reachable: member.ID == n.cfg.ID || n.peerByID(member.ID) != nil,
	}
	if p := n.peerByID(member.ID); p != nil {
		s.Unapplied, s.CommitIndex = p.Health.Unapplied, p.Commit
		s.Traits, s.Healthy = p.Traits, n.isHealthyFollower(member)
		s.Disk = p.Health.Disk
	}
	if member.ID == n.cfg.ID {
		s.Disk = n.host.DiskSpace()
	}
	s.Address, s.RecordedAddress = n.addressOf(member.ID), member.Address
	s.Standby = !member.Voter && n.membership.hasStandby(member.Address)
	if n.tenure == nil {
		return s
	}
	n.raft.WithProgress(func(id uint64, _ raft.ProgressType, p tracker.Progress) {
		if id == member.ID {
			s.MatchIndex = p.Match
		}
	})
	if f := n.tenure.followers[member.ID]; f != nil {
		s.Offset = f.stored
	}
	return s
}

// problem returns the text for Status.Problem.
func (n *Node) problem(s *Status) string {
	if n.isReplaced() {
		return n.replacedProblem()
	}
	if n.isRecovering() && !n.isBroken() {
		return "RAFT RECOVER is in progress"
	}
	if n.hasNoAddress() && n.peers.unconfirmed != "" {
		return describeUnconfirmedMove(n.recordedAddress(), "is reached at "+n.peers.unconfirmed)
	}
	if p := n.excludedBy(); p != nil && n.leader == 0 {
		return n.describeExclusion(slices.Concat(p.Addresses, p.Standbys))
	}
	addresses := slices.Concat(s.Addresses, s.Standbys)
	if s.Role == Removed && !slices.Contains(addresses, s.Address) {
		return n.describeExclusion(addresses)
	}
	if s.Role == Joining {
		_, _, obstacle := n.planFounding()
		return obstacle
	}
	if obstacle := n.copyObstacle(); obstacle != "" {
		return obstacle
	}
	for _, address := range addresses {
		if obstacle := n.joinObstacle(address); obstacle != "" {
			return obstacle
		}
	}
	if fork := n.forkProblem(); fork != "" {
		return fork
	}
	var absent, broken []string
	for _, m := range s.Members {
		if p := n.peerByID(m.ID); p != nil && p.Defect != "" {
			broken = append(broken, fmt.Sprintf("the dataset of %s is broken: %s", m.Address, p.Defect))
		}
		if !m.Standby && (!m.Reachable || m.ID == 0) {
			absent = append(absent, m.Address)
		}
	}
	list := strings.Join(absent, ", ")
	switch {
	case n.diskIsStuck():
		return "the disk of this node does not complete a write"
	case !n.reachesMajority(n.membership) && n.isBroken():
		return n.repairProblem() + "; no majority of the voters is reachable; missing: " + list
	case !n.reachesMajority(n.membership) && n.hasNoAddress():
		return noOwnAddress + "; no majority of the voters is reachable; missing: " + list
	case !n.reachesMajority(n.membership):
		return "no majority of the voters is reachable; missing: " + list
	case n.isBroken():
		return n.repairProblem()
	case len(broken) != 0:
		return strings.Join(broken, "; ")
	case n.contestedAddress() != "":
		return "two nodes answer at " + n.contestedAddress() + "; check DNS"
	}
	troubles := n.troubles()
	if len(absent) != 0 {
		troubles = append(troubles, "the group tolerates fewer failures than it should; missing: "+list)
	}
	troubles = append(troubles, n.standbyProblems(s)...)
	if backlog := n.backlogProblem(); backlog != "" {
		troubles = append(troubles, backlog)
	}
	return strings.Join(troubles, "; ")
}

// joinObstacle returns why the node at one of the group's addresses cannot be a member, or "".
func (n *Node) joinObstacle(address string) string {
	p := n.peerAt(address)
	if p == nil {
		return ""
	}
	switch _, isReplaced := findReplacement(n.membership.Replaces, p.history); {
	case isReplaced:
		return address + " has stopped, and keeps its data from before the recovery; see RAFT STATUS on that node"
	case n.isOtherGroup(p.history):
		return fmt.Sprintf("%s belongs to a group of the same name that was founded or recovered separately; "+
			"on the node whose data is obsolete, move raft-dir away and restart", address)
	case p.Format < n.writtenFormat():
		return fmt.Sprintf("%s agrees only to log format %d, but the group needs %d; upgrade that node, or raise its "+
			"raft-max-log-format", address, p.Format, n.writtenFormat())
	}
	return ""
}

// describeExclusion returns the problem of a node that is not among the addresses of the group.
func (n *Node) describeExclusion(addresses []string) string {
	command := "RAFT ADD"
	if slices.Contains(n.cfg.Standbys, n.peers.self.address) {
		command += " with STANDBY"
	}
	return fmt.Sprintf("this node does not belong to the group, whose nodes are \"%s\"; to add it, send %s to the "+
		"leader", strings.Join(addresses, " "), command)
}
