package node

import (
	"errors"
	"os"
	"os/signal"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/base/cores"
	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/process"
	"vermilion/internal/base/version"
	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
	"vermilion/internal/server"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/sentinelserver"
)

// node is one running process.
type node struct {
	cfg        *config.Config
	log        *logfile.Logger
	name       string // of the program
	commands   *cmdtable.Table
	users      []acl.Declaration
	supervisor process.Supervisor
	srv        *server.Server
	sentinel   *sentinelserver.Sentinel // nil: an ordinary server
	oomScore   *process.OOMScore
	open       bool // at the start clients need no password

	// startCfg is a copy of cfg for the messages of the start. Clients can change cfg as soon as the server listens.
	startCfg config.Config

	exit chan struct{} // closed when the process shall end
}

// collectorRoom is memory that is never touched, so it takes none of the machine's. Data lies outside Go's heap, and
// the collector begins when the heap has doubled: it would run for every few megabytes of garbage.
const collectorRoom = 12 << 20

func (n *node) announce(noConfig bool) {
	n.log.Noticef("oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo")
	from := version.Built()
	n.log.Noticef("Redis version=%s, bits=64, commit=%s, modified=%s, pid=%d, just started",
		version.Redis, from.Commit, from.Modified, os.Getpid())
	if noConfig {
		n.log.Warningf("Warning: no config file specified, using the default config. In order to specify a config file use "+
			"%s /path/to/redis.conf", n.name)
	} else {
		n.log.Noticef("Configuration loaded")
	}
	n.log.SetRole(n.cfg.LogRole())
}

// reduceClients has as many clients as the limit of open files allows. The reserved places are reduced in proportion:
// else a low limit would leave no others.
func (n *node) reduceClients(allowed int) {
	if reserved := n.cfg.MaxclientsReserved; reserved != 0 && allowed < n.cfg.Maxclients {
		n.cfg.MaxclientsReserved = reserved * allowed / n.cfg.Maxclients
		n.log.Warningf("maxclients-reserved has been reduced to %d with it.", n.cfg.MaxclientsReserved)
	}
	n.cfg.Maxclients = allowed
}

// run starts the server, waits for the end and returns the exit status.
func (n *node) run() int {
	n.exit = make(chan struct{})
	n.cfg.AutoIoThreads = min(n.takeCPUs(), maxAutoLoops)
	if n.sentinel == nil {
		n.cfg.Collate()
	}
	allowed, err := process.AllowClients(n.cfg.Maxclients, n.log)
	if err != nil {
		return 1
	}
	n.reduceClients(allowed)
	n.writePidFile()
	if n.srv, err = server.New(n.cfg, n.log); err != nil {
		n.log.Warningf("Can't start: %v", err)
		return 1
	}
	crash.SetReporter(n.srv.ReportGoroutinePanic)
	// A loop that waits in the kernel without telling the scheduler keeps its P, so the rest of the process needs some
	// of its own. There are three more: for a snapshot, the collector, and any other goroutine. With fewer a loop that
	// had to wait for a lock gets no P back for as long as the scheduler lets others run, ten milliseconds at a time.
	cores.SetProcs(max(runtime.GOMAXPROCS(0), len(n.srv.Loops)+3))
	n.srv.Commands = n.commands
	n.srv.UpdateTitle = n.setTitle
	n.srv.Exit = func() { close(n.exit) }
	n.srv.AllowClients = func(want int) int {
		allowed, err := process.AllowClients(want, n.log)
		if err != nil {
			return 0
		}
		return allowed
	}
	if n.supervisor == process.Systemd {
		n.srv.Process.NotifySupervisor = func(state string) { process.NotifySystemd(state+"\n", n.log) }
	}
	n.oomScore = process.NewOOMScore()
	n.srv.Process.AdjustOOM = n.adjustOOM
	_ = n.adjustOOM() // logged; as in Redis no reason not to start
	n.setTitle()
	n.watchSignals()
	if err := n.srv.LoadUsers(n.users); err != nil {
		n.log.Warningf("%v", err)
		return 1
	}
	n.open = n.srv.Users.Default().Open()
	if n.sentinel != nil {
		n.sentinel.Serve(n.srv)
	}
	n.startCfg = *n.cfg
	if err := n.srv.Start(); err != nil {
		var listen *listen.ListenError
		if errors.As(err, &listen) {
			n.log.Warningf("%s", listen.Text)
		} else {
			n.log.Warningf("Can't start: %v", err)
		}
		return 1
	}
	defer runtime.KeepAlive(make([]byte, collectorRoom)) // after the start: the server has counted what it needs itself
	n.showLogo()
	if n.sentinel != nil {
		n.sentinel.Begin()
		n.srv.NotifyReady()
		<-n.exit
		return n.end()
	}
	n.log.Noticef("Server initialized")
	warnAboutSystem(n.log, &n.startCfg)
	if !n.srv.LoadModules() {
		return 1
	}
	select {
	case err := <-n.startLoading():
		if err != nil {
			return 1
		}
		n.ready()
		<-n.exit
	case <-n.exit: // while the data was being loaded
	}
	return n.end()
}

// startLoading loads the data in the background. The channel delivers the outcome.
func (n *node) startLoading() <-chan error {
	loaded := make(chan error, 1)
	go func() {
		defer crash.Guard()
		loaded <- n.srv.LoadData()
	}()
	return loaded
}

// maxAutoLoops is the most event loops when io-threads is not set. There is one per core that the process may use, as
// far as more of them were seen to help.
const maxAutoLoops = 8

// takeCPUs keeps the process to the CPUs of the configuration, and returns how many it may use. As in Redis a wrong
// list is no reason not to start.
func (n *node) takeCPUs() int {
	list := n.cfg.ServerCpulist
	if list == "" {
		return runtime.NumCPU()
	}
	cpus, err := process.SetAffinity(list)
	if err != nil {
		n.log.Warningf("server-cpulist has no effect: %v", err)
		return runtime.NumCPU()
	}
	return cpus
}

// adjustOOM sets the process's out-of-memory score as oom-score-adj says. Called at the start, and with the gate
// closed.
func (n *node) adjustOOM() error {
	if n.cfg.OomScoreAdj == config.OomScoreAdjNo {
		return n.oomScore.Restore(n.log)
	}
	role := 0 // index in oom-score-adj-values
	if n.cfg.Replicaof.Host != "" {
		role = 1
	}
	return n.oomScore.Set(n.cfg.OomScoreAdjValues[role], n.cfg.OomScoreAdj == config.OomScoreAdjRelative, n.log)
}

func (n *node) ready() {
	if n.startCfg.MainPort() != 0 {
		n.log.Noticef("Ready to accept connections")
	}
	if n.startCfg.Unixsocket != "" {
		n.log.Noticef("The server is now ready to accept connections at %s", n.startCfg.Unixsocket)
	}
	if n.open {
		n.warnOfStrangers()
	}
}

// warnOfStrangers logs from where clients can use the server without a password.
func (n *node) warnOfStrangers() {
	everywhere := slices.ContainsFunc(n.startCfg.Bind, func(address string) bool {
		switch strings.TrimPrefix(address, "-") {
		case "*", "0.0.0.0", "::", "::*":
			return true
		}
		return false
	})
	switch {
	case n.startCfg.ProtectedMode:
		n.log.Warningf("WARNING: Redis does not require authentication. Redis will accept connections from any local " +
			"client.")
	case everywhere:
		n.log.Warningf("WARNING: Redis does not require authentication and is not protected by network restrictions. " +
			"Redis will accept connections from any IP address on any network interface.")
	default:
		n.log.Warningf("WARNING: Redis does not require authentication. Redis will accept connections from any IP " +
			"address on the configured network interface.")
	}
}

func (n *node) setTitle() {
	if !n.cfg.SetProcTitle {
		return
	}
	if text, ok := n.cfg.Title(n.programPath()); ok {
		process.SetTitle(text)
	}
}

// programPath is the program as it was called: what {title} stands for.
func (n *node) programPath() string {
	if len(n.cfg.ExecArgv) > 0 {
		return n.cfg.ExecArgv[0]
	}
	return n.name
}

func (n *node) writePidFile() {
	path := n.cfg.Pidfile
	if path == "" && !n.cfg.Daemonize {
		return
	}
	if path == "" {
		path = "/var/run/redis.pid"
		n.cfg.Pidfile = path
	}
	if err := process.WritePidFile(path); err != nil {
		n.log.Warningf("Failed to write PID file: %v", errnoText(err))
	}
}

func errnoText(err error) string {
	var errno syscall.Errno
	if errors.As(err, &errno) {
		return logfile.Strerror(errno)
	}
	return err.Error()
}

// crashSignals, when another process sends them, make this one report what it is doing and end. Signals of the
// process's own faults arrive as panics.
var crashSignals = []os.Signal{syscall.SIGSEGV, syscall.SIGBUS, syscall.SIGFPE, syscall.SIGILL, syscall.SIGABRT}

// watchSignals maps signals to shutdowns, crash reports and, for SIGALRM, a look at what the server is doing, until the
// end of the process: one that comes late must not change its exit status.
func (n *node) watchSignals() {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGALRM)
	signal.Notify(signals, crashSignals...)
	signal.Ignore(syscall.SIGHUP)
	go func() {
		defer crash.Guard()
		for sig := range signals {
			switch {
			case slices.Contains(crashSignals, sig):
				n.srv.CrashReport(int(sig.(syscall.Signal)))
				os.Exit(1)
			case sig == syscall.SIGALRM:
				n.srv.LogStacks("Received SIGALRM")
			default:
				n.askedToEnd(sig)
			}
		}
	}()
}

// askedToEnd is what SIGTERM and SIGINT do. A second SIGINT waits for nothing. A SIGINT after a SIGTERM is the first
// one: a process that stood still gets both at once, in any order, and must not end without saving.
func (n *node) askedToEnd(sig os.Signal) {
	interrupt := sig == syscall.SIGINT
	switch {
	case interrupt && n.srv.Interrupted():
		n.signalLine("You insist... exiting now.")
		n.srv.RemoveTemp()
		os.Exit(1)
	case n.srv.Loading():
		n.signalLine("Received shutdown signal during loading, scheduling shutdown.")
	case interrupt:
		n.signalLine("Received SIGINT scheduling shutdown...")
	default:
		n.signalLine("Received SIGTERM scheduling shutdown...")
	}
	n.srv.ScheduleShutdown(interrupt)
}

// signalLine logs as Redis's signal handlers do: the time in seconds, no level.
func (n *node) signalLine(text string) {
	n.log.Raw(logfile.Warning, strings.Join([]string{itoa(os.Getpid()), ":signal-handler (", itoa(int(time.Now().Unix())), ") ", text, "\n"}, ""))
}

// end cleans up behind a server that may end, and returns the exit status.
func (n *node) end() int {
	if n.cfg.Pidfile != "" {
		n.log.Noticef("Removing the pid file.")
		process.RemovePidFile(n.cfg.Pidfile)
	}
	if n.cfg.Unixsocket != "" {
		n.log.Noticef("Removing the unix socket file.")
	}
	if n.sentinel != nil {
		n.sentinel.End()
		n.srv.Stop()
		n.log.Warningf("Sentinel is now ready to exit, bye bye...")
		return 0
	}
	n.srv.Stop()
	n.log.Warningf("Redis is now ready to exit, bye bye...")
	return 0
}
