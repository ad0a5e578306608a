package timeseries

import "math"

// AssumeTruncated is for a source of rules that comes from DUMP, which does not record whether retention has dropped
// samples. If the series has an expired sample, it is taken to have dropped earlier ones, so that a late sample cannot
// replace the result of a bucket with that of its remaining samples.
func (s Series) AssumeTruncated() {
	s.truncated = s.numRules != 0 && s.firstStored() < s.retainedFrom()
}

// Resume gives a new rule the open bucket of a rule on another server, for which TS.GET LATEST has returned the given
// sample. The source must have the same samples as on that server.
//
// Resume reports whether it has succeeded. It fails if the aggregator's state is more than its value, and the source
// does not have exactly the samples that the rule has seen: the rule is younger than the bucket, or the retention
// period is shorter. The bucket then aggregates the samples that the source has.
func (r Rule) Resume(latest Sample) bool {
	last, ok := r.source.Last()
	b := r.bucketOf(last.Time)
	if !ok || latest.Time != b.first() { // there is no open bucket, so LATEST has returned a closed one
		return true
	}
	r.reopen(b)
	if NearlyEqual(r.accumulator.Value(), latest.Value) {
		return true
	}
	a := r.begin(b)
	switch a.kind {
	case Sum, Min, Max, First, Last:
		a.Add(Sample{last.Time, latest.Value})
	case Count, CountNaN, CountAll:
		a.addCount(int(latest.Value))
	default:
		return false
	}
	r.accumulator = a
	return true
}

// NearlyEqual reports whether two aggregated values differ only by rounding. NaN equals NaN.
func NearlyEqual(a, b float64) bool {
	const tolerance = 1e-12
	return a == b || (math.IsNaN(a) && math.IsNaN(b)) || math.Abs(a-b) <= tolerance*min(math.Abs(a), math.Abs(b))
}
