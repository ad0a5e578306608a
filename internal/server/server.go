package server

import (
	"path/filepath"
	"runtime"
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/observe/audit"
	"vermilion/internal/server/admin"
	"vermilion/internal/server/cachedb"
	"vermilion/internal/server/compression"
	"vermilion/internal/server/durable/raftcluster"
	"vermilion/internal/server/durable/raftnode"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft"
	"vermilion/internal/server/gossip/clusternode"
	"vermilion/internal/server/gossip/cutover"
	"vermilion/internal/server/info"
	"vermilion/internal/server/labelquery"
	"vermilion/internal/server/persistence"
	"vermilion/internal/server/pubsub"
	"vermilion/internal/server/replication/master"
	"vermilion/internal/server/replication/replica"
	"vermilion/internal/server/scripting"
	"vermilion/internal/server/sharding/keymigration"
	"vermilion/internal/server/sharding/slotmigration"
	"vermilion/internal/server/tier"
	"vermilion/internal/server/tracking"
	"vermilion/internal/storage/arena"
)

// Server is an engine together with its subsystems. Its exported fields must be set before Start.
type Server struct {
	*engine.Engine

	// Embedded is set if the server runs inside another program, such as a test. The Go heap then does not count as the
	// server's memory. Also, the server then uses the standard net package for its sockets, because dedicated event
	// loop threads would starve the host program.
	Embedded bool

	// Exit is called once, on its own goroutine, when the data is saved and the process should exit.
	Exit func()
	// UpdateTitle updates the process title after CONFIG SET. It is called with the gate held exclusively.
	UpdateTitle func()
	// AllowClients raises the open file limit to fit maxclients clients, and returns the number of clients that the
	// resulting limit allows.
	AllowClients func(maxclients int) int

	broker         *pubsub.Broker
	tracking       *tracking.Tracking
	migrateSockets *keymigration.Migrator
	scripts        *scripting.Scripting
	search         *ft.Search
	persist        *persistence.Persistence
	tier           *tier.Tier          // nil unless tier-dir is set
	masterRole     *master.Master      // serves this server's replicas
	replicaRole    *replica.Replicator // replicates from this server's master
	membership     *clusternode.Membership
	slotMigration  *slotmigration.Manager
	group          *raftnode.Group    // nil unless raft-group is set
	shard          *raftcluster.Shard // likewise
	admin          *admin.Admin
	observer       *info.Observer
	startup        *persistence.Startup
	raftDir        string       // the path of raft-dir at startup
	debugCopies    atomic.Int64 // bytes reserved by SCRIPT DEBUG YES sessions
	pending        pendingShutdown
	released       sync.Once
}

// New returns a server that is not listening yet. It creates the subsystems from the lowest layer to the highest.
func New(cfg *config.Config, log *logfile.Logger) (*Server, error) {
	e, err := engine.New(cfg, log)
	if err != nil {
		return nil, err
	}
	s := &Server{Engine: e}
	compressor := compression.New(e)
	s.broker = pubsub.New(e)
	s.tracking = tracking.New(e)
	s.migrateSockets = keymigration.New(e)
	s.scripts = scripting.New(e)
	s.search = ft.New(e, s.broker)
	labelquery.Bind(e, s.search.Peers())
	s.persist = persistence.New(e)
	s.tier = tier.New(e)
	cachedb.Watch(e)
	s.masterRole = master.New(e, s.persist)
	s.masterRole.HasSentinels = s.broker.HasSentinels
	s.broker.OnHello = s.masterRole.Hold.Hello
	s.replicaRole = replica.New(e, s.persist, s.masterRole)
	s.membership = clusternode.New(e, s.broker, s.scripts, s.persist, s.masterRole, s.replicaRole)
	s.slotMigration = slotmigration.New(e, s.scripts)
	s.membership.Migrations = s.slotMigration
	s.admin = admin.New(e, admin.Subsystems{
		Broker: s.broker, Scripts: s.scripts, Persist: s.persist,
		Replicas: s.masterRole, Master: s.replicaRole, Membership: s.membership,
	})
	if cfg.Failover() == config.ByRaft {
		s.group = raftnode.New(e, raftnode.Subsystems{
			Broker: s.broker, Scripts: s.scripts, Persist: s.persist,
			Replicas: s.masterRole, SetLeaderLink: s.replicaRole.SetLeaderLink, Clients: s.admin,
			Indexes: s.search.Indexes, CloseCursors: s.search.CloseCursors, ConfigFile: s.admin,
		})
		e.Bind(map[string]engine.Handler{"raft|dissolve": s.raftDissolve})
		s.shard = raftcluster.New(e, raftcluster.Subsystems{
			Group: s.group, Mover: s.slotMigration, Broker: s.broker, Scripts: s.scripts, Indexes: s.search.Indexes,
			Caches: s.tracking,
		})
	} else {
		cutover.Bind(e, s.slotMigration, s.membership, s.masterRole)
	}
	s.chooseDurability()
	s.observer = info.New(e, info.Subsystems{
		Broker: s.broker, Tracking: s.tracking, MigrateSockets: s.migrateSockets, Scripts: s.scripts,
		Search: s.search, Persist: s.persist, Replicas: s.masterRole, Master: s.replicaRole, Membership: s.membership,
		Group: s.group, Tier: s.tier, Compression: compressor,
	})
	e.Bind(s.shutdownHandlers(), s.moduleHandlers())
	s.scripts.DebugInCopy = s.debugInCopy
	e.Hooks.CronUrgent = append(e.Hooks.CronUrgent, s.handleShutdownRequest)
	s.watchConfig()
	return s, nil
}

// chooseDurability sets the hooks that depend on whether the server is a node of a Raft group. They decide when a write
// counts as safe, so they are set here and nowhere else.
func (srv *Server) chooseDurability() {
	if g := srv.group; g != nil {
		srv.Hooks.DurableLog = g.DurableLog()
		srv.Changes.Committer = g.Committer()
		srv.masterRole.TakeOver = g.TakeOver
		srv.masterRole.CountFollowers = g.CountFollowers
		srv.masterRole.CountReachable = g.CountReachable
		srv.HoldReplies(true) // reads the end of the log, so the Committer must be set
		if !srv.Cfg.RaftLeaseReads {
			srv.HoldEveryReply()
		}
		return
	}
	srv.Hooks.DurableLog = srv.persist
	srv.masterRole.TakeOver = srv.replicaRole.TakeOver
}

// Start starts the event loops, the listeners and the cron. If it succeeds, the server accepts clients.
func (srv *Server) Start() error {
	if err := srv.openAuditLog(); err != nil {
		return err
	}
	if !srv.Embedded && srv.Counters.StartMemory == 0 { // a test may have set it, to leave out its own heap
		// The sample counts against maxmemory for good, so garbage in it would take a random share of a small cache.
		runtime.GC()
		srv.Counters.StartMemory = arena.ReadGoHeap().Objects
	}
	if srv.tier != nil {
		if err := srv.tier.Open(); err != nil {
			return err
		}
	}
	if err := srv.startLoops(); err != nil {
		return err
	}
	if srv.Cfg.Failover() == config.ByGossip {
		if err := srv.membership.OpenCluster(); err != nil {
			srv.Poll.Stop()
			return err
		}
	}
	srv.startup, srv.raftDir = srv.persist.NewStartup(), filepath.Join(srv.Cfg.Dir(), srv.Cfg.RaftDir)
	if srv.group != nil {
		if err := srv.group.Listen(srv.raftDir); err != nil {
			srv.Poll.Stop()
			return err
		}
	}
	if err := srv.Ports.Listen(srv.Poll); err != nil {
		srv.Poll.Stop()
		return err
	}
	// take the gate exclusively, because a client that is already connected could change the configuration
	srv.Cron.Worker.CloseGate()
	err := srv.observer.ListenMetrics()
	if err == nil && srv.group != nil {
		err = srv.group.ListenForClients()
	}
	if err == nil {
		srv.ApplyWatchdog()
	}
	srv.Cron.Worker.OpenAndLeave()
	if err != nil {
		srv.Poll.Stop()
		return err
	}
	srv.Cron.Start()
	if srv.tier != nil {
		srv.tier.Start()
	}
	return nil
}

// openAuditLog starts the audit log if there is one. Its path is resolved now, so that CONFIG SET dir cannot move it.
func (srv *Server) openAuditLog() (err error) {
	path := srv.Cfg.AuditLogfile
	if path == "" {
		return nil
	}
	if !filepath.IsAbs(path) {
		path = filepath.Join(srv.Cfg.Dir(), path)
	}
	srv.Diagnostics.Audit, err = audit.Open(srv.FS, path, srv.Log)
	return err
}

// startLoops starts the event loops.
func (srv *Server) startLoops() (err error) {
	options := netpoll.Options{
		Portable:     srv.Embedded,
		Net:          srv.Ports.Net,
		Period:       srv.TickPeriod(),
		Backlog:      srv.Cfg.TcpBacklog,
		KeepAliveSec: srv.Cfg.TcpKeepalive,
		Burst:        srv.Cfg.MaxNewConnectionsPerCycle,
		Multipath:    srv.Cfg.Mptcp,
		Mark:         srv.Cfg.SocketMarkId,
		Accept:       srv.Ports.Admit,
		Congested:    srv.Ports.Preauth.IsCongested,
		Move:         srv.Move,
		Pauses:       srv.GlobalPauses,
		SpareInput:   srv.SpareInput,
		PausedEOF:    srv.EndWaitAtEOF,
		PausedInput:  srv.LimitPausedInput,
		AcceptFailed: func(_ *netpoll.Listener, err error) {
			srv.Log.Warningf("Error accepting a client connection: %v", err)
		},
	}
	options.LeaveThread = func(l *netpoll.Loop) bool { return srv.scripts.StopCoroutine(srv.Loops[l.Index]) }
	options.MayBlock, options.Replaced = srv.StoreJournal, func(l *netpoll.Loop) (release func()) {
		if journal := srv.Changes.JournalWriter(); journal != nil {
			journal.AvoidRing()
		}
		return srv.scripts.AbandonCoroutine(srv.Loops[l.Index])
	}
	srv.Poll, err = netpoll.New(len(srv.Loops), srv, options)
	if err != nil {
		return err
	}
	srv.Poll.KeepAllActive(srv.Cfg.IoThreadsAlwaysActive)
	var ready sync.WaitGroup
	for _, l := range srv.Loops { // turn memory faults into panics, so that the crash report names the client
		ready.Add(1)
		l.Post(func() {
			debug.SetPanicOnFault(true)
			ready.Done()
		})
	}
	ready.Wait() // every loop must have this setting before the first client connects
	return nil
}

// Stop closes all listeners and connections and stops the background work.
func (srv *Server) Stop() {
	srv.masterRole.FlushBackups()
	srv.observer.StopMetrics()
	if srv.group != nil {
		srv.shard.Stop()
		srv.group.Stop()
	}
	srv.Cron.Stop()
	if srv.tier != nil {
		srv.tier.Stop()
	}
	srv.persist.StopWatching()
	srv.slotMigration.Stop()
	if srv.membership.Node != nil {
		srv.membership.Node.Leave()
	}
	srv.replicaRole.StopReplicating(srv.Cron.Worker)
	srv.Cron.Worker.CloseGate()
	srv.StopWatchdog() // otherwise the watchdog would report the stopped loops as stuck
	if r := srv.scripts.Running; r != nil {
		r.Killed.Store(true)
	}
	srv.Cron.Worker.OpenAndLeave()
	if srv.Poll != nil {
		srv.Poll.Stop()
	}
	if log := srv.Diagnostics.Audit; log != nil {
		log.Close()
	}
	srv.migrateSockets.CloseUnused(time.Now())
	srv.search.CloseLinks()
}

// LoadUsers creates the ACL users and roles that are declared in the configuration file or in the ACL file. It must be
// called once, before Start. If it fails, the caller should log the error and not start the server.
func (srv *Server) LoadUsers(declared []acl.Declaration) error {
	path := srv.Cfg.Aclfile
	if path != "" && len(declared) != 0 {
		return acl.RuleError("Users or roles are declared both in the configuration file and in an ACL file " +
			"(aclfile). Declare them in only one place: guessing which one applies could grant unintended access.")
	}
	for _, d := range declared {
		if d.Kind == "user" && d.Name == acl.DefaultName {
			if err := srv.admin.CheckDefaultUser(d.Rules, srv.Cfg.DefaultUserPlace()); err != nil {
				return err
			}
		}
	}
	disabled, err := srv.Users.Load(declared)
	if err != nil {
		return err
	}
	for _, name := range disabled {
		srv.Log.Noticef("The user '%s' is disabled (there is no 'on' modifier in the user description). "+
			"Make sure this is not a configuration error.", name)
	}
	if path != "" {
		if err := srv.admin.LoadACLFile(nil); err != nil {
			return acl.RuleError("Aborting Redis startup because of ACL errors: " + err.Error())
		}
	}
	srv.ApplyAcceptLimits()
	return nil
}
