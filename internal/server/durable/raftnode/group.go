package raftnode

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/beat"
	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/discovery"
	"vermilion/internal/server/durable/groupstate"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/durable/raftconvert"
	"vermilion/internal/server/durable/raftdir"
	"vermilion/internal/server/durable/raftrewind"
	"vermilion/internal/server/durable/raftverify"
	"vermilion/internal/server/durable/relaylink"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
	"vermilion/internal/server/persistence"
	"vermilion/internal/server/pubsub"
	"vermilion/internal/server/scripting"
)

// Subsystems lists the subsystems that a Group builds on.
type Subsystems struct {
	Broker     *pubsub.Broker
	Scripts    *scripting.Scripting
	Persist    *persistence.Persistence
	Replicas   Replicas
	Clients    groupstate.Clients
	Indexes    Indexes
	ConfigFile ConfigFile
	// SetLeaderLink sets whether INFO and ROLE report the link to the leader as up. Any goroutine may call it.
	SetLeaderLink func(up bool)
	// CloseCursors closes the cursors of all searches. The gate must be held exclusively.
	CloseCursors func()
}

// ConfigFile is the node's configuration file.
type ConfigFile interface {
	// RewriteMembers is config.Config.RewriteMembers. It must be called outside the gate.
	RewriteMembers(nodes, standbys []string) error
}

// Replicas serves the ordinary replicas of this node, and the clients that wait for them.
type Replicas interface {
	// WakeWaiters makes WAIT and WAITAOF count the replicas and followers again.
	WakeWaiters()
	// DisconnectAll closes the connections of all replicas. w must hold the gate exclusively.
	DisconnectAll(w *keyspace.Worker)
}

// Indexes are the search indexes, which each node builds from its keys at its own pace.
type Indexes interface {
	// IsBackfilling reports whether an index is being built. Any goroutine may call it.
	IsBackfilling() bool
	// IsRebuilding is like IsBackfilling, for the indexes that answer no queries until they are complete.
	IsRebuilding() bool
	// RequireComplete turns all backfills into rebuilds. The gate must be held exclusively.
	RequireComplete()
	// SkipsKeys reports whether an index ignores the keys that have not been written since it was created. The gate
	// must be held.
	SkipsKeys() bool
}

// Shard is the group's part in a cluster of several groups.
type Shard interface {
	// Problem returns what is wrong with the cluster, or "". Any goroutine may call it.
	Problem() string
	// Info adds fields to the Raft section of INFO.
	Info(i *infotext.Writer)
	// IsMovingSlots reports whether a slot migration is running. Any goroutine may call it.
	IsMovingSlots() bool
	// IsRetired reports whether the group is no longer a part of its cluster. Any goroutine may call it.
	IsRetired() bool
	// ReachesAsMany reports whether a follower reaches as many other shards as this node. It waits for the network.
	ReachesAsMany(follower raftgroup.MemberStatus) bool
}

// Group is the subsystem that makes the server a node of a Raft group.
type Group struct {
	engine  *engine.Engine
	cfg     *config.Config
	log     *logfile.Logger
	space   *keyspace.Space
	changes *changelog.Log

	// These fields are copied from Subsystems.
	broker        *pubsub.Broker
	scripts       *scripting.Scripting
	persist       *persistence.Persistence
	replicas      Replicas
	indexes       Indexes
	configFile    ConfigFile
	setLeaderLink func(up bool)
	closeCursors  func()

	Discovery *discovery.Service
	Shared    *groupstate.State // further kinds of state are registered here
	Shard     Shard             // set before the server starts
	health    health

	timings     timings
	lastInTouch atomic.Int64 // a recent result of inTouchAt
	stripeLimit atomic.Int64 // the size in bytes up to which this node, as the leader, fills a stripe

	dir          raftdir.Dir
	timeout      time.Duration // raft-election-timeout
	seeds        []string      // raft-nodes at startup
	standbySeeds []string      // raft-standby-nodes at startup
	mayMove      bool          // raft-move-to has confirmed them

	ctx        context.Context
	stop       context.CancelFunc
	goroutines sync.WaitGroup
	beat       beat.Clock // set by Start

	bus       *raftbus.Bus
	leaderLog leaderLog
	feeder    logFeeder
	verifier  *raftverify.Verifier
	decisions *groupstate.Proposer
	disputed  disputeEvidence
	proxy     proxyPort
	links     *relaylink.Server
	worker    *keyspace.Worker // used by the tasks
	hasTask   atomic.Bool      // a task is running
	history   string           // the history of the snapshot that was last loaded; used by the tasks
	isNew     bool             // the node has never loaded the group's data; used by the tasks after Open
	hasMemory bool             // a dataset is loaded, and is not in the evidence yet; used by the tasks

	rewinds   *raftrewind.Service
	rewinding atomic.Pointer[rewinding] // nil unless the dataset has doubtful keys

	snapshotTurn chan struct{} // receives when the node has reached the head of the snapshot queue

	member   atomic.Pointer[member]          // nil before Open
	status   atomic.Pointer[publishedStatus] // never nil
	announce chan struct{}                   // signals announceChanges

	leaderKnown atomic.Int64 // when the node last changed from a state with a leader, on the clock of now

	rescuePassword atomic.Pointer[string] // see watchRescueFile
	unapplied      atomic.Int64           // the number of differences between the node's files and the group
	forkedLogs     atomic.Int64           // the number of directories that raftdir.Dir.ForkedLogs lists

	lastFiles atomic.Pointer[groupstate.Files] // the node's files as they could last be read; may be nil
	dissolved atomic.Bool                      // see Dissolve

	dirLock   atomic.Pointer[fsys.File] // see raftdir.Dir.Lock; nil before Open
	diskError atomic.Pointer[error]     // why the log cannot be written; nil if it can
}

// New creates the subsystem and registers its commands. It must be called only if raft-group is set.
func New(e *engine.Engine, s Subsystems) *Group {
	g := &Group{
		engine: e, cfg: e.Cfg, log: e.Log, space: e.Space, changes: e.Changes,
		broker: s.Broker, scripts: s.Scripts, persist: s.Persist, replicas: s.Replicas, setLeaderLink: s.SetLeaderLink,
		timeout: time.Duration(e.Cfg.RaftElectionTimeout) * time.Millisecond,
		seeds:   e.Cfg.RaftNodes, worker: e.Space.NewWorker(), announce: make(chan struct{}, 1),
		snapshotTurn: make(chan struct{}, 1), indexes: s.Indexes, closeCursors: s.CloseCursors,
		mayMove: confirmsMove(e.Cfg), standbySeeds: e.Cfg.RaftStandbyNodes, configFile: s.ConfigFile,
	}
	g.ctx, g.stop = context.WithCancel(context.Background())
	g.initBus()
	g.leaderLog.group = g
	g.feeder.group = g
	g.verifier = raftverify.New(g.ctx, e, g.bus, verifyHost{g}, g.operationTimeout())
	g.rewinds = raftrewind.New(e, g.bus, rewindHost{verifyHost{g}}, g.operationTimeout())
	g.timings.init(e)
	g.proxy.group, g.proxy.changed = g, make(chan struct{}, 1)
	g.links = relaylink.New(g.ctx, e, g.broker, linkLog{g})
	g.leaderLog.end.Store(1) // a reply with the offset 0 does not wait, not even for the lease
	g.leaderLog.wake = make(chan struct{}, 1)
	g.status.Store(initialStatus())

	e.Hooks.Group = g
	e.Changes.SetResumable(true)
	e.Conditions.Set(engine.DataUnconfirmed, true)
	e.Become(engine.Role{IsReplica: true})
	g.Discovery = discovery.New(e, g.broker, g.Topology)
	e.Bind(g.raftHandlers())
	g.refuseLocalChanges()
	g.guardSubscriptions()
	g.Shared = groupstate.New(e, g.scripts, stateHost{g}, s.Clients)
	g.Shared.InterceptCommands()
	g.decisions = g.Shared.RegisterUncompared(decisionKind, &g.verifier.Assessment)
	g.health.init(g)
	g.scripts.MustKill = g.mustKillScript
	e.Wrap("script|debug", g.withoutBlockingDebugger)
	e.Wrap("debug", g.withRepairSwitches)
	e.Wrap("config|rewrite", g.withCurrentNodes)
	return g
}

// Bus returns the node's connections, on which further services can be registered before Start.
func (g *Group) Bus() *raftbus.Bus { return g.bus }

// DurableLog returns the log for which the leader holds its replies.
func (g *Group) DurableLog() engine.DurableLog { return &g.leaderLog }

// Committer returns the log that decides when writes are committed.
func (g *Group) Committer() changelog.Committer { return &g.leaderLog }

// Listen opens the bus port. It must be called after the users have been loaded, and before any client can connect.
// path is raft-dir, which Listen converts if it has an old format.
func (g *Group) Listen(path string) error {
	g.dir = raftdir.Dir{FS: g.engine.FS, Path: path, Group: g.cfg.RaftGroup}
	if err := raftconvert.Convert(g.dir, g.log); err != nil {
		return err
	}
	if err := g.dir.CheckFormat(); err != nil {
		return err
	}
	g.worker.Exclusively(g.resumeUsers)
	return g.bus.Listen(g.cfg.RaftBusPort())
}

// Open opens raft-dir. It reports whether the node might found a group, in which case the caller should load the
// server's RDB file or AOF before it calls Start.
func (g *Group) Open() (mayFound bool, err error) {
	lock, err := g.dir.Lock()
	if err != nil {
		return false, err
	}
	g.dirLock.Store(&lock)
	g.feeder.crashedAt = g.dir.CrashOffsets()
	m, err := g.openMember()
	if err != nil {
		return false, err
	}
	g.member.Store(m)
	last, _ := m.wal.LastIndex() // cannot fail
	g.isNew = last == 0 && m.identity.MayFound
	return g.isNew, nil
}

// openMember opens the node's files. If they are damaged, it replaces them with those of a new node.
func (g *Group) openMember() (*member, error) {
	self, log, err := g.dir.Open()
	if damage, ok := errors.AsType[raftdir.DamageError](err); ok {
		if err := g.quarantine(damage); err != nil {
			return nil, err
		}
		self, log, err = g.dir.Open()
	}
	if err != nil {
		return nil, err
	}
	if err := g.checkPlace(&self, log); err != nil {
		_ = log.Close() // nothing has been written
		return nil, err
	}
	g.findForkedLogs()
	if log.HadTornRecord() {
		g.log.Warningf("The last record of the Raft log is incomplete, as after a crash, and has been discarded")
	}
	return newMember(g, self, log), nil
}

func (g *Group) quarantine(damage raftdir.DamageError) error {
	if errors.Is(damage.Cause, raftgroup.ErrReplaced) {
		g.log.Warningf("The files of this Raft node are out of date: %v", damage)
	} else {
		g.log.Warningf("The files of this Raft node are damaged: %v", damage)
	}
	path, err := g.dir.Quarantine(errors.Is(damage.Cause, raftgroup.ErrForked))
	if err == nil {
		g.log.Warningf("They have been moved to %s. The node will rejoin the group as a new member, and receive the "+
			"data from the leader.", path)
	}
	return err
}

// Start makes the node take part in the group. hasData reports whether the server has loaded any data. The gate must be
// held exclusively.
func (g *Group) Start(hasData bool) error {
	if g.ctx.Err() != nil {
		return nil
	}
	if err := g.logOriginalNames(); err != nil {
		return err
	}
	g.bus.SetCredentials(g.loadKeys(), g.busPasswords())
	g.Shared.Start()
	g.awaitPassword()
	g.space.RenewCursorTag()
	if g.dir.RemoveRescueFile() == nil { // it may be of any age
		g.log.Warningf("Ignoring and removing a rescue file. It counts only if it is written while the node runs.")
	}
	m := g.member.Load()
	if err := m.start(hasData); err != nil {
		return err
	}
	g.bus.Start()
	g.beat = beat.New()
	g.spawn(g.announceChanges)
	g.spawn(g.health.checkLinks)
	g.spawn(g.proxy.watch)
	if g.cfg.RaftCluster != "" { // only imports depend on it
		g.spawn(g.health.watchDiskSpace)
	}
	g.spawn(g.verifier.RunPasses)
	g.spawn(g.verifier.RunChecks)
	g.spawn(g.yieldToPreferred)
	g.spawn(g.releaseSubscribers)
	g.spawn(g.checkpointUsers)
	g.spawn(g.watchFiles)
	g.spawn(g.recordMembers)
	g.spawn(g.watchForkedLogs)
	g.spawn(g.watchRescueFile)
	g.spawn(func() { g.supervise(m) })
	return nil
}

func (g *Group) spawn(f func()) { g.goroutines.Go(crash.Guarded(f)) }

// supervise replaces the member whenever it has to stop.
func (g *Group) supervise(m *member) {
	for {
		cause := m.wait()
		if g.ctx.Err() != nil {
			return
		}
		g.setState(stoppedStatus(*g.Status()))
		var err error
		if damage, ok := errors.AsType[raftdir.DamageError](cause); ok {
			err = g.quarantine(damage)
		} else {
			g.log.Warningf("Restarting Raft from the files of this node: %v", cause)
		}
		if err == nil {
			m, err = g.openMember()
		}
		if err == nil {
			g.member.Store(m) // its first task needs its ID
			err = m.start(false)
		}
		if err != nil {
			g.Exit(err)
		}
	}
}

// Exit ends the process after an error that the node cannot recover from. The other nodes take over.
func (g *Group) Exit(err error) {
	g.log.Warningf("This Raft node cannot continue: %v. Exiting.", err)
	g.engine.Process.Exit(1)
}

// Stop ends the node's part in the group. The event loops must still be running.
func (g *Group) Stop() {
	g.Discovery.Close()
	g.proxy.close()
	g.stop()
	g.goroutines.Wait()
	g.bus.Close()
	g.retireIfDissolved()
	if lock := g.dirLock.Swap(nil); lock != nil {
		_ = (*lock).Close() // the directory is open only for its lock
	}
}

// setState publishes a status with a new state, and passes the change on. It does not block.
func (g *Group) setState(s raftgroup.Status) {
	g.publishState(s)
	g.updateConditions()
	signal(g.announce)
}

// signal sends on a channel with a buffer of one, unless a signal is pending already.
func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// updateConditions derives the engine's view of the data from the node's state. Any goroutine may call it.
func (g *Group) updateConditions() {
	g.leaderLog.mu.Lock() // orders concurrent calls
	defer g.leaderLog.mu.Unlock()
	s := g.Status()
	g.engine.Conditions.Set(engine.DataUnconfirmed, !s.Readable && g.engine.Conditions.Any(engine.NotLeader))
	g.setLeaderLink(s.Readable && s.Leader != "")
	g.proxy.setLeader(s)
}

// announceChanges reports changes of the node's state to the log, to clients, and to INFO and ROLE. It also logs the
// problems that last.
func (g *Group) announceChanges() {
	w := g.space.NewWorker()
	tick := time.NewTicker(max(2*g.timeout, time.Second))
	defer tick.Stop()
	var leader, problem, loggedProblem string
	for {
		select {
		case <-g.ctx.Done():
			return
		case <-tick.C:
			current := g.problem()
			if current == problem && current != loggedProblem && current != "" {
				g.log.Warningf("Raft group '%s': %s", g.dir.Group, current)
			}
			if current == problem {
				loggedProblem = current
			}
			problem = current
			g.Discovery.Changed()
		case <-g.announce:
			g.Discovery.Changed()
			if s := g.Status(); s.Leader != leader || s.Role == raftgroup.Removed {
				leader = s.Leader
				g.logLeader(s.State)
				g.engine.RetryPostponed() // see IsElecting
				w.Exclusively(func() {
					if g.engine.IsReplica() {
						g.becomeFollower()
					}
					if s.Role == raftgroup.Removed { // they would receive no more writes
						g.replicas.DisconnectAll(w)
					}
				})
			}
		}
	}
}

func (g *Group) logLeader(s raftgroup.State) {
	if s.Leader == "" {
		g.log.Noticef("The Raft group '%s' has no leader that this node knows of", g.dir.Group)
	} else {
		g.log.Noticef("%s is the leader of the Raft group '%s' in term %d",
			clientAddress(s.Leader), g.dir.Group, s.Term)
	}
}

// becomeFollower makes the server a replica of the leader, which may be unknown. The gate must be held exclusively.
func (g *Group) becomeFollower() {
	var leader config.Master
	if s := g.Status(); s.Role != raftgroup.Leader {
		if a, err := config.ParseRaftAddress(s.Leader); err == nil {
			leader = config.Master{Host: a.Host, Port: a.Port}
		}
	}
	g.engine.Become(engine.ReplicaOf(leader))
}

// clientAddress returns the host and the client port of a node's address, or "" for an empty one.
func clientAddress(address string) string {
	a, err := config.ParseRaftAddress(address)
	if err != nil {
		return ""
	}
	return a.Client()
}

// await waits until done returns true, and reports whether it has before the time limit. It is for the rare events
// whose waiters are not worth a notification.
func (g *Group) await(limit time.Duration, done func() bool) bool {
	for deadline := now() + limit; !done(); time.Sleep(time.Millisecond) {
		if now() > deadline || g.ctx.Err() != nil {
			return false
		}
	}
	return true
}

// Leave prepares a shutdown: it closes the proxy port, and transfers the leadership if this node has it. It reports
// whether the shutdown should wait, and must be called until it returns false. Any goroutine may call it.
func (g *Group) Leave() (wait bool) {
	transferring := false
	g.proxy.setLeaving(true)
	g.withNode(func(n *raftgroup.Node) { transferring = n.Leave(true) })
	return transferring || g.leaderLog.isHandingOver()
}

// Stay reverses Leave, when the shutdown has been canceled.
func (g *Group) Stay() {
	g.proxy.setLeaving(false)
	g.withNode(func(n *raftgroup.Node) { n.Leave(false) })
}

// Stall keeps Raft from ticking and from taking any other step until resume is closed. It is for simulations.
func (g *Group) Stall(resume <-chan struct{}) { g.withNode(func(*raftgroup.Node) { <-resume }) }

// withNode calls f with the node locked, and reports whether the node is running.
func (g *Group) withNode(f func(n *raftgroup.Node)) bool {
	m := g.member.Load()
	return m != nil && m.do(f)
}
