package persistence

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"

	"vermilion/internal/keyspace"
)

// Only one snapshot runs at a time, whether it is for BGSAVE, a full synchronization, an AOF base or a backup.
//
// BackgroundSave.Cancel returns immediately. The snapshot ends shortly afterward, and its file is not renamed.
// CancelSave, CancelRewrite and CancelBackup each cancel one kind of snapshot and clean up the related state.
// CloseGateAfterSnapshots cancels any kind and waits for it to end.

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

// SnapshotRunning reports whether a new snapshot has to wait, either because one of any kind is running, or because a
// canceled snapshot or a stopped log has not finished with its files. The caller must be inside the gate.
func (p *Persistence) SnapshotRunning() bool {
	return p.running != nil || p.Saving != nil || p.AOF.logClosing()
}

// CancelSave cancels a running snapshot for an RDB file or for replicas. The gate must be held exclusively.
func (p *Persistence) CancelSave() {
	if p.Saving != nil {
		p.Saving.Cancel()
	}
}

// CancelSaveAndRemove is CancelSave for shutdown. It also removes the temporary file, because the process may exit
// before the snapshot does so.
func (p *Persistence) CancelSaveAndRemove() {
	p.CancelSave()
	p.renameMu.Lock() // after this, the snapshot has either created its file or never will
	defer p.renameMu.Unlock()
	_ = p.FS.Remove(filepath.Join(p.Cfg.Dir(), tempBackgroundRDB())) // the file may not exist
}

// MarkEnded records that b is no longer running. The gate must be held exclusively. The caller must close b.Done after
// leaving the gate.
func (p *Persistence) MarkEnded(b *BackgroundSave) {
	if p.running == b {
		p.running = nil
	}
	if p.Saving == b { // after FLUSHALL, Saving may already be the save that follows the canceled snapshot
		p.Saving = nil
	}
}

// CloseGateAfterSnapshots acquires the gate exclusively at a moment when no snapshot is running, so that the caller can
// replace the dataset or its files. It cancels a running snapshot and waits outside the gate for it to end. If ctx is
// done, it stops waiting and returns, also with the gate held.
func (p *Persistence) CloseGateAfterSnapshots(w *keyspace.Worker, ctx context.Context) {
	for {
		p.CloseGateBetweenScripts(w, ctx)
		b := cmp.Or(p.running, p.Saving)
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
	return p.CreateRDB(dir, tempBackgroundRDB(), incrementalSync)
}

// installUnlessCanceled installs the file of b as the RDB file, unless b has been canceled.
func (p *Persistence) installUnlessCanceled(b *BackgroundSave, file *File, name string) error {
	p.renameMu.Lock()
	defer p.renameMu.Unlock()
	if b.IsCanceled() {
		return ErrCanceled
	}
	return p.installRDB(file, name)
}
