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
//
// The formulas and the order of their operations match RedisTimeSeries, so that the results are equal to the
// last bit. Products are converted to float64 to keep the compiler from fusing them with additions.
type Accumulator struct {
	kind       Aggregator
	hasSamples bool
	overflowed bool    // Avg: the sum got too large, so value is the running mean
	value      float64 // the sum, the count, or the first or last value
	count      float64 // Avg, and the deviations and variances
	squares    float64 // the sum of the squares
	min, max   float64
	area       trapezoids // TWA
}

// NewAccumulator returns an empty accumulator.
func NewAccumulator(kind Aggregator) Accumulator {
	a := Accumulator{kind: kind, value: canonicalNaN}
	a.Reset()
	return a
}

// Reset empties the accumulator. Last keeps its value, which stands in for that of an empty bucket.
func (a *Accumulator) Reset() {
	carried := 0.0
	if a.kind == Last {
		carried = a.value
	}
	*a = Accumulator{kind: a.kind, value: carried, min: math.MaxFloat64, max: -math.MaxFloat64}
}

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
		a.value = addValues(a.value, samples)
	case Avg:
		a.addToMean(samples)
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
		sum, squares := a.value, a.squares
		for _, s := range samples {
			sum += s.Value
			squares += float64(s.Value * s.Value)
		}
		a.value, a.squares = sum, squares
		a.count += float64(len(samples))
	}
	a.hasSamples = true
}

func addValues(sum float64, samples []Sample) float64 {
	for _, s := range samples {
		sum += s.Value
	}
	return sum
}

func (a *Accumulator) addToExtremes(samples []Sample) {
	lowest, highest := a.min, a.max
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

func (a *Accumulator) addToMean(samples []Sample) {
	if sum := addValues(a.value, samples); !a.overflowed && math.Abs(sum) <= math.MaxFloat64 {
		a.value = sum
		a.count += float64(len(samples))
		return
	}
	for _, s := range samples {
		a.count++
		switch sum := a.value + s.Value; {
		case math.IsInf(a.value, 0), !a.overflowed && !math.IsInf(sum, 0):
			a.value = sum
		case a.overflowed:
			a.value += s.Value/a.count - a.value/a.count
		default:
			a.value, a.overflowed = a.value/a.count+s.Value/a.count, true
		}
	}
}

// Value returns the result. If the accumulator is empty, that is 0 for Sum and the counts, the value before Reset for
// Last, and otherwise NaN.
func (a *Accumulator) Value() float64 {
	switch a.kind {
	case Sum, Count, CountNaN, CountAll, Last:
		return a.value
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
		if !a.overflowed {
			return a.value / a.count
		}
	case VarP, VarS:
		return a.variance()
	case StdP, StdS:
		return math.Sqrt(a.variance())
	case TWA:
		return a.area.mean()
	}
	return a.value
}

func (a *Accumulator) variance() float64 {
	sum, n := a.value, a.count
	mean := sum / n
	population := (a.squares - 2*sum*sum/n + float64(mean*mean*n)) / n
	switch {
	case a.kind == VarP || a.kind == StdP:
		return population
	case n == 1:
		return 0
	}
	return population * n / (n - 1)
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
