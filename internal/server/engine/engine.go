package engine

import (
	"bytes"
	"fmt"
	"os"
	"sync/atomic"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/base/cores"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/network"
	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/memory"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/observe/audit"
	"vermilion/internal/observe/hotkeys"
	"vermilion/internal/observe/latency"
	"vermilion/internal/observe/slowlog"
	"vermilion/internal/server/accounts"
	"vermilion/internal/server/departures"
	"vermilion/internal/server/engine/changelog"
	"vermilion/internal/server/listen"
)

// Engine runs the commands of clients on event loops. The subsystems of the server are built on it and register their
// commands and hooks with it; it imports none of them. Unless stated otherwise, its fields are set before it starts.
type Engine struct {
	Cfg      *config.Config
	Log      *logfile.Logger
	Space    *keyspace.Space
	FS       fsys.FS         // the file system for RDB files, the AOF and the like
	Commands *cmdtable.Table // the commands under the names that clients use, after rename-command
	Changes  *changelog.Log  // the change log, which carries changes to the AOF and the replicas
	*command.Shared

	Poll  *netpoll.Poll
	Loops []*Loop
	Ports listen.Ports
	Cron  *cron

	Hooks   hooks
	Process processHooks

	Lifecycle  lifecycle
	Conditions conditions
	Departures departures.Tracker

	// These fields are written with the gate held exclusively.
	Users *acl.Users
	Slots *SlotMap // nil outside cluster mode
	Pause pause
	Debug debugSettings

	Counters    counters
	Diagnostics diagnostics

	builtin         *cmdtable.Table // see BuiltinCommands
	importMode      importMode
	settingsOfGroup bool // see LeaveSettingsToGroup

	// These slices are indexed by command ID (cmdtable.Row.ID).
	handlers        []command.Handler
	sessionHandlers []Handler
	bound           []bool // the command has a handler in one of the two slices above
	keyIndex        []int  // see cmdtable.KeyPositions
	fastPath        []bool // see fastPathCommands
	cheap           []bool // see cheapCommands
	routed          []bool // see routedCommands
	largeResult     []bool // see largeResultCommands

	// taskPool runs the slow parts of commands in the background; see suspend.go. FLUSHALL waits for these tasks while
	// it holds the gate, so a task that waited for the gate would deadlock.
	taskPool   *cores.Pool
	copyWorker *keyspace.Worker // the worker of activeCopy's goroutine
	shared     sharedWorker
	monitors   monitors

	lastClientID atomic.Int64
	moveClosures atomic.Int64 // how often Move has closed the gate
	holdsReplies atomic.Bool  // see HoldReplies

	limit atomic.Pointer[memory.Limit] // see Limit

	lastStallCheck atomic.Int64 // time of the last DetectStall, in ns since Lifecycle.Started

	// These fields are written with the gate held exclusively.
	role         Role            // see Become
	lastStallEnd int64           // see LastStallEnd
	clockSteps   time.Duration   // total of the system clock jumps that DetectStall has detected
	inExec       bool            // see InExclusiveExec
	clientLimit  int64           // maxmemory-clients in bytes; 0 for no limit
	activeCopy   *backgroundCopy // nil if no background copy is in progress
	watchdog     chan struct{}   // closed to stop the watchdog; nil if it is not running

	redis812History atomic.Value // a replication ID; see SetRedis812History
}

// processHooks connect the server to the process that hosts it.
type processHooks struct {
	// Exit ends the process after an error that the server cannot survive. The default is os.Exit. A replacement must
	// not return either. Any goroutine may call it, with any locks held.
	Exit func(status int)
	// OnCrash, if not nil, is called after a crash report has been logged and before the process exits.
	OnCrash func()
	// AdjustOOM, if not nil, applies oom-score-adj to the process. It is called with the gate held exclusively.
	AdjustOOM func() error
	// Release, if not nil, returns free memory to the operating system if the process is near its capacity, and updates
	// Ceiling; see memory.Gauge. It is called inside the gate, without stripe locks.
	Release func(w *keyspace.Worker)
	Ceiling atomic.Int64
	// NotifySupervisor reports the server's state in the format of sd_notify, such as "READY=1".
	NotifySupervisor func(state string)
}

// lifecycle is the server's progress from start to shutdown. Any goroutine may read it.
type lifecycle struct {
	Started time.Time
	Loading atomic.Pointer[LoadState] // nil unless data is being loaded
	// ShutdownDeadline is the Unix time in ms until which a shutdown waits for replicas, or 0 if no shutdown is
	// waiting.
	ShutdownDeadline atomic.Int64
	Exiting          atomic.Bool // the final save is done, and no more commands run
}

// diagnostics holds the logs and trackers that operators query by command.
type diagnostics struct {
	SlowLog       slowlog.Log
	LargeRequests slowlog.Log // see COMMANDLOG
	LargeReplies  slowlog.Log
	Latency       latency.Monitor
	ACLLog        acl.Log

	// These fields are written with the gate held exclusively.
	HotKeys *hotkeys.Session     // the latest HOTKEYS run, or nil
	KeyUses *hotkeys.RateTracker // nil unless hotkeys-top-k is set

	Audit *audit.Log // nil unless audit-logfile is set; does not change once the server has started
}

const stripesPerLoop = 8

// internalClients is the number of client IDs that are skipped at startup. Redis assigns these IDs to its internal
// script clients. Skipping them gives the first real client the same ID as in Redis, which some programs depend on.
const internalClients = 3

// New returns an engine for the configuration. It does not listen yet.
func New(cfg *config.Config, log *logfile.Logger) (*Engine, error) {
	n := cfg.IoThreads
	if n == 0 {
		n = cfg.AutoIoThreads
	}
	if cfg.Sentinel {
		n = 1
	}
	databases := cfg.Databases
	if cfg.Failover() == config.ByGossip {
		databases = cfg.ClusterDatabases
	}
	var e *Engine
	space, err := keyspace.New(keyspace.Options{
		Databases: databases, Stripes: stripesFor(n), Cluster: cfg.Sharded(), Config: cfg,
		SoftLimit: cfg.RaftGroup != "", // a follower must store whatever the leader has accepted
		NearFull:  func() { e.Conditions.Set(StripeNearlyFull, true) },
		Full:      func(reason string) { e.outOfMemory(reason) },
	})
	if err != nil {
		return nil, err
	}
	space.InCluster = cfg.Failover() == config.ByGossip
	space.SetClockOffset(time.Duration(cfg.ClockOffset) * time.Second)
	table := CommandsFor(cfg)
	e = &Engine{
		Cfg: cfg, Log: log, Space: space, FS: cfg.FS(), Commands: table, builtin: table,
		handlers:        make([]command.Handler, cmdtable.Count()),
		sessionHandlers: make([]Handler, cmdtable.Count()),
		bound:           make([]bool, cmdtable.Count()),
		keyIndex:        cmdtable.KeyPositions(),
		cheap:           cheapCommands(),
		routed:          routedCommands(),

		taskPool: cores.NewPool(MaxBackgroundReaders),

		largeResult: largeResultCommands(),
		Changes:     changelog.New(space, cfg.ReplBacklogSize),

		Shared: command.NewShared(),
	}
	e.Hooks.Restorers = map[string]Restorer{}
	e.SlotIsOpen = e.slotIsOpen
	space.Hooks.Wake = e.wake
	space.DirtyLimit, space.MemoryOverLimit = e.dirtyLimit, e.MemoryOverLimit
	e.Changes.Assert = e.assertReplayable
	e.Lifecycle.Started = time.Now()
	e.Process.Exit = os.Exit
	e.Process.NotifySupervisor = func(string) {}
	e.Ports.Cfg, e.Ports.Log = cfg, log
	e.Ports.Net = network.OS
	e.lastClientID.Store(internalClients)
	e.Users = acl.NewUsers(table, cfg.AclPubsubDefault == config.PubsubAllChannels)
	e.Users.SetPassword(cfg.Requirepass)
	e.Counters.Accounts = accounts.NewBook(e.Users, n)
	e.monitors.loops = make([]atomic.Int32, n)
	command.Bind(e.handlers)
	for i, h := range e.handlers {
		e.bound[i] = h != nil
	}
	e.fastPath = e.fastPathCommands()
	e.Bind(blockedHandlers, monitorHandlers, multiHandlers, watchHandlers)
	for range n {
		e.Loops = append(e.Loops, newLoop(e))
	}
	e.Cron, e.copyWorker = newCron(e), space.NewWorker()
	e.Debug.PeakResetMs = DefaultPeakReset
	e.publishLimit()
	e.Conditions.Set(SamplesClusterChecks, samplesClusterChecks(cfg))
	e.Conditions.Set(actsAsCluster, cfg.AnswersAsCluster() && cfg.Failover() == config.ByRaft)
	if cfg.Replicaof.Host != "" {
		e.storeRole(ReplicaOf(cfg.Replicaof))
		e.Conditions.Set(MasterLinkDown, true)
	}
	e.ApplyAcceptLimits()
	e.ResetKeyUses(false)
	e.watchConfig()
	e.watchPorts()
	return e, nil
}

// watchPorts registers the callbacks and cron jobs that look after the listeners and new connections.
func (e *Engine) watchPorts() {
	e.Ports.WatchConfig()
	e.watchUnauthenticated()
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, func(w *keyspace.Worker, now time.Time) {
		w.Enter()
		defer w.Leave()
		e.Ports.RefreshCertificates(now)
	})
}

// stripesFor returns the number of stripes for a server with n event loops.
func stripesFor(n int) int {
	stripes := 1
	for stripes < stripesPerLoop*n && stripes < 256 {
		stripes *= 2
	}
	return stripes
}

// ApplyAcceptLimits updates the listeners' rules for new connections, and the accounts of the users. The gate must be
// held exclusively.
func (e *Engine) ApplyAcceptLimits() {
	e.Counters.Accounts.Update()
	user := e.Users.Default()
	e.Ports.ApplyLimits(user.NoPassword(), user.AllowsAnonymous())
}

// LoopOf returns the loop that owns w, or nil.
func (e *Engine) LoopOf(w *keyspace.Worker) *Loop {
	for _, l := range e.Loops {
		if l.Worker == w {
			return l
		}
	}
	return nil
}

// Mode returns the server mode. For what a client is told, see Session.Mode.
func (e *Engine) Mode() string {
	switch {
	case e.Cfg.AnswersAsCluster():
		return "cluster"
	case e.Cfg.Sentinel:
		return "sentinel"
	}
	return "standalone"
}

// Loading reports whether data is being loaded.
func (e *Engine) Loading() bool { return e.Lifecycle.Loading.Load() != nil }

// Keys returns the number of keys in all databases. The caller must be inside the gate.
func (e *Engine) Keys() (n int64) {
	for db := range e.Space.UsedDBs {
		n += int64(db.Len())
	}
	return n
}

// BuiltinCommands returns the commands for the server's mode under their original names.
func (e *Engine) BuiltinCommands() *cmdtable.Table { return e.builtin }

// NewClientID returns the next unused client ID. Any goroutine may call it.
func (e *Engine) NewClientID() int64 { return e.lastClientID.Add(1) }

// InExclusiveExec reports whether a transaction is running with the gate held exclusively.
func (e *Engine) InExclusiveExec() bool { return e.inExec }

// DatabaseOf returns the database selected by a SELECT command with the given arguments.
func (e *Engine) DatabaseOf(args [][]byte) (*keyspace.DB, error) {
	n, ok := int64(0), false
	if len(args) == 2 {
		n, ok = num.ParseInt(args[1])
	}
	if !ok || n < 0 || n >= int64(e.Space.Databases()) {
		return nil, fmt.Errorf("the commands are for database %s, and the server has %d; see databases in redis.conf",
			bytes.Join(args[1:], []byte(" ")), e.Space.Databases())
	}
	return e.Space.DB(int(n)), nil
}
