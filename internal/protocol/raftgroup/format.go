package raftgroup

import (
	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/base/logfile"
)

// The formats of the log. A server that adds to what a leader may log must add a format, and use the additions only
// once State.Format allows them. The leader raises the format as soon as all nodes support a newer one.
//
//	1  Entries are ranges of the replication stream. Users, settings and scripts belong to each node.
//	2  Adds the group's users, settings and scripts, and the digests that compare the nodes' data. In the log,
//	   they are arguments of PING commands, and in a snapshot, auxiliary fields.
//	3  Adds a key for each node. The log is as in format 2.
//	4  Entries consist of records, so that messages are no part of the stream. A snapshot has one part for each
//	   kind of state: users, settings, scripts, cached scripts, slots, versions of the users, and rulings.
//	   Labels, the values for a rewind and typed notes came later under the same number, and a log may lack them.
//	   The releases that do not know them have an older version of the bus, and so cannot join a group that does.
//	5  Adds limits for users: the rules max-connections and max-cpu-percent in their definitions.
//	   A membership may have standbys, and the histories that it replaces.
//	6  Adds the receipts of writes that have come through a relay.
//
// Package raftconvert converts formats 1 to 3. The files that hold the log have their own version; see package wal.
const (
	// MinFormat is the oldest format that this server can apply.
	MinFormat = 4
	// MinWrittenFormat is the oldest format in which it logs. It follows a leader of an older one, but as the leader
	// it switches the group before anything else, so that no feature of this format has to ask for it.
	MinWrittenFormat = 5
	// Format is the newest format that this server can apply.
	Format = 6
	// ReceiptsFormat is the oldest format with receipts.
	ReceiptsFormat = 6
)

// writtenFormat returns the format in which this node logs as the leader.
func (n *Node) writtenFormat() int { return max(n.cfg.MinFormat, n.membership.Format) }

// offeredFormat returns the newest format to which this node agrees.
func (n *Node) offeredFormat() int { return max(n.cfg.MaxFormat, n.writtenFormat()) }

// commonFormat returns the newest format to which all the given nodes agree. A node that is not reachable agrees only
// to the current one, because it may come back with any version of the server.
func (n *Node) commonFormat(members []Member) int {
	format := n.offeredFormat()
	for _, member := range members {
		if p := n.peerByID(member.ID); p != nil {
			format = min(format, p.Format)
		} else if member.ID != n.cfg.ID {
			format = 0
		}
	}
	return max(format, n.writtenFormat())
}

// raiseFormat proposes a newer format, if the group is complete and all its nodes agree to one.
func (n *Node) raiseFormat() {
	next := n.membership
	next.Format = n.commonFormat(next.Members)
	if next.Format > n.membership.Format && next.hasAllVoters() {
		n.host.Logf(logfile.Notice, "All nodes of the Raft group support log format %d. Switching to it.", next.Format)
		n.proposeChange(pb.ConfChangeUpdateNode, 0, next)
	}
}

// leaveOldFormat makes the switch to Config.MinFormat the first proposal of a tenure, if the group has an older format.
// It reports whether it did. The other nodes are not asked: one that lacks the format rejects this entry, and so never
// receives those after it.
func (n *Node) leaveOldFormat() bool {
	next := n.membership
	next.Format = n.writtenFormat()
	if next.Format == n.membership.Format || !n.established() || n.tenure.changeIndex != 0 {
		return false
	}
	n.host.Logf(logfile.Notice, "This version does not write log format %d. Switching the Raft group to format %d.",
		n.membership.Format, next.Format)
	n.proposeChange(pb.ConfChangeUpdateNode, 0, next)
	return true
}
