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

// importSession runs a slot migration on the target node. It is the engine.Importer of the client session over which
// the source sends the keys. It also implements keyspace.Listener, to detect when other clients change the imported
// keys.
//
// It is used either with the gate held exclusively, or on the session's event loop with the gate held in shared mode.
type importSession struct {
	manager  *Manager
	task     *task
	session  *engine.Session
	broken   atomic.Bool // the imported keys differ from the source's; any worker may set it
	pausedAt int64       // the cluster time (cluster.State.Now) at which the source reported its write pause, or 0
}

// importOf returns the import session for slot, or nil. The gate must be held exclusively.
func (m *Manager) importOf(slot int) *importSession {
	for _, imp := range m.imports {
		if imp.task.slots.Has(slot) {
			return imp
		}
	}
	return nil
}

// Imports implements engine.Importer.
func (imp *importSession) Imports(slot int) bool {
	return imp.task.slots.Has(slot) && !imp.task.committed
}

// Failed implements engine.Importer.
func (imp *importSession) Failed() { imp.broken.Store(true) }

// Leave implements engine.Importer.
func (imp *importSession) Leave() {
	if imp.task.committed { // this node has committed to taking the slots, so takeOwnership will end the import
		return
	}
	imp.manager.mu.Lock()
	hasResult := imp.task.phase >= phaseSucceeded // the task already has a result
	imp.manager.mu.Unlock()
	if !hasResult {
		imp.manager.setPhase(imp.task, phaseFailed, "Connection lost to source. Run CLUSTER GETSLOTMIGRATIONS there "+
			"for details.")
	}
	imp.manager.spawn(func() {
		_ = imp.manager.exclusively(func(*keyspace.Worker) { imp.manager.removeImport(imp) }) // fails only at shutdown
	})
}

// handleBring implements CLUSTER SYNCSLOTS BRING task source range..., which starts an import. The sender is the
// source, and its session becomes an import session.
func (m *Manager) handleBring(s *engine.Session, c *command.Ctx) {
	ranges, ok := parseRanges(c, 5)
	if !ok {
		return
	}
	slots := cluster.SetOf(ranges)
	id := string(c.Args[3])
	source := string(c.Args[4])
	m.mu.Lock()
	t := m.find(id)
	m.mu.Unlock()
	if s.Roles.Importer != nil || (t != nil && (t.finished() || t.slots != slots || t.isExport)) {
		c.Error(errNoJob)
		return
	}
	if m.overlapping(&slots, t) != nil {
		c.Error("ERR Slot is already being imported on the target by a different migration")
		return
	}
	empty := true
	for slot := range slots.All() {
		if m.trimmingSlots.Has(slot) || m.space.SlotLen(slot) != 0 || m.importOf(slot) != nil {
			empty = false
		}
	}
	var err error
	selfID := ""
	m.member.Node.Apply(c.W, func(state *cluster.State) {
		selfID, err = state.Self.ID, state.BeginImport(&slots, source)
	})
	switch {
	case err != nil:
		c.Error("ERR " + err.Error())
		return
	case !empty: // leftover keys of a failed migration, which trimStaleSlots deletes
		c.Error("TRYAGAIN Leftover keys of these slots are being deleted")
		return
	}
	if t == nil {
		t = m.add(&task{id: id, ranges: ranges, source: source, target: selfID})
	}
	m.setPhase(t, phaseSnapshot, "")
	imp := &importSession{manager: m, task: t, session: s}
	m.imports = append(m.imports, imp)
	m.space.Listen(imp, true)
	s.Roles.Importer = imp
	m.replicate(ranges, "FROM", source)
	m.replyWhenPersisted(s)
	c.OK()
}

// replyWhenPersisted delays the reply to s until all changes to the cluster state so far are on disk.
func (m *Manager) replyWhenPersisted(s *engine.Session) {
	done := s.Loop.DeferReply()
	m.member.Node.WhenDurable(func() { done(nil) })
}

// handleCopied implements CLUSTER SYNCSLOTS COPIED task source, which marks the end of the snapshots.
func (m *Manager) handleCopied(s *engine.Session, c *command.Ctx) {
	if imp, ok := s.Roles.Importer.(*importSession); ok {
		m.setPhase(imp.task, phaseStreaming, "")
	}
	c.OK()
}

// handleProgress implements CLUSTER SYNCSLOTS PROGRESS keys-total keys-sent bytes-sent time-left.
func (m *Manager) handleProgress(s *engine.Session, c *command.Ctx) {
	imp, ok := s.Roles.Importer.(*importSession)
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
	m.updateTask(func() { imp.task.progress = p })
	c.OK()
}

const (
	errNoJob  = "ERR No such slot migration job"
	errBroken = failureReason("A command of the migration has failed, or a client has changed its keys on " +
		"the target")
	errReplicaLagging = failureReason("A replica of the target does not have the keys")
)

// checkedImport returns the import session of s if it is intact and belongs to the task named by argument 3. Otherwise
// it replies with an error and returns nil.
func checkedImport(s *engine.Session, c *command.Ctx) *importSession {
	imp, ok := s.Roles.Importer.(*importSession)
	switch {
	case !ok || len(c.Args) != 5 || imp.task.id != string(c.Args[3]) || imp.task.committed:
		c.Error(errNoJob)
	case imp.broken.Load():
		c.Buf = append(c.Buf, imp.refuse(errBroken)...)
	default:
		return imp
	}
	return nil
}

// awaitKeysOnReplicas waits until all online replicas that are not marked FAIL have the imported keys. If there are
// online replicas, at least one must have the keys. It returns the number of replicas that have them.
func (m *Manager) awaitKeysOnReplicas(timeout time.Duration) (int, error) {
	ctx, cancel := context.WithTimeoutCause(m.ctx, timeout, errReplicaLagging)
	defer cancel()
	return m.awaitReplicas(ctx, func(numAcked, numMissing, numFailed int) bool {
		return numMissing == 0 && (numAcked != 0 || numFailed == 0)
	})
}

// handleSecure implements CLUSTER SYNCSLOTS SECURE task source, which asks the target to make the imported keys
// durable. Because the source is about to delete its copy, the reply waits until this node's replicas have the keys. It
// also waits, up to a timeout, for the append-only file to be synced.
func (m *Manager) handleSecure(s *engine.Session, c *command.Ctx) {
	imp := checkedImport(s, c)
	if imp == nil {
		return
	}
	waitForFsync := m.cfg.Appendfsync != config.FsyncNo
	s.Loop.DeferReplyFunc(c, func() []byte {
		if _, err := m.awaitKeysOnReplicas(replicaTimeout); err != nil {
			return imp.refuse(err)
		}
		if waitForFsync {
			ctx, cancel := context.WithTimeout(m.ctx, replicaTimeout)
			defer cancel()
			// the error is ignored: a slow disk does not fail the migration
			_ = m.replicas.Await(ctx, m.replicas.OnDisk)
		}
		return []byte("+OK\r\n")
	})
}

// refuse records why the import has failed and returns the error reply.
func (imp *importSession) refuse(reason error) []byte {
	imp.manager.endTask(imp.task, reason)
	reply := resp.Writer{Proto: 2}
	reply.Error("ERR " + reason.Error())
	return reply.Buf
}

// handlePaused implements CLUSTER SYNCSLOTS PAUSED task source, which reports that the source has paused writes to the
// slots.
func (m *Manager) handlePaused(s *engine.Session, c *command.Ctx) {
	if imp := checkedImport(s, c); imp != nil {
		m.member.Node.Read(func(state *cluster.State) { imp.pausedAt = state.Now })
		c.OK()
	}
}

// handleTake implements CLUSTER SYNCSLOTS TAKE task epoch, which asks this node to take ownership of the slots. The
// source sends it after pausing writes and sending all keys. The reply is the epoch under which this node owns the
// slots. An error reply guarantees that this node will not take the slots.
func (m *Manager) handleTake(s *engine.Session, c *command.Ctx) {
	imp := checkedImport(s, c)
	if imp == nil {
		return
	}
	epoch, ok := c.IntArg(4)
	if !ok {
		return
	}
	timeout := m.pauseTimeout() / 2 // so that a refusal reaches the source before the source times out
	s.Loop.DeferReplyFunc(c, func() []byte {
		replicas, err := m.awaitKeysOnReplicas(timeout)
		if err == nil {
			err = m.updateClusterState(func(state *cluster.State) error {
				return imp.accept(state, uint64(max(epoch, 0)))
			})
		}
		if err != nil {
			return imp.refuse(err)
		}
		return imp.takeOwnership(replicas)
	})
}

// accept commits this node to taking the slots and informs its replicas. The gate is held exclusively.
func (imp *importSession) accept(state *cluster.State, epoch uint64) error {
	m, t := imp.manager, imp.task
	if imp.session.IsClosed() { // this node may already have answered ENDED by saying that it will never take the slots
		return failureReason("Connection lost to source")
	}
	if imp.broken.Load() {
		return errBroken
	}
	if err := state.AcceptImport(t.id, &t.slots, t.source, epoch, imp.pausedAt); err != nil {
		return err
	}
	m.updateTask(func() { t.committed = true })
	m.replicate(t.ranges, "TAKEN")
	return nil
}

// takeOwnership makes this node the owner of the slots that accept has committed it to take. It first waits until the
// given number of replicas have acknowledged that commitment, or, failing that, for twice the node timeout. It returns
// the reply to TAKE.
func (imp *importSession) takeOwnership(replicas int) []byte {
	m, t := imp.manager, imp.task
	var epoch uint64
	var err error
	for epoch == 0 && err == nil {
		ctx, cancel := context.WithTimeout(m.ctx, time.Second)
		_, waitErr := m.awaitReplicas(ctx, func(numAcked, _, _ int) bool { return numAcked >= replicas })
		cancel()
		err = m.updateClusterState(func(s *cluster.State) (err error) {
			epoch, err = s.ClaimImport(t.id, waitErr == nil)
			return err
		})
		if epoch == 0 && err == nil {
			err = m.sleep(10 * time.Millisecond)
		}
	}
	if err == nil {
		err = m.awaitPersisted(m.ctx)
	}
	_ = m.exclusively(func(w *keyspace.Worker) { // fails only at shutdown
		m.member.Node.Apply(w, func(s *cluster.State) { s.FinishImport(t.id) })
		m.removeImport(imp)
		// This node has become a replica or is shutting down. Disconnect instead of replying: an error reply would
		// guarantee that the slots will not be taken, but the new master of this shard may still take them.
		if err != nil {
			m.endTask(t, errDemoted)
			imp.session.KillAsync(w, err)
		}
	})
	if err != nil {
		return nil
	}
	m.setPhase(t, phaseSucceeded, "")
	return resp.AppendInt(nil, int64(epoch))
}

// removeImport unregisters an import session. The gate must be held exclusively.
func (m *Manager) removeImport(imp *importSession) {
	if i := slices.Index(m.imports, imp); i >= 0 {
		m.imports = slices.Delete(m.imports, i, i+1)
		m.space.Listen(imp, false)
	}
}

// abortImport ends the import session of the task with the given ID, unless this node has already committed to taking
// its slots. w must hold the gate exclusively.
func (m *Manager) abortImport(w *keyspace.Worker, id string, reason error) {
	for _, imp := range slices.Clone(m.imports) {
		if imp.task.id == id && !imp.task.committed {
			m.endTask(imp.task, reason)
			imp.session.KillAsync(w, reason)
		}
	}
}

// afterStall is called after a process stall, and aborts the imports for which the source has already paused writes.
// The clock may not have advanced during the stall, so this node cannot tell whether the source is still waiting for
// the reply to TAKE. w holds the gate exclusively.
func (m *Manager) afterStall(w *keyspace.Worker, _ time.Duration) {
	for _, imp := range slices.Clone(m.imports) {
		if imp.pausedAt != 0 {
			m.abortImport(w, imp.task.id, failureReason("The target's process was paused during the cutover"))
		}
	}
}

// handleEnded implements CLUSTER SYNCSLOTS ENDED export shard, with which a source asks for the outcome of an
// interrupted cutover. The reply is a cluster.Outcome.
func (m *Manager) handleEnded(s *engine.Session, c *command.Ctx) {
	export, err := cluster.ParseExport(string(c.Args[3]))
	if err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	m.abortImport(c.W, export.ID, failureReason("The source has abandoned the migration"))
	var outcome cluster.Outcome
	known := false
	m.member.Node.Apply(c.W, func(state *cluster.State) {
		outcome, known = state.ImportOutcome(export, string(c.Args[4]))
	})
	if !known {
		c.Error("TRYAGAIN The outcome is not known yet")
		return
	}
	replyOutcome(&c.Writer, outcome)
	m.replyWhenPersisted(s)
}

// Changed implements keyspace.Listener. Only the source may modify the imported keys, but other clients can modify them
// too, with commands such as CLUSTER FLUSHSLOT. Such a change invalidates the import.
func (imp *importSession) Changed(w *keyspace.Worker, _ *keyspace.DB, k keyspace.Key, _ bool) {
	if !w.FromMaster && imp.task.slots.Has(w.Space().SlotOf(k)) {
		imp.broken.Store(true)
	}
}

// Flushed implements keyspace.Listener.
func (imp *importSession) Flushed(w *keyspace.Worker, _ []*keyspace.DB) {
	imp.manager.abortImport(w, imp.task.id, errFlushed)
}

// Swapped implements keyspace.Listener.
func (imp *importSession) Swapped(w *keyspace.Worker, _, _ *keyspace.DB) {
	imp.manager.abortImport(w, imp.task.id, errSwapped)
}

// Loaded implements keyspace.Listener.
func (imp *importSession) Loaded(w *keyspace.Worker) {
	imp.manager.abortImport(w, imp.task.id, errLoaded)
}

// abortInvalidImports ends the import sessions that can no longer succeed or whose source has timed out. w holds the
// gate exclusively.
func (m *Manager) abortInvalidImports(w *keyspace.Worker) {
	for _, imp := range slices.Clone(m.imports) {
		t, idle := imp.task, imp.session.Idle(w.Now)
		var err error
		m.member.Node.Read(func(s *cluster.State) { err = s.CheckMigration(&t.slots, t.source, t.target) })
		switch {
		case err != nil && m.engine.IsReplica():
			m.abortImport(w, t.id, errDemoted)
		case err != nil:
			m.abortImport(w, t.id, failureReason("The source can no longer migrate the slots: "+err.Error()))
		case imp.broken.Load():
			m.abortImport(w, t.id, errBroken)
		// This node has not finished the source's last command, so the source's silence does not count as a timeout.
		case imp.session.IsPostponed() || imp.session.Blocked != nil:
		case idle > int64(m.cfg.ReplTimeout):
			m.abortImport(w, t.id, errIdleTimeout)
		default:
			m.mu.Lock()
			t.lastAck = w.Now - idle*1000
			m.mu.Unlock()
		}
	}
}

// requestSlots asks the source of t to export the slots (SEND), and waits until the migration has succeeded or failed.
func (m *Manager) requestSlots(t *task) {
	m.setPhase(t, phaseConnecting, "")
	l, err := m.dial(m.ctx, t.source, "source")
	if err == nil {
		defer l.Close()
		l.PeerAlive = func() bool { return m.sourceAvailable(t) }
		_, err = l.call(syncSlotsCommand(t.ranges, "SEND", t.id, t.target)...)
	}
	if cause := context.Cause(m.ctx); cause != nil {
		err = cause
	}
	m.mu.Lock()
	t.requestPending = false
	accepted := t.committed // if so, takeOwnership ends the task
	m.mu.Unlock()
	if err != nil && !accepted {
		m.endTask(t, withCompatibilityHint(err))
	}
}

// sourceAvailable reports whether the source of t can still send its slots.
func (m *Manager) sourceAvailable(t *task) (ok bool) {
	_ = m.engine.WithGate(func(*keyspace.Worker) { // fails only at shutdown
		m.member.Node.Read(func(s *cluster.State) {
			ok = s.CheckMigration(&t.slots, t.source, t.target) == nil && !s.Node(t.source).Is(cluster.Fail)
		})
	})
	return ok
}

// refreshSource sets the source of t to the current owner of its slots, which may have changed in a failover. It
// returns an error if the slots can no longer be imported.
func (m *Manager) refreshSource(t *task) (reason error) {
	_ = m.engine.WithGate(func(*keyspace.Worker) { // fails only at shutdown
		m.member.Node.Read(func(s *cluster.State) {
			source, err := s.SourceOf(&t.slots)
			switch {
			case s.Self.Is(cluster.Replica):
				reason = errDemoted
			case err == nil:
				m.mu.Lock()
				t.source = source
				m.mu.Unlock()
			case !s.Down():
				reason = cancelReason("Cancelled due to slots configuration updated: " + err.Error())
			}
		})
	})
	return reason
}

// retry restarts the tasks of CLUSTER MIGRATION IMPORT that failed at least a second ago.
func (m *Manager) retry(now time.Time) {
	m.mu.Lock()
	var list []*task
	for _, t := range m.tasks {
		if !t.finished() && !t.requestPending && t.phase == phaseFailed && now.UnixMilli()-t.changed >= 1000 {
			t.requestPending = true
			t.retries++
			t.changed, t.progress = now.UnixMilli(), progress{timeLeft: -1}
			list = append(list, t)
		}
	}
	m.mu.Unlock()
	for _, t := range list {
		m.spawn(func() {
			if reason := m.refreshSource(t); reason != nil {
				m.endTask(t, reason)
				return
			}
			m.requestSlots(t)
		})
	}
}
