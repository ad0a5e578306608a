package persistence

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/datadir"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/protocol/replication"
	"vermilion/internal/server/engine"
)

func (p *Persistence) rewriteHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{"bgrewriteaof": p.bgrewriteaof}
}

// rewrite is a running AOF rewrite, that is, a snapshot being written as a new base file.
type rewrite struct {
	*BackgroundSave
	logRewrite  *aof.Rewrite // the rewrite's state in package aof; nil if the rewrite runs while appendonly is off
	initial     bool         // this is the initial rewrite of a newly enabled AOF
	rdbPreamble bool         // aof-use-rdb-preamble

	record *datadir.Dir // keeps the record of the AOF; nil for a backup

	unowned bool // the rewrite replaces files that this server neither loaded nor wrote

	incrementalSync bool // aof-rewrite-incremental-fsync
}

// bgrewriteaof implements BGREWRITEAOF. It runs with the gate held exclusively.
func (p *Persistence) bgrewriteaof(s *engine.Session, c *command.Ctx) {
	a := &p.AOF
	switch {
	case a.Rewriting != nil:
		c.Error("ERR Background append only file rewriting already in progress")
	case p.MustQueue() || s.InMulti():
		p.scheduleRewrite()
		a.Limiter.Reset() // an explicit request bypasses the backoff that follows failed rewrites
		c.Status("Background append only file rewriting scheduled")
	default:
		a.Limiter.Reset()
		if p.startRewrite(c.W) != nil {
			c.Error("ERR Can't execute an AOF background rewriting. Please check the server logs for more information.")
			return
		}
		c.Status("Background append only file rewriting started")
	}
}

// startRewrite starts an AOF rewrite. w must hold the gate exclusively, and no snapshot may be running.
func (p *Persistence) startRewrite(w *keyspace.Worker) (err error) {
	a := &p.AOF
	p.withdraw(forRewrite)
	r := &rewrite{rdbPreamble: p.cfg.AofUseRdbPreamble, incrementalSync: p.cfg.AofRewriteIncrementalFsync}
	if a.Log == nil {
		if r.unowned, err = p.findSet(); err != nil {
			a.Failed = true
			return err
		}
	}
	switch {
	case a.waitRewrite:
		var log *aof.Log
		r.initial = true
		if log, r.logRewrite, err = a.Set.Enable(p.logOptions()); err == nil {
			p.attachLog(w, log)
		}
	case a.Log != nil:
		if r.logRewrite, err = a.Log.BeginRewrite(p.changes.Replicas.End.Load()); err == nil {
			p.changes.File.DB = -1 // the new incremental file must start with a SELECT
			p.changes.AnnotateLineage()
		}
	}
	if err != nil {
		a.Failed, a.Owned = true, a.Owned && !r.unowned
		p.log.Warningf("Can't rewrite the append only file: %v", err)
		return err
	}
	a.waitRewrite = false
	r.BackgroundSave = p.beginSnapshot(p.newBaseEncoder(w))
	a.Rewriting = r
	p.log.Noticef("Background append only file rewriting started by pid %d", os.Getpid())
	r.record = p.dir
	go p.runRewrite(r, p.cfg.Dir())
	return nil
}

// findSet opens the AOF file set at the currently configured location. It is called while writes are not being logged
// to an AOF. It reports whether any files there are unowned, because this server neither loaded nor wrote them. They
// may hold more data than the server does, so they are kept.
func (p *Persistence) findSet() (unowned bool, err error) {
	a := &p.AOF
	if !a.Owned || a.Set == nil || a.Set.Dir != p.cfg.Dir() {
		a.Owned = false
		if a.Set, err = aof.OpenSet(p.aofLocation()); err != nil {
			return false, err
		}
		a.Set.KeepHistory(p.cfg.AofDisableAutoGc)
	}
	if unowned = !a.Owned; unowned {
		p.configuredDir().SupersedeAOF(a.Set)
	}
	a.Owned = true
	return unowned, nil
}

// newBaseEncoder returns an encoder for an AOF base file in the format that aof-use-rdb-preamble selects. w must hold
// the gate exclusively.
func (p *Persistence) newBaseEncoder(w *keyspace.Worker) snapshotEncoder {
	if !p.cfg.AofUseRdbPreamble {
		commands := p.engine.Hooks.Sections.Commands()
		if p.engine.Hooks.Compression.IsExported() {
			note := replication.Note{Type: replication.CompressionNote, On: true}
			commands = resp.AppendCommandArgs(commands, note.Command())
		}
		if p.cfg.ImportMode {
			note := replication.Note{Type: replication.ImportModeNote, On: true}
			commands = resp.AppendCommandArgs(commands, note.Command())
		}
		return snapshot.NewCommandSaver(p.space, w, p.cfg, commands)
	}
	info := p.FileInfo()
	info.AOFBase, info.Repl = true, false
	return snapshot.NewSaver(p.space, w, p.cfg, info, snapshot.Options(p.cfg, p.cfg.RdbVersion))
}

func tempRewrite() string { return fmt.Sprintf("temp-rewriteaof-bg-%d.aof", os.Getpid()) }

// runRewrite writes the new base file. It runs on its own goroutine.
func (p *Persistence) runRewrite(r *rewrite, dir string) {
	defer crash.Guard()
	err := p.writeRewrite(r, dir)
	if err == nil && r.initial {
		if err := p.AOF.Set.SetOrigin(p.atStart.Preload); err != nil {
			p.log.Warningf("Can't record that the append-only file was created from preload-file: %v", err)
		}
	}
	p.EndSnapshot(r.BackgroundSave, func(*keyspace.Worker) { p.finishRewrite(r, err) })
}

// finishRewrite records the result of a rewrite. The gate must be held exclusively.
func (p *Persistence) finishRewrite(r *rewrite, err error) {
	a := &p.AOF
	a.Rewriting = nil
	a.lastSecs = int64(time.Since(r.Began) / time.Second)
	if err == nil {
		p.clearPreloadFile()
		if r.initial && !r.IsCanceled() {
			p.setRepairCause(nil)
		}
		a.rewrites++
		a.failures, a.Failed = 0, false
		a.Limiter.Reset()
		p.log.Noticef("Background AOF rewrite terminated with success")
		return
	}
	a.Owned = a.Owned && !r.unowned
	if r.initial { // the failure has closed the new aof.Log, so detach it and retry
		p.detachLog()
		// If the dataset is not fully loaded, do not retry. changeLoading restarts the AOF when loading ends.
		a.waitRewrite = p.cfg.Appendonly && !p.Incomplete()
		if a.waitRewrite {
			p.scheduleRewrite()
		}
	}
	if errors.Is(err, ErrCanceled) {
		p.log.Warningf("Background AOF rewrite terminated by signal %d", 10)
		return
	}
	p.noteWriteError(err)
	a.Failed = true
	a.failures++
	a.Limiter.Failed()
	p.log.Warningf("%v", err)
	p.log.Warningf("Background AOF rewrite terminated with error")
}

// writeRewrite writes the snapshot to a file and installs that file as the AOF base. Whether or not it succeeds, it
// ends both the snapshot and r.logRewrite.
func (p *Persistence) writeRewrite(r *rewrite, dir string) error {
	file, err := p.createRewrite(r, dir)
	if err == nil && r.logRewrite != nil {
		err = r.logRewrite.Ready()
	}
	if err != nil {
		r.Cancel()
	}
	var write func([]byte) error // may stay nil: a canceled snapshot writes nothing
	if file != nil {
		write, r.AwaitSync = file.Write, file.awaitSync
	}
	if walkErr := p.WriteSnapshot(r.BackgroundSave, write); err == nil {
		err = walkErr
	}
	if err == nil {
		err = file.Finish(r)
	}
	if err == nil {
		err = p.commitRewrite(r)
	}
	if err != nil {
		if r.logRewrite != nil {
			r.logRewrite.Abort()
		}
		if file != nil {
			file.Remove()
		}
	}
	return err
}

func (p *Persistence) createRewrite(r *rewrite, dir string) (*File, error) {
	file := &File{fs: p.engine.FS, dir: dir, tempName: tempRewrite(), incrementalSync: r.incrementalSync, base: true}
	if err := file.create(); err != nil {
		return nil, saveErrorf(err, "Opening the temp file for AOF rewrite in rewriteAppendOnlyFile()")
	}
	return file, nil
}

// commitRewrite installs the temporary file as the AOF base, unless the rewrite was canceled.
func (p *Persistence) commitRewrite(r *rewrite) error {
	if r.record != nil {
		p.AOF.commitMu.Lock()
		defer p.AOF.commitMu.Unlock()
	}
	if r.IsCanceled() {
		return ErrCanceled
	}
	if r.record == nil {
		return r.logRewrite.Commit(tempRewrite(), r.rdbPreamble)
	}
	wasInUse := r.logRewrite != nil && !r.initial
	p.reportRecordError(r.record.PrepareRewrite(wasInUse))
	var err error
	order := datadir.Unordered
	if r.initial {
		order = datadir.AOFIsLater
	}
	if r.logRewrite == nil {
		err = p.AOF.Set.ReplaceBase(tempRewrite(), r.rdbPreamble)
	} else {
		err = r.logRewrite.Commit(tempRewrite(), r.rdbPreamble)
	}
	if err == nil || wasInUse {
		p.recordAOF(r.record, p.AOF.Set, r.logRewrite != nil, order)
	}
	return err
}

// CancelRewrite cancels the running rewrite, if any. The gate must be held exclusively.
func (p *Persistence) CancelRewrite() {
	if r := p.AOF.Rewriting; r != nil {
		r.Cancel()
	}
}

// scheduleRewrite queues a rewrite. The gate must be held exclusively.
func (p *Persistence) scheduleRewrite() {
	p.Enqueue(forRewrite, func(w *keyspace.Worker) (done bool) {
		// The cron retries a failed rewrite. Doing so as soon as it ends would use up the attempts before the backoff.
		retriesAtOnce := p.AOF.Failed && w == p.queue.ender
		if retriesAtOnce || p.Incomplete() || p.rewriteIsBackingOff(time.Now()) {
			return false
		}
		if p.startRewrite(w) == nil {
			return true
		}
		p.AOF.Limiter.Failed()
		if p.AOF.waitRewrite { // retry only the initial rewrite of a newly enabled AOF, which cannot start without it
			p.scheduleRewrite()
		}
		return !p.AOF.waitRewrite
	})
}

// maybeStartRewrite starts an automatic rewrite if one is due, and reports whether it made an attempt. w must hold the
// gate exclusively, and no snapshot may be running.
func (p *Persistence) maybeStartRewrite(w *keyspace.Worker, now time.Time) bool {
	a := &p.AOF
	if a.Log == nil {
		return false
	}
	if name := a.Log.MissingFile(); name != "" {
		p.log.Warningf("The AOF file %s has been deleted. Scheduled an AOF rewrite to recreate it.", name)
		p.scheduleRewrite()
		return false
	}
	growth, outgrown := p.aofGrowth()
	if !outgrown {
		return false
	}
	if p.rewriteIsBackingOff(now) {
		return false
	}
	p.log.Noticef("Starting automatic rewriting of AOF on %d%% growth", growth)
	_ = p.startRewrite(w) // the error has been logged
	return true
}

// rewriteMayBeDue reports whether maybeStartRewrite may have something to do. The caller must hold the gate.
func (p *Persistence) rewriteMayBeDue() bool {
	a := &p.AOF
	if a.Log == nil || a.Rewriting != nil || p.Queued(forRewrite) {
		return false
	}
	_, outgrown := p.aofGrowth()
	return outgrown || a.Log.MissingFile() != ""
}

// aofGrowth returns the growth of the open AOF since the last rewrite, and whether it requires an automatic rewrite.
func (p *Persistence) aofGrowth() (percent int64, outgrown bool) {
	stats, limit := p.AOF.Log.Stats(), int64(p.cfg.AutoAofRewritePercentage)
	percent = growthPercent(&stats)
	return percent, limit != 0 && percent >= limit && stats.CurrentSize > int64(p.cfg.AutoAofRewriteMinSize)
}

// rewriteIsBackingOff reports whether rewrites have failed too often to start another now. The gate must be held
// exclusively.
func (p *Persistence) rewriteIsBackingOff(now time.Time) bool {
	if p.AOF.repairCause != nil {
		return p.AOF.Limiter.LimitedBriefly(now)
	}
	limited, minutes := p.AOF.Limiter.Limited(now.Unix())
	if limited && minutes != 0 {
		p.log.Warningf("Background AOF rewrite has repeatedly failed and triggered the limit, will retry in %d minutes",
			minutes)
	}
	return limited
}

// RemoveRewriteFile removes the temporary file of a canceled rewrite. It is needed at shutdown, because the process may
// exit before the rewrite's goroutine removes the file itself.
func (p *Persistence) RemoveRewriteFile() {
	_ = p.engine.FS.Remove(filepath.Join(p.cfg.Dir(), tempRewrite())) // the file may already be gone
}
