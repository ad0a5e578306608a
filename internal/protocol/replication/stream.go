package replication

import (
	"math"
	"slices"
	"sync"
	"sync/atomic"
)

// blockSize is the size in bytes of the blocks that store the backlog.
const blockSize = 16 << 10

// Stream is the replication stream. It keeps its tail, the backlog, in memory. A Stream is safe for concurrent use. No
// other lock is acquired while its mutex is held.
type Stream struct {
	mu          sync.Mutex
	history     History
	earlier     []Timeline // the timelines of the Lineage before the current one
	replicated  bool       // the dataset has a Lineage
	offset      int64      // master_repl_offset: bytes appended so far, plus commands counted by Skip
	backlogSize int64      // repl-backlog-size, in bytes
	reserved    int64      // see Reserve
	active      bool       // a backlog exists
	first       int64      // offset of the oldest retained byte
	base        int64      // offset of the first byte of blocks[0]
	blocks      [][]byte
	spare       []byte // a block to reuse, or nil
	memory      atomic.Int64
	readers     []*Reader
	limit       atomic.Int64 // see SetReadLimit
}

// A Reader is a cursor in the stream. The stream retains all data after the cursor until the Reader is closed.
type Reader struct {
	s   *Stream
	pos int64 // guarded by s.mu
}

// NewStream returns an empty stream that has no backlog until CreateBacklog is called.
func NewStream(backlogSize int64) *Stream {
	s := &Stream{history: NewHistory(), backlogSize: backlogSize}
	s.SetReadLimit(NoReadLimit)
	return s
}

// NoReadLimit is the argument of SetReadLimit that lets readers read the whole stream.
const NoReadLimit = math.MaxInt64

// SetReadLimit keeps readers from reading beyond an offset. The leader of a Raft group withholds the part of its stream
// that has not committed.
func (s *Stream) SetReadLimit(offset int64) { s.limit.Store(offset) }

// ReadLimit returns the argument of the last call of SetReadLimit.
func (s *Stream) ReadLimit() int64 { return s.limit.Load() }

// readableEnd returns the offset up to which readers may read. The caller must hold mu.
func (s *Stream) readableEnd() int64 { return min(s.offset, s.ReadLimit()) }

// State is a point-in-time view of a Stream.
type State struct {
	History
	Offset int64 // the current replication offset
	Active bool  // a backlog exists
	First  int64 // offset of the oldest byte in the backlog
	Memory int64 // memory used by the backlog, in bytes
}

// State returns the current state.
func (s *Stream) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return State{s.history, s.offset, s.active, s.first, s.Memory()}
}

// Memory returns the size of the backlog in bytes, including data retained only for readers. It acquires no lock.
func (s *Stream) Memory() int64 { return s.memory.Load() }

// setBlocks replaces the blocks and updates the memory usage.
func (s *Stream) setBlocks(blocks [][]byte) {
	s.blocks = blocks
	s.memory.Store(int64(len(blocks)) * blockSize)
}

// CreateBacklog starts retaining a backlog, if there is none yet.
func (s *Stream) CreateBacklog() {
	s.mu.Lock()
	s.createBacklog()
	s.mu.Unlock()
}

func (s *Stream) createBacklog() {
	s.replicated = true
	if !s.active {
		s.active = true
		s.first = s.offset
		s.base = s.offset
	}
}

// FreeBacklog discards the backlog. It panics if a Reader is open.
func (s *Stream) FreeBacklog() {
	s.mu.Lock()
	s.freeBacklog()
	s.mu.Unlock()
}

func (s *Stream) freeBacklog() {
	if len(s.readers) != 0 {
		panic("BUG: replication: backlog freed while it has readers")
	}
	s.active = false
	s.spare, s.reserved = nil, 0
	s.setBlocks(nil)
}

// Resize sets the backlog size, in bytes.
func (s *Stream) Resize(backlogSize int64) {
	s.mu.Lock()
	s.backlogSize = backlogSize
	s.trim()
	s.mu.Unlock()
}

// Reserve keeps the backlog at no less than size bytes, until it is freed.
func (s *Stream) Reserve(size int64) {
	s.mu.Lock()
	s.reserved = size
	s.mu.Unlock()
}

// Size returns the number of bytes up to which the backlog grows.
func (s *Stream) Size() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.size()
}

func (s *Stream) size() int64 { return max(s.backlogSize, s.reserved) }

// ShiftID switches the stream to a new replication ID and keeps the old one as the previous ID. It is called when this
// server or its master has been promoted.
func (s *Stream) ShiftID(id string) {
	s.mu.Lock()
	s.beginTimeline(s.history.withID(id, s.offset))
	s.mu.Unlock()
}

// ResetHistory gives the stream a new history, so that no disconnected replica can resynchronize partially.
func (s *Stream) ResetHistory() { s.SetHistory(NewHistory()) }

// SetHistory is like ResetHistory, with a history that the caller has chosen.
func (s *Stream) SetHistory(h History) {
	s.mu.Lock()
	s.beginTimeline(h)
	s.mu.Unlock()
}

// beginTimeline switches to a history with a new ID, without a change of the data.
func (s *Stream) beginTimeline(h History) {
	timelines := s.timelines()
	s.history = h
	s.setTimelines(timelines)
}

// Restart resets the stream to the given history and offset, with an empty backlog. It panics if a Reader is open.
func (s *Stream) Restart(history History, offset int64) {
	s.mu.Lock()
	active := s.active
	s.freeBacklog()
	s.history, s.offset = history, offset
	s.setTimelines(nil)
	if active {
		s.createBacklog()
	}
	s.mu.Unlock()
}

// Truncate removes the end of a stream that has a backlog, after the given offset. No reader may have read those bytes.
// It panics if a Reader is open.
func (s *Stream) Truncate(offset int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.readers) != 0 {
		panic("BUG: replication: stream truncated while it has readers")
	}
	s.offset = offset
	if offset <= s.first {
		s.first, s.base = offset, offset
	}
	kept := int((offset - s.base + blockSize - 1) / blockSize)
	s.setBlocks(slices.Delete(s.blocks, kept, len(s.blocks)))
}

// Skip advances the offset by one for each of the given number of commands, and returns the new offset. It has an
// effect only while there is no backlog, which is when Append has none.
//
// Skip makes the offset increase with every write even on a server without replicas. The append-only file records the
// offset, so even after a restart the offset shows which of two states of the dataset is newer.
func (s *Stream) Skip(commands int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.active {
		s.offset += commands
	}
	return s.offset
}

// Append appends bytes to the stream and returns the new offset. Without a backlog it does nothing; see Skip.
func (s *Stream) Append(pieces ...[]byte) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.active {
		return s.offset
	}
	for _, p := range pieces {
		for len(p) > 0 {
			used := int(s.offset-s.base) % blockSize
			if used == 0 {
				s.grow()
			}
			n := copy(s.blocks[len(s.blocks)-1][used:], p)
			p = p[n:]
			s.offset += int64(n)
		}
	}
	s.trim()
	return s.offset
}

func (s *Stream) grow() {
	block := s.spare
	s.spare = nil
	if block == nil {
		block = make([]byte, blockSize)
	}
	s.setBlocks(append(s.blocks, block))
}

// trim frees the blocks that neither the backlog nor any reader needs.
func (s *Stream) trim() {
	if !s.active || s.offset-s.first <= s.size() {
		return
	}
	keepFrom := s.offset - s.size()
	for _, r := range s.readers {
		keepFrom = min(keepFrom, r.pos)
	}
	s.first = max(s.first, keepFrom)
	drop := int((s.first - s.base) / blockSize)
	if drop == 0 {
		return
	}
	s.spare = s.blocks[0]
	s.setBlocks(slices.Delete(s.blocks, 0, drop))
	s.base += int64(drop) * blockSize
}

// ReaderAt returns a reader for a replica that resumes at the given replication ID and offset. ok is false if the
// replica's history differs from this stream's, or if the data after the offset is no longer in the backlog.
func (s *Stream) ReaderAt(id string, offset int64) (r *Reader, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.active || !s.history.HasPrefix(id, offset) || offset < s.first || offset > s.offset {
		return nil, false
	}
	return s.newReader(offset), true
}

// ReaderAtEnd returns a reader positioned at the end of the stream. It creates the backlog if necessary.
func (s *Stream) ReaderAtEnd() *Reader {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.createBacklog()
	return s.newReader(s.offset)
}

func (s *Stream) newReader(offset int64) *Reader {
	r := &Reader{s, offset}
	s.readers = append(s.readers, r)
	return r
}

// Offset returns the reader's replication offset.
func (r *Reader) Offset() int64 {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	return r.pos
}

// Unread returns the number of bytes that the reader has yet to read.
func (r *Reader) Unread() int64 {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	return max(0, r.s.readableEnd()-r.pos)
}

// AppendTo reads up to limit bytes of the stream and appends them to dst.
func (r *Reader) AppendTo(dst []byte, limit int) []byte {
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	end := s.readableEnd()
	for limit > 0 && r.pos < end {
		at := r.pos - s.base
		block, from := s.blocks[at/blockSize], int(at%blockSize)
		n := int(min(int64(limit), int64(blockSize-from), end-r.pos))
		dst = append(dst, block[from:from+n]...)
		r.pos += int64(n)
		limit -= n
	}
	return dst
}

// Close releases the data retained for the reader. It may be called more than once.
func (r *Reader) Close() {
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.readers, r); i >= 0 {
		s.readers = slices.Delete(s.readers, i, i+1)
		s.trim()
	}
}
