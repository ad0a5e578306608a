package replication

import (
	"slices"
	"sync"
	"sync/atomic"
)

// blockSize is the length of the pieces that the backlog is kept in.
const blockSize = 16 << 10

// Stream is the log of changes that replicas follow, with the end of it in memory. Any goroutine may use it; its lock
// is a leaf.
type Stream struct {
	mu      sync.Mutex
	history History
	offset  int64 // bytes so far, and commands that were skipped: master_repl_offset
	keep    int64 // bytes of backlog that are wanted: repl-backlog-size
	active  bool  // there is a backlog
	first   int64 // offset of the oldest byte that is kept
	base    int64 // offset of the first byte of blocks[0]
	blocks  [][]byte
	spare   []byte // a block to use again, or nil
	memory  atomic.Int64
	readers []*Reader
}

// A Reader is a place in the stream from which on everything is kept until it is closed.
type Reader struct {
	s   *Stream
	pos int64 // under s.mu
}

// NewStream returns an empty stream that keeps no backlog yet.
func NewStream(keep int64) *Stream { return &Stream{history: NewHistory(), keep: keep} }

// State is what is known of a stream at one moment.
type State struct {
	History
	Offset int64 // how far it has got
	Active bool  // there is a backlog
	First  int64 // offset of the oldest byte in the backlog
	Memory int64 // bytes that the backlog takes
}

// State returns the present state.
func (s *Stream) State() State {
	s.mu.Lock()
	defer s.mu.Unlock()
	return State{s.history, s.offset, s.active, s.first, s.Memory()}
}

// Memory is how many bytes the backlog takes, what it keeps for readers included. It takes no lock.
func (s *Stream) Memory() int64 { return s.memory.Load() }

// setBlocks replaces the blocks.
func (s *Stream) setBlocks(blocks [][]byte) {
	s.blocks = blocks
	s.memory.Store(int64(len(blocks)) * blockSize)
}

// Begin starts to keep a backlog, if there is none.
func (s *Stream) Begin() {
	s.mu.Lock()
	s.begin()
	s.mu.Unlock()
}

func (s *Stream) begin() {
	if !s.active {
		s.active, s.first, s.base = true, s.offset, s.offset
	}
}

// Forget drops the backlog. There must be no reader.
func (s *Stream) Forget() {
	s.mu.Lock()
	s.forget()
	s.mu.Unlock()
}

func (s *Stream) forget() {
	if len(s.readers) != 0 {
		panic("BUG: replication: the backlog goes while somebody reads it")
	}
	s.active, s.spare = false, nil
	s.setBlocks(nil)
}

// Resize changes how many bytes of backlog are kept.
func (s *Stream) Resize(keep int64) {
	s.mu.Lock()
	s.keep = keep
	s.trim()
	s.mu.Unlock()
}

// Rename has the stream go on under another ID: this server, or its master, was promoted.
func (s *Stream) Rename(id string) {
	s.mu.Lock()
	s.history = s.history.Renamed(id, s.offset)
	s.mu.Unlock()
}

// Renew gives the stream a history of its own, so that no replica that was disconnected can go on where it was.
func (s *Stream) Renew() {
	s.mu.Lock()
	s.history = NewHistory()
	s.mu.Unlock()
}

// Restart makes this the stream of history at offset, of which nothing is in the backlog. There must be no reader.
func (s *Stream) Restart(history History, offset int64) {
	s.mu.Lock()
	active := s.active
	s.forget()
	s.history, s.offset = history, offset
	if active {
		s.begin()
	}
	s.mu.Unlock()
}

// Skip counts commands while there is no backlog, so that no replica can follow, and returns the new offset. So the
// offset tells which of two moments of the data was later, also after a restart: the append-only file notes it.
func (s *Stream) Skip(commands int64) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.active {
		s.offset += commands
	}
	return s.offset
}

// Append adds p to the stream and returns its new offset. Without a backlog nothing is added: see Skip.
func (s *Stream) Append(p []byte) int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.active {
		return s.offset
	}
	for len(p) > 0 {
		used := int(s.offset-s.base) % blockSize
		if used == 0 {
			s.grow()
		}
		n := copy(s.blocks[len(s.blocks)-1][used:], p)
		p = p[n:]
		s.offset += int64(n)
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

// trim drops what is neither wanted as backlog nor by a reader. Blocks go as a whole.
func (s *Stream) trim() {
	if !s.active || s.offset-s.first <= s.keep {
		return
	}
	need := s.offset - s.keep
	for _, r := range s.readers {
		need = min(need, r.pos)
	}
	s.first = max(s.first, need)
	drop := int((s.first - s.base) / blockSize)
	if drop == 0 {
		return
	}
	s.spare = s.blocks[0]
	s.setBlocks(slices.Delete(s.blocks, 0, drop))
	s.base += int64(drop) * blockSize
}

// Follow returns a reader for a replica that has the first offset bytes of the stream id. ok is false if they are not
// the first ones of this stream, or if what comes next is kept no more.
func (s *Stream) Follow(id string, offset int64) (r *Reader, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if !s.active || !s.history.Has(id, offset) || offset < s.first || offset > s.offset {
		return nil, false
	}
	return s.follow(offset), true
}

// FollowEnd returns a reader for what comes from now on, and begins the backlog for it.
func (s *Stream) FollowEnd() *Reader {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.begin()
	return s.follow(s.offset)
}

func (s *Stream) follow(offset int64) *Reader {
	r := &Reader{s, offset}
	s.readers = append(s.readers, r)
	return r
}

// Offset is how many bytes of the stream the reader has passed.
func (r *Reader) Offset() int64 {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	return r.pos
}

// Behind is how many bytes of the stream the reader has not read.
func (r *Reader) Behind() int64 {
	r.s.mu.Lock()
	defer r.s.mu.Unlock()
	return r.s.offset - r.pos
}

// AppendTo reads: it appends the next bytes of the stream, at most limit, to dst.
func (r *Reader) AppendTo(dst []byte, limit int) []byte {
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	for limit > 0 && r.pos < s.offset {
		at := r.pos - s.base
		block, from := s.blocks[at/blockSize], int(at%blockSize)
		n := int(min(int64(limit), int64(blockSize-from), s.offset-r.pos))
		dst = append(dst, block[from:from+n]...)
		r.pos += int64(n)
		limit -= n
	}
	return dst
}

// Close ends the reader; a second time is harmless.
func (r *Reader) Close() {
	s := r.s
	s.mu.Lock()
	defer s.mu.Unlock()
	if i := slices.Index(s.readers, r); i >= 0 {
		s.readers = slices.Delete(s.readers, i, i+1)
		s.trim()
	}
}
