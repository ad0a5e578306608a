package types

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/storage/table"
	"vermilion/internal/storage/tree"
)

// IncrementalCopy copies a value in bounded steps. Between steps the source may be read but must not be modified. The
// caller must either call Attach or free the result of Partial. Copying requires the locks of both arenas; freeing the
// partial copy requires only the lock of the destination arena.
type IncrementalCopy struct {
	into, from *arena.Arena
	src, dst   Detached
	size       int               // size of a single-block value, in bytes
	copied     int               // bytes of a single-block value copied so far
	progress   object.CopyCursor // position in a multi-block value

	// Limits of the current step.
	unlimited bool  // no limits
	left      int   // remaining elements or blocks
	maxUsed   int64 // the step ends when the destination arena uses this many bytes
}

// BeginCopy starts copying e's value from arena from to arena into. The value must not be an inline string.
func BeginCopy(into, from *arena.Arena, e entry.Entry) IncrementalCopy {
	c := IncrementalCopy{into: into, from: from, src: Detach(e), dst: Detach(e)}
	switch {
	case e.Type() == entry.String:
		c.size = e.StringLen()
		c.dst.Root = into.Alloc(c.size)
	case !isMultiBlock(e.Type(), e.Encoding()):
		c.size = from.Size(e.Root())
		c.dst.Root = into.Alloc(c.size)
	default:
		c.dst.Root = opsOf(e.Type(), e.Encoding()).copyRoot(into, from, e.Root())
	}
	return c
}

// DestArena returns the arena that holds the copy.
func (c *IncrementalCopy) DestArena() *arena.Arena { return c.into }

// MaxOvershoot returns the number of bytes by which a step may exceed its byte limit, because elements are copied
// whole.
func (c *IncrementalCopy) MaxOvershoot() int {
	if !isMultiBlock(c.src.Type, c.src.Encoding) { // BeginCopy already allocated the only block
		return 0
	}
	return c.from.MaxAllocated()
}

// Step copies about n elements or blocks, stopping early after about the given number of bytes. It reports whether the
// copy is complete.
func (c *IncrementalCopy) Step(n, bytes int) (done bool) {
	if isMultiBlock(c.src.Type, c.src.Encoding) {
		c.left, c.maxUsed = n, c.into.Used()+int64(bytes)
		return opsOf(c.src.Type, c.src.Encoding).copy(c)
	}
	return c.copyBytes(bytes)
}

// copyBytes implements Step for a single-block value.
func (c *IncrementalCopy) copyBytes(n int) (done bool) {
	end := c.copied + min(n, c.size-c.copied)
	copy(c.into.View(c.dst.Root, c.size)[c.copied:], c.from.View(c.src.Root, c.size)[c.copied:end])
	c.copied = end
	return c.copied == c.size
}

// Attach makes the completed copy the value of e. e must have the same shape as the source entry.
func (c *IncrementalCopy) Attach(e entry.Entry) {
	e.SetRoot(c.dst.Root)
	if c.src.Type == entry.String {
		e.SetStringLen(c.size)
	}
}

// Partial returns the unfinished copy so that the caller can free it.
func (c *IncrementalCopy) Partial() Detached { return c.dst }

// Copy copies the value of src, an entry in arena from, to dst, an entry of the same shape in arena into.
func Copy(into *arena.Arena, dst entry.Entry, from *arena.Arena, src entry.Entry) {
	if src.Type() == entry.String && !src.OutOfLine() {
		dst.CopyPayload(src)
		return
	}
	c := BeginCopy(into, from, src)
	if isMultiBlock(src.Type(), src.Encoding()) {
		onHeap := c // escapes to the heap; c stays on the stack for single-block values
		onHeap.unlimited = true
		opsOf(src.Type(), src.Encoding()).copy(&onHeap)
	} else {
		c.copyBytes(c.size)
	}
	c.Attach(dst)
}

// emptyRoot returns a typeOps.copyRoot function for types whose root holds no state apart from the elements.
func emptyRoot(make func(a *arena.Arena) arena.Ref) func(into, from *arena.Arena, root arena.Ref) arena.Ref {
	return func(into, _ *arena.Arena, _ arena.Ref) arena.Ref { return make(into) }
}

// takeBudget counts one element or block against the step's limits and reports whether the step may continue.
func (c *IncrementalCopy) takeBudget() bool {
	c.left--
	return c.unlimited || c.left >= 0 && c.into.Used() < c.maxUsed
}

// currentStep returns the arguments for the step in progress.
func (c *IncrementalCopy) currentStep() object.CopyStep {
	return object.CopyStep{
		Into: c.into, From: c.from, Dst: c.dst.Root, Src: c.src.Root, Progress: &c.progress, More: c.takeBudget,
	}
}

// copyEntries continues copying the hash table in the root block. copyOne copies one entry and returns the copy and its
// hash, or 0 to skip the entry. The progress cursor holds the current bucket and the position in that bucket.
func copyEntries(step object.CopyStep, hash table.Hash, copyOne func(r arena.Ref) (arena.Ref, uint64)) (done bool) {
	src, dst := rootTable(step.From, step.Src), rootTable(step.Into, step.Dst)
	pos := step.Progress
	var refs [64]arena.Ref
	for pos.Index < src.Buckets() && step.More() {
		for _, r := range src.Bucket(step.From, pos.Index, refs[:0])[pos.Offset:] {
			if n, sum := copyOne(r); n != 0 {
				dst.Insert(step.Into, sum, table.TagOf(sum), n, hash)
			}
			pos.Offset++
			if !step.More() {
				return false
			}
		}
		pos.Index++
		pos.Offset = 0
	}
	return pos.Index == src.Buckets()
}

// copyItems appends copies of the items of src that dst does not have yet. An unlimited step bulk-loads dst, which is
// faster.
func (c *IncrementalCopy) copyItems(src, dst *tree.Tree, hint tree.Hint, copyOne func(arena.Ref) arena.Ref) bool {
	at := src.AtIndex(c.from, dst.Len())
	next := func() tree.Item {
		it := src.Item(c.from, &at)
		src.Next(c.from, &at)
		it.Ref = copyOne(it.Ref)
		return it
	}
	if c.unlimited {
		*dst = tree.Build(c.into, src.Form(), src.Len(), next, hint)
		return true
	}
	for dst.Len() < src.Len() && c.takeBudget() {
		dst.Append(c.into, next(), hint)
	}
	return dst.Len() == src.Len()
}
