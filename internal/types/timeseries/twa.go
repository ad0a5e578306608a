package timeseries

import (
	"math"
	"slices"
)

// trapezoids integrates the line through the samples of a bucket, for the time-weighted average. Where a sample beyond
// an edge of the bucket is known, the line is continued to that edge. Samples may arrive in either order of time.
type trapezoids struct {
	integral    float64
	previous    Sample // the sample that arrived last, which may be before the bucket
	hasPrevious bool   // a sample before the bucket is known
	entry, exit int64  // the edges of the bucket, in the order of arrival
	from, to    int64  // the interval that the integral covers, in the order of arrival
	count       uint64 // samples in the bucket
}

// span returns the length of the interval between two times.
func span(a, b int64) float64 { return float64(max(a, b) - min(a, b)) }

// interpolate returns the value at time t on the line through two samples.
func interpolate(a, b Sample, t int64) float64 {
	if a.Time > b.Time {
		a, b = b, a
	}
	return a.Value + float64(t-a.Time)*(b.Value-a.Value)/float64(b.Time-a.Time)
}

func (z *trapezoids) addBetween(a, b Sample) {
	z.integral += float64((a.Value + b.Value) * span(a.Time, b.Time) / 2)
}

// enterFrom sets the last sample that arrived before the bucket.
func (z *trapezoids) enterFrom(s Sample) { z.previous, z.hasPrevious = s, true }

// add adds a sample of the bucket.
func (z *trapezoids) add(s Sample) {
	switch {
	case z.count > 0:
		z.addBetween(z.previous, s)
	case z.hasPrevious:
		z.from = z.entry
		z.addBetween(Sample{z.entry, interpolate(z.previous, s, z.entry)}, s)
	default:
		z.from = s.Time
	}
	z.previous, z.to = s, s.Time
	z.count++
}

// leaveTo adds the first sample that arrives after the bucket.
func (z *trapezoids) leaveTo(s Sample) {
	z.addBetween(z.previous, Sample{z.exit, interpolate(z.previous, s, z.exit)})
	z.to = z.exit
}

func (z *trapezoids) mean() float64 {
	if z.from == z.to {
		return z.previous.Value
	}
	return z.integral / span(z.from, z.to)
}

// leaveTo tells a time-weighted average the first sample after its bucket. Other aggregators ignore it.
func (a *Accumulator) leaveTo(next Sample) {
	if a.kind == TWA && a.hasSamples && !math.IsNaN(next.Value) {
		a.area.leaveTo(next)
	}
}

// advance empties the accumulator for the bucket that is entered at the time entry and left at the time exit.
func (a *Accumulator) advance(entry, exit int64) {
	previous, hadSamples := a.area.previous, a.hasSamples
	a.Reset()
	if a.kind == TWA {
		a.area.entry, a.area.exit = entry, exit
		if hadSamples {
			a.area.enterFrom(previous)
		}
	}
}

// neighbors are the nearest samples on either side of a time whose values are not NaN.
type neighbors struct {
	before, after       Sample
	hasBefore, hasAfter bool
}

// meanBetween returns the average, over [from, to], of the line through both neighbors.
func (n neighbors) meanBetween(from, to int64) float64 {
	return (interpolate(n.before, n.after, from) + interpolate(n.before, n.after, to)) / 2
}

// neighborFinder looks up neighbors. A sequence of lookups in either order of time takes linear time overall.
type neighborFinder struct {
	chunks chunkSource
	floor  int64 // start of the retention period

	known   bool
	result  neighbors // of the last lookup, if known
	numbers []Sample  // the samples of one chunk, except for NaN
	decoded int64     // the time of that chunk's first sample
}

// around returns the nearest sample before t and the nearest sample at or after t.
func (f *neighborFinder) around(t int64) neighbors {
	n := &f.result
	if !f.known || n.hasBefore && t <= n.before.Time || n.hasAfter && t > n.after.Time {
		n.before, n.hasBefore = f.before(t)
		n.after, n.hasAfter = f.after(max(t, f.floor))
		f.known = true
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

func (f *neighborFinder) before(t int64) (Sample, bool) {
	for t > f.floor {
		c, ok := f.chunks.chunkBefore(t - 1)
		if !ok {
			break
		}
		numbers := f.numbersOf(&c)
		if i, _ := searchTime(numbers, t); i > 0 {
			return numbers[i-1], numbers[i-1].Time >= f.floor
		}
		t = c.first.Time
	}
	return Sample{}, false
}

func (f *neighborFinder) after(t int64) (Sample, bool) {
	for {
		c, ok := f.chunks.chunkAfter(t)
		if !ok {
			return Sample{}, false
		}
		numbers := f.numbersOf(&c)
		if i, _ := searchTime(numbers, t); i < len(numbers) {
			return numbers[i], true
		}
		if c.last.time == math.MaxInt64 {
			return Sample{}, false
		}
		t = c.last.time + 1
	}
}

func (f *neighborFinder) numbersOf(c *chunk) []Sample {
	if c.nans == c.count {
		return nil
	}
	if len(f.numbers) == 0 || f.decoded != c.first.Time {
		f.numbers = slices.DeleteFunc(c.appendAll(f.numbers[:0]), func(s Sample) bool { return math.IsNaN(s.Value) })
		f.decoded = c.first.Time
	}
	return f.numbers
}
