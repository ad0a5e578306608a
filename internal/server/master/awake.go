package master

import (
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
)

// patience is how long clients of a master that stood still wait for its replicas.
const patience = time.Second

// woken is for when the process stood still; the gate is closed by w. What replicas have said before does not show that
// they are still there, nor does what waits to be read. So where min-replicas-to-write asks for some, writes wait until
// enough have answered what they are asked now.
func (a *Replicas) woken(w *keyspace.Worker, _ time.Duration) {
	a.Each(func(r *Replica) { r.stuckSince = w.Now })
	needed := a.Cfg.MinReplicasToWrite > 0 && a.Cfg.MinReplicasMaxLag > 0 && a.Changes.Own
	if !needed || a.tooFewReplicas() || a.Pause.By[engine.PausedByFailover].Kind != engine.NotPaused {
		return
	}
	a.Changes.Replicate(-1, []byte("PING"))
	end := a.Changes.Stream.State().Offset
	a.RequestAcks()
	a.callReplicas(nil)
	a.Each(func(r *Replica) {
		if r.State == Online && !r.old {
			r.proof.Store(end)
		}
	})
	a.doubtUntil.Store(int64(time.Since(a.Started) + patience))
	a.PauseClients(engine.PausedByReplicas, engine.PauseWrite, w.Now, engine.UntilEnded)
}

// endDoubt lets clients go on when there are enough replicas again, or none is left that may still answer.
func (a *Replicas) endDoubt(w *keyspace.Worker, _ time.Time) {
	until := a.doubtUntil.Load()
	if until == 0 {
		return
	}
	w.CloseGate()
	defer w.OpenAndLeave()
	silent := false
	a.Each(func(r *Replica) { silent = silent || !r.proved() })
	a.CountGoodReplicas()
	if a.tooFewReplicas() && silent && int64(time.Since(a.Started)) < until {
		return
	}
	a.doubtUntil.Store(0)
	a.CountGoodReplicas()
	a.EndPause(engine.PausedByReplicas, a.Space.Now().UnixMilli())
}

// clockWasSet is for when the system's clock was set; the gate is closed.
func (a *Replicas) clockWasSet(by time.Duration) {
	ms, sec := by.Milliseconds(), int64(by.Seconds())
	engine.Shift(&a.Failover.Until, ms)
	a.NoneSince.Add(sec)
	a.Each(func(r *Replica) {
		engine.ShiftAtomic(&r.ackedAt, sec)
		for _, t := range []*int64{&r.since, &r.leftAt, &r.stuckSince} {
			engine.Shift(t, ms)
		}
	})
}

// proved says that the replica has answered since this process went on after it stood still.
func (r *Replica) proved() bool {
	proof := r.proof.Load()
	return proof == 0 || r.Acked.Load() >= proof
}
