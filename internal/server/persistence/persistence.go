package persistence

import (
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft"
	"vermilion/internal/server/propagate"
	"vermilion/internal/server/scripting"
)

// Persistence is what the server knows of its files. Fields are read inside the gate and written with the gate closed.
type Persistence struct {
	*engine.Engine
	scripts *scripting.Scripting
	indexes *ft.Search

	lastSave   atomic.Int64    // Unix s
	savedDirty int64           // what dirty was then
	failed     bool            // the last BGSAVE
	lastTry    int64           // Unix s of the last BGSAVE's start
	LastSecs   int64           // that it took; -1: there was none
	saves      int64           // SAVE and BGSAVE, however they ended
	LastCopied int64           // of the last BGSAVE, see BackgroundSave
	scheduled  bool            // BGSAVE shall start when the running snapshot has ended
	Saving     *BackgroundSave // what becomes an RDB file or goes to replicas; nil: nothing does
	AOF        appendOnly
	backup     backup
	backupFeed propagate.Follower // has its log get what changes
	failures   int64              // snapshots that have failed since the last one that succeeded
	running    *BackgroundSave    // reads all data, whatever for; nil: none does
	Snapshots  int64              // begun since the statistics were reset
	StoppedFor time.Duration      // how long all clients had to wait while the latest one began

	Loaded   snapshot.Loaded
	Load     atomic.Pointer[Loading] // nil: all data is there
	Starting sync.Mutex              // held by LoadData

	naming  sync.Mutex             // held while a snapshot's file is created or gets its name, which may take long
	Known   FileVersion            // of the RDB file; changes under naming, or with the gate closed and no snapshot
	unread  bool                   // preload-file has had the server pass over the RDB file; changes as Known
	tempDir atomic.Pointer[string] // where the last temporary file was created; nil: there was none
	// What the parts above add.
	OnLogged []func()                                         // called when more of the log may be on disk, or it ended
	OnSaved  func(w *keyspace.Worker, err error, path string) // called when BGSAVE has ended; the gate is closed by w
	Place    func() (p Place, ok bool)                        // a replica's place in its master's stream; gate closed
	Resume   func(at Place)                                   // called when a replica has loaded a file with that place

	Walker  *keyspace.Worker   // of the snapshot
	flusher *keyspace.Worker   // of the goroutine that writes the file of FLUSHALL
	Loaders []*keyspace.Worker // of a load
	Asked   atomic.Int32       // a signal that asks for a shutdown; see ScheduleShutdown

	preloadFile   string        // as of the start; the configuration forgets it, see ownsData
	backupRemoved chan struct{} // closed when the files of the last backup are gone; nil: none was removed
	backlog       backlog       // the cron's
}

// New makes the part for an engine, and binds its commands.
func New(e *engine.Engine, scripts *scripting.Scripting, indexes *ft.Search) *Persistence {
	p := &Persistence{
		Engine: e, scripts: scripts, indexes: indexes, backupFeed: propagate.Follower{Wants: propagate.ForFile},
	}
	p.initPersistence()
	p.watchLogConfig()
	for _, l := range e.Loops {
		l.Ctx.FlushAll = func(w *keyspace.Worker, lazy bool) { p.flushAll(l, w, lazy) }
	}
	e.Parts.Turns = append(e.Parts.Turns, p.flushLog)
	e.Parts.Periodic = append(e.Parts.Periodic, p.saveByRule, p.tickLog, p.tickBackup)
	e.Parts.Resets = append(e.Parts.Resets, p.resetPersistenceStats)
	e.Parts.Unsafe = p.RefuseUnsafe
	e.Parts.ClockSet = append(e.Parts.ClockSet, func(by time.Duration) {
		sec := int64(by.Seconds())
		engine.ShiftAtomic(&p.lastSave, sec)
		engine.Shift(&p.lastTry, sec)
	})
	e.Bind(p.saveHandlers(), p.rewriteHandlers(), p.backupHandlers())
	return p
}

// retryDelay is how many seconds after a BGSAVE that failed a save rule may start the next.
const retryDelay = 5

func (p *Persistence) initPersistence() {
	p.lastSave.Store(p.Started.Unix())
	p.LastSecs = -1
	p.AOF.init()
	p.Walker, p.flusher = p.Space.NewWorker(), p.Space.NewWorker()
	if !p.Cfg.Sentinel { // which has none
		p.SetLoading(&Loading{LoadState: engine.LoadState{Began: p.Started}, Functions: p.scripts.Lua.Libraries})
	}
	p.Payloads.Damaged = func(err error) { p.Log.Verbosef("%s", DamageLine(err)) }
	for range len(p.Loops) + 1 {
		p.Loaders = append(p.Loaders, p.Space.NewWorker())
	}
}

func (p *Persistence) resetPersistenceStats() {
	p.saves, p.Snapshots, p.StoppedFor = 0, 0, 0
	p.AOF.rewrites, p.AOF.failures = 0, 0
	if p.AOF.Log != nil {
		p.AOF.Log.ResetDelayedSyncs()
	}
}

// dirty counts the changes of the data since the start; the gate must be closed.
func (p *Persistence) dirty() (n int64) {
	for _, l := range p.Loops {
		n += l.Worker.Dirty
	}
	return n
}

// saveByRule starts BGSAVE if a save rule (save) or BGSAVE SCHEDULE asks for it. Called by the cron outside the gate.
func (p *Persistence) saveByRule(w *keyspace.Worker, now time.Time) {
	if p.Loading() {
		return
	}
	w.CloseGate()
	defer w.OpenAndLeave()
	if p.SnapshotRunning() || p.Conditions.Any(engine.IsHollow) || !p.Settled() {
		return
	}
	w.Now = p.Space.Now().UnixMilli()
	changes, passed := p.dirty()-p.savedDirty, now.Unix()-p.lastSave.Load()
	wait := p.failed && now.Unix()-p.lastTry <= retryDelay
	if p.backup.phase == backupPending && p.backup.log != nil {
		p.beginBackup(w)
		return
	}
	if p.rewriteByRule(w, now) {
		return
	}
	for _, rule := range p.Cfg.Save {
		if changes >= int64(rule.Changes) && passed > int64(rule.Seconds) && !wait {
			p.Log.Noticef("%d changes in %d seconds. Saving...", rule.Changes, rule.Seconds)
			p.StartSave(w)
			return
		}
	}
	if p.scheduled && !wait {
		p.StartSave(w)
	}
}

// Incomplete says that the keyspace has only a part of the data, or nothing of it: nothing may be saved. Inside the
// gate.
func (p *Persistence) Incomplete() bool { return p.Conditions.Any(engine.IsLoading | engine.IsHollow) }

// Settled says that the data is complete, that no script has been left in the middle of changing it, and that the
// server is not ending; the gate must be closed.
func (p *Persistence) Settled() bool {
	return !p.Exiting.Load() && p.scripts.Running == nil && !p.Loading()
}

// RefuseUnsafe is the error for a change of data while the disk does not take it, or "".
func (p *Persistence) RefuseUnsafe() string {
	if !p.failed || !p.Cfg.StopWritesOnBgsaveError || len(p.Cfg.Save) == 0 {
		return p.refuseUnlogged()
	}
	return "MISCONF Redis is configured to save RDB snapshots, but it's currently unable to persist to disk. Commands that " +
		"may modify the data set are disabled, because this instance is configured to report errors during writes if RDB " +
		"snapshotting fails (stop-writes-on-bgsave-error option). Please check the Redis logs for details about the RDB error."
}
