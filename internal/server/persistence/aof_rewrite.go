package persistence

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/aof"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/server/engine"
)

func (p *Persistence) rewriteHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{"bgrewriteaof": p.bgrewriteaof}
}

// rewrite is a new base of the AOF being written.
type rewrite struct {
	*BackgroundSave
	step  *aof.Rewrite // of the log; nil without a log
	first bool         // the log begins with it
	rdb   bool         // aof-use-rdb-preamble

	foreign bool // it takes the place of files that this server has neither loaded nor written

	inPieces bool // aof-rewrite-incremental-fsync
}

// bgrewriteaof is BGREWRITEAOF; it runs with the gate closed.
func (p *Persistence) bgrewriteaof(s *engine.Session, c *command.Ctx) {
	a := &p.AOF
	switch {
	case a.Rewriting != nil:
		c.Error("ERR Background append only file rewriting already in progress")
	case p.SnapshotRunning() || s.Multi != nil:
		a.scheduled = true
		a.Limiter.Reset() // a user asks for it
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

// startRewrite begins a rewrite; the gate must be closed by w and no snapshot be running.
func (p *Persistence) startRewrite(w *keyspace.Worker) (err error) {
	a := &p.AOF
	a.scheduled = false
	r := &rewrite{rdb: p.Cfg.AofUseRdbPreamble, inPieces: p.Cfg.AofRewriteIncrementalFsync}
	if a.Log == nil {
		if r.foreign, err = p.findSet(); err != nil {
			a.Failed = true
			return err
		}
	}
	switch {
	case a.waiting:
		var log *aof.Log
		r.first = true
		if log, r.step, err = a.Set.Enable(p.logOptions()); err == nil {
			p.useLog(w, log)
		}
	case a.Log != nil:
		if r.step, err = a.Log.BeginRewrite(p.Changes.Replicas.End.Load()); err == nil {
			p.Changes.File.DB = -1 // the new file begins with a SELECT
		}
	}
	if err != nil {
		a.Failed, a.Own = true, a.Own && !r.foreign
		p.Log.Warningf("Can't rewrite the append only file: %v", err)
		return err
	}
	a.waiting = false
	r.BackgroundSave = p.BeginSnapshot(p.newBase(w))
	a.Rewriting = r
	p.Log.Noticef("Background append only file rewriting started by pid %d", os.Getpid())
	go p.runRewrite(r, p.Cfg.Dir())
	return nil
}

// findSet opens the files of the AOF where the configuration has them now, while there is no log. Foreign ones, which
// this server has neither loaded nor written, may hold more than it has: they are kept under another name.
func (p *Persistence) findSet() (foreign bool, err error) {
	a := &p.AOF
	if !a.Own || a.Set == nil || a.Set.Dir != p.Cfg.Dir() {
		a.Own = false
		if a.Set, err = p.openSet(); err != nil {
			return false, err
		}
		a.Set.KeepHistory(p.Cfg.AofDisableAutoGc)
	}
	foreign = !a.Own && (a.Set.Exists() || a.Set.Strays())
	if foreign {
		a.Set.Stage(p.keptLog())
	}
	a.Own = true
	return foreign, nil
}

// keptLog is a name for the files of an AOF that is about to be replaced and was not loaded.
func (p *Persistence) keptLog() string { return p.KeptName(p.AOF.Set.Dir, p.Cfg.Appenddirname) }

// newBase begins a base of the AOF in the form that aof-use-rdb-preamble asks for; the gate must be closed by w.
func (p *Persistence) newBase(w *keyspace.Worker) snapshotWriter {
	if !p.Cfg.AofUseRdbPreamble {
		return snapshot.NewScript(p.Space, w, p.Cfg, p.scripts.LibraryCodes(), p.indexes.Definitions())
	}
	info := p.FileInfo()
	info.AOFBase, info.Repl = true, false
	return snapshot.NewSaver(p.Space, w, p.Cfg, info, snapshot.Options(p.Cfg, p.Cfg.RdbVersion))
}

func tempRewrite() string { return fmt.Sprintf("temp-rewriteaof-bg-%d.aof", os.Getpid()) }

// runRewrite writes the new base, on a goroutine of its own.
func (p *Persistence) runRewrite(r *rewrite, dir string) {
	defer crash.Guard()
	err := p.writeRewrite(r, dir)
	if err == nil && r.first {
		if err := p.noteOrigin(); err != nil {
			p.Log.Warningf("Can't note where the append-only file has come from: %s", logfile.Strerror(err))
		}
	}
	a := &p.AOF
	p.Walker.CloseGate()
	defer func() {
		p.Walker.OpenAndLeave()
		close(r.Done)
	}()
	p.Ended(r.BackgroundSave)
	a.Rewriting = nil
	a.lastSecs = int64(time.Since(r.Began) / time.Second)
	if err == nil {
		p.ownsData()
		a.rewrites++
		a.failures, a.Failed = 0, false
		a.Limiter.Reset()
		p.Log.Noticef("Background AOF rewrite terminated with success")
		return
	}
	a.Own = a.Own && !r.foreign
	if r.first { // the log is closed; the cron tries again
		p.forgetLog()
		a.waiting = p.Cfg.Appendonly && !p.Incomplete() // or it begins when the data is there: see ChangeLoading
		a.scheduled = a.waiting
	}
	if errors.Is(err, ErrCutShort) {
		p.Log.Warningf("Background AOF rewrite terminated by signal %d", 10)
		return
	}
	a.Failed = true
	a.failures++
	a.Limiter.Failed()
	p.Log.Warningf("%v", err)
	p.Log.Warningf("Background AOF rewrite terminated with error")
}

// writeRewrite writes the file and makes it the base. It ends the snapshot and the log's rewrite in any case.
func (p *Persistence) writeRewrite(r *rewrite, dir string) error {
	file, err := p.createRewrite(r, dir)
	if err == nil && r.step != nil {
		err = r.step.Ready()
	}
	if err != nil {
		r.Cut()
	}
	var write func([]byte) error // none is needed when it stops at once
	if file != nil {
		write = file.Write
	}
	if walked := p.WriteSnapshot(r.BackgroundSave, write); err == nil {
		err = walked
	}
	if err == nil {
		err = file.End(r)
	}
	if err == nil {
		err = p.commitRewrite(r)
	}
	if err != nil {
		if r.step != nil {
			r.step.Abort()
		}
		if file != nil {
			file.Remove()
		}
	}
	return err
}

func (p *Persistence) createRewrite(r *rewrite, dir string) (*File, error) {
	file := &File{fs: p.FS, dir: dir, temp: tempRewrite(), inPieces: r.inPieces, base: true}
	if err := file.create(); err != nil {
		return nil, saveErrorf("Opening the temp file for AOF rewrite in rewriteAppendOnlyFile(): %s", logfile.Strerror(err))
	}
	return file, nil
}

// commitRewrite makes the file the AOF's base, unless the rewrite was cut short.
func (p *Persistence) commitRewrite(r *rewrite) error {
	if r.IsCut() {
		return ErrCutShort
	}
	if r.step == nil {
		return p.AOF.Set.ReplaceBase(tempRewrite(), r.rdb)
	}
	return r.step.Commit(tempRewrite(), r.rdb)
}

// CutRewrite cuts a rewrite that runs; the gate must be closed.
func (p *Persistence) CutRewrite() {
	if r := p.AOF.Rewriting; r != nil {
		r.Cut()
	}
}

// rewriteByRule starts a rewrite that is due; the gate must be closed by w and no snapshot be running. It says whether
// it did.
func (p *Persistence) rewriteByRule(w *keyspace.Worker, now time.Time) bool {
	a, cfg := &p.AOF, p.Cfg
	if a.scheduled {
		if limited, minutes := a.Limiter.Limited(now.Unix()); limited {
			p.noteLimit(minutes)
			return false
		}
		if p.startRewrite(w) != nil {
			a.scheduled = a.waiting // or it would be tried ten times a second
			a.Limiter.Failed()
		}
		return true
	}
	if a.Log == nil {
		return false
	}
	if name := a.Log.Lost(); name != "" {
		p.Log.Warningf("The file %s of the append-only file is gone. An AOF background was scheduled to write all data anew.", name)
		a.scheduled = true
		return false
	}
	if cfg.AutoAofRewritePercentage == 0 {
		return false
	}
	stats := a.Log.Stats()
	grown := growth(&stats)
	if stats.CurrentSize <= int64(cfg.AutoAofRewriteMinSize) || grown < int64(cfg.AutoAofRewritePercentage) {
		return false
	}
	if limited, minutes := a.Limiter.Limited(now.Unix()); limited {
		p.noteLimit(minutes)
		return false
	}
	p.Log.Noticef("Starting automatic rewriting of AOF on %d%% growth", grown)
	_ = p.startRewrite(w) // logged
	return true
}

func (p *Persistence) noteLimit(minutes int) {
	if minutes != 0 {
		p.Log.Warningf("Background AOF rewrite has repeatedly failed and triggered the limit, will retry in %d minutes", minutes)
	}
}

// RemoveRewrite removes the file of a rewrite that was cut short; the process may end before the goroutine that wrote
// the file removes it.
func (p *Persistence) RemoveRewrite() {
	_ = p.FS.Remove(filepath.Join(p.Cfg.Dir(), tempRewrite())) // it may be gone
}
