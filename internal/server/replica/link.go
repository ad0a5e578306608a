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

// Upstream is a replica's link to its master, Cfg.Replicaof. One goroutine keeps it, until the link works; then the
// master is a client of a loop like others, but for what masterStream says.
//
//	REPLICAOF ──> follower ── dial ── handshake ──┬── snapshot ──┬──> session, which runs the master's commands
//	                 ^                            └── +CONTINUE ─┘       │
//	                 └──────────────────────── the link is cut ──────────┘
//
// REPLICAOF, with the gate closed, ends the goroutine's work and the session. Whatever the goroutine does to the data
// it does with the gate closed as well, after it has checked that this server still follows that master.
type Upstream struct {
	*engine.Engine
	scripts  *scripting.Scripting
	persist  *persistence.Persistence
	replicas *master.Replicas
	NodeID   func() string // this server's in its cluster; nil: it is in none

	w    *keyspace.Worker   // of the goroutine
	stop context.CancelFunc // ends the follower; nil: there is none. Written with the gate closed
	done chan struct{}      // closed when the last follower has ended; nil: there was none

	patience atomic.Int64 // repl-timeout in seconds, to be read outside the gate

	Heard atomic.Int64 // Unix ms of the last data that its session has read

	ahead     atomic.Pointer[netpoll.Ahead] // what waits of the stream for the end of a full synchronization
	aheadPeak atomic.Int64                  // bytes that have waited at most

	unsafeLogged int64 // Unix ms of the last warning that this replica goes on without a disk; its session's

	Mu        sync.Mutex // a leaf, for the rest
	state     replication.LinkState
	links     linkRecord
	Session   *masterStream // nil: there is none
	Known     bool          // the offset is good for a partial resynchronization (Redis: there is a cached master)
	db        int           // that the master had selected when the last session ended
	DownSince int64         // Unix s; 0: the link is up or never was
	total     int64         // bytes of the snapshot on its way; -1: it has not begun
	read      int64         // of them, what has arrived
	lastIO    int64         // Unix s
}

// New makes the part for an engine, and binds its commands.
func New(e *engine.Engine, scripts *scripting.Scripting, persist *persistence.Persistence, replicas *master.Replicas) *Upstream {
	u := &Upstream{Engine: e, scripts: scripts, persist: persist, replicas: replicas, w: e.Space.NewWorker()}
	persist.Place, persist.Resume = u.place, u.resumeReplica
	persist.OnLogged = append(persist.OnLogged, u.logged)
	replicas.TakeOver = u.takeOver
	e.Parts.Periodic = append(e.Parts.Periodic, u.tickFailover)
	e.Parts.Memory = append(e.Parts.Memory, u.AheadMemory)
	e.Parts.ClockSet = append(e.Parts.ClockSet, u.clockWasSet)
	notePatience := func() error {
		u.patience.Store(int64(e.Cfg.ReplTimeout))
		return nil
	}
	_ = notePatience() // it never fails
	e.Cfg.OnChange(notePatience, "repl-timeout")
	e.Bind(u.replicaofHandlers())
	return u
}

// clockWasSet is for when the system's clock was set; the gate is closed.
func (u *Upstream) clockWasSet(by time.Duration) {
	ms, sec := by.Milliseconds(), int64(by.Seconds())
	engine.ShiftAtomic(&u.Heard, ms)
	engine.Shift(&u.unsafeLogged, ms)
	u.Mu.Lock()
	defer u.Mu.Unlock()
	if u.Session != nil {
		engine.Shift(&u.Session.lastAck, ms)
	}
	for _, t := range []*int64{&u.DownSince, &u.lastIO, &u.links.upSince, &u.links.downSince} {
		engine.Shift(t, sec)
	}
}

// enter changes the link's state.
func (u *Upstream) enter(state replication.LinkState) {
	u.Mu.Lock()
	u.change(state)
	u.Mu.Unlock()
}

// change is enter under the lock.
func (u *Upstream) change(state replication.LinkState) {
	u.links.note(u.state, state)
	u.state = state
	u.Conditions.Set(engine.IsCutOff, state != replication.LinkConnected && state != replication.LinkNone)
}

// arrived notes that n bytes of the snapshot, or a sign of life, came from the master.
func (u *Upstream) arrived(n int) {
	u.Mu.Lock()
	u.read += int64(n)
	u.lastIO = time.Now().Unix()
	u.Mu.Unlock()
}

// Follow begins to follow Cfg.Replicaof; the gate must be closed, and no master followed yet.
func (u *Upstream) Follow() {
	ctx, stop := context.WithCancel(context.Background())
	before, done := u.done, make(chan struct{})
	u.stop, u.done = stop, done
	u.enter(replication.LinkConnect)
	f := &follower{up: u, ctx: ctx, master: u.Cfg.Replicaof}
	go func() {
		defer crash.Guard()
		defer close(done)
		if before != nil {
			<-before
		}
		f.run()
	}()
}

// unfollow ends the link to the master, if there is one; the gate must be closed by w. It does not wait for the
// follower, which does nothing to the data any more.
func (u *Upstream) unfollow(w *keyspace.Worker) {
	if u.stop == nil {
		return
	}
	u.stop()
	u.stop = nil
	u.Mu.Lock()
	s := u.Session
	u.Mu.Unlock()
	if s != nil {
		s.KillFromOutside(w, engine.ErrKilled)
	}
	u.enter(replication.LinkNone)
}

// StopFollowing ends the link for good and waits for the follower.
func (u *Upstream) StopFollowing(w *keyspace.Worker) {
	w.CloseGate()
	u.unfollow(w)
	done := u.done
	w.OpenAndLeave()
	if done != nil {
		<-done
	}
}

// SetMaster makes this server a replica, or one of another master, and says how many waiting clients got an error for
// that; the gate must be closed by w.
func (u *Upstream) SetMaster(w *keyspace.Worker, master config.Master) (ended int) {
	wasMaster := !u.IsReplica()
	u.unfollow(w)
	ended = u.endWaits(w, master)
	u.Cfg.Replicaof = master
	if wasMaster {
		u.Changes.FeedOwn(false)
		u.resumeFromOwnStream(0)
	}
	u.roleChanged()
	u.Follow()
	return ended
}

// resumeFromOwnStream remembers our own offset as if a master had sent it, so that the new master can continue there:
// it may have been a replica of this server, or both of the same master. db is the database of the last command.
func (u *Upstream) resumeFromOwnStream(db int) {
	u.Log.Noticef("Before turning into a replica, using my own master parameters to synthesize a cached master: I may be able to " +
		"synchronize with the new master with just a partial transfer.")
	u.Mu.Lock()
	u.Known, u.db = true, db
	u.Mu.Unlock()
}

// Promote makes this replica a master, whose data is that of the old one up to here; the gate must be closed by w.
func (u *Upstream) Promote(w *keyspace.Worker) {
	u.unfollow(w)
	u.Cfg.Replicaof = config.Master{}
	u.forgetMaster()
	u.Changes.Stream.Rename(replication.NewID())
	st := u.Changes.Stream.State()
	u.Log.Noticef("Setting secondary replication ID to %s, valid up to offset: %d. New replication ID is %s", st.Former, st.FormerEnd+1, st.ID)
	u.replicas.DropAll(w)
	u.Changes.FeedOwn(true)
	u.replicas.NoneSince.Store(time.Now().Unix())
	u.roleChanged()
	u.Engine.Conditions.Set(engine.IsHollow, false) // what there is now is the data; files of the old data are kept
	if !u.persist.AOF.On() {
		_ = u.persist.SetAppendOnly(u.Cfg.Appendonly) // a synchronization may have ended it; logged
	}
}

// forgetMaster gives up the hope for a partial resynchronization.
func (u *Upstream) forgetMaster() {
	u.Mu.Lock()
	defer u.Mu.Unlock()
	if u.Known {
		u.Log.Noticef("Discarding previously cached master state.")
	}
	u.Known, u.DownSince = false, 0
}

// endWaits closes the connections of clients that wait for a key, or redirects them to the master, and returns how many
// there were: as a replica this server would never serve them. Clients that only read may go on waiting. The gate must
// be closed by w.
func (u *Upstream) endWaits(w *keyspace.Worker, master config.Master) (ended int) {
	for _, s := range u.Clients() {
		b := s.Blocked
		if b == nil || u.mayKeepWaiting(s) || !b.Cancel(w) {
			continue
		}
		ended++
		text := engine.ErrRoleChanged
		redirected := s.Redirectable && u.Slots == nil && len(b.Keys) != 0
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

// roleChanged has everything follow that depends on whether this server is a master; the gate must be closed.
func (u *Upstream) roleChanged() {
	u.Engine.Conditions.Set(engine.IsFollowing, u.IsReplica())
	u.replicas.CountGoodReplicas()
	u.ApplyExpiryMode()
	u.Log.SetRole(u.Cfg.LogRole())
	if u.AdjustOOM != nil {
		_ = u.AdjustOOM() // logged
	}
}

// mayKeepWaiting reports whether a replica can answer the command for which a session waits. Any node of a cluster
// coordinates commands on indexes.
func (u *Upstream) mayKeepWaiting(s *engine.Session) bool {
	if u.Slots != nil {
		return s.LastRow.Cats&cmdtable.CatSearch != 0
	}
	return s.ReadOnly && !s.Writes(s.LastRow)
}
