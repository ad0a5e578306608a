package wal

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"slices"

	pb "go.etcd.io/raft/v3/raftpb"

	"vermilion/internal/base/fsys"
)

const (
	// temporaryName is the name of a new segment until it is durable.
	temporaryName = "segment.tmp"
	// maxPreallocation is the number of zeros that are written ahead of the records at a time.
	maxPreallocation = 256 << 10
	// largeRecord is the size from which preallocation, which writes every block twice, costs more than it saves.
	largeRecord = 32 << 10
	// maxIdleBuffer is the largest write buffer that is kept for the next Save.
	maxIdleBuffer = 4 << 20
	// deletionBudget is the number of bytes after which a Save stops deleting segments. Deleting takes about a
	// millisecond per megabyte.
	deletionBudget = 8 << 20
)

// Save applies the updates in order and makes them durable. After a crash, the log has either all of them or none.
// Readers see them once they are durable.
//
// After an error, the log is unchanged and Save may be called again, unless the error is ErrSyncFailed. If the node
// stops before a later Save has succeeded, the next Open may still find the updates of the failed one.
//
// Each Save also deletes a limited amount of obsolete segments. A Save without updates does only that.
func (l *Log) Save(updates []Update) error {
	if l.failure != nil {
		return l.failure
	}
	if len(updates) > 0 {
		if err := l.save(updates); err != nil {
			l.deleteAllObsolete() // the disk may be full
			return err
		}
	}
	l.deleteObsolete(deletionBudget)
	return nil
}

func (l *Log) save(updates []Update) error {
	if err := l.prepareTail(); err != nil {
		return err
	}
	changes, err := l.planChanges(l.changes[:0], updates)
	if err != nil || len(changes) == 0 {
		return err
	}
	l.changes = changes
	defer clear(changes) // lets the entries be collected
	size, err := l.writeRecord(changes)
	if err != nil {
		return err
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.tail().end += size
	for i := range changes {
		c := &changes[i]
		if c.kind == kindOrigin {
			l.obsolete = append(l.obsolete, l.segments[:c.origin.segment-l.segments[0].number]...)
		}
		l.apply(c)
	}
	return nil
}

// prepareTail makes the last segment ready for a record. After an error, the next call continues where it stopped.
func (l *Log) prepareTail() error {
	if l.torn {
		if err := l.eraseTornRecord(); err != nil {
			return err
		}
	}
	if l.file == nil || (l.tail().end > l.segmentSize && !l.unsealed) {
		if err := l.beginSegment(); err != nil {
			return err
		}
	}
	if l.unsealed {
		return l.sealPrevious()
	}
	return nil
}

// writeRecord adds a durable record to the last segment, and returns its size.
func (l *Log) writeRecord(changes []change) (int, error) {
	if recordSize(changes) > maxRecordSize {
		return 0, fmt.Errorf("the updates are larger than the limit of %d bytes", maxRecordSize)
	}
	tail := l.tail()
	size := int(recordSize(changes))
	b, err := tail.appendRecord(slices.Grow(l.buffer[:0], size), tail.end, l.fileSize, changes)
	if err != nil {
		return 0, err
	}
	// Extending the file before it is full keeps the minimum file size ahead of the records, which exposes truncation.
	if size < largeRecord && l.fileSize-tail.end-size < l.preallocation()/4 {
		b = append(b, make([]byte, l.preallocation())...)
	}
	if cap(b) <= maxIdleBuffer {
		l.buffer = b
	}
	n, err := writeAt(l.file, b, tail.end)
	if n < size { // the zeros are optional
		l.torn = true
		_ = l.eraseTornRecord() // frees the space now; prepareTail tries again
		return 0, err
	}
	if err := l.sync(l.file); err != nil {
		return 0, err
	}
	l.fileSize = max(l.fileSize, tail.end+n)
	return size, nil
}

func (l *Log) preallocation() int { return min(l.segmentSize/2, maxPreallocation) }

// eraseTornRecord restores the zeros after the last record. It cannot simply truncate the file there, because the
// records state a minimum file size.
func (l *Log) eraseTornRecord() error {
	if err := l.file.Truncate(int64(l.fileSize)); err != nil {
		return err
	}
	end := l.tail().end
	if _, err := writeAt(l.file, make([]byte, l.fileSize-end), end); err != nil {
		return err
	}
	l.torn = false
	return nil
}

// beginSegment creates the next segment and makes it the last one.
func (l *Log) beginSegment() error {
	h := header{salt: l.salt, number: 1}
	if l.file != nil {
		h.number, h.previousEnd = l.tail().number+1, l.tail().end
	}
	checkpoint := []change{
		messageChange(kindState, &pb.HardState{Term: new(l.term), Vote: new(l.vote), Commit: new(l.commit)}),
		messageChange(kindSnapshot, l.snapshot),
		originChange(l.origin),
	}
	end := segmentHeaderSize + int(recordSize(checkpoint))
	fileSize := end + l.preallocation()
	b, err := h.appendRecord(h.append(l.buffer[:0]), segmentHeaderSize, fileSize, checkpoint)
	if err != nil {
		return err
	}
	f, err := l.createFile(l.path(h.number), append(b, make([]byte, fileSize-end)...))
	if err != nil {
		return err
	}
	if l.file != nil {
		_ = l.file.Close() // its records are durable
		l.unsealed = true
	}
	l.file, l.fileSize = f, fileSize

	l.mu.Lock()
	defer l.mu.Unlock()
	l.addSegment(h, end)
	return nil
}

// createFile creates a durable file atomically, and opens it for writing.
func (l *Log) createFile(path string, data []byte) (fsys.File, error) {
	temporary := filepath.Join(l.dir, temporaryName)
	if err := l.writeFile(temporary, os.O_CREATE|os.O_TRUNC, data, 0); err != nil {
		return nil, err
	}
	if err := l.fs.Rename(temporary, path); err != nil {
		return nil, err
	}
	if err := l.syncDir(); err != nil {
		return nil, err
	}
	return l.fs.OpenFile(path, os.O_WRONLY, 0)
}

// sealPrevious records in the segment before the last that it has a successor.
func (l *Log) sealPrevious() error {
	s := l.segments[len(l.segments)-2]
	seal := make([]byte, recordHeaderSize)
	s.finishRecord(seal, s.end, 0)
	if err := l.writeFile(l.path(s.number), 0, seal, s.end); err != nil {
		return err
	}
	l.unsealed = false
	return nil
}

// writeFile opens a file with the additional flags, writes data at offset, and syncs it.
func (l *Log) writeFile(path string, flags int, data []byte, offset int) error {
	f, err := l.fs.OpenFile(path, os.O_WRONLY|flags, fsys.PrivateFileMode)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // the sync reports any write error
	if _, err := writeAt(f, data, offset); err != nil {
		return err
	}
	return l.sync(f)
}

func writeAt(f fsys.File, data []byte, offset int) (int, error) {
	if _, err := f.Seek(int64(offset), io.SeekStart); err != nil {
		return 0, err
	}
	return f.Write(data)
}

func (l *Log) sync(f fsys.File) error { return l.checkSync(f.Sync()) }

func (l *Log) syncDir() error {
	err := l.fs.SyncDir(l.dir)
	if pathErr, ok := errors.AsType[*fs.PathError](err); ok && pathErr.Op == "open" {
		return err // no fsync has failed; the process may merely be out of file descriptors
	}
	return l.checkSync(err)
}

// checkSync makes the error of an fsync permanent.
func (l *Log) checkSync(err error) error {
	if err == nil {
		return nil
	}
	l.failure = fmt.Errorf("%w: %w", ErrSyncFailed, err)
	return l.failure
}

// deleteObsolete deletes obsolete segments until it has freed budget bytes. Those that it fails to delete are left for
// the next call. The directory needs no sync, because recovery ignores obsolete segments.
func (l *Log) deleteObsolete(budget int64) {
	l.obsolete = slices.DeleteFunc(l.obsolete, func(s segment) bool {
		if budget <= 0 {
			return false
		}
		err := l.fs.Remove(l.path(s.number))
		if err == nil {
			budget -= int64(s.end)
		}
		return err == nil || errors.Is(err, fs.ErrNotExist)
	})
}

func (l *Log) deleteAllObsolete() { l.deleteObsolete(math.MaxInt64) }
