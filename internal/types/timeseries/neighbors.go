package timeseries

import (
	"math"
	"slices"
)

// neighbors are the nearest samples on either side of a time whose values are not NaN.
type neighbors struct {
	before, after       Sample
	hasBefore, hasAfter bool
}

// neighborFinder looks up neighbors. A sequence of lookups in either order of time takes linear time overall.
type neighborFinder struct {
	chunks   chunkSource
	from, to int64    // only this part of the chunks counts
	filters  *Range   // only samples that pass its filters count; may be nil
	extra    []Sample // further samples that count, in ascending order

	known   bool
	result  neighbors // of the last lookup, if known
	numbers []Sample  // the samples of one chunk that pass the filters and are not NaN
	decoded int64     // the time of that chunk's first sample
}

// finder returns a neighborFinder for all stored samples, including those before the retention period.
func (s Series) finder() neighborFinder { return neighborFinder{chunks: s, to: math.MaxInt64} }

// around returns the nearest sample before t and the nearest sample at or after t.
func (f *neighborFinder) around(t int64) neighbors {
	n := &f.result
	if f.known && (!n.hasBefore || t > n.before.Time) && (!n.hasAfter || t <= n.after.Time) {
		return *n
	}
	f.known = true
	n.before, n.hasBefore = f.storedBefore(t)
	n.after, n.hasAfter = f.storedFrom(t)
	i, _ := searchTime(f.extra, t)
	if i > 0 && (!n.hasBefore || f.extra[i-1].Time > n.before.Time) {
		n.before, n.hasBefore = f.extra[i-1], true
	}
	if i < len(f.extra) && (!n.hasAfter || f.extra[i].Time < n.after.Time) {
		n.after, n.hasAfter = f.extra[i], true
	}
	return *n
}

// beyond returns the nearest sample that is later than t or, if reverse is true, earlier.
func (f *neighborFinder) beyond(t int64, reverse bool) (Sample, bool) {
	switch {
	case reverse:
		n := f.around(t)
		return n.before, n.hasBefore
	case t == math.MaxInt64:
		return Sample{}, false
	}
	n := f.around(t + 1)
	return n.after, n.hasAfter
}

// outside returns the nearest sample before from and the nearest sample after to.
func (f *neighborFinder) outside(from, to int64) (n neighbors) {
	n.before, n.hasBefore = f.beyond(from, true)
	n.after, n.hasAfter = f.beyond(to, false)
	return n
}

func (f *neighborFinder) storedBefore(t int64) (Sample, bool) {
	if t > f.to {
		t = f.to + 1
	}
	for t > f.from {
		c, ok := f.chunks.chunkBefore(t - 1)
		if !ok {
			break
		}
		numbers := f.numbersOf(&c)
		if i, _ := searchTime(numbers, t); i > 0 {
			return numbers[i-1], numbers[i-1].Time >= f.from
		}
		t = c.first.Time
	}
	return Sample{}, false
}

func (f *neighborFinder) storedFrom(t int64) (Sample, bool) {
	for t = max(t, f.from); t <= f.to; {
		c, ok := f.chunks.chunkAfter(t)
		if !ok {
			break
		}
		numbers := f.numbersOf(&c)
		if i, _ := searchTime(numbers, t); i < len(numbers) {
			return numbers[i], numbers[i].Time <= f.to
		}
		if c.last.time == math.MaxInt64 {
			break
		}
		t = c.last.time + 1
	}
	return Sample{}, false
}

func (f *neighborFinder) numbersOf(c *chunk) []Sample {
	if c.nans == c.count {
		return nil
	}
	if len(f.numbers) == 0 || f.decoded != c.first.Time {
		f.numbers, f.decoded = f.keepNumbers(c.appendAll(f.numbers[:0])), c.first.Time
	}
	return f.numbers
}

// keepNumbers removes the samples that are NaN or that the filters exclude.
func (f *neighborFinder) keepNumbers(samples []Sample) []Sample {
	if f.filters != nil {
		samples = f.filters.filter(samples)
	}
	return slices.DeleteFunc(samples, func(s Sample) bool { return math.IsNaN(s.Value) })
}

// margin is the search for the samples next to one end of a query's range. It proceeds chunk by chunk, because a
// filter can make it read the whole series.
type margin struct {
	from, to int64 // the times that have not been searched
	reverse  bool  // the margin is before the range
	missing  int   // samples that are still wanted
}

func (m *margin) isDone() bool { return m.missing == 0 || m.from > m.to }

// step searches one chunk, adds what it finds to f.extra, and returns the size of the chunk in samples.
func (m *margin) step(f *neighborFinder) (work int) {
	c, ok := nextChunk(f.chunks, m.from, m.to, m.reverse)
	if !ok {
		m.missing = 0
		return 0
	}
	found := clip(f.numbersOf(&c), m.from, m.to)
	n := min(len(found), m.missing)
	if m.reverse {
		f.addExtra(found[len(found)-n:])
		m.to = c.first.Time - 1
	} else {
		f.addExtra(found[:n])
		m.from = c.last.time + 1
	}
	m.missing -= n
	if m.from < 0 { // the chunk ends at math.MaxInt64
		m.missing = 0
	}
	return int(c.count)
}

// addExtra adds ascending samples to f.extra, none of whose samples may lie between them.
func (f *neighborFinder) addExtra(samples []Sample) {
	if len(samples) != 0 {
		i, _ := searchTime(f.extra, samples[0].Time)
		f.extra = slices.Insert(f.extra, i, samples...)
	}
}
