package server

import (
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/persistence"
)

func (srv *Server) shutdownHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{"shutdown": srv.shutdown}
}

const (
	shutdownModes = config.ShutdownSave | config.ShutdownNosave | config.ShutdownNow | config.ShutdownForce |
		config.ShutdownSafe | config.ShutdownFailover
	shutdownAbort = shutdownModes + 1 // the ABORT option, which is not a config.ShutdownFlags value
)

// shutdownFlags parses the options of SHUTDOWN. ok is false if they are unknown or contradictory.
func shutdownFlags(c *command.Ctx) (f config.ShutdownFlags, ok bool) {
	for i := 1; i < len(c.Args); i++ {
		switch {
		case c.Is(i, "save"):
			f |= config.ShutdownSave
		case c.Is(i, "nosave"):
			f |= config.ShutdownNosave
		case c.Is(i, "now"):
			f |= config.ShutdownNow
		case c.Is(i, "force"):
			f |= config.ShutdownForce
		case c.Is(i, "safe"):
			f |= config.ShutdownSafe
		case c.Is(i, "failover"):
			f |= config.ShutdownFailover
		case c.Is(i, "abort"):
			f |= shutdownAbort
		default:
			return 0, false
		}
	}
	const both = config.ShutdownSave | config.ShutdownNosave
	return f, f&both != both && (f&shutdownAbort == 0 || f == shutdownAbort)
}

// shutdown implements SHUTDOWN [NOSAVE|SAVE] [NOW] [FORCE] [SAFE] [FAILOVER] [ABORT], with the gate held exclusively.
// On success there is no reply; the connection closes when the process exits.
func (srv *Server) shutdown(s *engine.Session, c *command.Ctx) {
	f, ok := shutdownFlags(c)
	switch {
	case !ok:
		c.Error(command.ErrSyntax)
	case f&config.ShutdownFailover != 0 && srv.Cfg.Failover() != config.ByGossip:
		c.Error("ERR SHUTDOWN FAILOVER is only supported in cluster mode.")
	case f == shutdownAbort && !srv.ShutdownScheduled():
		c.Error("ERR No shutdown in progress.")
	case f == shutdownAbort:
		s.Loop.CountErrorsSentToOthers(c, srv.cancelShutdown(c.W))
		srv.Log.Noticef("Shutdown manually aborted.")
		c.OK()
	case srv.scripts.Running != nil && f&config.ShutdownNosave == 0:
		c.Error(srv.scripts.Running.BusyError())
	case srv.prepareShutdown(c.W, f):
		s.Closing = true
		s.Conn.PauseRead()
	case srv.Lifecycle.ShutdownDeadline.Load() != 0:
		srv.blockForShutdown(s, c)
	default:
		c.Error(shutdownFailed)
	}
}

// The signals that can request a shutdown.
const (
	requestedBySIGTERM = iota + 1
	requestedBySIGINT
)

// ScheduleShutdown requests a shutdown as SIGTERM does, or as SIGINT does if isSIGINT is true. The cron performs the
// shutdown unless SHUTDOWN ABORT cancels it first. Any goroutine may call ScheduleShutdown.
func (srv *Server) ScheduleShutdown(isSIGINT bool) {
	signal := int32(requestedBySIGTERM)
	if isSIGINT {
		signal = requestedBySIGINT
	}
	srv.persist.ShutdownSignal.Store(signal)
	srv.Cron.Wake()
}

// Interrupted reports whether the latest request for the current shutdown came from SIGINT.
func (srv *Server) Interrupted() bool { return srv.persist.ShutdownSignal.Load() == requestedBySIGINT }

// ShutdownScheduled reports whether a shutdown has been requested by a signal or is waiting for replicas.
func (srv *Server) ShutdownScheduled() bool {
	return srv.persist.ShutdownSignal.Load() != 0 || srv.Lifecycle.ShutdownDeadline.Load() != 0
}

// handleShutdownRequest is the cron job that carries out a scheduled shutdown. If saving fails, the server keeps
// running.
func (srv *Server) handleShutdownRequest(w *keyspace.Worker, _ time.Time) {
	if !srv.ShutdownScheduled() || srv.Lifecycle.Exiting.Load() {
		return
	}
	w.CloseGate()
	defer w.OpenAndLeave()
	if srv.scripts.Running != nil { // a half-finished script must not be saved; only SHUTDOWN NOSAVE can interrupt it
		return
	}
	w.ReadClock()
	if srv.Lifecycle.ShutdownDeadline.Load() != 0 {
		srv.pollReplicaWait(w)
		return
	}
	flags := srv.Cfg.ShutdownOnSigterm
	switch srv.persist.ShutdownSignal.Load() {
	case 0: // SHUTDOWN ABORT has canceled the request
		return
	case requestedBySIGINT:
		flags = srv.Cfg.ShutdownOnSigint
	}
	if srv.awaitsInitialAOF(flags) {
		return
	}
	if srv.prepareShutdown(w, flags) || srv.Lifecycle.ShutdownDeadline.Load() != 0 {
		return
	}
	if !srv.awaitsInitialAOF(flags) { // the final fsync may have failed
		srv.persist.ShutdownSignal.Store(0)
		srv.pending.aofWaitLogged = false
	}
}

// awaitsInitialAOF reports whether a shutdown requested by a signal has to wait until the initial AOF is written, which
// is the rewrite that follows turning appendonly on, or a failed fsync. Such a shutdown waits instead of failing,
// because the signal will not be sent again. If writing the AOF fails after the signal, the shutdown is refused, just
// as when the final RDB file cannot be written.
func (srv *Server) awaitsInitialAOF(f config.ShutdownFlags) bool {
	a := &srv.persist.AOF
	if !a.Initializing() || f&config.ShutdownForce != 0 {
		return false
	}
	if !srv.pending.aofWaitLogged {
		srv.pending.aofWaitLogged = true
		srv.Log.Warningf("Writing initial AOF, can't exit before it is complete.")
		a.Failed = false
		a.Limiter.Reset() // if an earlier attempt to write the AOF failed, retry without delay
	}
	return !a.Failed
}

// prepareShutdown saves the data and lets the process exit. It returns false if saving failed or the shutdown is still
// waiting for replicas. w must hold the gate exclusively.
func (srv *Server) prepareShutdown(w *keyspace.Worker, f config.ShutdownFlags) bool {
	if srv.Lifecycle.Exiting.Load() {
		return true
	}
	if srv.Lifecycle.ShutdownDeadline.Load() != 0 {
		return false
	}
	srv.Log.Noticef("User requested shutdown...")
	srv.Process.NotifySupervisor("STOPPING=1")
	return !srv.awaitReplicas(w, f) && srv.finishShutdown(w, f)
}

// finishShutdown is the second half of prepareShutdown, after the wait for replicas.
func (srv *Server) finishShutdown(w *keyspace.Worker, f config.ShutdownFlags) bool {
	return srv.finishShutdownWith(w, f, exitSteps{afterSave: func() bool { return true }, beforeExit: func() {}})
}

// exitSteps are what a caller adds to a shutdown.
type exitSteps struct {
	afterSave  func() bool // runs under the gate, and reports whether the process may exit
	beforeExit func()      // runs outside the gate
}

func (srv *Server) finishShutdownWith(w *keyspace.Worker, f config.ShutdownFlags, steps exitSteps) bool {
	if srv.persist.Incomplete() || srv.Cfg.Sentinel { // do not overwrite the RDB file with partial or empty data
		f = f&^config.ShutdownSave | config.ShutdownNosave
	}
	srv.logReplicas()
	mayExit := srv.isSafeToLeaveCluster(f) && srv.persistBeforeExit(w, f) && steps.afterSave()
	if !mayExit && f&config.ShutdownForce == 0 {
		srv.Log.Warningf("Errors trying to shut down the server. Check the logs for more information.")
		return false
	}
	srv.Lifecycle.Exiting.Store(true)
	if srv.group != nil {
		srv.group.RecordUnapplied()
	}
	srv.persist.ShutdownBackup()
	// A server without persistence loses its data as in a crash, unless an operator has said what to keep.
	isDeliberate := srv.persist.PersistenceEnabled() || f&(config.ShutdownSave|config.ShutdownNosave) != 0
	mayLackWrites := srv.persist.Incomplete() || srv.Conditions.Any(engine.AwaitsReplicas|engine.Yielding)
	srv.persist.CloseFiles(srv.kindOfExit(f, mayExit), mayExit && isDeliberate && !mayLackWrites)
	awaitFailover := func() {}
	if f&config.ShutdownFailover != 0 {
		awaitFailover = srv.membership.FailoverOnShutdown()
	}
	if srv.Exit != nil {
		go func() {
			defer crash.Guard()
			awaitFailover()
			steps.beforeExit()
			srv.admin.AwaitFiles()
			srv.Exit()
		}()
	}
	return true
}

// kindOfExit says what a shutdown has done with the dataset. isOrderly is false if only FORCE has allowed it.
func (srv *Server) kindOfExit(f config.ShutdownFlags, isOrderly bool) persistence.Exit {
	switch {
	// NOSAVE is the only way to end a script that has written, and then does not mean to discard what preceded it.
	case !isOrderly || srv.persist.Incomplete() || srv.scripts.Running != nil:
		return persistence.ExitAbruptly
	case srv.savesAtExit(f):
		return persistence.ExitSaved
	case f&config.ShutdownNosave != 0:
		return persistence.ExitNosave
	}
	return persistence.ExitUnsaved
}

func (srv *Server) savesAtExit(f config.ShutdownFlags) bool {
	saves := len(srv.Cfg.Save) != 0 || srv.persist.FileRevivesImport()
	return f&config.ShutdownSave != 0 || (saves && f&config.ShutdownNosave == 0)
}

// isSafeToLeaveCluster returns false if SAFE was given without FORCE and this node owns slots.
func (srv *Server) isSafeToLeaveCluster(f config.ShutdownFlags) bool {
	if f&config.ShutdownSafe == 0 || !srv.membership.OwnsSlots() {
		return true
	}
	srv.Log.Warningf("This is a voting primary. Shutting down may cause the cluster to go down.")
	return f&config.ShutdownForce != 0
}

// syncAOFForShutdown flushes and syncs the AOF, and reports whether the process may exit. The AOF stays open, because
// the server keeps running if the final save fails.
func (srv *Server) syncAOFForShutdown(f config.ShutdownFlags) bool {
	a := &srv.persist.AOF
	force := f&config.ShutdownForce != 0
	if a.Initializing() {
		if !force {
			srv.Log.Warningf("Writing initial AOF, can't exit.")
			return false
		}
		srv.Log.Warningf("Writing initial AOF. Exit anyway.")
	}
	if a.Rewriting != nil {
		srv.Log.Warningf("There is a child rewriting the AOF. Killing it!")
		srv.persist.CancelRewrite()
		srv.persist.RemoveRewriteFile()
	}
	if a.Log == nil {
		return true
	}
	srv.Log.Noticef("Calling fsync() on the AOF file.")
	if err := a.Log.Sync(); err != nil {
		srv.Log.Warningf("Fail to fsync the AOF file: %s", logfile.Strerror(err))
	}
	if a.Log.SyncError() != nil && !force {
		srv.Log.Warningf("The AOF has to be rewritten, can't exit.")
		return false
	}
	return true
}

// persistBeforeExit syncs the AOF and saves a snapshot, as the flags and the configuration require. It reports whether
// the process may exit.
func (srv *Server) persistBeforeExit(w *keyspace.Worker, f config.ShutdownFlags) bool {
	if srv.persist.Saving() != nil {
		srv.Log.Warningf("There is a child saving an .rdb. Killing it!")
		srv.persist.CancelSaveAndRemove()
	}
	if !srv.syncAOFForShutdown(f) {
		return false
	}
	if !srv.savesAtExit(f) {
		return true
	}
	srv.Log.Noticef("Saving the final RDB snapshot before exiting.")
	srv.Process.NotifySupervisor("STATUS=Saving the final RDB snapshot")
	optional := srv.group != nil && f&config.ShutdownSave == 0 // a Raft node restarts from its log, not from this file
	if srv.persist.SaveNow(w) == nil || optional {
		return true
	}
	if f&config.ShutdownForce != 0 {
		srv.Log.Warningf("Error trying to save the DB. Exit anyway.")
	} else {
		srv.Log.Warningf("Error trying to save the DB, can't exit.")
		srv.Process.NotifySupervisor("STATUS=Error trying to save the DB, can't exit.")
	}
	return false
}
