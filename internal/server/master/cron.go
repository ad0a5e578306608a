package master

import (
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/server/engine"
)

// tickReplicas is the cron's share in replication.
func (a *Replicas) tickReplicas(w *keyspace.Worker, now time.Time) {
	if !a.Changes.Stream.State().Active {
		return
	}
	w.CloseGate()
	w.Now = a.Space.Now().UnixMilli()
	if a.persist.Settled() {
		a.stopUnwantedSnapshot()
		if a.syncIsDue(w.Now) {
			a.startSync(w)
		}
		if all := a; all.lastCron != now.Unix() {
			all.lastCron = now.Unix()
			a.eachSecond(w, now)
		}
	}
	w.OpenAndLeave()
	a.callReplicas(nil)
}

// eachSecond looks after the replicas; the gate is closed by w.
func (a *Replicas) eachSecond(w *keyspace.Worker, now time.Time) {
	all, cfg, age := a, a.Cfg, now.Unix()-a.Started.Unix()
	a.dropKept(w)
	if all.Count() == 0 && len(a.halves) == 0 {
		a.dropBacklog(now)
	} else if age != 0 && age%int64(cfg.ReplPingReplicaPeriod) == 0 && a.Pause.By[engine.PausedByFailover].Kind == engine.NotPaused {
		a.Changes.Replicate(-1, []byte("ping"))
	}
	toSockets, late := a.sockets != nil, now.Unix()-int64(cfg.ReplTimeout)
	all.Each(func(r *Replica) {
		if r.State == Online && !r.old { // one that loads its snapshot sends empty lines
			r.ackedAt.Store(max(r.ackedAt.Load(), r.LastActive/1000))
		}
		switch {
		case r.State == snapshotRunning && toSockets:
			if r.stuck(r.Unsent, w.Now, cfg.ReplTimeout) {
				a.Log.Warningf("Disconnecting timedout replica (full sync): %s", r.Label())
				r.KillFromOutside(w, netpoll.ErrTimeout)
			}
		case r.State == awaitsSnapshot || r.State == snapshotRunning:
			r.Write("\n") // it is no part of any reply, and shows that this server is alive
		case r.State == Online && !r.old && max(r.ackedAt.Load(), a.AwakeSince/1000) < late:
			a.Log.Warningf("Disconnecting timedout replica (streaming sync): %s", r.Label())
			r.KillFromOutside(w, netpoll.ErrTimeout)
		}
	})
	a.CountGoodReplicas()
	a.removeSyncFile()
}

// stopUnwantedSnapshot ends a snapshot that was begun for replicas of which none is left, unless save rules want the
// file, too; the gate must be closed.
func (a *Replicas) stopUnwantedSnapshot() {
	b := a.persist.Saving
	if b == nil || b != a.wanted || len(a.Cfg.Save) != 0 {
		return
	}
	wanted := false
	a.Each(func(r *Replica) { wanted = wanted || r.State == snapshotRunning })
	if !wanted {
		b.Cut()
	}
}

// stuck says that the replica has taken nothing of what waits for it for more than so many seconds. unsent is how much
// waits.
func (r *Replica) stuck(unsent int, now int64, seconds int) bool {
	if unsent == 0 || unsent != r.stuckAt {
		r.stuckAt, r.stuckSince = unsent, now
	}
	return now-r.stuckSince > int64(seconds)*1000
}

// dropBacklog gives the backlog's memory back when there was no replica for repl-backlog-ttl; the gate must be closed.
// Changes from now on are not counted in the stream, so it gets a new replication ID.
func (a *Replicas) dropBacklog(now time.Time) {
	ttl := int64(a.Cfg.ReplBacklogTtl)
	if ttl == 0 || !a.Changes.Own || now.Unix()-a.NoneSince.Load() <= ttl {
		return
	}
	a.Changes.Stream.Forget()
	a.Changes.Stream.Renew()
	a.Changes.Hook()
	a.Log.Noticef("Replication backlog freed after %d seconds without connected replicas.", ttl)
}

// CountGoodReplicas counts the replicas that have lately reported how far they are. Any thread inside the gate may call
// it.
func (a *Replicas) CountGoodReplicas() {
	all, lag, good := a, int64(a.Cfg.MinReplicasMaxLag), int32(0)
	now := time.Now().Unix()
	all.mu.Lock()
	for _, r := range all.list {
		if at := r.ackedAt.Load(); at != 0 && now-at <= lag && r.proved() {
			good++
		}
	}
	all.good.Store(good)
	a.Conditions.Set(engine.LacksReplicas, a.tooFewReplicas() && a.doubtUntil.Load() == 0)
	all.mu.Unlock()
}

// tooFewReplicas says that min-replicas-to-write forbids to change data.
func (a *Replicas) tooFewReplicas() bool {
	cfg := a.Cfg
	return cfg.MinReplicasToWrite > 0 && cfg.MinReplicasMaxLag > 0 && a.Changes.Own && int(a.good.Load()) < cfg.MinReplicasToWrite
}
