package types

import (
	"math"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
)

// Redis encodes short lists as "listpack" (here entry.ShortList) and other lists as "quicklist". This package stores
// both in the same way, and tracks the encoding only so that OBJECT ENCODING gives the same answer as in Redis. The
// encoding cannot be derived from the list's size: Redis uses different thresholds for growing and shrinking, so a list
// whose size is between them may have either encoding.

// oneListpack is the fill limit for a short list. It keeps all elements in one listpack regardless of
// list-max-listpack-size.
const oneListpack ListFill = math.MinInt32

// exceeds reports whether a listpack of size bytes and count elements is too large for a short list.
func (f ListFill) exceeds(size, count int) bool {
	if f < 0 {
		return size > f.bytes()
	}
	return size > maxCountedBytes || count > max(int(f), 1)
}

// onlyPack returns the list's listpack if it has exactly one, and otherwise nil.
func onlyPack(a *arena.Arena, root arena.Ref) []byte {
	p := rootOf(a, root)
	switch {
	case p == nil:
		return listBlock(a, root)
	case p.tree.Len() > 1:
		return nil
	}
	return p.pack(a, Head)
}

// BeforeGrow switches a short list to the quicklist encoding if adding the given elements would exceed the limit f. It
// must be called before Push, Insert and Set, and returns the fill limit to pass to them.
func (l List) BeforeGrow(f ListFill, elements ...[]byte) ListFill {
	if l.e.Encoding() != entry.ShortList {
		return f
	}
	b := onlyPack(l.a, l.e.Root())
	size := len(b)
	for _, element := range elements {
		size += len(element)
	}
	if f.exceeds(size, listpack.NumElements(b)+len(elements)) {
		l.e.SetEncoding(entry.QuickList)
		return f
	}
	return oneListpack
}

// AfterShrink updates the encoding after elements were removed from a list that is still non-empty. A quicklist becomes
// a short list only when it has shrunk to half the size limit, so that a list near the limit does not switch encodings
// on every push and pop.
func (l List) AfterShrink(f ListFill) { l.shorten(f, 2) }

// AfterBuild sets the encoding of a newly constructed list.
func (l List) AfterBuild(f ListFill) { l.shorten(f, 1) }

// shorten switches to the short encoding if the list is within 1/divisor of the size limit.
func (l List) shorten(f ListFill, divisor int) {
	if l.e.Encoding() != entry.ShortList && f.isShort(onlyPack(l.a, l.e.Root()), divisor) {
		l.e.SetEncoding(entry.ShortList)
	}
}

// isShort reports whether a list is within 1/divisor of the size limit for short lists. b is the list's only listpack,
// or nil if the list has several.
func (f ListFill) isShort(b []byte, divisor int) bool {
	if b == nil || f < 0 {
		return b != nil && len(b) <= f.bytes()/divisor
	}
	n := listpack.NumElements(b)
	return n <= max(int(f), 1)/divisor && (n > 1 || len(b) <= maxCountedBytes)
}

// ListEncoding returns the encoding for a list that was loaded from an RDB file. root is the list's top-level block.
func ListEncoding(a *arena.Arena, root arena.Ref, f ListFill) entry.Encoding {
	if f.isShort(onlyPack(a, root), 1) {
		return entry.ShortList
	}
	return entry.QuickList
}
