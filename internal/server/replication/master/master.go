package master

import (
	"io"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
	"vermilion/internal/server/persistence"
	"vermilion/internal/server/writehold"
)

// Master is the subsystem that serves this server's replicas. Unless noted otherwise, reading a field requires holding
// the gate, and writing one requires holding it exclusively.
type Master struct {
	engine  *engine.Engine
	cfg     *config.Config
	log     *logfile.Logger
	changes *changelog.Log

	persist *persistence.Persistence

	Failover Failover
	NodeID   func() string // returns this server's cluster node ID; nil outside cluster mode

	// HasSentinels reports whether a Sentinel monitors this server. It must be set before the server starts.
	HasSentinels func() bool

	Hold *writehold.Hold

	guard        replication.Guard
	guardedSince time.Time

	loops []*replicaLoop

	mu       sync.Mutex // leaf lock; guards list, replicas and unpaired
	list     []*Replica // replicas and backups, in order of connection
	replicas []*Replica // list without the backups

	// unpaired holds the connections of dual-channel replicas that are still waiting to be paired with the replica's
	// other connection. The key is the client ID.
	unpaired map[int64]*Replica

	numGoodReplicas atomic.Int32 // number of replicas within min-replicas-max-lag
	NoReplicasSince atomic.Int64 // Unix time in seconds since which there have been no replicas

	// stallCheckDeadline is nonzero while writes are paused after a process stall. The pause lasts until the replicas
	// prove that they are still attached (see afterStall), but ends at this time at the latest. The time is in
	// nanoseconds since server startup.
	stallCheckDeadline atomic.Int64

	notifiedOffset atomic.Int64 // replication offset when the replicas' loops were last woken
	needAcks       atomic.Bool  // a blocked command needs a REPLCONF GETACK to be sent at the end of the loop iteration

	progressed progressSignal

	// Counts of full synchronizations, accepted partial resynchronizations and rejected partial resynchronizations.
	FullSyncs, PartialSyncs, RejectedPartialSyncs int64
	// StreamStarts counts how often a replica was given its first offset. Unlike FullSyncs, it grows only when a
	// snapshot begins, so the replica receives whatever is replicated afterwards. It is never reset.
	StreamStarts int64

	syncSnapshot *persistence.BackgroundSave // the last BGSAVE that was started only for replicas
	diskless     *disklessTransfer           // the running diskless transfer, or nil
	spools       atomic.Int32                // number of open spools
	// TakeOver is called if this server is a replica and its master asks it to become the master (PSYNC ... FAILOVER).
	// It reports whether the server was promoted.
	TakeOver func(s *engine.Session, c *command.Ctx) bool
	// CountFollowers, in a Raft group, returns the number of followers that will have stored the stream up to an offset
	// when a reply that is written now is released. WAIT and WAITAOF count them as replicas.
	CountFollowers func(offset int64) int64
	// CountReachable, in a Raft group, returns the number of the other nodes that this one hears from. They count for
	// min-replicas-to-write.
	CountReachable func() int
	// requiredVersion is the minimum RDB version that can represent the data. It is set when a snapshot fails because
	// it used an older version, and is 0 otherwise.
	requiredVersion int
	fileIsForSync   bool  // the RDB file was written only for replicas; see rdb-del-sync-files
	lastCron        int64 // Unix time in seconds of the last once-a-second work; used only by the cron
}

// New creates the master subsystem and registers its commands with e.
func New(e *engine.Engine, persist *persistence.Persistence) *Master {
	m := &Master{
		engine: e, cfg: e.Cfg, log: e.Log, changes: e.Changes,
		persist: persist, unpaired: map[int64]*Replica{},
	}
	for _, l := range e.Loops {
		m.loops = append(m.loops, &replicaLoop{Loop: l, master: m})
	}
	m.Hold = writehold.New(e, m.probeReplicas)
	m.NoReplicasSince.Store(e.Lifecycle.Started.Unix())
	m.CountGoodReplicas()
	persist.OnSaved = m.sendFiles
	persist.OnLogged = append(persist.OnLogged, m.WakeWaiters)
	e.Changes.OnCommit = func() { m.notifyLoops(nil) }
	e.Hooks.EndOfTurn = append(e.Hooks.EndOfTurn, m.sendPendingGetAck, m.notifyLoops)
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, m.tickReplicas, m.tickGuard)
	e.Hooks.RoleChanged = append(e.Hooks.RoleChanged, m.Settle)
	e.Hooks.AfterStall = append(e.Hooks.AfterStall, m.afterStall)
	e.Hooks.ClockStepped = append(e.Hooks.ClockStepped, m.adjustTimestamps)
	e.Hooks.CronUrgent = append(e.Hooks.CronUrgent, m.finishStallCheck)
	e.Hooks.StatsReset = append(e.Hooks.StatsReset, func() {
		m.FullSyncs = 0
		m.PartialSyncs = 0
		m.RejectedPartialSyncs = 0
	})
	e.Cfg.OnChange(func() error {
		m.CountGoodReplicas()
		return nil
	}, "min-replicas-to-write", "min-replicas-max-lag")
	e.Cfg.OnChange(m.applyRollbackProtection, "repl-rollback-protection")
	e.Bind(m.replicaHandlers())
	return m
}

// replicaLoop is the replication state of one event loop. It belongs to that loop.
type replicaLoop struct {
	*engine.Loop
	master      *Master
	replicas    []*Replica   // replicas whose sessions run on this loop
	numReplicas atomic.Int32 // len(replicas), for other goroutines
	notified    atomic.Bool  // a call to sendStream has been posted to the loop
	awaiting    []*acksWait  // commands blocked on acknowledgments
	numAwaiting atomic.Int32 // len(awaiting), for other goroutines
}

func (m *Master) loopState(l *engine.Loop) *replicaLoop { return m.loops[l.Index] }

// replicaState is the synchronization state of a replica.
type replicaState uint8

const (
	notSyncing      replicaState = iota // REPLCONF has been received, but no PSYNC yet
	waitSnapshot                        // waiting for its snapshot to start
	snapshotRunning                     // its snapshot is being written to a file or to its socket
	sendingFile
	Online
	snapshotDelivered // a connection that requested only a snapshot (rdb-only, or an RDB channel) has received it

	waitRDBChannel          // a main channel that waits for its RDB channel
	streamingDuringSnapshot // a main channel that receives the stream while the RDB channel receives the snapshot
)

// Replica is the replication state of a client session. Like the session, it belongs to the session's event loop.
//
// In dual-channel replication, one replica server has two sessions, each with its own Replica: the RDB channel carries
// the snapshot, and the main channel carries the replication stream. See dual_channel.go.
type Replica struct {
	*engine.Session
	master *Master
	replicaOptions
	State      replicaState
	isServer   bool // see announcesServer; does not change once the replica is registered
	legacySync bool // the replica used SYNC and sends no acknowledgments
	// reader is the replica's cursor in the replication stream. It is nil until the master has chosen the replica's
	// starting offset, and stays nil if the replica requested only a snapshot.
	reader         *replication.Reader
	snapshotOffset int64         // replication offset of its snapshot
	waitFirstAck   bool          // the replica is online, but is sent no stream data until its first REPLCONF ACK
	waitingSince   int64         // Unix ms at which it started to wait for a snapshot
	file           io.ReadCloser // the RDB file or spool being sent
	preamble       string        // the header line to send before the file
	// peer is the other connection of a dual-channel replica, or nil. It is written with the gate held exclusively.
	peer *Replica
	// Unix ms at which the connection closed; set only if its stream reader is kept open afterward (see unpair)
	closedAt int64
	next     func() // acquires the gate and calls sendNext

	Acked         atomic.Int64 // acknowledged replication offset; -1 until the first ACK or a partial resync
	synced        atomic.Int64 // offset up to which the replica has fsynced its append-only file
	confirmOffset atomic.Int64 // offset that the replica must acknowledge to count as good, or 0; see confirmed
	ackedAt       atomic.Int64 // Unix time in seconds of the last acknowledgment or of coming online; 0 if not online

	link *writehold.Link // nil unless isServer

	progress backupProgress // used only for a backup

	lastPendingBytes int   // size of the pending output at the last call to stuck, in bytes
	stuckSince       int64 // Unix ms since which the pending output has not changed; see stuck
}

// replicaOptions holds the settings that a replica has sent with REPLCONF. The field comments describe that replica.
type replicaOptions struct {
	Port           int    // listening port; 0 if unknown
	address        string // announced IP address; if "", the connection's address is used
	Node           string // cluster node ID; "" if unknown
	eof            bool   // supports snapshots that end with a marker instead of having a length
	psync2         bool   // accepts a new replication ID in +CONTINUE
	rdbOnly        bool   // requested a snapshot but no stream
	filter         bool   // requested a snapshot without keys (rdb-filter-only)
	functions      bool   // requested that the snapshot without keys include function libraries
	acceptsSetSlot bool   // accepts CLUSTER SETSLOT from its master
	isVermilion    bool   // its capabilities identify it as a Vermilion server
	isBackup       bool   // records the stream, and does not count as a replica; see backup.go
	drains         bool   // a backup for which a shutdown waits
	maxRDBVersion  int    // the newest RDB version that it is known to read; 0 if unknown

	report replication.DataReport // what it has said about its data

	dualChannel replication.DualChannel // the dual-channel variant that it supports
	rdbChannel  bool                    // this connection is an RDB channel
	// mainChannelID is the client ID of the main channel, if this is the RDB channel of a Redis replica.
	mainChannelID int64
	// rdbChannelID is the client ID of the RDB channel, if this is the main channel of a Valkey replica.
	rdbChannelID int64
	noCompress   bool // requested a snapshot without string compression
	noChecksum   bool // requested a snapshot without a checksum
}

// announcesServer reports whether this is the main connection of a server, and not of a tool that copies data.
func (o *replicaOptions) announcesServer() bool {
	return o.Port != 0 && !o.isBackup && !o.rdbOnly && !o.rdbChannel
}

// asReplica returns the replication state of s, creating it if necessary.
func (m *Master) asReplica(s *engine.Session) *Replica {
	if r, ok := s.Roles.Replica.(*Replica); ok {
		return r
	}
	r := &Replica{Session: s, master: m}
	r.Acked.Store(-1)
	r.next = func() {
		r.Loop.Enter()
		r.sendNext()
		r.Loop.Leave()
	}
	s.Roles.Replica = r
	return r
}

// IsReplicating reports whether the session has started to synchronize with SYNC or PSYNC.
func (r *Replica) IsReplicating() bool { return r.State != notSyncing }

// register adds the session to the list of replicas, in the given state. The gate must be held exclusively.
func (r *Replica) register(state replicaState) {
	m := r.master
	l := m.loopState(r.Loop)
	r.State = state
	r.isServer = r.announcesServer()
	if r.isServer {
		r.link = m.Hold.AddReplica(r.Session, r.Label(), r.addressAt(r.Conn.Remote.Addr().Unmap().String()))
	}
	r.Class = config.ClientReplica
	r.UpdateAccount()
	r.progress.current.at = time.Now()
	l.replicas = append(l.replicas, r)
	l.numReplicas.Add(1)
	m.mu.Lock()
	m.list = append(m.list, r)
	if !r.isBackup {
		m.replicas = append(m.replicas, r)
	}
	m.engine.Counters.Replicas.Store(int32(len(m.list)))
	m.mu.Unlock()
}

// Leave unregisters the replica when its session ends.
func (r *Replica) Leave() {
	if r.State == notSyncing {
		return
	}
	m, lastState := r.master, r.State
	l := m.loopState(r.Loop)
	kind := ""
	if r.rdbChannel {
		kind = " (rdbchannel)"
	}
	m.log.Noticef("Connection with replica%s %s lost.", kind, r.Label())
	r.State = notSyncing
	if keep := r.unpair(lastState); r.reader != nil && !keep {
		r.reader.Close()
	}
	r.closeFile()
	i := slices.Index(l.replicas, r)
	l.replicas = slices.Delete(l.replicas, i, i+1)
	l.numReplicas.Add(-1)
	m.mu.Lock()
	i = slices.Index(m.list, r)
	m.list = slices.Delete(m.list, i, i+1)
	m.replicas = slices.DeleteFunc(m.replicas, func(other *Replica) bool { return other == r })
	m.engine.Counters.Replicas.Store(int32(len(m.list)))
	if len(m.list) == 0 {
		m.NoReplicasSince.Store(time.Now().Unix())
	}
	m.mu.Unlock()
	if t := m.diskless; t != nil {
		t.remove(r)
	}
	m.CountGoodReplicas()
	if m.stallCheckDeadline.Load() != 0 {
		m.engine.Cron.Wake()
	}
}

func (r *Replica) closeFile() {
	if r.file != nil {
		_ = r.file.Close() // the file was only read
		r.file = nil
	}
}

// Each calls fn for each replica, oldest first. Unless the gate is held exclusively, fn may access only atomic fields.
// Backups are not replicas.
func (m *Master) Each(fn func(r *Replica)) { m.each(&m.replicas, fn) }

// eachWithBackups is like Each, but includes the backups.
func (m *Master) eachWithBackups(fn func(r *Replica)) { m.each(&m.list, fn) }

// each calls fn for each element of a list that m.mu guards, without holding that mutex.
func (m *Master) each(guarded *[]*Replica, fn func(r *Replica)) {
	m.mu.Lock()
	list := slices.Clone(*guarded)
	m.mu.Unlock()
	for _, r := range list {
		fn(r)
	}
}

// Visit calls fn for each replica and backup during a visit to its event loop, so fn may read all fields. It skips one
// that has just disconnected. w must run a survey (see keyspace.Worker.Survey) or hold the gate exclusively.
func (m *Master) Visit(w *keyspace.Worker, fn func(r *Replica)) {
	m.eachWithBackups(func(r *Replica) {
		w.Visit(r.Loop.Worker, func() {
			if r.IsReplicating() {
				fn(r)
			}
		})
	})
}

// Count returns the number of replicas.
func (m *Master) Count() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.replicas)
}

// CountWithBackups returns the number of replicas and backups.
func (m *Master) CountWithBackups() int {
	m.mu.Lock()
	defer m.mu.Unlock()
	return len(m.list)
}

// Host returns the address that the replica announced, or else the remote address of its connection.
func (r *Replica) Host() string {
	switch {
	case r.address != "":
		return r.address
	case r.Conn.Kind == netpoll.Unix:
		return "/unixsocket"
	}
	return r.Conn.Remote.Addr().Unmap().String()
}

// Label returns the replica's host and listening port, for log messages.
func (r *Replica) Label() string { return r.addressAt(r.Host()) }

func (r *Replica) addressAt(host string) string {
	if r.Port == 0 {
		return host + ":<unknown-replica-port>"
	}
	return net.JoinHostPort(host, strconv.Itoa(r.Port))
}
