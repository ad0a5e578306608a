package raftnode

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/persist/snapshot"
	"vermilion/internal/raftgroup"
	"vermilion/internal/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/persistence"
)

// A snapshot is an ordinary RDB file. Its position, size and checksum are in the write-ahead log.

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// summer computes the size and the checksum of what is written to it.
type summer struct{ file *raftgroup.SnapshotFile }

func (s summer) Write(p []byte) (int, error) {
	s.file.Size += int64(len(p))
	s.file.Checksum = crc32.Update(s.file.Checksum, castagnoli, p)
	return len(p), nil
}

// createSnapshot writes a new snapshot file with the output of fill.
func (d directory) createSnapshot(fill func(io.Writer) error) (file raftgroup.SnapshotFile, err error) {
	file.Name = fmt.Sprintf("%s%016x.rdb", snapshotPrefix, randomID())
	err = d.writeFile(file.Name, func(w io.Writer) error { return fill(io.MultiWriter(w, summer{&file})) })
	return file, err
}

// readSnapshot passes the content of a snapshot file to consume. If the file differs from its description, it returns
// raftgroup.ErrSnapshotDamaged, whatever consume has returned.
func (d directory) readSnapshot(ctx context.Context, file raftgroup.SnapshotFile, consume func(io.Reader) error) error {
	path := d.join(file.Name)
	f, err := d.fs.OpenFile(path, os.O_RDONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%s: %w", path, raftgroup.ErrSnapshotDamaged)
	}
	if err != nil {
		return err
	}
	defer f.Close()
	found := raftgroup.SnapshotFile{Name: file.Name}
	in := io.TeeReader(contextReader{ctx, f}, summer{&found})
	consumeErr := consume(in)
	if _, err := io.Copy(io.Discard, in); err != nil {
		return err
	}
	if found != file {
		return fmt.Errorf("%s: %w", path, raftgroup.ErrSnapshotDamaged)
	}
	return consumeErr
}

// contextReader is a reader that fails once its context is canceled.
type contextReader struct {
	ctx context.Context
	io.Reader
}

func (r contextReader) Read(p []byte) (int, error) {
	if err := r.ctx.Err(); err != nil {
		return 0, err
	}
	return r.Reader.Read(p)
}

// snapshotWriter writes the file of a snapshot that has begun.
type snapshotWriter func(ctx context.Context) (raftgroup.SnapshotFile, error)

// beginSnapshot performs raftgroup.TaskSnapshot. Unless it fails, the caller must call write.
func (g *Group) beginSnapshot() (offset int64, write snapshotWriter, err error) {
	w, p := g.worker, g.Persist
	w.CloseGate()
	defer w.OpenAndLeave()
	if p.SnapshotRunning() || !p.Quiescent() {
		return 0, nil, errors.New("another snapshot or a script is running")
	}
	w.ReadClock()
	g.log.endBatch()
	options := rdb.WriteOptions{Version: rdb.Version, Compress: g.Cfg.Rdbcompression}
	b := p.BeginSnapshot(snapshot.NewSaver(g.Space, w, g.Cfg, p.FileInfo(), options))
	write = func(ctx context.Context) (raftgroup.SnapshotFile, error) { return g.writeSnapshot(ctx, b) }
	return g.Changes.Stream.State().Offset, write, nil
}

func (g *Group) writeSnapshot(ctx context.Context, b *persistence.BackgroundSave) (raftgroup.SnapshotFile, error) {
	defer context.AfterFunc(ctx, crash.Guarded(func() { b.Cancel() }))()
	walked := false
	file, err := g.dir.createSnapshot(func(w io.Writer) error {
		walked = true
		return g.Persist.WriteSnapshot(b, func(chunk []byte) error {
			_, err := w.Write(chunk)
			return err
		})
	})
	if !walked {
		b.Cancel()
		_ = g.Persist.WriteSnapshot(b, nil) // ends the snapshot
	}
	g.Persist.EndSnapshot(b)
	switch {
	case err == nil:
		g.Log.Noticef("Raft snapshot written: %d bytes in %.3f seconds", file.Size, time.Since(b.Began).Seconds())
	case !errors.Is(err, persistence.ErrCanceled):
		g.Log.Warningf("Can't write a Raft snapshot, so the log keeps growing: %v", err)
	}
	return file, err
}

// load performs raftgroup.TaskLoad.
func (g *Group) load(ctx context.Context, t raftgroup.Task) error {
	w, p := g.worker, g.Persist
	state := &persistence.Loading{LoadState: engine.LoadState{Began: time.Now()}}
	state.Total.Store(t.File.Size)
	if err := g.beginLoad(ctx, state); err != nil {
		return err
	}
	var loaded snapshot.Loaded
	err := g.dir.readSnapshot(ctx, t.File, func(in io.Reader) (err error) {
		loaded, err = p.LoadFrom(in, state, p.Loaders, persistence.LoadReplica)
		return err
	})
	if err == nil {
		p.RetireFiles(w, g.isNew)
		g.isNew = false
	}
	w.CloseGate()
	defer w.OpenAndLeave()
	defer p.ChangeLoading(nil) // after a failure, engine.DataUnconfirmed keeps clients away from the data
	if err != nil {
		return fmt.Errorf("loading the Raft snapshot: %w", err)
	}
	if state.Stream.DB < 0 || state.Stream.DB >= g.Space.Databases() {
		return fmt.Errorf("the Raft log uses database %d, but databases is %d", state.Stream.DB, g.Space.Databases())
	}
	p.Loaded = loaded
	history := replication.History{ID: t.History, PrevID: replication.NoID, PrevEnd: -1}
	g.Changes.Restart(history, t.Offset, state.Stream.DB)
	g.Changes.Stream.CreateBacklog()
	g.Log.Noticef("Raft snapshot loaded: %.3f seconds", time.Since(state.Began).Seconds())
	return nil
}

// waitsForChanges reports whether a client watches keys, is blocked on keys, or caches values.
func waitsForChanges(s *engine.Session) bool {
	return s.WatchedKeys() != 0 || (s.Blocked != nil && len(s.Blocked.Keys) != 0) || s.Roles.Tracking != nil
}

// beginLoad empties the dataset and enters the loading state.
func (g *Group) beginLoad(ctx context.Context, state *persistence.Loading) error {
	w, p := g.worker, g.Persist
	w.Exclusively(func() { p.CancelBackup("a Raft snapshot is replacing the dataset") })
	p.CloseGateAfterSnapshots(w, ctx)
	defer w.OpenAndLeave()
	if err := ctx.Err(); err != nil {
		return err
	}
	g.feeder.close(w)
	g.Replicas.DisconnectAll(w)
	// Loading a key does not count as a change for these clients, so they would miss the writes in the snapshot.
	for _, s := range g.ClientsWhere(waitsForChanges) {
		s.KillAsync(w, engine.ErrKilled)
	}
	p.ClearDataset(w, g.Cfg.ReplicaLazyFlush)
	// The RDB file is preserved, instead of being overwritten by a much smaller one.
	p.KnownFile = persistence.FileIdentity{}
	p.ChangeLoading(state)
	return nil
}
