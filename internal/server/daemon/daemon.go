package daemon

import (
	"errors"
	"fmt"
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
	"vermilion/internal/script"
	"vermilion/internal/server"
	"vermilion/internal/server/listen"
	"vermilion/internal/server/sentinelserver"
)

// daemon is the state of the server process.
type daemon struct {
	cfg        *config.Config
	log        *logfile.Logger
	name       string // program name
	commands   *cmdtable.Table
	users      []acl.Declaration
	supervisor process.Supervisor
	srv        *server.Server
	sentinel   *sentinelserver.Sentinel // nil unless in Sentinel mode
	oomScore   *process.OOMScore
	noAuth     bool // the default user needed no password at startup

	// startCfg is a copy of cfg for the startup messages. Clients can change cfg as soon as the server listens, so
	// reading cfg after that would be a data race.
	startCfg config.Config

	exit chan struct{} // closed to make the process exit
}

// gcBallast is the size of a heap ballast. The data lives outside the Go heap, so the heap is small and the garbage
// collector would otherwise run after every few megabytes of garbage. The ballast is never touched and so uses no
// physical memory.
const gcBallast = 12 << 20

func (d *daemon) logStartup(noConfig bool) {
	d.log.Noticef("oO0OoO0OoO0Oo Redis is starting oO0OoO0OoO0Oo")
	build := version.Built()
	d.log.Noticef("Redis version=%s, bits=64, commit=%s, modified=%s, pid=%d, just started",
		version.Redis, build.Commit, build.Modified, os.Getpid())
	d.log.Noticef("This is Vermilion %s, which is compatible with that version of Redis", version.Vermilion)
	if noConfig {
		d.log.Warningf("Warning: no config file specified, using the default config. In order to specify a config "+
			"file use "+
			"%s /path/to/redis.conf", d.name)
	} else {
		d.log.Noticef("Configuration loaded")
	}
	d.log.SetRole(d.cfg.LogRole(d.cfg.Replicaof.Host != ""))
}

// reduceClients lowers maxclients to what the open file limit allows. maxclients-reserved is scaled in proportion, so
// that some connections remain for clients outside priority-subnets.
func (d *daemon) reduceClients(allowed int) {
	if reserved := d.cfg.MaxclientsReserved; reserved != 0 && allowed < d.cfg.Maxclients {
		d.cfg.MaxclientsReserved = reserved * allowed / d.cfg.Maxclients
		d.log.Warningf("maxclients-reserved has been reduced in proportion, to %d.", d.cfg.MaxclientsReserved)
	}
	d.cfg.Maxclients = allowed
}

// run starts the server, waits for shutdown and returns the exit status.
func (d *daemon) run() int {
	d.cfg.AutoIoThreads = min(d.applyCPUList(), maxAutoLoops)
	if d.sentinel == nil {
		d.cfg.LoadCollation()
		d.warnIfDirUnwritable()
	}
	allowed, err := process.AllowClients(d.cfg.Maxclients, d.log)
	if err != nil {
		return 1
	}
	d.reduceClients(allowed)
	d.writePidFile()
	if d.srv, err = server.New(d.cfg, d.log); err != nil {
		d.log.Warningf("Can't start: %v", err)
		return 1
	}
	crash.SetReporter(d.srv.ReportGoroutinePanic)
	// An event loop blocked in a raw system call keeps its P (Go scheduler processor). Reserve three extra Ps for a
	// snapshot, the garbage collector and other goroutines. With fewer, a loop that wakes up from a lock could have to
	// wait for a P, in scheduler time slices of 10 ms.
	cores.SetProcs(max(runtime.GOMAXPROCS(0), len(d.srv.Loops)+d.cfg.ProxyLoops(len(d.srv.Loops))+3))
	d.manageMemory()
	script.EnableGCTuning()
	d.installHooks()
	_ = d.adjustOOM() // the error is logged and, as in Redis, not fatal
	d.setTitle()
	d.watchSignals()
	if !d.listen() {
		return 1
	}
	// allocated only now, so that the ballast does not count as startup memory
	defer runtime.KeepAlive(make([]byte, gcBallast))
	if d.sentinel == nil {
		warnAboutSystem(d.log, &d.startCfg)
		warnAboutAddressSpace(d.log, int64(d.srv.Space.Stripes())*d.srv.Space.StripeCapacity())
	}
	return d.serve()
}

// warnIfDirUnwritable reports a problem that would otherwise show only at the first save, up to an hour later. It is
// not fatal, because Redis starts too, and a cache may never save. Only an attempt gives a reliable answer on all file
// systems.
func (d *daemon) warnIfDirUnwritable() {
	dir := d.cfg.Dir()
	probe, err := os.CreateTemp(dir, "temp-probe-")
	if err != nil {
		d.log.Warningf("WARNING: Can't create files in the directory %s: %s. Saving will fail, and with save points "+
			"the server then refuses writes. Make the directory writable for the server's user, or set dir to "+
			"another one.", dir, errnoText(err))
		return
	}
	_ = probe.Close()           // nothing has been written
	_ = os.Remove(probe.Name()) // at worst, an empty file remains
}

// listen loads the users and starts the server. If that fails, it logs why and returns false.
func (d *daemon) listen() bool {
	d.srv.Commands = d.commands
	if err := d.srv.LoadUsers(d.users); err != nil {
		d.log.Warningf("%v", err)
		return false
	}
	d.noAuth = d.srv.Users.Default().AllowsAnonymous()
	if d.sentinel != nil {
		d.sentinel.Serve(d.srv)
	}
	d.startCfg = *d.cfg
	if err := d.srv.Start(); err != nil {
		if listen, ok := errors.AsType[*listen.ListenError](err); ok {
			d.log.Warningf("%s", listen.Text)
		} else {
			d.log.Warningf("Can't start: %v", err)
		}
		return false
	}
	d.showLogo()
	if d.sentinel == nil {
		d.log.Noticef("Server initialized")
	}
	return true
}

// serve loads the data or begins to monitor, waits for shutdown and returns the exit status.
func (d *daemon) serve() int {
	if d.sentinel != nil {
		d.sentinel.Begin()
		d.srv.NotifyReady()
		<-d.exit
		return d.finish()
	}
	if !d.srv.LoadModules() {
		return 1
	}
	select {
	case err := <-d.startLoading():
		if err != nil {
			return 1
		}
		d.logReady()
		<-d.exit
	case <-d.exit: // shutdown was requested during loading
	}
	return d.finish()
}

// installHooks sets the callbacks through which the server controls the process.
func (d *daemon) installHooks() {
	d.srv.UpdateTitle = d.setTitle
	d.srv.Exit = func() { close(d.exit) }
	d.srv.AllowClients = func(want int) int {
		allowed, err := process.AllowClients(want, d.log)
		if err != nil {
			return 0
		}
		return allowed
	}
	if d.supervisor == process.Systemd {
		d.srv.Process.NotifySupervisor = func(state string) { process.NotifySystemd(state+"\n", d.log) }
	}
	d.oomScore = process.NewOOMScore()
	d.srv.Process.AdjustOOM = d.adjustOOM
}

// startLoading loads the data in the background. The channel delivers the outcome.
func (d *daemon) startLoading() <-chan error {
	loaded := make(chan error, 1)
	go func() {
		defer crash.Guard()
		loaded <- d.srv.LoadData()
	}()
	return loaded
}

// maxAutoLoops limits the number of event loops when io-threads is not set. The default is one loop per usable CPU, up
// to this limit. The keyspace has at most 256 stripes, and with more loops a command would often find its stripe
// locked.
const maxAutoLoops = 64

// applyCPUList sets the CPU affinity from server-cpulist and returns the number of usable CPUs. As in Redis, an invalid
// list is not fatal.
func (d *daemon) applyCPUList() int {
	list := d.cfg.ServerCpulist
	if list == "" {
		return runtime.NumCPU()
	}
	cpus, err := process.SetAffinity(list)
	if err != nil {
		d.log.Warningf("server-cpulist has no effect: %v", err)
		return runtime.NumCPU()
	}
	return cpus
}

// adjustOOM sets the process's OOM score according to oom-score-adj. It is called at startup or with the gate held
// exclusively.
func (d *daemon) adjustOOM() error {
	if d.cfg.OomScoreAdj == config.OomScoreAdjNo {
		return d.oomScore.Restore(d.log)
	}
	role := 0 // index in oom-score-adj-values
	if d.srv.IsReplica() {
		role = 1
	}
	return d.oomScore.Set(d.cfg.OomScoreAdjValues[role], d.cfg.OomScoreAdj == config.OomScoreAdjRelative, d.log)
}

func (d *daemon) logReady() {
	if d.startCfg.MainPort() != 0 {
		d.log.Noticef("Ready to accept connections")
	}
	if d.startCfg.Unixsocket != "" {
		d.log.Noticef("The server is now ready to accept connections at %s", d.startCfg.Unixsocket)
	}
	if d.noAuth {
		d.warnNoAuth()
	}
}

// warnNoAuth logs a warning that says which hosts can connect without a password.
func (d *daemon) warnNoAuth() {
	everywhere := slices.ContainsFunc(d.startCfg.Bind, func(address string) bool {
		switch strings.TrimPrefix(address, "-") {
		case "*", "0.0.0.0", "::", "::*":
			return true
		}
		return false
	})
	switch {
	case d.startCfg.ProtectedMode:
		d.log.Warningf("WARNING: Redis does not require authentication. Redis will accept connections from any local " +
			"client.")
	case everywhere:
		d.log.Warningf("WARNING: Redis does not require authentication and is not protected by network restrictions. " +
			"Redis will accept connections from any IP address on any network interface.")
	default:
		d.log.Warningf("WARNING: Redis does not require authentication. Redis will accept connections from any IP " +
			"address on the configured network interface.")
	}
}

func (d *daemon) setTitle() {
	if !d.cfg.SetProcTitle {
		return
	}
	if text, ok := d.cfg.Title(d.programPath()); ok {
		process.SetTitle(text)
	}
}

// programPath returns the program name as invoked, which is the value of {title} in proc-title-template.
func (d *daemon) programPath() string {
	if len(d.cfg.ExecArgv) > 0 {
		return d.cfg.ExecArgv[0]
	}
	return d.name
}

func (d *daemon) writePidFile() {
	path := d.cfg.Pidfile
	if path == "" && !d.cfg.Daemonize {
		return
	}
	if path == "" {
		path = "/var/run/redis.pid"
		d.cfg.Pidfile = path
	}
	if err := process.WritePidFile(path); err != nil {
		d.log.Warningf("Failed to write PID file: %v", errnoText(err))
	}
}

func errnoText(err error) string {
	if errno, ok := errors.AsType[syscall.Errno](err); ok {
		return logfile.Strerror(errno)
	}
	return err.Error()
}

// crashSignals cause a crash report and exit when another process sends them. Faults in this process arrive as panics
// instead.
var crashSignals = []os.Signal{syscall.SIGSEGV, syscall.SIGBUS, syscall.SIGFPE, syscall.SIGILL, syscall.SIGABRT}

// watchSignals handles the shutdown signals, the crash signals and SIGALRM, which logs stack traces. The handlers stay
// installed until the process exits, so that a late signal cannot change the exit status.
func (d *daemon) watchSignals() {
	signals := make(chan os.Signal, 4)
	signal.Notify(signals, syscall.SIGTERM, syscall.SIGINT, syscall.SIGALRM)
	signal.Notify(signals, crashSignals...)
	signal.Ignore(syscall.SIGHUP)
	go func() {
		defer crash.Guard()
		for sig := range signals {
			switch {
			case slices.Contains(crashSignals, sig):
				d.srv.CrashReport(int(sig.(syscall.Signal)))
				os.Exit(1)
			case sig == syscall.SIGALRM:
				d.srv.LogStacks("Received SIGALRM")
			default:
				d.handleShutdownSignal(sig)
			}
		}
	}()
}

// handleShutdownSignal handles SIGTERM and SIGINT. Both schedule a shutdown, but a second SIGINT exits immediately. A
// SIGINT after a SIGTERM does not force an exit: a process that was stalled can receive both signals at once, and must
// still save its data.
func (d *daemon) handleShutdownSignal(sig os.Signal) {
	interrupt := sig == syscall.SIGINT
	switch {
	case interrupt && d.srv.Interrupted():
		d.signalLine("You insist... exiting now.")
		d.srv.RemoveTemp()
		os.Exit(1)
	case d.srv.Loading():
		d.signalLine("Received shutdown signal during loading, scheduling shutdown.")
	case interrupt:
		d.signalLine("Received SIGINT scheduling shutdown...")
	default:
		d.signalLine("Received SIGTERM scheduling shutdown...")
	}
	d.srv.ScheduleShutdown(interrupt)
}

// signalLine logs text in the format of Redis's signal handlers, with the Unix time in seconds and no log level.
func (d *daemon) signalLine(text string) {
	d.log.Raw(logfile.Warning, fmt.Sprintf("%d:signal-handler (%d) %s\n", os.Getpid(), time.Now().Unix(), text))
}

// finish cleans up after shutdown and returns the exit status.
func (d *daemon) finish() int {
	if d.cfg.Pidfile != "" {
		d.log.Noticef("Removing the pid file.")
		process.RemovePidFile(d.cfg.Pidfile)
	}
	if d.cfg.Unixsocket != "" {
		d.log.Noticef("Removing the unix socket file.")
	}
	if d.sentinel != nil {
		d.sentinel.End()
		d.srv.Stop()
		d.log.Warningf("Sentinel is now ready to exit, bye bye...")
		return 0
	}
	d.srv.Stop()
	d.log.Warningf("Redis is now ready to exit, bye bye...")
	return 0
}
