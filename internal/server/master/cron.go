package master

import (
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/server/engine"
)

// tickReplicas runs the periodic work of the master side of replication.
func (m *Master) tickReplicas(w *keyspace.Worker, now time.Time) {
	if !m.Changes.Stream.State().Active {
		return
	}
	w.CloseGate()
	w.Now = m.Space.Now().UnixMilli()
	if m.persist.Quiescent() {
		m.cancelUnneededSnapshot()
		if m.syncIsDue(w.Now) {
			m.startSync(w)
		}
		if m.lastCron != now.Unix() {
			m.lastCron = now.Unix()
			m.eachSecond(w, now)
		}
	}
	w.OpenAndLeave()
	m.notifyLoops(nil)
}

// eachSecond pings replicas, enforces their timeouts and frees unused resources. w holds the gate (the global
// big-reader lock) exclusively.
func (m *Master) eachSecond(w *keyspace.Worker, now time.Time) {
	cfg, age := m.Cfg, now.Unix()-m.Lifecycle.Started.Unix()
	m.expireRetainedReaders(w)
	pingDue := age != 0 && age%int64(cfg.ReplPingReplicaPeriod) == 0
	if m.Count() == 0 && len(m.unpaired) == 0 {
		m.expireBacklog(now)
	} else if pingDue && m.Pause.By[engine.PausedByFailover].Kind == engine.NotPaused {
		m.Changes.Replicate(-1, []byte("ping"))
	}
	toSockets, deadline := m.diskless != nil, now.Unix()-int64(cfg.ReplTimeout)
	m.Each(func(r *Replica) {
		// while loading its snapshot, a replica sends empty lines instead of ACKs, so count any input as an ACK
		if r.State == Online && !r.legacySync {
			r.ackedAt.Store(max(r.ackedAt.Load(), r.LastActive()/1000))
		}
		switch {
		case r.State == snapshotRunning && toSockets:
			if r.stuck(r.Buffers.Unsent, w.Now, cfg.ReplTimeout) {
				m.Log.Warningf("Disconnecting timedout replica (full sync): %s", r.Label())
				r.KillAsync(w, netpoll.ErrTimeout)
			}
		case r.State == waitSnapshot || r.State == snapshotRunning:
			r.WriteAsync("\n") // keepalive, so that the replica does not time out while it waits for the snapshot
		case r.State == Online && !r.legacySync && max(r.ackedAt.Load(), m.LastStallEnd()/1000) < deadline:
			m.Log.Warningf("Disconnecting timedout replica (streaming sync): %s", r.Label())
			r.KillAsync(w, netpoll.ErrTimeout)
		}
	})
	m.CountGoodReplicas()
	m.removeSyncFile()
}

// cancelUnneededSnapshot cancels a snapshot that was started for replicas, if all of those replicas have disconnected.
// If save rules are configured, the snapshot continues, because it also serves as a regular save. The gate must be held
// exclusively.
func (m *Master) cancelUnneededSnapshot() {
	b := m.persist.Saving
	if b == nil || b != m.syncSnapshot || len(m.Cfg.Save) != 0 {
		return
	}
	wanted := false
	m.Each(func(r *Replica) { wanted = wanted || r.State == snapshotRunning })
	if !wanted {
		b.Cancel()
	}
}

// stuck reports whether the size of the replica's pending output has stayed the same for more than timeoutSec seconds.
// pendingBytes is its current size.
func (r *Replica) stuck(pendingBytes int, now int64, timeoutSec int) bool {
	if pendingBytes == 0 || pendingBytes != r.lastPendingBytes {
		r.lastPendingBytes, r.stuckSince = pendingBytes, now
	}
	return now-r.stuckSince > int64(timeoutSec)*1000
}

// expireBacklog frees the backlog after repl-backlog-ttl seconds without replicas. Later writes are not appended to the
// replication stream, so a replica that resumed from its old offset would miss them. The stream therefore gets a new
// replication ID, which forces a full synchronization. The gate must be held exclusively.
func (m *Master) expireBacklog(now time.Time) {
	ttl := int64(m.Cfg.ReplBacklogTtl)
	if ttl == 0 || !m.Changes.IsMaster || now.Unix()-m.NoReplicasSince.Load() <= ttl {
		return
	}
	m.Changes.Stream.FreeBacklog()
	m.Changes.Stream.ResetHistory()
	m.Changes.UpdateReplicaSink()
	m.Log.Noticef("Replication backlog freed after %d seconds without connected replicas.", ttl)
}

// CountGoodReplicas recounts the replicas that have sent an acknowledgment within min-replicas-max-lag. Any goroutine
// that holds the gate may call it.
func (m *Master) CountGoodReplicas() {
	lag, good := int64(m.Cfg.MinReplicasMaxLag), int32(0)
	now := time.Now().Unix()
	m.mu.Lock()
	for _, r := range m.list {
		if at := r.ackedAt.Load(); at != 0 && now-at <= lag && r.confirmed() {
			good++
		}
	}
	m.numGoodReplicas.Store(good)
	m.Conditions.Set(engine.LacksReplicas, m.tooFewReplicas() && m.stallCheckDeadline.Load() == 0)
	m.mu.Unlock()
}

// tooFewReplicas reports whether min-replicas-to-write forbids writes.
func (m *Master) tooFewReplicas() bool {
	cfg := m.Cfg
	return cfg.MinReplicasToWrite > 0 && cfg.MinReplicasMaxLag > 0 && m.Changes.IsMaster &&
		int(m.numGoodReplicas.Load()) < cfg.MinReplicasToWrite
}
