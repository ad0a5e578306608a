package raftnode

import (
	"context"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
)

// runTasks performs the node's tasks on the dataset.
func (m *member) runTasks() {
	g := m.group
	for {
		select {
		case t := <-m.tasks:
			g.hasTask.Store(true)
			m.runTask(t)
			g.hasTask.Store(false)
		case <-g.snapshotTurn:
			m.do((*raftgroup.Node).RetrySnapshot)
		case <-m.ctx.Done():
			if t := g.leaderLog.current.Load(); t != nil && g.ctx.Err() == nil { // another member will take over
				t.lease.Store(0)
				t.ended.Store(true)
				g.stopExecuting()
				g.endTenure()
			}
			return
		}
	}
}

func (m *member) runTask(t task) {
	g := m.group
	done := func(offset int64, err error) { m.do(func(n *raftgroup.Node) { n.TaskDone(offset, err) }) }
	unconfirmed := m.unconfirmed
	m.unconfirmed = nil
	switch t.Kind {
	case raftgroup.TaskLoad:
		done(0, g.load(m.ctx, t.Task))
	case raftgroup.TaskApply:
		data := concat(m.applyBuffer, t.Data)
		if cap(data) <= maxIdleBuffer {
			m.applyBuffer = data
		}
		began := m.applying.begin()
		err := g.feeder.apply(m.ctx, data, t.SkipFailures)
		m.applying.end()
		g.timings.apply.stop(began)
		if err == nil && len(data) < smallApplySize && !t.SkipFailures {
			m.pauseApplying(began)
		}
		done(g.changes.Offsets().Stream, err)
	case raftgroup.TaskPreserve:
		g.preserve(m.ctx, t.Defect)
		done(0, nil)
	case raftgroup.TaskLead:
		g.lead(m.ctx, t.tenure, t.Clock)
		done(0, nil)
	case raftgroup.TaskFollow:
		m.follow(t.Planned, done)
	case raftgroup.TaskRewind:
		m.rewind(t.Offset, unconfirmed, done)
	case raftgroup.TaskProbe:
		m.probe()
		done(0, nil)
	case raftgroup.TaskSnapshot:
		offset, write, err := g.beginSnapshot()
		done(offset, err)
		if err == nil {
			m.spawn(func() {
				file, err := write(m.ctx)
				m.do(func(n *raftgroup.Node) { n.SnapshotWritten(file, err) })
			})
		}
	}
}

// maxScriptTimeouts is the number of election timeouts by which scripts may make a follower lag.
const maxScriptTimeouts = 10

// mustKillScript reports whether a script that has been running for the given time is in the way of the group. It is
// called by that script, which holds the gate exclusively.
//
// The writes of a deposed leader will not commit, and a script on a follower cannot have written anything.
func (g *Group) mustKillScript(running time.Duration) bool {
	g.health.noteScript(running)
	if !g.engine.Conditions.Any(engine.NotLeader) {
		return g.leaderLog.current.Load().ended.Load()
	}
	if running < g.timeout/10 || !g.hasTask.Load() {
		return false
	}
	s := g.Status()
	mayBeNeeded := s.Leader == "" || s.Role == raftgroup.Leader
	return mayBeNeeded || s.Lag > maxScriptTimeouts*g.timeout
}

// withoutBlockingDebugger refuses SCRIPT DEBUG SYNC on a follower. A script that waits for its user cannot be killed.
func (g *Group) withoutBlockingDebugger(debug engine.Handler) engine.Handler {
	return func(s *engine.Session, c *command.Ctx) {
		if c.Is(2, "sync") && g.engine.Conditions.Any(engine.NotLeader) {
			refuseInGroup(c, "SCRIPT DEBUG SYNC on a follower", "use SCRIPT DEBUG YES")
			return
		}
		debug(s, c)
	}
}

// No client waits for a follower to apply an entry. After a small task, it therefore lets more entries accumulate,
// which leaves the CPU to the acknowledgments that clients do wait for.
const (
	smallApplySize = 128 << 10
	applyInterval  = 20 * time.Millisecond
)

// pauseApplying waits until applyInterval, or a tick if that is shorter, has passed since a task began. It does not
// wait when the node may be about to lead.
func (m *member) pauseApplying(began time.Time) {
	g := m.group
	if role := g.Status().Role; role != raftgroup.Follower && role != raftgroup.Standby {
		return
	}
	select {
	case <-m.changed:
	case <-time.After(min(applyInterval, g.timeout/raftgroup.TicksPerElection) - time.Since(began)):
	}
}

// probe returns when the event loops respond and no slow script keeps them from serving clients. It does not wait for a
// script once the node has stopped leading, which ends the script.
func (m *member) probe() {
	g := m.group
	g.engine.OnEachLoop(func(*engine.Loop) {})
	t := g.leaderLog.current.Load()
	g.await(time.Hour, func() bool {
		g.worker.Enter()
		defer g.worker.Leave()
		return g.scripts.Running == nil || t == nil || t.ended.Load() || m.ctx.Err() != nil
	})
}

// maxClockWait is the longest time for which a new leader waits until its clock has reached that of the old one.
const maxClockWait = 2 * time.Second

// lead makes the server execute the commands of clients. clock is the latest time in the log, in Unix ms.
func (g *Group) lead(ctx context.Context, t *tenure, clock int64) {
	// Clients should not see time go back. Following a clock that is far ahead would expire keys early for good.
	if behind := time.UnixMilli(clock).Sub(g.space.Now()); behind > maxClockWait {
		g.log.Warningf("The clock of this node is %v behind that of the previous leader. Keys will expire that much "+
			"later. Synchronize the clocks of all nodes.", behind.Round(time.Millisecond))
	} else {
		time.Sleep(behind)
	}
	w := g.worker
	g.engine.CloseGateBetweenScripts(w, ctx)
	defer w.OpenAndLeave()
	if ctx.Err() != nil {
		return
	}
	g.feeder.close(w)
	t.offset = g.changes.Stream.State().Offset
	g.changes.SetCommitted(t.offset)
	g.leaderLog.current.Store(t)
	g.indexes.RequireComplete()
	if g.cfg.RaftCluster == "" { // in a cluster, a key can move to a leader that has the same term
		g.space.TagCursorsWithTerm(t.term)
	}
	g.space.RestartStaleScans(true)
	g.engine.Become(engine.Role{})
	if g.Shared.Establish(w) {
		signal(g.leaderLog.wake)
	}
	g.links.Begin(t.term)
	g.updateConditions()
	g.engine.ResumePostponed()
	g.log.Noticef("This node now serves clients as the leader")
}

// follow performs TaskFollow, and calls done with its result.
//
// In a planned transfer, the commands that have run get their replies, and later ones wait. Their connections are
// closed only when the next leader is known, so that the clients find it at the first attempt.
func (m *member) follow(planned bool, done func(offset int64, err error)) {
	g := m.group
	t := g.leaderLog.current.Load()
	t.planned.Store(planned)
	offset := g.stopExecuting()
	m.unconfirmed = g.leaderLog.unconfirmed(t)
	if !planned {
		g.endTenure()
		done(offset, nil)
		return
	}
	awaitCommit := g.leaderLog.CommitWaiter()
	awaitCommit()
	for range 2 { // a loop sends the replies at the end of the first turn
		g.engine.OnEachLoop(func(*engine.Loop) {})
	}
	done(offset, nil)
	g.await(time.Hour, func() bool { return t.ended.Load() || m.ctx.Err() != nil })
	g.await(g.timeout, func() bool { return g.Status().Leader != "" })
	g.endTenure()
}

// stopExecuting turns the server into a follower, and returns its replication offset. A slow script is waited for as
// long as the node leads; see mustKillScript.
func (g *Group) stopExecuting() (offset int64) {
	w := g.worker
	g.engine.CloseGateBetweenScripts(w, g.ctx)
	defer w.OpenAndLeave()
	g.engine.Conditions.Set(engine.LogFull, false)
	g.space.RenewCursorTag() // a later leader will reuse the tag of this term
	g.space.RestartStaleScans(false)
	g.becomeFollower()
	g.engine.EndLeaseWait()
	g.updateConditions()
	return g.changes.Stream.State().Offset
}

// endTenure discards the replies that the last tenure has not confirmed, and stops holding replies.
//
// Like Sentinel, it disconnects all clients, so that they look for the new leader. Relays take theirs there.
func (g *Group) endTenure() {
	g.links.End()
	g.engine.DisconnectClients(g.worker, func(s *engine.Session) bool {
		return isAskingAboutGroup(s) || bringsMessages(s)
	})
	g.worker.Exclusively(func() {
		if g.leaderLog.uncommitted() != 0 {
			g.persist.CancelBackup("the leader of the Raft group has changed")
		}
		g.replicas.DisconnectAll(g.worker)
		g.changes.SetCommitted(changelog.AllCommitted)
		g.leaderLog.current.Store(nil)
	})
	g.leaderLog.mu.Lock()
	defer g.leaderLog.mu.Unlock()
	if t := g.leaderLog.latest; t.ended.Load() {
		t.batches = nil // release the memory
		t.taken, t.spares = nil, nil
	}
	g.engine.ReleaseReplies()
}

// bringsMessages reports whether a client may be the leader of another shard that passes on messages. It can take them
// to the next leader only if this node refuses them, because after a disconnection they might arrive twice.
func bringsMessages(s *engine.Session) bool {
	row := s.LastRow()
	return s.Auth.Peer && s.Roles.Importer == nil && (row == nil || row.Name == "publish" || row.Name == "ping")
}

// isAskingAboutGroup reports whether a client's last command was RAFT or SENTINEL, or it uses the
// Sentinel port.
func isAskingAboutGroup(s *engine.Session) bool {
	row := s.LastRow()
	return s.Via() == engine.SentinelPort || (row != nil && row.Flags&cmdtable.OnlyGroup != 0)
}
