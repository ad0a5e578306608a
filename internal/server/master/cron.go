package master

import (
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/server/engine"
)

// tickReplicas runs the periodic work of the master side of replication.
func (a *Master) tickReplicas(w *keyspace.Worker, now time.Time) {
	if !a.Changes.Stream.State().Active {
		return
	}
	w.CloseGate()
	w.Now = a.Space.Now().UnixMilli()
	if a.persist.Quiescent() {
		a.cancelUnneededSnapshot()
		if a.syncIsDue(w.Now) {
			a.startSync(w)
		}
		if all := a; all.lastCron != now.Unix() {
			all.lastCron = now.Unix()
			a.eachSecond(w, now)
		}
	}
	w.OpenAndLeave()
	a.notifyLoops(nil)
}

// eachSecond pings replicas, enforces their timeouts and frees unused resources. w holds the gate exclusively.
func (a *Master) eachSecond(w *keyspace.Worker, now time.Time) {
	all, cfg, age := a, a.Cfg, now.Unix()-a.Lifecycle.Started.Unix()
	a.expireRetainedReaders(w)
	if all.Count() == 0 && len(a.unpaired) == 0 {
		a.expireBacklog(now)
	} else if age != 0 && age%int64(cfg.ReplPingReplicaPeriod) == 0 && a.Pause.By[engine.PausedByFailover].Kind == engine.NotPaused {
		a.Changes.Replicate(-1, []byte("ping"))
	}
	toSockets, late := a.diskless != nil, now.Unix()-int64(cfg.ReplTimeout)
	all.Each(func(r *Replica) {
		if r.State == Online && !r.legacySync { // a replica sends empty lines as keepalives while it loads its snapshot
			r.ackedAt.Store(max(r.ackedAt.Load(), r.LastActive()/1000))
		}
		switch {
		case r.State == snapshotRunning && toSockets:
			if r.stuck(r.Buffers.Unsent, w.Now, cfg.ReplTimeout) {
				a.Log.Warningf("Disconnecting timedout replica (full sync): %s", r.Label())
				r.KillAsync(w, netpoll.ErrTimeout)
			}
		case r.State == waitSnapshot || r.State == snapshotRunning:
			r.WriteAsync("\n") // keepalive; not part of any reply
		case r.State == Online && !r.legacySync && max(r.ackedAt.Load(), a.LastStallEnd()/1000) < late:
			a.Log.Warningf("Disconnecting timedout replica (streaming sync): %s", r.Label())
			r.KillAsync(w, netpoll.ErrTimeout)
		}
	})
	a.CountGoodReplicas()
	a.removeSyncFile()
}

// cancelUnneededSnapshot cancels a snapshot that was started for replicas once none of them is left, unless save rules
// are configured and the file is useful anyway. The gate must be held exclusively.
func (a *Master) cancelUnneededSnapshot() {
	b := a.persist.Saving
	if b == nil || b != a.syncSnapshot || len(a.Cfg.Save) != 0 {
		return
	}
	wanted := false
	a.Each(func(r *Replica) { wanted = wanted || r.State == snapshotRunning })
	if !wanted {
		b.Cancel()
	}
}

// stuck reports whether the replica's pending output, which is now unsent bytes, has not changed for more than the
// given number of seconds.
func (r *Replica) stuck(unsent int, now int64, seconds int) bool {
	if unsent == 0 || unsent != r.stuckAt {
		r.stuckAt, r.stuckSince = unsent, now
	}
	return now-r.stuckSince > int64(seconds)*1000
}

// expireBacklog frees the backlog after repl-backlog-ttl seconds without replicas. Later writes are not appended to the
// stream, so the stream gets a new replication ID. The gate must be held exclusively.
func (a *Master) expireBacklog(now time.Time) {
	ttl := int64(a.Cfg.ReplBacklogTtl)
	if ttl == 0 || !a.Changes.IsMaster || now.Unix()-a.NoReplicasSince.Load() <= ttl {
		return
	}
	a.Changes.Stream.FreeBacklog()
	a.Changes.Stream.ResetHistory()
	a.Changes.UpdateReplicaSink()
	a.Log.Noticef("Replication backlog freed after %d seconds without connected replicas.", ttl)
}

// CountGoodReplicas recounts the replicas that have sent an acknowledgment within min-replicas-max-lag. Any goroutine
// inside the gate may call it.
func (a *Master) CountGoodReplicas() {
	all, lag, good := a, int64(a.Cfg.MinReplicasMaxLag), int32(0)
	now := time.Now().Unix()
	all.mu.Lock()
	for _, r := range all.list {
		if at := r.ackedAt.Load(); at != 0 && now-at <= lag && r.confirmed() {
			good++
		}
	}
	all.good.Store(good)
	a.Conditions.Set(engine.LacksReplicas, a.tooFewReplicas() && a.stallCheckDeadline.Load() == 0)
	all.mu.Unlock()
}

// tooFewReplicas reports whether min-replicas-to-write forbids writes.
func (a *Master) tooFewReplicas() bool {
	cfg := a.Cfg
	return cfg.MinReplicasToWrite > 0 && cfg.MinReplicasMaxLag > 0 && a.Changes.IsMaster && int(a.good.Load()) < cfg.MinReplicasToWrite
}
