package master

import (
	"math"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
)

// stallCheckTimeout is the longest time for which writes wait for replicas to respond after a process stall.
const stallCheckTimeout = time.Second

// afterStall is called after a process stall, that is, after the whole server has not run for a while. A replica may
// have been promoted in the meantime, so acknowledgments sent before the stall, even unread ones, do not prove that the
// replicas are still attached. If min-replicas-to-write is set, writes are therefore paused until enough replicas have
// acknowledged a new PING. w holds the gate exclusively.
func (m *Master) afterStall(w *keyspace.Worker, _ time.Duration) {
	m.eachWithBackups(func(r *Replica) { r.stuckSince = w.Now })
	if m.engine.InGroup() { // its lease proves that no other node has taken over
		return
	}
	if !m.needsReplicas() || m.tooFewReplicas() || m.engine.Pause.By[engine.PausedByFailover].Kind != engine.NotPaused {
		return
	}
	end := m.probeReplicas()
	m.Each(func(r *Replica) {
		if r.State == Online && !r.legacySync {
			r.confirmOffset.Store(end)
		}
	})
	m.stallCheckDeadline.Store(int64(time.Since(m.engine.Lifecycle.Started) + stallCheckTimeout))
	m.engine.PauseClients(engine.PausedByReplicas, engine.PauseWrite, w.Now, engine.NoDeadline)
}

// probeReplicas asks the replicas for an acknowledgment, and returns an offset that only a new one can reach. The gate
// must be held exclusively.
func (m *Master) probeReplicas() (offset int64) {
	if m.engine.Pause.By[engine.PausedByFailover].Kind != engine.NotPaused { // a replica waits for the current offset
		return math.MaxInt64
	}
	m.changes.Replicate(-1, []byte("PING"))
	offset = m.changes.Stream.State().Offset
	m.RequestAcks()
	m.notifyLoops(nil)
	return offset
}

// finishStallCheck ends the write pause that afterStall began, as soon as one of these conditions holds: enough
// replicas have acknowledged the PING, no replica is left to wait for, or stallCheckTimeout has elapsed.
func (m *Master) finishStallCheck(w *keyspace.Worker, _ time.Time) {
	until := m.stallCheckDeadline.Load()
	if until == 0 {
		return
	}
	w.CloseGate()
	defer w.OpenAndLeave()
	unconfirmed := false
	m.Each(func(r *Replica) { unconfirmed = unconfirmed || !r.confirmed() })
	m.CountGoodReplicas()
	if m.tooFewReplicas() && unconfirmed && int64(time.Since(m.engine.Lifecycle.Started)) < until {
		return
	}
	m.stallCheckDeadline.Store(0)
	m.CountGoodReplicas()
	m.engine.EndPause(engine.PausedByReplicas, m.engine.Space.Now().UnixMilli())
}

// adjustTimestamps adds delta to the stored wall-clock times after the system clock has jumped by that amount, so that
// the jump does not affect timeouts. The gate is held exclusively.
func (m *Master) adjustTimestamps(delta time.Duration) {
	ms, sec := delta.Milliseconds(), int64(delta.Seconds())
	engine.ShiftTime(&m.Failover.Until, ms)
	m.NoReplicasSince.Add(sec)
	m.eachWithBackups(func(r *Replica) {
		engine.ShiftTimeAtomic(&r.ackedAt, sec)
		for _, t := range []*int64{&r.waitingSince, &r.closedAt, &r.stuckSince} {
			engine.ShiftTime(t, ms)
		}
	})
}

// confirmed reports whether the replica has sent the acknowledgment that it owes, if any: that of the PING after the
// last process stall, or the first one on its link if its data has a gap.
func (r *Replica) confirmed() bool {
	confirmOffset := r.confirmOffset.Load()
	return confirmOffset == 0 || r.Acked.Load() >= confirmOffset
}
