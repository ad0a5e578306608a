package types

import (
	"unsafe"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/tree"
)

// ListFill says how much goes into one listpack of a list, as list-max-listpack-size does: a number of elements, which
// take at most 8 KiB together, or from -1 to -5 for 4, 8, 16, 32 and 64 KiB. An element for which no listpack has room
// gets one of its own.
type ListFill int

const (
	entryOverhead = 8       // what an element takes beside its text, at most, by Redis's estimate
	countedMax    = 8 << 10 // bytes of a listpack that is limited by its number of elements
	aloneMin      = 1 << 30 // an element of so many bytes shares its listpack with no other
)

// fits says whether a listpack may have that many bytes and elements.
func (f ListFill) fits(size, count int) bool {
	if f < 0 {
		return size <= f.bytes()
	}
	return size <= countedMax && count <= int(f)
}

// bytes is the size up to which a listpack of several elements grows.
func (f ListFill) bytes() int {
	if f == oneListpack {
		return aloneMin
	}
	if f < 0 {
		return 4 << 10 << (min(-f, 5) - 1)
	}
	return countedMax
}

// allows says whether an element of n bytes may be added to the listpack b.
func (f ListFill) allows(b []byte, n int) bool {
	return n < aloneMin && f.fits(len(b)+n+entryOverhead, listpack.NumElements(b)+1)
}

// allowsMerge says whether x and y may become one listpack.
func (f ListFill) allowsMerge(x, y []byte) bool {
	const header = 11 // what Redis takes the header and the end of a listpack for; it makes no difference to a reader
	return f.fits(len(x)+len(y)-header, listpack.NumElements(x)+listpack.NumElements(y))
}

// ListEnd is one of the two ends of a list.
type ListEnd uint8

// The ends of lists.
const (
	Head ListEnd = iota
	Tail
)

// List is the value of an entry of type List. What its root block is, a listpack or the tree of several, does not
// depend on its encoding and can't be seen from outside this package. Every listpack has an element, but for that of an
// empty list.
type List struct {
	a *arena.Arena
	e entry.Entry
}

// listTree is the root block of a list of more than one listpack.
//
// Pushing and popping would go down the tree each time, only to count an element more or less there. So the blocks at
// the ends are remembered here, and while they are, the tree may say wrong numbers of elements for these two.
//
// Pushing and popping at the head would also move what is in the first block each time. So while its place is
// remembered, the first listpack may begin anywhere in its block:
//
//	|<- gap ->| size count  e1 e2 e3 ...  end | room |
//
// All other operations get the tree from settledTree, which corrects both first.
type listTree struct {
	mark  uint32       // treeMark; a listpack begins with its size instead
	extra int32        // elements that the tree does not know of, less those that it still counts
	ends  [2]arena.Ref // the first and the last block; 0 if not remembered
	gap   uint32       // bytes before the listpack in ends[Head]; 0 if that is not remembered
	tree  tree.Tree    // of blocks, each a listpack, which weigh as much as they have elements
}

const treeMark = 0 // is smaller than any listpack

// NewList makes the root of an empty list.
func NewList(a *arena.Arena) arena.Ref {
	r := a.Alloc(listpack.EmptySize)
	listpack.New(a.View(r, listpack.EmptySize))
	return r
}

// ListOf is the list in e, an entry of the arena a.
func ListOf(a *arena.Arena, e entry.Entry) List { return List{a, e} }

// IsNil says that there is no list.
func (l List) IsNil() bool { return l.e.IsNil() }

func (l List) tree() *tree.Tree { return settledTree(l.a, l.e.Root()) }

// rootOf is a root block, nil if that is a listpack.
func rootOf(a *arena.Arena, root arena.Ref) *listTree {
	p := a.Ptr(root)
	if *(*uint32)(p) != treeMark {
		return nil
	}
	return (*listTree)(p)
}

// settledTree is the tree in a root block, nil if that is a listpack. It is correct until something is pushed or
// popped.
func settledTree(a *arena.Arena, root arena.Ref) *tree.Tree {
	p := rootOf(a, root)
	if p == nil {
		return nil
	}
	if p.gap != 0 {
		buf := wholeBlock(a, p.ends[Head])
		copy(buf, listAt(buf, int(p.gap)))
		p.gap = 0
	}
	for end, r := range p.ends {
		if r != 0 {
			c := p.place(a, ListEnd(end))
			p.tree.SetWeight(a, &c, uint32(listpack.NumElements(listBlock(a, r))))
		}
	}
	p.extra, p.ends = 0, [2]arena.Ref{}
	return &p.tree
}

// place is on the first or the last block.
func (p *listTree) place(a *arena.Arena, end ListEnd) tree.Cursor {
	if end == Head {
		return p.tree.First(a)
	}
	return p.tree.Last(a)
}

// block is the first or the last block.
func (p *listTree) block(a *arena.Arena, end ListEnd) arena.Ref {
	if p.ends[end] == 0 {
		c := p.place(a, end)
		p.ends[end] = p.tree.Ref(a, &c)
	}
	return p.ends[end]
}

// pack is the listpack at one end with the rest of its block as capacity.
func (p *listTree) pack(a *arena.Arena, end ListEnd) []byte {
	r := p.block(a, end)
	if r == p.ends[Head] {
		return listAt(wholeBlock(a, r), int(p.gap))
	}
	return listBlock(a, r)
}

// push adds val to the listpack at one end and says whether its block has room for it.
func (p *listTree) push(a *arena.Arena, end ListEnd, val []byte, f ListFill) bool {
	const most = 10 // bytes that an element takes beside its text
	need := len(val) + most
	b := p.pack(a, end)
	switch {
	case !f.allows(b, len(val)):
		return false
	case end == Tail:
		if len(b)+need > cap(b) {
			return false
		}
		listpack.Append(b, val)
	default:
		buf := wholeBlock(a, p.ends[Head])
		if int(p.gap) < need {
			if len(b)+need > len(buf) {
				return false
			}
			// All room goes before the listpack, so that it is moved once for all that fit in there.
			p.gap = uint32(len(buf) - len(b))
			copy(buf[p.gap:], b)
		}
		p.gap = uint32(listpack.PrependBefore(buf, int(p.gap), val))
	}
	p.extra++
	return true
}

// drop removes the element at one end, unless it is the last one of its listpack. Afterwards at least half of the block
// is in use, or else roomy is true.
func (p *listTree) drop(a *arena.Arena, end ListEnd) (done, roomy bool) {
	b := p.pack(a, end)
	if listpack.NumElements(b) == 1 {
		return false, false
	}
	p.extra--
	if end == Head {
		rest := listpack.DropFirst(b)
		p.gap += uint32(len(b) - len(rest))
		b = rest
	} else {
		b, _ = listpack.Delete(b, listpack.Last(b))
	}
	size := a.Size(p.ends[end])
	return true, 2*len(b) < size && size > newBlockRoom
}

func newListTree(a *arena.Arena) (arena.Ref, *tree.Tree) {
	r := a.Alloc(int(unsafe.Sizeof(listTree{})))
	p := (*listTree)(a.Ptr(r))
	*p = listTree{mark: treeMark, tree: tree.New(tree.Weighted)}
	return r, &p.tree
}

// listBlock is the listpack in block r with the rest of the block as capacity.
func listBlock(a *arena.Arena, r arena.Ref) []byte { return listAt(wholeBlock(a, r), 0) }

func wholeBlock(a *arena.Arena, r arena.Ref) []byte { return a.View(r, a.Size(r)) }

// listAt is the listpack that begins at start of buf with the rest of buf as capacity.
func listAt(buf []byte, start int) []byte {
	b := buf[start:]
	return b[:listpack.Bytes(b)]
}

// Len is the number of elements.
func (l List) Len() int {
	if p := rootOf(l.a, l.e.Root()); p != nil {
		return int(p.tree.Weight()) + int(p.extra)
	}
	return listpack.NumElements(listBlock(l.a, l.e.Root()))
}

// spot is one listpack of a list: the root block, or an item of the tree.
type spot struct {
	t *tree.Tree // nil if it is the root block
	c tree.Cursor
}

// end is the listpack at one end.
func (l List) end(end ListEnd) (s spot) {
	s.t = l.tree()
	if s.t == nil {
		return s
	}
	s.c = rootOf(l.a, l.e.Root()).place(l.a, end)
	return s
}

// step moves to the neighbour on the side of an end and says whether there is one; if not, s may be anywhere.
func (l List) step(s *spot, end ListEnd) bool {
	if s.t == nil {
		return false
	}
	if end == Head {
		return s.t.Prev(l.a, &s.c)
	}
	return s.t.Next(l.a, &s.c)
}

func (l List) ref(s *spot) arena.Ref {
	if s.t == nil {
		return l.e.Root()
	}
	return s.t.Ref(l.a, &s.c)
}

// pack is the listpack at s with the rest of its block as capacity.
func (l List) pack(s *spot) []byte { return listBlock(l.a, l.ref(s)) }

// relocate records that the listpack at s is in block r now.
func (l List) relocate(s *spot, r arena.Ref) {
	if s.t == nil {
		l.e.SetRoot(r)
	} else {
		s.t.Replace(l.a, &s.c, r, nil)
	}
}

// count records how many elements the listpack b at s has.
func (l List) count(s *spot, b []byte) {
	if s.t != nil {
		s.t.SetWeight(l.a, &s.c, uint32(listpack.NumElements(b)))
	}
}

// grow gives the listpack b at s a block of at least size bytes. It grows by an eighth or more at a time up to what f
// lets it become, so that it is copied a few times only; a short one gets what it needs.
func (l List) grow(s *spot, b []byte, size int, f ListFill) []byte {
	if size <= cap(b) {
		return b
	}
	const short = 1 << 10
	if size > short || s.t != nil {
		size = max(size, min(size+size/8, f.bytes()))
	}
	old := l.ref(s)
	r := l.a.Realloc(old, len(b), size)
	if r != old {
		l.relocate(s, r)
	}
	return l.a.Bytes(r, len(b))
}

// trim gives back all the room that the listpack b at s does not need.
func (l List) trim(s *spot, b []byte) []byte {
	if arena.RoundUp(len(b)) >= cap(b) {
		return b
	}
	old := l.ref(s)
	r := l.a.Alloc(len(b))
	copy(l.a.View(r, len(b)), b)
	l.a.Free(old)
	l.relocate(s, r)
	return l.a.Bytes(r, len(b))
}

// shrink is trim if a quarter or more of the block is unused: less than what grow may add, so that a list that grows
// and shrinks by turns is not copied each time.
func (l List) shrink(s *spot, b []byte) {
	if 4*len(b) < 3*cap(b) {
		l.trim(s, b)
	}
}

// add makes val the first or last element of the listpack b at s.
func (l List) add(s *spot, b []byte, end ListEnd, val []byte, f ListFill) {
	l.keepBlock(s)
	b = l.grow(s, b, listpack.InsertSize(b, val), f)
	l.count(s, addTo(b, end, val))
}

// addTo makes val the first or last element of b.
func addTo(b []byte, end ListEnd, val []byte) []byte {
	if end == Head {
		return listpack.Prepend(b, val)
	}
	return listpack.Append(b, val)
}

// newBlock makes a listpack of val alone in a block of at least room bytes.
func (l List) newBlock(val []byte, room int) tree.Item {
	size := max(room, listpack.EmptySize+listpack.EncodedSize(val))
	r := l.a.Alloc(size)
	listpack.Append(listpack.New(l.a.Bytes(r, size)), val)
	return tree.Item{Ref: r, Weight: 1}
}

// plant makes a tree of the one listpack that the list is.
func (l List) plant(s *spot) {
	if s.t != nil {
		return
	}
	b := l.pack(s)
	it := tree.Item{Ref: l.e.Root(), Weight: uint32(listpack.NumElements(b))}
	r, t := newListTree(l.a)
	t.Append(l.a, it, nil)
	l.e.SetRoot(r)
	*s = spot{t: t, c: t.First(l.a)}
}

// tidy ends every change that takes elements away: a tree that has become small or empty makes place for a listpack.
func (l List) tidy() {
	const small = 1 << 10 // bytes of a listpack beside which a tree is worth noticing
	t := l.tree()
	if t == nil || t.Len() > 1 {
		return
	}
	root, r := l.e.Root(), arena.Ref(0)
	if t.Len() == 0 {
		r = NewList(l.a)
	} else {
		c := t.First(l.a)
		r = t.Ref(l.a, &c)
		if len(listBlock(l.a, r)) > small {
			return
		}
		t.Clear(l.a, nil)
	}
	l.unplant(r)
	l.a.Free(root)
	l.e.SetRoot(r)
}

// Push puts a copy of val, which may not be a view of the list, at one end.
func (l List) Push(end ListEnd, val []byte, f ListFill) {
	if l.e.Frozen() {
		l.keepEnd(end)
	}
	if p := rootOf(l.a, l.e.Root()); p != nil && p.push(l.a, end, val, f) {
		return
	}
	s := l.end(end)
	b := l.pack(&s)
	if f.allows(b, len(val)) || listpack.IsEmpty(b) {
		if size := listpack.InsertSize(b, val); s.t != nil && size > cap(b) {
			b = l.grow(&s, b, max(size, min(size+min(size/3, maxEndRoom), f.bytes())), f)
		}
		l.add(&s, b, end, val, f)
		return
	}
	l.trim(&s, b) // nothing will be added to it any more
	l.plant(&s)
	room := 0
	switch {
	case f < 0 && s.t.Len() >= manyBlocks:
		room = f.bytes()
	case f < 0:
		room = newBlockRoom
	}
	it := l.newBlock(val, room)
	if end == Head {
		s.t.Prepend(l.a, it, nil)
	} else {
		s.t.Append(l.a, it, nil)
	}
}

// At the ends of a tree blocks get room for the elements that will follow.
const (
	newBlockRoom = 512     // size of a new block, where the blocks have a size in bytes
	maxEndRoom   = 4 << 10 // added to a block of three times that size, less to smaller ones
	manyBlocks   = 16      // where there are so many of that kind, a new one has room for all that may come
)

// Drop removes the element at one end of a list that is not empty. The caller deletes a list that is empty then.
func (l List) Drop(end ListEnd) {
	if l.e.Frozen() {
		l.keepEnd(end)
	}
	if p := rootOf(l.a, l.e.Root()); p != nil {
		switch done, roomy := p.drop(l.a, end); {
		case done && roomy:
			s := l.end(end)
			l.trim(&s, l.pack(&s))
			return
		case done:
			return
		}
	}
	s := l.end(end)
	b := l.pack(&s)
	b, _ = listpack.Delete(b, endOf(b, end))
	if l.settle(&s, b) {
		l.tidy()
	}
}

// endOf is the position of the first or the last element of b.
func endOf(b []byte, end ListEnd) int {
	if end == Head {
		return listpack.First(b)
	}
	return listpack.Last(b)
}

// settle ends a removal from the listpack b at s. If nothing is left of it, it is taken out of the tree, and s moves to
// the one that follows or behind the last; it says whether that was so.
func (l List) settle(s *spot, b []byte) (gone bool) {
	if s.t != nil && listpack.IsEmpty(b) {
		l.a.Free(l.ref(s))
		s.t.Delete(l.a, &s.c, nil)
		return true
	}
	l.count(s, b)
	l.shrink(s, b)
	return false
}
