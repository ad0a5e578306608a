package persistence

import (
	"cmp"
	"errors"
	"math"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/simtime"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/datadir"
	"vermilion/internal/server/engine"
)

// aofState is the state of the append-only file (AOF). Writes are appended to the AOF as commands, in execution order:
//
//   - While a command still holds the locks that protect its write, it is appended to the buffer of an aof.Log.
//   - At the end of the event loop iteration, before replies are sent, the buffer is flushed to the operating system.
//   - With appendfsync always, the replies are held until the fsync; see engine/hold.go.
//
// In the comments of this file, "the log" is the aof.Log, not the server log.
//
// Unless noted otherwise, reading a field requires holding the gate, and writing one requires holding it exclusively.
type aofState struct {
	Set   *aof.Set
	Owned bool     // this server loaded or wrote the files of Set
	Log   *aof.Log // nil while the AOF is off or waits for its initial rewrite to start
	// liveLog holds the same pointer as Log, for event loops to read without holding the gate. After stopAOF, it still
	// refers to the stopped log until that log's files have been written and closed.
	liveLog atomic.Pointer[aof.Log]

	flushed      atomic.Int64 // log offset up to which Flush has been called
	lastLog      *aof.Log     // the current log or, if there is none, the previous one
	lastLogStart int64        // the value of changelog.Log.DurableEnd at the start of lastLog
	acked        sync.Cond    // signaled when the log makes progress or fails
	// writesLost is set if the log could not be flushed at shutdown. Some writes are then missing from the AOF, so
	// their pending replies must not be sent.
	writesLost atomic.Bool

	// This channel is closed when the most recently stopped log has finished with its files. It is nil if no log was
	// stopped.
	closed <-chan struct{}

	commitMu simtime.Mutex // held while a rewrite is committed and recorded; needs no gate

	waitRewrite bool  // appendonly is yes, but the log will start only with the next rewrite
	repairCause error // the failed fsync because of which the AOF is being rewritten; see aof_repair.go
	Rewriting   *rewrite
	Failed      bool // the last rewrite failed
	lastSecs    int64
	rewrites    int64
	failures    int64 // consecutive failed rewrites
	Limiter     aof.Limiter
}

func (a *aofState) init() {
	a.acked.L = new(sync.Mutex)
	a.lastSecs = -1
}

// Enabled reports whether writes are logged, or will be once the initial rewrite starts (aof_enabled in INFO).
func (a *aofState) Enabled() bool { return a.Log != nil || a.waitRewrite }

// Initializing reports whether the AOF is enabled but its first base file is not on disk yet, or has to be written
// again after a failed fsync. Until then, the AOF alone cannot restore the data.
func (a *aofState) Initializing() bool {
	return a.waitRewrite || (a.Rewriting != nil && a.Rewriting.initial) || (a.Log != nil && a.Log.SyncError() != nil)
}

// aofLocation returns the configured directory and file names of the AOF.
func (p *Persistence) aofLocation() aof.Options {
	return aof.Options{
		FS: p.engine.FS, Dir: p.cfg.Dir(), DirName: p.cfg.Appenddirname, FileName: p.cfg.Appendfilename,
		Logf: func(level logfile.Level, format string, args ...any) { p.log.Logf(level, format, args...) },
	}
}

func (p *Persistence) logOptions() aof.LogOptions {
	return aof.LogOptions{
		Settings: p.logSettings(), Now: time.Now(), Start: p.changes.Replicas.End.Load(), Notify: p.notifyLogProgress,
		Failing: func(failing bool) { p.engine.Conditions.Set(engine.AOFFailed, failing) },
	}
}

func (p *Persistence) logSettings() aof.Settings {
	return aof.Settings{
		Fsync: p.cfg.Appendfsync, NoFsyncOnRewrite: p.cfg.NoAppendfsyncOnRewrite, Timestamps: p.cfg.AofTimestampEnabled,
	}
}

// notifyLogProgress wakes all waiters after more of the log has been written or synced, or after the log has failed.
func (p *Persistence) notifyLogProgress() {
	a := &p.AOF
	a.acked.L.Lock()
	a.acked.Broadcast()
	a.acked.L.Unlock()
	p.engine.ReleaseReplies()
	for _, notify := range p.OnLogged {
		notify()
	}
}

// Synced reports whether the log has been fsynced up to the given offset. Writes from before the current log was opened
// count as synced, because they are in the AOF's earlier files. The caller must hold the gate.
func (p *Persistence) Synced(offset int64) bool {
	a := &p.AOF
	return a.Log != nil && !a.Initializing() && a.Log.Synced() >= min(offset, p.changes.File.End.Load())
}

// startAOF opens the AOF for appending after the data has been loaded at startup. No command may be modifying data yet.
func (p *Persistence) startAOF() error {
	a := &p.AOF
	w := p.Loaders[0]
	a.Set.KeepHistory(p.cfg.AofDisableAutoGc)
	writeBase := func(f fsys.File) error { return p.writeBase(w, f) }
	log, err := a.Set.Open(p.logOptions(), p.cfg.AofUseRdbPreamble, writeBase)
	if err != nil {
		return err
	}
	p.attachLog(w, log)
	w.Exclusively(p.clearPreloadFile)
	return nil
}

// attachLog sends all subsequent writes to the given log.
func (p *Persistence) attachLog(w *keyspace.Worker, log *aof.Log) {
	if !w.GateClosed() {
		w.CloseGate()
		defer w.OpenAndLeave()
	}
	a := &p.AOF
	a.Log = log
	p.changes.SetAOF(log) // must precede the store to liveLog; see awaitLoggedWrites
	a.flushed.Store(0)
	a.liveLog.Store(log)
	a.lastLog, a.lastLogStart = log, p.changes.DurableEnd()
	p.updateReplyHolds()
}

// updateReplyHolds is called after the log or appendfsync has changed. The gate must be held exclusively.
func (p *Persistence) updateReplyHolds() {
	p.engine.HoldReplies(p.engine.InGroup() || (p.AOF.Log != nil && p.cfg.Appendfsync == config.FsyncAlways))
}

// Progress implements engine.DurableLog. It exits the process if the log has a fatal error.
func (p *Persistence) Progress(int64) (end, durable int64) {
	a, log := &p.AOF, p.AOF.lastLog
	end = p.changes.DurableEnd()
	position := end - a.lastLogStart
	if a.Log != nil && a.flushed.Load() != position {
		p.flushLog(position)
	}
	stopped := a.liveLog.Load() == nil // read first, because a log can fail while it stops
	acked := min(log.Acked(), position)
	if acked < position {
		p.exitIfFatal(log)
	}
	if stopped && !a.writesLost.Load() {
		return end, end
	}
	return end, a.lastLogStart + acked
}

// flushLog passes the log to the operating system. position is the end of the log before the call. The caller must hold
// the gate.
func (p *Persistence) flushLog(position int64) {
	time.Sleep(time.Duration(p.engine.Debug.AOFFlushSleep) * time.Microsecond)
	p.AOF.Log.Flush()
	p.AOF.flushed.Store(position) // must follow Flush: other loops send replies once they see this position
}

func (p *Persistence) exitIfFatal(log *aof.Log) {
	if fatal := log.Fatal(); fatal != nil {
		p.log.Warningf("%s", fatal.Text)
		p.engine.Process.Exit(1) // the durability of pending replies cannot be guaranteed; see aof.FatalError
	}
}

// writeBase writes the whole dataset as the base file of a new AOF. Meanwhile, clients get LOADING errors and the
// server can be shut down.
func (p *Persistence) writeBase(w *keyspace.Worker, f fsys.File) error {
	var b *BackgroundSave
	w.Exclusively(func() {
		b = p.beginSnapshot(p.newBaseEncoder(w))
		// INFO reports Snapshots as the number of forks. Redis does not fork here, so undo beginSnapshot's increment.
		p.Snapshots--
	})
	err := p.WriteSnapshot(b, func(chunk []byte) error {
		if p.engine.Lifecycle.Exiting.Load() {
			return ErrCanceled
		}
		_, err := f.Write(chunk)
		return err
	})
	p.EndSnapshot(b, nil)
	if err == nil {
		err = b.SetVersion(f)
	}
	return err
}

// flushBeforeReplies flushes the AOF before the replies of an event loop iteration are sent. It runs without holding
// the gate.
func (p *Persistence) flushBeforeReplies(l *engine.Loop) {
	if !l.HoldsReplies() {
		p.awaitLoggedWrites(l)
	}
	if p.AOF.writesLost.Load() {
		l.CloseWriters(errNotLogged)
	}
}

// errNotLogged is the reason for closing a connection whose writes were not logged. This can happen with SHUTDOWN
// FORCE, which exits even if the disk is full.
var errNotLogged = errors.New("shutting down before this client's writes reached the append-only file")

// awaitLoggedWrites flushes the logged writes of all event loops to the operating system. It waits if a large amount of
// data has yet to be written. In a loop's first iteration with appendfsync always, it also waits for the fsync.
func (p *Persistence) awaitLoggedWrites(l *engine.Loop) {
	a := &p.AOF
	// Read liveLog before reading the offset. In the opposite order, the offset could belong to an earlier log, and the
	// new log might never reach it.
	log := a.liveLog.Load()
	offset := p.changes.File.End.Load()
	if log == nil || offset == 0 { // common case: the AOF is off
		return
	}
	began := l.Clock.Now()
	if a.flushed.Load() != offset {
		l.Worker.Enter()
		if a.Log == log {
			p.flushLog(offset)
		}
		l.Worker.Leave()
	}
	p.awaitAck(log, offset)
	l.AddAOFWriteTime(l.Clock.Now() - began)
}

// awaitAck waits until the replies to all writes up to the given offset may be sent (see aof.Log.Acked), or until the
// log is stopped. It exits the process if the log has a fatal error.
func (p *Persistence) awaitAck(log *aof.Log, offset int64) {
	a := &p.AOF
	if log.Acked() >= offset {
		return
	}
	a.acked.L.Lock()
	for log.Acked() < offset && log.Fatal() == nil && a.liveLog.Load() == log {
		a.acked.Wait()
	}
	a.acked.L.Unlock()
	p.exitIfFatal(log)
}

// stopAOF stops logging writes. Buffered data is written and synced in the background; see logClosing. A client has to
// wait for that only if its pending reply depends on the buffered data. The gate must be held exclusively.
func (p *Persistence) stopAOF() {
	a := &p.AOF
	if a.Rewriting != nil {
		p.log.Noticef("Killing running AOF rewrite child: %d", os.Getpid())
		p.CancelRewrite()
	}
	a.waitRewrite = false
	p.withdraw(forRewrite)
	if a.Log == nil {
		return
	}
	p.stopJournal(lastPart) // the AOF may already count as later than its base, so it needs a new one
	log := a.Log
	set, dir := a.Set, p.dir
	complete := !a.Initializing()
	end := p.changes.Replicas.End.Load()
	a.Log = nil
	p.changes.SetAOF(nil)
	p.updateReplyHolds()
	closed := make(chan struct{})
	a.closed = closed
	go func() {
		defer crash.Guard()
		defer close(closed)
		if err := log.Close(); err != nil {
			p.log.Warningf("Fail to fsync the AOF file: %s", logfile.Strerror(err))
		} else if complete {
			set.RecordEnd(end)
		}
		p.recordEndOfAOF(dir, set, datadir.Unordered)
		p.clearLiveLog()
	}()
}

// logClosing reports whether the files of a stopped log are still being written. The caller must hold the gate.
func (a *aofState) logClosing() bool { return isPending(a.closed) }

// isPending reports whether a channel exists, and has not been closed.
func isPending(done <-chan struct{}) bool {
	select {
	case <-done:
		return false
	default:
		return done != nil
	}
}

// PendingAOFCloses returns a channel for each canceled rewrite or stopped log that is still using its files. Each
// channel is closed when the files are no longer in use. The caller must hold the gate.
func (p *Persistence) PendingAOFCloses() (list []<-chan struct{}) {
	a := &p.AOF
	if a.Rewriting != nil && a.Rewriting.IsCanceled() {
		list = append(list, a.Rewriting.Done)
	}
	if a.logClosing() {
		list = append(list, a.closed)
	}
	return list
}

// closeAOF flushes, syncs and closes the log, if any, at shutdown. saved is true if the RDB file has all writes. The
// gate must be held exclusively.
func (p *Persistence) closeAOF(saved bool) {
	a := &p.AOF
	if a.logClosing() {
		<-a.closed
	}
	if a.Log == nil {
		return
	}
	p.changes.AnnotateLineage()
	order := datadir.Unordered
	switch err := a.Log.Close(); { // aof.Log has already written any error to the server log
	case err != nil:
		a.writesLost.Store(a.Log.Acked() < p.changes.File.End.Load())
	case !a.Initializing():
		a.Set.RecordEnd(p.changes.Replicas.End.Load())
		if saved {
			order = datadir.SameData
		}
	}
	p.recordEndOfAOF(p.dir, a.Set, order)
	p.detachLog()
}

// detachLog stops passing writes to the log. The gate must be held exclusively.
func (p *Persistence) detachLog() {
	p.AOF.Log = nil
	p.changes.SetAOF(nil)
	p.updateReplyHolds()
	p.clearLiveLog()
}

// clearLiveLog is called after a log has ended. It clears liveLog and the AOF error condition, and wakes all goroutines
// that are waiting for that log.
func (p *Persistence) clearLiveLog() {
	p.AOF.liveLog.Store(nil)
	p.engine.Conditions.Set(engine.AOFFailed, false)
	p.notifyLogProgress()
}

// SetAppendOnly implements CONFIG SET appendonly. While data is loading, the change is deferred until loading ends; see
// changeLoading. The gate must be held exclusively.
func (p *Persistence) SetAppendOnly(on bool) error {
	a := &p.AOF
	if !p.cfg.Appendonly {
		p.setRepairCause(nil)
	}
	if on == a.Enabled() || p.Incomplete() {
		return nil
	}
	p.space.GateHolder().SplitUnit()
	if !on {
		p.stopAOF()
		p.expectUnloggedWrite()
		return nil
	}
	a.waitRewrite = true
	p.scheduleRewrite()
	if p.MustQueue() {
		p.log.Noticef("AOF was enabled but there is already another background operation. An AOF background was " +
			"scheduled to start when possible.")
		return nil
	}
	if p.engine.InExclusiveExec() {
		p.log.Noticef("AOF was enabled during a transaction. An AOF background was scheduled to start when possible.")
		return nil
	}
	if p.startRewrite(p.space.GateHolder()) != nil {
		p.scheduleRewrite() // the cron retries, unless CONFIG SET rolls the parameter back
		return config.Refusal("Unable to turn on AOF. Check server logs.")
	}
	return nil
}

// tickAOF runs the periodic work of the AOF.
func (p *Persistence) tickAOF(w *keyspace.Worker, now time.Time) {
	w.Enter()
	log := p.AOF.Log
	background := p.snapshotRunning()
	needsRepair := p.AOF.needsRepair()
	w.Leave()
	if log == nil {
		return
	}
	log.SetBackground(background)
	log.Tick(now, p.engine.Cron.Period())
	if needsRepair {
		p.exitIfFatal(log)
		w.Exclusively(func() { p.repairAOF(w) })
	}
}

// writeError returns the error of the last write to the AOF, or nil. The caller must hold the gate.
func (a *aofState) writeError() error {
	if a.Log == nil {
		return nil
	}
	return a.Log.WriteError()
}

// diskError returns the reason why the AOF cannot take writes, or nil. The caller must hold the gate.
func (a *aofState) diskError() error { return cmp.Or(a.writeError(), a.syncError()) }

// growthPercent returns the growth of the AOF since the last rewrite, in percent.
func growthPercent(s *aof.Stats) int64 {
	base := max(s.RewriteBase, 1)
	if s.CurrentSize > math.MaxInt64/100 {
		return math.MaxInt64
	}
	return s.CurrentSize*100/base - 100
}

// watchAOFConfig registers the callbacks that apply configuration changes to the AOF.
func (p *Persistence) watchAOFConfig() {
	cfg := p.cfg
	cfg.OnChange(func() error { return p.SetAppendOnly(cfg.Appendonly) }, "appendonly")
	cfg.OnChange(func() error {
		if a := &p.AOF; a.Log != nil && a.Set.Dir != cfg.Dir() {
			p.log.Warningf("The append-only file remains in %s. Move its directory %s to %s before restarting with "+
				"the new dir", a.Set.Dir, cfg.Appenddirname, cfg.Dir())
		}
		return nil
	}, "dir")
	cfg.OnChange(func() error {
		if log := p.AOF.Log; log != nil {
			log.Configure(p.logSettings())
		}
		p.updateReplyHolds()
		p.engine.ReleaseReplies()
		return nil
	}, "appendfsync", "no-appendfsync-on-rewrite", "aof-timestamp-enabled")
	cfg.OnChange(func() error {
		if set := p.AOF.Set; set != nil && p.AOF.Owned {
			set.KeepHistory(cfg.AofDisableAutoGc)
			go crash.Guarded(set.RemoveHistory)() // does nothing if history files are to be kept
		}
		return nil
	}, "aof-disable-auto-gc")
}
