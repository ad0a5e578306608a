package persistence

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"sync/atomic"
	"time"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/crash"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/server/engine"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

func (p *Persistence) saveHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"bgsave":   p.bgsave,
		"lastsave": func(s *engine.Session, c *command.Ctx) { c.Int(p.lastSave.Load()) },
		"save":     p.save,
	}
}

// BackgroundSave is a snapshot that is written while the server keeps serving clients, for example for BGSAVE or an AOF
// base.
type BackgroundSave struct {
	snapshotEncoder
	data     *keyspace.Snapshot
	cfg      *config.Config
	Began    time.Time
	dirty    int64            // change count when the snapshot started
	canceled atomic.Bool      // set by Cancel
	walk     *keyspace.Worker // the worker that walks the keys not modified during the snapshot
	Done     chan struct{}

	OnCancel func() // called on cancellation; may be nil

	Copied atomic.Int64 // bytes of keys that were encoded early because they were about to be modified (copy-on-write)

	// Used only by the walking goroutine.
	write      func([]byte) error
	err        error
	pace       pacer
	rates      *engine.Rates // client request rates
	sliceStart time.Time     // start of the current time slice; see throttle
	pause      time.Duration
}

// snapshotEncoder encodes a snapshot, either in RDB format or as commands.
type snapshotEncoder interface {
	Key(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry)
	BeginLarge(db int, f *types.Frozen)
	types.Visitor
	EndLarge()
	Drain(write func([]byte) error) error
	End(write func([]byte) error) error
	// All encodes the whole dataset at once; w holds the gate exclusively.
	All(w *keyspace.Worker, write func([]byte) error, pace func()) error
	// SetVersion stores the format version in the complete file, after End.
	SetVersion(f rdb.WrittenFile) error
	Total() int64   // number of keys in the snapshot
	Written() int64 // number of keys encoded so far
	// Waiting returns the approximate number of bytes that Drain would write.
	Waiting() int
}

// save implements SAVE. It runs with the gate held exclusively.
func (p *Persistence) save(s *engine.Session, c *command.Ctx) {
	if p.Saving != nil {
		c.Error("ERR Background save already in progress")
		return
	}
	p.saves++
	if p.SaveNow(c.W) != nil {
		c.Writer.Error("ERR")
		return
	}
	c.OK()
}

// bgsave implements BGSAVE [SCHEDULE|CANCEL]. It runs with the gate held exclusively.
func (p *Persistence) bgsave(s *engine.Session, c *command.Ctx) {
	schedule := len(c.Args) == 2 && c.Is(1, "schedule")
	switch {
	case len(c.Args) == 2 && c.Is(1, "cancel"):
		p.bgsaveCancel(c)
	case len(c.Args) > 1 && !schedule:
		c.Error(command.ErrSyntax)
	case p.Saving != nil:
		c.Error("ERR Background save already in progress")
	case p.SnapshotRunning() && !schedule && !s.InMulti():
		c.Error("ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to " +
			"schedule a BGSAVE whenever possible.")
	case p.SnapshotRunning() || s.InMulti():
		p.scheduled = true
		c.Status("Background saving scheduled")
	default:
		p.StartSave(c.W)
		c.Status("Background saving started")
	}
}

func (p *Persistence) bgsaveCancel(c *command.Ctx) {
	switch {
	case p.Saving != nil && p.Saving == p.running: // excludes the save that follows FLUSHALL
		p.Log.Noticef("Background saving will be aborted due to user request")
		p.CancelSave()
		c.Status("Background saving cancelled")
	case p.scheduled:
		p.Log.Noticef("Scheduled background saving will be cancelled due to user request")
		p.scheduled = false
		c.Status("Scheduled background saving cancelled")
	default:
		c.Error("ERR Background saving is currently not in progress or scheduled")
	}
}

// FileInfo returns the server metadata to store in an RDB file.
func (p *Persistence) FileInfo() rdb.Info {
	info := rdb.Info{Ctime: time.Now().Unix(), UsedMem: p.UsedMemory(), Functions: p.scripts.LibraryCodes(),
		Indexes: p.indexes.Definitions(), Links: p.indexes.SaveContents()}
	info.Server, info.Version = p.Cfg.Identity()
	if p.IsReplica() {
		var at ReplPosition
		at, info.Repl = p.ReplicaPosition()
		if info.Repl {
			info.ReplID, info.ReplOffset, info.ReplDB = at.ID, at.Offset, at.DB
		}
	} else if p.Changes.Replicating {
		st := p.Changes.Stream.State()
		info.Repl, info.ReplDB, info.ReplID, info.ReplOffset = true, max(p.Changes.Replicas.DB, 0), st.ID, st.Offset
	}
	return info
}

// SaveNow writes the dataset to the configured RDB file and logs any error. w must hold the gate exclusively.
func (p *Persistence) SaveNow(w *keyspace.Worker) error {
	file, err := p.CreateRDB(p.Cfg.Dir(), tempRDB(), p.Cfg.RdbSaveIncrementalFsync)
	if err == nil {
		saver := snapshot.NewSaver(p.Space, w, p.Cfg, p.FileInfo(), snapshot.Options(p.Cfg, p.Cfg.RdbVersion))
		pace := pacer{on: p.Cfg.RdbKeySaveDelay != 0}
		setting := func() int { return p.Cfg.RdbKeySaveDelay }
		err = saver.All(w, file.Write, func() { pace.delay(setting, saver, func() bool { return false }) })
		if err == nil {
			err = file.Finish(saver)
		}
		if err == nil {
			err = p.InstallRDB(file, p.Cfg.Dbfilename)
		}
		if err != nil {
			file.Remove()
		}
	}
	if err != nil {
		p.Log.Warningf("%v", err)
		return err
	}
	p.Log.Noticef("DB saved on disk")
	p.recordSave(p.dirty(), time.Now())
	return nil
}

// recordSave records a successful save that covers the first dirty changes.
func (p *Persistence) recordSave(dirty int64, at time.Time) {
	p.clearPreloadFile()
	p.savedDirty = dirty
	p.lastSave.Store(at.Unix())
	p.setSaveFailed(false)
}

// setSaveFailed records whether the last snapshot failed. The gate must be held exclusively.
func (p *Persistence) setSaveFailed(failed bool) {
	p.failed = failed
	p.failures++
	if !failed {
		p.failures = 0
	}
	p.Conditions.Set(engine.RDBFailed, failed)
}

func tempRDB() string { return fmt.Sprintf("temp-%d.rdb", os.Getpid()) }

// tempBackgroundRDB returns the temporary file name for BGSAVE. It differs from tempRDB because SAVE may run while a
// canceled background save is still cleaning up.
func tempBackgroundRDB() string { return fmt.Sprintf("temp-bg-%d.rdb", os.Getpid()) }

// StartSave starts BGSAVE. w must hold the gate exclusively, and no snapshot may be running.
func (p *Persistence) StartSave(w *keyspace.Worker) {
	p.scheduled = false
	p.lastTry = time.Now().Unix()
	p.saves++
	b := p.BeginSnapshot(snapshot.NewSaver(p.Space, w, p.Cfg, p.FileInfo(), snapshot.Options(p.Cfg, p.Cfg.RdbVersion)))
	p.Saving = b
	p.Log.Noticef("Background saving started by pid %d", os.Getpid())
	go p.runSave(b, p.Cfg.Dir(), p.Cfg.Dbfilename, p.Cfg.RdbSaveIncrementalFsync)
}

// BeginSnapshot starts a point-in-time snapshot of the dataset. The gate must be held exclusively, and the caller must
// call WriteSnapshot afterward.
func (p *Persistence) BeginSnapshot(into snapshotEncoder) *BackgroundSave {
	b := &BackgroundSave{
		snapshotEncoder: into, cfg: p.Cfg,
		Began: time.Now(), dirty: p.dirty(), walk: p.Walker, Done: make(chan struct{}),
		rates: &p.Cron.Rates, pause: p.slicePause(), pace: pacer{on: p.Cfg.RdbKeySaveDelay != 0},
	}
	p.running = b
	p.Snapshots++
	began := time.Now()
	b.data = p.Space.BeginSnapshot(b)
	p.StartPause = time.Since(began)
	return b
}

// Key implements keyspace.SnapshotSink.
func (b *BackgroundSave) Key(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry) {
	if b.IsCanceled() {
		return
	}
	if w != b.walk {
		b.Copied.Add(int64(snapshot.Bytes(a, e)))
	}
	b.snapshotEncoder.Key(w, db, a, e)
}

// BetweenSteps implements keyspace.SnapshotSink. It writes the encoded data so far and throttles the walk.
func (b *BackgroundSave) BetweenSteps() bool {
	if b.IsCanceled() {
		b.err = ErrCanceled
		return false
	}
	if b.err = b.Drain(b.write); b.err != nil {
		return false
	}
	b.pace.delay(b.keyDelay, b, b.IsCanceled)
	b.throttle()
	return true
}

// keyDelay returns the current value of rdb-key-save-delay.
func (b *BackgroundSave) keyDelay() int {
	b.walk.Enter()
	defer b.walk.Leave()
	return b.cfg.RdbKeySaveDelay
}

// The walk runs in time slices of timeSlice. After each slice it yields the CPU, or sleeps if clients keep the server
// busy.
const (
	timeSlice = 250 * time.Microsecond
	busyRate  = 10_000 // commands per second at which the server counts as busy

	maxUnwritten = 16 << 20 // bytes of encoded but unwritten data at which the walk stops sleeping
)

// slicePause returns how long the walk sleeps between time slices. The pause is longer if every core runs an event
// loop, because all CPU time of the walk is then taken from clients.
func (p *Persistence) slicePause() time.Duration {
	if len(p.Loops) >= runtime.NumCPU() {
		return 5 * timeSlice
	}
	return timeSlice * 3 / 2
}

// throttle yields or sleeps at the end of a time slice. The sleep shrinks as unwritten data accumulates, so that the
// walk never has to catch up in one burst.
func (b *BackgroundSave) throttle() {
	if time.Since(b.sliceStart) < timeSlice {
		return
	}
	if headroom := maxUnwritten - b.Waiting(); headroom > 0 && b.rates.Get(engine.RateCommands) >= busyRate {
		time.Sleep(b.pause * time.Duration(headroom) / maxUnwritten)
		cores.Throttle()
	} else {
		cores.Yield()
	}
	b.sliceStart = time.Now()
}

// WriteSnapshot walks the dataset and passes the encoded bytes to write. It always ends the keyspace snapshot.
func (p *Persistence) WriteSnapshot(b *BackgroundSave, write func([]byte) error) error {
	b.write = func(chunk []byte) error {
		err := write(chunk)
		b.throttle()
		return err
	}
	b.data.Walk(p.Walker)
	if b.err != nil {
		b.Cancel()
	}
	b.data.End(p.Walker)
	if b.err != nil {
		return b.err
	}
	return b.End(b.write)
}

// EndSnapshot allows the next snapshot to start. It is called after WriteSnapshot. BGSAVE and rewrites call MarkEnded
// instead, in the critical section that records their result.
func (p *Persistence) EndSnapshot(b *BackgroundSave) {
	p.Walker.Exclusively(func() { p.MarkEnded(b) })
	close(b.Done)
}

// pacer slows a snapshot down according to rdb-key-save-delay.
type pacer struct {
	on   bool  // the delay was already set at the previous call or at the start
	keys int64 // number of keys written as of the last sleep
}

// delay sleeps for the keys written to into since the last sleep. now returns the current setting n: a positive n means
// n microseconds per key, and a negative n means one microsecond per -n keys. The sleep ends early if the setting
// becomes 0 or stop returns true.
func (p *pacer) delay(now func() int, into snapshotEncoder, stop func() bool) {
	setting := now()
	if setting == 0 {
		p.on = false
		return
	}
	keys := into.Written()
	if !p.on {
		p.on, p.keys = true, keys
	}
	us := (keys - p.keys) * int64(setting)
	if setting < 0 {
		us = (keys - p.keys) / -int64(setting)
	}
	if us > 0 {
		p.keys = keys
	}
	for ; us > 0 && !stop() && now() != 0; us -= 10000 {
		time.Sleep(time.Duration(min(us, 10000)) * time.Microsecond)
	}
}

// WriteRDB writes a snapshot to a temporary file in dir and calls name to rename the complete file. It always ends the
// keyspace snapshot.
func (p *Persistence) WriteRDB(b *BackgroundSave, dir string, incrementalSync bool, name func(*File) error) error {
	file, err := p.createUnlessCanceled(b, dir, incrementalSync)
	if err != nil {
		b.Cancel()
		_ = p.WriteSnapshot(b, nil)
		return err
	}
	if err = p.WriteSnapshot(b, file.Write); err == nil {
		if err = file.Finish(b); err == nil {
			err = name(file)
		}
	}
	if err != nil {
		file.Remove()
	}
	return err
}

// runSave writes the file for BGSAVE. It runs on its own goroutine.
func (p *Persistence) runSave(b *BackgroundSave, dir, name string, incrementalSync bool) {
	defer crash.Guard()
	err := p.WriteRDB(b, dir, incrementalSync, func(file *File) error { return p.installUnlessCanceled(b, file, name) })
	p.Walker.CloseGate()
	// A newer file may have replaced this one, and must not be sent to a replica in its place.
	if err == nil && b.IsCanceled() {
		err = ErrCanceled
	}
	p.MarkEnded(b)
	p.LastSaveSecs, p.LastCopied = int64(time.Since(b.Began)/time.Second), b.Copied.Load()
	switch {
	case err == nil:
		p.recordSave(b.dirty, time.Now())
		p.Log.Noticef("DB saved on disk")
		p.Log.Noticef("Background saving terminated with success")
	case errors.Is(err, ErrCanceled):
		// 10 is SIGUSR1, with which Redis kills its child process.
		p.Log.Warningf("Background saving terminated by signal %d", 10)
	default:
		p.setSaveFailed(true)
		p.Log.Warningf("%v", err)
		p.Log.Warningf("Background saving error")
	}
	p.OnSaved(p.Walker, err, filepath.Join(dir, name))
	p.Walker.OpenAndLeave()
	close(b.Done)
}
