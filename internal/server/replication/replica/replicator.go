package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
	"vermilion/internal/server/persistence"
	"vermilion/internal/server/replication/master"
)

// Replicator is the subsystem that maintains a replica's link to its master (see engine.Role). A connector goroutine
// establishes the link. The master's connection then becomes a client session on an event loop; masterStream implements
// the ways in which that session is special.
//
//	REPLICAOF ──> connector ── dial ── handshake ──┬── snapshot ──┬──> session that runs the master's commands
//	                 ^                             └── +CONTINUE ─┘       │
//	                 └──────────────────────── connection lost ───────────┘
//
// REPLICAOF stops the connector and the session with the gate held exclusively. The connector also holds the gate
// exclusively when it replaces data, and first checks that it has not been stopped.
type Replicator struct {
	engine  *engine.Engine
	cfg     *config.Config
	log     *logfile.Logger
	changes *changelog.Log

	persist  *persistence.Persistence
	replicas *master.Master
	NodeIDs  func() (own, master string) // returns the IDs of the cluster nodes; nil outside cluster mode

	w    *keyspace.Worker   // the connector's worker
	stop context.CancelFunc // stops the connector; nil if there is none; written with the gate held exclusively
	done chan struct{}      // closed when the most recent connector has exited; nil if there was none

	timeoutSecs atomic.Int64 // a copy of repl-timeout, in seconds, that can be read without the gate

	triedCopy atomic.Bool // keepCopy has run for the current data, so a repeated transfer does not repeat it
	lacksDB   atomic.Bool // see recordLackOfDB

	LastReceived atomic.Int64 // Unix ms at which the master's session last received data

	buffered     atomic.Pointer[netpoll.ReadAhead] // stream data buffered during dual-channel replication
	bufferedPeak atomic.Int64                      // peak size of that buffer, in bytes

	// diskErrorLoggedAt is the Unix time in ms of the last warning about applying writes despite disk errors. Only the
	// master's session uses it.
	diskErrorLoggedAt int64

	Mu           sync.Mutex // leaf lock; guards the fields below
	state        replication.LinkState
	stats        linkStats
	standing     standing
	Session      *masterStream // the master's session, or nil
	DownSince    int64         // Unix time in seconds; 0 if the link is up or has never been up
	snapshotSize int64         // size in bytes of the snapshot being transferred; -1 before the transfer starts
	snapshotRead int64         // bytes of the snapshot received so far
	lastIO       int64         // Unix time in seconds of the connector's last read or state change
}

// New creates the replica subsystem and registers its commands with e.
func New(e *engine.Engine, persist *persistence.Persistence, replicas *master.Master) *Replicator {
	rp := &Replicator{
		engine: e, cfg: e.Cfg, log: e.Log, changes: e.Changes,
		persist: persist, replicas: replicas, w: e.Space.NewWorker(),
	}
	persist.OnResumable = rp.resumeFromOwnStream
	persist.OnLogged = append(persist.OnLogged, rp.onAOFProgress)
	e.Hooks.RoleChanged = append(e.Hooks.RoleChanged, replicas.CountGoodReplicas, rp.resetLeaderLink)
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, rp.tickFailover)
	e.Hooks.Memory = append(e.Hooks.Memory, rp.BufferedBytes)
	e.Hooks.ClockStepped = append(e.Hooks.ClockStepped, rp.adjustTimestamps)
	storeTimeout := func() error {
		rp.timeoutSecs.Store(int64(e.Cfg.ReplTimeout))
		return nil
	}
	_ = storeTimeout() // cannot fail
	e.Cfg.OnChange(storeTimeout, "repl-timeout")
	e.Bind(rp.replicaofHandlers())
	return rp
}

// adjustTimestamps shifts the stored wall-clock times after the system clock was set. The gate is held exclusively.
func (rp *Replicator) adjustTimestamps(delta time.Duration) {
	ms, sec := delta.Milliseconds(), int64(delta.Seconds())
	engine.ShiftTimeAtomic(&rp.LastReceived, ms)
	engine.ShiftTime(&rp.diskErrorLoggedAt, ms)
	rp.Mu.Lock()
	defer rp.Mu.Unlock()
	if rp.Session != nil {
		engine.ShiftTime(&rp.Session.lastAck, ms)
	}
	for _, t := range []*int64{&rp.DownSince, &rp.lastIO, &rp.stats.upSince, &rp.stats.downSince} {
		engine.ShiftTime(t, sec)
	}
}

// setState sets the link state.
func (rp *Replicator) setState(state replication.LinkState) {
	rp.Mu.Lock()
	rp.setStateLocked(state)
	rp.Mu.Unlock()
}

// setStateLocked is setState for callers that hold Mu.
func (rp *Replicator) setStateLocked(state replication.LinkState) {
	rp.stats.recordTransition(rp.state, state)
	rp.state = state
	isUp := state == replication.LinkConnected && !rp.standing.diverged // see diverge
	rp.engine.Conditions.Set(engine.MasterLinkDown, !isUp && state != replication.LinkNone)
}

// recordRead records that n bytes of the snapshot or of a keepalive were received from the master.
func (rp *Replicator) recordRead(n int) {
	rp.Mu.Lock()
	rp.snapshotRead += int64(n)
	rp.lastIO = time.Now().Unix()
	rp.Mu.Unlock()
}

// StartReplicating starts replicating from the master of the server's role. The gate must be held exclusively, and the
// server must not be replicating already.
func (rp *Replicator) StartReplicating() {
	ctx, stop := context.WithCancel(context.Background())
	prevDone, done := rp.done, make(chan struct{})
	rp.stop, rp.done = stop, done
	rp.setState(replication.LinkConnect)
	rp.checkForFirstSync()
	f := &connector{replicator: rp, ctx: ctx, master: rp.engine.Role().Master}
	go func() {
		defer crash.Guard()
		defer close(done)
		if prevDone != nil {
			<-prevDone
		}
		f.run()
	}()
}

// disconnect closes the link to the master, if any. It does not wait for the connector to exit, because a stopped
// connector no longer modifies data. w must hold the gate exclusively.
func (rp *Replicator) disconnect(w *keyspace.Worker) {
	if rp.stop == nil {
		return
	}
	rp.stop()
	rp.stop = nil
	rp.killSession(w)
	rp.setState(replication.LinkNone)
}

// killSession ends the master's session, if there is one. w must hold the gate exclusively.
func (rp *Replicator) killSession(w *keyspace.Worker) {
	rp.Mu.Lock()
	s := rp.Session
	rp.Mu.Unlock()
	if s != nil {
		s.KillAsync(w, engine.ErrKilled)
	}
}

// StopReplicating closes the link permanently and waits for the connector to exit.
func (rp *Replicator) StopReplicating(w *keyspace.Worker) {
	w.CloseGate()
	rp.disconnect(w)
	done := rp.done
	w.OpenAndLeave()
	if done != nil {
		<-done
	}
}

// SetMaster makes this server a replica of the given master. It returns the number of blocked clients that were
// unblocked with an error as a result. isFailover is true if the new master continues this server's dataset. w must
// hold the gate exclusively.
func (rp *Replicator) SetMaster(w *keyspace.Worker, master config.Master, isFailover bool) (unblocked int) {
	wasMaster := !rp.engine.IsReplica()
	rp.disconnect(w)
	unblocked = rp.unblockClients(w, master)
	if wasMaster {
		rp.resumeFromOwnStream()
	}
	if !isFailover {
		rp.MarkOutdated()
	}
	rp.engine.Become(engine.ReplicaOf(master))
	rp.StartReplicating()
	return unblocked
}

// resumeFromOwnStream makes the next PSYNC use this server's own replication ID and offset. This allows a partial
// resynchronization if the new master was a replica of this server, or if both had the same master.
func (rp *Replicator) resumeFromOwnStream() {
	rp.log.Noticef("Before turning into a replica, using my own master parameters to synthesize a cached master: I " +
		"may be able to synchronize with the new master with just a partial transfer.")
	rp.changes.SetResumable(true)
}

// promote turns this replica into a master that continues the old master's replication history. w must hold the gate
// exclusively.
func (rp *Replicator) promote(w *keyspace.Worker) {
	rp.disconnect(w)
	rp.discardCachedMaster()
	rp.markSynchronized() // its data counts, whatever it was worth before
	rp.changes.Stream.ShiftID(replication.NewID())
	st := rp.changes.Stream.State()
	rp.log.Noticef("Setting secondary replication ID to %s, valid up to offset: %d. New replication ID is %s",
		st.PrevID, st.PrevEnd+1, st.ID)
	rp.replicas.DisconnectAll(w)
	rp.replicas.NoReplicasSince.Store(time.Now().Unix())
	rp.engine.Become(engine.Role{})
	rp.changes.BeginTimeline()
	// A failed full synchronization may have emptied the keyspace, which disables saving. The current data is now
	// authoritative, so allow saving again.
	rp.persist.AcceptDiscardedData()
	rp.restartAOF()
}

// restartAOF starts the AOF again if a failed full synchronization has stopped it. The gate must be held exclusively.
func (rp *Replicator) restartAOF() {
	if !rp.persist.AOF.Enabled() {
		_ = rp.persist.SetAppendOnly(rp.cfg.Appendonly) // it logs any error
	}
}

// PromoteInFailover is promote for Sentinel and the cluster. A server without persistence also removes the file of its
// last full synchronization, which it would serve as a master after a restart.
func (rp *Replicator) PromoteInFailover(w *keyspace.Worker) {
	rp.promote(w)
	if !rp.persist.PersistenceEnabled() {
		rp.persist.RemoveReceivedRDB()
	}
}

// discardCachedMaster rules out a partial resynchronization on the next connection.
func (rp *Replicator) discardCachedMaster() {
	rp.Mu.Lock()
	defer rp.Mu.Unlock()
	if rp.changes.Resumable() {
		rp.log.Noticef("Discarding previously cached master state.")
	}
	rp.changes.SetResumable(false)
	rp.DownSince = 0
}

// unblockClients disconnects blocked clients, or redirects them to the master, because a replica would never serve
// them. Clients that only read may stay blocked. It returns the number of unblocked clients. w must hold the gate
// exclusively.
func (rp *Replicator) unblockClients(w *keyspace.Worker, master config.Master) (unblocked int) {
	for _, s := range rp.engine.BlockedClients() {
		b := s.Blocked
		if b == nil || rp.mayStayBlocked(s) || !b.Cancel(w) {
			continue
		}
		unblocked++
		text := engine.ErrRoleChanged
		redirected := s.Settings.Redirectable && rp.engine.Slots == nil && len(b.Keys) != 0
		if redirected {
			text = engine.RedirectionTo(master)
		} else {
			s.Loop.CountFailed(b)
		}
		s.Loop.CountError(text, 1)
		s.Closing = !redirected
		s.Conn.Loop().Post(func() {
			s.Loop.Enter()
			s.Unblock(b, []byte("-"+text+"\r\n"))
			if !redirected {
				s.Conn.CloseAfterReply()
			}
			s.Loop.Leave()
		})
	}
	return unblocked
}

// mayStayBlocked reports whether the command on which s is blocked can still complete after this server has become a
// replica. In a cluster, only search commands can, because any node can coordinate them. Outside a cluster, a command
// that does not write can complete if the client has sent READONLY.
func (rp *Replicator) mayStayBlocked(s *engine.Session) bool {
	if rp.engine.Slots != nil {
		return s.LastRow().Cats&cmdtable.CatSearch != 0
	}
	return s.Settings.ReadOnly && !s.Writes(s.LastRow())
}
