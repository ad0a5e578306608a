package types

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
	"vermilion/internal/storage/tree"
)

// Copying is a copy of a value under construction. It is made in steps, between which the value may be read but must
// not change. It ends with Give or Free. All methods need the locks of both arenas, but Free that of the copy's only.
type Copying struct {
	into, from *arena.Arena
	src, dst   Detached
	size       int // of a string, in bytes
	at         int // the bytes of a string, or the buckets of a table, that were copied
	inBucket   int // the entries of the next bucket that were copied

	// How much the present step may still do.
	whole bool  // it copies everything
	left  int   // elements or blocks
	used  int64 // bytes that the copy's arena may have in use
}

// BeginCopy begins a copy of e's value, which lies outside of e in the arena from, in the arena into.
func BeginCopy(into, from *arena.Arena, e entry.Entry) Copying {
	c := Copying{into: into, from: from, src: Detach(e), dst: Detach(e)}
	switch {
	case e.Type() == entry.String:
		c.size = e.StringLen()
		c.dst.Root = into.Alloc(c.size)
	case !inBlocks(e.Type(), e.Encoding()):
		c.size = from.Size(e.Root())
		c.dst.Root = into.Alloc(c.size)
	default:
		c.dst.Root = kindOf(e.Type(), e.Encoding()).copyRoot(into, from, e.Root())
	}
	return c
}

// Into is the arena of the copy.
func (c *Copying) Into() *arena.Arena { return c.into }

// Beyond is how many bytes a step may need beyond those that it is given: an element is copied as a whole.
func (c *Copying) Beyond() int {
	if !inBlocks(c.src.Type, c.src.Encoding) { // the copy has its block already
		return 0
	}
	return c.from.Largest()
}

// Step copies about n elements, or blocks, but not much more than so many bytes, and says whether nothing is left.
func (c *Copying) Step(n, bytes int) (done bool) {
	if inBlocks(c.src.Type, c.src.Encoding) {
		c.left, c.used = n, c.into.Used()+int64(bytes)
		return kindOf(c.src.Type, c.src.Encoding).copy(c)
	}
	return c.copyBytes(bytes)
}

// copyBytes is Step for a value that is one block.
func (c *Copying) copyBytes(n int) (done bool) {
	n = min(n, c.size-c.at)
	copy(c.into.View(c.dst.Root, c.size)[c.at:], c.from.View(c.src.Root, c.size)[c.at:c.at+n])
	c.at += n
	return c.at == c.size
}

// Give makes the copy, which must be complete, the value of e: an entry of the same shape as the value's.
func (c *Copying) Give(e entry.Entry) {
	e.SetRoot(c.dst.Root)
	if c.src.Type == entry.String {
		e.SetStringLen(c.size)
	}
}

// Rest is what there is of the copy, to be freed.
func (c *Copying) Rest() Detached { return c.dst }

// Copy gives dst, an entry of the same shape in the arena into, a copy of src's value, which lives in the arena from.
func Copy(into *arena.Arena, dst entry.Entry, from *arena.Arena, src entry.Entry) {
	if src.Type() == entry.String && !src.Outline() {
		dst.CopyPayload(src)
		return
	}
	c := BeginCopy(into, from, src)
	if inBlocks(src.Type(), src.Encoding()) {
		inSteps := c // on Go's heap; others need not be there
		inSteps.whole = true
		kindOf(src.Type(), src.Encoding()).copy(&inSteps)
	} else {
		c.copyBytes(c.size)
	}
	c.Give(dst)
}

// emptyRoot is kind.copyRoot for values that are nothing but their elements.
func emptyRoot(make func(a *arena.Arena) arena.Ref) func(into, from *arena.Arena, root arena.Ref) arena.Ref {
	return func(into, _ *arena.Arena, _ arena.Ref) arena.Ref { return make(into) }
}

// goesOn says whether there is time for one more element or block, and counts that.
func (c *Copying) goesOn() bool {
	c.left--
	return c.whole || c.left >= 0 && c.into.Used() < c.used
}

// entries copies entries of the table in a root block. copied makes a copy of one and returns that with its hash.
func (c *Copying) entries(hash table.Hash, copied func(r arena.Ref) (arena.Ref, uint64)) (done bool) {
	src, dst := rootTable(c.from, c.src.Root), rootTable(c.into, c.dst.Root)
	var refs [64]arena.Ref
	for ; c.at < src.Buckets() && c.goesOn(); c.at, c.inBucket = c.at+1, 0 {
		for _, r := range src.Bucket(c.from, c.at, refs[:0])[c.inBucket:] {
			if n, sum := copied(r); n != 0 {
				dst.Insert(c.into, sum, table.TagOf(sum), n, hash)
			}
			c.inBucket++
			if !c.goesOn() {
				return false
			}
		}
	}
	return c.at == src.Buckets()
}

// items copies items of a tree to the end of another one, which has those before. A step for all of them is faster.
func (c *Copying) items(src, dst *tree.Tree, hint tree.Hint, copied func(r arena.Ref) arena.Ref) (done bool) {
	at := src.AtIndex(c.from, dst.Len())
	next := func() tree.Item {
		it := src.Item(c.from, &at)
		src.Next(c.from, &at)
		it.Ref = copied(it.Ref)
		return it
	}
	if c.whole {
		*dst = tree.Build(c.into, src.Form(), src.Len(), next, hint)
		return true
	}
	for dst.Len() < src.Len() && c.goesOn() {
		dst.Append(c.into, next(), hint)
	}
	return dst.Len() == src.Len()
}
