package timeseries

import "math"

// This file keeps the destination and the open bucket of a rule up to date.
//
// An appended sample goes into the accumulator of the open bucket. After any other change, the rule computes the bucket
// again from the source. If retention has dropped a part of the bucket, it amends the old result instead.
//
// Results may depend only on state that is saved, because a replica starts from a snapshot and repeats the writes.

// isClosed reports whether the result for a bucket belongs in the destination.
func (r Rule) isClosed(b bucket) bool { return b.last < r.source.lastTime() || b.first() < r.open }

// isWhole reports whether the source still stores all samples of a bucket, even if some of them have expired.
func (r Rule) isWhole(b bucket) bool {
	return !r.source.truncated || r.source.firstStored() < b.first()
}

// NeedsDestination reports whether adding a sample at time t to the source may change the destination. The result is
// the same before and after the sample is added.
func (r Rule) NeedsDestination(t int64) bool {
	b, a := r.bucketOf(t), &r.accumulator
	if a.kind == TWA && (!a.hasSamples || t <= a.area.previous.Time) { // the previous bucket may depend on the sample
		return true
	}
	return (r.open != noBucket && b.first() > r.open) || r.isClosed(b)
}

// Added updates the rule after Series.Add has changed the source, and reports whether it has changed the destination.
// The destination is used only if NeedsDestination is true for the sample.
func (r Rule) Added(c Change, destination Series) (changed bool) {
	t := c.sample.Time
	b := r.bucketOf(t)
	if t < r.prefix.end {
		r.prefix.valid = false
	}
	if c.Outcome == Appended && b.first() >= r.open {
		return r.appended(c.sample, b, destination)
	}
	hasDestination := r.NeedsDestination(t)
	switch closed, whole := r.isClosed(b), r.isWhole(b); {
	case closed && whole:
		changed = store(destination, b, r.recompute(b))
	case closed:
		changed = r.amendClosed(c, b, destination)
	case whole || r.open != b.first():
		r.reopen(b)
	default:
		r.amend(&r.accumulator, c, b)
		r.forgetUnsaved()
	}
	if hasDestination && r.refreshNeighbors(t, t, destination) {
		changed = true
	}
	return changed
}

func (r Rule) appended(sample Sample, b bucket, destination Series) (changed bool) {
	a := &r.accumulator
	// A bucket that was closed by a NaN still lacks the line to the next number.
	if a.kind == TWA && !a.hasSamples && a.area.hasPrevious && !math.IsNaN(sample.Value) {
		changed = r.refreshClosed(r.bucketOf(a.area.previous.Time), destination)
	}
	if b.first() > r.open {
		if r.open != noBucket && a.hasSamples {
			a.leaveTo(sample)
			changed = destination.put(Sample{r.open, a.Value()}, KeepLast).Outcome != TooOld
		}
		a.advance(b.first(), b.end())
		r.open = b.first()
	}
	a.Add(sample)
	r.forgetUnsaved()
	return changed
}

// forgetUnsaved clears the one field of the open bucket that files have no room for.
func (r Rule) forgetUnsaved() { r.accumulator.moments.lost = 0 }

// begin returns the accumulator for a bucket, before any of its samples.
func (r Rule) begin(b bucket) Accumulator {
	a := NewAccumulator(r.accumulator.kind)
	a.advance(b.first(), b.end())
	if a.kind == TWA {
		finder := r.source.finder()
		if previous, ok := finder.storedBefore(b.first()); ok {
			a.area.enterFrom(previous)
		}
	}
	return a
}

// aggregate adds the stored samples with times in [from, to] to a.
func (s Series) aggregate(a *Accumulator, from, to int64) {
	if from > to {
		return
	}
	buffer := sampleBuffers.Get().(*[]Sample)
	defer sampleBuffers.Put(buffer)
	for c := range s.chunksFrom(from) {
		if c.first.Time > to {
			break
		}
		*buffer = c.appendRange((*buffer)[:0], from, to)
		a.addAll(*buffer)
	}
}

// recompute aggregates the samples of the source in a closed bucket.
func (r Rule) recompute(b bucket) Accumulator {
	s, a := r.source, r.begin(b)
	s.aggregate(&a, b.first(), b.last)
	if a.kind == TWA && b.last < s.lastTime() {
		finder := s.finder()
		if next, ok := finder.storedFrom(b.end()); ok {
			a.leaveTo(next)
		}
	}
	return a
}

// reopen makes b the open bucket, with the samples that the source has in it. The source has none after b.
func (r Rule) reopen(b bucket) {
	r.open = b.first()
	last, _ := r.source.Last()
	if last.Time < b.first() {
		r.accumulator = r.begin(b)
		return
	}
	p := &r.prefix
	if !p.valid || p.start != b.first() {
		*p = bucketPrefix{valid: true, start: b.first(), end: b.first(), accumulator: r.begin(b)}
	}
	r.source.aggregate(&p.accumulator, p.end, last.Time-1)
	p.end = last.Time
	r.accumulator = p.accumulator
	r.accumulator.Add(last)
	r.forgetUnsaved()
}

// store makes a the result of a closed bucket, and reports whether the destination has changed.
func store(destination Series, b bucket, a Accumulator) (changed bool) {
	if !a.hasSamples {
		return destination.Delete(b.first(), b.first()) != 0
	}
	return destination.put(Sample{b.first(), a.Value()}, KeepLast).Outcome != TooOld
}

// valueAt returns the value of the stored sample at time t.
func (s Series) valueAt(t int64) (value float64, ok bool) {
	a := NewAccumulator(First)
	s.aggregate(&a, t, t)
	return a.Value(), a.hasSamples
}

// amend applies a change to a, the accumulator of the bucket b, which is not whole. A minimum or maximum stays even if
// its sample is replaced, because the runner-up may be gone.
func (r Rule) amend(a *Accumulator, c Change, b bucket) {
	if c.replaced && c.old == c.sample.Value {
		return
	}
	if (a.kind != Last && a.kind != TWA) || !a.hasSamples || math.IsNaN(c.sample.Value) {
		if c.replaced {
			a.remove(c.old)
		}
		a.Add(c.sample)
		return
	}
	finder := neighborFinder{chunks: r.source, from: b.first(), to: b.last}
	switch n := finder.outside(c.sample.Time, c.sample.Time); {
	case a.kind == Last && !n.hasAfter:
		a.Add(c.sample)
	case a.kind == TWA && n.hasBefore && n.before.Time >= a.area.from:
		a.area.amend(c, n)
	}
}

// amendClosed applies a change to a closed bucket that is not whole, and reports whether the destination has changed.
// It keeps the old result if that is not enough to derive the new one.
func (r Rule) amendClosed(c Change, b bucket, destination Series) (changed bool) {
	result, ok := destination.valueAt(b.first())
	if !ok {
		return store(destination, b, r.recompute(b))
	}
	a, ok := resume(r.accumulator.kind, result)
	if !ok {
		return false
	}
	r.amend(&a, c, b)
	return store(destination, b, a)
}

// refreshNeighbors updates the time-weighted averages that depend on the samples in [from, to] but whose buckets lie
// outside that range. It reports whether the destination has changed.
func (r Rule) refreshNeighbors(from, to int64, destination Series) (changed bool) {
	if r.accumulator.kind != TWA {
		return false
	}
	finder := r.source.finder()
	n := finder.outside(from, to)
	if n.hasBefore && n.before.Time < r.bucketOf(from).first() {
		changed = r.refreshClosed(r.bucketOf(n.before.Time), destination)
	}
	last := r.bucketOf(to).last
	switch next := r.bucketOf(n.after.Time); {
	case n.hasAfter && n.after.Time <= last:
	case n.hasAfter && r.isClosed(next):
		changed = r.refreshClosed(next, destination) || changed
	case r.open > last:
		if open := r.bucketOf(max(r.open, r.source.lastTime())); r.isWhole(open) {
			r.reopen(open)
		}
	}
	return changed
}

// refreshClosed computes a bucket again if it is closed and whole, and the destination has it. It reports whether the
// destination has changed.
func (r Rule) refreshClosed(b bucket, destination Series) (changed bool) {
	if _, ok := destination.valueAt(b.first()); !ok || !r.isClosed(b) || !r.isWhole(b) {
		return false
	}
	return store(destination, b, r.recompute(b))
}

// CanDeleteFrom reports whether the rule can follow a deletion that starts at time t. It cannot if it would have to
// recompute a bucket that begins before the retention period.
func (r Rule) CanDeleteFrom(t int64) bool { return r.bucketOf(t).first() >= r.source.retainedFrom() }

// Deleted updates the rule after Series.Delete(from, to) on the source, and reports whether it has changed the
// destination. oldLast is the time of the source's last sample before the deletion.
func (r Rule) Deleted(from, to, oldLast int64, destination Series) (changed bool) {
	if from > oldLast { // nothing was deleted, and the open bucket may not be whole
		return false
	}
	r.prefix.valid = false
	version := destination.version
	open := r.bucketOf(max(oldLast, r.open))
	first, last := r.bucketOf(from), r.bucketOf(to)
	if first.start < open.start {
		store(destination, first, r.recompute(first))
		destination.Delete(first.end(), last.first()-1)
		if last.start < open.start && last != first {
			store(destination, last, r.recompute(last))
		}
	}
	if last.start >= open.start {
		r.reopenLast(open, destination)
	}
	r.refreshNeighbors(from, to, destination)
	return destination.version != version
}

// reopenLast recomputes the open bucket after a deletion. If no sample is left in it, the bucket of the source's last
// sample becomes the open one again, and is withdrawn from the destination. If that bucket is not whole, it stays
// closed and the next one is opened.
func (r Rule) reopenLast(open bucket, destination Series) {
	last, ok := r.source.Last()
	if !ok {
		r.open, r.accumulator = noBucket, NewAccumulator(r.accumulator.kind)
		return
	}
	switch b := r.bucketOf(last.Time); {
	case b == open:
		r.reopen(b)
	case r.isWhole(b):
		destination.Delete(b.first(), b.first())
		r.reopen(b)
	default:
		r.reopen(r.bucketOf(b.end()))
	}
}

// IsTooCostly reports whether Cost(t) exceeds base by more than a few passes over the whole series.
func (s Series) IsTooCostly(t int64, base int) bool {
	const passes = 4
	if int64(s.numRules-passes)*s.samples <= int64(base) { // this spares most series the walk over the buckets
		return false
	}
	return int64(s.Cost(t)) > int64(base)+passes*s.samples
}
