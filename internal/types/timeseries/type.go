package timeseries

import (
	"cmp"
	"slices"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/object"
	"vermilion/internal/storage/tree"
)

// Type is the data type of time series. Its RDB encoding is compatible with RedisTimeSeries.
var Type = object.Type{
	Version: currentVersion, StartsWithKey: true, MultiBlock: blocks{}, NewIndex: newIndex, Prefetch: prefetchEnds,
}

// blocks implements object.MultiBlock. The elements of a series are its chunks.
type blocks struct{}

func (blocks) Len(a *arena.Arena, r arena.Ref) int { return Open(a, r, nil).NumChunks() }

func (blocks) MemoryUsage(a *arena.Arena, r arena.Ref, sampleSize int) int {
	s := Open(a, r, nil)
	size := s.chunks.Bytes() + s.labels.memoryUsage(a) + s.source.memoryUsage(a)
	if s.numRules != 0 {
		size += a.Size(s.rules)
	}
	for i := range s.numRules {
		size += s.Rule(i).destination.memoryUsage(a)
	}
	chunkBytes := func(r arena.Ref) int { return a.Size(r) + a.Size(headerAt(a, r).block) }
	measured, sum := 0, 0
	s.chunks.Walk(a, func(it tree.Item) bool {
		if it.Ref != s.tail {
			measured++
			sum += chunkBytes(it.Ref)
		}
		return measured < sampleSize
	})
	return size + chunkBytes(s.tail) + int(float64(sum)*(float64(s.NumChunks()-1)/float64(max(measured, 1))))
}

func (blocks) FreeEffort(a *arena.Arena, r arena.Ref) int { return 2 * Open(a, r, nil).NumChunks() }

func (blocks) FreeStep(a *arena.Arena, r arena.Ref, n int) (done bool) {
	s := Open(a, r, nil)
	s.Unlink()
	s.labels.free(a)
	return s.chunks.FreeStep(a, n, func(it tree.Item) { freeChunk(a, it.Ref) })
}

func (blocks) BeginCopy(dst, src *arena.Arena, r arena.Ref) arena.Ref {
	original := Open(src, r, nil)
	copied, s := newRoot(dst, original.settings)
	s.SetLabels(original.Labels())
	if source, ok := original.Source(); ok {
		s.SetSource(source)
	}
	for i := range original.numRules {
		rule := original.Rule(i)
		s.addRule(rule.Destination(), *rule.ruleState)
	}
	s.samples, s.truncated = original.samples, original.truncated
	return copied
}

func (blocks) ContinueCopy(step object.CopyStep) (done bool) {
	original, s := Open(step.From, step.Src, nil), Open(step.Into, step.Dst, nil)
	at := original.chunks.AtIndex(step.From, s.NumChunks())
	for s.NumChunks() < original.NumChunks() && step.More() {
		c := chunkAt(step.From, original.chunks.Ref(step.From, &at))
		s.appendChunk(c.store(step.Into))
		original.chunks.Next(step.From, &at)
	}
	return s.NumChunks() == original.NumChunks()
}

func (blocks) Save(a *arena.Arena, r arena.Ref, w object.Writer) {
	s := Open(a, r, nil)
	s.save(s.describe(), w)
}

// chunkOverhead is the cost of saving a chunk's header, on the scale of object.MultiBlock.SaveCost.
const chunkOverhead = 64

func (blocks) SaveCost(a *arena.Arena, r arena.Ref) int {
	const enough = 1 << 20 // a series of this cost is certainly saved in steps
	s := Open(a, r, nil)
	cost := s.labels.len + s.numRules*ruleBytes
	for c := range s.Chunks() {
		cost += chunkOverhead + c.Size
		if cost >= enough {
			break
		}
	}
	return cost
}

func (blocks) Freeze(a *arena.Arena, r arena.Ref) object.Snapshot {
	s := Open(a, r, nil)
	d := s.describe()
	sn := &snapshot{description: &d, chunks: make([]frozenChunk, 0, s.NumChunks())}
	s.chunks.Walk(a, func(it tree.Item) bool {
		sn.chunks = append(sn.chunks, frozenChunk{firstTime: headerAt(a, it.Ref).first.Time, ref: it.Ref})
		return true
	})
	return sn
}

// snapshot implements object.Snapshot.
type snapshot struct {
	description *description  // nil once it has been saved
	chunks      []frozenChunk // the chunks that have not been saved, in order
}

// frozenChunk is a chunk that a series had when its snapshot began.
type frozenChunk struct {
	firstTime int64
	ref       arena.Ref // invalid if preserved is set
	preserved *chunk    // a copy, made before the chunk's first change
}

// preserve copies the chunk r if it has not been saved or copied yet. It ignores chunks newer than the snapshot.
func (sn *snapshot) preserve(a *arena.Arena, r arena.Ref) {
	i, found := slices.BinarySearchFunc(sn.chunks, headerAt(a, r).first.Time, func(f frozenChunk, t int64) int {
		return cmp.Compare(f.firstTime, t)
	})
	if found && sn.chunks[i].ref == r && sn.chunks[i].preserved == nil {
		c := chunkAt(a, r).clone()
		sn.chunks[i].preserved = &c
	}
}

// saveStepBytes is the amount of output after which SaveStep returns.
const saveStepBytes = 32 << 10

func (sn *snapshot) SaveStep(a *arena.Arena, _ arena.Ref, limit int, emit func(func(object.Writer))) (int, bool) {
	if sn.description != nil {
		emit(sn.description.save)
		sn.description = nil
	}
	n := 0
	for size := 0; n < min(max(limit, 1), len(sn.chunks)) && size < saveStepBytes; n++ {
		f := &sn.chunks[n]
		c := f.preserved
		if c == nil {
			current := chunkAt(a, f.ref)
			c = &current
		}
		emit(c.save)
		size += chunkOverhead + int(c.size)
		f.preserved = nil
	}
	sn.chunks = sn.chunks[n:]
	return n, len(sn.chunks) == 0
}

func (sn *snapshot) Close() { sn.chunks = nil }
