package migrate

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
)

// spool is a pipe that holds any amount of bytes, in files, which are gone when they have been read. So a source is
// never held up by a slow target: a master drops a replica that lets more than client-output-buffer-limit wait, and
// until a snapshot is fetched it keeps a process for it. One goroutine writes, one reads.
type spool struct {
	dir     string
	segment int64        // the size of the files
	idle    func() error // if set, the reader calls it before it waits

	mu       sync.Mutex
	more     sync.Cond
	segments []*os.File // the first has what is read next
	written  int64
	read     int64
	err      error // what comes after the last byte
	closed   bool
}

// errSpool says that what waits cannot be kept.
var errSpool = errors.New("what waits for the target needs room on a disk (--spool)")

func newSpool(dir string) *spool {
	s := &spool{dir: dir, segment: 64 << 20}
	s.more.L = &s.mu
	return s
}

// Write adds bytes.
func (s *spool) Write(p []byte) (n int, err error) {
	for len(p) > 0 {
		s.mu.Lock()
		if s.closed {
			s.mu.Unlock()
			return n, io.ErrClosedPipe
		}
		at, room := s.written%s.segment, s.segment-s.written%s.segment
		if at == 0 {
			if err = s.grow(); err != nil {
				s.mu.Unlock()
				return n, fmt.Errorf("%w: %w", errSpool, err)
			}
		}
		f := s.segments[len(s.segments)-1]
		s.mu.Unlock()
		part, err := f.WriteAt(p[:min(int64(len(p)), room)], at)
		n += part
		if err != nil {
			return n, fmt.Errorf("%w: %w", errSpool, err)
		}
		p = p[part:]
		s.mu.Lock()
		s.written += int64(part)
		s.mu.Unlock()
		s.more.Signal()
	}
	return n, nil
}

func (s *spool) grow() error {
	f, err := os.CreateTemp(s.dir, "redis-migrate-*")
	if err != nil {
		return err
	}
	os.Remove(f.Name()) // where an open file can be removed, a killed process leaves nothing behind
	s.segments = append(s.segments, f)
	return nil
}

// drop removes the first segment, which was read.
func (s *spool) drop() {
	f := s.segments[0]
	s.segments = s.segments[1:]
	f.Close()
	os.Remove(f.Name()) // fails where it was removed while it was open
}

// Read returns what was written. It waits for bytes while there are none.
func (s *spool) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.read == s.written && s.err == nil && s.idle != nil {
		s.mu.Unlock()
		err := s.idle()
		s.mu.Lock()
		if err != nil {
			return 0, err
		}
	}
	for s.read == s.written && s.err == nil {
		s.more.Wait()
	}
	if s.read == s.written {
		return 0, s.err
	}
	at := s.read % s.segment
	most := min(int64(len(p)), s.written-s.read, s.segment-at)
	f := s.segments[0]
	s.mu.Unlock()
	n, err := f.ReadAt(p[:most], at)
	s.mu.Lock()
	s.read += int64(n)
	if n > 0 && s.read%s.segment == 0 {
		s.drop()
	}
	if errors.Is(err, io.EOF) && n > 0 {
		err = nil
	}
	return n, err
}

// end has the reader get an error after all that was written.
func (s *spool) end(err error) {
	s.mu.Lock()
	if s.err == nil {
		s.err = err
	}
	s.mu.Unlock()
	s.more.Signal()
}

// close removes the files. The reader has ended; further writes return an error.
func (s *spool) close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for len(s.segments) > 0 {
		s.drop()
	}
}
