package master

import (
	"slices"

	"vermilion/internal/base/crash"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/propagate"
)

// acksWait is what WAIT and WAITAOF wait for: that some servers have the session's last change.
type acksWait struct {
	*engine.Blocked
	goal
	then func(answer func(reply []byte)) // see WhenAcknowledged; nil: the reply is how far the goal is
}

// goal is how many servers are to have what, and where.
type goal struct {
	to       propagate.Reach
	replicas int64
	synced   bool // WAITAOF: in their append-only files, on the disk,
	here     bool // and in this server's own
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

// wait is WAIT numreplicas timeout.
func (a *Replicas) wait(s *engine.Session, c *command.Ctx) {
	if a.IsReplica() {
		c.Error(errWaitReplica)
		return
	}
	wanted, ok := c.IntArg(1)
	if !ok {
		return
	}
	if until, ok := c.BlockArg(2); ok {
		a.await(s, c, until, goal{to: lastChange(s, c), replicas: wanted})
	}
}

// waitAOF is WAITAOF numlocal numreplicas timeout.
func (a *Replicas) waitAOF(s *engine.Session, c *command.Ctx) {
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
	case a.IsReplica():
		c.Error(errWaitAOFReplica)
	case local != 0 && !a.persist.AOF.On():
		c.Error(errWaitNoAOF)
	default:
		a.await(s, c, until, goal{to: lastChange(s, c), replicas: wanted, synced: true, here: local != 0})
	}
}

// lastChange is how far the logs of changes were when the session had last changed something.
func lastChange(s *engine.Session, c *command.Ctx) propagate.Reach {
	now := s.Loop.Engine.Changes.Reach()
	if now == s.Loop.Reach || len(s.Loop.Argv) != 0 && &c.Args[0] == &s.Loop.Argv[0] { // the first of its group
		return s.Wrote
	}
	return now
}

// await replies when the goal is reached, or with how far it is when the time is over. A command that waits belongs to
// its session's loop alone. When replicas or the disk make progress, the loops that have such commands check them
// again.
func (a *Replicas) await(s *engine.Session, c *command.Ctx, until int64, g goal) {
	reply, reached := a.progress(g)
	if reached || !c.MayBlock {
		c.Buf = append(c.Buf, reply...)
		return
	}
	c.Wait = command.Wait{Until: until}
	s.Block(c, c.Row)
	a.addWait(s, &acksWait{Blocked: s.Blocked, goal: g}, func() []byte {
		reply, _ := a.progress(g)
		return reply
	})
}

// addWait has the blocked session's loop look at a wait whenever there is progress. late is the reply if the time is
// over before.
func (a *Replicas) addWait(s *engine.Session, w *acksWait, late func() []byte) {
	here := a.of(s.Loop)
	w.Late = late
	w.Ended = func() {
		i := slices.Index(here.awaiting, w)
		here.awaiting = slices.Delete(here.awaiting, i, i+1)
		here.waiting.Add(-1)
	}
	here.awaiting = append(here.awaiting, w)
	here.waiting.Add(1)
	a.askAcks.Store(true)
}

// WhenAcknowledged has the session wait until all replicas have the command that it has just put into the log, or until
// a time, Unix ms, when it gets an error. Then do, on a goroutine of its own, finds its reply.
func (a *Replicas) WhenAcknowledged(
	s *engine.Session, c *command.Ctx, until int64, do func(answer func(reply []byte)),
) {
	to := a.Changes.Reach()
	to.Stream += int64(engine.RequestSize(c.Args)) // it gets there when this unit ends
	c.Wait = command.Wait{Until: until}
	s.Block(c, c.Row)
	online := a.acknowledged(goal{}) // others get it with their snapshot, or behind that
	w := &acksWait{Blocked: s.Blocked, goal: goal{to: to, replicas: online}, then: do}
	a.addWait(s, w, func() []byte {
		s.Loop.CountError(engine.ErrTooFewReplicas, 1)
		return []byte("-" + engine.ErrTooFewReplicas + "\r\n")
	})
}

// TakeSlotOrders says whether there are replicas, and all of them take CLUSTER SETSLOT from their master.
func (a *Replicas) TakeSlotOrders() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.list) != 0 && !slices.ContainsFunc(a.list, func(r *Replica) bool { return !r.slotOrders })
}

// AllKin says that there are replicas, and that all of them are Vermilions.
func (a *Replicas) AllKin() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.list) != 0 && !slices.ContainsFunc(a.list, func(r *Replica) bool { return !r.kin })
}

// progress is the reply that tells how far a goal is, and whether it is reached. On a loop inside the gate.
func (a *Replicas) progress(g goal) (reply []byte, reached bool) {
	n := a.acknowledged(g)
	if !g.synced {
		return resp.AppendInt(nil, n), n >= g.replicas
	}
	here := int64(0)
	if a.persist.Synced(g.to.File) {
		here = 1
	}
	reply = resp.AppendInt(resp.AppendInt(resp.AppendArray(nil, 2), here), n)
	return reply, n >= g.replicas && (here == 1 || !g.here)
}

// acknowledged is how many replicas have what a goal wants them to have.
func (a *Replicas) acknowledged(g goal) (n int64) {
	a.mu.Lock()
	defer a.mu.Unlock()
	for _, r := range a.list {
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

// callWaiting has all loops look at their commands that wait for replicas or for the disk. Any goroutine may call it.
func (a *Replicas) callWaiting() {
	a.progressed.broadcast()
	for _, here := range a.loops {
		if here.waiting.Load() != 0 {
			here.Post(here.serveAcked)
		}
	}
}

// serveAcked answers the loop's commands for which enough servers have come far enough.
func (l *replicaLoop) serveAcked() {
	l.Enter()
	for _, w := range slices.Clone(l.awaiting) {
		if w.Over {
			continue
		}
		reply, reached := l.all.progress(w.goal)
		if w.here && !l.all.persist.AOF.On() {
			reply, reached = []byte("-"+errWaitNoAOF+"\r\n"), true
			l.CountError(errWaitNoAOF, 1)
		}
		if !reached {
			continue
		}
		w.Over = true
		if w.then == nil {
			l.Answer(w.Blocked, reply)
			continue
		}
		answer := func(reply []byte) {
			w.Session.Post(func() {
				l.Enter()
				l.Answer(w.Blocked, reply)
				l.Leave()
			})
		}
		go crash.Guarded(func() { w.then(answer) })()
	}
	l.DropOverfull()
	l.Leave()
}
