package timeseries

import "slices"

// maxEmptyBuckets limits the rows that the option EMPTY adds to one query. Their number does not depend on the amount
// of data: two samples a year apart have 31 billion buckets of a millisecond between them.
const maxEmptyBuckets = 10_000_000

const errManyEmptyBuckets Error = "ERR TSDB: too many empty buckets, use a longer bucket duration or COUNT"

// bucketing is the part of a query that turns samples into one row per bucket.
type bucketing struct {
	q *Query
	grid
	accumulators []Accumulator
	started      bool   // current is valid
	current      bucket // the bucket of the sample that was added last
	gap          gap
	emptyRows    uint64 // total length of the gaps so far

	// A time-weighted average interpolates between samples, even those that the range or the filters exclude. near
	// finds the samples next to a bucket, and far the ones beyond those.
	interpolates bool
	near, far    neighborFinder
}

// gap is a run of empty buckets whose rows have not been produced yet.
type gap struct {
	start  int64 // of the next bucket
	length uint64
	values []float64 // the values of each row, except for time-weighted averages
	line   neighbors // the samples between which those are interpolated
}

func newBucketing(q *Query) *bucketing {
	b := &bucketing{q: q, grid: grid{q.r.Bucket, q.r.alignment}, interpolates: slices.Contains(q.r.Aggregators, TWA)}
	for _, kind := range q.r.Aggregators {
		b.accumulators = append(b.accumulators, NewAccumulator(kind))
	}
	b.near = neighborFinder{chunks: q.chunks, floor: q.series.retainedFrom()}
	b.far = b.near
	return b
}

// interpolationRange returns the query's range, extended by the two samples on either side that it may depend on.
func (b *bucketing) interpolationRange() (from, to int64) {
	from, to = b.q.r.From, b.q.r.To
	for range 2 {
		if s, ok := b.far.beyond(from, true); ok {
			from = s.Time
		}
		if s, ok := b.far.beyond(to, false); ok {
			to = s.Time
		}
	}
	return from, to
}

// stride returns the distance from the start of a bucket to the start of the next one in the result.
func (b *bucketing) stride() int64 {
	if b.q.r.Reverse {
		return -b.duration
	}
	return b.duration
}

// outerBuckets returns the buckets at the two ends of the query's range, in the order of the result.
func (b *bucketing) outerBuckets() (first, last bucket) {
	first, last = b.bucketOf(b.q.r.From), b.bucketOf(b.q.r.To)
	if b.q.r.Reverse {
		return last, first
	}
	return first, last
}

// edges returns the part of a bucket that is within the query's range.
func (b *bucketing) edges(of bucket) (from, to int64) {
	return max(of.start, b.q.r.From), min(of.end(), b.q.r.To)
}

// add accumulates those leading samples that share a bucket, and returns their number. If that is a new bucket, add
// first appends the row of the previous one. The caller must fill the gap, if any, before it calls add again.
func (b *bucketing) add(rows *Rows, samples []Sample) (n int) {
	if first := samples[0]; !b.started {
		b.begin(first)
	} else if first.Time < b.current.start || first.Time > b.current.last {
		b.advance(rows, first)
	}
	n = 1
	for n < len(samples) && samples[n].Time >= b.current.start && samples[n].Time <= b.current.last {
		n++
	}
	for i := range b.accumulators {
		b.accumulators[i].addAll(samples[:n])
	}
	return n
}

// begin opens the bucket of the first sample.
func (b *bucketing) begin(first Sample) {
	b.started = true
	b.open(b.bucketOf(first.Time))
	if !b.interpolates {
		return
	}
	outer, _ := b.outerBuckets()
	b.beginGap(outer.start, b.distance(outer, b.current))
	if previous, ok := b.near.beyond(first.Time, !b.q.r.Reverse); ok {
		for i := range b.accumulators {
			b.accumulators[i].area.enterFrom(previous)
		}
	}
}

// advance closes the current bucket and opens that of the next sample.
func (b *bucketing) advance(rows *Rows, next Sample) {
	for i := range b.accumulators {
		b.accumulators[i].leaveTo(next)
	}
	b.appendRow(rows)
	closed := b.current
	b.open(b.bucketOf(next.Time))
	if b.q.r.empty {
		b.beginGap(closed.start+b.stride(), b.distance(closed, b.current)-1)
	}
}

func (b *bucketing) open(next bucket) {
	b.current = next
	entry, exit := b.edges(next)
	if b.q.r.Reverse {
		entry, exit = exit, entry
	}
	for i := range b.accumulators {
		b.accumulators[i].advance(entry, exit)
	}
}

// finish closes the last bucket. Only a time-weighted average has empty buckets before the first and after the last
// sample of the range, because it can interpolate them from samples outside.
func (b *bucketing) finish(rows *Rows) {
	first, last := b.outerBuckets()
	if !b.started {
		if b.interpolates && b.q.r.From <= b.q.r.To {
			b.beginGap(first.start, b.distance(first, last)+1)
		}
		return
	}
	for i := range b.accumulators {
		if a := &b.accumulators[i]; a.kind == TWA && a.hasSamples {
			if next, ok := b.near.beyond(a.area.previous.Time, b.q.r.Reverse); ok {
				a.leaveTo(next)
			}
		}
	}
	b.appendRow(rows)
	if b.interpolates {
		b.open(b.current)
		b.beginGap(b.current.start+b.stride(), b.distance(b.current, last))
	}
}

// appendRow appends the row of the current bucket. A bucket that has only samples that its aggregators skip counts as
// empty.
func (b *bucketing) appendRow(rows *Rows) {
	hasSamples := false
	for i := range b.accumulators {
		hasSamples = hasSamples || !b.accumulators[i].IsEmpty()
	}
	if !hasSamples && !b.q.r.empty {
		return
	}
	rows.Times = append(rows.Times, b.current.first()+b.q.r.stampOffset)
	for i := range b.accumulators {
		if a := &b.accumulators[i]; a.kind == TWA && a.IsEmpty() {
			rows.Values = append(rows.Values, b.estimate(b.edges(b.current)))
		} else {
			rows.Values = append(rows.Values, a.Value())
		}
	}
	b.q.remaining--
}

// estimate returns the time-weighted average of an interval that has only NaN. If there are samples on just one side,
// the nearest is taken to hold for half of the distance to its own neighbor.
func (b *bucketing) estimate(from, to int64) float64 {
	n := b.near.around(from)
	if n.hasAfter && n.after.Time < to {
		later := b.near.around(to)
		n.after, n.hasAfter = later.after, later.hasAfter
	}
	switch {
	case n.hasBefore && n.hasAfter:
		return n.meanBetween(from, to)
	case n.hasAfter:
		if next, ok := b.far.beyond(n.after.Time, false); ok && n.after.Time-to < (next.Time-n.after.Time)/2 {
			return n.after.Value
		}
	case n.hasBefore:
		if next, ok := b.far.beyond(n.before.Time, true); ok && from-n.before.Time < (n.before.Time-next.Time)/2 {
			return n.before.Value
		}
	}
	return canonicalNaN
}

// beginGap schedules rows for length empty buckets, if the query wants them. The accumulators must be empty.
func (b *bucketing) beginGap(start int64, length uint64) {
	if !b.q.r.empty || length == 0 {
		return
	}
	g := &b.gap
	if b.interpolates {
		from, _ := b.edges(b.bucketAt(start))
		g.line = b.near.around(from)
		if !g.line.hasBefore || !g.line.hasAfter {
			return
		}
	}
	g.start, g.length = start, min(length, uint64(b.q.remaining))
	b.emptyRows += g.length
	if b.emptyRows > maxEmptyBuckets {
		b.q.err = errManyEmptyBuckets
	}
	g.values = g.values[:0]
	for i := range b.accumulators {
		g.values = append(g.values, b.accumulators[i].Value())
	}
}

// fillGap appends up to limit rows of the gap, and returns their number.
func (b *bucketing) fillGap(rows *Rows, limit int) int {
	g := &b.gap
	n := min(g.length, uint64(limit))
	for range n {
		empty := b.bucketAt(g.start)
		rows.Times = append(rows.Times, empty.first()+b.q.r.stampOffset)
		for i, value := range g.values {
			if b.accumulators[i].kind == TWA {
				value = g.line.meanBetween(b.edges(empty))
			}
			rows.Values = append(rows.Values, value)
		}
		g.start += b.stride()
	}
	g.length -= n
	b.q.remaining -= int64(n)
	return int(n)
}
