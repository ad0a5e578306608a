package persistence

import (
	"context"
	"path/filepath"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/snapshot"
)

// KeepCopy saves the dataset as a kept file, and returns its name, or "" if the dataset is empty; see
// datadir.Dir.KeepCopy. It cancels a running snapshot. w must be outside the gate.
func (p *Persistence) KeepCopy(ctx context.Context, w *keyspace.Worker) (name string, err error) {
	var hasData bool
	w.Exclusively(func() { hasData = p.engine.HasData() })
	if !hasData {
		return "", nil
	}
	p.CloseGateAfterSnapshots(w, ctx)
	if ctx.Err() != nil || p.engine.Lifecycle.Exiting.Load() {
		w.OpenAndLeave()
		return "", ErrCanceled
	}
	w.ReadClock()
	dir := p.configuredDir()
	b := p.BeginRDB(w, snapshot.Options(p.cfg, 0)) // rdb-version may be too old for the data
	w.OpenAndLeave()
	defer p.EndSnapshot(b, nil)
	defer context.AfterFunc(ctx, func() {
		defer crash.Guard()
		b.Cancel()
	})()
	err = p.saveTo(b, filepath.Dir(dir.RDB), true, func(file *File) (err error) {
		name, err = dir.KeepCopy(filepath.Join(file.dir, file.tempName))
		return err
	})
	return name, err
}
