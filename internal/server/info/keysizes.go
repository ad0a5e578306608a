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

// sizes counts values by a number: the first for 0, the next for 1, for 2 and 3, for 4 to 7, and so on.
type sizes [65]int

func (s *sizes) add(n, times int) { s[bits.Len(uint(n))] += times }

// String lists what there is, as "1=7,4=1,2K=3": 7 with the number 1, one from 4 up, 3 from 2048 up.
func (s *sizes) String() string {
	var text []byte
	for i, n := range s {
		if n == 0 {
			continue
		}
		if len(text) != 0 {
			text = append(text, ',')
		}
		least, unit := uint64(1)<<max(0, i-1), 0
		if i == 0 {
			least = 0
		}
		for ; least >= 1024; least /= 1024 {
			unit++
		}
		text = fmt.Appendf(text, "%d%s=%d", least, []string{"", "K", "M", "G", "T", "P", "E"}[unit], n)
	}
	return string(text)
}

// sizedTypes are the types whose values are counted, with the words for what they have. Redis does not count the last
// two.
var sizedTypes = []struct {
	entry.Type
	plural, parts string
	len           func(a *arena.Arena, e entry.Entry) int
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

// sizedKeys is how many keys of a database are looked at. Of more keys a part stands for all, because all clients wait
// meanwhile.
const sizedKeys = 1 << 12

// usageSamples is how many elements of a value are measured to find its memory.
const usageSamples = 5

// estimateHolds is how long INFO shows an estimate again, unless the number of keys changes by a tenth: to look at
// thousands of keys that were not used lately takes milliseconds, in which all clients wait.
const estimateHolds = 10 * time.Second

// estimate is what INFO showed of a database with more than sizedKeys keys.
type estimate struct {
	text  []byte
	keys  int
	until time.Time
}

func (e *estimate) holds(keys int) bool {
	return keys > sizedKeys && time.Now().Before(e.until) && keys <= e.keys+e.keys/10 && keys >= e.keys-e.keys/10
}

// infoKeysizes shows how many values there are of which length, and of which memory if a parameter asks for
// that.
func (o *Observer) infoKeysizes(i *infotext.Writer) {
	for n := range o.Space.Databases() {
		e, keys := &o.estimates[n], o.Space.DB(n).Len(i.Worker)
		switch {
		case keys == 0:
		case e.holds(keys):
			i.Text = append(i.Text, e.text...)
		default:
			mark := len(i.Text)
			o.writeSizes(i, n)
			*e = estimate{append(e.text[:0], i.Text[mark:]...), keys, time.Now().Add(estimateHolds)}
		}
	}
}

// writeSizes writes the rows of INFO keysizes about database n.
func (o *Observer) writeSizes(i *infotext.Writer, n int) {
	lengths, memory := o.valueSizes(o.Space.DB(n))
	for t, of := range sizedTypes {
		if text := lengths[t].String(); text != "" {
			i.Word(fmt.Sprintf("db%d_distrib_%s_%s", n, of.plural, of.parts), text)
		}
	}
	for t, of := range sizedTypes[1:] {
		if text := memory[t+1].String(); text != "" {
			i.Word(fmt.Sprintf("db%d_distrib_%s_sizes", n, of.plural), text)
		}
	}
}

// valueSizes counts the values of a database by length and by memory, for each of sizedTypes.
func (o *Observer) valueSizes(db *keyspace.DB) (lengths, memory []sizes) {
	lengths, memory = make([]sizes, len(sizedTypes)), make([]sizes, len(sizedTypes))
	measured := engine.TracksKeyMemory(o.Cfg)
	someValues(db, func(a *arena.Arena, r arena.Ref, e entry.Entry, times int) {
		for t, of := range sizedTypes {
			if of.Type != e.Type() {
				continue
			}
			lengths[t].add(of.len(a, e), times)
			if measured {
				memory[t].add(a.Size(r)+types.MemoryUsage(a, e, usageSamples), times)
			}
		}
	})
	return lengths, memory
}

// someValues visits the keys of a database or, if they are more than sizedKeys, a part of them, each of which stands
// for so many.
func someValues(db *keyspace.DB, visit func(a *arena.Arena, r arena.Ref, e entry.Entry, times int)) {
	all := 0
	db.Tables(func(keys, _ *table.Table, _ *arena.Arena) { all += keys.Len() })
	step, next := 1+all/sizedKeys, 0 // next is a bucket, counted from the present table's first one
	var refs []arena.Ref
	db.Tables(func(keys, _ *table.Table, a *arena.Arena) {
		for ; next < keys.Buckets(); next += step {
			refs = keys.Bucket(a, next, refs[:0])
			for _, r := range refs {
				visit(a, r, entry.At(a, r), step)
			}
		}
		next -= keys.Buckets()
	})
}
