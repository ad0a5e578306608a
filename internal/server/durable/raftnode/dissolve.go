package raftnode

import (
	"errors"

	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/groupstate"
)

// This file has the node's part in becoming a single server.

// CheckDissolve returns an error unless this node is all that is left of its group, and has its data.
func (g *Group) CheckDissolve() error {
	var s raftgroup.Status
	g.withNode(func(n *raftgroup.Node) { s = n.Status() })
	switch {
	case g.cfg.AnswersAsCluster():
		return errors.New("a node with raft-cluster or cluster-enabled cannot become a single server; use " +
			"redis-migrate")
	case len(s.Members) > 1:
		return errors.New("the group has other nodes; remove them with RAFT REMOVE first")
	}
	return g.CheckLeader()
}

// Dissolve makes Stop set the node's files aside. The caller has saved all that a single server needs.
func (g *Group) Dissolve() { g.dissolved.Store(true) }

// retireIfDissolved is called by Stop, when nothing writes to raft-dir any more.
func (g *Group) retireIfDissolved() {
	if !g.dissolved.Swap(false) {
		return
	}
	if err := g.dir.Retire(); err != nil {
		g.log.Warningf("Can't set the files of the Raft node aside: %v. Move %s away.", err, g.dir.Path)
	}
}

// RecordUnapplied brings the note of raftdir.Dir.RecordUnapplied up to date, for a shutdown. The gate must be held.
func (g *Group) RecordUnapplied() {
	files, err := g.Shared.ReadFiles(nil)
	if err != nil { // an operator may have removed the lines of the group already
		files = g.lastFiles.Load()
	}
	if files != nil && g.Shared.HasGroupUsers() && !g.dissolved.Load() {
		changes, _ := g.Shared.Preview(groupstate.Request{Files: files}) // only items can make it fail
		g.recordUnapplied(changes)
	}
}

// recordUnapplied stores the differences between the node's files and the group. A node that is behind cannot tell
// that there are none.
func (g *Group) recordUnapplied(changes []string) {
	if len(changes) == 0 && g.IsBehind() {
		return
	}
	if err := g.dir.RecordUnapplied(len(changes) != 0); err != nil {
		g.log.Warningf("Can't record whether this node's files differ from the group: %v", err)
	}
}
