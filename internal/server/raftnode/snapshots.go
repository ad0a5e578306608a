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
	"vermilion/internal/raftgroup"
	"vermilion/internal/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/persistence"
)

// A snapshot is an ordinary RDB file. Its position, size and checksum are in the write-ahead log.

// minLogSlack is the value of raftgroup.Config.MinLogSlack. It keeps a low raft-snapshot-log-size from slowing down the
// writers during every snapshot.
const minLogSlack = 128 << 20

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
	defer f.Close() //nolint:errcheck // the file is only read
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
//
// Waiting for another snapshot would hold up all other tasks. The task fails instead, but keeps a place in the queue of
// snapshots, and the node repeats it when its turn has come.
func (g *Group) beginSnapshot() (offset int64, write snapshotWriter, err error) {
	w, p := g.worker, g.persist
	w.CloseGate()
	defer w.OpenAndLeave()
	notify := func() {
		select {
		case g.snapshotTurn <- struct{}{}:
		default:
		}
	}
	if !p.TakeTurn(g, notify) {
		return 0, nil, errors.New("another snapshot or a script is running")
	}
	w.ReadClock()
	g.leaderLog.endBatch()
	options := rdb.WriteOptions{Version: rdb.Version} // compression would take most of the snapshot's CPU time
	b := p.BeginRDB(w, options, g.shared.SnapshotFields()...)
	write = func(ctx context.Context) (raftgroup.SnapshotFile, error) { return g.writeSnapshot(ctx, b) }
	return g.changes.Stream.State().Offset, write, nil
}

func (g *Group) writeSnapshot(ctx context.Context, b *persistence.BackgroundSave) (raftgroup.SnapshotFile, error) {
	defer context.AfterFunc(ctx, crash.Guarded(func() { b.Cancel() }))()
	walked := false
	file, err := g.dir.createSnapshot(func(w io.Writer) error {
		walked = true
		return g.persist.WriteSnapshot(b, func(chunk []byte) error {
			_, err := w.Write(chunk)
			return err
		})
	})
	if !walked {
		b.Cancel()
		_ = g.persist.WriteSnapshot(b, nil) // ends the snapshot
	}
	g.persist.EndSnapshot(b, nil)
	switch {
	case err == nil:
		g.log.Noticef("Raft snapshot written: %d bytes in %.3f seconds", file.Size, time.Since(b.Began).Seconds())
	case !errors.Is(err, persistence.ErrCanceled):
		g.log.Warningf("Can't write a Raft snapshot, so the log keeps growing: %v", err)
	}
	return file, err
}

// load performs raftgroup.TaskLoad.
func (g *Group) load(ctx context.Context, t raftgroup.Task) error {
	began := time.Now()
	var db int
	err := g.persist.Replace(ctx, g.worker, persistence.Replacement{
		Source: "a Raft snapshot",
		Size:   t.File.Size,
		Retire: g.retireDataset,
		Fill: func(load persistence.LoadFunc) (err error) {
			db, err = g.loadFile(ctx, t.File, load)
			return err
		},
		Adopt: func() {
			history := replication.History{ID: t.History, PrevID: replication.NoID, PrevEnd: -1}
			g.changes.Restart(history, t.Offset, db)
			g.changes.Stream.CreateBacklog()
			g.log.Noticef("Raft snapshot loaded: %.3f seconds", time.Since(began).Seconds())
		},
	})
	if errors.Is(err, persistence.ErrCanceled) { // the server is exiting, which is not a failure of the node
		<-ctx.Done()
	}
	return err
}

// loadFile loads a snapshot file, and returns the database that is selected in the log after it.
func (g *Group) loadFile(
	ctx context.Context, file raftgroup.SnapshotFile, load persistence.LoadFunc,
) (db int, err error) {
	g.persist.DisownRDB()
	err = g.dir.readSnapshot(ctx, file, func(in io.Reader) (err error) {
		db, err = load(in)
		return err
	})
	if err != nil {
		return 0, fmt.Errorf("loading the Raft snapshot: %w", err)
	}
	if db < 0 || db >= g.space.Databases() {
		return 0, fmt.Errorf("the Raft log uses database %d, but databases is %d", db, g.space.Databases())
	}
	g.persist.RetireFiles(g.worker, g.isNew)
	g.isNew = false
	return db, nil
}

// waitsForChanges reports whether a client watches keys, is blocked on keys, or caches values.
func waitsForChanges(s *engine.Session) bool {
	return s.WatchedKeys() != 0 || (s.Blocked != nil && len(s.Blocked.Keys) != 0) || s.Roles.Tracking != nil
}

// retireDataset disconnects everything that depends on the old data. g.worker holds the gate exclusively.
func (g *Group) retireDataset() {
	w := g.worker
	g.feeder.close(w)
	g.verifier.dataset.Add(1)
	g.replicas.DisconnectAll(w)
	// Loading a key does not count as a change for these clients, so they would miss the writes in the snapshot.
	for _, s := range g.engine.ClientsWhere(waitsForChanges) {
		s.KillAsync(w, engine.ErrKilled)
	}
}
