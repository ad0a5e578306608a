package types

import (
	"encoding/binary"
	"math"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/compress"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/storage/tree"
)

// The inner nodes of lists and streams are compressed one by one. The first and the last node are always plain, so
// pushing and popping never meet a compressed one. A compressed node takes the place of the listpack in its block:
//
//	[master ID, in a stream][form: 4 bytes][frame length: 4][live entries, in a stream: 2][frame]
//
// A listpack begins with its size, which is greater than any form.

// A nodeForm says how a node is stored.
type nodeForm uint32

const (
	plainNode    nodeForm = iota
	zstdNode              // compressed with nodeDictionary
	invertedNode          // see AppendInverted
)

const (
	nodeFrameLenOff = 4
	nodeLiveOff     = 8
	nodeFrameOff    = 10
)

// maxListNode is the size of the largest node of a list that is compressed. A long element makes a node large, and so
// does LSET. All of it is decompressed for each access, under the stripe's lock and within the command's budget.
const maxListNode = 4 << 20

// maxNodeSize returns the size of the largest node that is compressed, given the prefix in its block.
func maxNodeSize(prefix int) int {
	if prefix == masterSize {
		return compress.MaxLen
	}
	return maxListNode
}

// nodeDictionary is empty. A node has enough context of its own, and so its size does not depend on other keys.
var nodeDictionary = compress.Untrained()

// A node is a view of a listpack or a compressed node. It may extend to the end of the block.
type node []byte

// nodeAt returns the node that follows a prefix in block r.
func nodeAt(a *arena.Arena, r arena.Ref, prefix int) node { return wholeBlock(a, r)[prefix:] }

func (n node) form() nodeForm {
	if form := nodeForm(binary.LittleEndian.Uint32(n)); form <= invertedNode {
		return form
	}
	return plainNode
}

func (n node) size() int {
	if n.form() == plainNode {
		return listpack.Bytes(n)
	}
	return nodeFrameOff + int(binary.LittleEndian.Uint32(n[nodeFrameLenOff:]))
}

func (n node) frame() frame {
	f := frame{data: n[nodeFrameOff:n.size()]}
	if n.form() == zstdNode {
		f.dictionary = nodeDictionary
	}
	return f
}

// pack returns the listpack of n, a node of the arena a. It may be modified only if the node is plain.
func (n node) pack(a *arena.Arena) []byte {
	if n.form() == plainNode {
		return listAt(n, 0)
	}
	return compressedIn(a).read(n.frame())
}

// liveEntries returns the number of entries in a stream's node that are not deleted.
func (n node) liveEntries() int64 {
	if n.form() != plainNode {
		return int64(binary.LittleEndian.Uint16(n[nodeLiveOff:]))
	}
	live, _ := streampack.Counts(listAt(n, 0))
	return live
}

// count adds n to the totals of a if sign is 1, and removes it if sign is -1.
func (n node) count(a *arena.Arena, sign int) {
	if n.form() != plainNode {
		c := compressedIn(a)
		c.nodes += sign
		c.totals.count(n.frame(), sign)
		c.longestNode = max(c.longestNode, n.frame().plainLen())
		if c.nodes == 0 {
			c.longestNode = 0
		}
	}
}

// ListExpansion returns the bytes that a change of a list in a may need for expanding nodes, beyond a command's usual
// overhead.
func ListExpansion(a *arena.Arena) int {
	const copies = 4 // LINSERT expands a node, splits it, and moves both halves to smaller blocks
	if n := compressedIn(a).longestNode; n > compress.MaxLen {
		return copies * n
	}
	return 0
}

// usedBlock returns the prefix and the node in block r.
func usedBlock(a *arena.Arena, r arena.Ref, prefix int) []byte {
	return a.View(r, prefix+nodeAt(a, r, prefix).size())
}

// plainSize returns the size of block r or, if its node is compressed, of the listpack.
func plainSize(a *arena.Arena, r arena.Ref, prefix int) int {
	if n := nodeAt(a, r, prefix); n.form() != plainNode {
		return n.frame().plainLen()
	}
	return a.Size(r)
}

func freeNode(a *arena.Arena, r arena.Ref, prefix int) {
	nodeAt(a, r, prefix).count(a, -1)
	a.Free(r)
}

func copyNode(dstArena, srcArena *arena.Arena, r arena.Ref, prefix int) arena.Ref {
	nodeAt(srcArena, r, prefix).count(dstArena, 1)
	return NewPacked(dstArena, usedBlock(srcArena, r, prefix))
}

// compressNode returns a new block for the plain node in block r, or 0 if compression saves nothing.
func compressNode(a *arena.Arena, r arena.Ref, prefix int, force bool) arena.Ref {
	plain := usedBlock(a, r, prefix)
	if len(plain)-prefix > maxNodeSize(prefix) {
		return 0
	}
	buf := scratchBuffers.Get().(*[]byte)
	defer scratchBuffers.Put(buf)
	block := append(append((*buf)[:0], plain[:prefix]...), make([]byte, nodeFrameOff)...)
	form := zstdNode
	block, shrinks := nodeDictionary.CompressLong(block, plain[prefix:])
	if !shrinks {
		if !force || len(plain) > entry.MaxFrameLen {
			return 0
		}
		block, form = AppendInverted(block, plain[prefix:]), invertedNode
	}
	*buf = block
	if !a.CanAllocFromReserve(len(block)) {
		return 0
	}
	n := node(block[prefix:])
	binary.LittleEndian.PutUint32(n, uint32(form))
	binary.LittleEndian.PutUint32(n[nodeFrameLenOff:], uint32(len(n)-nodeFrameOff))
	if prefix == masterSize {
		binary.LittleEndian.PutUint16(n[nodeLiveOff:], uint16(node(plain[prefix:]).liveEntries()))
	}
	n.count(a, 1)
	compressedIn(a).work.Compressions++
	return NewPacked(a, block)
}

// untriedNodes has a number of nodes for each end of a list or stream. All other nodes are compressed or do not shrink.
// Deleting a node only brings others closer to the ends, so it needs no update.
type untriedNodes [2]uint32

var allUntried = untriedNodes{Head: math.MaxInt32}

// nodeChain gives access to the nodes of a list or stream.
type nodeChain struct {
	a       *arena.Arena
	e       entry.Entry
	t       *tree.Tree
	untried *untriedNodes
	prefix  int
	hint    tree.Hint
}

// nodes returns the nodes of a list that is stored as a tree. The tree must be synced before they are accessed.
func (l List) nodes() nodeChain {
	p := rootOf(l.a, l.e.Root())
	return nodeChain{a: l.a, e: l.e, t: &p.tree, untried: &p.untried}
}

func (s Stream) nodes() nodeChain {
	root := s.root()
	return nodeChain{s.a, s.e, &root.packs, &root.untried, masterSize, masterHint}
}

func (ch nodeChain) at(c *tree.Cursor) node { return nodeAt(ch.a, ch.t.Ref(ch.a, c), ch.prefix) }

// replace moves the node at c to block r. A snapshot gets a copy of the block compressed, which is one of the two.
func (ch nodeChain) replace(c *tree.Cursor, r, compressed arena.Ref) {
	old := ch.t.Ref(ch.a, c)
	if IsFrozen(ch.a, ch.e) {
		frozenOf(ch.a, ch.e).reader.(blockPreserver).preserveAs(ch.a, old, compressed)
	}
	ch.t.Replace(ch.a, c, r, ch.hint)
	freeNode(ch.a, old, ch.prefix)
}

// expand makes the node at c plain, and returns its previous form.
func (ch nodeChain) expand(c *tree.Cursor) nodeForm {
	form := ch.at(c).form()
	if form != plainNode {
		ch.expandTo(c, ch.at(c).pack(ch.a))
	}
	return form
}

// expandTo replaces the compressed node at c with a copy of pack.
func (ch nodeChain) expandTo(c *tree.Cursor, pack []byte) {
	old, r := ch.t.Ref(ch.a, c), ch.a.Alloc(ch.prefix+len(pack))
	copy(wholeBlock(ch.a, r), wholeBlock(ch.a, old)[:ch.prefix])
	copy(nodeAt(ch.a, r, ch.prefix), pack)
	ch.replace(c, r, old)
}

// expandEnds must be called after nodes were deleted.
func (ch nodeChain) expandEnds() {
	if ch.t.Len() != 0 && compressedIn(ch.a).nodes != 0 {
		first, last := ch.t.First(ch.a), ch.t.Last(ch.a)
		ch.expand(&first)
		ch.expand(&last)
	}
}

func (ch nodeChain) compress(c *tree.Cursor, force bool) {
	if r := compressNode(ch.a, ch.t.Ref(ch.a, c), ch.prefix, force); r != 0 {
		ch.replace(c, r, r)
	}
}

// noteAdded records that a node was added at one end.
func (ch nodeChain) noteAdded(end ListEnd) {
	ch.untried[end] = min(ch.untried[end]+1, uint32(ch.t.Len()))
	compressedIn(ch.a).addedNodes++
}

// noteInsertion records that an element is being inserted at c. That can add two nodes, and merge their neighbors.
func (ch nodeChain) noteInsertion(c *tree.Cursor) {
	const reach = 5
	end, distance := Head, ch.t.Index(ch.a, c)
	if fromTail := ch.t.Len() - 1 - distance; fromTail < distance {
		end, distance = Tail, fromTail
	}
	ch.untried[end] = max(ch.untried[end], uint32(distance))
	for end, n := range ch.untried {
		ch.untried[end] = min(n, uint32(ch.t.Len())) + reach
	}
	compressedIn(ch.a).addedNodes += reach
}

// TakeAddedNodes returns about how many plain nodes the lists and streams in a have gained since the previous call.
func TakeAddedNodes(a *arena.Arena) int {
	c := compressedIn(a)
	n := c.addedNodes
	c.addedNodes = 0
	return n
}

// A NodePolicy says which nodes of a list or stream are compressed.
type NodePolicy struct {
	Depth int  // the number of nodes that stay plain at each end, as in list-compress-depth; 0 for all
	Force bool // a node that does not shrink is inverted instead
}

// CompressNodes tries to compress up to limit nodes of the list or stream in e. It returns the number of bytes that it
// has read, and whether more nodes are left.
func CompressNodes(a *arena.Arena, e entry.Entry, policy NodePolicy, limit int) (tried int, more bool) {
	switch {
	case policy.Depth == 0:
	case e.Type() == entry.Stream:
		return StreamOf(a, e).nodes().compressSome(policy, limit)
	case e.Encoding() == entry.QuickList && syncedTree(a, e.Root()) != nil:
		return ListOf(a, e).nodes().compressSome(policy, limit)
	}
	return 0, false
}

func (ch nodeChain) compressSome(policy NodePolicy, limit int) (tried int, more bool) {
	const skipsPerNode = 256 // passing over this many compressed nodes takes as long as compressing one
	length, budget := ch.t.Len(), limit*skipsPerNode
	if length <= 2*policy.Depth {
		return 0, false
	}
	for end, untried := range ch.untried {
		left := min(max(int(untried), policy.Depth), length-policy.Depth)
		for ; left > policy.Depth && budget > 0; left-- {
			c := ch.t.AtIndex(ch.a, [...]int{Head: left - 1, Tail: length - left}[end])
			budget--
			if n := ch.at(&c); n.form() == plainNode && n.size() <= maxNodeSize(ch.prefix) {
				budget -= skipsPerNode
				tried += n.size()
				ch.compress(&c, policy.Force)
			}
		}
		ch.untried[end] = uint32(left)
		more = more || left > policy.Depth
	}
	return tried, more
}

// nodesUsage is like treeUsage. If nodes are compressed, the first ones are no fair sample, so it takes inner ones.
func nodesUsage(a *arena.Arena, t *tree.Tree, numSamples int) int {
	if t.Len() <= max(numSamples, 2) || compressedIn(a).nodes == 0 {
		return treeUsage(a, t, numSamples)
	}
	first, last := t.First(a), t.Last(a)
	return t.Bytes() + a.Size(t.Ref(a, &first)) + a.Size(t.Ref(a, &last)) + innerUsage(a, t, numSamples)
}

// innerUsage estimates the size of all blocks but the first and the last, from evenly spaced samples.
func innerUsage(a *arena.Arena, t *tree.Tree, numSamples int) (sum int) {
	inner := t.Len() - 2
	numSamples = min(max(numSamples, 1), inner)
	for i := range numSamples {
		c := t.AtIndex(a, 1+(2*i+1)*inner/(2*numSamples))
		sum += a.Size(t.Ref(a, &c))
	}
	return sum * inner / max(numSamples, 1)
}
