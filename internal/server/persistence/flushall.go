package persistence

import (
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/server/engine"
)

// flushAll is FLUSHALL on a loop: a snapshot of what goes is of no use any more, and a file of it would bring it back.
func (p *Persistence) flushAll(l *engine.Loop, w *keyspace.Worker, lazy bool) {
	p.CutSnapshot()
	w.Dirty += p.Space.FlushAll(w, lazy)
	if len(p.Cfg.Save) != 0 {
		l.HoldReplyUntil(p.saveEmptied(w))
	}
}

// saveEmptied replaces the RDB file after FLUSHALL, or the next start would bring back what that has removed. The gate
// must be closed by w. What the file will have is so little that it is in memory at once; written is closed when it is
// on the disk, or can't be written.
func (p *Persistence) saveEmptied(w *keyspace.Worker) (written <-chan struct{}) {
	saver := snapshot.NewSaver(p.Space, w, p.Cfg, p.FileInfo(), snapshot.Options(p.Cfg, p.Cfg.RdbVersion))
	var text []byte
	_ = saver.All(w, func(part []byte) error { // into memory
		text = append(text, part...)
		return nil
	}, func() {})
	b := &BackgroundSave{snapshotWriter: saver, Began: time.Now(), dirty: p.dirty(), Done: make(chan struct{})}
	before := p.Saving
	p.Saving = b
	go p.runSaveEmptied(b, before, text, p.Cfg.Dir(), p.Cfg.Dbfilename)
	return b.Done
}

// runSaveEmptied writes the file of FLUSHALL, on a goroutine of its own, when what FLUSHALL has cut has ended.
func (p *Persistence) runSaveEmptied(b, before *BackgroundSave, text []byte, dir, name string) {
	defer crash.Guard()
	if before != nil {
		<-before.Done
	}
	file, err := p.createUncut(b, dir, false)
	if err == nil {
		if err = file.Write(text); err == nil {
			err = file.End(b)
		}
		if err == nil {
			err = p.nameUncut(b, file, name)
		}
		if err != nil {
			file.Remove()
		}
	}
	p.flusher.Alone(func() {
		p.Ended(b)
		if err == nil {
			p.saved(b.dirty, time.Now())
			p.Log.Noticef("DB saved on disk")
		} else {
			p.Log.Warningf("%v", err)
		}
	})
	close(b.Done)
}
