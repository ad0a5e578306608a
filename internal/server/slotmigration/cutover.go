package slotmigration

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
)

const (
	// replicaTimeout is how long the source or the target waits for acknowledgments from its own replicas. It applies
	// to the waits that precede the write pause.
	replicaTimeout = 10 * time.Second
	// queryTimeout is how long the source waits for each node that it asks about the outcome of an interrupted cutover.
	queryTimeout = time.Second
)

// updateClusterState calls fn to modify the cluster state, with the gate held exclusively. It returns the error from
// fn, or an error if the server is shutting down.
func (m *Manager) updateClusterState(fn func(s *cluster.State) error) error {
	var fnErr error
	err := m.exclusively(func(w *keyspace.Worker) {
		m.engine.DetectStall(w)
		m.member.Node.Apply(w, func(s *cluster.State) { fnErr = fn(s) })
	})
	return errors.Join(err, fnErr)
}

// awaitPersisted waits until all changes to the cluster state so far are on disk.
func (m *Manager) awaitPersisted(ctx context.Context) error {
	persisted := make(chan struct{})
	m.member.Node.WhenDurable(func() { close(persisted) })
	select {
	case <-persisted:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// pauseTimeout returns the maximum duration of the write pause. The caller must hold the gate.
func (m *Manager) pauseTimeout() time.Duration {
	return time.Duration(min(m.cfg.ClusterSlotMigrationWritePauseTimeout, m.cfg.ClusterNodeTimeout)) * time.Millisecond
}

// cutOver transfers ownership of the slots to the target, in a protocol similar to two-phase commit. It returns only
// when it is known which node owns the slots, or on shutdown.
func (j *exportJob) cutOver() error {
	t := j.task
	err := j.manager.updateClusterState(func(s *cluster.State) error {
		return s.PrepareExport(t.id, &t.slots, t.target)
	})
	if err != nil {
		return err
	}
	if err = j.awaitPrepared(); err == nil {
		err = j.catchUp()
	}
	if err == nil {
		err = j.pauseAndOffer()
	}
	if err == nil {
		return nil
	}
	j.link.Close()
	abortErr := j.manager.updateClusterState(func(s *cluster.State) error {
		s.AbortExport(t.id)
		return nil
	})
	if abortErr != nil {
		return abortErr
	}
	return j.resolve(err)
}

// awaitPrepared waits until the record of the pending cutover is on disk and on all replicas that could be elected
// master. After a restart or a failover, the master then knows that it must find out whether the slots have moved.
func (j *exportJob) awaitPrepared() error {
	const errTimeout = failureReason("A replica of the source does not answer")
	ctx, cancel := context.WithTimeoutCause(j.ctx, replicaTimeout, errTimeout)
	defer cancel()
	_, err := j.manager.awaitReplicas(ctx, func(_, numMissing, _ int) bool {
		electable := 0
		j.manager.member.Node.Read(func(s *cluster.State) { electable = s.ElectableReplicas() })
		return numMissing == 0 && j.manager.replicas.Count() >= electable
	})
	if err != nil {
		return err
	}
	return j.manager.awaitPersisted(j.ctx)
}

// pauseAndOffer pauses writes to the slots, sends the rest of the stream, and then sends TAKE, which asks the target to
// take ownership.
func (j *exportJob) pauseAndOffer() error {
	m, t := j.manager, j.task
	began := time.Now()
	err := m.updateClusterState(func(s *cluster.State) error {
		limit := m.pauseTimeout()
		// started by Valkey's CLUSTER MIGRATESLOTS, which limits the pause to the manual failover timeout
		if j.sendReply == nil {
			limit = min(limit, time.Duration(m.cfg.ClusterManualFailoverTimeout)*time.Millisecond)
		}
		j.link.Deadline = began.Add(limit)
		return s.PauseExport(&t.slots)
	})
	if err != nil {
		return err
	}
	defer m.updateTask(func() { t.pauseMs = time.Since(began).Milliseconds() })
	m.setPhase(t, phasePaused, "")
	j.stream.addControl("PAUSED", t.id, t.source)
	if _, err := j.send(); err != nil {
		return err
	}
	if err := j.awaitReplies(0); err != nil {
		return err
	}
	m.setPhase(t, phaseOffered, "")
	epoch, err := j.commitToCutover()
	if err != nil {
		return err
	}
	reply, err := j.link.call("CLUSTER", "SYNCSLOTS", "TAKE", t.id, strconv.FormatUint(epoch, 10))
	outcome := cluster.Outcome{Owner: t.target, Epoch: uint64(reply.Int)}
	if errors.As(err, new(peerError)) {
		outcome, err = cluster.Outcome{}, fmt.Errorf("the target refused to take over the slots: %w", err)
	} else if err != nil {
		return err
	}
	return errors.Join(err, m.updateClusterState(func(s *cluster.State) error {
		s.ResolveExport(t.id, t.target, outcome)
		return nil
	}))
}

// commitToCutover marks the export as committed, just before the source sends TAKE. After that, the migration can no
// longer be canceled. The target must take the slots under an epoch greater than the returned epoch.
func (j *exportJob) commitToCutover() (epoch uint64, err error) {
	for heldForDebug := true; heldForDebug; {
		err := j.withGate(func(*keyspace.Worker) { heldForDebug = j.manager.engine.Debug.HoldMigrationBeforeCutover })
		if err != nil {
			return 0, err
		}
		if time.Now().After(j.link.Deadline) {
			return 0, failureReason("Write pause timeout: the target did not get the last changes in time")
		}
		if heldForDebug {
			time.Sleep(10 * time.Millisecond)
		}
	}
	err = j.manager.updateClusterState(func(s *cluster.State) (err error) {
		if j.ctx.Err() != nil { // cancellation also holds the gate exclusively, so this check cannot race with it
			return j.ctx.Err()
		}
		epoch, err = s.OfferExport(&j.task.slots)
		j.manager.updateTask(func() { j.task.committed = err == nil })
		return err
	})
	return epoch, err
}

// resolve queries other nodes until the outcome of the job's export is known. cutoverErr is the error that interrupted
// the cutover. resolve returns nil if the slots have moved. Otherwise it returns cutoverErr or a shutdown error.
func (j *exportJob) resolve(cutoverErr error) error {
	m, t := j.manager, j.task
	for round := 0; ; round++ {
		var export *cluster.Export
		var shard string
		var others [2]string
		moved := false
		err := m.engine.WithGate(func(*keyspace.Worker) {
			m.member.Node.Read(func(s *cluster.State) {
				if e, _ := s.Export(); e != nil && e.ID == t.id && s.Self.Is(cluster.Master) {
					export = e
					shard = s.Self.Shard()
					others = [...]string{s.Arbiter(), s.Witness()}
				}
				mayStillOwn := s.Self.Is(cluster.Replica) || s.Self.Slots.Overlaps(&t.slots)
				moved = !mayStillOwn || s.Owns(t.target, &t.slots)
			})
		})
		switch {
		case err != nil:
			return err
		case export == nil && moved && t.committed:
			return nil
		case export == nil:
			return cutoverErr
		case round == 0:
			const format = "Slot migration %s: it is not known whether node %s has taken slots %s. The slots are " +
				"unavailable until the outcome is known: %v"
			m.log.Warningf(format, t.id, t.target, t.rangesText(), cutoverErr)
			m.setPhase(t, phaseOffered, "The outcome is not known yet: "+cutoverErr.Error())
		case m.sleep(100*time.Millisecond) != nil:
			return context.Cause(m.ctx)
		}
		for _, id := range others {
			if m.queryOutcome(id, export, shard) {
				break
			}
		}
	}
}

// queryOutcome asks the node with the given ID whether the target has taken the slots of export, and reports whether it
// got an answer. shard is the ID of this node's cluster shard.
func (m *Manager) queryOutcome(id string, export *cluster.Export, shard string) bool {
	ctx, cancel := context.WithTimeout(m.ctx, queryTimeout)
	defer cancel()
	l, err := m.dial(ctx, id, "target")
	if err != nil {
		return false
	}
	defer l.Close()
	reply, err := l.call("CLUSTER", "SYNCSLOTS", "ENDED", export.String(), shard)
	if err != nil || len(reply.Elems) != 2 {
		return false
	}
	outcome := cluster.Outcome{Owner: reply.Elems[0].Str, Epoch: uint64(reply.Elems[1].Int)}
	err = m.updateClusterState(func(s *cluster.State) error {
		s.ResolveExport(export.ID, id, outcome)
		return nil
	})
	return err == nil
}

// replyOutcome writes the reply that queryOutcome reads.
func replyOutcome(w *resp.Writer, o cluster.Outcome) {
	w.Array(2)
	w.BulkString(o.Owner)
	w.Int(int64(o.Epoch))
}

// resumeExport starts a job to find out who owns the slots of an interrupted cutover, if the cluster state records such
// a cutover. This master may have loaded the record from its cluster configuration file after a restart, or received it
// from its former master before a failover.
func (m *Manager) resumeExport(s *cluster.State) {
	export, phase := s.Export()
	if phase != cluster.ExportUnresolved || s.Self.Is(cluster.Replica) {
		return
	}
	m.mu.Lock()
	t := m.find(export.ID)
	running := t != nil && !t.finished()
	m.mu.Unlock()
	if !running {
		t = &task{id: export.ID, ranges: export.Slots.Ranges(), source: s.Self.ID, target: export.Target}
		t.isExport, t.committed = true, true
		m.startExport(m.add(t), nil)
	}
}
