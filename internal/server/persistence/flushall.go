package persistence

import (
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/server/engine"
)

// flushAll implements FLUSHALL for an event loop. It cancels a running snapshot, because a restart from that snapshot's
// file would bring the flushed data back.
func (p *Persistence) flushAll(l *engine.Loop, w *keyspace.Worker, lazy bool) {
	p.CancelSave()
	w.Dirty += p.space.FlushAll(w, lazy)
	// A Raft group does not restart from the RDB file, and may yet discard this command.
	if len(p.cfg.Save) == 0 || p.engine.InGroup() {
		return
	}
	if l.ScriptCaller == nil && !p.engine.InExclusiveExec() {
		l.DeferReplyUntil(p.saveAfterFlush(w))
		return
	}
	// A snapshot at this point would have half of the script or transaction.
	done := l.DeferReply()
	l.Post(func() { w.Exclusively(func() { p.saveAfterUnit(w, func() { done(nil) }) }) })
}

// maxSavedInMemory is the size of the dataset up to which saveAfterFlush takes no noticeable time or memory.
const maxSavedInMemory = 2 << 20

// saveAfterUnit replaces the RDB file after a script or transaction with FLUSHALL, which may have written any amount
// since. It calls done afterwards, but does not wait for other work. w must hold the gate exclusively.
func (p *Persistence) saveAfterUnit(w *keyspace.Worker, done func()) {
	doneAfter := func(written <-chan struct{}) {
		go crash.Guarded(func() {
			<-written
			done()
		})()
	}
	p.CancelSave()
	isReady := p.Quiescent() && !p.Incomplete()
	switch {
	case isReady && (p.engine.Keys() == 0 || p.space.LiveMemory()+p.space.ColdBytes() <= maxSavedInMemory):
		doneAfter(p.saveAfterFlush(w))
	case isReady && (p.running == nil || p.running.IsCanceled()):
		p.Enqueue(&done, func(w *keyspace.Worker) bool {
			if p.startScheduledSave(w) {
				doneAfter(p.saving.Done)
			} else {
				done()
			}
			return true
		})
		p.StartQueued(w)
	default:
		p.Enqueue(forSave, p.startScheduledSave)
		done()
	}
}

// saveAfterFlush replaces the RDB file after FLUSHALL, so that a restart does not restore the flushed data. The dataset
// is small, so the snapshot is encoded in memory immediately and written in the background. The returned channel is
// closed when the write has succeeded or failed. w must hold the gate exclusively.
func (p *Persistence) saveAfterFlush(w *keyspace.Worker) (written <-chan struct{}) {
	saver := snapshot.NewSaver(p.space, w, p.cfg, p.FileInfo(), snapshot.Options(p.cfg, p.cfg.RdbVersion))
	var data []byte
	_ = saver.All(w, func(chunk []byte) error { // writing to memory cannot fail
		data = append(data, chunk...)
		return nil
	}, func() {})
	b := &BackgroundSave{snapshotEncoder: saver, Began: time.Now(), dirty: p.dirty(), imports: p.cfg.ImportMode,
		point: p.markSave(w), Done: make(chan struct{})}
	prev := p.saving
	p.saving = b
	go p.runSaveAfterFlush(b, prev, data, p.cfg.Dir(), p.cfg.Dbfilename)
	return b.Done
}

// runSaveAfterFlush writes the RDB file for FLUSHALL. It first waits for the canceled snapshot prev, if any, to end. It
// runs on its own goroutine.
func (p *Persistence) runSaveAfterFlush(b, prev *BackgroundSave, data []byte, dir, name string) {
	defer crash.Guard()
	if prev != nil {
		<-prev.Done
	}
	file, err := p.createUnlessCanceled(b, dir, false)
	if err == nil {
		if err = file.Write(data); err == nil {
			err = file.Finish(b)
		}
		if err == nil {
			err = p.installUnlessCanceled(b, file, name)
		}
		if err != nil {
			file.Remove()
		}
	}
	p.EndSnapshot(b, func(*keyspace.Worker) {
		if err == nil {
			p.recordSave(b.point, b.dirty, b.imports)
			p.log.Noticef("DB saved on disk")
		} else {
			p.log.Warningf("%v", err)
		}
	})
}
