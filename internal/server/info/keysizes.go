package info

import (
	"fmt"
	"math/bits"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/server/engine"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/types"
)

// sizeHistogram is a histogram with power-of-two buckets: 0, 1, 2-3, 4-7 and so on.
type sizeHistogram [65]int

func (s *sizeHistogram) add(n, weight int) { s[bits.Len(uint(n))] += weight }

// String lists the non-empty buckets as lower bound and count, such as "1=7,4=1,2K=3".
func (s *sizeHistogram) String() string {
	var text []byte
	for i, n := range s {
		if n == 0 {
			continue
		}
		if len(text) != 0 {
			text = append(text, ',')
		}
		lowerBound, unit := uint64(1)<<max(0, i-1), 0
		if i == 0 {
			lowerBound = 0
		}
		for ; lowerBound >= 1024; lowerBound /= 1024 {
			unit++
		}
		text = fmt.Appendf(text, "%d%s=%d", lowerBound, []string{"", "K", "M", "G", "T", "P", "E"}[unit], n)
	}
	return string(text)
}

// sizedTypes lists the data types in INFO keysizes, with the words used in their field names. Redis does not report
// JSON documents or vector sets.
var sizedTypes = []struct {
	entry.Type
	plural, unit string
	len          func(a *arena.Arena, e entry.Entry) int
}{
	{entry.String, "strings", "sizes", func(_ *arena.Arena, e entry.Entry) int { return keyspace.StringLen(e) }},
	{entry.List, "lists", "items", func(a *arena.Arena, e entry.Entry) int { return types.ListOf(a, e).Len() }},
	{entry.Set, "sets", "items", func(a *arena.Arena, e entry.Entry) int { return types.SetOf(a, e).Len() }},
	{entry.ZSet, "zsets", "items", func(a *arena.Arena, e entry.Entry) int { return types.ZSetOf(a, e).Len() }},
	{entry.Hash, "hashes", "items", func(a *arena.Arena, e entry.Entry) int { return types.HashOf(a, e).Len() }},
	{entry.JSON, "documents", "bytes", func(a *arena.Arena, e entry.Entry) int { return len(types.Object(a, e)) }},
	{entry.VectorSet, "vectorsets", "items", func(a *arena.Arena, e entry.Entry) int {
		return types.VectorSetOf(a, e).Len()
	}},
}

// maxSampledKeys limits the keys examined per database. Larger databases are sampled, because the scan blocks all
// clients.
const maxSampledKeys = 1 << 12

// usageSamples is the number of elements sampled to estimate a value's memory use.
const usageSamples = 5

// estimateTTL is how long INFO reuses the sampled histograms of a database, unless the number of keys changes by more
// than 10%. They are cached because sampling reads thousands of keys that are not in the CPU cache, which blocks all
// clients for milliseconds.
const estimateTTL = 10 * time.Second

// estimate is the cached INFO keysizes text of a database with more than maxSampledKeys keys.
type estimate struct {
	text  []byte
	keys  int
	until time.Time
}

func (e *estimate) valid(keys int) bool {
	return keys > maxSampledKeys && time.Now().Before(e.until) && keys <= e.keys+e.keys/10 && keys >= e.keys-e.keys/10
}

// infoKeysizes writes histograms of value lengths and, if key memory is tracked, of memory use.
func (o *Observer) infoKeysizes(i *infotext.Writer) {
	for n := range o.Space.Databases() {
		e, keys := &o.keysizesCache[n], o.Space.DB(n).Len(i.Worker)
		switch {
		case keys == 0:
		case e.valid(keys):
			i.Text = append(i.Text, e.text...)
		default:
			mark := len(i.Text)
			o.writeSizes(i, n)
			*e = estimate{append(e.text[:0], i.Text[mark:]...), keys, time.Now().Add(estimateTTL)}
		}
	}
}

// writeSizes writes the INFO keysizes lines for database n.
func (o *Observer) writeSizes(i *infotext.Writer, n int) {
	lengths, memory := o.valueSizes(o.Space.DB(n))
	for t, sized := range sizedTypes {
		if text := lengths[t].String(); text != "" {
			i.Word(fmt.Sprintf("db%d_distrib_%s_%s", n, sized.plural, sized.unit), text)
		}
	}
	for t, sized := range sizedTypes[1:] {
		if text := memory[t+1].String(); text != "" {
			i.Word(fmt.Sprintf("db%d_distrib_%s_sizes", n, sized.plural), text)
		}
	}
}

// valueSizes returns histograms of length and memory use for each of sizedTypes.
func (o *Observer) valueSizes(db *keyspace.DB) (lengths, memory []sizeHistogram) {
	lengths, memory = make([]sizeHistogram, len(sizedTypes)), make([]sizeHistogram, len(sizedTypes))
	measured := engine.TracksKeyMemory(o.Cfg)
	sampleValues(db, func(a *arena.Arena, r arena.Ref, e entry.Entry, weight int) {
		for t, sized := range sizedTypes {
			if sized.Type != e.Type() {
				continue
			}
			lengths[t].add(sized.len(a, e), weight)
			if measured {
				memory[t].add(a.Size(r)+types.MemoryUsage(a, e, usageSamples), weight)
			}
		}
	})
	return lengths, memory
}

// sampleValues calls fn for each key of a database, or for a sample if there are more than maxSampledKeys. weight is
// the number of keys that each visited key represents.
func sampleValues(db *keyspace.DB, fn func(a *arena.Arena, r arena.Ref, e entry.Entry, weight int)) {
	all := 0
	db.Tables(func(keys, _ *table.Table, _ *arena.Arena) { all += keys.Len() })
	step, next := 1+all/maxSampledKeys, 0 // next is a bucket index in the current table
	var refs []arena.Ref
	db.Tables(func(keys, _ *table.Table, a *arena.Arena) {
		for ; next < keys.Buckets(); next += step {
			refs = keys.Bucket(a, next, refs[:0])
			for _, r := range refs {
				fn(a, r, entry.At(a, r), step)
			}
		}
		next -= keys.Buckets()
	})
}
