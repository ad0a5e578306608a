package master

import (
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
)

// stallCheckTimeout is the longest time for which writes wait for replicas to respond after a process stall.
const stallCheckTimeout = time.Second

// afterStall is called after a process stall, with the gate held exclusively by w. Acknowledgments sent before the
// stall, even unread ones, do not prove that the replicas are still attached. If min-replicas-to-write is set, writes
// are therefore paused until enough replicas have acknowledged a new PING.
func (a *Master) afterStall(w *keyspace.Worker, _ time.Duration) {
	a.Each(func(r *Replica) { r.stuckSince = w.Now })
	needed := a.Cfg.MinReplicasToWrite > 0 && a.Cfg.MinReplicasMaxLag > 0 && a.Changes.IsMaster
	if !needed || a.tooFewReplicas() || a.Pause.By[engine.PausedByFailover].Kind != engine.NotPaused {
		return
	}
	a.Changes.Replicate(-1, []byte("PING"))
	end := a.Changes.Stream.State().Offset
	a.RequestAcks()
	a.notifyLoops(nil)
	a.Each(func(r *Replica) {
		if r.State == Online && !r.legacySync {
			r.confirmOffset.Store(end)
		}
	})
	a.stallCheckDeadline.Store(int64(time.Since(a.Lifecycle.Started) + stallCheckTimeout))
	a.PauseClients(engine.PausedByReplicas, engine.PauseWrite, w.Now, engine.NoDeadline)
}

// finishStallCheck resumes writes once enough replicas have responded, no response is outstanding, or stallCheckTimeout
// has elapsed.
func (a *Master) finishStallCheck(w *keyspace.Worker, _ time.Time) {
	until := a.stallCheckDeadline.Load()
	if until == 0 {
		return
	}
	w.CloseGate()
	defer w.OpenAndLeave()
	silent := false
	a.Each(func(r *Replica) { silent = silent || !r.confirmed() })
	a.CountGoodReplicas()
	if a.tooFewReplicas() && silent && int64(time.Since(a.Lifecycle.Started)) < until {
		return
	}
	a.stallCheckDeadline.Store(0)
	a.CountGoodReplicas()
	a.EndPause(engine.PausedByReplicas, a.Space.Now().UnixMilli())
}

// adjustTimestamps shifts the stored wall-clock times after the system clock was set. The gate is held exclusively.
func (a *Master) adjustTimestamps(by time.Duration) {
	ms, sec := by.Milliseconds(), int64(by.Seconds())
	engine.ShiftTime(&a.Failover.Until, ms)
	a.NoReplicasSince.Add(sec)
	a.Each(func(r *Replica) {
		engine.ShiftTimeAtomic(&r.ackedAt, sec)
		for _, t := range []*int64{&r.since, &r.closedAt, &r.stuckSince} {
			engine.ShiftTime(t, ms)
		}
	})
}

// confirmed reports whether the replica has sent a current acknowledgment since the last process stall.
func (r *Replica) confirmed() bool {
	confirmOffset := r.confirmOffset.Load()
	return confirmOffset == 0 || r.Acked.Load() >= confirmOffset
}
