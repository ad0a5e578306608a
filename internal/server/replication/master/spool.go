package master

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
)

// A diskless transfer runs at the pace of its slowest replica, and no other snapshot can start meanwhile. Once the
// replicas have kept a queued snapshot waiting for spoolDelay, or writing clients for writerSpoolDelay, the rest of the
// transfer therefore goes to a spool. The snapshot then ends at the pace of the disk, and each replica is sent the
// remainder like an RDB file.
//
// If the spool cannot be created or is full, the transfer continues at the pace of the replicas. The unsent data then
// has to stay in memory, so writers are released only after they have waited for writerReleaseDelay in total.
const (
	spoolDelay         = time.Second
	writerSpoolDelay   = 50 * time.Millisecond
	writerReleaseDelay = time.Second
	// A spool takes only a fraction of the free disk space, so that the append-only file and the log can still grow.
	spoolSpaceDivisor = 2
	// While maxSpools spools exist, no full synchronization starts. This bounds the disk space, and leaves a spool for
	// every transfer that does start.
	maxSpools = 2
)

var errSpoolFull = errors.New("it has used up its share of the free disk space")

// A spool is a temporary file without a name. Its space is freed when its writer and all readers have closed it.
type spool struct {
	master     *Master
	users      atomic.Int32
	mu         sync.Mutex // guards file
	file       fsys.File
	limit      int64 // the maximum size
	size, sent int64 // bytes written, and bytes returned by next; used only by the writer
}

func (m *Master) newSpool(dir string) (*spool, error) {
	path := filepath.Join(dir, fmt.Sprintf("temp-spool-%d.rdb", os.Getpid()))
	file, err := m.engine.FS.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, fsys.PrivateFileMode)
	if err != nil {
		return nil, err
	}
	if err := m.engine.FS.Remove(path); err != nil {
		_ = file.Close() // nothing has been written
		return nil, err
	}
	s := &spool{master: m, file: file, limit: math.MaxInt64}
	if available, known := m.engine.FS.Available(dir); known {
		s.limit = available / spoolSpaceDivisor
	}
	s.users.Store(1)
	m.spools.Add(1)
	return s, nil
}

// append writes p at the end of the file. After an error, the earlier content can still be read, but nothing more may
// be appended.
func (s *spool) append(p []byte) error {
	if s.size+int64(len(p)) > s.limit {
		return errSpoolFull
	}
	if _, err := s.file.Write(p); err != nil {
		return err
	}
	s.size += int64(len(p))
	return nil
}

// next returns the next chunk to send. It reuses buf.
func (s *spool) next(buf []byte) ([]byte, error) {
	buf = append(buf[:0], make([]byte, min(s.size-s.sent, sendChunkSize))...)
	if n, err := s.ReadAt(buf, s.sent); n < len(buf) {
		return nil, fmt.Errorf("can't read the temporary file: %w", err)
	}
	s.sent += int64(len(buf))
	return buf, nil
}

// ReadAt implements io.ReaderAt.
func (s *spool) ReadAt(p []byte, offset int64) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.file.ReadAt(p, offset)
}

// Close ends one use of the spool. It always returns nil.
func (s *spool) Close() error {
	if s.users.Add(-1) == 0 {
		go func() { // freeing a large file takes too long for an event loop
			defer crash.Guard()
			_ = s.file.Close() // the content is no longer needed
			s.master.spools.Add(-1)
		}()
	}
	return nil
}

// spoolReader reads the remainder of a diskless transfer.
type spoolReader struct {
	io.Reader
	io.Closer
}

// remainder returns a reader of prefix, followed by what next has not returned. Nothing may be appended afterward.
func (s *spool) remainder(prefix []byte) spoolReader {
	s.users.Add(1)
	rest := io.NewSectionReader(s, s.sent, s.size-s.sent)
	return spoolReader{io.MultiReader(bytes.NewReader(prefix), exactly(rest.Size(), rest)), s}
}

// readsSpool reports whether the replica is being sent the remainder of a diskless transfer.
func (r *Replica) readsSpool() bool {
	_, ok := r.file.(spoolReader)
	return ok
}

// hasSpoolCapacity reports whether a full synchronization may start; see maxSpools.
func (m *Master) hasSpoolCapacity() bool { return m.spools.Load() < maxSpools }
