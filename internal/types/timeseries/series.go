package timeseries

import (
	"cmp"
	"iter"
	"math"
	"math/rand/v2"
	"unsafe"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/object"
	"vermilion/internal/storage/tree"
)

// The range of Settings.ChunkSize, in bytes.
const (
	MinChunkSize = 48
	MaxChunkSize = 1 << 20
)

// Settings holds the options of a series.
type Settings struct {
	// Retention is the maximum age of a sample, relative to the last sample. 0 means no limit.
	Retention int64
	// With the policy KeepLast, a new sample is dropped if it differs from the last sample by at most IgnoreTime and
	// IgnoreValue.
	IgnoreTime   int64
	IgnoreValue  float64
	ChunkSize    int // limit on the data of a new chunk, in bytes
	Duplicates   DuplicatePolicy
	Uncompressed bool
}

// root is the root block of a series. The fields that appending a sample accesses fill its first two cache lines.
type root struct {
	settings Settings
	tail     arena.Ref // the last chunk
	rules    arena.Ref // an array of numRules ruleStates
	numRules int
	samples  int64 // including those that are stored but beyond the retention period
	version  uint64
	undo     undo

	chunks tree.Tree // never empty
	labels text
	source text
	// truncated is set if retention has dropped samples that a rule may have aggregated.
	truncated bool
}

// rootBytes is the size of a root block. Blocks of a multiple of the cache line size start at a line.
const rootBytes = (int(unsafe.Sizeof(root{})) + cacheLine - 1) / cacheLine * cacheLine

// undo is the state of the last chunk before its last sample was appended. It lets a counter that is updated several
// times per millisecond replace that sample without encoding the whole chunk again.
type undo struct {
	last    coderState
	bits    uint32
	version uint64 // the state is valid while the series has this version
}

// text is an optional byte string in an arena.
type text struct {
	ref arena.Ref // 0 if there is no string
	len int
}

func newText(a *arena.Arena, b []byte) text {
	t := text{a.Alloc(max(len(b), 1)), len(b)}
	copy(t.bytes(a), b)
	return t
}

func (t text) bytes(a *arena.Arena) []byte {
	if t.ref == 0 {
		return nil
	}
	return a.View(t.ref, t.len)
}

func (t text) memoryUsage(a *arena.Arena) int {
	if t.ref == 0 {
		return 0
	}
	return a.Size(t.ref)
}

func (t *text) free(a *arena.Arena) {
	if t.ref != 0 {
		a.Free(t.ref)
	}
	*t = text{}
}

// Series is a view of a time series. The view, and all slices that its methods return, are valid only while the lock of
// the arena is held.
type Series struct {
	*root
	a        *arena.Arena
	snapshot *snapshot // nil unless the series is being saved in steps
}

// New allocates an empty series and returns its root block.
func New(a *arena.Arena, settings Settings, labels Labels) arena.Ref {
	r, s := newRoot(a, settings)
	s.SetLabels(labels)
	s.appendChunk(newChunk(a, settings.ChunkSize, !settings.Uncompressed))
	return r
}

// newRoot allocates a series that has no chunk yet.
func newRoot(a *arena.Arena, settings Settings) (arena.Ref, Series) {
	r := a.Alloc(rootBytes)
	s := Open(a, r, nil)
	*s.root = root{settings: settings, version: rand.Uint64()}
	return r, s
}

// Open returns a view of the series with the root block r. saving is the snapshot that is saving the series, or nil.
func Open(a *arena.Arena, r arena.Ref, saving object.Snapshot) Series {
	s := Series{root: (*root)(a.Ptr(r)), a: a}
	if saving != nil {
		s.snapshot = saving.(*snapshot)
	}
	return s
}

// Settings returns the options of the series.
func (s Series) Settings() Settings { return s.settings }

// Configure changes the options of the series, except for its encoding.
func (s Series) Configure(settings Settings) {
	settings.Uncompressed = s.settings.Uncompressed
	s.settings = settings
	s.version++
}

// Labels returns the labels of the series.
func (s Series) Labels() Labels { return s.labels.bytes(s.a) }

// SetLabels replaces the labels of the series with a copy of the given ones.
func (s Series) SetLabels(labels Labels) {
	s.labels.free(s.a)
	if len(labels) != 0 {
		s.labels = newText(s.a, labels)
	}
}

// Version returns a number that changes whenever the result of a query may change. It starts at a random value, so it
// also tells a series from one that has replaced it.
func (s Series) Version() uint64 { return s.version }

// Last returns the latest sample. If the series is empty, it returns the zero Sample and false.
func (s Series) Last() (Sample, bool) {
	h := headerAt(s.a, s.tail)
	return h.lastSample(), h.count != 0
}

func (s Series) lastTime() int64 { return headerAt(s.a, s.tail).last.time }

// retainedFrom returns the start of the retention period. Earlier samples are invisible, but stay in memory until their
// whole chunk can be dropped.
func (s Series) retainedFrom() int64 {
	if s.settings.Retention == 0 {
		return 0
	}
	return max(s.lastTime()-s.settings.Retention, 0)
}

// firstStored returns the time of the first sample in memory, which may be before the retention period.
func (s Series) firstStored() int64 {
	first := s.chunks.First(s.a)
	return headerAt(s.a, s.chunks.Ref(s.a, &first)).first.Time
}

// Retained returns the number of samples within the retention period and the time of the first, or 0 if there is none.
func (s Series) Retained() (n, firstTime int64) {
	from := s.retainedFrom()
	n = s.samples
	for c := range s.chunksFrom(0) {
		if c.first.Time >= from {
			return n, c.first.Time
		}
		n -= int64(c.count)
		if c.last.time >= from {
			retained := c.appendRange(nil, from, math.MaxInt64)
			return n + int64(len(retained)), retained[0].Time
		}
	}
	return 0, 0
}

// HasSamples reports whether at least n samples within the retention period are not before the time from.
func (s Series) HasSamples(from, n int64) bool {
	from = max(from, s.retainedFrom())
	for c := range s.chunksFrom(from) {
		if c.first.Time >= from {
			n -= int64(c.count)
		} else {
			n -= int64(len(c.appendRange(nil, from, math.MaxInt64)))
		}
		if n <= 0 {
			return true
		}
	}
	return false
}

// ChunkInfo describes a chunk.
type ChunkInfo struct {
	From, To int64 // times of the first and the last sample; -1 if the chunk is empty
	Samples  int
	Size     int // limit on the data, in bytes
}

// NumChunks returns the number of chunks, which is at least 1.
func (s Series) NumChunks() int { return s.chunks.Len() }

// Chunks iterates over the descriptions of all chunks.
func (s Series) Chunks() iter.Seq[ChunkInfo] {
	return func(yield func(ChunkInfo) bool) {
		s.chunks.Walk(s.a, func(it tree.Item) bool {
			h := headerAt(s.a, it.Ref)
			if h.count == 0 {
				return yield(ChunkInfo{-1, -1, 0, int(h.size)})
			}
			return yield(ChunkInfo{h.first.Time, h.last.time, int(h.count), int(h.size)})
		})
	}
}

// firstTimeOf is the tree.Hint of chunks.
func firstTimeOf(a *arena.Arena, r arena.Ref) uint64 { return uint64(headerAt(a, r).first.Time) }

// seek returns a cursor on the chunk in which a sample at time t belongs: the last chunk that does not start after t,
// or else the first chunk.
func (s Series) seek(t int64) tree.Cursor {
	at := s.chunks.SeekGT(s.a, uint64(t), func(a *arena.Arena, r arena.Ref) int {
		return cmp.Compare(t, headerAt(a, r).first.Time)
	})
	s.chunks.Prev(s.a, &at)
	return at
}

// chunksFrom iterates over the chunks that have a sample at or after time t. The series must not change meanwhile.
func (s Series) chunksFrom(t int64) iter.Seq[chunk] {
	return func(yield func(chunk) bool) {
		at := s.seek(t)
		for more := s.samples != 0; more; more = s.chunks.Next(s.a, &at) {
			if c := chunkAt(s.a, s.chunks.Ref(s.a, &at)); c.last.time >= t && !yield(c) {
				return
			}
		}
	}
}

// chunkAfter implements chunkSource.
func (s Series) chunkAfter(t int64) (chunk, bool) {
	for c := range s.chunksFrom(t) {
		return c, true
	}
	return chunk{}, false
}

// chunkBefore implements chunkSource.
func (s Series) chunkBefore(t int64) (chunk, bool) {
	at := s.seek(t)
	c := chunkAt(s.a, s.chunks.Ref(s.a, &at))
	return c, c.count != 0 && c.first.Time <= t
}
