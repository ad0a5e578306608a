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

// BackgroundSave is a snapshot that is being written while the server works: BGSAVE, or the base of an AOF.
type BackgroundSave struct {
	snapshotWriter
	data  *keyspace.Snapshot
	cfg   *config.Config
	Began time.Time
	dirty int64            // changes of the data when it began
	cut   atomic.Bool      // it shall end early
	walk  *keyspace.Worker // meets the keys that do not change meanwhile
	Done  chan struct{}

	OnCut func() // called when it is cut short; may be nil

	Copied atomic.Int64 // bytes of keys that were handed over because they were about to change

	// The walker's.
	write   func([]byte) error
	err     error
	pace    pacer
	clients *engine.Rates // what they ask for
	slice   time.Time     // since when it works; see giveWay
	rest    time.Duration
}

// snapshotWriter is what a snapshot becomes: an RDB stream (snapshot.Saver) or commands (snapshot.Script).
type snapshotWriter interface {
	Key(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry)
	Big(db int, f *types.Frozen)
	types.Visitor
	BigDone()
	Drain(write func([]byte) error) error
	End(write func([]byte) error) error
	All(w *keyspace.Worker, write func([]byte) error, pace func()) error // everything at once; w has closed the gate
	SetVersion(f rdb.WrittenFile) error                                  // after End, in the file that has all of it
	Total() int64                                                        // keys
	Written() int64                                                      // keys so far
	Waiting() int                                                        // bytes that Drain would write, about
}

// save is SAVE; it runs with the gate closed.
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

// bgsave is BGSAVE [SCHEDULE|CANCEL]; it runs with the gate closed.
func (p *Persistence) bgsave(s *engine.Session, c *command.Ctx) {
	schedule := len(c.Args) == 2 && c.Is(1, "schedule")
	switch {
	case len(c.Args) == 2 && c.Is(1, "cancel"):
		p.cancelSave(c)
	case len(c.Args) > 1 && !schedule:
		c.Error(command.ErrSyntax)
	case p.Saving != nil:
		c.Error("ERR Background save already in progress")
	case p.SnapshotRunning() && !schedule && s.Multi == nil:
		c.Error("ERR Another child process is active (AOF?): can't BGSAVE right now. Use BGSAVE SCHEDULE in order to schedule " +
			"a BGSAVE whenever possible.")
	case p.SnapshotRunning() || s.Multi != nil:
		p.scheduled = true
		c.Status("Background saving scheduled")
	default:
		p.StartSave(c.W)
		c.Status("Background saving started")
	}
}

func (p *Persistence) cancelSave(c *command.Ctx) {
	switch {
	case p.Saving != nil && p.Saving == p.running: // and not the file of FLUSHALL
		p.Log.Noticef("Background saving will be aborted due to user request")
		p.CutSnapshot()
		c.Status("Background saving cancelled")
	case p.scheduled:
		p.Log.Noticef("Scheduled background saving will be cancelled due to user request")
		p.scheduled = false
		c.Status("Scheduled background saving cancelled")
	default:
		c.Error("ERR Background saving is currently not in progress or scheduled")
	}
}

// FileInfo is what a file says of the server that writes it.
func (p *Persistence) FileInfo() rdb.Info {
	info := rdb.Info{Ctime: time.Now().Unix(), UsedMem: p.UsedMemory(), Functions: p.scripts.LibraryCodes(),
		Indexes: p.indexes.Definitions(), Links: p.indexes.Links()}
	info.Server, info.Version = p.Cfg.Identity()
	if p.IsReplica() {
		var at Place
		at, info.Repl = p.Place()
		if info.Repl {
			info.ReplID, info.ReplOffset, info.ReplDB = at.ID, at.Offset, at.DB
		}
	} else if p.Changes.On {
		st := p.Changes.Stream.State()
		info.Repl, info.ReplDB, info.ReplID, info.ReplOffset = true, max(p.Changes.Replicas.DB, 0), st.ID, st.Offset
	}
	return info
}

// SaveNow writes the data into the configured file while the gate is closed by w. What goes wrong is logged.
func (p *Persistence) SaveNow(w *keyspace.Worker) error {
	file, err := p.CreateRDB(p.Cfg.Dir(), tempRDB(), p.Cfg.RdbSaveIncrementalFsync)
	if err == nil {
		saver := snapshot.NewSaver(p.Space, w, p.Cfg, p.FileInfo(), snapshot.Options(p.Cfg, p.Cfg.RdbVersion))
		pace := pacer{on: p.Cfg.RdbKeySaveDelay != 0}
		setting := func() int { return p.Cfg.RdbKeySaveDelay }
		err = saver.All(w, file.Write, func() { pace.delay(setting, saver, func() bool { return false }) })
		if err == nil {
			err = file.End(saver)
		}
		if err == nil {
			err = p.NameRDB(file, p.Cfg.Dbfilename)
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
	p.saved(p.dirty(), time.Now())
	return nil
}

// saved notes that a file has all changes of the data up to a count.
func (p *Persistence) saved(dirty int64, at time.Time) {
	p.ownsData()
	p.savedDirty = dirty
	p.lastSave.Store(at.Unix())
	p.noteFailure(false)
}

// noteFailure notes whether the last snapshot has failed; the gate must be closed.
func (p *Persistence) noteFailure(failed bool) {
	p.failed = failed
	p.failures++
	if !failed {
		p.failures = 0
	}
	p.Conditions.Set(engine.IsUnsaved, failed)
}

func tempRDB() string { return fmt.Sprintf("temp-%d.rdb", os.Getpid()) }

// tempBackgroundRDB is not tempRDB: SAVE may come while a background save that was cut short still cleans up.
func tempBackgroundRDB() string { return fmt.Sprintf("temp-bg-%d.rdb", os.Getpid()) }

// StartSave begins BGSAVE; the gate must be closed by w and no snapshot be running.
func (p *Persistence) StartSave(w *keyspace.Worker) {
	p.scheduled = false
	p.lastTry = time.Now().Unix()
	p.saves++
	b := p.BeginSnapshot(snapshot.NewSaver(p.Space, w, p.Cfg, p.FileInfo(), snapshot.Options(p.Cfg, p.Cfg.RdbVersion)))
	p.Saving = b
	p.Log.Noticef("Background saving started by pid %d", os.Getpid())
	go p.runSave(b, p.Cfg.Dir(), p.Cfg.Dbfilename, p.Cfg.RdbSaveIncrementalFsync)
}

// BeginSnapshot starts a snapshot of the data as it is now; the gate must be closed. WriteSnapshot must follow.
func (p *Persistence) BeginSnapshot(into snapshotWriter) *BackgroundSave {
	b := &BackgroundSave{
		snapshotWriter: into, cfg: p.Cfg,
		Began: time.Now(), dirty: p.dirty(), walk: p.Walker, Done: make(chan struct{}), clients: &p.Cron.Rates, rest: p.sliceRest(),
		pace: pacer{on: p.Cfg.RdbKeySaveDelay != 0},
	}
	p.running = b
	p.Snapshots++
	began := time.Now()
	b.data = p.Space.BeginSnapshot(b)
	p.StoppedFor = time.Since(began)
	return b
}

// Key implements keyspace.SnapshotSink.
func (b *BackgroundSave) Key(w *keyspace.Worker, db int, a *arena.Arena, e entry.Entry) {
	if b.IsCut() {
		return
	}
	if w != b.walk {
		b.Copied.Add(int64(snapshot.Bytes(a, e)))
	}
	b.snapshotWriter.Key(w, db, a, e)
}

// Pace implements keyspace.SnapshotSink: it writes what has come together to the file.
func (b *BackgroundSave) Pace() bool {
	if b.IsCut() {
		b.err = ErrCutShort
		return false
	}
	if b.err = b.Drain(b.write); b.err != nil {
		return false
	}
	b.pace.delay(b.keyDelay, b, b.IsCut)
	b.giveWay()
	return true
}

// keyDelay is rdb-key-save-delay as it is now.
func (b *BackgroundSave) keyDelay() int {
	b.walk.Enter()
	defer b.walk.Leave()
	return b.cfg.RdbKeySaveDelay
}

// The walk works for sliceWork at a time. Then it lets others have its core (keyspace.Yield), or it rests while clients
// keep the server busy.
const (
	sliceWork = 250 * time.Microsecond
	busy      = 10_000 // commands per second

	maxWaiting = 16 << 20 // bytes that were handed over and are not written yet
)

// sliceRest is how long it rests. Where every core has an event loop, all that the walk takes is taken from clients.
func (p *Persistence) sliceRest() time.Duration {
	if len(p.Loops) >= runtime.NumCPU() {
		return 5 * sliceWork
	}
	return sliceWork * 3 / 2
}

// giveWay rests if it is time to: the shorter, the more waits to be written, so that the walk never has to catch up in
// one go.
func (b *BackgroundSave) giveWay() {
	if time.Since(b.slice) < sliceWork {
		return
	}
	if room := maxWaiting - b.Waiting(); room > 0 && b.clients.Get(engine.RateCommands) >= busy {
		time.Sleep(b.rest * time.Duration(room) / maxWaiting)
		cores.Rest()
	} else {
		cores.Yield()
	}
	b.slice = time.Now()
}

// WriteSnapshot walks the data and passes the file's bytes to write. It ends the snapshot in any case.
func (p *Persistence) WriteSnapshot(b *BackgroundSave, write func([]byte) error) error {
	b.write = func(part []byte) error {
		err := write(part)
		b.giveWay()
		return err
	}
	b.data.Walk(p.Walker)
	if b.err != nil {
		b.Cut()
	}
	b.data.End(p.Walker)
	if b.err != nil {
		return b.err
	}
	return b.End(b.write)
}

// EndSnapshot lets the next snapshot begin, after WriteSnapshot. BGSAVE and rewrites do so themselves, together with
// what they note.
func (p *Persistence) EndSnapshot(b *BackgroundSave) {
	p.Walker.Alone(func() { p.Ended(b) })
	close(b.Done)
}

// pacer slows a snapshot down as rdb-key-save-delay asks for.
type pacer struct {
	on   bool  // the delay held already when keys were written last, or at the start
	keys int64 // written when it slept last
}

// delay sleeps so many microseconds for each key that into has got since the last time, or one for so many keys if the
// setting is negative. It ends early when the setting becomes 0, or by stop.
func (p *pacer) delay(now func() int, into snapshotWriter, stop func() bool) {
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

// WriteRDB writes a snapshot into a file, which gets its name from a function when it is complete. It ends the snapshot
// in any case.
func (p *Persistence) WriteRDB(b *BackgroundSave, dir string, inPieces bool, name func(*File) error) error {
	file, err := p.createUncut(b, dir, inPieces)
	if err != nil {
		b.Cut()
		_ = p.WriteSnapshot(b, nil)
		return err
	}
	if err = p.WriteSnapshot(b, file.Write); err == nil {
		if err = file.End(b); err == nil {
			err = name(file)
		}
	}
	if err != nil {
		file.Remove()
	}
	return err
}

// runSave writes the file of BGSAVE, on a goroutine of its own.
func (p *Persistence) runSave(b *BackgroundSave, dir, name string, inPieces bool) {
	defer crash.Guard()
	err := p.WriteRDB(b, dir, inPieces, func(file *File) error { return p.nameUncut(b, file, name) })
	p.Walker.CloseGate()
	if err == nil && b.IsCut() { // the file may be a newer one by now, which a replica must not take for this one
		err = ErrCutShort
	}
	p.Ended(b)
	p.LastSecs, p.LastCopied = int64(time.Since(b.Began)/time.Second), b.Copied.Load()
	switch {
	case err == nil:
		p.saved(b.dirty, time.Now())
		p.Log.Noticef("DB saved on disk")
		p.Log.Noticef("Background saving terminated with success")
	case errors.Is(err, ErrCutShort):
		p.Log.Warningf("Background saving terminated by signal %d", 10) // what Redis ends its child with
	default:
		p.noteFailure(true)
		p.Log.Warningf("%v", err)
		p.Log.Warningf("Background saving error")
	}
	p.OnSaved(p.Walker, err, filepath.Join(dir, name))
	p.Walker.OpenAndLeave()
	close(b.Done)
}
