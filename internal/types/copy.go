package types

import (
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/storage/table"
	"vermilion/internal/storage/tree"
)

// IncrementalCopy copies a value from one arena to another in bounded steps. Between steps the source may be read but
// must not be modified. The caller must either complete the copy and call Attach, or call Partial to get the unfinished
// copy and free it. Copying requires the locks of both arenas; freeing the unfinished copy requires only the lock of
// the destination arena.
type IncrementalCopy struct {
	dstArena, srcArena *arena.Arena
	src, dst           Detached
	size               int               // size of a single-block value, in bytes
	copied             int               // bytes of a single-block value copied so far
	progress           object.CopyCursor // position in a multi-block value

	// Limits of the current step.
	unlimited bool  // the step copies everything, ignoring the two limits below
	remaining int   // number of elements or blocks that the step may still copy
	maxUsed   int64 // the step ends when the destination arena uses this many bytes
}

// BeginCopy starts copying the value of e from srcArena to dstArena. The value must not be an inline string, and
// only Copy can copy one that is compressed as a whole.
func BeginCopy(dstArena, srcArena *arena.Arena, e entry.Entry) IncrementalCopy {
	c := IncrementalCopy{dstArena: dstArena, srcArena: srcArena, src: Detach(e), dst: Detach(e)}
	switch {
	case e.Type() == entry.String:
		c.size = e.StringLen()
		c.dst.Root = dstArena.Alloc(c.size)
	case !isMultiBlock(e.Type(), e.Encoding()):
		c.size = srcArena.Size(e.Root())
		c.dst.Root = dstArena.Alloc(c.size)
	default:
		c.dst.Root = opsOf(e.Type(), e.Encoding()).copyRoot(dstArena, srcArena, e.Root())
	}
	return c
}

// DestArena returns the arena that holds the copy.
func (c *IncrementalCopy) DestArena() *arena.Arena { return c.dstArena }

// MaxOvershoot returns the number of bytes by which a step may exceed its byte limit, because elements are copied
// whole.
func (c *IncrementalCopy) MaxOvershoot() int {
	if !isMultiBlock(c.src.Type, c.src.Encoding) { // BeginCopy already allocated the only block
		return 0
	}
	return c.srcArena.MaxAllocated()
}

// Step copies about n elements or blocks. It stops early once it has copied about the given number of bytes. It reports
// whether the copy is complete.
func (c *IncrementalCopy) Step(n, bytes int) (done bool) {
	if isMultiBlock(c.src.Type, c.src.Encoding) {
		c.remaining, c.maxUsed = n, c.dstArena.Used()+int64(bytes)
		return opsOf(c.src.Type, c.src.Encoding).copy(c)
	}
	return c.copyBytes(bytes)
}

// copyBytes implements Step for a single-block value.
func (c *IncrementalCopy) copyBytes(n int) (done bool) {
	end := c.copied + min(n, c.size-c.copied)
	copy(c.dstArena.View(c.dst.Root, c.size)[c.copied:], c.srcArena.View(c.src.Root, c.size)[c.copied:end])
	c.copied = end
	return c.copied == c.size
}

// Attach makes the completed copy the value of e. e must have the same type, encoding and layout as the source entry.
func (c *IncrementalCopy) Attach(e entry.Entry) {
	e.SetRoot(c.dst.Root)
	if c.src.Type == entry.String {
		e.SetStringLen(c.size)
	}
}

// Partial returns the unfinished copy so that the caller can free it.
func (c *IncrementalCopy) Partial() Detached { return c.dst }

// Copy copies the value of src, an entry in srcArena, to dst, an entry in dstArena. The two entries must have the same
// type, encoding and layout.
func Copy(dstArena *arena.Arena, dst entry.Entry, srcArena *arena.Arena, src entry.Entry) {
	copyBlocks(dstArena, dst, srcArena, src)
	if src.Compressed() {
		compressedIn(dstArena).retain(dst.Payload(dstArena), frameOf(srcArena, src).dictionary)
	}
}

func copyBlocks(dstArena *arena.Arena, dst entry.Entry, srcArena *arena.Arena, src entry.Entry) {
	if src.Type() == entry.String && !src.OutOfLine() {
		dst.CopyPayload(src)
		return
	}
	c := BeginCopy(dstArena, srcArena, src)
	if isMultiBlock(src.Type(), src.Encoding()) {
		// The indirect call below makes its argument escape to the heap. Passing a copy keeps c on the stack, so
		// single-block values need no heap allocation.
		onHeap := c
		onHeap.unlimited = true
		opsOf(src.Type(), src.Encoding()).copy(&onHeap)
	} else {
		c.copyBytes(c.size)
	}
	c.Attach(dst)
}

// emptyRoot returns a typeOps.copyRoot function that only calls newRoot to allocate an empty root block (the top-level
// block of a value). It suits types that keep no metadata in that block.
func emptyRoot(newRoot func(a *arena.Arena) arena.Ref) func(dstArena, srcArena *arena.Arena, root arena.Ref) arena.Ref {
	return func(dstArena, _ *arena.Arena, _ arena.Ref) arena.Ref { return newRoot(dstArena) }
}

// takeBudget counts one element or block against the step's limits and reports whether the step may continue.
func (c *IncrementalCopy) takeBudget() bool {
	c.remaining--
	return c.unlimited || (c.remaining >= 0 && c.dstArena.Used() < c.maxUsed)
}

// currentStep describes the step in progress, for the functions that copy the elements.
func (c *IncrementalCopy) currentStep() object.CopyStep {
	return object.CopyStep{
		Into: c.dstArena, From: c.srcArena, Dst: c.dst.Root, Src: c.src.Root, Progress: &c.progress, More: c.takeBudget,
	}
}

// copyEntries continues copying the hash table that is stored in the source value's root block, and reports whether the
// copy is complete. The callback copyOne must copy one table entry and return the copy's ref and hash; a ref of 0 skips
// the entry. step.Progress holds the current bucket and the position in that bucket.
func copyEntries(step object.CopyStep, hash table.Hash, copyOne func(r arena.Ref) (arena.Ref, uint64)) (done bool) {
	src, dst := rootTable(step.From, step.Src), rootTable(step.Into, step.Dst)
	pos := step.Progress
	var refs [64]arena.Ref
	for pos.Index < src.Buckets() && step.More() {
		if dst.GrowToward(step.Into, uint64(min(src.Len(), maxGrowAhead)), hash) {
			continue
		}
		rest := src.Bucket(step.From, pos.Index, refs[:0])[pos.Offset:]
		table.PrefetchEntries(step.From, rest)
		for _, r := range rest {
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

// copyItems continues copying the tree src to dst, and reports whether the copy is complete. A step without limits
// bulk-loads dst, which is faster than appending.
func (c *IncrementalCopy) copyItems(src, dst *tree.Tree, hint tree.Hint, copyOne func(arena.Ref) arena.Ref) bool {
	at := src.AtIndex(c.srcArena, dst.Len())
	next := func() tree.Item {
		it := src.Item(c.srcArena, &at)
		src.Next(c.srcArena, &at)
		it.Ref = copyOne(it.Ref)
		return it
	}
	if c.unlimited {
		*dst = tree.Build(c.dstArena, src.Form(), src.Len(), next, hint)
		return true
	}
	for dst.Len() < src.Len() && c.takeBudget() {
		dst.Append(c.dstArena, next(), hint)
	}
	return dst.Len() == src.Len()
}

// maxGrowAhead is the number of entries beyond which the table of a copy is not grown in advance. It bounds the number
// of empty buckets that one call of PopBatch has to remove if the copy is abandoned.
const maxGrowAhead = 1 << 19
