package persistence

import (
	"errors"
	"fmt"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/aof"
	"vermilion/internal/server/engine"
)

// appendOnly is the append-only file: what commands change goes there, as canonical commands, in the order of the
// changes.
//
//	handler ── keyspace unit ── Hooks.Log ── changes ──> aof.Log         under the locks that made the change
//	end of a loop's turn ────────────────── Flush ───> file              before replies leave
//	                                        await ───> disk              appendfsync always
//
// Fields without a lock are read inside the gate and written with the gate closed.
type appendOnly struct {
	Set  *aof.Set
	Own  bool                    // the server has loaded or written its files
	Log  *aof.Log                // nil: off, or waiting for a snapshot to begin with
	live atomic.Pointer[aof.Log] // the same, for loops outside the gate; a stopped one until its files are complete

	flushed atomic.Int64 // position up to which Flush was called
	acked   sync.Cond    // the log has got further
	lost    atomic.Bool  // at the end of the process the log lacks changes whose replies have to wait for it

	closed <-chan struct{} // closed when the files of the log that was stopped last are complete; nil: none was stopped

	waiting   bool // appendonly yes: the log begins with the next rewrite
	Rewriting *rewrite
	scheduled bool
	Failed    bool // the last rewrite
	lastSecs  int64
	rewrites  int64
	failures  int64 // in a row
	Limiter   aof.Limiter
}

func (a *appendOnly) init() {
	a.acked.L = new(sync.Mutex)
	a.lastSecs = -1
}

// On says that changes are logged, or will be when the first rewrite begins (aof_enabled).
func (a *appendOnly) On() bool { return a.Log != nil || a.waiting }

// Beginning says that there will be an append-only file and that its first part is not on disk yet: it would be the
// only place of the data.
func (a *appendOnly) Beginning() bool { return a.waiting || a.Rewriting != nil && a.Rewriting.first }

// openSet finds the files of the append-only file in its directory.
func (p *Persistence) openSet() (*aof.Set, error) {
	return aof.OpenSet(p.logFiles())
}

// logFiles says where the append-only file is.
func (p *Persistence) logFiles() aof.Options {
	return aof.Options{
		FS: p.FS, Dir: p.Cfg.Dir(), DirName: p.Cfg.Appenddirname, FileName: p.Cfg.Appendfilename,
		Logf: func(level logfile.Level, format string, args ...any) { p.Log.Logf(level, format, args...) },
	}
}

func (p *Persistence) logOptions() aof.LogOptions {
	return aof.LogOptions{
		Settings: p.logSettings(), Now: time.Now(), Start: p.Changes.Replicas.End.Load(), Notify: p.logAdvanced,
		Failing: func(failing bool) { p.Conditions.Set(engine.IsUnlogged, failing) },
	}
}

func (p *Persistence) logSettings() aof.Settings {
	return aof.Settings{
		Fsync: p.Cfg.Appendfsync, NoFsyncOnRewrite: p.Cfg.NoAppendfsyncOnRewrite, Timestamps: p.Cfg.AofTimestampEnabled,
	}
}

// logAdvanced is told that more of the log is safe, or that it failed.
func (p *Persistence) logAdvanced() {
	a := &p.AOF
	a.acked.L.Lock()
	a.acked.Broadcast()
	a.acked.L.Unlock()
	for _, hear := range p.OnLogged {
		hear()
	}
}

// Synced says whether everything that was logged up to a position is on the disk. The caller is inside the gate. What
// was logged before the present log began is in the file that it continues.
func (p *Persistence) Synced(to int64) bool {
	a := &p.AOF
	return a.Log != nil && !a.Beginning() && a.Log.Synced() >= min(to, p.Changes.File.End.Load())
}

// StartLog begins to append behind what was loaded. No command changes data yet. Files that were not loaded are kept
// under another name when the new ones are complete.
func (p *Persistence) StartLog() error {
	a := &p.AOF
	w := p.Loaders[0]
	if a.Set.Strays() {
		a.Set.Stage(p.keptLog())
	}
	a.Set.KeepHistory(p.Cfg.AofDisableAutoGc)
	log, err := a.Set.Open(p.logOptions(), p.Cfg.AofUseRdbPreamble, func(f fsys.File) error { return p.writeBase(w, f) })
	if err != nil {
		return err
	}
	if err = p.noteOrigin(); err == nil {
		err = a.Set.TakePlace()
	}
	if err != nil {
		_ = log.Close() // there is nothing in it
		return err
	}
	p.useLog(w, log)
	w.Alone(p.ownsData)
	return nil
}

// noteOrigin notes beside the append-only file that the data has come from preload-file.
func (p *Persistence) noteOrigin() error {
	if p.preloadFile == "" {
		return nil
	}
	return p.AOF.Set.NoteOrigin(p.preloadFile)
}

// useLog has changes logged from now on.
func (p *Persistence) useLog(w *keyspace.Worker, log *aof.Log) {
	if !w.GateClosed() {
		w.CloseGate()
		defer w.OpenAndLeave()
	}
	a := &p.AOF
	a.Log = log
	p.Changes.WriteTo(log) // before live: see flushLog
	a.flushed.Store(0)
	a.live.Store(log)
}

// writeBase writes all data as the first file of a new AOF. Meanwhile clients hear that the server is loading, and it
// can be told to end.
func (p *Persistence) writeBase(w *keyspace.Worker, f fsys.File) error {
	var b *BackgroundSave
	w.Alone(func() {
		b = p.BeginSnapshot(p.newBase(w))
		p.Snapshots-- // Redis forks for none at its start
	})
	err := p.WriteSnapshot(b, func(part []byte) error {
		if p.Exiting.Load() {
			return ErrCutShort
		}
		_, err := f.Write(part)
		return err
	})
	p.EndSnapshot(b)
	if err == nil {
		err = b.SetVersion(f)
	}
	return err
}

// flushLog is called before the replies of the turn leave. Outside the gate.
func (p *Persistence) flushLog(l *engine.Loop) {
	p.awaitChanges(l)
	if p.AOF.lost.Load() {
		l.EndWriters(errNotLogged)
	}
}

// errNotLogged ends connections after SHUTDOWN FORCE, which has the process end though the disk is full.
var errNotLogged = errors.New("the process ends without what this client has written")

// awaitChanges hands what this and other loops have logged to the system. With appendfsync always it waits until that
// is on the disk, and else until much at once was written.
func (p *Persistence) awaitChanges(l *engine.Loop) {
	a := &p.AOF
	log := a.live.Load() // first: so the position is none of an earlier log, which this one might never reach
	to := p.Changes.File.End.Load()
	if log == nil || to == 0 { // most often: there is no log
		return
	}
	began := l.Clock.Now()
	if a.flushed.Load() != to {
		l.Worker.Enter()
		if a.Log == log {
			time.Sleep(time.Duration(p.Debug.LogFlushSleep) * time.Microsecond)
			log.Flush()
			a.flushed.Store(to) // not before: another loop that sees it lets its replies leave
		}
		l.Worker.Leave()
	}
	p.awaitLog(log, to)
	l.NoteLogging(l.Clock.Now() - began)
}

// awaitLog waits until the log is safe up to a position, or ends.
func (p *Persistence) awaitLog(log *aof.Log, to int64) {
	a := &p.AOF
	if log.Acked() >= to {
		return
	}
	a.acked.L.Lock()
	for log.Acked() < to && log.Fatal() == nil && a.live.Load() == log {
		a.acked.Wait()
	}
	a.acked.L.Unlock()
	if fatal := log.Fatal(); fatal != nil {
		p.Log.Warningf("%s", fatal.Text)
		os.Exit(1) // replies were promised; see aof.FatalError
	}
}

// StopLog has changes logged no more; the gate must be closed. What was logged is written and made durable meanwhile,
// and only clients wait whose replies depend on that: see logClosing.
func (p *Persistence) StopLog() {
	a := &p.AOF
	if a.Rewriting != nil {
		p.Log.Noticef("Killing running AOF rewrite child: %d", os.Getpid())
		p.CutRewrite()
	}
	a.waiting, a.scheduled = false, false
	if a.Log == nil {
		return
	}
	log, set, complete, end := a.Log, a.Set, !a.Beginning(), p.Changes.Replicas.End.Load()
	a.Log = nil
	p.Changes.WriteTo(nil)
	closed := make(chan struct{})
	a.closed = closed
	go func() {
		defer crash.Guard()
		defer close(closed)
		if err := log.Close(); err != nil {
			p.Log.Warningf("Fail to fsync the AOF file: %s", logfile.Strerror(err))
		} else if complete {
			set.NoteEnd(end)
		}
		p.forgetLive()
	}()
}

// logClosing says that files of a log that was stopped are still being written. Inside the gate.
func (a *appendOnly) logClosing() bool {
	select {
	case <-a.closed:
		return false
	default:
		return a.closed != nil
	}
}

// LogEnds are channels that are closed when a rewrite that was cut, and a log that was stopped, are done with their
// files. Inside the gate.
func (p *Persistence) LogEnds() (list []<-chan struct{}) {
	a := &p.AOF
	if a.Rewriting != nil && a.Rewriting.IsCut() {
		list = append(list, a.Rewriting.Done)
	}
	if a.logClosing() {
		list = append(list, a.closed)
	}
	return list
}

// CloseLog makes the log complete and durable and closes it, if there is one, at the end of the process; the gate must
// be closed.
func (p *Persistence) CloseLog() {
	a := &p.AOF
	if a.logClosing() {
		<-a.closed
	}
	if a.Log == nil {
		return
	}
	switch err := a.Log.Close(); { // the log has told what is wrong
	case err != nil:
		a.lost.Store(a.Log.Acked() < p.Changes.File.End.Load())
	case !a.Beginning():
		a.Set.NoteEnd(p.Changes.Replicas.End.Load())
	}
	p.forgetLog()
}

// forgetLog has changes logged no more; the gate must be closed.
func (p *Persistence) forgetLog() {
	p.AOF.Log = nil
	p.Changes.WriteTo(nil)
	p.forgetLive()
}

// forgetLive ends all waits for a log that has ended.
func (p *Persistence) forgetLive() {
	p.AOF.live.Store(nil)
	p.Conditions.Set(engine.IsUnlogged, false)
	p.logAdvanced()
}

// SetAppendOnly is CONFIG SET appendonly; the gate is closed. While data is being loaded, the change has to wait for
// the end of loading: see ChangeLoading.
func (p *Persistence) SetAppendOnly(on bool) error {
	a := &p.AOF
	if on == a.On() || p.Incomplete() {
		return nil
	}
	p.Space.Closer().SplitUnit()
	if !on {
		p.StopLog()
		return nil
	}
	a.waiting, a.scheduled = true, true
	if p.SnapshotRunning() {
		p.Log.Noticef("AOF was enabled but there is already another background operation. An AOF background was scheduled to " +
			"start when possible.")
		return nil
	}
	if p.InExec {
		p.Log.Noticef("AOF was enabled during a transaction. An AOF background was scheduled to start when possible.")
		return nil
	}
	if p.startRewrite(p.Space.Closer()) != nil {
		a.scheduled = true // the cron tries again, but for CONFIG SET, which takes the parameter back
		return config.Refusal("Unable to turn on AOF. Check server logs.")
	}
	return nil
}

// tickLog is the log's share of the cron.
func (p *Persistence) tickLog(w *keyspace.Worker, now time.Time) {
	w.Enter()
	log := p.AOF.Log
	background := p.SnapshotRunning()
	w.Leave()
	if log != nil {
		log.SetBackground(background)
		log.Tick(now, p.Cron.Period())
	}
}

// refuseUnlogged is the error for a command that changes data while the log can't be written, or "".
func (p *Persistence) refuseUnlogged() string {
	log := p.AOF.Log
	if log == nil {
		return ""
	}
	if err := log.WriteError(); err != nil {
		return fmt.Sprintf("MISCONF Errors writing to the AOF file: %s", logfile.Strerror(err))
	}
	return ""
}

// growth is by how many percent the files have grown since the last rewrite.
func growth(s *aof.Stats) int64 {
	base := max(s.RewriteBase, 1)
	if s.CurrentSize > math.MaxInt64/100 {
		return math.MaxInt64
	}
	return s.CurrentSize*100/base - 100
}

// watchLogConfig has the log follow the configuration.
func (p *Persistence) watchLogConfig() {
	cfg := p.Cfg
	cfg.OnChange(func() error { return p.SetAppendOnly(cfg.Appendonly) }, "appendonly")
	cfg.OnChange(func() error {
		if a := &p.AOF; a.Log != nil && a.Set.Dir != cfg.Dir() {
			p.Log.Warningf("The append-only file stays in %s. Move its directory %s to %s before a start with the new dir",
				a.Set.Dir, cfg.Appenddirname, cfg.Dir())
		}
		return nil
	}, "dir")
	cfg.OnChange(func() error {
		if log := p.AOF.Log; log != nil {
			log.Configure(p.logSettings())
		}
		return nil
	}, "appendfsync", "no-appendfsync-on-rewrite", "aof-timestamp-enabled")
	cfg.OnChange(func() error {
		if set := p.AOF.Set; set != nil && p.AOF.Own {
			set.KeepHistory(cfg.AofDisableAutoGc)
			go crash.Guarded(set.RemoveHistory)() // if it may
		}
		return nil
	}, "aof-disable-auto-gc")
}
