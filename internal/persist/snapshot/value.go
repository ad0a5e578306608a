package snapshot

import (
	"sync"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/types"
)

// format is how values of a data type are written. Each type is one row of formats; what its values are in memory is a
// row of package types.
type format struct {
	kind rdb.Kind
	ways []way // by preference
}

// way is a way to write a value: an RDB type, and which values it can hold.
type way struct {
	as rdb.Type
	// block is the encoding of values that are one block, which the file has as it is. Raw: the type holds values of
	// all encodings, whose elements or blocks follow each other.
	block entry.Encoding
	holds types.Features
}

var formats = [entry.NumTypes]format{
	entry.String: {rdb.KindString, []way{{as: rdb.TypeString}}},
	entry.List:   {rdb.KindList, []way{{as: rdb.TypeQuicklist2}}},
	entry.Set: {rdb.KindSet, []way{
		{as: rdb.TypeSetIntset, block: entry.IntSet},
		{as: rdb.TypeSetListpack, block: entry.Listpack},
		{as: rdb.TypeSet},
		{as: rdb.TypeSetTTL, holds: types.ExpiringElements},
	}},
	entry.ZSet: {rdb.KindZSet, []way{{as: rdb.TypeZSetListpack, block: entry.Listpack}, {as: rdb.TypeZSet2}}},
	entry.Hash: {rdb.KindHash, []way{
		{as: rdb.TypeHashListpack, block: entry.Listpack},
		{as: rdb.TypeHashPackTTL, block: entry.ListpackEx, holds: types.ExpiringElements},
		{as: rdb.TypeHash},
		{as: rdb.TypeHashTTL, holds: types.ExpiringElements},
		{as: rdb.TypeHashValkey2, holds: types.ExpiringElements},
	}},
	entry.Stream: {rdb.KindStream, []way{
		{as: rdb.TypeStream5, holds: types.StreamProducers | types.StreamReleased | streamDetails},
		{as: rdb.TypeStream4, holds: types.StreamProducers | streamDetails},
		{as: rdb.TypeStream3, holds: streamDetails},
		{as: rdb.TypeStream2, holds: streamDetails},
	}},
	entry.Array:     {rdb.KindArray, []way{{as: rdb.TypeArray}}},
	entry.VectorSet: {rdb.KindModule, []way{{as: rdb.TypeModule2}}},
}

// streamDetails are extras of streams that are left out where a version is asked for that lacks them: settings (before
// 13), and when consumers were active (before 11). Who has such a server knows of neither.
const streamDetails = types.StreamConsumers | types.StreamSettings

// wholeFrom is the first version that leaves out nothing of a value with some extras, as far as these tell.
func wholeFrom(t entry.Type, extras types.Features) int {
	switch {
	case t != entry.Stream || extras&streamDetails == 0:
		return rdb.VersionMin
	case extras&types.StreamSettings == 0:
		return 11
	}
	return 13
}

// objects is how the values of all types are written that types.ObjectType knows.
var objects = format{rdb.KindModule, []way{{as: rdb.TypeModule2}}}

func formatOf(t entry.Type) *format {
	if types.ObjectType(t) != nil {
		return &objects
	}
	return &formats[t]
}

// wayOf is how a value is written in a version of the format: the first way of its data type that the version has and
// that holds all of it. It says false if there is none.
func wayOf(t entry.Type, enc entry.Encoding, extras types.Features, version int) (way, bool) {
	for _, y := range formatOf(t).ways {
		if (y.block == entry.Raw || y.block == enc) && extras&^y.holds == 0 && y.as.In(version) {
			return y, true
		}
	}
	return way{}, false
}

// oldestWay is wayOf for the oldest version from one on that has one, which it returns too.
func oldestWay(t entry.Type, enc entry.Encoding, extras types.Features, from int) (y way, version int) {
	for version = from; version < rdb.Version; version++ {
		if y, ok := wayOf(t, enc, extras, version); ok {
			return y, version
		}
	}
	y, _ = wayOf(t, enc, extras, version)
	return y, version
}

// tellsFirst says that the value begins with the time at which the first of its elements expires.
func (y way) tellsFirst() bool {
	return y.as == rdb.TypeHashTTL || y.as == rdb.TypeHashPackTTL || y.as == rdb.TypeSetTTL
}

// writeValue writes the value of an entry of the arena a.
func (y way) writeValue(w *rdb.Writer, a *arena.Arena, e entry.Entry) {
	first, _ := types.NextExpiry(a, e)
	if y.tellsFirst() {
		w.TimeMs(first)
	}
	switch {
	case e.Encoding() == entry.Int:
		w.Int(e.Integer())
		return
	case y.block != entry.Raw:
		w.Blob(types.Packed(a, e))
		return
	case e.Type() != entry.String && y.as != rdb.TypeModule2:
		w.Len(uint64(types.NumItems(a, e)))
	}
	types.Visit(a, e, valueWriter{w, y.as, first})
}

// valueWriter writes the elements of a value into an RDB stream. It is a types.Visitor.
type valueWriter struct {
	w  *rdb.Writer
	as rdb.Type // for elements that some types have more of than others

	first int64 // when the first of the elements expires, Unix ms; 0 if none does
}

// Text writes a string.
func (v valueWriter) Text(text []byte) { v.w.String(text) }

// Element writes a member of a set.
func (v valueWriter) Element(member []byte, expiry int64) {
	v.expiry(expiry)
	v.w.String(member)
}

// expiry writes when an element expires, if the type has that in front of it: counted from one before the first.
func (v valueWriter) expiry(ms int64) {
	if v.as != rdb.TypeHashTTL && v.as != rdb.TypeSetTTL {
		return
	}
	if ms != 0 {
		ms -= v.first - 1
	}
	v.w.Len(uint64(ms))
}

// Field writes a field of a hash. Valkey's type has the expiry behind it.
func (v valueWriter) Field(name, value []byte, expiry int64) {
	v.expiry(expiry)
	v.w.String(name)
	v.w.String(value)
	if v.as == rdb.TypeHashValkey2 {
		if expiry == 0 {
			expiry = -1
		}
		v.w.TimeMs(expiry)
	}
}

// Member writes a member of a sorted set.
func (v valueWriter) Member(member []byte, score float64) {
	v.w.String(member)
	v.w.Score(score)
}

// Block writes a listpack of a list.
func (v valueWriter) Block(pack []byte) {
	const long = 8 << 10 // bytes of an element from which on Redis keeps it outside of listpacks, by default
	if len(pack) > long && listpack.NumElements(pack) == 1 {
		if text, _, _ := listpack.Get(pack, listpack.First(pack)); len(text) > long {
			v.w.PlainNode(text)
			return
		}
	}
	v.w.PackedNode(pack)
}

// compressors are writers that compress, each of which has a table of 256 KiB.
var compressors = sync.Pool{New: func() any { return rdb.NewWriter(nil, rdb.WriteOptions{Compress: true}) }}

// Dump returns the payload of DUMP of an entry's value, in the oldest version of the format that can hold it: so other
// servers can restore it, too.
func Dump(a *arena.Arena, e entry.Entry, o rdb.WriteOptions) []byte {
	w := rdb.NewWriter(nil, o)
	if o.Compress {
		w = compressors.Get().(*rdb.Writer)
		defer compressors.Put(w)
	}
	y, version := oldestWay(e.Type(), e.Encoding(), types.FeaturesOf(a, e), rdb.VersionMin)
	w.Type(y.as)
	y.writeValue(w, a, e)
	return rdb.AppendFooter(w.Take(), 0, version)
}
