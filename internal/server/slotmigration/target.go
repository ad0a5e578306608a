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

// importSession runs a task on its target. It is the engine.Importer of the client session over which the source sends
// the keys. It is also a keyspace.Listener, in order to detect changes to the imported keys by other clients.
//
// It is used either with the gate held exclusively, or inside the gate on the session's event loop.
type importSession struct {
	h       *Manager
	task    *task
	session *engine.Session
	broken  atomic.Bool // the imported keys differ from the source's; any worker may set it
	paused  int64       // cluster.State.Now when PAUSED was received, or 0
}

// importOf returns the import session for slot, or nil. The gate must be held exclusively.
func (h *Manager) importOf(slot int) *importSession {
	for _, a := range h.imports {
		if a.task.slots.Has(slot) {
			return a
		}
	}
	return nil
}

// Imports implements engine.Importer.
func (a *importSession) Imports(slot int) bool { return a.task.slots.Has(slot) && !a.task.committed }

// Failed implements engine.Importer.
func (a *importSession) Failed() { a.broken.Store(true) }

// Leave implements engine.Importer.
func (a *importSession) Leave() {
	if a.task.committed { // the slots have been accepted, so claim ends the import
		return
	}
	a.h.mu.Lock()
	known := a.task.phase >= phaseSucceeded // the task already has a result
	a.h.mu.Unlock()
	if !known {
		a.h.setPhase(a.task, phaseFailed, "Connection lost to source. Its CLUSTER GETSLOTMIGRATIONS may say more.")
	}
	a.h.spawn(func() { _ = a.h.exclusively(func(*keyspace.Worker) { a.h.removeImport(a) }) }) // fails only at shutdown
}

// handleBring implements CLUSTER SYNCSLOTS BRING task source range... The client is the source, and its session becomes
// an import session.
func (h *Manager) handleBring(s *engine.Session, c *command.Ctx) {
	ranges, ok := parseRanges(c, 5)
	if !ok {
		return
	}
	slots, id, source := cluster.SetOf(ranges), string(c.Args[3]), string(c.Args[4])
	h.mu.Lock()
	t := h.find(id)
	h.mu.Unlock()
	if s.Roles.Importer != nil || t != nil && (t.finished() || t.slots != slots || t.isExport) {
		c.Error(errNoJob)
		return
	}
	if h.overlapping(&slots, t) != nil {
		c.Error("ERR Slot is already being imported on the target by a different migration")
		return
	}
	empty := true
	for slot := range slots.All() {
		if h.trimmingSlots.Has(slot) || h.Space.SlotLen(slot) != 0 || h.importOf(slot) != nil {
			empty = false
		}
	}
	var err error
	me := ""
	h.member.Node.Apply(c.W, func(state *cluster.State) {
		me, err = state.Self.ID, state.BeginImport(&slots, source)
	})
	switch {
	case err != nil:
		c.Error("ERR " + err.Error())
		return
	case !empty: // leftover keys of a failed migration, which trimStaleSlots deletes
		c.Error("TRYAGAIN Keys from before are being deleted")
		return
	}
	if t == nil {
		t = h.add(&task{id: id, ranges: ranges, source: source, target: me})
	}
	h.setPhase(t, phaseSnapshot, "")
	a := &importSession{h: h, task: t, session: s}
	h.imports = append(h.imports, a)
	h.Space.Listen(a, true)
	s.Roles.Importer = a
	h.replicate(ranges, "FROM", source)
	h.replyWhenPersisted(s)
	c.OK()
}

// replyWhenPersisted delays the reply to s until all changes to the cluster state so far are on disk.
func (h *Manager) replyWhenPersisted(s *engine.Session) {
	done := s.Loop.DeferReply()
	h.member.Node.WhenDurable(func() { done(nil) })
}

// handleCopied implements CLUSTER SYNCSLOTS COPIED task source, which marks the end of the snapshots.
func (h *Manager) handleCopied(s *engine.Session, c *command.Ctx) {
	if a, ok := s.Roles.Importer.(*importSession); ok {
		h.setPhase(a.task, phaseStreaming, "")
	}
	c.OK()
}

// handleProgress implements CLUSTER SYNCSLOTS PROGRESS keys-total keys-sent bytes-sent time-left.
func (h *Manager) handleProgress(s *engine.Session, c *command.Ctx) {
	a, ok := s.Roles.Importer.(*importSession)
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
	errNoJob          = "ERR No such slot migration job"
	errBroken         = failureReason("A command of the migration has failed, or a client has changed its keys on the target")
	errReplicaLagging = failureReason("A replica of the target does not have the keys")
)

// checkedImport returns the import session of s if it is intact and belongs to the task named by argument 3. Otherwise
// it replies with an error and returns nil.
func checkedImport(s *engine.Session, c *command.Ctx) *importSession {
	a, ok := s.Roles.Importer.(*importSession)
	switch {
	case !ok || len(c.Args) != 5 || a.task.id != string(c.Args[3]) || a.task.committed:
		c.Error(errNoJob)
	case a.broken.Load():
		c.Buf = append(c.Buf, a.refuse(errBroken)...)
	default:
		return a
	}
	return nil
}

// awaitKeysOnReplicas waits until all online replicas that are not marked FAIL have the imported keys. If there are
// online replicas, at least one must have the keys. It returns the number of replicas that have them.
func (h *Manager) awaitKeysOnReplicas(timeout time.Duration) (int, error) {
	ctx, cancel := context.WithTimeoutCause(h.ctx, timeout, errReplicaLagging)
	defer cancel()
	return h.awaitReplicas(ctx, func(acked, missing, failed int) bool {
		return missing == 0 && (acked != 0 || failed == 0)
	})
}

// handleSecure implements CLUSTER SYNCSLOTS SECURE task source. Because the source is about to delete its copy, the
// reply waits until the replicas have the imported keys. It also waits, up to a timeout, for the append-only file to be
// synced.
func (h *Manager) handleSecure(s *engine.Session, c *command.Ctx) {
	a := checkedImport(s, c)
	if a == nil {
		return
	}
	syncs := h.Cfg.Appendfsync != config.FsyncNo
	s.Loop.DeferReplyFunc(c, func() []byte {
		if _, err := h.awaitKeysOnReplicas(replicaTimeout); err != nil {
			return a.refuse(err)
		}
		if syncs {
			ctx, cancel := context.WithTimeout(h.ctx, replicaTimeout)
			defer cancel()
			_ = h.replicas.Await(ctx, h.replicas.OnDisk) // as with other writes, a slow disk does not cause a failure
		}
		return []byte("+OK\r\n")
	})
}

// refuse records why the import has failed and returns the error reply.
func (a *importSession) refuse(why error) []byte {
	a.h.endTask(a.task, why)
	reply := resp.Writer{Proto: 2}
	reply.Error("ERR " + why.Error())
	return reply.Buf
}

// handlePaused implements CLUSTER SYNCSLOTS PAUSED task source.
func (h *Manager) handlePaused(s *engine.Session, c *command.Ctx) {
	if a := checkedImport(s, c); a != nil {
		h.member.Node.Read(func(state *cluster.State) { a.paused = state.Now })
		c.OK()
	}
}

// handleTake implements CLUSTER SYNCSLOTS TAKE task epoch, which the source sends after it has paused writes and sent
// all keys. The reply is the epoch under which this node owns the slots. An error reply guarantees that this node will
// not take the slots.
func (h *Manager) handleTake(s *engine.Session, c *command.Ctx) {
	a := checkedImport(s, c)
	if a == nil {
		return
	}
	epoch, ok := c.IntArg(4)
	if !ok {
		return
	}
	timeout := h.pauseTimeout() / 2 // so that a refusal reaches the source before the source times out
	s.Loop.DeferReplyFunc(c, func() []byte {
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

// accept commits this node to taking the slots and informs its replicas. The gate is held exclusively.
func (a *importSession) accept(state *cluster.State, epoch uint64) error {
	h, t := a.h, a.task
	if a.session.IsClosed() { // the source may already have learned that it still owns the slots
		return failureReason("Connection lost to source")
	}
	if a.broken.Load() {
		return errBroken
	}
	if err := state.AcceptImport(t.id, &t.slots, t.source, epoch, a.paused); err != nil {
		return err
	}
	h.update(func() { t.committed = true })
	h.replicate(t.ranges, "TAKEN")
	return nil
}

// claim makes this node the owner of the accepted slots, once the given number of replicas have acknowledged the
// decision. It returns the reply to TAKE.
func (a *importSession) claim(replicas int) []byte {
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
			err = h.sleep(10 * time.Millisecond)
		}
	}
	if err == nil {
		err = h.awaitPersisted(h.ctx)
	}
	_ = h.exclusively(func(w *keyspace.Worker) { // fails only at shutdown
		h.member.Node.Apply(w, func(s *cluster.State) { s.FinishImport(t.id) })
		h.removeImport(a)
		// Disconnect instead of replying. An error reply would wrongly guarantee that this node's successor will not
		// take the slots.
		if err != nil {
			h.endTask(t, errDemoted)
			a.session.KillAsync(w, err)
		}
	})
	if err != nil {
		return nil
	}
	h.setPhase(t, phaseSucceeded, "")
	return resp.AppendInt(nil, int64(epoch))
}

// removeImport unregisters an import session. The gate must be held exclusively.
func (h *Manager) removeImport(a *importSession) {
	if i := slices.Index(h.imports, a); i >= 0 {
		h.imports = slices.Delete(h.imports, i, i+1)
		h.Space.Listen(a, false)
	}
}

// abortImport ends the import session of the task id, unless its slots have already been accepted. w must hold the gate
// exclusively.
func (h *Manager) abortImport(w *keyspace.Worker, id string, why error) {
	for _, a := range slices.Clone(h.imports) {
		if a.task.id == id && !a.task.committed {
			h.endTask(a.task, why)
			a.session.KillAsync(w, why)
		}
	}
}

// afterStall aborts imports that were in their cutover during a process stall. The clock may have missed the stall, so
// the target cannot determine whether TAKE arrives too late. w holds the gate exclusively.
func (h *Manager) afterStall(w *keyspace.Worker, _ time.Duration) {
	for _, a := range slices.Clone(h.imports) {
		if a.paused != 0 {
			h.abortImport(w, a.task.id, failureReason("The target's process was paused during the cutover"))
		}
	}
}

// handleEnded implements CLUSTER SYNCSLOTS ENDED export shard, with which a source queries the outcome of an in-doubt
// export. The reply is a cluster.Outcome.
func (h *Manager) handleEnded(s *engine.Session, c *command.Ctx) {
	export, err := cluster.ParseExport(string(c.Args[3]))
	if err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	h.abortImport(c.W, export.ID, failureReason("The source has given up"))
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
	h.replyWhenPersisted(s)
}

// Changed implements keyspace.Listener. Only the source may modify the imported keys, but commands such as CLUSTER
// FLUSHSLOT can also reach them. Such a change invalidates the import.
func (a *importSession) Changed(w *keyspace.Worker, _ *keyspace.DB, k keyspace.Key, _ bool) {
	if !w.FromMaster && a.task.slots.Has(w.Space().SlotOf(k)) {
		a.broken.Store(true)
	}
}

// Flushed implements keyspace.Listener.
func (a *importSession) Flushed(w *keyspace.Worker, _ []*keyspace.DB) {
	a.h.abortImport(w, a.task.id, errFlushed)
}

// Swapped implements keyspace.Listener.
func (a *importSession) Swapped(w *keyspace.Worker, _, _ *keyspace.DB) {
	a.h.abortImport(w, a.task.id, errSwapped)
}

// Loaded implements keyspace.Listener.
func (a *importSession) Loaded(w *keyspace.Worker) { a.h.abortImport(w, a.task.id, errLoaded) }

// abortInvalidImports ends the import sessions that can no longer succeed or whose source has timed out. w holds the
// gate exclusively.
func (h *Manager) abortInvalidImports(w *keyspace.Worker) {
	for _, a := range slices.Clone(h.imports) {
		t, idle := a.task, a.session.Idle(w.Now)
		var err error
		h.member.Node.Read(func(s *cluster.State) { err = s.CheckMigration(&t.slots, t.source, t.target) })
		switch {
		case err != nil && h.IsReplica():
			h.abortImport(w, t.id, errDemoted)
		case err != nil:
			h.abortImport(w, t.id, failureReason("The source can't give the slots any more: "+err.Error()))
		case a.broken.Load():
			h.abortImport(w, t.id, errBroken)
		// the source is waiting for this node, so it is not idle
		case a.session.IsPostponed() || a.session.Blocked != nil:
		case idle > int64(h.Cfg.ReplTimeout):
			h.abortImport(w, t.id, errIdleTimeout)
		default:
			h.mu.Lock()
			t.lastAck = w.Now - idle*1000
			h.mu.Unlock()
		}
	}
}

// requestSlots sends SEND to the source of t and waits until the migration has succeeded or failed.
func (h *Manager) requestSlots(t *task) {
	h.setPhase(t, phaseConnecting, "")
	l, err := h.dial(h.ctx, t.source, "source")
	if err == nil {
		defer l.Close()
		l.There = func() bool { return h.sourceAvailable(t) }
		_, err = l.call(syncSlotsCommand(t.ranges, "SEND", t.id, t.target)...)
	}
	if cause := context.Cause(h.ctx); cause != nil {
		err = cause
	}
	h.mu.Lock()
	t.requestPending = false
	accepted := t.committed // if so, claim ends the task
	h.mu.Unlock()
	if err != nil && !accepted {
		h.endTask(t, withCompatibilityHint(err))
	}
}

// sourceAvailable reports whether the source of t can still send its slots.
func (h *Manager) sourceAvailable(t *task) (yes bool) {
	_ = h.WithGate(func(*keyspace.Worker) { // fails only at shutdown
		h.member.Node.Read(func(s *cluster.State) {
			yes = s.CheckMigration(&t.slots, t.source, t.target) == nil && !s.Node(t.source).Is(cluster.Fail)
		})
	})
	return yes
}

// refreshSource sets the source of t to the current owner of its slots, which may have changed in a failover. It
// returns an error if the slots can no longer be imported.
func (h *Manager) refreshSource(t *task) (why error) {
	_ = h.WithGate(func(*keyspace.Worker) { // fails only at shutdown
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
				why = cancelReason("Cancelled due to slots configuration updated: " + err.Error())
			}
		})
	})
	return why
}

// retry restarts the tasks of CLUSTER MIGRATION IMPORT that failed at least a second ago.
func (h *Manager) retry(now time.Time) {
	h.mu.Lock()
	var list []*task
	for _, t := range h.tasks {
		if !t.finished() && !t.requestPending && t.phase == phaseFailed && now.UnixMilli()-t.changed >= 1000 {
			t.requestPending = true
			t.retries++
			t.changed, t.progress = now.UnixMilli(), progress{timeLeft: -1}
			list = append(list, t)
		}
	}
	h.mu.Unlock()
	for _, t := range list {
		h.spawn(func() {
			if why := h.refreshSource(t); why != nil {
				h.endTask(t, why)
				return
			}
			h.requestSlots(t)
		})
	}
}
