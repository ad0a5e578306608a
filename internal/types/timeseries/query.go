package timeseries

import (
	"math"
	"slices"
	"sort"
)

// chunkSource finds the nonempty chunks of a series, or of a copy of a part of it.
type chunkSource interface {
	// chunkAfter returns the first chunk that has a sample at or after the time t.
	chunkAfter(t int64) (c chunk, ok bool)
	// chunkBefore returns the last chunk that has a sample at or before the time t.
	chunkBefore(t int64) (c chunk, ok bool)
}

// chunkCopies is a chunkSource on the Go heap.
type chunkCopies []chunk

func (cs chunkCopies) chunkAfter(t int64) (chunk, bool) {
	if i := sort.Search(len(cs), func(i int) bool { return cs[i].last.time >= t }); i < len(cs) {
		return cs[i], true
	}
	return chunk{}, false
}

func (cs chunkCopies) chunkBefore(t int64) (chunk, bool) {
	if i := sort.Search(len(cs), func(i int) bool { return cs[i].first.Time > t }); i > 0 {
		return cs[i-1], true
	}
	return chunk{}, false
}

// Rows holds results of a query.
type Rows struct {
	Times  []int64
	Values []float64 // Range.Width values for each time
}

// Reset removes all rows and keeps the memory.
func (r *Rows) Reset() { r.Times, r.Values = r.Times[:0], r.Values[:0] }

// Query is a running range query. It reads the series in place, so the series must stay locked and unchanged until the
// query is done or Detach has been called.
type Query struct {
	r      *Range
	series Series // the zero value after Detach
	chunks chunkSource

	from, to  int64    // the part of the range whose chunks have not been read
	exhausted bool     // no chunk is left
	open      []Sample // the open bucket for LATEST, until it is read
	buffer    []Sample
	pending   []Sample // samples that have been read but not processed, in the order of the result

	buckets   *bucketing // nil without aggregation
	remaining int64      // rows that COUNT still allows
	finished  bool       // all samples have been processed
	err       error
}

// Query starts a query. r must not change while the query runs. open is the open bucket of the rule that writes to the
// series (see OpenBucket), or nil. It is used only if r.Latest is set.
func (s Series) Query(r *Range, open *Sample) *Query {
	q := &Query{r: r, series: s, chunks: s, remaining: math.MaxInt64}
	if r.Count != 0 {
		q.remaining = r.Count
	}
	q.from, q.to = r.clipToFilter(max(r.From, s.retainedFrom()), r.To)
	q.exhausted = q.from > q.to
	var latest []Sample
	if r.Latest && open != nil && (s.samples == 0 || open.Time > s.lastTime()) {
		latest = []Sample{*open}
		q.open = clip(latest, q.from, q.to)
	}
	if r.Aggregators != nil {
		q.buckets = newBucketing(q, latest)
	}
	return q
}

// Step continues the query and appends its next results to rows. It stops after about limit samples or rows, or one
// chunk if that is more. It reports whether the query is done, in which case the caller must check Err.
func (q *Query) Step(rows *Rows, limit int) (done bool) {
	for work := 0; q.remaining > 0 && q.err == nil; {
		switch {
		case work >= limit:
			return false
		case q.buckets != nil && len(q.buckets.margins) > 0:
			work += q.buckets.searchMargins()
		case q.buckets != nil && q.buckets.gap.length > 0:
			work += q.buckets.fillGap(rows, limit-work)
		case len(q.pending) > 0 && q.buckets != nil:
			n := q.buckets.add(rows, q.pending)
			q.pending = q.pending[n:]
			work++
		case len(q.pending) > 0:
			work += q.copyPending(rows, limit-work)
		case !q.exhausted || len(q.open) > 0:
			work += q.read()
		case q.buckets != nil && !q.finished:
			q.buckets.finish(rows)
			q.finished = true
		default:
			return true
		}
	}
	return true
}

// Err returns the reason why the query has ended early, or nil. The error is an Error.
func (q *Query) Err() error { return q.err }

// copyPending turns up to limit pending samples into rows, and returns their number.
func (q *Query) copyPending(rows *Rows, limit int) int {
	n := int(min(int64(min(len(q.pending), limit)), q.remaining))
	rows.Times, rows.Values = slices.Grow(rows.Times, n), slices.Grow(rows.Values, n)
	for _, s := range q.pending[:n] {
		rows.Times = append(rows.Times, s.Time)
		rows.Values = append(rows.Values, s.Value)
	}
	q.pending = q.pending[n:]
	q.remaining -= int64(n)
	return n
}

// read sets q.pending to the next samples that pass the filters, and returns the number of samples that it has decoded.
func (q *Query) read() (work int) {
	if len(q.open) > 0 && (q.r.Reverse || q.exhausted) {
		q.pending, q.open = q.r.filter(q.open), nil
		return 1
	}
	c, ok := nextChunk(q.chunks, q.from, q.to, q.r.Reverse)
	if !ok {
		q.exhausted = true
		return 0
	}
	q.buffer = c.appendRange(q.buffer[:0], q.from, q.to)
	q.pending = q.r.filter(q.buffer)
	if q.r.Reverse {
		slices.Reverse(q.pending)
		q.exhausted, q.to = c.first.Time <= q.from, c.first.Time-1
	} else {
		q.exhausted, q.from = c.last.time >= q.to, c.last.time+1
	}
	return int(c.count)
}

// nextChunk returns the first chunk that overlaps the times [from, to] or, if reverse is true, the last.
func nextChunk(chunks chunkSource, from, to int64, reverse bool) (c chunk, ok bool) {
	if reverse {
		c, ok = chunks.chunkBefore(to)
	} else {
		c, ok = chunks.chunkAfter(from)
	}
	return c, ok && c.first.Time <= to && c.last.time >= from
}

// clipToFilter narrows the times [from, to] to the span of FILTER_BY_TS.
func (r *Range) clipToFilter(from, to int64) (int64, int64) {
	if r.times == nil {
		return from, to
	}
	return max(from, r.times[0]), min(to, r.times[len(r.times)-1])
}

// filter removes the samples that FILTER_BY_TS or FILTER_BY_VALUE exclude.
func (r *Range) filter(samples []Sample) []Sample {
	if r.times != nil {
		samples = slices.DeleteFunc(samples, func(s Sample) bool {
			_, listed := slices.BinarySearch(r.times, s.Time)
			return !listed
		})
	}
	if r.filtersValues {
		samples = slices.DeleteFunc(samples, func(s Sample) bool {
			return !(r.minValue <= s.Value && s.Value <= r.maxValue)
		})
	}
	return samples
}

// Detach copies the chunks that the query still needs, without decoding them. The query can then continue without the
// lock of the series, and does not see later changes. Detach returns the size of the copies in bytes.
func (q *Query) Detach() (size int) {
	if q.series.root == nil {
		return 0
	}
	var copies chunkCopies
	switch {
	case q.buckets != nil && q.buckets.needsNeighbors():
		copies = q.series.copyChunks(q.buckets.neededTimes())
		q.buckets.near.chunks, q.buckets.far.chunks = copies, copies
	case !q.exhausted:
		copies = q.series.copyChunks(q.from, q.to)
	}
	q.series, q.chunks = Series{}, copies
	for i := range copies {
		size += chunkOverhead + len(copies[i].data)
	}
	return size
}

// MemoryUsage returns the size in bytes of the query's buffers for decoded chunks. It never decreases.
func (q *Query) MemoryUsage() int {
	n := cap(q.buffer)
	if q.buckets != nil {
		n += cap(q.buckets.near.numbers) + cap(q.buckets.far.numbers)
	}
	return n * sampleBytes
}

// copyChunks copies the chunks that overlap the times [from, to].
func (s Series) copyChunks(from, to int64) (copies chunkCopies) {
	for c := range s.chunksFrom(from) {
		if c.first.Time > to {
			break
		}
		copies = append(copies, c.clone())
	}
	return copies
}
