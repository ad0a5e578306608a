package types

import (
	"vermilion/internal/base/num"
	"vermilion/internal/storage/listpack"
)

// ListElement is one element of a list. It is valid until the list changes.
type ListElement struct {
	lp     []byte
	pos    int
	digits [20]byte // of an integer
}

// Bytes is the element: a view, or the digits of an integer, which e keeps.
func (e *ListElement) Bytes() []byte { return listpack.GetBytes(e.lp, e.pos, e.digits[:]) }

// at is the listpack of element i, 0 <= i < Len, and the element's number in it.
func (l List) at(i int) (s spot, offset int) {
	s.t = l.tree()
	if s.t == nil {
		return s, i
	}
	c, skip := s.t.At(l.a, uint64(i))
	s.c = c
	return s, int(skip)
}

// find is the place of the first element equal to val; pos is listpack.End if there is none.
func (l List) find(val []byte) (s spot, pos int) {
	for s = l.end(Head); ; {
		b := l.pack(&s)
		pos = listpack.Find(b, listpack.First(b), val, 0)
		if pos != listpack.End || !l.step(&s, Tail) {
			return s, pos
		}
	}
}

// Index is element i, 0 <= i < Len.
func (l List) Index(i int) (e ListElement) {
	s, offset := l.at(i)
	e.lp = l.pack(&s)
	e.pos = listpack.Seek(e.lp, offset)
	return e
}

// End is the element at one end of a list that is not empty.
func (l List) End(end ListEnd) (e ListElement) {
	if p := rootOf(l.a, l.e.Root()); p != nil {
		e.lp = p.pack(l.a, end)
	} else {
		e.lp = listBlock(l.a, l.e.Root())
	}
	e.pos = endOf(e.lp, end)
	return e
}

// ElementSize is about how many bytes an element of a list that is not empty takes, going by those at the head.
func (l List) ElementSize() int {
	s := l.end(Head)
	b := l.pack(&s)
	return len(b)/listpack.NumElements(b) + 1
}

// ListIterator visits elements of a list that does not change meanwhile:
//
//	for it := l.From(0, types.Tail); it.Next(); {
//		... it.Bytes() ...
//	}
//
// It lives on the caller's stack.
type ListIterator struct {
	ListElement
	l      List
	s      spot
	toward ListEnd
	next   int // position in lp
}

// From visits element i, if there is one, and all others from there to an end.
func (l List) From(i int, toward ListEnd) (it ListIterator) {
	it.l, it.toward, it.next = l, toward, listpack.End
	if i < 0 || i >= l.Len() {
		return it
	}
	s, offset := l.at(i)
	it.s, it.lp = s, l.pack(&s)
	it.next = listpack.Seek(it.lp, offset)
	return it
}

// Next moves to the next element and says whether there is one.
func (it *ListIterator) Next() bool {
	if it.next == listpack.End && !it.turn() {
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

// turn goes on to the next listpack.
func (it *ListIterator) turn() bool {
	if !it.l.step(&it.s, it.toward) {
		return false
	}
	it.lp = it.l.pack(&it.s)
	it.next = endOf(it.lp, 1-it.toward)
	return true
}

// Blocks calls visit for each listpack of the list in order: what an RDB file holds of it.
func (l List) Blocks(visit func(pack []byte)) {
	for s := l.end(Head); ; {
		visit(l.pack(&s))
		if !l.step(&s, Tail) {
			return
		}
	}
}

// Find calls visit with the index of each element equal to val, beginning at an end, until visit returns false. It
// looks at limit elements at most.
func (l List) Find(end ListEnd, val []byte, limit int, visit func(i int) bool) {
	want, isInt := num.ParseInt(val)
	equal := func(b []byte, pos int) bool {
		str, n, stored := listpack.Get(b, pos)
		if stored {
			return isInt && n == want
		}
		return string(str) == string(val)
	}
	base := 0 // elements in the listpacks before
	for s := l.end(end); base < limit; {
		b := l.pack(&s)
		// Most listpacks have no match: one fast look passes over them.
		if listpack.Find(b, listpack.First(b), val, 0) != listpack.End && !l.findIn(b, end, base, limit, equal, visit) {
			return
		}
		base += listpack.NumElements(b)
		if !l.step(&s, 1-end) {
			return
		}
	}
}

// findIn is Find in one listpack, base elements after the end; it says whether to go on.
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
