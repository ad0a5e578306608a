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
		s.rules, s.truncated = 0, false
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
