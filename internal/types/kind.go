package types

import (
	"encoding/binary"
	"math"
	"unsafe"

	"vermilion/internal/base/num"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// typeOps is the dispatch table for the generic operations on one data type: visiting, freezing, freeing, measuring and
// copying. Each built-in type has a row in builtinOps, and a row in package snapshot that describes its RDB format.
// Objects share rows that dispatch through their object.Type.
//
// Packed values (see entry.Encoding.Packed) are freed and copied as one block, without this table. Hash tables with
// expiring elements have their own rows in expiringOps.
type kind struct {
	// visit passes all elements to v. numItems returns the number of elements or blocks that visit passes.
	visit func(a *arena.Arena, e entry.Entry, v Visitor)
	parts func(a *arena.Arena, e entry.Entry) int
	// features returns the optional features that a value uses. It is nil if the type has none.
	extras func(a *arena.Arena, e entry.Entry) Extras

	// freeze starts a copy-on-write read of a large value. It returns the number of elements and, for lists and
	// streams, the number of blocks.
	freeze func(a *arena.Arena, e entry.Entry) (n, blocks int, parts frozenParts)

	// The remaining functions apply to multi-block values and take the root block. They are nil for single-block types.
	free   func(a *arena.Arena, root arena.Ref, n int) (done bool) // frees about n non-root blocks
	effort func(a *arena.Arena, root arena.Ref) int                // see FreeEffort
	usage  func(a *arena.Arena, root arena.Ref, samples int) int   // bytes in non-root blocks; see MemoryUsage
	weight func(a *arena.Arena, root arena.Ref) int                // see ReadCost; 0 for a single block
	// copyRoot allocates the root of a copy, and copy performs one step. See IncrementalCopy.
	copyRoot func(into, from *arena.Arena, root arena.Ref) arena.Ref
	copy     func(c *Copying) (done bool)
}

var kinds = [entry.Types]kind{
	entry.String: {visit: visitString, parts: func(*arena.Arena, entry.Entry) int { return 1 }, freeze: freezeText},
	entry.List: {
		visit:  func(a *arena.Arena, e entry.Entry, v Visitor) { ListOf(a, e).Blocks(v.Block) },
		parts:  func(a *arena.Arena, e entry.Entry) int { return listEffort(a, e.Root()) },
		freeze: freezeList,
		free:   freeList, effort: listEffort, usage: listUsage, weight: listWeight,
		copyRoot: newListCopy, copy: copyList,
	},
	entry.Set: {
		visit:  func(a *arena.Arena, e entry.Entry, v Visitor) { SetOf(a, e).Each(func(m []byte) { v.Element(m, 0) }) },
		parts:  func(a *arena.Arena, e entry.Entry) int { return SetOf(a, e).Len() },
		freeze: freezeTable(&inSet),
		free:   freeEntries, effort: tableEffort, usage: tableUsage, weight: tableWeight,
		copyRoot: emptyRoot(newRootTable), copy: copyMembers,
		extras: timedExtras,
	},
	entry.ZSet: {
		visit: visitZSet, parts: func(a *arena.Arena, e entry.Entry) int { return ZSetOf(a, e).Len() }, freeze: freezeTable(&inZSet),
		free: freeZSet, effort: tableEffort, usage: zsetUsage, weight: tableWeight,
		copyRoot: emptyRoot(newZSetRoot), copy: copyZSet,
	},
	entry.Hash: {
		visit: visitHash, parts: func(a *arena.Arena, e entry.Entry) int { return HashOf(a, e).Len() }, freeze: freezeTable(&inHash),
		free: freeEntries, effort: tableEffort, usage: tableUsage, weight: tableWeight,
		copyRoot: emptyRoot(newRootTable), copy: copyPairs,
		extras: timedExtras,
	},
	entry.Stream: {
		visit:  func(a *arena.Arena, e entry.Entry, v Visitor) { StreamOf(a, e).Visit(v) },
		parts:  func(a *arena.Arena, e entry.Entry) int { return StreamOf(a, e).Packs() },
		extras: streamExtras,
		freeze: freezeStream,
		free:   freeStream, effort: streamEffort, usage: streamUsage, weight: streamWeight,
		copyRoot: newStreamCopy, copy: copyStream,
	},
	entry.Array: {
		visit:  visitArray,
		parts:  func(a *arena.Arena, e entry.Entry) int { return ArrayOf(a, e).Count() },
		freeze: freezeArray,
		free:   freeArray, effort: arrayEffort, usage: arrayUsage, weight: arrayWeight,
		copyRoot: newArrayCopy, copy: copyArray,
	},
	entry.VectorSet: {
		visit:  visitVectorSet,
		parts:  func(a *arena.Arena, e entry.Entry) int { return VectorSetOf(a, e).Len() },
		freeze: freezeVectors,
		free:   freeVectors, effort: vectorsEffort, usage: vectorsUsage, weight: vectorsWeight,
		copyRoot: moveVectors, copy: moveElements,
	},
}

// expiringOps holds the rows for values with the encoding entry.HashTableEx.
var timedKinds = [entry.Types]kind{
	entry.Set: {
		visit: visitTimedSet, parts: kinds[entry.Set].parts, freeze: freezeTable(&inSet),
		free: freeTimed, effort: tableEffort, usage: timedUsage, weight: tableWeight,
		copyRoot: emptyRoot(newTimedTable), copy: inSet.copyTimed,
	},
	entry.Hash: {
		visit: visitHash, parts: kinds[entry.Hash].parts, freeze: freezeTable(&inHash),
		free: freeTimed, effort: tableEffort, usage: timedUsage, weight: tableWeight,
		copyRoot: emptyRoot(newTimedTable), copy: inHash.copyTimed,
	},
}

// expiringElementOps holds the element accessors of the types whose elements can expire.
var timedElements = [entry.Types]*tableKind{entry.Set: &inSet, entry.Hash: &inHash}

func kindOf(t entry.Type, enc entry.Encoding) *kind {
	switch {
	case enc == entry.HashTableEx:
		return &timedKinds[t]
	case objects[t] != nil:
		return &ofObject
	}
	return &kinds[t]
}

// elementOps provides access to the elements of a hash, set or sorted set that is stored in a hash table. Each element
// is a block with a name and a value.
type tableKind struct {
	name  func(a *arena.Arena, r arena.Ref) []byte
	value func(a *arena.Arena, r arena.Ref) []byte
	visit func(v Visitor, name, value []byte, expiry int64)

	// These functions are set only for types whose elements can expire.
	hash  table.Hash
	build func(a *arena.Arena, name, value []byte, expiry int64) arena.Ref // allocates an element
}

var (
	inSet = tableKind{
		name:  memberAt,
		value: func(*arena.Arena, arena.Ref) []byte { return nil },
		visit: func(v Visitor, member, _ []byte, expiry int64) { v.Element(member, expiry) },
		hash:  hashMemberAt,
		build: newTimedMember,
	}
	inZSet = tableKind{
		name:  func(a *arena.Arena, r arena.Ref) []byte { return zmemberAt(a, r).bytes() },
		value: func(a *arena.Arena, r arena.Ref) []byte { return unsafe.Slice((*byte)(a.Ptr(r)), scoreSize) },
		visit: func(v Visitor, member, score []byte, _ int64) {
			v.Member(member, math.Float64frombits(binary.NativeEndian.Uint64(score)))
		},
	}
	inHash = tableKind{
		name:  func(a *arena.Arena, r arena.Ref) []byte { return pairAt(a, r).field() },
		value: func(a *arena.Arena, r arena.Ref) []byte { return pairAt(a, r).value() },
		visit: Visitor.Field,
		hash:  hashPair,
		build: newTimedPair,
	}
)

// expiry returns the expiry of the element in block r, or 0 if the element does not expire.
func (k *tableKind) expiry(a *arena.Arena, r arena.Ref) int64 {
	if k.build == nil {
		return 0
	}
	return timeAt(a, r)
}

// Visit passes all elements of e's value to v.
func Visit(a *arena.Arena, e entry.Entry, v Visitor) { kindOf(e.Type(), e.Encoding()).visit(a, e, v) }

// Features is a bit set of the optional features that a value uses. The meaning of the bits depends on the type. RDB
// versions that predate a feature cannot store values that use it.
type Extras uint8

// ExpiringElements is the feature of a hash or set that has at least one element with an expiry.
const TimedElements Extras = 1 << iota

// FeaturesOf returns the optional features that e's value uses.
func ExtrasOf(a *arena.Arena, e entry.Entry) Extras {
	if extras := kinds[e.Type()].extras; extras != nil {
		return extras(a, e)
	}
	return 0
}

// NumItems returns the number of elements in e's value. For a list or stream it returns the number of blocks, which is
// the number of calls to Visitor.Block or Visitor.StreamPack.
func Parts(a *arena.Arena, e entry.Entry) int { return kindOf(e.Type(), e.Encoding()).parts(a, e) }

func visitString(a *arena.Arena, e entry.Entry, v Visitor) {
	switch {
	case e.Encoding() == entry.Int:
		var digits [20]byte
		v.Text(num.AppendInt(digits[:0], e.Integer()))
	case e.Outline():
		v.Text(a.View(e.Root(), e.StringLen()))
	default:
		v.Text(e.Inline())
	}
}

// visitZSet visits members in descending order, as Redis does when it saves. Redis can then load the file by inserting
// each member at the head of its skiplist.
func visitZSet(a *arena.Arena, e entry.Entry, v Visitor) {
	z := ZSetOf(a, e)
	for it := z.Range(0, z.Len(), true); it.Next(); {
		v.Member(it.Member(), it.Score())
	}
}

func visitHash(a *arena.Arena, e entry.Entry, v Visitor) {
	for it := HashOf(a, e).Fields(); it.Next(); {
		v.Field(it.Field(), it.Value(), it.Expiry())
	}
}

func tableEffort(a *arena.Arena, root arena.Ref) int { return rootTable(a, root).Len() }

func tableUsage(a *arena.Arena, root arena.Ref, samples int) int {
	return rootTable(a, root).Bytes(a) + entriesUsage(a, root, samples)
}

func zsetUsage(a *arena.Arena, root arena.Ref, samples int) int {
	return tableUsage(a, root, samples) + zsetRootAt(a, root).order.Bytes()
}

func listUsage(a *arena.Arena, root arena.Ref, samples int) int {
	if t := settledTree(a, root); t != nil {
		return treeUsage(a, t, samples)
	}
	return 0
}

func freezeText(_ *arena.Arena, e entry.Entry) (n, blocks int, parts frozenParts) {
	return e.StringLen(), 0, &frozenText{kept: map[int][]byte{}}
}

func freezeTable(k *tableKind) func(a *arena.Arena, e entry.Entry) (n, blocks int, parts frozenParts) {
	return func(a *arena.Arena, e entry.Entry) (n, blocks int, parts frozenParts) {
		return rootTable(a, e.Root()).Len(), 0, &frozenTable{kind: k, settled: map[string]struct{}{}}
	}
}

func freezeList(a *arena.Arena, e entry.Entry) (n, blocks int, parts frozenParts) {
	l := newFrozenList(a, e.Root())
	return ListOf(a, e).Len(), len(l.refs), l
}

func freezeStream(a *arena.Arena, e entry.Entry) (n, blocks int, parts frozenParts) {
	s := newFrozenStream(a, e.Root())
	return int(s.info.Length), len(s.refs), s
}
