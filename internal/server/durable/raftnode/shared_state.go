package raftnode

import (
	"errors"
	"io/fs"
	"strings"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/server/engine"
)

// stateHost implements groupstate.Node.
type stateHost struct{ *Group }

// History implements groupstate.Node.
func (g *Group) History() string { return g.history }

// IsBehind implements groupstate.Node.
func (g *Group) IsBehind() bool {
	s := g.Status()
	return g.engine.Conditions.Any(engine.NotLeader) && !(s.Readable && s.CaughtUp)
}

// RefuseChange implements groupstate.Node.
func (h stateHost) RefuseChange(s *engine.Session) string {
	text := h.Refuse(s, engine.WritesData)
	if !strings.HasPrefix(text, "READONLY") {
		return text
	}
	return "READONLY Users, scripts and most settings belong to the whole Raft group. Send this command to the " +
		"leader, " + clientAddress(h.Status().Leader) + "."
}

// MayChangeState implements engine.Group.
func (g *Group) MayChangeState(row *cmdtable.Row) bool { return g.Shared.MayChange(row) }

const usersFile = "users"

// resumeUsers replaces the users of the node's files with the last known ones of the group. The gate must be held
// exclusively.
func (g *Group) resumeUsers() {
	g.Shared.Init()
	checkpoint, err := g.dir.ReadChecked(usersFile)
	if err == nil {
		err = g.Shared.ResumeUsers(checkpoint)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		g.log.Warningf("Can't read %s, so this node has older users until it has replayed its log: %v",
			g.dir.Join(usersFile), err)
	}
}

// checkpointUsers keeps usersFile up to date.
func (g *Group) checkpointUsers() {
	const interval, intervalAfterError = 50 * time.Millisecond, 10 * time.Second
	store := func(checkpoint []byte) error { return g.dir.WriteChecked(usersFile, checkpoint) }
	for running := true; running; running = g.sleep(interval) {
		select {
		case <-g.ctx.Done():
			return
		case <-g.Shared.CheckpointDue():
		}
		if err := g.Shared.CheckpointUsers(g.ctx, store); err != nil {
			g.log.Warningf("Can't write %s: %v", g.dir.Join(usersFile), err)
			g.sleep(intervalAfterError)
		}
	}
}

// sleep waits for some time, and reports whether the node is still running.
func (g *Group) sleep(d time.Duration) bool {
	select {
	case <-g.ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
