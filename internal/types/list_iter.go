package types

import (
	"vermilion/internal/base/num"
	"vermilion/internal/storage/listpack"
)

// ListElement is a view of a list element. It is valid until the list is modified.
type ListElement struct {
	lp     []byte
	pos    int
	digits [20]byte // buffer for formatting an integer
}

// Bytes returns the element. The result points into the arena, or into e if the element is stored as an integer.
func (e *ListElement) Bytes() []byte { return listpack.GetBytes(e.lp, e.pos, e.digits[:]) }

// at returns the listpack that holds element i, and the element's index in that listpack. It requires 0 <= i < Len.
func (l List) at(i int) (s listCursor, offset int) {
	s.t = l.tree()
	if s.t == nil {
		return s, i
	}
	c, skip := s.t.At(l.a, uint64(i))
	s.c = c
	return s, int(skip)
}

// find locates the first element equal to val. pos is listpack.End if there is no such element.
func (l List) find(val []byte) (s listCursor, pos int) {
	for s = l.end(Head); ; {
		b := l.pack(&s)
		pos = listpack.Find(b, listpack.First(b), val, 0)
		if pos != listpack.End || !l.step(&s, Tail) {
			return s, pos
		}
	}
}

// Index returns element i. It requires 0 <= i < Len.
func (l List) Index(i int) (e ListElement) {
	s, offset := l.at(i)
	e.lp = l.pack(&s)
	e.pos = listpack.Seek(e.lp, offset)
	return e
}

// End returns the first or last element of a non-empty list.
func (l List) End(end ListEnd) (e ListElement) {
	if p := rootOf(l.a, l.e.Root()); p != nil {
		e.lp = p.pack(l.a, end)
	} else {
		e.lp = listBlock(l.a, l.e.Root())
	}
	e.pos = endOf(e.lp, end)
	return e
}

// ElementSize estimates the average element size in bytes from the first listpack. The list must not be empty.
func (l List) ElementSize() int {
	s := l.end(Head)
	b := l.pack(&s)
	return len(b)/listpack.NumElements(b) + 1
}

// ListIterator iterates over the elements of a list. The list must not be modified during the iteration.
//
//	it := l.From(0, types.Tail)
//	for it.Next() {
//		... it.Bytes() ...
//	}
//
// The iterator is designed to stay on the caller's stack.
type ListIterator struct {
	ListElement
	l      List
	s      listCursor
	toward ListEnd
	next   int // position of the next element in lp
}

// From returns an iterator that starts at element i and moves toward one end. The iterator is empty if i is out of
// range.
func (l List) From(i int, toward ListEnd) (it ListIterator) {
	it.l = l
	it.toward = toward
	it.next = listpack.End
	if i < 0 || i >= l.Len() {
		return it
	}
	s, offset := l.at(i)
	it.s, it.lp = s, l.pack(&s)
	it.next = listpack.Seek(it.lp, offset)
	return it
}

// Next advances to the next element and reports whether there is one.
func (it *ListIterator) Next() bool {
	if it.next == listpack.End && !it.nextPack() {
		return false
	}
	it.pos = it.next
	if it.toward == Tail {
		it.next = listpack.Next(it.lp, it.pos)
	} else {
		it.next = listpack.Prev(it.lp, it.pos)
	}
	return true
}

// nextPack advances to the next listpack and reports whether there is one.
func (it *ListIterator) nextPack() bool {
	if !it.l.step(&it.s, it.toward) {
		return false
	}
	it.lp = it.l.pack(&it.s)
	it.next = endOf(it.lp, 1-it.toward)
	return true
}

// Blocks calls visit for each listpack of the list, in order. RDB files store these listpacks verbatim.
func (l List) Blocks(visit func(pack []byte)) {
	for s := l.end(Head); ; {
		visit(l.pack(&s))
		if !l.step(&s, Tail) {
			return
		}
	}
}

// Find calls visit with the index of each element equal to val, until visit returns false. It starts at the given end
// of the list and examines at most limit elements.
func (l List) Find(end ListEnd, val []byte, limit int, visit func(i int) bool) {
	want, isInt := num.ParseInt(val)
	equal := func(b []byte, pos int) bool {
		str, n, storedAsInt := listpack.Get(b, pos)
		if storedAsInt {
			return isInt && n == want
		}
		return string(str) == string(val)
	}
	base := 0 // number of elements in the listpacks searched so far
	for s := l.end(end); base < limit; {
		b := l.pack(&s)
		// Most listpacks have no match, so rule them out with a fast search first.
		if listpack.Find(b, listpack.First(b), val, 0) != listpack.End && !l.findIn(b, end, base, limit, equal, visit) {
			return
		}
		base += listpack.NumElements(b)
		if !l.step(&s, 1-end) {
			return
		}
	}
}

// findIn implements Find for the listpack b and reports whether the search should continue. base is the number of
// elements in the listpacks that were already searched.
func (l List) findIn(b []byte, end ListEnd, base, limit int, equal func([]byte, int) bool, visit func(int) bool) bool {
	if end == Head {
		for pos, i := listpack.First(b), base; pos != listpack.End && i < limit; pos, i = listpack.Next(b, pos), i+1 {
			if equal(b, pos) && !visit(i) {
				return false
			}
		}
		return true
	}
	last := l.Len() - 1
	for pos, i := listpack.Last(b), base; pos != listpack.End && i < limit; pos, i = listpack.Prev(b, pos), i+1 {
		if equal(b, pos) && !visit(last-i) {
			return false
		}
	}
	return true
}
