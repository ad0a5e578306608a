package master

import (
	"slices"

	"vermilion/internal/base/crash"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/propagate"
)

// acksWait is a blocked WAIT or WAITAOF command, which waits until enough servers have the session's last write.
type acksWait struct {
	*engine.Blocked
	goal
	then func(answer func(reply []byte)) // see WhenAcknowledged; if nil, the reply is the number of acknowledgments
}

// goal is the condition that an acksWait waits for: a number of replicas that have reached given offsets.
type goal struct {
	to       propagate.Offsets
	replicas int64
	synced   bool // WAITAOF: count only writes that are fsynced to the AOF
	local    bool // WAITAOF: also require a local fsync
}

const (
	errWaitReplica = "ERR WAIT cannot be used with replica instances. Please also note that since Redis 4.0 if a " +
		"replica is configured to be writable (which is not the default) writes to replicas are just local and are " +
		"not propagated."
	errWaitAOFReplica = "ERR WAITAOF cannot be used with replica instances. Please also note that writes to replicas " +
		"are just local and are not propagated."
	errWaitNoAOF = "ERR WAITAOF cannot be used when numlocal is set but appendonly is disabled."
	errFlagRange = "ERR value is out of range, value must between 0 and 1"
)

// wait implements WAIT numreplicas timeout.
func (m *Master) wait(s *engine.Session, c *command.Ctx) {
	if m.IsReplica() {
		c.Error(errWaitReplica)
		return
	}
	wanted, ok := c.IntArg(1)
	if !ok {
		return
	}
	if until, ok := c.BlockArg(2); ok {
		m.await(s, c, until, goal{to: lastWriteOffsets(s, c), replicas: wanted})
	}
}

// waitAOF implements WAITAOF numlocal numreplicas timeout.
func (m *Master) waitAOF(s *engine.Session, c *command.Ctx) {
	local, ok := c.IntArg(1)
	if !ok {
		return
	}
	if local < 0 || local > 1 {
		c.Error(errFlagRange)
		return
	}
	wanted, ok := c.IntArgOr(2, command.ErrNotPositive)
	if !ok {
		return
	}
	if wanted < 0 {
		c.Error(command.ErrNotPositive)
		return
	}
	until, ok := c.BlockArg(3)
	switch {
	case !ok:
	case m.IsReplica():
		c.Error(errWaitAOFReplica)
	case local != 0 && !m.persist.AOF.Enabled():
		c.Error(errWaitNoAOF)
	default:
		m.await(s, c, until, goal{to: lastWriteOffsets(s, c), replicas: wanted, synced: true, local: local != 0})
	}
}

// lastWriteOffsets returns the AOF and replication offsets as of the session's last write.
func lastWriteOffsets(s *engine.Session, c *command.Ctx) propagate.Offsets {
	now := s.Loop.Engine.Changes.Offsets()
	// Nothing has been written since the current batch began, or this is the batch's first command.
	if now == s.Loop.BatchOffsets || len(s.Loop.Argv) != 0 && &c.Args[0] == &s.Loop.Argv[0] {
		return s.LastWrite
	}
	return now
}

// await replies with the number of acknowledgments when the goal is reached or the deadline until passes. A blocked
// command belongs to its session's event loop, which rechecks the goal whenever a replica or the AOF makes progress.
func (m *Master) await(s *engine.Session, c *command.Ctx, until int64, g goal) {
	reply, reached := m.progress(g)
	if reached || !c.MayBlock() {
		c.Buf = append(c.Buf, reply...)
		return
	}
	s.Block(c, until)
	m.addWait(s, &acksWait{Blocked: s.Blocked, goal: g}, func() []byte {
		reply, _ := m.progress(g)
		return reply
	})
}

// addWait registers w with the blocked session's event loop, which rechecks it on progress. late returns the reply in
// case of a timeout.
func (m *Master) addWait(s *engine.Session, w *acksWait, late func() []byte) {
	l := m.loopState(s.Loop)
	w.OnTimeout = late
	w.OnEnd = func() {
		i := slices.Index(l.awaiting, w)
		l.awaiting = slices.Delete(l.awaiting, i, i+1)
		l.numAwaiting.Add(-1)
	}
	l.awaiting = append(l.awaiting, w)
	l.numAwaiting.Add(1)
	m.needAcks.Store(true)
}

// WhenAcknowledged blocks the session until all online replicas have acknowledged the command that it has just
// propagated. It then calls do on a new goroutine to produce the reply. If the deadline until (Unix ms) passes first,
// the session gets an error.
func (m *Master) WhenAcknowledged(
	s *engine.Session, c *command.Ctx, until int64, do func(answer func(reply []byte)),
) {
	to := m.Changes.Offsets()
	to.Stream += int64(engine.RequestSize(c.Args)) // the command is appended to the stream only when its unit ends
	s.Block(c, until)
	online := m.countAcknowledged(goal{}) // the other replicas receive the command with or after their snapshot
	w := &acksWait{Blocked: s.Blocked, goal: goal{to: to, replicas: online}, then: do}
	m.addWait(s, w, func() []byte {
		s.Loop.CountError(engine.ErrTooFewReplicas, 1)
		return []byte("-" + engine.ErrTooFewReplicas + "\r\n")
	})
}

// AllAcceptSetSlot reports whether there is at least one replica and all replicas accept CLUSTER SETSLOT from their
// master.
func (m *Master) AllAcceptSetSlot() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.list) != 0 && !slices.ContainsFunc(m.list, func(r *Replica) bool { return !r.acceptsSetSlot })
}

// AllVermilion reports whether there is at least one replica and all replicas are Vermilion servers.
func (m *Master) AllVermilion() bool {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.list) != 0 && !slices.ContainsFunc(m.list, func(r *Replica) bool { return !r.isVermilion })
}

// progress returns the WAIT or WAITAOF reply for the current state, and whether g has been reached. It runs inside the
// gate on an event loop.
func (m *Master) progress(g goal) (reply []byte, reached bool) {
	n := m.countAcknowledged(g)
	if !g.synced {
		return resp.AppendInt(nil, n), n >= g.replicas
	}
	local := int64(0)
	if m.persist.Synced(g.to.File) {
		local = 1
	}
	reply = resp.AppendInt(resp.AppendInt(resp.AppendArray(nil, 2), local), n)
	return reply, n >= g.replicas && (local == 1 || !g.local)
}

// countAcknowledged returns the number of replicas that have reached the offset of g.
func (m *Master) countAcknowledged(g goal) (n int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	for _, r := range m.list {
		has := r.Acked.Load()
		if g.synced && has >= 0 {
			has = r.synced.Load()
		}
		if has >= 0 && has >= g.to.Stream {
			n++
		}
	}
	return n
}

// wakeWaiters makes all event loops recheck their commands that wait for replicas or for the AOF. Any goroutine may
// call it.
func (m *Master) wakeWaiters() {
	m.progressed.broadcast()
	for _, l := range m.loops {
		if l.numAwaiting.Load() != 0 {
			l.Post(l.serveAcked)
		}
	}
}

// serveAcked replies to the loop's blocked commands whose goals have been reached.
func (l *replicaLoop) serveAcked() {
	l.Enter()
	for _, w := range slices.Clone(l.awaiting) {
		if w.Done {
			continue
		}
		reply, reached := l.master.progress(w.goal)
		if w.local && !l.master.persist.AOF.Enabled() {
			reply, reached = []byte("-"+errWaitNoAOF+"\r\n"), true
			l.CountError(errWaitNoAOF, 1)
		}
		if !reached {
			continue
		}
		w.Done = true
		if w.then == nil {
			l.FinishBlocked(w.Blocked, reply)
			continue
		}
		answer := func(reply []byte) {
			w.Session.Post(func() {
				l.Enter()
				l.FinishBlocked(w.Blocked, reply)
				l.Leave()
			})
		}
		go crash.Guarded(func() { w.then(answer) })()
	}
	l.EnforceClientLimits()
	l.Leave()
}
