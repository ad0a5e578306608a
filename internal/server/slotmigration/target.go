package slotmigration

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
)

// arrival is a task at its target: the engine.Importer of the session that brings the keys. It is a keyspace.Listener
// that hears when they are lost. All of it is used with the gate closed, or on the session's loop inside the gate.
type arrival struct {
	h       *Handover
	task    *task
	session *engine.Session
	broken  atomic.Bool // the keys here differ from the source's; any worker may set it
	paused  int64       // when the source said that it had paused writes, by cluster.State.Now; 0: it has not
}

// arriving is what brings the keys of a slot, or nil; the gate must be closed.
func (h *Handover) arriving(slot int) *arrival {
	for _, a := range h.arrivals {
		if a.task.slots.Has(slot) {
			return a
		}
	}
	return nil
}

// Imports implements engine.Importer.
func (a *arrival) Imports(slot int) bool { return a.task.slots.Has(slot) && !a.task.given }

// Failed implements engine.Importer.
func (a *arrival) Failed() { a.broken.Store(true) }

// Leave implements engine.Importer.
func (a *arrival) Leave() {
	if a.task.given { // the slots have been accepted, and claim ends the arrival
		return
	}
	a.h.mu.Lock()
	known := a.task.phase >= succeeded // why it has ended
	a.h.mu.Unlock()
	if !known {
		a.h.enter(a.task, failed, "Connection lost to source. Its CLUSTER GETSLOTMIGRATIONS may say more.")
	}
	a.h.run(func() { _ = a.h.alone(func(*keyspace.Worker) { a.h.forget(a) }) }) // it fails if the server ends
}

// bring is CLUSTER SYNCSLOTS BRING task source range...: the client is the source, and sends the keys from now on.
func (h *Handover) bring(s *engine.Session, c *command.Ctx) {
	ranges, ok := rangesFrom(c, 5)
	if !ok {
		return
	}
	slots, id, source := cluster.SetOf(ranges), string(c.Args[3]), string(c.Args[4])
	h.mu.Lock()
	t := h.find(id)
	h.mu.Unlock()
	if s.Importer != nil || t != nil && (t.over() || t.slots != slots || t.leaves) {
		c.Error(errNoJob)
		return
	}
	if h.overlapping(&slots, t) != nil {
		c.Error("ERR Slot is already being imported on the target by a different migration")
		return
	}
	empty := true
	for slot := range slots.All() {
		if h.swept.Has(slot) || h.Space.SlotLen(slot) != 0 || h.arriving(slot) != nil {
			empty = false
		}
	}
	var err error
	me := ""
	h.member.Node.Apply(c.W, func(state *cluster.State) {
		me, err = state.Self.ID, state.Expect(&slots, source)
	})
	switch {
	case err != nil:
		c.Error("ERR " + err.Error())
		return
	case !empty: // of a migration that has failed; sweep deletes them
		c.Error("TRYAGAIN Keys from before are being deleted")
		return
	}
	if t == nil {
		t = h.add(&task{id: id, ranges: ranges, source: source, target: me})
	}
	h.enter(t, copies, "")
	a := &arrival{h: h, task: t, session: s}
	h.arrivals = append(h.arrivals, a)
	h.Space.Listen(a, true)
	s.Importer = a
	h.replicate(ranges, "FROM", source)
	h.replyWhenKept(s)
	c.OK()
}

// replyWhenKept has the client wait until all that this node has decided is on disk.
func (h *Handover) replyWhenKept(s *engine.Session) {
	done := s.Loop.HoldReply()
	h.member.Node.WhenKept(func() { done(nil) })
}

// copied is CLUSTER SYNCSLOTS COPIED task source: what follows are changes.
func (h *Handover) copied(s *engine.Session, c *command.Ctx) {
	if a, ok := s.Importer.(*arrival); ok {
		h.enter(a.task, follows, "")
	}
	c.OK()
}

// noteProgress is CLUSTER SYNCSLOTS PROGRESS keys-total keys-sent bytes-sent time-left.
func (h *Handover) noteProgress(s *engine.Session, c *command.Ctx) {
	a, ok := s.Importer.(*arrival)
	if !ok || len(c.Args) != 7 {
		c.Error(errNoJob)
		return
	}
	var p progress
	for i, field := range []*int64{&p.keysTotal, &p.keysSent, &p.bytesSent, &p.timeLeft} {
		if *field, ok = c.IntArg(3 + i); !ok {
			return
		}
	}
	h.update(func() { a.task.progress = p })
	c.OK()
}

const (
	errNoJob         = "ERR No such slot migration job"
	errBroken        = reason("A command of the migration has failed, or a client has changed its keys on the target")
	errReplicaBehind = reason("A replica of the target does not have the keys")
)

// arrivalOf returns the intact arrival of a session for the task that argument 3 names. If there is none, that is the
// reply.
func arrivalOf(s *engine.Session, c *command.Ctx) *arrival {
	a, ok := s.Importer.(*arrival)
	switch {
	case !ok || len(c.Args) != 5 || a.task.id != string(c.Args[3]) || a.task.given:
		c.Error(errNoJob)
	case a.broken.Load():
		c.Buf = append(c.Buf, a.refuse(errBroken)...)
	default:
		return a
	}
	return nil
}

// awaitKeysOnReplicas waits until all online replicas have the keys, but for those that have failed; and at least one.
// It returns how many have them.
func (h *Handover) awaitKeysOnReplicas(timeout time.Duration) (int, error) {
	ctx, cancel := context.WithTimeoutCause(h.ctx, timeout, errReplicaBehind)
	defer cancel()
	return h.awaitReplicas(ctx, func(acked, missing, failed int) bool {
		return missing == 0 && (acked != 0 || failed == 0)
	})
}

// secure is CLUSTER SYNCSLOTS SECURE task source. It replies when the keys that have come are on the replicas, and on
// the disk if the append-only file is synced in time. The source will delete them.
func (h *Handover) secure(s *engine.Session, c *command.Ctx) {
	a := arrivalOf(s, c)
	if a == nil {
		return
	}
	syncs := h.Cfg.Appendfsync != config.FsyncNo
	s.Loop.HoldReplyFor(c, func() []byte {
		if _, err := h.awaitKeysOnReplicas(replicaTimeout); err != nil {
			return a.refuse(err)
		}
		if syncs {
			ctx, cancel := context.WithTimeout(h.ctx, replicaTimeout)
			defer cancel()
			_ = h.replicas.Await(ctx, h.replicas.OnDisk) // as with any write, a slow disk stops nothing
		}
		return []byte("+OK\r\n")
	})
}

// refuse notes why an import has failed, and returns that as a reply.
func (a *arrival) refuse(why error) []byte {
	a.h.end(a.task, why)
	reply := resp.Writer{Proto: 2}
	reply.Error("ERR " + why.Error())
	return reply.Buf
}

// notePause is CLUSTER SYNCSLOTS PAUSED task source.
func (h *Handover) notePause(s *engine.Session, c *command.Ctx) {
	if a := arrivalOf(s, c); a != nil {
		h.member.Node.Read(func(state *cluster.State) { a.paused = state.Now })
		c.OK()
	}
}

// take is CLUSTER SYNCSLOTS TAKE task epoch: all keys are here, and the source has paused writes. The reply is the
// epoch under which this node owns the slots, or an error if it never will.
func (h *Handover) take(s *engine.Session, c *command.Ctx) {
	a := arrivalOf(s, c)
	if a == nil {
		return
	}
	epoch, ok := c.IntArg(4)
	if !ok {
		return
	}
	timeout := h.pauseTimeout() / 2 // so that a refusal reaches the source while that waits for it
	s.Loop.HoldReplyFor(c, func() []byte {
		replicas, err := h.awaitKeysOnReplicas(timeout)
		if err == nil {
			err = h.apply(func(state *cluster.State) error { return a.accept(state, uint64(max(epoch, 0))) })
		}
		if err != nil {
			return a.refuse(err)
		}
		return a.claim(replicas)
	})
}

// accept decides that this node takes the slots, and tells the replicas. The gate is closed.
func (a *arrival) accept(state *cluster.State, epoch uint64) error {
	h, t := a.h, a.task
	if a.session.Gone { // the source may have been told that the slots are still its own
		return reason("Connection lost to source")
	}
	if a.broken.Load() {
		return errBroken
	}
	if err := state.AcceptImport(t.id, &t.slots, t.source, epoch, a.paused); err != nil {
		return err
	}
	h.update(func() { t.given = true })
	h.replicate(t.ranges, "TAKEN")
	return nil
}

// claim makes this node the owner of accepted slots once that many replicas know, and returns the reply to TAKE.
func (a *arrival) claim(replicas int) []byte {
	h, t := a.h, a.task
	var epoch uint64
	var err error
	for epoch == 0 && err == nil {
		ctx, cancel := context.WithTimeout(h.ctx, time.Second)
		_, late := h.awaitReplicas(ctx, func(acked, _, _ int) bool { return acked >= replicas })
		cancel()
		err = h.apply(func(s *cluster.State) (err error) {
			epoch, err = s.ClaimImport(t.id, late == nil)
			return err
		})
		if epoch == 0 && err == nil {
			err = h.rest(10 * time.Millisecond)
		}
	}
	if err == nil {
		err = h.awaitKept(h.ctx)
	}
	_ = h.alone(func(w *keyspace.Worker) { // it fails if the server ends
		h.member.Node.Apply(w, func(s *cluster.State) { s.FinishImport(t.id) })
		h.forget(a)
		if err != nil { // a refusal would be a promise that this node's successor does not take the slots
			h.end(t, errDemoted)
			a.session.KillFromOutside(w, err)
		}
	})
	if err != nil {
		return nil
	}
	h.enter(t, succeeded, "")
	return resp.AppendInt(nil, int64(epoch))
}

// forget takes an arrival off the list; the gate must be closed.
func (h *Handover) forget(a *arrival) {
	if i := slices.Index(h.arrivals, a); i >= 0 {
		h.arrivals = slices.Delete(h.arrivals, i, i+1)
		h.Space.Listen(a, false)
	}
}

// drop ends the arrival of a task, if there is one whose slots have not been accepted; the gate must be closed by w.
func (h *Handover) drop(w *keyspace.Worker, id string, why error) {
	for _, a := range slices.Clone(h.arrivals) {
		if a.task.id == id && !a.task.given {
			h.end(a.task, why)
			a.session.KillFromOutside(w, why)
		}
	}
}

// woken is called when the process was paused. Its clock may not have counted that time, so it cannot tell whether an
// offer is too late. The gate is closed by w.
func (h *Handover) woken(w *keyspace.Worker, _ time.Duration) {
	for _, a := range slices.Clone(h.arrivals) {
		if a.paused != 0 {
			h.drop(w, a.task.id, reason("The target's process was paused during the cutover"))
		}
	}
}

// outcomeOf is CLUSTER SYNCSLOTS ENDED export shard: a source is in doubt. The reply is a cluster.Outcome.
func (h *Handover) outcomeOf(s *engine.Session, c *command.Ctx) {
	export, err := cluster.ParseExport(string(c.Args[3]))
	if err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	h.drop(c.W, export.ID, reason("The source has given up"))
	var outcome cluster.Outcome
	known := false
	h.member.Node.Apply(c.W, func(state *cluster.State) {
		outcome, known = state.ImportOutcome(export, string(c.Args[4]))
	})
	if !known {
		c.Error("TRYAGAIN The outcome is not known yet")
		return
	}
	replyOutcome(&c.Writer, outcome)
	h.replyWhenKept(s)
}

// Changed implements keyspace.Listener. Only the source may change the keys, but commands like CLUSTER FLUSHSLOT reach
// them too.
func (a *arrival) Changed(w *keyspace.Worker, _ *keyspace.DB, k keyspace.Key, _ bool) {
	if !w.Obeys && a.task.slots.Has(w.Space().SlotOf(k)) {
		a.broken.Store(true)
	}
}

// Emptied implements keyspace.Listener.
func (a *arrival) Emptied(w *keyspace.Worker, _ []*keyspace.DB) { a.h.drop(w, a.task.id, errFlushed) }

// Swapped implements keyspace.Listener.
func (a *arrival) Swapped(w *keyspace.Worker, _, _ *keyspace.DB) { a.h.drop(w, a.task.id, errSwapped) }

// Loaded implements keyspace.Listener.
func (a *arrival) Loaded(w *keyspace.Worker) { a.h.drop(w, a.task.id, errLoaded) }

// dropVain ends the arrivals of slots that will not get here any more, and of sources that say nothing. The gate is
// closed by w.
func (h *Handover) dropVain(w *keyspace.Worker) {
	for _, a := range slices.Clone(h.arrivals) {
		t, idle := a.task, a.session.Idle(w.Now)
		var err error
		h.member.Node.Read(func(s *cluster.State) { err = s.Hinders(&t.slots, t.source, t.target) })
		switch {
		case err != nil && h.IsReplica():
			h.drop(w, t.id, errDemoted)
		case err != nil:
			h.drop(w, t.id, reason("The source can't give the slots any more: "+err.Error()))
		case a.broken.Load():
			h.drop(w, t.id, errBroken)
		case a.session.Postponed || a.session.Blocked != nil: // it waits for this node
		case idle > int64(h.Cfg.ReplTimeout):
			h.drop(w, t.id, errSilent)
		default:
			h.mu.Lock()
			t.heard = w.Now - idle*1000
			h.mu.Unlock()
		}
	}
}

// want has the source of a task send its slots, and waits until it has, or can't.
func (h *Handover) want(t *task) {
	h.enter(t, connects, "")
	l, err := h.dial(h.ctx, t.source, "source")
	if err == nil {
		defer l.Close()
		l.There = func() bool { return h.mayCome(t) }
		_, err = l.ask(order(t.ranges, "SEND", t.id, t.target)...)
	}
	if cause := context.Cause(h.ctx); cause != nil {
		err = cause
	}
	h.mu.Lock()
	t.asks = false
	accepted := t.given // then claim ends the task
	h.mu.Unlock()
	if err != nil && !accepted {
		h.end(t, explained(err))
	}
}

// mayCome says whether the source of a task can still send its slots.
func (h *Handover) mayCome(t *task) (yes bool) {
	_ = h.Look(func(*keyspace.Worker) { // it fails if the server ends
		h.member.Node.Read(func(s *cluster.State) {
			yes = s.Hinders(&t.slots, t.source, t.target) == nil && !s.Node(t.source).Is(cluster.Fail)
		})
	})
	return yes
}

// newSource finds out who serves the slots of a task by now, as a replica may have replaced its source, or why they
// can't come any more.
func (h *Handover) newSource(t *task) (why error) {
	_ = h.Look(func(*keyspace.Worker) { // it fails if the server ends
		h.member.Node.Read(func(s *cluster.State) {
			source, err := s.SourceOf(&t.slots)
			switch {
			case s.Self.Is(cluster.Replica):
				why = errDemoted
			case err == nil:
				h.mu.Lock()
				t.source = source
				h.mu.Unlock()
			case !s.Down():
				why = decision("Cancelled due to slots configuration updated: " + err.Error())
			}
		})
	})
	return why
}

// retry has wanted tasks that have failed begin anew, a second later.
func (h *Handover) retry(now time.Time) {
	h.mu.Lock()
	var list []*task
	for _, t := range h.tasks {
		if !t.over() && !t.asks && t.phase == failed && now.UnixMilli()-t.changed >= 1000 {
			t.asks = true
			t.retries++
			t.changed, t.progress = now.UnixMilli(), progress{timeLeft: -1}
			list = append(list, t)
		}
	}
	h.mu.Unlock()
	for _, t := range list {
		h.run(func() {
			if why := h.newSource(t); why != nil {
				h.end(t, why)
				return
			}
			h.want(t)
		})
	}
}
