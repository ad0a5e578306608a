package replica

import (
	"context"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/master"
	"vermilion/internal/server/persistence"
	"vermilion/internal/server/scripting"
)

// Replicator is the subsystem that maintains a replica's link to its master, Cfg.Replicaof. A connector goroutine
// establishes the link. The master then becomes a client session on an event loop, with the differences that
// masterStream implements.
//
//	REPLICAOF ──> connector ── dial ── handshake ──┬── snapshot ──┬──> session that runs the master's commands
//	                 ^                             └── +CONTINUE ─┘       │
//	                 └──────────────────────── connection lost ───────────┘
//
// REPLICAOF stops the connector and the session with the gate held exclusively. The connector also holds the gate
// exclusively when it replaces data, and first checks that it has not been stopped.
type Replicator struct {
	*engine.Engine
	scripts  *scripting.Scripting
	persist  *persistence.Persistence
	replicas *master.Master
	NodeID   func() string // returns this server's cluster node ID; nil outside cluster mode

	w    *keyspace.Worker   // the connector's worker
	stop context.CancelFunc // stops the connector; nil if there is none; written with the gate held exclusively
	done chan struct{}      // closed when the last connector has exited; nil if there was none

	timeoutSecs atomic.Int64 // repl-timeout in seconds, for use outside the gate

	LastReceived atomic.Int64 // Unix ms at which the master's session last received data

	buffered     atomic.Pointer[netpoll.Ahead] // stream data buffered during dual-channel replication
	bufferedPeak atomic.Int64                  // peak size of that buffer, in bytes

	// Unix ms of the last warning about applying writes despite disk errors; used only by the master's session
	diskErrorLoggedAt int64

	Mu        sync.Mutex // leaf lock; guards the fields below
	state     replication.LinkState
	stats     linkStats
	Session   *masterStream // the master's session, or nil
	CanResume bool          // the offset is valid for a partial resynchronization (a "cached master" in Redis)
	db        int           // the database that the master had selected when its last session ended
	DownSince int64         // Unix time in seconds; 0 if the link is up or never was
	total     int64         // size in bytes of the snapshot being transferred; -1 before the transfer starts
	read      int64         // bytes of the snapshot received so far
	lastIO    int64         // Unix time in seconds
}

// New creates the replica subsystem and registers its commands with e.
func New(e *engine.Engine, scripts *scripting.Scripting, persist *persistence.Persistence, replicas *master.Master) *Replicator {
	u := &Replicator{Engine: e, scripts: scripts, persist: persist, replicas: replicas, w: e.Space.NewWorker()}
	persist.ReplicaPosition, persist.RestorePosition = u.position, u.restorePosition
	persist.OnLogged = append(persist.OnLogged, u.onAOFProgress)
	replicas.TakeOver = u.takeOver
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, u.tickFailover)
	e.Hooks.Memory = append(e.Hooks.Memory, u.BufferedBytes)
	e.Hooks.ClockStepped = append(e.Hooks.ClockStepped, u.adjustTimestamps)
	storeTimeout := func() error {
		u.timeoutSecs.Store(int64(e.Cfg.ReplTimeout))
		return nil
	}
	_ = storeTimeout() // cannot fail
	e.Cfg.OnChange(storeTimeout, "repl-timeout")
	e.Bind(u.replicaofHandlers())
	return u
}

// adjustTimestamps shifts the stored wall-clock times after the system clock was set. The gate is held exclusively.
func (u *Replicator) adjustTimestamps(by time.Duration) {
	ms, sec := by.Milliseconds(), int64(by.Seconds())
	engine.ShiftTimeAtomic(&u.LastReceived, ms)
	engine.ShiftTime(&u.diskErrorLoggedAt, ms)
	u.Mu.Lock()
	defer u.Mu.Unlock()
	if u.Session != nil {
		engine.ShiftTime(&u.Session.lastAck, ms)
	}
	for _, t := range []*int64{&u.DownSince, &u.lastIO, &u.stats.upSince, &u.stats.downSince} {
		engine.ShiftTime(t, sec)
	}
}

// setState sets the link state.
func (u *Replicator) setState(state replication.LinkState) {
	u.Mu.Lock()
	u.setStateLocked(state)
	u.Mu.Unlock()
}

// setStateLocked is setState for callers that hold Mu.
func (u *Replicator) setStateLocked(state replication.LinkState) {
	u.stats.recordTransition(u.state, state)
	u.state = state
	u.Conditions.Set(engine.MasterLinkDown, state != replication.LinkConnected && state != replication.LinkNone)
}

// recordRead records that n bytes of the snapshot or of a keepalive were received from the master.
func (u *Replicator) recordRead(n int) {
	u.Mu.Lock()
	u.read += int64(n)
	u.lastIO = time.Now().Unix()
	u.Mu.Unlock()
}

// StartReplicating starts replicating from Cfg.Replicaof. The gate must be held exclusively, and the server must not be
// replicating already.
func (u *Replicator) StartReplicating() {
	ctx, stop := context.WithCancel(context.Background())
	before, done := u.done, make(chan struct{})
	u.stop, u.done = stop, done
	u.setState(replication.LinkConnect)
	f := &connector{replicator: u, ctx: ctx, master: u.Cfg.Replicaof}
	go func() {
		defer crash.Guard()
		defer close(done)
		if before != nil {
			<-before
		}
		f.run()
	}()
}

// disconnect closes the link to the master, if any. It does not wait for the connector, which no longer modifies data.
// w must hold the gate exclusively.
func (u *Replicator) disconnect(w *keyspace.Worker) {
	if u.stop == nil {
		return
	}
	u.stop()
	u.stop = nil
	u.Mu.Lock()
	s := u.Session
	u.Mu.Unlock()
	if s != nil {
		s.KillAsync(w, engine.ErrKilled)
	}
	u.setState(replication.LinkNone)
}

// StopReplicating closes the link permanently and waits for the connector to exit.
func (u *Replicator) StopReplicating(w *keyspace.Worker) {
	w.CloseGate()
	u.disconnect(w)
	done := u.done
	w.OpenAndLeave()
	if done != nil {
		<-done
	}
}

// SetMaster makes this server a replica of master. It returns the number of blocked clients that were unblocked with an
// error as a result. w must hold the gate exclusively.
func (u *Replicator) SetMaster(w *keyspace.Worker, master config.Master) (ended int) {
	wasMaster := !u.IsReplica()
	u.disconnect(w)
	ended = u.unblockClients(w, master)
	u.Cfg.Replicaof = master
	if wasMaster {
		u.Changes.SetIsMaster(false)
		u.resumeFromOwnStream(0)
	}
	u.roleChanged()
	u.StartReplicating()
	return ended
}

// resumeFromOwnStream treats this server's own offset as if it came from a master. This allows a partial
// resynchronization if the new master was a replica of this server, or if both had the same master. db is the database
// of the last command.
func (u *Replicator) resumeFromOwnStream(db int) {
	u.Log.Noticef("Before turning into a replica, using my own master parameters to synthesize a cached master: I may be able to " +
		"synchronize with the new master with just a partial transfer.")
	u.Mu.Lock()
	u.CanResume, u.db = true, db
	u.Mu.Unlock()
}

// Promote turns this replica into a master that continues the old master's replication history. w must hold the gate
// exclusively.
func (u *Replicator) Promote(w *keyspace.Worker) {
	u.disconnect(w)
	u.Cfg.Replicaof = config.Master{}
	u.discardCachedMaster()
	u.Changes.Stream.ShiftID(replication.NewID())
	st := u.Changes.Stream.State()
	u.Log.Noticef("Setting secondary replication ID to %s, valid up to offset: %d. New replication ID is %s", st.PrevID, st.PrevEnd+1, st.ID)
	u.replicas.DisconnectAll(w)
	u.Changes.SetIsMaster(true)
	u.replicas.NoReplicasSince.Store(time.Now().Unix())
	u.roleChanged()
	// the current data is now authoritative; files with the old data are preserved
	u.Engine.Conditions.Set(engine.DataDiscarded, false)
	if !u.persist.AOF.Enabled() {
		// a full synchronization may have stopped the AOF; any error is logged
		_ = u.persist.SetAppendOnly(u.Cfg.Appendonly)
	}
}

// discardCachedMaster rules out a partial resynchronization on the next connection.
func (u *Replicator) discardCachedMaster() {
	u.Mu.Lock()
	defer u.Mu.Unlock()
	if u.CanResume {
		u.Log.Noticef("Discarding previously cached master state.")
	}
	u.CanResume, u.DownSince = false, 0
}

// unblockClients disconnects blocked clients, or redirects them to the master, because a replica would never serve
// them. Clients that only read may stay blocked. It returns the number of unblocked clients. w must hold the gate
// exclusively.
func (u *Replicator) unblockClients(w *keyspace.Worker, master config.Master) (ended int) {
	for _, s := range u.Clients() {
		b := s.Blocked
		if b == nil || u.mayStayBlocked(s) || !b.Cancel(w) {
			continue
		}
		ended++
		text := engine.ErrRoleChanged
		redirected := s.Settings.Redirectable && u.Slots == nil && len(b.Keys) != 0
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
	return ended
}

// roleChanged updates all state that depends on whether this server is a master. The gate must be held exclusively.
func (u *Replicator) roleChanged() {
	u.Engine.Conditions.Set(engine.HasMaster, u.IsReplica())
	u.replicas.CountGoodReplicas()
	u.ApplyExpiryMode()
	u.Log.SetRole(u.Cfg.LogRole())
	if u.Process.AdjustOOM != nil {
		_ = u.Process.AdjustOOM() // the error has been logged
	}
}

// mayStayBlocked reports whether a replica can complete the command on which s is blocked. In a cluster, any node can
// coordinate search commands.
func (u *Replicator) mayStayBlocked(s *engine.Session) bool {
	if u.Slots != nil {
		return s.LastRow().Cats&cmdtable.CatSearch != 0
	}
	return s.Settings.ReadOnly && !s.Writes(s.LastRow())
}
