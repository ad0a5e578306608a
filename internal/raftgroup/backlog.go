package raftgroup

import "time"

// The backlog is the part of the log that a restart would replay. Its cost is its size in bytes or, if that is more,
// the size of a log of simple writes that takes as long to replay.
//
//	0 ─────────── threshold ─────────── threshold + slack/2 ─────────── threshold + slack
//	              a snapshot begins     writers pause now and then      they pause most of the time
//
// A node whose backlog grows faster than it applies the log and takes snapshots asks the leader to pause the writers
// for some ticks of each election timeout. It never asks for all ticks, and it stops asking when that does not help,
// because a long log is better than a group that one node can stop.

// replayRate is the number of bytes that a second of work counts for.
const replayRate = 64 << 20

// maxPause is the largest number of ticks per election timeout for which writers pause.
const maxPause = TicksPerElection - 1

// backlogState is the result of the last call of tickBacklog.
type backlogState struct {
	excessive bool          // the cost is above threshold + slack/2
	since     time.Duration // when it became so, or when the node has last stored a snapshot
	pause     int           // see Hello.Pause
}

// snapshotThreshold returns the cost at which a snapshot is due. Waiting for a log as large as the snapshot bounds the
// write amplification.
func (n *Node) snapshotThreshold() int64 {
	return max(n.cfg.SnapshotLogSize, n.snapshots.stored.File.Size)
}

// backlogCost returns the cost of a backlog of the given size in bytes.
func (n *Node) backlogCost(size int64) int64 {
	if size == 0 { // writes that have changed nothing
		return 0
	}
	work := n.host.Work() - n.snapshots.coveredWork
	return max(size, int64(work.Seconds()*replayRate))
}

// tickBacklog decides for how long this node asks the writers to pause.
func (n *Node) tickBacklog() {
	b, threshold := &n.backlog, n.snapshotThreshold()
	// The entries that a follower has not applied yet count too.
	cost := n.backlogCost(n.log.SizeAfter(n.snapshots.stored.Index))
	halfSlack := max(threshold, n.cfg.MinLogSlack) / 2
	excess := cost - threshold
	if excess <= halfSlack {
		*b = backlogState{}
		return
	}
	if !b.excessive {
		b.excessive, b.since = true, n.host.Now()
	}
	b.pause = 0
	if n.pauseHelps() {
		b.pause = int(min(1+(excess-halfSlack)*maxPause/halfSlack, maxPause))
	}
}

// pauseHelps reports whether this node is working off its backlog, and is important enough for writers to wait.
func (n *Node) pauseHelps() bool {
	const slowSnapshotRate = 16 << 20 // bytes per second
	s, now := &n.snapshots, n.host.Now()
	patience := max(30*n.cfg.ElectionTimeout, time.Duration(n.snapshotThreshold()/slowSnapshotRate)*time.Second)
	isBlocked := !s.running && (now < s.notBefore || s.transfers != 0)
	isServing := n.membership.member(n.cfg.ID).Voter && (n.isReadable() || n.serving())
	return isServing && !isBlocked && now-n.backlog.since < patience
}

// pausesWriters reports whether the leader's writers have to wait during the current tick.
func (n *Node) pausesWriters() bool {
	pause := n.backlog.pause
	for _, member := range n.membership.Members {
		if p := n.peerByID(member.ID); p != nil {
			pause = max(pause, p.Pause)
		}
	}
	return int(n.ticks%TicksPerElection) < min(pause, maxPause)
}

// backlogProblem describes an excessive backlog that lasts, or returns "".
func (n *Node) backlogProblem() string {
	switch b := &n.backlog; {
	case !b.excessive || n.host.Now()-b.since < stallTimeouts*n.cfg.ElectionTimeout:
		return ""
	case b.pause != 0:
		return "writes are slowed down until this node has applied its log and written a snapshot"
	case n.snapshots.transfers != 0:
		return "the log of this node keeps growing until another node has received its snapshot"
	}
	return "the log of this node keeps growing, because it does not complete a snapshot; see its log file"
}
