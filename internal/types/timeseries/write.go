package timeseries

import (
	"math"
	"slices"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/tree"
)

// DuplicatePolicy decides what happens to a new sample whose time is already taken. The values appear in RDB files.
type DuplicatePolicy uint8

// The duplicate policies.
const (
	NoPolicy DuplicatePolicy = iota // the series comes from an old RDB file and follows the server's default
	Block
	KeepLast
	KeepFirst
	KeepMin
	KeepMax
	KeepSum
)

var policyNames = []string{"", "block", "last", "first", "min", "max", "sum"}

// ParseDuplicatePolicy looks up a policy by its name, ignoring case.
func ParseDuplicatePolicy(name []byte) (p DuplicatePolicy, ok bool) {
	i := lookUp(policyNames, name)
	return DuplicatePolicy(max(i, 0)), i > 0
}

// String returns the policy's name in lower case.
func (p DuplicatePolicy) String() string { return policyNames[p] }

// resolve returns the value to keep of two with the same time, or false if the policy refuses the newer one.
func (p DuplicatePolicy) resolve(older, newer float64) (value float64, ok bool) {
	switch {
	case p == Block:
		return 0, false
	case math.IsNaN(older) != math.IsNaN(newer) && p != KeepFirst && p != KeepLast:
		return 0, false
	case math.IsNaN(older):
		return newer, true
	case math.IsNaN(newer), p == KeepFirst, p == KeepMin && older < newer, p == KeepMax && older > newer:
		return older, true
	case p == KeepSum:
		return older + newer, true
	}
	return newer, true
}

// Outcome is the effect of Series.Add.
type Outcome uint8

// The outcomes. Only Appended and Upserted change the series.
const (
	Appended Outcome = iota // the sample is later than all others
	Upserted                // the sample was inserted before others, or merged with one at the same time
	Ignored                 // the sample is too close to the last one; see Settings.IgnoreTime
	TooOld                  // the sample is before the retention period
	Refused                 // the duplicate policy does not allow the sample
)

// Change is the result of Series.Add.
type Change struct {
	Outcome  Outcome
	sample   Sample // as it is stored
	replaced bool   // the series had the value old at that time
	old      float64
}

// replace returns the change that a sample makes if the series has the value old at its time.
func (p DuplicatePolicy) replace(old float64, sample Sample) Change {
	value, ok := p.resolve(old, sample.Value)
	if !ok {
		return Change{Outcome: Refused}
	}
	return Change{Outcome: Upserted, sample: Sample{sample.Time, value}, replaced: true, old: old}
}

// Add adds a sample. If the series changes, the caller must then call Rule.Added for each of its rules.
func (s Series) Add(sample Sample, policy DuplicatePolicy) Change {
	last, ok := s.Last()
	if ok && policy == KeepLast && sample.Time >= last.Time && sample.Time-last.Time <= s.settings.IgnoreTime &&
		math.Abs(sample.Value-last.Value) <= s.settings.IgnoreValue {
		return Change{Outcome: Ignored}
	}
	return s.put(sample, policy)
}

// put is like Add, but never ignores a sample.
func (s Series) put(sample Sample, policy DuplicatePolicy) Change {
	switch {
	case s.samples == 0 || sample.Time > s.lastTime():
		s.append(sample)
		return Change{Outcome: Appended, sample: sample}
	case sample.Time < s.retainedFrom():
		return Change{Outcome: TooOld}
	case s.canReplaceLast(sample.Time):
		return s.replaceLast(sample, policy)
	}
	return s.upsert(sample, policy)
}

// MaxGrowth returns an upper bound on the bytes that adding one sample allocates.
func (s Series) MaxGrowth() int {
	return 2 * max(s.settings.ChunkSize, int(headerAt(s.a, s.tail).size))
}

// change returns the header of a chunk that is about to be modified or freed.
func (s Series) change(r arena.Ref) *chunkHeader {
	if s.snapshot != nil {
		s.snapshot.preserve(s.a, r)
	}
	s.version++
	return headerAt(s.a, r)
}

func (s Series) append(sample Sample) {
	h := s.change(s.tail)
	s.undo = undo{h.last, h.bits, s.version}
	if !h.tryAppend(s.a, sample) {
		s.dropExpiredChunks()
		r := newChunk(s.a, s.settings.ChunkSize, !s.settings.Uncompressed)
		headerAt(s.a, r).fill(s.a, []Sample{sample})
		s.appendChunk(r)
	}
	s.samples++
}

func (s Series) appendChunk(r arena.Ref) {
	s.chunks.Append(s.a, tree.Item{Ref: r}, firstTimeOf)
	s.tail = r
}

// dropExpiredChunks frees the chunks that end before the retention period. A series with rules keeps at least one
// expired sample, which proves that the buckets within the retention period are whole; see Rule.isWhole.
func (s Series) dropExpiredChunks() {
	from := s.retainedFrom()
	for at := s.chunks.First(s.a); headerAt(s.a, s.chunks.Ref(s.a, &at)).last.time < from; {
		if s.numRules != 0 {
			next, _ := s.chunkAfter(headerAt(s.a, s.chunks.Ref(s.a, &at)).last.time + 1)
			if next.first.Time >= from {
				return
			}
			s.truncated = true
		}
		for i := range s.numRules {
			s.Rule(i).prefix.valid = false
		}
		s.dropChunk(&at)
	}
}

// dropChunk frees the chunk at the cursor and advances the cursor. It does not update s.tail.
func (s Series) dropChunk(at *tree.Cursor) {
	r := s.chunks.Ref(s.a, at)
	s.samples -= int64(s.change(r).count)
	s.chunks.Delete(s.a, at, firstTimeOf)
	freeChunk(s.a, r)
}

// splitFactor is how far beyond Settings.ChunkSize insertions may grow a chunk before it is split.
const splitFactor = 1.2

func (s Series) needsSplit(h *chunkHeader) bool {
	return h.count > 1 && float64(h.size) > splitFactor*float64(s.settings.ChunkSize)
}

// canReplaceLast reports whether replaceLast has the same effect as upsert for a sample at time t.
func (s Series) canReplaceLast(t int64) bool {
	h := headerAt(s.a, s.tail)
	return t == h.last.time && h.count > 1 && s.undo.version == s.version && !s.needsSplit(h)
}

func (s Series) replaceLast(sample Sample, policy DuplicatePolicy) Change {
	last, _ := s.Last()
	change := policy.replace(last.Value, sample)
	if change.Outcome == Refused {
		return change
	}
	h := s.change(s.tail)
	h.removeLast(s.a, s.undo)
	h.forceAppend(s.a, change.sample)
	s.undo.version = s.version
	return change
}

// Cost estimates the work of adding a sample at time t and updating the rules, as a number of samples to decode.
func (s Series) Cost(t int64) (n int) {
	if t > s.lastTime() {
		return 0
	}
	if at := s.seek(t); !s.canReplaceLast(t) {
		n = int(headerAt(s.a, s.chunks.Ref(s.a, &at)).count)
	}
	var near neighbors
	if slices.ContainsFunc(s.ruleStates(), func(r ruleState) bool { return r.accumulator.kind == TWA }) {
		finder := s.finder()
		near = finder.outside(t, t)
	}
	for i := range s.numRules {
		r := s.Rule(i)
		from, to := r.bucketOf(t).first(), r.bucketOf(t).last
		if r.accumulator.kind == TWA && near.hasBefore {
			from = r.bucketOf(near.before.Time).first()
		}
		if r.accumulator.kind == TWA && near.hasAfter {
			to = r.bucketOf(near.after.Time).last
		}
		for c := range s.chunksFrom(from) {
			n += int(c.count)
			if c.last.time > to {
				break
			}
		}
	}
	return n
}

func (s Series) upsert(sample Sample, policy DuplicatePolicy) Change {
	at := s.seek(sample.Time)
	c := chunkAt(s.a, s.chunks.Ref(s.a, &at))
	buffer := sampleBuffers.Get().(*[]Sample)
	defer sampleBuffers.Put(buffer)
	samples := c.appendAll(slices.Grow((*buffer)[:0], int(c.count)+1))
	*buffer = samples
	i, found := searchTime(samples, sample.Time)
	change := Change{Outcome: Upserted, sample: sample}
	if found {
		change = policy.replace(samples[i].Value, sample)
	}
	if change.Outcome == Refused {
		return change
	}
	if s.needsSplit(&c.chunkHeader) {
		left, right := s.split(&at, samples)
		samples = left
		if sample.Time >= right[0].Time {
			samples, i = right, i-len(left)
		}
		at = s.seek(sample.Time)
	}
	if found {
		samples[i] = change.sample
	} else {
		samples = slices.Insert(samples, i, sample)
		s.samples++
	}
	s.rewrite(&at, samples)
	return change
}

// maxDataBytes is the largest size of a chunk. Only chunks from crafted payloads come close to it.
const maxDataBytes = 2 * MaxChunkSize

// rewrite replaces the samples of the chunk at the cursor, which it invalidates. It does not update s.samples.
func (s Series) rewrite(at *tree.Cursor, samples []Sample) {
	r := s.chunks.Ref(s.a, at)
	h := s.change(r)
	h.fill(s.a, samples)
	s.chunks.Replace(s.a, at, r, firstTimeOf)
	if h.size > maxDataBytes {
		s.split(at, samples)
	}
}

// split replaces the chunk at the cursor, which it invalidates, with two chunks that have half of its samples each.
func (s Series) split(at *tree.Cursor, samples []Sample) (left, right []Sample) {
	half := len(samples) - len(samples)/2
	left, right = samples[:half], samples[half:]
	old := s.chunks.Ref(s.a, at)
	h := s.change(old)
	r := newChunk(s.a, int(h.size), h.compressed)
	h.fill(s.a, left)
	h.trim()
	headerAt(s.a, r).fill(s.a, right)
	headerAt(s.a, r).trim()
	s.chunks.InsertAfter(s.a, at, tree.Item{Ref: r}, firstTimeOf)
	if old == s.tail {
		s.tail = r
	}
	for _, part := range [...][]Sample{left, right} {
		if at := s.seek(part[0].Time); headerAt(s.a, s.chunks.Ref(s.a, &at)).size > maxDataBytes {
			s.split(&at, part)
		}
	}
	return left, right
}

// Delete removes the samples whose times are in [from, to], and returns their number. The caller must then call
// Rule.Deleted for each of the series' rules.
func (s Series) Delete(from, to int64) (n int64) {
	before := s.samples
	if from <= s.firstStored() && s.firstStored() <= to { // the first sample can no longer tell where retention has cut
		s.truncated = false
	}
	for from <= to {
		c, ok := s.chunkAfter(from)
		if !ok || c.first.Time > to {
			break
		}
		at := s.seek(c.first.Time)
		if from <= c.first.Time && c.last.time <= to && s.chunks.Len() > 1 {
			s.dropChunk(&at)
		} else {
			s.deleteWithin(&at, &c, from, to)
		}
		if c.last.time >= to {
			break
		}
		from = c.last.time + 1
	}
	last := s.chunks.Last(s.a)
	s.tail = s.chunks.Ref(s.a, &last)
	return before - s.samples
}

// deleteWithin removes the samples whose times are in [from, to] from the chunk c, which is at the cursor.
func (s Series) deleteWithin(at *tree.Cursor, c *chunk, from, to int64) {
	buffer := sampleBuffers.Get().(*[]Sample)
	defer sampleBuffers.Put(buffer)
	*buffer = c.appendAll((*buffer)[:0])
	kept := slices.DeleteFunc(*buffer, func(sample Sample) bool { return from <= sample.Time && sample.Time <= to })
	if len(kept) != int(c.count) {
		s.samples -= int64(int(c.count) - len(kept))
		s.rewrite(at, kept)
	}
}
