package persistence

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"

	"vermilion/internal/keyspace"
)

// This file implements the cancellation of snapshots. Only one snapshot runs at a time, whether it is for BGSAVE, a
// full synchronization, an AOF base or a backup.
//
// BackgroundSave.Cancel returns immediately. The snapshot ends shortly afterward, and its temporary file never gets its
// final name. CancelSave, CancelRewrite and CancelBackup each cancel one kind of snapshot and clean up the related
// state. CloseGateAfterSnapshots cancels any kind and waits for it to end.

// ErrCanceled is the error of a snapshot that was canceled.
var ErrCanceled = errors.New("the snapshot was canceled")

// Cancel makes the snapshot end early, without waiting for it. It reports whether this was the first call.
func (b *BackgroundSave) Cancel() (first bool) {
	if b.canceled.Swap(true) {
		return false
	}
	if b.OnCancel != nil {
		b.OnCancel()
	}
	return true
}

// IsCanceled reports whether Cancel has been called. Any goroutine may call it.
func (b *BackgroundSave) IsCanceled() bool { return b.canceled.Load() }

// CancelSave cancels a running snapshot for an RDB file or for replicas. The gate must be held exclusively.
func (p *Persistence) CancelSave() {
	if p.saving != nil {
		p.saving.Cancel()
	}
}

// CancelSaveAndRemove is like CancelSave, but also removes the temporary file. It is used at shutdown, when the process
// may exit before the snapshot removes that file itself.
func (p *Persistence) CancelSaveAndRemove() {
	p.CancelSave()
	// Files are created under renameMu, and never for a canceled snapshot. So none can appear after this removal.
	p.renameMu.Lock()
	defer p.renameMu.Unlock()
	_ = p.engine.FS.Remove(filepath.Join(p.cfg.Dir(), tempBackgroundRDB())) // the file may not exist
}

// CloseGateAfterSnapshots acquires the gate exclusively at a moment when no snapshot is running, so that the caller can
// replace the dataset or its files. It cancels a running snapshot, and releases the gate while waiting for that
// snapshot to end. If ctx is done, it stops waiting, so a snapshot may still be running. It always returns with the
// gate held.
func (p *Persistence) CloseGateAfterSnapshots(w *keyspace.Worker, ctx context.Context) {
	p.queue.holds.Add(1)
	defer p.queue.holds.Add(-1)
	for {
		p.engine.CloseGateBetweenScripts(w, ctx)
		b := cmp.Or(p.running, p.saving)
		if b == nil || ctx.Err() != nil {
			return
		}
		b.Cancel()
		w.OpenAndLeave()
		select {
		case <-b.Done:
		case <-ctx.Done():
		}
	}
}

// createUnlessCanceled creates the temporary file of b, unless b has been canceled.
func (p *Persistence) createUnlessCanceled(b *BackgroundSave, dir string, incrementalSync bool) (*File, error) {
	p.renameMu.Lock()
	defer p.renameMu.Unlock()
	if b.IsCanceled() {
		return nil, ErrCanceled
	}
	return p.createRDB(dir, tempBackgroundRDB(), incrementalSync)
}

// installUnlessCanceled installs the file of b, unless b has been canceled.
func (p *Persistence) installUnlessCanceled(b *BackgroundSave, file *File, name string) error {
	p.renameMu.Lock()
	defer p.renameMu.Unlock()
	if b.IsCanceled() {
		return ErrCanceled
	}
	if b.isJournalBase {
		return p.installBase(file, b.point)
	}
	return p.installRDB(file, name, b.point)
}
