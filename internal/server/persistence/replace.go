package persistence

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/persist/datadir"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/server/engine"
)

// A LoadFunc loads an RDB stream. It returns the database that is selected in the replication stream that follows.
type LoadFunc func(in io.Reader) (db int, err error)

// A Replacement describes the snapshot of another server that is to replace the dataset.
type Replacement struct {
	Source string // what replaces the dataset, for messages; for example "a Raft snapshot"
	Size   int64  // in bytes; 0 if unknown
	// If Staged is set, the snapshot is loaded into a second keyspace, and the old data survives a failure. If Async is
	// set too, clients may read the old data meanwhile.
	Staged, Async bool

	// Retire is called just before the old data is removed, with the gate held exclusively.
	Retire func()
	// Fill passes the snapshot to load. It is called outside the gate, in the loading state.
	Fill func(load LoadFunc) error
	// Adopt is called when the new data is in place and no client has seen it yet, with the gate held exclusively.
	Adopt func()
}

// Replace replaces the dataset. It cancels a backup and a running snapshot, and stops the AOF until the new data is
// complete. w must be outside the gate.
//
// It returns the error of r.Fill or of ctx, or ErrCanceled if the server is exiting. After an error, the dataset is
// either the old one or empty, never partially loaded.
func (p *Persistence) Replace(ctx context.Context, w *keyspace.Worker, r Replacement) error {
	state := &Loading{LoadState: engine.LoadState{Began: time.Now(), Async: r.Staged && r.Async}}
	state.Total.Store(r.Size)
	state.Slow.Store(r.Size == 0)
	staging, err := p.beginReplace(ctx, w, r, state)
	if err != nil {
		return err
	}
	workers := p.Loaders
	if r.Staged {
		workers = make([]*keyspace.Worker, len(p.Loaders))
		for i := range workers {
			workers[i] = staging.NewWorker()
		}
	}
	var loaded snapshot.Loaded
	err = r.Fill(func(in io.Reader) (db int, err error) {
		loaded, err = p.loadFrom(in, state, workers, loadReplica)
		return state.Stream.DB, err
	})
	p.engine.CloseGateBetweenScripts(w, ctx)
	defer w.OpenAndLeave()
	defer p.engine.ServeOnLoop(w)
	if err = cmp.Or(err, ctx.Err()); err != nil {
		p.abandonReplace(w, staging)
		return err
	}
	if r.Staged {
		r.Retire()
		p.stopJournal(lastPart)
		p.space.ReplaceWith(w, staging)
		state.staged.Commit()
	} else {
		p.space.TouchLoaded(w)
	}
	p.loaded = loaded
	r.Adopt()
	if p.received.size != 0 { // otherwise the journal starts with a snapshot of its own
		p.rebaseJournal(datadir.RDBIsLater)
	}
	p.changeLoading(nil)
	return nil
}

// beginReplace enters the loading state. It either empties the dataset or returns a staging keyspace.
func (p *Persistence) beginReplace(
	ctx context.Context, w *keyspace.Worker, r Replacement, state *Loading,
) (staging *keyspace.Space, err error) {
	w.Exclusively(func() { p.CancelBackup(r.Source + " is replacing the dataset") })
	p.CloseGateAfterSnapshots(w, ctx)
	defer func() {
		closes := p.PendingAOFCloses()
		w.OpenAndLeave()
		// Wait for the old AOF to close, so that the new AOF can start as soon as the data is loaded.
		for _, end := range closes {
			<-end
		}
	}()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	if p.engine.Lifecycle.Exiting.Load() {
		return nil, ErrCanceled
	}
	if p.AOF.Enabled() {
		p.stopAOF()
	}
	if r.Staged {
		if staging, err = p.space.NewStaging(); err != nil {
			p.log.Warningf("Can't allocate a temporary keyspace for the master's data: %v", err)
			return nil, fmt.Errorf("allocating a staging keyspace: %w", err)
		}
		state.staged = p.engine.Hooks.Sections.Stage()
	} else {
		r.Retire()
		p.clearDataset(w, p.cfg.ReplicaLazyFlush)
	}
	p.followRDBPath()
	p.received = p.pointWithoutJournal()
	p.changeLoading(state)
	return staging, nil
}

// abandonReplace removes partially loaded data and leaves the loading state. w holds the gate exclusively.
func (p *Persistence) abandonReplace(w *keyspace.Worker, staging *keyspace.Space) {
	if staging != nil {
		staging.Discard()
	} else {
		p.clearDataset(w, p.cfg.ReplicaLazyFlush)
		// The files on disk now hold more data than the empty keyspace, and must not be overwritten.
		p.engine.Conditions.Set(engine.DataDiscarded, true)
	}
	p.SetLoading(nil) // changeLoading would restart the AOF, which must stay off until the data is complete
}

// clearDataset removes all keys and all other state of the dataset, before it is loaded again. w must hold the gate
// exclusively.
func (p *Persistence) clearDataset(w *keyspace.Worker, lazy bool) {
	p.stopJournal(lastPart)
	p.space.FlushAll(w, lazy)
	p.engine.Hooks.Sections.Clear()
}
