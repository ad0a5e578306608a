package timeseries

import "math"

// Aggregator is a function that reduces samples to one value. The values appear in RDB files.
type Aggregator uint8

// The aggregators. All but CountNaN and CountAll skip NaN.
const (
	Min Aggregator = iota + 1
	Max
	Sum
	Avg
	Count
	First
	Last
	Spread // the maximum less the minimum, called "range" in commands
	StdP   // standard deviation of a population
	StdS   // standard deviation of a sample
	VarP   // variance of a population
	VarS   // variance of a sample
	TWA    // time-weighted average
	CountNaN
	CountAll
)

var aggregatorNames = []string{
	"", "min", "max", "sum", "avg", "count", "first", "last", "range", "std.p", "std.s", "var.p", "var.s", "twa",
	"countnan", "countall",
}

// ParseAggregator looks up an aggregator by its name, ignoring case.
func ParseAggregator(name []byte) (a Aggregator, ok bool) {
	i := lookUp(aggregatorNames, name)
	return Aggregator(max(i, 0)), i > 0
}

// String returns the aggregator's name in lower case.
func (a Aggregator) String() string { return aggregatorNames[a] }

// Accumulator is the state of an aggregator. It has no pointers, so it can be stored in an arena.
type Accumulator struct {
	kind       Aggregator
	hasSamples bool
	value      float64 // the count, also for Avg, or the first or last value
	total      total   // Sum and Avg
	min, max   float64
	moments    moments    // the deviations and variances
	area       trapezoids // TWA
}

// NewAccumulator returns an empty accumulator.
func NewAccumulator(kind Aggregator) Accumulator {
	return Accumulator{kind: kind, min: math.MaxFloat64, max: -math.MaxFloat64}
}

// Reset empties the accumulator.
func (a *Accumulator) Reset() { *a = NewAccumulator(a.kind) }

// IsEmpty reports whether the accumulator has accepted no sample.
func (a *Accumulator) IsEmpty() bool { return !a.hasSamples }

// Add adds a sample.
func (a *Accumulator) Add(s Sample) { a.addAll([]Sample{s}) }

func (a *Accumulator) addAll(samples []Sample) {
	switch a.kind {
	case CountAll:
		a.addCount(len(samples))
	case CountNaN:
		a.addCount(countNaNs(samples))
	default:
		for len(samples) > 0 {
			n := 0
			for n < len(samples) && !math.IsNaN(samples[n].Value) {
				n++
			}
			if n > 0 {
				a.addNumbers(samples[:n])
			}
			samples = samples[min(n+1, len(samples)):]
		}
	}
}

func countNaNs(samples []Sample) (n int) {
	for _, s := range samples {
		if math.IsNaN(s.Value) {
			n++
		}
	}
	return n
}

func (a *Accumulator) addCount(n int) {
	a.value += float64(n)
	a.hasSamples = a.hasSamples || n > 0
}

// addNumbers adds at least one sample. None of the values may be NaN.
func (a *Accumulator) addNumbers(samples []Sample) {
	switch a.kind {
	case Count:
		a.addCount(len(samples))
	case Sum:
		a.total.addValues(samples)
	case Avg:
		a.total.addValues(samples)
		a.addCount(len(samples))
	case Min, Max, Spread:
		a.addToExtremes(samples)
	case First:
		if !a.hasSamples {
			a.value = samples[0].Value
		}
	case Last:
		a.value = samples[len(samples)-1].Value
	case TWA:
		for _, s := range samples {
			a.area.add(s)
		}
	default:
		for _, s := range samples {
			a.moments.add(s.Value)
		}
	}
	a.hasSamples = true
}

func (a *Accumulator) addToExtremes(samples []Sample) {
	lowest, highest := a.min, a.max
	if !a.hasSamples {
		lowest, highest = samples[0].Value, samples[0].Value
	}
	for _, s := range samples {
		if s.Value < lowest {
			lowest = s.Value
		}
		if s.Value > highest {
			highest = s.Value
		}
	}
	a.min, a.max = lowest, highest
}

// remove takes back a value that was added. It has no effect on the aggregators that select a value, and on TWA.
func (a *Accumulator) remove(value float64) {
	if !a.hasSamples || (a.kind != CountAll && math.IsNaN(value) != (a.kind == CountNaN)) {
		return
	}
	switch a.kind {
	case Sum:
		a.total.add(-value, 1)
	case Avg, Count, CountNaN, CountAll:
		if a.kind == Avg {
			a.total.add(-value, 1)
		}
		a.value--
		if a.value <= 0 {
			a.Reset()
		}
	case StdP, StdS, VarP, VarS:
		if a.moments.count > 1 {
			a.moments.remove(value)
		} else {
			a.Reset()
		}
	}
}

// resume returns an accumulator that has the given result. ok is false if the aggregator needs more than its result to
// take further samples.
func resume(kind Aggregator, result float64) (a Accumulator, ok bool) {
	a = Accumulator{kind: kind, hasSamples: true, value: result, min: result, max: result}
	a.total.add(result, 1)
	switch kind {
	case Sum, Count, CountNaN, CountAll, Min, Max, First, Last:
		return a, true
	}
	return a, false
}

// Value returns the result. If the accumulator is empty, that is 0 for Sum and the counts, and otherwise NaN.
func (a *Accumulator) Value() float64 {
	switch a.kind {
	case Count, CountNaN, CountAll:
		return a.value
	case Sum:
		return a.total.sum()
	}
	if !a.hasSamples {
		return canonicalNaN
	}
	switch a.kind {
	case Min:
		return a.min
	case Max:
		return a.max
	case Spread:
		return a.max - a.min
	case Avg:
		return a.total.mean(a.value)
	case StdP, StdS, VarP, VarS:
		return a.moments.result(a.kind)
	case TWA:
		return a.area.mean()
	}
	return a.value
}

// grid divides time into buckets of equal duration.
type grid struct {
	duration  int64
	alignment int64 // a time at which a bucket starts
}

// bucket is an interval of a grid.
type bucket struct {
	start int64 // negative if the bucket begins before time 0
	last  int64 // the last time in the bucket, at most math.MaxInt64
}

// bucketOf returns the bucket that contains the time t.
func (g grid) bucketOf(t int64) bucket {
	offset := (t - g.alignment) % g.duration
	if offset < 0 {
		offset += g.duration
	}
	return g.bucketAt(t - offset)
}

// bucketAt returns the bucket with the given start.
func (g grid) bucketAt(start int64) bucket {
	return bucket{start, start + min(g.duration-1, math.MaxInt64-max(start, 0))}
}

// distance returns how many buckets a is away from b.
func (g grid) distance(a, b bucket) uint64 {
	return uint64(max(a.start, b.start)-min(a.start, b.start)) / uint64(g.duration)
}

// first returns the first time in the bucket at which a sample can be.
func (b bucket) first() int64 { return max(b.start, 0) }

// end returns the start of the next bucket, or math.MaxInt64 if there is none.
func (b bucket) end() int64 { return min(b.last, math.MaxInt64-1) + 1 }
