package master

import (
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/persistence"
	"vermilion/internal/server/scripting"
)

// Replicas are the sessions that follow this server. Fields without a lock are read inside the gate and written with
// the gate closed.
type Replicas struct {
	*engine.Engine
	scripts *scripting.Scripting
	persist *persistence.Persistence

	Failover Failover

	loops []*replicaLoop

	mu   sync.Mutex // of list and halves; a leaf
	list []*Replica // in the order in which they came

	halves map[int64]*Replica // of two connections the one that waits for the other, by ID; under mu

	good      atomic.Int32 // that have answered lately: see min-replicas-max-lag
	NoneSince atomic.Int64 // Unix s since when there is none

	doubtUntil atomic.Int64 // writes wait until then for replicas to answer, ns since Started; 0: they don't. See woken

	announced atomic.Int64 // length of the stream when replicas' loops were called last
	askAcks   atomic.Bool  // at the end of the turn replicas are asked how far they are: a command waits for that

	progressed progressSignal

	// Synchronizations: full ones, partial ones, and requests for partial ones that were answered with a full one.
	Full, Partial, Refused int64

	wanted  *persistence.BackgroundSave // the last snapshot that was begun for replicas alone
	sockets *snapshotSockets            // a snapshot that goes straight to them; nil: none is under way
	// TakeOver makes this replica the master, because its own master asks for that.
	TakeOver   func(s *engine.Session, c *command.Ctx) bool
	needs      int   // RDB version without which the last snapshot failed
	fileIsOurs bool  // the RDB file was written for replicas alone; see rdb-del-sync-files
	lastCron   int64 // Unix s
}

// New makes the part for an engine, and binds its commands.
func New(e *engine.Engine, scripts *scripting.Scripting, persist *persistence.Persistence) *Replicas {
	a := &Replicas{Engine: e, scripts: scripts, persist: persist, halves: map[int64]*Replica{}}
	for _, l := range e.Loops {
		a.loops = append(a.loops, &replicaLoop{Loop: l, all: a})
	}
	a.NoneSince.Store(e.Started.Unix())
	a.CountGoodReplicas()
	persist.OnSaved = a.sendFiles
	persist.OnLogged = append(persist.OnLogged, a.callWaiting)
	e.Parts.Turns = append(e.Parts.Turns, a.askReplicas, a.callReplicas)
	e.Parts.Periodic = append(e.Parts.Periodic, a.tickReplicas)
	e.Parts.Woken = append(e.Parts.Woken, a.woken)
	e.Parts.ClockSet = append(e.Parts.ClockSet, a.clockWasSet)
	e.Parts.Urgent = append(e.Parts.Urgent, a.endDoubt)
	e.Parts.Resets = append(e.Parts.Resets, func() { a.Full, a.Partial, a.Refused = 0, 0, 0 })
	e.Cfg.OnChange(func() error {
		a.CountGoodReplicas()
		return nil
	}, "min-replicas-to-write", "min-replicas-max-lag")
	e.Bind(a.replicaHandlers())
	return a
}

// replicaLoop is what an event loop knows of replicas. It belongs to the loop.
type replicaLoop struct {
	*engine.Loop
	all       *Replicas
	replicas  []*Replica   // whose sessions are the loop's
	following atomic.Int32 // how many these are
	called    atomic.Bool  // the loop was asked to send them what is new
	awaiting  []*acksWait  // commands that wait for replicas
	waiting   atomic.Int32 // how many these are
}

func (a *Replicas) of(l *engine.Loop) *replicaLoop { return a.loops[l.Index] }

// replicaState is how far a replica's synchronization has got.
type replicaState uint8

const (
	notFollowing    replicaState = iota // REPLCONF has come and no PSYNC yet
	awaitsSnapshot                      // one for it is still to begin
	snapshotRunning                     // and is being written: into a file, or to the replica itself
	receivesFile
	Online
	hasAll // it wanted a snapshot alone

	awaitsSecond   // it is to ask for its snapshot over a second connection
	besideSnapshot // which brings it the snapshot, while this one gets the stream
)

// Replica is what a session has to do with replication. It belongs to the session's loop like the session.
type Replica struct {
	*engine.Session
	all *Replicas
	replicaWishes
	State    replicaState
	old      bool                // it came by SYNC and does not say how far it is
	reader   *replication.Reader // its place in the stream; nil: it is not in it yet, or wants a snapshot alone
	start    int64               // length of the stream when its snapshot began
	held     bool                // it is online, but gets nothing before its first REPLCONF ACK
	since    int64               // Unix ms since when it waits for a snapshot
	file     fsys.File           // to be sent
	preamble string              // to be sent before it
	other    *Replica            // the session of its other connection, or nil; written with the gate closed
	leftAt   int64               // Unix ms at which it has gone, if its place in the stream is kept
	next     func()              // goOn outside the gate

	Acked   atomic.Int64 // how much of the stream it has acknowledged; -1: nothing yet, and it is not online
	synced  atomic.Int64 // how much of it is in the replica's append-only file, on the disk
	proof   atomic.Int64 // the replica is there if it has processed so much; 0: no doubt. See woken
	ackedAt atomic.Int64 // Unix s of that, or of when it came online; 0: it is not

	stuckAt    int   // Unsent at the last tick
	stuckSince int64 // Unix ms since when that has not changed; see stuck
}

// replicaWishes are what REPLCONF has told of a replica.
type replicaWishes struct {
	Port       int    // on which it listens; 0: not told
	address    string // ""; that of the connection
	Node       string // its ID in the cluster; "": not told
	eof        bool   // it understands snapshots whose length is not told before
	psync2     bool   // it takes a new replication ID behind +CONTINUE
	rdbOnly    bool   // it wants a snapshot and no stream
	filter     bool   // it wants no data in the snapshot,
	code       bool   // but functions
	slotOrders bool   // it takes CLUSTER SETSLOT from its master
	kin        bool   // it is a Vermilion, as far as its capabilities tell
	reads      int    // the newest version of the RDB format that it is known to read; 0: it has told nothing

	apart     replication.Apart // how it can take its snapshot over a second connection
	channel   bool              // this is such a connection
	firstID   int64             // of the first one's session, if this is the second one of a Redis
	secondID  int64             // of the second one's session, if this is the first one of a Valkey
	plain     bool              // it wants a snapshot without compressed strings,
	unchecked bool              // and without a checksum
}

// asReplica returns what a session has to do with replication.
func (a *Replicas) asReplica(s *engine.Session) *Replica {
	if r, ok := s.Replica.(*Replica); ok {
		return r
	}
	r := &Replica{Session: s, all: a}
	r.Acked.Store(-1)
	r.next = func() {
		r.Loop.Enter()
		r.goOn()
		r.Loop.Leave()
	}
	s.Replica = r
	return r
}

// Following implements Replica.
func (r *Replica) Following() bool { return r.State != notFollowing }

// follow puts the session among the replicas; the gate must be closed.
func (r *Replica) follow(state replicaState) {
	all := r.all
	l := all.of(r.Loop)
	r.State = state
	r.Class = config.ClientReplica
	l.replicas = append(l.replicas, r)
	l.following.Add(1)
	all.mu.Lock()
	all.list = append(all.list, r)
	all.Followers.Store(int32(len(all.list)))
	all.mu.Unlock()
}

// Leave implements Replica.
func (r *Replica) Leave() {
	if r.State == notFollowing {
		return
	}
	all, was := r.all, r.State
	l := all.of(r.Loop)
	kind := ""
	if r.channel {
		kind = " (rdbchannel)"
	}
	all.Log.Noticef("Connection with replica%s %s lost.", kind, r.Label())
	r.State = notFollowing
	if keep := r.part(was); r.reader != nil && !keep {
		r.reader.Close()
	}
	r.closeFile()
	i := slices.Index(l.replicas, r)
	l.replicas = slices.Delete(l.replicas, i, i+1)
	l.following.Add(-1)
	all.mu.Lock()
	i = slices.Index(all.list, r)
	all.list = slices.Delete(all.list, i, i+1)
	all.Followers.Store(int32(len(all.list)))
	if len(all.list) == 0 {
		all.NoneSince.Store(time.Now().Unix())
	}
	all.mu.Unlock()
	if k := all.sockets; k != nil {
		k.leave(r)
	}
	all.CountGoodReplicas()
	if all.doubtUntil.Load() != 0 {
		all.Cron.Poke()
	}
}

func (r *Replica) closeFile() {
	if r.file != nil {
		_ = r.file.Close() // it was only read
		r.file = nil
	}
}

// Each calls visit for all replicas, oldest first. visit may look at what is atomic, and with the gate closed at
// everything.
func (a *Replicas) Each(visit func(r *Replica)) {
	a.mu.Lock()
	list := slices.Clone(a.list)
	a.mu.Unlock()
	for _, r := range list {
		visit(r)
	}
}

// Count is how many there are.
func (a *Replicas) Count() int {
	a.mu.Lock()
	defer a.mu.Unlock()
	return len(a.list)
}

// Host is the replica's address as it is shown: what it has told, or where it comes from.
func (r *Replica) Host() string {
	switch {
	case r.address != "":
		return r.address
	case r.Conn.Kind == netpoll.Unix:
		return "/unixsocket"
	}
	return r.Conn.Remote.Addr().Unmap().String()
}

// Label is the replica in lines of the log: host and port on which it listens.
func (r *Replica) Label() string {
	host := r.Host()
	if r.Port == 0 {
		return host + ":<unknown-replica-port>"
	}
	return net.JoinHostPort(host, strconv.Itoa(r.Port))
}
