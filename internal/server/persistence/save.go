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
	"vermilion/internal/base/simtime"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/observe/rates"
	"vermilion/internal/persist/datadir"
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
	dirty    int64       // change count when the snapshot started
	imports  bool        // the server was in import-mode then
	canceled atomic.Bool // set by Cancel
	isBGSAVE bool        // INFO reports it as a BGSAVE
	diskless bool        // it goes to the sockets of replicas
	point    *savePoint  // nil unless it is to become the RDB file, or the base of the journal
	// forJournal is set if only the journal needs it; see saveForJournal.
	forJournal    bool
	isJournalBase bool // it leaves the RDB file alone
	hadJournal    bool // a journal took space when it began
	// walkers are the workers that traverse the keyspace; see walkers.go. If another worker is about to modify a key
	// that they have not reached, that worker encodes the key first.
	walkers []*keyspace.Worker
	Done    chan struct{}

	OnCancel func() // called on cancellation; may be nil
	// IsUrgent reports whether clients gain more from the end of the snapshot than from its CPU time. It may be nil.
	// Calls may be concurrent.
	IsUrgent func() bool
	// AwaitSync waits for the background sync of the output, if there is one. It is called after each write while
	// clients leave no core for that sync. It may be nil.
	AwaitSync func() error

	awaitCommit func() bool // see changelog.Log.CommitWaiter

	Copied atomic.Int64 // bytes that were encoded early because their keys were about to be modified (copy-on-write)

	rates        *rates.Meter  // client request rates
	pause        time.Duration // see slicePause
	maxUnwritten int           // the walkers do not sleep if the snapshot's backlog has more bytes than this
	helpers      helperGroup

	// Used only by the main walker.
	write      func([]byte) error
	err        error
	pace       pacer
	sliceStart time.Time // start of the current time slice; see throttle
}

// snapshotEncoder encodes a snapshot, either in RDB format or as commands.
type snapshotEncoder interface {
	Key(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry)
	BeginLarge(db int, f *types.Frozen)
	types.LongVisitor
	WriteDirect(write func([]byte) error, visit func()) error
	EndLarge()
	Drain(write func([]byte) error) error
	NewCompressor() (compress func() bool)
	End(write func([]byte) error) error
	// All encodes the whole dataset at once; w holds the gate exclusively.
	All(w *keyspace.Worker, write func([]byte) error, pace func()) error
	// SetVersion stores the format version in the complete file, after End.
	SetVersion(f rdb.WrittenFile) error
	Total() int64   // number of keys in the snapshot
	Written() int64 // number of keys encoded so far
	// QueuedBytes returns the approximate number of bytes that Drain would write.
	QueuedBytes() int
}

// save implements SAVE. It runs with the gate held exclusively.
func (p *Persistence) save(s *engine.Session, c *command.Ctx) {
	if p.savingOnRequest() {
		c.Error("ERR Background save already in progress")
		return
	}
	p.CancelSave()
	p.saves++
	if p.SaveNow(c.W) != nil {
		c.Writer.Error("ERR")
		return
	}
	c.OK()
}

// savingOnRequest reports whether a snapshot is running that Redis would run too. The caller must hold the gate.
func (p *Persistence) savingOnRequest() bool { return p.saving != nil && !p.saving.forJournal }

// bgsave implements BGSAVE [SCHEDULE|CANCEL]. It runs with the gate held exclusively.
func (p *Persistence) bgsave(s *engine.Session, c *command.Ctx) {
	schedule := len(c.Args) == 2 && c.Is(1, "schedule")
	switch {
	case len(c.Args) == 2 && c.Is(1, "cancel"):
		p.bgsaveCancel(c)
	case len(c.Args) > 1 && !schedule:
		c.Error(command.ErrSyntax)
	case p.savingOnRequest():
		c.Error("ERR Background save already in progress")
	case p.saving != nil && !s.InMulti():
		p.CancelSave()
		p.Enqueue(forSave, p.startScheduledSave)
		c.Status("Background saving started")
	case p.MustQueue() && !schedule && !s.InMulti():
		c.Error("ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to " +
			"schedule a BGSAVE whenever possible.")
	case p.MustQueue() || s.InMulti():
		p.Enqueue(forSave, p.startScheduledSave)
		c.Status("Background saving scheduled")
	default:
		p.StartSave(c.W)
		c.Status("Background saving started")
	}
}

// startScheduledSave is the request of forSave.
func (p *Persistence) startScheduledSave(w *keyspace.Worker) (done bool) {
	if p.Incomplete() || p.saveIsBackingOff(time.Now()) {
		return false
	}
	p.StartSave(w)
	return true
}

func (p *Persistence) bgsaveCancel(c *command.Ctx) {
	switch {
	case p.saving != nil && p.saving == p.running:
		// The condition excludes the save that FLUSHALL starts. That save is never p.running and cannot be canceled.
		p.log.Noticef("Background saving will be aborted due to user request")
		p.CancelSave()
		c.Status("Background saving cancelled")
	case p.Queued(forSave):
		p.log.Noticef("Scheduled background saving will be cancelled due to user request")
		p.withdraw(forSave)
		c.Status("Scheduled background saving cancelled")
	default:
		c.Error("ERR Background saving is currently not in progress or scheduled")
	}
}

// FileInfo returns the server metadata to store in an RDB file.
func (p *Persistence) FileInfo() rdb.Info {
	info := rdb.Info{Ctime: time.Now().Unix(), UsedMem: p.engine.UsedMemory() + p.space.ColdBytes()}
	p.engine.Hooks.Sections.Save(&info)
	if p.cfg.ImportMode {
		info.Aux = append(info.Aux, rdb.AuxField{Name: rdb.AuxImportMode, Value: "yes"})
	}
	if p.space.HasExpiryStreams() {
		info.Aux = append(info.Aux, rdb.AuxField{Name: rdb.AuxExpiryStreams, Value: "yes"})
	}
	if p.engine.Hooks.Compression.IsExported() {
		info.Aux = append(info.Aux, rdb.AuxField{Name: rdb.AuxCompression, Value: "yes"})
	}
	info.Server, info.Version = p.cfg.Identity()
	if at, ok := p.changes.Position(); ok {
		info.Repl = true
		info.ReplID = at.ID
		info.ReplOffset = at.Offset
		info.ReplDB = at.DB
		if p.engine.IsRedis812History(at.ID) {
			info.Aux = append(info.Aux, rdb.AuxField{Name: auxRedis812History, Value: at.ID})
		}
	}
	if lineage := p.changes.Lineage(); lineage.Known() && !p.engine.InGroup() {
		info.Aux = append(info.Aux, rdb.AuxField{Name: auxLineage, Value: lineage.String()})
	}
	return info
}

// SaveNow writes the dataset to the configured RDB file and logs any error. w must hold the gate exclusively.
func (p *Persistence) SaveNow(w *keyspace.Worker) error {
	w.Commit()
	if awaitCommit := p.changes.CommitWaiter(); !awaitCommit() {
		p.log.Warningf("Not saving the DB: %v", errUncommitted)
		return errUncommitted
	}
	hadJournal := p.journal.writer.Load() != nil || p.journalIsClosing()
	point, err := p.writeRDB(w)
	if p.freeJournal(err, hadJournal) {
		point, err = p.writeRDB(w)
	}
	if err != nil {
		p.log.Warningf("%v", err)
		return err
	}
	p.log.Noticef("DB saved on disk")
	p.recordSave(point, p.dirty(), p.cfg.ImportMode)
	return nil
}

// writeRDB is one attempt of SaveNow.
func (p *Persistence) writeRDB(w *keyspace.Worker) (*savePoint, error) {
	point := p.markSave(w)
	file, err := p.createRDB(p.cfg.Dir(), tempRDB(), p.cfg.RdbSaveIncrementalFsync)
	if err != nil {
		return nil, err
	}
	saver := snapshot.NewSaver(p.space, w, p.cfg, p.FileInfo(), snapshot.Options(p.cfg, p.cfg.RdbVersion))
	pace := pacer{enabled: p.cfg.RdbKeySaveDelay != 0}
	setting := func() int { return p.cfg.RdbKeySaveDelay }
	err = saver.All(w, file.Write, func() { pace.delay(setting, saver, func() bool { return false }) })
	if err == nil {
		err = file.Finish(saver)
	}
	if err == nil {
		p.renameMu.Lock() // a canceled snapshot may have begun to rename its own file
		err = p.installRDB(file, p.cfg.Dbfilename, point)
		p.renameMu.Unlock()
	}
	if err != nil {
		file.Remove()
	}
	return point, err
}

var errUncommitted = errors.New("the Raft group has not committed the dataset")

// recordSave records a successful save. changeCount is the dataset's change count (see dirty) when the save began,
// and imports is whether the server was in import-mode then.
func (p *Persistence) recordSave(point *savePoint, changeCount int64, imports bool) {
	p.finishPoint(point)
	p.savedImportMode.Store(imports)
	p.clearPreloadFile()
	p.savedDirty = changeCount
	p.lastSave.Store(time.Now().Unix())
	p.setSaveFailed(false)
}

// setSaveFailed records whether the last snapshot failed. The gate must be held exclusively.
func (p *Persistence) setSaveFailed(failed bool) {
	p.saveFailed = failed
	p.failures++
	if !failed {
		p.failures = 0
	}
	p.engine.Conditions.Set(engine.RDBFailed, failed)
}

func tempRDB() string { return fmt.Sprintf("temp-%d.rdb", os.Getpid()) }

// tempBackgroundRDB returns the temporary file name for BGSAVE. It differs from tempRDB because SAVE may run while a
// canceled background save is still cleaning up.
func tempBackgroundRDB() string { return fmt.Sprintf("temp-bg-%d.rdb", os.Getpid()) }

// StartSave starts BGSAVE. w must hold the gate exclusively, and no snapshot may be running.
func (p *Persistence) StartSave(w *keyspace.Worker) {
	p.withdraw(forSave)
	p.lastSaveAttempt = time.Now().Unix()
	p.startSave(w, false)
}

func (p *Persistence) startSave(w *keyspace.Worker, forJournal bool) {
	p.saves++
	point := p.markSave(w)
	b := p.BeginRDB(w, snapshot.Options(p.cfg, p.cfg.RdbVersion))
	p.saving, b.isBGSAVE = b, true
	b.point, b.forJournal, b.hadJournal = point, forJournal, point.writer != nil || p.journalIsClosing()
	// At startup, the data comes from the AOF, and SHUTDOWN NOSAVE must not return to the file that was passed over.
	b.isJournalBase = forJournal && !p.engine.Loading()
	p.log.Noticef("Background saving started by pid %d", os.Getpid())
	go p.runSave(b, p.cfg.Dir(), p.cfg.Dbfilename, p.cfg.RdbSaveIncrementalFsync)
}

// BeginRDB starts a point-in-time snapshot in RDB format. w must hold the gate exclusively, and it must be the caller's
// turn; see Enqueue. The caller must then call WriteSnapshot and EndSnapshot.
//
// extra holds auxiliary fields for this file alone. They precede those of the sections.
func (p *Persistence) BeginRDB(w *keyspace.Worker, o rdb.WriteOptions, extra ...rdb.AuxField) *BackgroundSave {
	info := p.FileInfo()
	info.Aux = append(extra, info.Aux...)
	return p.beginSnapshot(snapshot.NewSaver(p.space, w, p.cfg, info, o))
}

// BeginDiskless is like BeginRDB, for a snapshot that is sent to replicas. Clients see it as a BGSAVE.
func (p *Persistence) BeginDiskless(w *keyspace.Worker, o rdb.WriteOptions) *BackgroundSave {
	b := p.BeginRDB(w, o)
	b.isBGSAVE, b.diskless = true, true
	p.saving = b
	return b
}

// beginSnapshot is BeginRDB for any encoder.
func (p *Persistence) beginSnapshot(enc snapshotEncoder) *BackgroundSave {
	b := &BackgroundSave{
		snapshotEncoder: enc, cfg: p.cfg,
		Began: time.Now(), dirty: p.dirty(), imports: p.cfg.ImportMode, walkers: p.walkers, Done: make(chan struct{}),
		rates: &p.engine.Cron.Rates, pause: p.slicePause(), pace: pacer{enabled: p.cfg.RdbKeySaveDelay != 0},
		maxUnwritten: unwrittenLimit(p.engine.UsedMemory()), awaitCommit: p.changes.CommitWaiter(),
	}
	p.running = b
	p.Snapshots++
	p.space.Reach(simtime.SnapshotStart)
	began := time.Now()
	b.data = p.space.BeginSnapshot(b)
	p.StartPause = time.Since(began)
	return b
}

// HoldsUpWriters reports whether the snapshot is so far behind that writing clients have to wait for it.
func (b *BackgroundSave) HoldsUpWriters() bool { return b.data.HoldsUpWriters() }

// ReleaseWriters lets the snapshot use more memory instead of making writing clients wait.
func (b *BackgroundSave) ReleaseWriters() { b.data.ReleaseWriters() }

// Key implements keyspace.SnapshotSink.
func (b *BackgroundSave) Key(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry) {
	if b.IsCanceled() {
		return
	}
	if !b.isWalker(w) {
		b.Copied.Add(int64(snapshot.Bytes(a, e)))
	}
	b.snapshotEncoder.Key(w, db, a, e)
}

// Direct implements keyspace.SnapshotSink.
func (b *BackgroundSave) Direct(visit func()) bool {
	b.err = b.WriteDirect(b.writeUnlessCanceled, visit)
	return b.err == nil
}

func (b *BackgroundSave) writeUnlessCanceled(chunk []byte) error {
	if b.IsCanceled() {
		return ErrCanceled
	}
	return b.write(chunk)
}

// BetweenSteps implements keyspace.SnapshotSink. It writes the data encoded so far and throttles the keyspace
// traversal.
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
	b.walkers[0].Enter()
	defer b.walkers[0].Leave()
	return b.cfg.RdbKeySaveDelay
}

// A walker runs in time slices. After each slice it yields the CPU, or sleeps if clients keep the server busy.
const (
	timeSlice = 250 * time.Microsecond
	busyRate  = 10_000 // commands per second at which the server counts as busy
)

// unwrittenLimit returns BackgroundSave.maxUnwritten for a server that uses the given number of bytes. Unwritten data
// is most of the memory that a snapshot adds, so the limit is proportional to the size of the dataset.
func unwrittenLimit(usedMemory int64) int { return int(min(max(usedMemory/100, 512<<10), 16<<20)) }

// slicePause returns how long the traversal sleeps between time slices. The pause is longer if every core runs an event
// loop, because the traversal then has no spare core and competes with clients for CPU time.
func (p *Persistence) slicePause() time.Duration {
	if len(p.engine.Loops) >= runtime.NumCPU() {
		return 5 * timeSlice
	}
	return timeSlice * 3 / 2
}

// throttle ends the main walker's time slice if it is over.
func (b *BackgroundSave) throttle() {
	if time.Since(b.sliceStart) < timeSlice {
		return
	}
	b.adaptToLoad()
	b.rest()
	b.sliceStart = time.Now()
}

// rest yields or sleeps at the end of a walker's time slice. Commands that modify keys keep adding encoded data while
// the walker sleeps. The more data is waiting to be written, the shorter the sleep, so that the snapshot never has to
// catch up in one burst.
func (b *BackgroundSave) rest() {
	headroom := b.maxUnwritten - int(b.data.Backlog())
	urgent := b.data.HoldsUpWriters() || (b.IsUrgent != nil && b.IsUrgent())
	if headroom > 0 && !urgent && b.rates.Get(rates.Commands) >= busyRate {
		time.Sleep(b.pause * time.Duration(headroom) / time.Duration(b.maxUnwritten))
		cores.Throttle()
	} else {
		cores.Yield()
	}
}

// WriteSnapshot traverses the dataset and calls writeFn with the encoded bytes, on the calling goroutine. It always
// ends the keyspace snapshot.
func (p *Persistence) WriteSnapshot(b *BackgroundSave, writeFn func([]byte) error) error {
	b.write = func(chunk []byte) (err error) {
		if len(chunk) != 0 {
			err = writeFn(chunk)
		}
		if err == nil && b.helpers.allBusy && b.AwaitSync != nil {
			err = b.AwaitSync()
		}
		b.throttle()
		return err
	}
	if !b.awaitCommit() { // no file or replica may get changes that a Raft group then discards
		b.Cancel()
	}
	b.prepareHelpers(p.cfg.AutoIoThreads, p.engine.Poll.Loops())
	b.data.Walk(b.walkers[0])
	b.helpers.stop()
	if b.err != nil {
		b.Cancel()
	}
	b.data.End(b.walkers[0])
	if b.err != nil {
		return b.err
	}
	return b.End(b.write)
}

// pacer slows a snapshot down according to rdb-key-save-delay.
type pacer struct {
	enabled bool  // rdb-key-save-delay was nonzero at the previous call, or at the start of the snapshot
	keys    int64 // number of keys written as of the last sleep
}

// delay sleeps in proportion to the number of keys that enc has written since the last sleep. readSetting returns the
// current value n of rdb-key-save-delay. A positive n means n microseconds per key, and a negative n means one
// microsecond per -n keys. The sleep ends early if the setting becomes 0 or isCanceled returns true.
func (p *pacer) delay(readSetting func() int, enc snapshotEncoder, isCanceled func() bool) {
	setting := readSetting()
	if setting == 0 {
		p.enabled = false
		return
	}
	keys := enc.Written()
	if !p.enabled {
		p.enabled, p.keys = true, keys
	}
	us := (keys - p.keys) * int64(setting)
	if setting < 0 {
		us = (keys - p.keys) / -int64(setting)
	}
	if us > 0 {
		p.keys = keys
	}
	for ; us > 0 && !isCanceled() && readSetting() != 0; us -= 10000 {
		time.Sleep(time.Duration(min(us, 10000)) * time.Microsecond)
	}
}

// saveTo writes a snapshot to a temporary file in dir, and calls install to give the complete file its final
// name. It always ends the keyspace snapshot.
func (p *Persistence) saveTo(b *BackgroundSave, dir string, incrementalSync bool, install func(*File) error) error {
	file, err := p.createUnlessCanceled(b, dir, incrementalSync)
	if err != nil {
		b.Cancel()
		_ = p.WriteSnapshot(b, nil)
		return err
	}
	b.AwaitSync = file.awaitSync
	if err = p.WriteSnapshot(b, file.Write); err == nil {
		if err = file.Finish(b); err == nil {
			err = install(file)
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
	if b.point.writer != nil {
		// The sooner the record knows the new part, the better. tickDir repeats this, and reports a failure.
		go crash.Guarded(func() { _ = b.point.dir.Watch(datadir.Status{LastPart: b.point.firstPart}) })()
	}
	err := p.saveTo(b, dir, incrementalSync, func(file *File) error { return p.installUnlessCanceled(b, file, name) })
	p.EndSnapshot(b, func(w *keyspace.Worker) { p.finishSave(w, b, err, filepath.Join(dir, name)) })
}

// finishSave records the result of BGSAVE. w holds the gate exclusively.
func (p *Persistence) finishSave(w *keyspace.Worker, b *BackgroundSave, err error, path string) {
	// If the snapshot was canceled after installing its file, a later save may already have replaced that file. Report
	// a failure, so that replicas are not sent the later file in place of this snapshot.
	if err == nil && b.IsCanceled() {
		err = ErrCanceled
	}
	switch {
	case err == nil && b.forJournal: // the save rules go on as if it had not happened
		p.finishPoint(b.point)
		p.log.Noticef("The snapshot for the journal is complete")
	case err == nil:
		p.recordSave(b.point, b.dirty, b.imports)
		p.log.Noticef("DB saved on disk")
		p.log.Noticef("Background saving terminated with success")
	case errors.Is(err, ErrCanceled):
		// The message is Redis's. Redis cancels a save by sending signal 10 (SIGUSR1) to its child process.
		p.log.Warningf("Background saving terminated by signal %d", 10)
	case b.forJournal:
		p.log.Warningf("%v", err)
		p.postponeJournal(err)
	case p.freeJournal(err, b.hadJournal):
		p.log.Warningf("%v. Trying again without the journal.", err)
		p.Enqueue(forSave, p.startScheduledSave)
	default:
		p.setSaveFailed(true)
		p.log.Warningf("%v", err)
		p.log.Warningf("Background saving error")
	}
	if !b.forJournal {
		p.OnSaved(w, err, path)
	}
}
