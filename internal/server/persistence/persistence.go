package persistence

import (
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/replication"
	"vermilion/internal/server/changelog"
	"vermilion/internal/server/engine"
)

// Persistence is the subsystem that manages the server's RDB file, AOF and backups. Unless noted otherwise, reading a
// field requires holding the gate, and writing one requires holding it exclusively.
type Persistence struct {
	*engine.Engine

	lastSave        atomic.Int64    // Unix time in seconds of the last successful save
	savedDirty      int64           // the dataset's change count (see dirty) as of that save
	saveFailed      bool            // the last BGSAVE failed
	lastSaveAttempt int64           // Unix time in seconds at which the last BGSAVE started
	LastSaveSecs    int64           // duration of the last BGSAVE; -1 if there was none
	saves           int64           // number of SAVE and BGSAVE attempts
	LastCopied      int64           // copy-on-write bytes of the last BGSAVE; see BackgroundSave.Copied
	scheduled       bool            // start BGSAVE when the running snapshot ends
	Saving          *BackgroundSave // the running snapshot for an RDB file or for replicas, or nil
	AOF             aofState
	backup          backup
	backupSink      changelog.Sink  // feeds writes to the backup's log
	failures        int64           // consecutive failed snapshots
	running         *BackgroundSave // the running snapshot of any kind, or nil
	Snapshots       int64           // snapshots started since the statistics were reset
	StartPause      time.Duration   // how long starting the latest snapshot blocked all clients

	Loaded   snapshot.Loaded
	Load     atomic.Pointer[Loading] // nil unless data is being loaded
	Starting sync.Mutex              // held during the initial load

	renameMu sync.Mutex // held while a snapshot file is created or renamed, which may be slow
	// KnownFile identifies the RDB file that this server last loaded or wrote. To change it, hold renameMu, or hold the
	// gate exclusively while no snapshot is running.
	KnownFile  FileIdentity
	skippedRDB bool                   // the server loaded preload-file instead of its RDB file; guarded like KnownFile
	tempDir    atomic.Pointer[string] // directory of the last temporary file, or nil

	// The following hooks are set before the server starts.

	// The functions in OnLogged are called when more of the AOF may have been synced, and when the AOF has been
	// stopped.
	OnLogged []func()
	// OnSaved is called after BGSAVE ends. w holds the gate exclusively.
	OnSaved func(w *keyspace.Worker, err error, path string)
	// RestorePosition is called after a replica has loaded its RDB file at startup. Its argument is the replication
	// position at which the file was saved.
	RestorePosition func(at replication.Position)

	Walker         *keyspace.Worker   // walks the keyspace for snapshots
	flusher        *keyspace.Worker   // used by the goroutine that writes the RDB file after FLUSHALL
	Loaders        []*keyspace.Worker // used for loading
	ShutdownSignal atomic.Int32       // number of a pending shutdown signal, or 0

	preloadFile string // the value of preload-file at startup, kept because clearPreloadFile resets the parameter
	// closed when the files of the last backup have been removed; nil before the first removal
	backupRemoved chan struct{}
	backlog       backupBacklog // unwritten data of the running backup; used only by the cron
}

// New creates the persistence subsystem and registers its commands with e.
func New(e *engine.Engine) *Persistence {
	p := &Persistence{Engine: e, backupSink: changelog.Sink{Accepts: changelog.ForFile}}
	p.initPersistence()
	p.watchAOFConfig()
	for _, l := range e.Loops {
		l.Ctx.FlushAll = func(w *keyspace.Worker, lazy bool) { p.flushAll(l, w, lazy) }
	}
	e.Hooks.EndOfTurn = append(e.Hooks.EndOfTurn, p.flushBeforeReplies)
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, p.maybeStartSnapshot, p.tickAOF, p.tickBackup)
	e.Hooks.StatsReset = append(e.Hooks.StatsReset, p.resetPersistenceStats)
	e.Hooks.DiskError = p.DiskErrorReply
	e.Hooks.ClockStepped = append(e.Hooks.ClockStepped, func(delta time.Duration) {
		sec := int64(delta.Seconds())
		engine.ShiftTimeAtomic(&p.lastSave, sec)
		engine.ShiftTime(&p.lastSaveAttempt, sec)
	})
	e.Bind(p.saveHandlers(), p.rewriteHandlers(), p.backupHandlers())
	return p
}

// retryDelay is the number of seconds after a failed BGSAVE before a save rule may start another.
const retryDelay = 5

func (p *Persistence) initPersistence() {
	p.lastSave.Store(p.Lifecycle.Started.Unix())
	p.LastSaveSecs = -1
	p.AOF.init()
	p.Walker, p.flusher = p.Space.NewWorker(), p.Space.NewWorker()
	if !p.Cfg.Sentinel { // a Sentinel has no data to load
		p.SetLoading(&Loading{LoadState: engine.LoadState{Began: p.Lifecycle.Started}})
	}
	p.Payloads.OnCorrupt = func(err error) { p.Log.Verbosef("%s", CorruptionMessage(err)) }
	for range len(p.Loops) + 1 {
		p.Loaders = append(p.Loaders, p.Space.NewWorker())
	}
}

func (p *Persistence) resetPersistenceStats() {
	p.saves, p.Snapshots, p.StartPause = 0, 0, 0
	p.AOF.rewrites, p.AOF.failures = 0, 0
	if p.AOF.Log != nil {
		p.AOF.Log.ResetDelayedSyncs()
	}
}

// dirty returns the number of changes to the dataset since startup. The gate must be held exclusively.
func (p *Persistence) dirty() (n int64) {
	for _, l := range p.Loops {
		n += l.Worker.Dirty
	}
	return n
}

// maybeStartSnapshot starts at most one of the following: a pending backup, an AOF rewrite that is due, or a BGSAVE
// that a save rule or BGSAVE SCHEDULE requires. The cron calls it without holding the gate.
func (p *Persistence) maybeStartSnapshot(w *keyspace.Worker, now time.Time) {
	if p.Loading() || !p.snapshotMayBeDue(w, now) {
		return
	}
	w.CloseGate()
	defer w.OpenAndLeave()
	if p.SnapshotRunning() || p.Incomplete() || !p.Quiescent() {
		return
	}
	w.ReadClock()
	if p.backupIsDue() {
		p.beginBackup(w)
		return
	}
	if p.maybeStartRewrite(w, now) || p.saveIsBackingOff(now) {
		return
	}
	if i := p.dueSaveRule(p.dirty(), now); i >= 0 {
		p.Log.Noticef("%d changes in %d seconds. Saving...", p.Cfg.Save[i].Changes, p.Cfg.Save[i].Seconds)
		p.StartSave(w)
	} else if p.scheduled {
		p.StartSave(w)
	}
}

// snapshotMayBeDue reports whether maybeStartSnapshot may have something to do. It holds the gate only in shared mode,
// so that an ordinary cycle of the cron does not stop the event loops.
func (p *Persistence) snapshotMayBeDue(w *keyspace.Worker, now time.Time) bool {
	w.Enter()
	defer w.Leave()
	if p.SnapshotRunning() || p.Incomplete() {
		return false
	}
	saveIsDue := p.scheduled || p.dueSaveRule(p.RecentChanges(), now) >= 0
	return (saveIsDue && !p.saveIsBackingOff(now)) || p.backupIsDue() || p.rewriteMayBeDue()
}

func (p *Persistence) backupIsDue() bool {
	return p.backup.phase == backupPending && p.backup.log != nil
}

// saveIsBackingOff reports whether the last BGSAVE failed too recently for the cron to start another.
func (p *Persistence) saveIsBackingOff(now time.Time) bool {
	return p.saveFailed && now.Unix()-p.lastSaveAttempt <= retryDelay
}

// dueSaveRule returns the index of the first save rule that requires a BGSAVE, or -1. dirty is the number of changes to
// the dataset since startup.
func (p *Persistence) dueSaveRule(dirty int64, now time.Time) int {
	changes, elapsed := max(0, dirty-p.savedDirty), now.Unix()-p.lastSave.Load()
	for i, rule := range p.Cfg.Save {
		if changes >= int64(rule.Changes) && elapsed > int64(rule.Seconds) {
			return i
		}
	}
	return -1
}

// Incomplete reports whether the keyspace lacks some or all of the dataset, in which case it must not be saved. The
// caller must hold the gate.
func (p *Persistence) Incomplete() bool {
	return p.Conditions.Any(engine.IsLoading | engine.DataDiscarded | engine.DataUnconfirmed)
}

// Quiescent reports whether the dataset is fully loaded, no script is suspended partway through its writes, and the
// server is not shutting down. The caller must hold the gate.
func (p *Persistence) Quiescent() bool {
	return !p.Lifecycle.Exiting.Load() && !p.Hooks.Scripts.IsRunning() && !p.Loading()
}

// DiskErrorReply returns the MISCONF error reply for write commands while persistence is failing, or "".
func (p *Persistence) DiskErrorReply() string {
	if !p.saveFailed || !p.Cfg.StopWritesOnBgsaveError || len(p.Cfg.Save) == 0 {
		return p.aofWriteError()
	}
	return "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. " +
		"Commands that may modify the data set are disabled, because this instance is configured to report errors " +
		"during writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs " +
		"for details about the RDB error."
}
