package engine

import (
	"sync/atomic"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/base/cores"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/observe/hotkeys"
	"vermilion/internal/observe/latency"
	"vermilion/internal/observe/slowlog"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/propagate"
)

// Engine runs the commands of clients on event loops. The parts of the server stand on it and add to it what they need;
// it knows none of them. Its exported fields are set before it starts.
type Engine struct {
	Cfg   *config.Config
	Log   *logfile.Logger
	Space *keyspace.Space
	FS    fsys.FS // of the data

	// Guest says that the server runs inside another program, such as a test: its heap is not counted as the server's
	// memory, and Go's own network code serves the sockets, because event loops on threads of their own would leave too
	// little time to that program.
	Guest bool

	// Commands is the table of commands by the names that clients use.
	Commands *cmdtable.Table
	Table    *cmdtable.Table // the same by their own names: those of a server or of a Sentinel

	// Crashed is called when a crash has been reported in the log, before the process ends; may be nil.
	Crashed func()
	// AdjustOOM sets the process's out-of-memory score as the configuration says; called with the gate closed.
	AdjustOOM func() error
	// Supervisor is told what the server does, as systemd wants it: READY=1, STATUS=what a person reads.
	Supervisor func(state string)

	Parts parts
	Code  Scripts

	Poll     *netpoll.Poll
	Loops    []*Loop
	Cron     *cron
	Handlers []command.Handler
	Session  []Handler
	Bound    []bool // rows with a handler
	oneKey   []int  // see keyPositions
	plain    []bool // see plainRows
	cheap    []bool // see cheapRows
	routed   []bool // see routedRows

	// taskPool run VSIM beside the loops. They must never wait for the gate: FLUSHALL closes it and waits for them.
	taskPool *cores.Pool

	Started    time.Time
	looked     atomic.Int64  // the last call of Awake, ns since Started
	AwakeSince int64         // Unix ms at which the process last went on after it stood still; 0: it never did
	SetBy      time.Duration // by how much the system's clock was set since Started, as of the last Awake

	NextID atomic.Int64
	Ports  listen.Ports

	Conditions conditions
	LoadState  atomic.Pointer[LoadState] // nil: all data is there
	EndsAt     atomic.Int64              // Unix ms until which a shutdown waits for replicas; 0: none does
	Exiting    atomic.Bool

	Counters counters
	*command.Shared
	Changes                     *propagate.Log
	Followers                   atomic.Int32 // replicas that are connected
	monitors                    monitors
	Slow                        slowlog.Log
	LargeRequests, LargeReplies slowlog.Log
	HotKeys                     *hotkeys.Search // the latest; nil: none. Written with the gate closed
	Uses                        *hotkeys.Uses   // of keys; nil: they are not counted. Likewise
	Latency                     latency.Monitor
	Visitor                     visitor
	InExec                      bool // a transaction runs with the gate closed
	Pause                       pause
	watchdog                    chan struct{} // closed to end it; nil: none
	Slots                       *SlotMap      // nil: the server is in no cluster
	Departures                  Departures

	Users  *acl.Users // changed with the gate closed
	ACLLog acl.Log

	ClientLimit int64 // see the function; written with the gate closed
	Debug       debugSettings

	combining []bool // see combiningRows

	copying *copying         // nil: none is under way. Written with the gate closed
	copier  *keyspace.Worker // its goroutine's
}

const shardsPerLoop = 8

// internalClients is how many client IDs are taken before the first client connects. In Redis scripts and functions run
// as clients of their own; some programs know the first ID that they see.
const internalClients = 3

// New makes an engine for a configuration. Nothing listens yet.
func New(cfg *config.Config, log *logfile.Logger) (*Engine, error) {
	n := cfg.IoThreads
	if n == 0 {
		n = cfg.AutoIoThreads
	}
	if cfg.Sentinel {
		n = 1
	}
	shards := 1
	for shards < shardsPerLoop*n && shards < 256 {
		shards *= 2
	}
	databases := cfg.Databases
	if cfg.ClusterEnabled {
		databases = cfg.ClusterDatabases
	}
	var e *Engine
	space, err := keyspace.New(keyspace.Options{
		Databases: databases, Shards: shards, Cluster: cfg.ClusterEnabled, Config: cfg,
		NearFull: func() { e.Conditions.Set(IsNearlyFull, true) }, Full: func(reason string) { e.outOfMemory(reason) },
	})
	if err != nil {
		return nil, err
	}
	table := tableOf(cfg)
	e = &Engine{
		Cfg: cfg, Log: log, Space: space, FS: fsys.OS, Commands: table, Table: table, Started: time.Now(),
		Handlers: make([]command.Handler, cmdtable.Count()),
		Session:  make([]Handler, cmdtable.Count()),
		Bound:    make([]bool, cmdtable.Count()),
		oneKey:   keyPositions(),
		cheap:    cheapRows(),
		routed:   routedRows(),

		taskPool: cores.NewPool(MostReaders),

		combining: combiningRows(),
		Changes:   propagate.New(space, cfg.ReplBacklogSize),

		Shared:     command.NewShared(),
		Supervisor: func(string) {},
	}
	e.Ports.Cfg, e.Ports.Log = cfg, log
	e.NextID.Store(internalClients)
	e.Users = acl.NewUsers(table, cfg.AclPubsubDefault == config.PubsubAllChannels)
	e.Users.SetPassword(cfg.Requirepass)
	e.monitors.loops = make([]atomic.Int32, n)
	command.Bind(e.Handlers)
	for i, h := range e.Handlers {
		e.Bound[i] = h != nil
	}
	e.plain = e.plainRows()
	e.Bind(blockedHandlers, monitorHandlers, multiHandlers, watchHandlers)
	for range n {
		e.Loops = append(e.Loops, newLoop(e))
	}
	e.Cron, e.copier = newCron(e), space.NewWorker()
	e.Debug.PeakResetMs = DefaultPeakReset
	e.ClientLimit = MemoryLimit(cfg, cfg.MaxmemoryClients)
	e.Conditions.Set(IsLimited, cfg.Maxmemory != 0)
	e.Conditions.Set(IsChecked, checksSlots(cfg))
	e.Conditions.Set(IsFollowing|IsCutOff, e.IsReplica())
	e.ApplyAcceptLimits()
	e.TrackUses(false)
	e.watchConfig()
	e.Ports.WatchConfig()
	e.Parts.Periodic = append(e.Parts.Periodic, func(w *keyspace.Worker, now time.Time) {
		w.Enter()
		defer w.Leave()
		e.Ports.RefreshCertificates(now)
	})
	return e, nil
}

// ApplyAcceptLimits tells the ports that the rules for new connections may have changed; the gate must be closed.
func (e *Engine) ApplyAcceptLimits() { e.Ports.ApplyLimits(e.Users.Default().NoPassword()) }

// LoopOf is the loop that the worker belongs to, or nil.
func (e *Engine) LoopOf(w *keyspace.Worker) *Loop {
	for _, l := range e.Loops {
		if l.Worker == w {
			return l
		}
	}
	return nil
}

// Mode is what INFO and HELLO call the server.
func (e *Engine) Mode() string {
	switch {
	case e.Cfg.ClusterEnabled:
		return "cluster"
	case e.Cfg.Sentinel:
		return "sentinel"
	}
	return "standalone"
}

// Loading says that the data is still being loaded.
func (e *Engine) Loading() bool { return e.LoadState.Load() != nil }

// ClientByID is the session with an ID, or nil; the gate must be closed.
func (e *Engine) ClientByID(id int64) *Session {
	for _, l := range e.Loops {
		for _, s := range l.Sessions {
			if s.ID == id {
				return s
			}
		}
	}
	return nil
}

// IsReplica says whether this server follows a master. Inside the gate.
func (e *Engine) IsReplica() bool { return e.Cfg.Replicaof.Host != "" }

// ApplyExpiryMode sets what becomes of expired keys; the gate must be closed.
func (e *Engine) ApplyExpiryMode() {
	mode := keyspace.ExpireDelete
	if e.IsReplica() || e.Pause.Kind != NotPaused || e.Cfg.ImportMode {
		mode = keyspace.ExpireHide
	}
	if e.Debug.AllowExpired {
		mode = keyspace.ExpireKeep
	}
	e.Space.SetExpiryMode(mode)
	e.Space.SetOwnExpiry(e.IsReplica() && !e.Cfg.ReplicaReadOnly)
}

// Keys is the number of keys in all databases, for w inside the gate.
func (e *Engine) Keys(w *keyspace.Worker) (n int64) {
	for i := range e.Space.Databases() {
		n += int64(e.Space.DB(i).Len(w))
	}
	return n
}
