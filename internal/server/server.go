package server

import (
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/server/admin"
	"vermilion/internal/server/clusternode"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft"
	"vermilion/internal/server/info"
	"vermilion/internal/server/keymigration"
	"vermilion/internal/server/master"
	"vermilion/internal/server/persistence"
	"vermilion/internal/server/pubsub"
	"vermilion/internal/server/replica"
	"vermilion/internal/server/scripting"
	"vermilion/internal/server/slotmigration"
	"vermilion/internal/server/tracking"
)

// Server is one server: an engine and the parts that stand on it. Its exported fields are set before Start.
type Server struct {
	*engine.Engine

	// Guest is set if the server is embedded in another program, such as a test. The Go heap then does not count as the
	// server's memory, and package net serves the sockets, because dedicated event loop threads would starve that
	// program.
	Guest bool

	// Exit is called once, on a goroutine of its own, when the data is safe and the process shall end.
	Exit func()
	// UpdateTitle shows the state in the process title; called with the gate closed when CONFIG SET changed what it
	// shows.
	UpdateTitle func()
	// AllowClients raises the process's limit of open files for a number of clients and returns how many it allows.
	AllowClients func(maxclients int) int

	broker         *pubsub.Broker
	tracking       *tracking.Tracking
	migrateSockets *keymigration.Migrator
	scripts        *scripting.Scripting
	search         *ft.Search
	persist        *persistence.Persistence
	replicas       *master.Master
	master         *replica.Replicator
	membership     *clusternode.Membership
	slotMigration  *slotmigration.Manager
	admin          *admin.Admin
	observer       *info.Observer
	source         dataSource
	debugCopies    atomic.Int64 // bytes that the sessions of SCRIPT DEBUG YES have reserved
	pending        pendingShutdown
	released       sync.Once
}

// New makes a server for a configuration. Nothing listens yet. Parts are made from the lowest to the highest: each
// knows those below it.
func New(cfg *config.Config, log *logfile.Logger) (*Server, error) {
	e, err := engine.New(cfg, log)
	if err != nil {
		return nil, err
	}
	s := &Server{Engine: e}
	s.broker = pubsub.New(e)
	s.tracking = tracking.New(e)
	s.migrateSockets = keymigration.New(e)
	s.scripts = scripting.New(e)
	s.search = ft.New(e, s.broker)
	s.persist = persistence.New(e, s.scripts, s.search.Indexes)
	s.replicas = master.New(e, s.scripts, s.persist)
	s.master = replica.New(e, s.scripts, s.persist, s.replicas)
	s.membership = clusternode.New(e, s.broker, s.scripts, s.persist, s.replicas, s.master)
	s.slotMigration = slotmigration.New(e, s.membership, s.replicas, s.scripts)
	s.admin = admin.New(admin.Parts{
		Engine: e, Broker: s.broker, Scripts: s.scripts, Persist: s.persist, Replicas: s.replicas, Master: s.master, Membership: s.membership,
	})
	s.observer = info.New(info.Subjects{
		Engine: e, Broker: s.broker, Tracking: s.tracking, MigrateSockets: s.migrateSockets, Scripts: s.scripts,
		Search: s.search, Persist: s.persist, Replicas: s.replicas, Master: s.master, Membership: s.membership,
	})
	e.Bind(s.shutdownHandlers(), s.moduleHandlers())
	s.scripts.DebugInCopy = s.debugInCopy
	e.Hooks.CronUrgent = append(e.Hooks.CronUrgent, s.handleShutdownRequest)
	s.watchConfig()
	return s, nil
}

// Start makes the loops and listens where the configuration says. When it returns without an error clients are served.
func (srv *Server) Start() error {
	if !srv.Guest {
		srv.Counters.StartMemory = engine.HeapInUse()
	}
	if err := srv.startLoops(); err != nil {
		return err
	}
	if srv.Cfg.ClusterEnabled {
		if err := srv.membership.OpenCluster(); err != nil {
			srv.Poll.Stop()
			return err
		}
	}
	srv.recordDataSource()
	if err := srv.Ports.Listen(srv.Poll); err != nil {
		srv.Poll.Stop()
		return err
	}
	srv.Cron.Worker.CloseGate() // clients may be there already and change the configuration
	err := srv.observer.ListenMetrics()
	if err == nil {
		srv.ApplyWatchdog()
	}
	srv.Cron.Worker.OpenAndLeave()
	if err != nil {
		srv.Poll.Stop()
		return err
	}
	srv.Cron.Start()
	return nil
}

// startLoops makes the loops.
func (srv *Server) startLoops() (err error) {
	options := netpoll.Options{
		Portable:     srv.Guest,
		Period:       srv.TickPeriod(),
		Backlog:      srv.Cfg.TcpBacklog,
		KeepAliveSec: srv.Cfg.TcpKeepalive,
		Burst:        srv.Cfg.MaxNewConnectionsPerCycle,
		Multipath:    srv.Cfg.Mptcp,
		Mark:         srv.Cfg.SocketMarkId,
		Accept:       srv.Ports.Admit,
		AcceptFailed: func(_ *netpoll.Listener, err error) { srv.Log.Warningf("Error accepting a client connection: %v", err) },
	}
	options.LeaveThread = func(l *netpoll.Loop) bool { return srv.scripts.CloseAside(srv.Loops[l.Index]) }
	if srv.Cfg.IoThreads == 0 { // the number of loops is not fixed
		options.Move = srv.Move
	}
	if srv.Poll, err = netpoll.New(len(srv.Loops), srv, options); err != nil {
		return err
	}
	var ready sync.WaitGroup
	for _, l := range srv.Loops { // a fault in the memory of the data becomes a panic, whose report names the client
		ready.Add(1)
		l.Post(func() {
			debug.SetPanicOnFault(true)
			ready.Done()
		})
	}
	ready.Wait() // or the first client might come before
	return nil
}

// Stop closes all listeners and connections and ends the background work.
func (srv *Server) Stop() {
	srv.observer.StopMetrics()
	srv.Cron.Stop()
	srv.slotMigration.Stop()
	if srv.membership.Node != nil {
		srv.membership.Node.Leave()
	}
	srv.master.StopReplicating(srv.Cron.Worker)
	srv.Cron.Worker.CloseGate()
	srv.StopWatchdog() // loops that have ended look stuck
	if r := srv.scripts.Running; r != nil {
		r.Killed.Store(true)
	}
	srv.Cron.Worker.OpenAndLeave()
	if srv.Poll != nil {
		srv.Poll.Stop()
	}
	srv.migrateSockets.CloseUnused(time.Now())
	srv.search.CloseLinks()
}

// LoadUsers makes the users and roles that the configuration file declares, or those of the ACL file. Called once,
// before Start. The error is one for the log, the server must not start.
func (srv *Server) LoadUsers(declared []acl.Declaration) error {
	path := srv.Cfg.Aclfile
	if path != "" && len(declared) != 0 {
		return acl.RuleError("Users or roles are declared both in the configuration file and in an ACL file (aclfile). " +
			"Only one of the two may declare them: which of them counts would be a guess, " +
			"and a wrong one lets somebody in.")
	}
	disabled, err := srv.Users.Load(declared)
	if err != nil {
		return err
	}
	for _, name := range disabled {
		srv.Log.Noticef("The user '%s' is disabled (there is no 'on' modifier in the user description). Make sure this is not a configuration error.", name)
	}
	if path != "" {
		if err := srv.admin.ReadUsers(nil); err != nil {
			return acl.RuleError("Aborting Redis startup because of ACL errors: " + err.Error())
		}
	}
	srv.ApplyAcceptLimits()
	return nil
}
