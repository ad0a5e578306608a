package types

import (
	"math"
	"slices"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/storage/tree"
)

// Commands are refused if they would decompress too much. The nodes of one value may shrink very differently, so a
// sample would not do. These functions read the header of each node in question, which takes far less than reading it.

// CompressedSaving returns by how many bytes e's value would grow if it were not compressed.
func CompressedSaving(a *arena.Arena, e entry.Entry) int {
	switch {
	case e.Compressed():
		return PlainLen(a, e) - len(e.Payload(a).Frame())
	case e.Type() == entry.Stream:
		return StreamOf(a, e).Saving(StreamID{}, streampack.MaxID, false, math.MaxInt64)
	case e.Type() == entry.List:
		return ListOf(a, e).Saving(Head, 0, math.MaxInt64)
	}
	return 0
}

// Saving is like CompressedSaving, for the nodes of up to count elements that follow the first skip ones from an end.
func (l List) Saving(end ListEnd, skip int, count int64) (bytes int) {
	if compressedIn(l.a).nodes == 0 || rootOf(l.a, l.e.Root()) == nil {
		return 0
	}
	n := int(min(count, int64(l.Len()-skip)))
	if n <= 0 {
		return 0
	}
	if end == Tail {
		skip = l.Len() - skip - n
	}
	s, offset := l.at(skip)
	for left := offset + n; left > 0; l.step(&s, Tail) {
		it := s.t.Item(l.a, &s.c)
		bytes += nodeSaving(l.a, it.Ref, 0)
		left -= int(it.Weight)
	}
	return bytes
}

// Saving is like CompressedSaving, for the nodes of up to count entries of Range(first, last, reverse).
func (s Stream) Saving(first, last StreamID, reverse bool, count int64) (bytes int) {
	packs := &s.root().packs
	if compressedIn(s.a).nodes == 0 || packs.Len() == 0 {
		return 0
	}
	c, stop := s.nearestPack(first), s.nearestPack(last)
	steps := packs.Index(s.a, &stop) - packs.Index(s.a, &c)
	if reverse {
		c = stop
	}
	for i := 0; i <= steps && count > 0; i++ {
		r := packs.Ref(s.a, &c)
		bytes += nodeSaving(s.a, r, masterSize)
		if i > 0 { // the entries of the first node may be outside the range
			count -= nodeAt(s.a, r, masterSize).liveEntries()
		}
		if reverse {
			packs.Prev(s.a, &c)
		} else {
			packs.Next(s.a, &c)
		}
	}
	return bytes
}

// SavingOf is like CompressedSaving, for the nodes of the entries with the given IDs.
func (s Stream) SavingOf(ids []StreamID) (bytes int) {
	packs := &s.root().packs
	if compressedIn(s.a).nodes == 0 || packs.Len() == 0 {
		return 0
	}
	refs := make([]arena.Ref, len(ids))
	for i, id := range ids {
		c := s.nearestPack(id)
		refs[i] = packs.Ref(s.a, &c)
	}
	slices.Sort(refs)
	for _, r := range slices.Compact(refs) {
		bytes += nodeSaving(s.a, r, masterSize)
	}
	return bytes
}

// nearestPack returns the pack whose range covers id, or else the first one. The stream must have a pack.
func (s Stream) nearestPack(id StreamID) tree.Cursor {
	if c, ok := s.packFor(id); ok {
		return c
	}
	return s.root().packs.First(s.a)
}

func nodeSaving(a *arena.Arena, r arena.Ref, prefix int) int {
	return plainSize(a, r, prefix) - a.Size(r)
}
