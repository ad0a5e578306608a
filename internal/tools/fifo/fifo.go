// Package fifo buffers a stream on disk, so that a tool can read from a master at full speed even if what follows is
// slow. Without it, data would pile up in the master, which would disconnect the tool at client-output-buffer-limit,
// and the master's snapshot child process would run longer.
package fifo

import (
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
)

// Buffer is an unbounded FIFO buffer on disk, stored in segment files that are deleted once they have been read. It
// supports one writer and one reader goroutine.
type Buffer struct {
	dir         string
	segmentSize int64        // size of each file, in bytes
	OnIdle      func() error // if not nil, called by Read before it blocks

	mu        sync.Mutex
	dataReady sync.Cond
	segments  []*os.File // oldest first
	written   int64
	read      int64
	err       error // returned by Read after the last byte
	closed    bool
}

// ErrWrite means that writing to the buffer failed.
var ErrWrite = errors.New("cannot buffer data on disk (see --spool)")

// New returns an empty buffer whose files are in dir and hold segmentSize bytes each.
func New(dir string, segmentSize int64) *Buffer {
	s := &Buffer{dir: dir, segmentSize: segmentSize}
	s.dataReady.L = &s.mu
	return s
}

// Write appends p to the buffer.
func (s *Buffer) Write(p []byte) (n int, err error) {
	for len(p) > 0 {
		s.mu.Lock()
		if s.closed {
			s.mu.Unlock()
			return n, io.ErrClosedPipe
		}
		at, free := s.written%s.segmentSize, s.segmentSize-s.written%s.segmentSize
		if at == 0 {
			if err = s.grow(); err != nil {
				s.mu.Unlock()
				return n, fmt.Errorf("%w: %w", ErrWrite, err)
			}
		}
		f := s.segments[len(s.segments)-1]
		s.mu.Unlock()
		part, err := f.WriteAt(p[:min(int64(len(p)), free)], at)
		n += part
		if err != nil {
			return n, fmt.Errorf("%w: %w", ErrWrite, err)
		}
		p = p[part:]
		s.mu.Lock()
		s.written += int64(part)
		s.mu.Unlock()
		s.dataReady.Signal()
	}
	return n, nil
}

func (s *Buffer) grow() error {
	f, err := os.CreateTemp(s.dir, "redis-buffer-*")
	if err != nil {
		return err
	}
	_ = os.Remove(f.Name()) // unlink it now, if the OS allows, so that a killed process leaves no files behind
	s.segments = append(s.segments, f)
	return nil
}

// drop closes and deletes the oldest segment.
func (s *Buffer) drop() {
	f := s.segments[0]
	s.segments = s.segments[1:]
	_ = f.Close()           // the content is no longer needed
	_ = os.Remove(f.Name()) // fails harmlessly if grow has already unlinked the file
}

// Read reads the next bytes, blocking while the buffer is empty.
func (s *Buffer) Read(p []byte) (int, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.read == s.written && s.err == nil && s.OnIdle != nil {
		s.mu.Unlock()
		err := s.OnIdle()
		s.mu.Lock()
		if err != nil {
			return 0, err
		}
	}
	for s.read == s.written && s.err == nil {
		s.dataReady.Wait()
	}
	if s.read == s.written {
		return 0, s.err
	}
	at := s.read % s.segmentSize
	size := min(int64(len(p)), s.written-s.read, s.segmentSize-at)
	f := s.segments[0]
	s.mu.Unlock()
	n, err := f.ReadAt(p[:size], at)
	s.mu.Lock()
	s.read += int64(n)
	if n > 0 && s.read%s.segmentSize == 0 {
		s.drop()
	}
	if errors.Is(err, io.EOF) && n > 0 {
		err = nil
	}
	return n, err
}

// End makes Read return err after all written bytes have been read.
func (s *Buffer) End(err error) {
	s.mu.Lock()
	if s.err == nil {
		s.err = err
	}
	s.mu.Unlock()
	s.dataReady.Signal()
}

// Close deletes the files. The reader must have finished. Later writes return an error.
func (s *Buffer) Close() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.closed = true
	for len(s.segments) > 0 {
		s.drop()
	}
}
