package snapshot

import (
	"sync"

	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/types"
)

// format describes how the values of one data type are written to an RDB file. The in-memory representation of the
// values is defined in package types.
type format struct {
	kind      rdb.Kind
	encodings []rdbEncoding // in order of preference
}

// rdbEncoding is an RDB type, together with the conditions under which it can represent a value.
type rdbEncoding struct {
	rdbType rdb.Type
	// blobEncoding is the in-memory encoding, such as a listpack, that this RDB type stores unchanged as a single blob.
	// If blobEncoding is entry.Raw, the RDB type instead accepts any in-memory encoding, and stores the elements or
	// list nodes one by one.
	blobEncoding entry.Encoding
	supports     types.Features
}

// formats holds the format of each core data type.
var formats = [entry.NumTypes]format{
	entry.String: {rdb.KindString, []rdbEncoding{{rdbType: rdb.TypeString}}},
	entry.List:   {rdb.KindList, []rdbEncoding{{rdbType: rdb.TypeQuicklist2}}},
	entry.Set: {rdb.KindSet, []rdbEncoding{
		{rdbType: rdb.TypeSetIntset, blobEncoding: entry.IntSet},
		{rdbType: rdb.TypeSetListpack, blobEncoding: entry.Listpack},
		{rdbType: rdb.TypeSet},
		{rdbType: rdb.TypeSetTTL, supports: types.ExpiringElements},
	}},
	entry.ZSet: {rdb.KindZSet, []rdbEncoding{
		{rdbType: rdb.TypeZSetListpack, blobEncoding: entry.Listpack},
		{rdbType: rdb.TypeZSet2},
	}},
	entry.Hash: {rdb.KindHash, []rdbEncoding{
		{rdbType: rdb.TypeHashListpack, blobEncoding: entry.Listpack},
		{rdbType: rdb.TypeHashPackTTL, blobEncoding: entry.ListpackEx, supports: types.ExpiringElements},
		{rdbType: rdb.TypeHash},
		{rdbType: rdb.TypeHashTTL, supports: types.ExpiringElements},
		{rdbType: rdb.TypeHashValkey2, supports: types.ExpiringElements},
	}},
	entry.Stream: {rdb.KindStream, []rdbEncoding{
		{rdbType: rdb.TypeStream5, supports: types.StreamProducers | types.StreamReleased | optionalStreamFeatures},
		{rdbType: rdb.TypeStream4, supports: types.StreamProducers | optionalStreamFeatures},
		{rdbType: rdb.TypeStream3, supports: optionalStreamFeatures},
		{rdbType: rdb.TypeStream2, supports: optionalStreamFeatures},
	}},
	entry.Array: {rdb.KindArray, []rdbEncoding{{rdbType: rdb.TypeArray}}},
}

// optionalStreamFeatures are the stream features that may be dropped if the requested format version lacks them. These
// are idempotency settings (added in version 13) and consumer active times (added in version 11). Dropping them is
// harmless, because a server that needs an older version could not use them anyway.
const optionalStreamFeatures = types.StreamConsumers | types.StreamSettings

// minLosslessVersion returns the oldest format version in which none of a value's optionalStreamFeatures would be
// dropped.
func minLosslessVersion(t entry.Type, features types.Features) int {
	switch {
	case t != entry.Stream || features&optionalStreamFeatures == 0:
		return rdb.VersionMin
	case features&types.StreamSettings == 0:
		return 11
	}
	return 13
}

// objectFormat is the format of all types that are saved as module values (see types.ObjectType).
var objectFormat = format{rdb.KindModule, []rdbEncoding{{rdbType: rdb.TypeModule2}}}

func formatOf(t entry.Type) *format {
	if types.ObjectType(t) != nil {
		return &objectFormat
	}
	return &formats[t]
}

// chooseEncoding returns the first RDB encoding of the data type t that exists in the format version and can represent
// the value. It returns false if there is none.
func chooseEncoding(t entry.Type, enc entry.Encoding, features types.Features, version int) (rdbEncoding, bool) {
	for _, re := range formatOf(t).encodings {
		if (re.blobEncoding == entry.Raw || re.blobEncoding == enc) && features&^re.supports == 0 &&
			re.rdbType.In(version) {
			return re, true
		}
	}
	return rdbEncoding{}, false
}

// oldestEncoding finds the oldest format version, not below minVersion, that can represent the value. It returns the
// value's RDB encoding in that version, and the version.
func oldestEncoding(
	t entry.Type, enc entry.Encoding, features types.Features, minVersion int,
) (re rdbEncoding, version int) {
	for version = minVersion; version < rdb.Version; version++ {
		if re, ok := chooseEncoding(t, enc, features, version); ok {
			return re, version
		}
	}
	re, _ = chooseEncoding(t, enc, features, version)
	return re, version
}

// losslessEncoding is oldestEncoding for the oldest version that keeps all of the value, including optional features.
// It is the rule for both files and DUMP payloads.
func losslessEncoding(t entry.Type, enc entry.Encoding, features types.Features) (re rdbEncoding, version int) {
	return oldestEncoding(t, enc, features, minLosslessVersion(t, features))
}

// hasMinExpiry reports whether a value in this encoding starts with the earliest expiry time of its elements.
func (re rdbEncoding) hasMinExpiry() bool {
	return re.rdbType == rdb.TypeHashTTL || re.rdbType == rdb.TypeHashPackTTL || re.rdbType == rdb.TypeSetTTL
}

// writeValue writes the value of the entry e in the arena a.
func (re rdbEncoding) writeValue(w *rdb.Writer, a *arena.Arena, e entry.Entry) {
	first, _ := types.NextExpiry(a, e)
	if re.hasMinExpiry() {
		w.TimeMs(first)
	}
	switch {
	case e.Encoding() == entry.Int:
		w.Int(e.Integer())
		return
	case re.blobEncoding != entry.Raw:
		w.Blob(types.Packed(a, e))
		return
	case e.Type() == entry.String && !e.OutOfLine() && !e.CompressedString(): // unlike Visit, this does not allocate
		w.String(e.Inline())
		return
	case e.Type() != entry.String && re.rdbType != rdb.TypeModule2:
		w.Len(uint64(types.NumItems(a, e)))
	}
	types.Visit(a, e, valueWriter{w, re.rdbType, first})
}

// valueWriter is a types.Visitor that writes the elements of a value to an RDB stream.
type valueWriter struct {
	w       *rdb.Writer
	rdbType rdb.Type // determines which optional attributes of elements are written

	minExpiry int64 // earliest expiry time of the elements, in Unix ms; 0 if there is none
}

// Text writes a string.
func (v valueWriter) Text(text []byte) { v.w.String(text) }

// Element writes a member of a set.
func (v valueWriter) Element(member []byte, expiry int64) {
	v.expiry(expiry)
	v.w.String(member)
}

// expiry writes an element's expiry time, if the RDB type stores it before the element. The stored value is (ms -
// minExpiry + 1), or 0 for no expiry.
func (v valueWriter) expiry(ms int64) {
	if v.rdbType != rdb.TypeHashTTL && v.rdbType != rdb.TypeSetTTL {
		return
	}
	if ms != 0 {
		ms -= v.minExpiry - 1
	}
	v.w.Len(uint64(ms))
}

// Field writes a hash field, its value and, if the RDB type stores one, its expiry time. The expiry time precedes the
// field in Redis's RDB type, but follows the value in Valkey's.
func (v valueWriter) Field(name, value []byte, expiry int64) {
	v.expiry(expiry)
	v.w.String(name)
	v.w.String(value)
	if v.rdbType == rdb.TypeHashValkey2 {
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

// Block writes a listpack node of a list.
func (v valueWriter) Block(pack []byte) {
	const maxPackedSize = 8 << 10 // by default, Redis stores elements larger than this many bytes in plain nodes
	if len(pack) > maxPackedSize && listpack.NumElements(pack) == 1 {
		if text, _, _ := listpack.Get(pack, listpack.First(pack)); len(text) > maxPackedSize {
			v.w.PlainNode(text)
			return
		}
	}
	v.w.PackedNode(pack)
}

// compressors is a pool of Writers that compress. Their buffers are too costly to allocate for every DUMP.
var compressors = sync.Pool{New: func() any { return rdb.NewWriter(nil, rdb.WriteOptions{Compress: true}) }}

// Dump returns the DUMP payload for the value of e. It uses the oldest format version that keeps all of the value, so
// that older servers can restore it.
func Dump(a *arena.Arena, e entry.Entry, o rdb.WriteOptions) []byte {
	return appendDump(nil, a, e, o, false)
}

// AppendCanonical is like Dump, but appends the payload to dst and writes an object in its canonical form; see
// object.Type.SaveCanonical.
func AppendCanonical(dst []byte, a *arena.Arena, e entry.Entry, o rdb.WriteOptions) []byte {
	return appendDump(dst, a, e, o, true)
}

func appendDump(dst []byte, a *arena.Arena, e entry.Entry, o rdb.WriteOptions, canonical bool) []byte {
	w := rdb.NewWriter(nil, o)
	if o.Compress {
		w = compressors.Get().(*rdb.Writer)
		defer compressors.Put(w)
	}
	w.Append(dst)
	re, version := losslessEncoding(e.Type(), e.PlainEncoding(), types.FeaturesOf(a, e))
	w.Type(re.rdbType)
	if canonical && re.rdbType == rdb.TypeModule2 {
		types.VisitCanonical(a, e, valueWriter{w: w, rdbType: re.rdbType})
	} else {
		re.writeValue(w, a, e)
	}
	return rdb.AppendFooter(w.Take(), len(dst), version)
}
