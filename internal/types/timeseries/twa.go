package timeseries

import "math"

// trapezoids integrates the line through the samples of a bucket, for the time-weighted average. Where a sample beyond
// an edge of the bucket is known, the line is continued to that edge. Samples may arrive in either order of time.
type trapezoids struct {
	integral    total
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
	elapsed, length := float64(t-a.Time), float64(b.Time-a.Time)
	if value := a.Value + elapsed*(b.Value-a.Value)/length; isFinite(value) {
		return value
	}
	weight := elapsed / length
	value := float64(a.Value*(1-weight)) + float64(b.Value*weight)
	return max(min(value, max(a.Value, b.Value)), min(a.Value, b.Value))
}

// midpoint returns the mean of two values.
func midpoint(a, b float64) float64 {
	if isFinite(a + b) {
		return (a + b) / 2
	}
	return float64(a/2) + float64(b/2)
}

func (z *trapezoids) addBetween(a, b Sample) {
	z.integral.add(midpoint(a.Value, b.Value), span(a.Time, b.Time))
}

func (z *trapezoids) removeBetween(a, b Sample) {
	z.integral.add(-midpoint(a.Value, b.Value), span(a.Time, b.Time))
}

// amend inserts the sample of a change between its neighbors, which must be in the bucket. n.before must exist.
func (z *trapezoids) amend(c Change, n neighbors) {
	if c.replaced && !math.IsNaN(c.old) {
		old := Sample{c.sample.Time, c.old}
		z.removeBetween(n.before, old)
		if n.hasAfter {
			z.removeBetween(old, n.after)
		}
	} else {
		z.count++
		if n.hasAfter {
			z.removeBetween(n.before, n.after)
		}
	}
	z.addBetween(n.before, c.sample)
	if n.hasAfter {
		z.addBetween(c.sample, n.after)
	} else {
		z.previous, z.to = c.sample, c.sample.Time
	}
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
	return z.integral.mean(span(z.from, z.to))
}

// leaveTo tells a time-weighted average the first sample after its bucket. Other aggregators ignore it.
func (a *Accumulator) leaveTo(next Sample) {
	if a.kind == TWA && a.hasSamples && !math.IsNaN(next.Value) {
		a.area.leaveTo(next)
	}
}

// advance empties the accumulator for the bucket that is entered at the time entry and left at the time exit.
func (a *Accumulator) advance(entry, exit int64) {
	previous, hasPrevious := a.area.previous, a.hasSamples || a.area.hasPrevious
	a.Reset()
	if a.kind == TWA {
		a.area.entry, a.area.exit = entry, exit
		if hasPrevious {
			a.area.enterFrom(previous)
		}
	}
}
