package master

import (
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/server/engine"
)

// tickReplicas runs the periodic work of the master side of replication. While all replicas are online, that work is
// only a ping, which does not stop the event loops.
func (m *Master) tickReplicas(w *keyspace.Worker, now time.Time) {
	if !m.changes.Stream.State().Active {
		return
	}
	newSecond, exclusive := m.lastCron != now.Unix(), false
	w.Enter()
	w.Survey(func() {
		if !m.persist.Quiescent() {
			return
		}
		exclusive = m.needsExclusiveTick(w, now, newSecond)
		if newSecond && !exclusive {
			m.lastCron = now.Unix()
			m.pingReplicas(now)
			m.CountGoodReplicas()
		}
	})
	w.Leave()
	if exclusive {
		w.Exclusively(func() { m.tickExclusively(w, now) })
	}
	m.notifyLoops(nil)
}

// needsExclusiveTick reports whether tickExclusively may have more to do than to ping and count the replicas. newSecond
// is true if the once-a-second work is due. w must run a survey.
func (m *Master) needsExclusiveTick(w *keyspace.Worker, now time.Time, newSecond bool) bool {
	var waiting, receiving, unsettled bool
	m.Visit(w, func(r *Replica) {
		r.countInputAsAck()
		waiting = waiting || r.State == waitSnapshot
		receiving = receiving || r.State == snapshotRunning
		unsettled = unsettled || r.State != Online || r.ackTimedOut(now)
	})
	if (waiting && m.hasSpoolCapacity() && !m.persist.Queued(m)) || (m.savesOnlyForReplicas() && !receiving) {
		return true
	}
	if !newSecond {
		return false
	}
	syncFileMayGo := m.fileIsForSync && (!m.cfg.RdbDelSyncFiles || (len(m.cfg.Save) == 0 && !m.cfg.Appendonly))
	backlogMayGo := m.CountWithBackups() == 0 && m.backlogExpired(now)
	return unsettled || syncFileMayGo || m.countUnpaired() != 0 || backlogMayGo
}

// tickExclusively does all the periodic work. w holds the gate exclusively.
func (m *Master) tickExclusively(w *keyspace.Worker, now time.Time) {
	if !m.persist.Quiescent() {
		return
	}
	m.cancelUnneededSnapshot()
	if m.syncIsDue(w.Now) {
		m.persist.Enqueue(m, m.startQueuedSync)
		m.persist.StartQueued(w)
	}
	if m.lastCron != now.Unix() {
		m.lastCron = now.Unix()
		m.eachSecond(w, now)
	}
}

// pingReplicas sends a PING to the replicas if one is due in this second. The caller must hold the gate.
func (m *Master) pingReplicas(now time.Time) {
	age := now.Unix() - m.engine.Lifecycle.Started.Unix()
	due := age != 0 && age%int64(m.cfg.ReplPingReplicaPeriod) == 0 && !m.engine.LacksLease()
	// In a group, they may be attached to a follower.
	mayHaveReplicas := m.CountWithBackups()+m.countUnpaired() != 0 || m.engine.InGroup()
	if due && mayHaveReplicas && m.engine.Pause.By[engine.PausedByFailover].Kind == engine.NotPaused {
		m.changes.Replicate(-1, []byte("ping"))
	}
}

// countInputAsAck treats any input from an online replica as an acknowledgment, because a replica sends empty lines
// instead of ACKs while it loads its snapshot.
func (r *Replica) countInputAsAck() {
	if r.State == Online && !r.legacySync {
		r.ackedAt.Store(max(r.ackedAt.Load(), r.LastActive()/1000))
	}
}

// ackTimedOut reports whether the replica is online and has sent no acknowledgment for repl-timeout seconds.
func (r *Replica) ackTimedOut(now time.Time) bool {
	m := r.master
	lastHeard := max(r.ackedAt.Load(), m.engine.LastStallEnd()/1000)
	return r.State == Online && !r.legacySync && lastHeard < now.Unix()-int64(m.cfg.ReplTimeout)
}

// eachSecond pings replicas, enforces their timeouts and frees unused resources. w holds the gate exclusively.
func (m *Master) eachSecond(w *keyspace.Worker, now time.Time) {
	m.expireRetainedReaders(w)
	if m.CountWithBackups()+m.countUnpaired() == 0 && m.backlogExpired(now) {
		m.freeBacklog()
	}
	m.pingReplicas(now)
	cfg, toSockets := m.cfg, m.diskless != nil
	m.eachWithBackups(func(r *Replica) {
		r.countInputAsAck()
		switch {
		case (r.State == snapshotRunning && toSockets) || r.readsSpool():
			if r.stuck(r.Buffers.Unsent, w.Now, cfg.ReplTimeout) {
				m.log.Warningf("Disconnecting timedout replica (full sync): %s", r.Label())
				r.KillAsync(w, netpoll.ErrTimeout)
			}
		case r.State == waitSnapshot || r.State == snapshotRunning:
			r.WriteAsync("\n") // keepalive, so that the replica does not time out while it waits for the snapshot
		case r.ackTimedOut(now):
			m.log.Warningf("Disconnecting timedout replica (streaming sync): %s", r.Label())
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
	if !m.savesOnlyForReplicas() {
		return
	}
	wanted := false
	m.eachWithBackups(func(r *Replica) { wanted = wanted || r.State == snapshotRunning })
	if !wanted {
		m.syncSnapshot.Cancel()
	}
}

// savesOnlyForReplicas reports whether a snapshot is running that is of no use without replicas.
func (m *Master) savesOnlyForReplicas() bool {
	return m.syncSnapshot != nil && m.persist.Saving() == m.syncSnapshot && len(m.cfg.Save) == 0
}

// stuck reports whether the size of the replica's pending output has stayed the same for more than timeoutSec seconds.
// pendingBytes is its current size.
func (r *Replica) stuck(pendingBytes int, now int64, timeoutSec int) bool {
	if pendingBytes == 0 || pendingBytes != r.lastPendingBytes {
		r.lastPendingBytes, r.stuckSince = pendingBytes, now
	}
	return now-r.stuckSince > int64(timeoutSec)*1000
}

// backlogExpired reports whether the last replica disconnected more than repl-backlog-ttl seconds ago.
func (m *Master) backlogExpired(now time.Time) bool {
	ttl := int64(m.cfg.ReplBacklogTtl)
	return ttl != 0 && m.changes.IsMaster && !m.engine.InGroup() && now.Unix()-m.NoReplicasSince.Load() > ttl
}

// freeBacklog frees an expired backlog. Later writes are not appended to the replication stream, so a replica that
// resumed from its old offset would miss them. The stream therefore gets a new replication ID, which forces a full
// synchronization. The gate must be held exclusively.
func (m *Master) freeBacklog() {
	m.changes.Stream.FreeBacklog()
	m.changes.ResetHistory()
	m.changes.UpdateReplicaSink()
	m.log.Noticef("Replication backlog freed after %d seconds without connected replicas.", m.cfg.ReplBacklogTtl)
}

// CountGoodReplicas recounts the replicas that have sent an acknowledgment within min-replicas-max-lag. Any goroutine
// that holds the gate may call it.
func (m *Master) CountGoodReplicas() {
	lag, good := int64(m.cfg.MinReplicasMaxLag), int32(0)
	if m.CountReachable != nil {
		good = int32(m.CountReachable())
	}
	now := time.Now().Unix()
	m.mu.Lock()
	for _, r := range m.replicas {
		if at := r.ackedAt.Load(); at != 0 && now-at <= lag && r.confirmed() {
			good++
		}
	}
	m.numGoodReplicas.Store(good)
	m.engine.Conditions.Set(engine.LacksReplicas, m.tooFewReplicas() && m.stallCheckDeadline.Load() == 0)
	m.mu.Unlock()
}

// tooFewReplicas reports whether min-replicas-to-write forbids writes.
func (m *Master) tooFewReplicas() bool {
	return m.needsReplicas() && int(m.numGoodReplicas.Load()) < m.cfg.MinReplicasToWrite
}

// needsReplicas reports whether min-replicas-to-write applies.
func (m *Master) needsReplicas() bool {
	return m.cfg.MinReplicasToWrite > 0 && m.cfg.MinReplicasMaxLag > 0 && m.changes.IsMaster
}
