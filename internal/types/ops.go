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

// typeOps is the dispatch table for the generic operations on one data type: visiting, freezing for a snapshot,
// freeing, measuring and copying. builtinOps holds the table of each built-in type. The tables for objects (values of
// module types, such as JSON) dispatch through the object.Type. The RDB formats of the built-in types are described in
// package snapshot.
//
// Listpacks and intsets (see entry.Encoding.Packed) are freed and copied as one block, without a typeOps. Hashes and
// sets in the hashtable encoding with expiring elements use the tables in expiringOps.
type typeOps struct {
	// visit passes all elements to v. numItems returns the number of elements, or the number of blocks for a list or
	// stream.
	visit    func(a *arena.Arena, e entry.Entry, v Visitor)
	numItems func(a *arena.Arena, e entry.Entry) int
	// features returns the optional features that a value uses. It is nil if the type has none.
	features func(a *arena.Arena, e entry.Entry) Features

	// freeze starts a copy-on-write read of a large value. It returns the number of elements and, for lists and
	// streams, the number of blocks.
	freeze func(a *arena.Arena, e entry.Entry) (n, blocks int, reader frozenReader)

	// The remaining functions apply to multi-block values, and are nil for single-block types. root is the value's
	// top-level block.
	free       func(a *arena.Arena, root arena.Ref, n int) (done bool)  // frees about n non-root blocks
	freeEffort func(a *arena.Arena, root arena.Ref) int                 // see FreeEffort
	usage      func(a *arena.Arena, root arena.Ref, numSamples int) int // bytes in non-root blocks; see MemoryUsage
	readCost   func(a *arena.Arena, root arena.Ref) int                 // see ReadCost; 0 for a single block
	// copyRoot allocates the root block of a copy. The copy function then performs one step of copying. See
	// IncrementalCopy.
	copyRoot func(dstArena, srcArena *arena.Arena, root arena.Ref) arena.Ref
	copy     func(c *IncrementalCopy) (done bool)
}

var builtinOps = [entry.NumTypes]typeOps{
	entry.String: {
		visit:    visitString,
		numItems: func(*arena.Arena, entry.Entry) int { return 1 },
		freeze:   freezeString,
	},
	entry.List: {
		visit:      func(a *arena.Arena, e entry.Entry, v Visitor) { ListOf(a, e).Blocks(v.Block) },
		numItems:   func(a *arena.Arena, e entry.Entry) int { return listFreeEffort(a, e.Root()) },
		freeze:     freezeList,
		free:       freeList,
		freeEffort: listFreeEffort,
		usage:      listUsage,
		readCost:   listReadCost,
		copyRoot:   newListCopy,
		copy:       copyList,
	},
	entry.Set: {
		visit:      visitSet,
		numItems:   func(a *arena.Arena, e entry.Entry) int { return SetOf(a, e).Len() },
		freeze:     freezeTable(&setElements),
		free:       freeEntries,
		freeEffort: tableFreeEffort,
		usage:      tableUsage,
		readCost:   tableReadCost,
		copyRoot:   emptyRoot(newRootTable),
		copy:       copyMembers,
		features:   expiryFeatures,
	},
	entry.ZSet: {
		visit:      visitZSet,
		numItems:   func(a *arena.Arena, e entry.Entry) int { return ZSetOf(a, e).Len() },
		freeze:     freezeTable(&zsetElements),
		free:       freeZSet,
		freeEffort: tableFreeEffort,
		usage:      zsetUsage,
		readCost:   tableReadCost,
		copyRoot:   emptyRoot(newZSetRoot),
		copy:       copyZSet,
	},
	entry.Hash: {
		visit:      visitHash,
		numItems:   func(a *arena.Arena, e entry.Entry) int { return HashOf(a, e).Len() },
		freeze:     freezeTable(&hashElements),
		free:       freeEntries,
		freeEffort: tableFreeEffort,
		usage:      tableUsage,
		readCost:   tableReadCost,
		copyRoot:   emptyRoot(newRootTable),
		copy:       copyPairs,
		features:   expiryFeatures,
	},
	entry.Stream: {
		visit:      func(a *arena.Arena, e entry.Entry, v Visitor) { StreamOf(a, e).Visit(v) },
		numItems:   func(a *arena.Arena, e entry.Entry) int { return StreamOf(a, e).Packs() },
		features:   streamFeatures,
		freeze:     freezeStream,
		free:       freeStream,
		freeEffort: streamFreeEffort,
		usage:      streamUsage,
		readCost:   streamReadCost,
		copyRoot:   newStreamCopy,
		copy:       copyStream,
	},
	entry.Array: {
		visit:      visitArray,
		numItems:   func(a *arena.Arena, e entry.Entry) int { return ArrayOf(a, e).Count() },
		freeze:     freezeArray,
		free:       freeArray,
		freeEffort: arrayFreeEffort,
		usage:      arrayUsage,
		readCost:   arrayReadCost,
		copyRoot:   newArrayCopy,
		copy:       copyArray,
	},
}

// expiringOps holds the operations for values with the encoding entry.HashTableEx.
var expiringOps = [entry.NumTypes]typeOps{
	entry.Set: {
		visit:      visitExpiringSet,
		numItems:   builtinOps[entry.Set].numItems,
		freeze:     freezeTable(&setElements),
		free:       freeExpiring,
		freeEffort: tableFreeEffort,
		usage:      expiringUsage,
		readCost:   tableReadCost,
		copyRoot:   emptyRoot(newExpiringTable),
		copy:       setElements.copyExpiring,
	},
	entry.Hash: {
		visit:      visitHash,
		numItems:   builtinOps[entry.Hash].numItems,
		freeze:     freezeTable(&hashElements),
		free:       freeExpiring,
		freeEffort: tableFreeEffort,
		usage:      expiringUsage,
		readCost:   tableReadCost,
		copyRoot:   emptyRoot(newExpiringTable),
		copy:       hashElements.copyExpiring,
	},
}

// expiringElementOps holds the element accessors of the types whose elements can expire.
var expiringElementOps = [entry.NumTypes]*elementOps{entry.Set: &setElements, entry.Hash: &hashElements}

func opsOf(t entry.Type, enc entry.Encoding) *typeOps {
	switch {
	case enc == entry.HashTableEx:
		return &expiringOps[t]
	case objects[t] == nil:
		return &builtinOps[t]
	case objects[t].MultiBlock == nil:
		return &singleBlockOps
	}
	return &multiBlockOps[t]
}

// elementOps provides access to the elements of a hash, set or sorted set that is stored in a hash table. Each element
// is a block with a name and a value.
type elementOps struct {
	name  func(a *arena.Arena, r arena.Ref) []byte
	value func(a *arena.Arena, r arena.Ref) []byte
	visit func(v Visitor, name, value []byte, expiry int64)

	// These functions are set only for types whose elements can expire.
	hash  table.Hash
	build func(a *arena.Arena, name, value []byte, expiry int64) arena.Ref // allocates an element
}

var (
	setElements = elementOps{
		name:  memberAt,
		value: func(*arena.Arena, arena.Ref) []byte { return nil },
		visit: func(v Visitor, member, _ []byte, expiry int64) { v.Element(member, expiry) },
		hash:  hashMemberAt,
		build: newExpiringMember,
	}
	zsetElements = elementOps{
		name:  func(a *arena.Arena, r arena.Ref) []byte { return zmemberAt(a, r).bytes() },
		value: func(a *arena.Arena, r arena.Ref) []byte { return unsafe.Slice((*byte)(a.Ptr(r)), scoreSize) },
		visit: func(v Visitor, member, score []byte, _ int64) {
			v.Member(member, math.Float64frombits(binary.NativeEndian.Uint64(score)))
		},
	}
	hashElements = elementOps{
		name:  func(a *arena.Arena, r arena.Ref) []byte { return pairAt(a, r).field() },
		value: func(a *arena.Arena, r arena.Ref) []byte { return pairAt(a, r).value() },
		visit: Visitor.Field,
		hash:  hashPair,
		build: newExpiringPair,
	}
)

// expiry returns the expiry of the element in block r, or 0 if the element does not expire.
func (k *elementOps) expiry(a *arena.Arena, r arena.Ref) int64 {
	if k.build == nil {
		return 0
	}
	return expiryAt(a, r)
}

// Visit passes all elements of e's value to v.
func Visit(a *arena.Arena, e entry.Entry, v Visitor) { opsOf(e.Type(), e.Encoding()).visit(a, e, v) }

// Features is a bit set of the optional features that a value uses. The meaning of the bits depends on the type. A
// value that uses a feature cannot be saved in an RDB version that predates the feature.
type Features uint8

// ExpiringElements is set for a hash or set that has at least one element with an expiry.
const ExpiringElements Features = 1 << iota

// FeaturesOf returns the optional features that e's value uses.
func FeaturesOf(a *arena.Arena, e entry.Entry) Features {
	if features := builtinOps[e.Type()].features; features != nil {
		return features(a, e)
	}
	return 0
}

// NumItems returns the number of elements in e's value. For a list or stream it returns the number of blocks, which is
// the number of calls to Visitor.Block or Visitor.StreamPack.
func NumItems(a *arena.Arena, e entry.Entry) int { return opsOf(e.Type(), e.Encoding()).numItems(a, e) }

func visitString(a *arena.Arena, e entry.Entry, v Visitor) {
	switch {
	case e.Encoding() == entry.Int:
		var digits [20]byte
		v.Text(num.AppendInt(digits[:0], e.Integer()))
	case e.OutOfLine():
		v.Text(a.View(e.Root(), e.StringLen()))
	case e.CompressedString():
		visitCompressed(a, e, v)
	default:
		v.Text(e.Inline())
	}
}

// visitZSet visits members in descending order, as Redis does when it saves an RDB file. This order makes the file fast
// to load in Redis, because each member is inserted at the head of the skiplist.
func visitZSet(a *arena.Arena, e entry.Entry, v Visitor) {
	z := ZSetOf(a, e)
	it := z.Range(0, z.Len(), true)
	for it.Next() {
		v.Member(it.Member(), it.Score())
	}
}

func visitSet(a *arena.Arena, e entry.Entry, v Visitor) {
	SetOf(a, e).Each(func(m []byte) { v.Element(m, 0) })
}

func visitHash(a *arena.Arena, e entry.Entry, v Visitor) {
	it := HashOf(a, e).Fields()
	for it.Next() {
		v.Field(it.Field(), it.Value(), it.Expiry())
	}
}

func tableFreeEffort(a *arena.Arena, root arena.Ref) int { return rootTable(a, root).Len() }

func tableUsage(a *arena.Arena, root arena.Ref, numSamples int) int {
	return rootTable(a, root).Bytes(a) + entriesUsage(a, root, numSamples)
}

func zsetUsage(a *arena.Arena, root arena.Ref, numSamples int) int {
	return tableUsage(a, root, numSamples) + zsetRootAt(a, root).order.Bytes()
}

func listUsage(a *arena.Arena, root arena.Ref, numSamples int) int {
	if t := syncedTree(a, root); t != nil {
		return nodesUsage(a, t, numSamples)
	}
	return 0
}

func freezeString(_ *arena.Arena, e entry.Entry) (n, blocks int, reader frozenReader) {
	return e.StringLen(), 0, &frozenBytes{preserved: map[int][]byte{}}
}

func freezeTable(k *elementOps) func(a *arena.Arena, e entry.Entry) (n, blocks int, reader frozenReader) {
	return func(a *arena.Arena, e entry.Entry) (n, blocks int, reader frozenReader) {
		return rootTable(a, e.Root()).Len(), 0, &frozenTable{ops: k, excluded: map[string]struct{}{}}
	}
}

func freezeList(a *arena.Arena, e entry.Entry) (n, blocks int, reader frozenReader) {
	l := newFrozenList(a, e.Root())
	return ListOf(a, e).Len(), len(l.refs), l
}

func freezeStream(a *arena.Arena, e entry.Entry) (n, blocks int, reader frozenReader) {
	s := newFrozenStream(a, e.Root())
	return int(s.info.Length), len(s.refs), s
}
