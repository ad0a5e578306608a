package timeseries

import (
	"bytes"
	"errors"
	"math"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/object"
)

var errCorrupt = errors.New("corrupt time series")

// blockOverhead is a generous estimate of the arena memory that a root, a chunk or a rule needs beside its data.
const blockOverhead = 512

// loader reads a serialized series. After the first error, all reads return zero values.
type loader struct {
	src     object.Reader
	version int
	limits  object.LoadLimits
	err     error
}

// Load implements object.MultiBlock. It takes the number of samples, the last sample and the state of each chunk's
// encoder from the samples themselves, so these cannot contradict each other.
func (b blocks) Load(a *arena.Arena, src object.BulkReader, version int, limits object.LoadLimits) (arena.Ref, error) {
	l := loader{src: src, version: version, limits: limits}
	if !l.reserve(0) {
		return 0, l.err
	}
	r, s := newRoot(a, Settings{})
	l.text() // the key's name
	l.loadSettings(s)
	l.loadLabels(s)
	l.loadRules(s)
	if version < versionChunks {
		l.loadSamples(s)
	} else {
		l.loadChunks(s)
	}
	if l.err != nil {
		b.FreeStep(a, r, math.MaxInt)
		a.Free(r)
		return 0, l.err
	}
	return r, nil
}

// require fails the load unless valid is true.
func (l *loader) require(valid bool) {
	if !valid && l.err == nil {
		l.err = errCorrupt
	}
}

// reserve reports whether the load has succeeded so far and a block with the given amount of data may be allocated.
func (l *loader) reserve(size int) bool {
	if l.err == nil {
		l.err = l.limits.Reserve(size + blockOverhead)
	}
	return l.err == nil
}

func (l *loader) uint() (n uint64) {
	if l.err == nil {
		n, l.err = l.src.Uint()
	}
	return n
}

// upTo reads an integer that must not exceed limit.
func (l *loader) upTo(limit int64) int64 {
	n := l.uint()
	l.require(n <= uint64(limit))
	if l.err != nil {
		return 0
	}
	return int64(n)
}

func (l *loader) time() int64 { return l.upTo(math.MaxInt64) }
func (l *loader) bool() bool  { return l.uint() != 0 }

func (l *loader) float() (f float64) {
	if l.err == nil {
		f, l.err = l.src.Float()
	}
	return f
}

// text reads a string, which is valid until the next read.
func (l *loader) text() (b []byte) {
	if l.err == nil {
		b, l.err = l.src.Text()
	}
	return b
}

func (l *loader) loadSettings(s Series) {
	settings := &s.settings
	settings.Retention = l.time()
	chunkSize := l.upTo(math.MaxInt32)
	l.require(chunkSize != 0)
	if l.version < versionChunks {
		chunkSize *= sampleBytes
	}
	settings.ChunkSize = int(min(max(chunkSize, MinChunkSize), MaxChunkSize)) // older versions allowed any size
	encoding := uint64(encodingUncompressed)
	if l.version >= versionEncoding {
		encoding = l.uint()
	}
	settings.Uncompressed = encoding&encodingUncompressed != 0
	s.truncated = encoding&encodingTruncated != 0
	if l.version < versionChunks {
		return
	}
	l.uint()  // the time of the last sample
	l.float() // its value
	l.uint()  // the number of samples
	if l.version >= versionDuplicates {
		settings.Duplicates = DuplicatePolicy(l.upTo(int64(KeepSum)))
	}
	if l.bool() {
		if source := l.text(); l.reserve(len(source)) {
			s.SetSource(source)
		}
	}
	if l.version >= versionIgnore {
		settings.IgnoreTime, settings.IgnoreValue = l.time(), l.float()
		l.require(settings.IgnoreValue >= 0)
	}
}

func (l *loader) loadLabels(s Series) {
	var labels Labels
	for n := l.uint(); n > 0 && l.reserve(len(labels)); n-- {
		labels = labels.appendString(l.text())
		labels = labels.appendString(l.text())
	}
	if l.reserve(len(labels)) {
		s.SetLabels(labels)
	}
}

func (l *loader) loadRules(s Series) {
	for n := l.upTo(MaxRules); n > 0 && l.err == nil; n-- {
		destination := bytes.Clone(l.text())
		l.require(s.FindRule(destination) < 0)
		state := l.rule()
		if l.reserve(len(destination) + (s.numRules+1)*ruleBytes) {
			s.addRule(destination, state)
		}
	}
}

func (l *loader) rule() (r ruleState) {
	r.duration = l.time()
	if l.version >= versionAlignment {
		r.alignment = l.time()
	}
	kind := Aggregator(l.upTo(int64(CountAll)))
	r.open = int64(l.uint())
	l.require(r.duration > 0 && kind != 0 && r.open >= noBucket)
	r.accumulator = NewAccumulator(kind)
	flag := uint64(1) // see Accumulator.samplesFlag
	if l.version >= versionNaN {
		flag = l.uint()
	}
	r.accumulator.hasSamples = flag != 0
	l.loadAccumulator(&r.accumulator)
	if x := r.accumulator.refinement(); x != nil && flag > 1 {
		*x = math.Float64frombits(^flag)
	}
	if r.open == noBucket {
		r.accumulator = NewAccumulator(kind)
	}
	return r
}

func (l *loader) loadAccumulator(a *Accumulator) {
	switch a.kind {
	case Min, Max, Spread:
		a.max, a.min = l.float(), l.float()
		if l.version < versionAlignment && bytes.Equal(l.text(), []byte{1}) {
			a.Reset()
		}
	case Avg:
		sum := l.float()
		a.value = l.float()
		a.hasSamples = a.value > 0
		if l.version >= versionOverflow && l.bool() { // the sum has overflowed, and the field is the mean
			a.total = total{plain: math.Inf(1), rest: sum * overflowScale * a.value}
		} else {
			a.total.add(sum, 1)
		}
	case First:
		a.value = l.float()
		if l.version >= versionDuplicates {
			a.hasSamples = !l.bool()
		}
	case StdP, StdS, VarP, VarS:
		m := &a.moments
		m.sum, m.squares = l.float(), l.float()
		m.count = float64(l.upTo(1 << 53))
		m.sum *= m.savedScale()
		a.hasSamples = m.count > 0
		if a.hasSamples {
			m.deviations = max(m.plainVariance(), 0) * m.count * m.scale() * m.scale()
		}
	case TWA:
		z := &a.area
		z.integral.add(l.float(), 1)
		z.previous = Sample{l.time(), l.float()}
		z.entry = l.time()
		z.exit = int64(min(l.uint(), math.MaxInt64))
		z.from = l.time()
		z.to = l.time()
		z.hasPrevious, z.count = !l.bool(), l.uint()
		l.bool() // the order in which samples arrive, which is always ascending
		a.hasSamples = z.count > 0
	default:
		if value := l.float(); a.kind == Sum {
			a.total.add(value, 1)
		} else {
			a.value = value
		}
		if l.version >= versionDuplicates && l.version < versionCarriedLast {
			l.bool() // whether the bucket is empty
		}
	}
}

// loadSamples reads the samples of the oldest versions.
func (l *loader) loadSamples(s Series) {
	if !l.reserve(0) {
		return
	}
	s.appendChunk(newChunk(s.a, s.settings.ChunkSize, !s.settings.Uncompressed))
	for n := l.uint(); n > 0 && l.err == nil; n-- {
		sample := Sample{l.time(), l.float()}
		l.require(s.samples == 0 || sample.Time > s.lastTime())
		if l.reserve(s.MaxGrowth()) {
			s.append(sample)
		}
	}
}

func (l *loader) loadChunks(s Series) {
	n := l.uint()
	l.require(n > 0)
	var c chunk
	for ; n > 0 && l.err == nil; n-- {
		l.loadChunk(&c, !s.settings.Uncompressed)
		if c.count == 0 && (n > 1 || s.samples > 0) { // a split in RedisTimeSeries can leave an empty chunk
			continue
		}
		l.require(s.samples == 0 || c.first.Time > s.lastTime())
		if l.reserve(c.usedBytes()) {
			s.appendChunk(c.store(s.a))
			s.samples += int64(c.count)
		}
	}
}

// loadChunk reads a chunk into c, whose memory it reuses.
func (l *loader) loadChunk(c *chunk, compressed bool) {
	h := chunkHeader{compressed: compressed}
	if compressed {
		h.size = uint32(l.upTo(maxDataBytes))
		h.count = uint32(l.upTo(4*int64(h.size) + 1)) // a sample takes at least two bits
		h.bits = uint32(l.upTo(8 * int64(h.size)))
		h.first.Value = math.Float64frombits(l.uint())
		h.first.Time = l.time()
		for range 5 { // the state of the encoder
			l.uint()
		}
	} else {
		l.uint() // the time of the first sample
		h.count = uint32(l.upTo(maxDataBytes / sampleBytes))
		h.size = uint32(l.upTo(maxDataBytes))
		h.bits = 8 * sampleBytes * h.count
	}
	data := l.text()
	l.require(len(data) == int(h.size) && h.usedBytes() <= len(data))
	if l.err != nil || h.count == 0 {
		smallest := uint32(sampleBytes)
		if compressed {
			smallest = 8 // see chunkHeader.trim
		}
		c.chunkHeader = chunkHeader{size: max(h.size, smallest), compressed: compressed}
		return
	}
	c.chunkHeader = h
	c.data = append(append(c.data[:0], data[:h.usedBytes()]...), make([]byte, 8)...)
	l.require(c.completeHeader())
}

// completeHeader decodes a nonempty chunk to fill in the rest of its header, and reports whether the chunk is valid.
func (c *chunk) completeHeader() bool {
	var buffer [decodeBatch]Sample
	r, previous := c.reader(), int64(-1)
	for r.remaining > 0 {
		batch := buffer[:min(r.remaining, len(buffer))]
		r.read(batch)
		if previous < 0 {
			c.first = batch[0]
		}
		for _, s := range batch {
			if s.Time <= previous {
				return false
			}
			previous = s.Time
		}
		c.nans += uint32(countNaNs(batch))
	}
	if r.damaged || r.pos > uint(c.bits) {
		return false
	}
	c.last, c.bits = r.coderState, uint32(r.pos)
	clearFrom(c.data, c.bits) // appending requires the unused bits to be zero
	return true
}
