package raftdir

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"

	"vermilion/internal/base/fsys"
	"vermilion/internal/protocol/raftgroup"
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// summer computes the size and the checksum of what is written to it.
type summer struct{ file *raftgroup.SnapshotFile }

func (s summer) Write(p []byte) (int, error) {
	s.file.Size += int64(len(p))
	s.file.Checksum = crc32.Update(s.file.Checksum, castagnoli, p)
	return len(p), nil
}

// CreateSnapshot writes a new snapshot file with the output of fill.
func (d Dir) CreateSnapshot(fill func(io.Writer) error) (file raftgroup.SnapshotFile, err error) {
	file.Name = fmt.Sprintf("%s%016x.rdb", snapshotPrefix, randomID())
	err = d.writeFile(file.Name, func(w io.Writer) error {
		return fill(SnapshotWriter{io.MultiWriter(w, summer{&file}), w.(*fsys.SyncingWriter).Wait})
	})
	return file, err
}

// SnapshotWriter is the writer that CreateSnapshot passes to fill.
type SnapshotWriter struct {
	io.Writer
	AwaitSync func() error // see fsys.SyncingWriter.Wait
}

// ReadSnapshot passes the content of a snapshot file to consume. If the file differs from its description, it returns
// raftgroup.ErrSnapshotDamaged, whatever consume has returned.
func (d Dir) ReadSnapshot(ctx context.Context, file raftgroup.SnapshotFile, consume func(io.Reader) error) error {
	path := d.Join(file.Name)
	f, err := d.FS.OpenFile(path, os.O_RDONLY, 0)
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

// RemoveSnapshot removes a snapshot file. One that remains only wastes space until the next start.
func (d Dir) RemoveSnapshot(name string) { _ = d.FS.Remove(d.Join(name)) }

// RemoveSnapshotsExcept removes the snapshot files that the log does not refer to.
func (d Dir) RemoveSnapshotsExcept(keep string) {
	for _, name := range d.namesWithPrefix(snapshotPrefix) {
		if name != keep {
			d.RemoveSnapshot(name)
		}
	}
}
