package timeseries

import (
	"slices"
	"unsafe"
)

// MaxRules is the maximum number of rules of a series.
const MaxRules = 1024

// noBucket is the value of ruleState.open until the rule has seen a sample.
const noBucket = -1

// ruleState is a compaction rule as it is stored in the arena.
type ruleState struct {
	destination text
	grid
	open        int64       // the first time of the open bucket, the one that new samples still fall into
	accumulator Accumulator // the samples of the open bucket
	prefix      bucketPrefix
}

// bucketPrefix caches the aggregation of the open bucket without its last sample. A counter replaces that sample many
// times, and would otherwise make the rule read the whole bucket each time. The cache is not saved, so it must never
// change a result.
type bucketPrefix struct {
	valid       bool
	start       int64 // of the bucket
	floor       int64 // the start of the retention period, if that affects the result
	end         int64 // accumulator has the samples before this time
	accumulator Accumulator
}

const ruleBytes = int(unsafe.Sizeof(ruleState{}))

// RuleSettings describes a compaction rule.
type RuleSettings struct {
	Aggregator Aggregator
	Bucket     int64 // duration of a bucket; positive
	Alignment  int64 // a time at which a bucket starts
}

// Rule is a view of a compaction rule, which aggregates the samples of its source series by bucket. When a sample
// arrives for a later bucket, the rule adds the result to its destination series. The view is valid until a rule is
// added to or deleted from the source.
type Rule struct {
	*ruleState
	source Series
}

func (s Series) ruleStates() []ruleState {
	if s.numRules == 0 {
		return nil
	}
	return unsafe.Slice((*ruleState)(s.a.Ptr(s.rules)), s.numRules)
}

// NumRules returns the number of rules of which the series is the source.
func (s Series) NumRules() int { return s.numRules }

// Rule returns rule i, in the order of creation.
func (s Series) Rule(i int) Rule { return Rule{&s.ruleStates()[i], s} }

// FindRule returns the index of the rule with the given destination key, or -1.
func (s Series) FindRule(destination []byte) int {
	for i := range s.numRules {
		if string(s.Rule(i).Destination()) == string(destination) {
			return i
		}
	}
	return -1
}

// AddRule adds a rule for the given destination key. The rule covers only samples that are added from now on. The
// series must have fewer than MaxRules rules.
func (s Series) AddRule(destination []byte, settings RuleSettings) {
	s.addRule(destination, ruleState{
		grid: grid{settings.Bucket, settings.Alignment}, open: noBucket,
		accumulator: NewAccumulator(settings.Aggregator),
	})
}

func (s Series) addRule(destination []byte, state ruleState) {
	if s.numRules == 0 {
		s.rules = s.a.Alloc(ruleBytes)
	} else {
		s.rules = s.a.Realloc(s.rules, s.numRules*ruleBytes, (s.numRules+1)*ruleBytes)
	}
	s.numRules++
	state.destination = newText(s.a, destination)
	s.ruleStates()[s.numRules-1] = state
}

// DeleteRule deletes rule i.
func (s Series) DeleteRule(i int) {
	states := s.ruleStates()
	states[i].destination.free(s.a)
	s.numRules = len(slices.Delete(states, i, i+1))
	if s.numRules == 0 {
		s.a.Free(s.rules)
		s.rules = 0
	}
}

// Source returns the key of the series whose rule writes to this one. That key may no longer have the rule.
func (s Series) Source() (key []byte, ok bool) { return s.source.bytes(s.a), s.source.ref != 0 }

// HasSource reports whether Source returns the given key.
func (s Series) HasSource(key []byte) bool {
	source, ok := s.Source()
	return ok && string(source) == string(key)
}

// SetSource sets the result of Source.
func (s Series) SetSource(key []byte) {
	s.source.free(s.a)
	s.source = newText(s.a, key)
}

// ClearSource makes the series the destination of no rule.
func (s Series) ClearSource() { s.source.free(s.a) }

// Unlink removes all references to other keys.
func (s Series) Unlink() {
	s.ClearSource()
	for s.numRules > 0 {
		s.DeleteRule(s.numRules - 1)
	}
}

// OpenBucket returns the sample that the rule for the given destination key would write if its open bucket ended now.
// ok is false if there is no such rule or bucket.
func (s Series) OpenBucket(destination []byte) (sample Sample, ok bool) {
	i := s.FindRule(destination)
	if i < 0 {
		return Sample{}, false
	}
	r := s.Rule(i)
	return Sample{r.open, r.accumulator.Value()}, r.open != noBucket && r.accumulator.hasSamples
}

// Destination returns the key of the destination series.
func (r Rule) Destination() []byte { return r.destination.bytes(r.source.a) }

// SetDestination changes the key of the destination series.
func (r Rule) SetDestination(key []byte) {
	r.destination.free(r.source.a)
	r.destination = newText(r.source.a, key)
}

// Settings returns the description of the rule.
func (r Rule) Settings() RuleSettings {
	return RuleSettings{r.accumulator.kind, r.duration, r.alignment}
}

// NeedsDestination reports whether adding a sample at time t to the source may change the destination. The result is
// the same before and after the sample is added.
func (r Rule) NeedsDestination(t int64) bool {
	b := r.bucketOf(t)
	return r.open != noBucket && b.first() > r.open || b.last < r.source.lastTime()
}

// Added updates the rule after Series.Add has changed the source, and reports whether it has changed the destination.
// The destination is used only if NeedsDestination is true for the sample.
func (r Rule) Added(sample Sample, outcome Outcome, destination Series) (changed bool) {
	b := r.bucketOf(sample.Time)
	if sample.Time < r.prefix.end {
		r.prefix.valid = false
	}
	switch {
	case outcome == Appended:
		return r.appended(sample, b, destination)
	case b.last < r.source.lastTime():
		return r.rewriteBucket(b, destination)
	}
	r.reopen(b)
	return false
}

func (r Rule) appended(sample Sample, b bucket, destination Series) (changed bool) {
	a := &r.accumulator
	if b.first() > r.open {
		if r.open != noBucket && a.hasSamples {
			a.leaveTo(sample)
			changed = destination.put(Sample{r.open, a.Value()}, KeepLast) != TooOld
		}
		a.advance(b.first(), b.end())
		r.open = b.first()
	}
	a.Add(sample)
	return changed
}

// begin returns the accumulator for a bucket, before any of its samples.
func (r Rule) begin(b bucket) Accumulator {
	a := NewAccumulator(r.accumulator.kind)
	a.advance(b.first(), b.end())
	if a.kind == TWA {
		finder := neighborFinder{chunks: r.source, floor: r.source.retainedFrom()}
		if previous, ok := finder.before(b.first()); ok {
			a.area.enterFrom(previous)
		}
	}
	return a
}

// aggregate adds the retained samples with times in [from, to] to a.
func (s Series) aggregate(a *Accumulator, from, to int64) {
	from = max(from, s.retainedFrom())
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
		finder := neighborFinder{chunks: s, floor: s.retainedFrom()}
		if next, ok := finder.after(b.end()); ok {
			a.leaveTo(next)
		}
	}
	return a
}

// reopen makes b, the bucket of the source's last sample, the open bucket, with the samples that the source has in it.
func (r Rule) reopen(b bucket) {
	p, floor := &r.prefix, r.source.retainedFrom()
	if floor <= b.first() && r.accumulator.kind != TWA {
		floor = 0
	}
	if !p.valid || p.start != b.first() || p.floor != floor {
		*p = bucketPrefix{valid: true, start: b.first(), floor: floor, end: b.first(), accumulator: r.begin(b)}
	}
	last, _ := r.source.Last()
	r.source.aggregate(&p.accumulator, p.end, last.Time-1)
	p.end = last.Time
	r.open, r.accumulator = b.first(), p.accumulator
	r.accumulator.Add(last)
}

// rewriteBucket updates the destination's sample for a closed bucket, and reports whether the destination has changed.
func (r Rule) rewriteBucket(b bucket, destination Series) (changed bool) {
	a := r.recompute(b)
	if !a.hasSamples {
		return destination.Delete(b.first(), b.first()) != 0
	}
	return destination.put(Sample{b.first(), a.Value()}, KeepLast) != TooOld
}

// CanDeleteFrom reports whether the rule can follow a deletion that starts at time t. It cannot if it would have to
// recompute a bucket that begins before the retention period.
func (r Rule) CanDeleteFrom(t int64) bool { return r.bucketOf(t).first() >= r.source.retainedFrom() }

// Deleted updates the rule after Series.Delete(from, to) on the source, and reports whether it has changed the
// destination. oldLast is the time of the source's last sample before the deletion.
func (r Rule) Deleted(from, to, oldLast int64, destination Series) (changed bool) {
	r.prefix.valid = false
	version := destination.version
	open, first, last := r.bucketOf(oldLast), r.bucketOf(from), r.bucketOf(to)
	if first.start < open.start {
		r.rewriteBucket(first, destination)
		destination.Delete(first.end(), last.first()-1)
		if last.start < open.start && last != first {
			r.rewriteBucket(last, destination)
		}
	}
	if last.start >= open.start {
		r.reopenLast(open, destination)
	}
	return destination.version != version
}

// reopenLast recomputes the open bucket after a deletion. If no sample is left in it, the bucket of the source's last
// sample becomes the open one again, and is withdrawn from the destination.
func (r Rule) reopenLast(open bucket, destination Series) {
	last, ok := r.source.Last()
	if !ok {
		r.open, r.accumulator = noBucket, NewAccumulator(r.accumulator.kind)
		return
	}
	b := r.bucketOf(last.Time)
	if b != open {
		destination.Delete(b.first(), b.first())
	}
	r.reopen(b)
}

// IsTooCostly reports whether Cost(t) exceeds base by more than a few passes over the whole series.
func (s Series) IsTooCostly(t int64, base int) bool {
	const passes = 4
	if int64(s.numRules-passes)*s.samples <= int64(base) { // this spares most series the walk over the buckets
		return false
	}
	return int64(s.Cost(t)) > int64(base)+passes*s.samples
}
