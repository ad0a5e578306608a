package json

import (
	"cmp"
	"math"
	"slices"

	"vermilion/internal/base/budget"
)

// Editor modifies the nodes that a path has selected, in place. A node is identified by its index in Matches. Edits
// must be made in the order returned by Backwards or Outermost, so that no edit moves a node that is still to be
// edited. Call Done after the last edit.
type Editor struct {
	*Selection
	// Grow returns a buffer of at least size bytes that starts with the document. The buffer replaces the previous one.
	Grow func(size int) []byte
	// BeforeWrite is called before the bytes in [from, to) are modified.
	BeforeWrite func(from, to int)

	size  int   // current size of the document
	freed int   // net number of bytes that the edits have freed in chunks
	large []int // containers and chunks that may have grown large enough to be split, as 1-based indexes into ancestors

	// shiftOffsets uses the following fields to correct the recorded offsets when a container's header grows.
	matches, parents int // lengths of Selection.found and Selection.ancestors before the first edit
	lastEdit         int // offset of the most recently edited node
	pending          *pending
}

// Edit evaluates the path and returns an Editor for the selected nodes. docBuf holds the document, followed by any
// spare capacity. Only the evaluation of the path is charged to the budget b. The edits are not, because they cannot be
// abandoned halfway if the budget runs out; call Charge to pay for them in advance.
func (p *Path) Edit(
	docBuf []byte, b *budget.Budget, grow func(size int) []byte, beforeWrite func(from, to int),
) *Editor {
	s := p.SelectWithin(docBuf, b)
	return &Editor{
		Selection: s, Grow: grow, BeforeWrite: beforeWrite, size: Value(docBuf).Size(),
		matches: len(s.found), parents: len(s.ancestors), lastEdit: math.MaxInt,
	}
}

// changeSteps is the fixed cost of editing one node, in budget steps.
const changeSteps = 8

// Charge charges the budget in advance for editing all selected nodes, each of which may grow by growthPerNode bytes.
// It reports whether the command is still within budget. The growth of the first node is not charged, because the
// request already contained those bytes.
func (s *Selection) Charge(growthPerNode int) bool {
	b := s.query.budget
	if len(s.found) <= 1 || b == nil {
		return b.Err() == nil
	}
	growth := budget.Product(growthPerNode, len(s.found)-1)
	if !b.Alloc(growth) {
		return false
	}
	// A node that is selected several times is larger each time it is edited, so charge for its earlier growth too.
	positions := make([]int, len(s.found))
	for i, m := range s.found {
		positions[i] = m.valueOff
		b.Step(changeSteps)
		b.Scan(m.Size())
	}
	slices.Sort(positions)
	repeats := 0
	for i := 1; i < len(positions); i++ {
		if positions[i] != positions[i-1] {
			repeats = 0
			continue
		}
		repeats++
		b.Scan(budget.Product(repeats, growthPerNode))
	}
	return b.Err() == nil
}

// begin prepares an edit of node i. Edits proceed backward, so nothing after that node will be modified or read again.
func (e *Editor) begin(i int) {
	e.splitLarge(e.found[i].valueOff)
	e.lastEdit = e.found[i].valueOff
	for len(e.ancestors) > e.parents && e.ancestors[len(e.ancestors)-1].offset > e.lastEdit {
		e.ancestors = e.ancestors[:len(e.ancestors)-1]
	}
}

// Backwards returns the indexes of the nodes in reverse document order, so descendants come before their ancestors.
func (e *Editor) Backwards() []int {
	order := make([]int, len(e.found))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(e.found[b].valueOff, e.found[a].valueOff) })
	return order
}

// Outermost is like Backwards, but omits duplicates and nodes that are inside other selected nodes.
func (e *Editor) Outermost() []int {
	order := e.Backwards()
	slices.Reverse(order)
	end := 0
	order = slices.DeleteFunc(order, func(i int) bool {
		m := &e.found[i]
		if m.valueOff < end {
			return true
		}
		end = m.valueOff + m.Size()
		return false
	})
	slices.Reverse(order)
	return order
}

// IsDeep reports whether any selected node is nested so deeply that inserting a client's value there could exceed
// MaxStoredDepth.
func (s *Selection) IsDeep() bool {
	for _, m := range s.found {
		depth := 0
		for parent := m.parent; parent != 0; parent = s.ancestors[parent-1].parent {
			if !s.ancestors[parent-1].chunk {
				depth++
			}
		}
		// subtract 1, because the value may be inserted inside the node, one level deeper
		if depth > MaxStoredDepth-MaxDepth-1 {
			return true
		}
	}
	return false
}

// Node returns the current value of node i. The value is valid until the next edit.
func (e *Editor) Node(i int) Value { return Value(e.doc[e.found[i].valueOff:]) }

// IsDocument reports whether node i is the root of the document.
func (e *Editor) IsDocument(i int) bool { return e.found[i].parent == 0 }

// Position returns the byte offset of node i. Matches with equal positions are the same node.
func (e *Editor) Position(i int) int { return e.found[i].valueOff }

// IsElement reports whether node i is an element of an array.
func (e *Editor) IsElement(i int) bool {
	return !e.IsDocument(i) && e.found[i].keyOff == e.found[i].valueOff
}

// Replace replaces node i with v.
func (e *Editor) Replace(i int, v Value) {
	e.begin(i)
	m := e.found[i]
	e.splice(m.valueOff, e.Node(i).Size(), v[:v.Size()], m.parent, 0)
}

// Remove removes node i, which must not be the root.
func (e *Editor) Remove(i int) {
	e.begin(i)
	m := e.found[i]
	e.splice(m.keyOff, m.valueOff+e.Node(i).Size()-m.keyOff, nil, m.parent, -1)
}

// Insert inserts n concatenated encoded elements into the array at node i, before the given index.
func (e *Editor) Insert(i, index int, elements []byte, n int) {
	e.begin(i)
	it := e.Node(i).Elements()
	it.Skip(index)
	at, parent := e.found[i].valueOff+it.next, e.asParent(i, it.chunk)
	maxSize := chunkSize(e.Node(i).Size())
	switch {
	case e.Node(i).width() != chunked:
	case it.chunk == 0: // the container has no chunk yet
		e.insertChunks(at, elements, parent, n, maxSize)
		return
	default:
		r := chunk(e.doc[e.found[i].valueOff+it.chunk:])
		if r.len() > 0 && it.chunk+r.end() == it.next && r.end()-r.begin()+len(elements) > maxSize {
			e.insertChunks(e.found[i].valueOff+it.chunk+r.size(), elements, e.ancestors[parent-1].parent, n, maxSize)
			return
		}
	}
	e.splice(at, 0, elements, parent, n)
	if it.object && it.chunk != 0 {
		r := chunk(e.doc[e.found[i].valueOff+it.chunk:])
		e.BeforeWrite(e.found[i].valueOff+it.chunk, e.found[i].valueOff+it.chunk+r.begin())
		r.addKeys(elements)
	}
}

// insertChunks inserts n elements as new chunks, each with a capacity of about maxSize bytes.
func (e *Editor) insertChunks(at int, elements []byte, parent, n, maxSize int) {
	object := Value(e.doc[e.ancestors[parent-1].offset:]).baseTag() == tagObject8
	spare := func(size int) int { return max(maxSize-size, size/32) }
	chunks := putInChunks(slices.Clone(elements), 0, object, maxSize, spare)
	e.splice(at, 0, chunks, parent, n)
}

// RemoveRange removes the elements in [from, to) from the array at node i.
func (e *Editor) RemoveRange(i, from, to int) {
	e.begin(i)
	it := e.Node(i).Elements()
	it.Skip(from)
	for n := 0; from < to; from += n {
		for len(it.rest) == 0 {
			it.enterChunk()
		}
		begin := it.next
		for n = 0; n < to-from && len(it.rest) > 0; n++ {
			it.Next()
		}
		e.splice(e.found[i].valueOff+begin, it.next-begin, nil, e.asParent(i, it.chunk), -n)
	}
}

// Add appends a member to the object at node i.
func (e *Editor) Add(i int, key []byte, v Value) {
	e.Insert(i, e.Node(i).Len(), append(appendText(nil, key), v[:v.Size()]...), 1)
}

// asParent appends node i to e.ancestors. If chunkOffset is not 0, it also appends the node's chunk at that offset. It
// returns the 1-based index of the last appended entry.
func (e *Editor) asParent(i, chunkOffset int) (parent int) {
	e.ancestors = append(e.ancestors, container{offset: e.found[i].valueOff, parent: e.found[i].parent})
	if chunkOffset != 0 {
		e.ancestors = append(e.ancestors, container{e.found[i].valueOff + chunkOffset, len(e.ancestors), true})
	}
	return len(e.ancestors)
}
