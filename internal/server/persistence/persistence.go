package persistence

import (
	"sync/atomic"
	"time"

	"vermilion/internal/base/logfile"
	"vermilion/internal/base/simtime"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/datadir"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/engine/changelog"
)

// Persistence is the subsystem that manages the server's RDB file, journal, AOF and backups. Unless noted otherwise,
// reading a field requires holding the gate, and writing one requires holding it exclusively.
type Persistence struct {
	engine  *engine.Engine
	cfg     *config.Config
	log     *logfile.Logger
	space   *keyspace.Space
	changes *changelog.Log

	lastSave        atomic.Int64    // Unix time in seconds of the last successful save
	savedDirty      int64           // the dataset's change count (see dirty) as of that save
	savedImportMode atomic.Bool     // the RDB file records import-mode
	saveFailed      bool            // the last BGSAVE failed
	lastSaveAttempt int64           // Unix time in seconds at which the last BGSAVE started
	lastSaveSecs    int64           // duration of the last BGSAVE; -1 if there was none
	saves           int64           // number of SAVE and BGSAVE attempts
	lastCopied      int64           // copy-on-write bytes of the last BGSAVE; see BackgroundSave.Copied
	saving          *BackgroundSave // the running snapshot for an RDB file or for replicas, or nil
	queue           snapshotQueue
	AOF             aofState
	journal         journalState
	backup          backup
	backupSink      changelog.Sink  // feeds writes to the backup's log
	failures        int64           // consecutive failed snapshots
	running         *BackgroundSave // the running snapshot of any kind, or nil
	Snapshots       int64           // snapshots started since the statistics were reset
	StartPause      time.Duration   // how long starting the latest snapshot blocked all clients

	dir      *datadir.Dir            // of the RDB file that the last snapshot was meant for
	dirs     map[string]*datadir.Dir // all that the server has used, by the path of the RDB file
	received *savePoint              // for the snapshot that Replace is loading
	watch    dirWatch
	atStart  datadir.Settings

	restart replication.Restart // see Restart
	crashed bool                // the previous process was a master with replicas, and was not shut down
	// MayBeRestored is set if the data that was loaded at startup may be a backup. If a failover then discards it, a
	// copy must be kept, although the new master has all of its writes.
	MayBeRestored bool
	// LoadedForeignAOF is set if the server has started from an AOF that it has not left behind itself.
	LoadedForeignAOF bool

	loaded   snapshot.Loaded
	loadedAt int64                   // see datadir.Snapshot.LoadedAt; used only by the goroutine that has loaded
	Load     atomic.Pointer[Loading] // nil unless data is being loaded
	Starting simtime.Mutex           // held during the initial load

	renameMu simtime.Mutex // held while a snapshot file is created or renamed, which may be slow
	// hasReceivedRDB is set while the RDB file is the snapshot of a master. It is guarded by renameMu.
	hasReceivedRDB bool

	tempDir atomic.Pointer[string] // directory of the last temporary file, or nil

	// The following hooks are set before the server starts.

	// The functions in OnLogged are called when more of the AOF may have been synced, and when the AOF has been
	// stopped.
	OnLogged []func()
	// OnSaved is called after BGSAVE ends. w holds the gate exclusively.
	OnSaved func(w *keyspace.Worker, err error, path string)
	// OnResumable is called at startup if a replica's RDB file allows a partial resynchronization.
	OnResumable func()

	walkers        []*keyspace.Worker // walk the keyspace for snapshots; see newWalkers
	Loaders        []*keyspace.Worker // used for loading
	ShutdownSignal atomic.Int32       // number of a pending shutdown signal, or 0

	// closed when the files of the last backup have been removed; nil before the first removal
	backupRemoved chan struct{}
	backlog       backupBacklog // unwritten data of the running backup; used only by the cron
}

// New creates the persistence subsystem and registers its commands with e.
func New(e *engine.Engine) *Persistence {
	p := &Persistence{
		engine: e, cfg: e.Cfg, log: e.Log, space: e.Space, changes: e.Changes,
		backupSink: changelog.Sink{Accepts: changelog.ForFile},
	}
	p.initPersistence()
	p.watchAOFConfig()
	p.cfg.OnChange(func() error {
		p.journal.hasMoved, p.journal.retryAt = p.rdbPath() != p.dir.RDB, time.Time{}
		if p.journal.writer.Load() == nil && !p.Incomplete() {
			p.followRDBPath()
		}
		return nil
	}, "dir", "dbfilename")
	for _, l := range e.Loops {
		l.Ctx.FlushAll = func(w *keyspace.Worker, lazy bool) { p.flushAll(l, w, lazy) }
	}
	e.Hooks.EndOfTurn = append(e.Hooks.EndOfTurn, p.flushBeforeReplies, p.outdateAOFAfterWrite)
	e.Hooks.CronPeriodic = append(e.Hooks.CronPeriodic, p.tickJournal, p.tickQueue, p.tickAOF, p.tickBackup,
		p.tickDir)
	e.Hooks.StatsReset = append(e.Hooks.StatsReset, p.resetPersistenceStats)
	e.Hooks.DiskError = p.diskErrorReply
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
	p.lastSave.Store(p.engine.Lifecycle.Started.Unix())
	p.lastSaveSecs = -1
	p.AOF.init()
	p.dir, p.dirs, p.journal.nextPart = new(datadir.Dir), map[string]*datadir.Dir{}, 1
	p.walkers, p.queue.ender = p.newWalkers(), p.space.NewWorker()
	if !p.cfg.Sentinel { // a Sentinel has no data to load
		p.SetLoading(&Loading{LoadState: engine.LoadState{Began: p.engine.Lifecycle.Started}})
	}
	p.engine.Payloads.OnCorrupt = func(err error) { p.log.Verbosef("%s", CorruptionMessage(err)) }
	for range len(p.engine.Loops) + 1 {
		p.Loaders = append(p.Loaders, p.space.NewWorker())
	}
}

func (p *Persistence) resetPersistenceStats() {
	p.saves = 0
	p.Snapshots = 0
	p.StartPause = 0
	p.AOF.rewrites, p.AOF.failures = 0, 0
	if p.AOF.Log != nil {
		p.AOF.Log.ResetDelayedSyncs()
	}
}

// dirty returns the number of changes to the dataset since startup. The gate must be held exclusively.
func (p *Persistence) dirty() (n int64) {
	for _, l := range p.engine.Loops {
		n += l.Worker.Dirty
	}
	return n
}

// tickQueue requests a snapshot if a rule calls for one, and starts a request that EndSnapshot could not start. It
// first holds the gate in shared mode, so that an ordinary cycle of the cron does not stop the event loops.
func (p *Persistence) tickQueue(w *keyspace.Worker, now time.Time) {
	w.Enter()
	ruleIsDue := !p.Incomplete() && !p.Queued(forRules) && p.ruleMayBeDue(now)
	mayStart := p.HasQueued() && p.mayStartQueued()
	w.Leave()
	if !ruleIsDue && !mayStart {
		return
	}
	w.CloseGate()
	defer w.OpenAndLeave()
	if ruleIsDue {
		p.Enqueue(forRules, p.applyRules)
	}
	p.StartQueued(w)
}

// ruleMayBeDue reports whether applyRules may have something to do that the running snapshot is not already doing. The
// caller must hold the gate.
func (p *Persistence) ruleMayBeDue(now time.Time) bool {
	savingFile := p.saving != nil && !p.saving.diskless
	saveIsDue := !savingFile && !p.saveIsBackingOff(now) &&
		(p.dueSaveRule(p.engine.RecentChanges(), now) >= 0 || p.FileRevivesImport() || p.journalNeedsSnapshot(now))
	return saveIsDue || p.rewriteMayBeDue()
}

// applyRules is the request of forRules. It starts an automatic AOF rewrite or a BGSAVE, if one is still due.
func (p *Persistence) applyRules(w *keyspace.Worker) (done bool) {
	now := time.Now()
	if p.Incomplete() || p.maybeStartRewrite(w, now) || p.saveIsBackingOff(now) {
		return true
	}
	if i := p.dueSaveRule(p.dirty(), now); i >= 0 {
		p.log.Noticef("%d changes in %d seconds. Saving...", p.cfg.Save[i].Changes, p.cfg.Save[i].Seconds)
		p.StartSave(w)
	} else if p.FileRevivesImport() {
		p.log.Noticef("The import has ended, but the RDB file still records import-mode. Saving...")
		p.StartSave(w)
	} else if p.journalNeedsSnapshot(now) {
		p.saveForJournal(w)
	}
	return true
}

// FileRevivesImport reports whether import-mode has ended, but a restart would load it from the RDB file again. The
// file must then be replaced, even without save rules. The caller must hold the gate.
func (p *Persistence) FileRevivesImport() bool {
	if !p.savedImportMode.Load() || p.cfg.ImportMode || p.cfg.Appendonly || p.engine.InGroup() {
		return false
	}
	_, err := p.engine.FS.Stat(p.rdbPath()) // a file for replicas may be deleted
	return err == nil
}

// Saving returns the running snapshot for an RDB file or for replicas, or nil. The caller must hold the gate.
func (p *Persistence) Saving() *BackgroundSave { return p.saving }

// saveIsBackingOff reports whether the last BGSAVE failed too recently for the cron to start another.
func (p *Persistence) saveIsBackingOff(now time.Time) bool {
	return p.saveFailed && now.Unix()-p.lastSaveAttempt <= retryDelay
}

// dueSaveRule returns the index of the first save rule that requires a BGSAVE, or -1. dirty is the number of changes to
// the dataset since startup.
func (p *Persistence) dueSaveRule(dirty int64, now time.Time) int {
	changes, elapsed := max(0, dirty-p.savedDirty), now.Unix()-p.lastSave.Load()
	for i, rule := range p.cfg.Save {
		if changes >= int64(rule.Changes) && elapsed > int64(rule.Seconds) {
			return i
		}
	}
	return -1
}

// Incomplete reports whether the keyspace lacks some or all of the dataset, in which case it must not be saved. The
// caller must hold the gate.
func (p *Persistence) Incomplete() bool {
	return p.engine.Conditions.Any(engine.IsLoading | engine.DataDiscarded | engine.DataUnconfirmed)
}

// Quiescent reports whether the dataset is fully loaded, no script is suspended partway through its writes, and the
// server is not shutting down. The caller must hold the gate.
func (p *Persistence) Quiescent() bool {
	return !p.engine.Lifecycle.Exiting.Load() && !p.engine.Hooks.Scripts.IsRunning() && !p.engine.Loading()
}

// PersistenceEnabled reports whether save rules or the AOF are configured. The caller must hold the gate.
func (p *Persistence) PersistenceEnabled() bool { return len(p.cfg.Save) != 0 || p.cfg.Appendonly }

// saveStopsWrites reports whether writes must be refused because the last save has failed.
func (p *Persistence) saveStopsWrites() bool {
	return p.saveFailed && p.cfg.StopWritesOnBgsaveError && len(p.cfg.Save) != 0
}

// CannotWrite reports whether a replica is unable to persist its master's writes. A failed fsync of the AOF does not
// count, because the rewrite that follows includes those writes. The caller must hold the gate.
func (p *Persistence) CannotWrite() bool {
	return !p.engine.InGroup() && (p.saveStopsWrites() || p.AOF.writeError() != nil)
}

// diskErrorReply returns the MISCONF error reply for write commands while persistence is failing, or "". A Raft
// group keeps its writes in its own log, so a file that one node cannot write is no reason to refuse them.
func (p *Persistence) diskErrorReply() string {
	if p.engine.InGroup() {
		return ""
	}
	if !p.saveStopsWrites() {
		if err := p.AOF.diskError(); err != nil {
			return "MISCONF Errors writing to the AOF file: " + logfile.Strerror(err)
		}
		return ""
	}
	return "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. " +
		"Commands that may modify the data set are disabled, because this instance is configured to report errors " +
		"during writes if RDB snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs " +
		"for details about the RDB error."
}
