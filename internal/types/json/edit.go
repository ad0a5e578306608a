package json

import (
	"cmp"
	"math"
	"slices"

	"vermilion/internal/base/budget"
)

// Editor changes parts of a document that a path has found, in the memory in which the document lies. A part is named
// by its place in Matches. Changes must come in the order that Backwards or Outermost gives, so that none moves a part
// whose turn is still to come. Done ends them.
type Editor struct {
	*Selection
	// Room returns memory for at least size bytes that begins with the document, which is in use from then on.
	Room func(size int) []byte
	// Changing is told before the bytes from to to-1 change.
	Changing func(from, to int)

	size  int   // of the document
	freed int   // bytes that runs of the document have got free
	large []int // of those in around, some that may have to be divided into runs

	// See moved.
	matches, parents int // lengths of found and around before the first change
	edge             int // position of the part that was changed last
	pending          *pending
}

// Edit begins to change what a path finds in a document; memory is the document and the room behind it.
// Only finding the parts is charged to the budget: changes can't stop halfway. See Charge.
func (p *Path) Edit(memory []byte, b *budget.Budget, room func(size int) []byte, changing func(from, to int)) *Editor {
	s := p.SelectWithin(memory, b)
	return &Editor{
		Selection: s, Room: room, Changing: changing, size: Value(memory).Size(),
		matches: len(s.found), parents: len(s.around), edge: math.MaxInt,
	}
}

// changeSteps is what changing a part is charged, apart from its size.
const changeSteps = 8

// Charge charges the budget for changing all parts, each of which may grow by more bytes, and reports whether it still
// holds. The growth of one part is free, because the request has brought these bytes.
func (s *Selection) Charge(more int) bool {
	b := s.query.budget
	if len(s.found) <= 1 || b == nil {
		return b.Err() == nil
	}
	growth := budget.Product(more, len(s.found)-1)
	if !b.Alloc(growth) {
		return false
	}
	// A part that the path finds several times has grown by the time it is changed again.
	positions := make([]int, len(s.found))
	for i, m := range s.found {
		positions[i] = m.at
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
		b.Scan(budget.Product(repeats, more))
	}
	return b.Err() == nil
}

// begin prepares a change of part i. Nothing behind that part will be changed or looked at again.
func (e *Editor) begin(i int) {
	e.divide(e.found[i].at)
	e.edge = e.found[i].at
	for len(e.around) > e.parents && e.around[len(e.around)-1].at > e.edge {
		e.around = e.around[:len(e.around)-1]
	}
}

// Backwards is the order from the last part of the document to the first. What a part contains comes before it.
func (e *Editor) Backwards() []int {
	order := make([]int, len(e.found))
	for i := range order {
		order[i] = i
	}
	slices.SortStableFunc(order, func(a, b int) int { return cmp.Compare(e.found[b].at, e.found[a].at) })
	return order
}

// Outermost is Backwards without parts that lie within others, or come twice.
func (e *Editor) Outermost() []int {
	order := e.Backwards()
	slices.Reverse(order)
	end := 0
	order = slices.DeleteFunc(order, func(i int) bool {
		m := &e.found[i]
		if m.at < end {
			return true
		}
		end = m.at + m.Size()
		return false
	})
	slices.Reverse(order)
	return order
}

// IsDeep says that one of the parts has so many containers around it that a value from a client could be too deep
// there.
func (s *Selection) IsDeep() bool {
	for _, m := range s.found {
		depth := 0
		for in := m.in; in != 0; in = s.around[in-1].in {
			if !s.around[in-1].run {
				depth++
			}
		}
		if depth > AnyDepth-MaxDepth-1 { // the part may be a container itself
			return true
		}
	}
	return false
}

// Part is part i as it is now. The part is valid until the next change.
func (e *Editor) Part(i int) Value { return Value(e.doc[e.found[i].at:]) }

// IsDocument says that part i is the whole document.
func (e *Editor) IsDocument(i int) bool { return e.found[i].in == 0 }

// Position identifies part i: matches with the same position are the same value.
func (e *Editor) Position(i int) int { return e.found[i].at }

// IsElement reports whether part i is an element of an array.
func (e *Editor) IsElement(i int) bool { return !e.IsDocument(i) && e.found[i].from == e.found[i].at }

// Replace gives part i another value.
func (e *Editor) Replace(i int, v Value) {
	e.begin(i)
	m := e.found[i]
	e.splice(m.at, e.Part(i).Size(), v[:v.Size()], m.in, 0)
}

// Remove removes part i, which is not the document.
func (e *Editor) Remove(i int) {
	e.begin(i)
	m := e.found[i]
	e.splice(m.from, m.at+e.Part(i).Size()-m.from, nil, m.in, -1)
}

// Insert puts n elements, one behind the other, into part i, an array, in front of the one with an index.
func (e *Editor) Insert(i, index int, elements []byte, n int) {
	e.begin(i)
	it := e.Part(i).Elements()
	it.Skip(index)
	at, in := e.found[i].at+it.next, e.within(i, it.run)
	most := runSize(e.Part(i).Size())
	switch {
	case e.Part(i).width() != inRuns:
	case it.run == 0: // there is no run yet
		e.insertRuns(at, elements, in, n, most)
		return
	default:
		r := run(e.doc[e.found[i].at+it.run:])
		if r.len() > 0 && it.run+r.end() == it.next && r.end()-r.begin()+len(elements) > most {
			e.insertRuns(e.found[i].at+it.run+r.size(), elements, e.around[in-1].in, n, most)
			return
		}
	}
	e.splice(at, 0, elements, in, n)
	if it.object && it.run != 0 {
		r := run(e.doc[e.found[i].at+it.run:])
		e.Changing(e.found[i].at+it.run, e.found[i].at+it.run+r.begin())
		r.note(elements)
	}
}

// insertRuns puts elements into runs of their own, which have room for as many as runs of this container should have.
func (e *Editor) insertRuns(at int, elements []byte, in, n, most int) {
	object := Value(e.doc[e.around[in-1].at:]).smallest() == tagObject8
	room := func(size int) int { return max(most-size, size/32) }
	runs := putInRuns(slices.Clone(elements), 0, object, most, room)
	e.splice(at, 0, runs, in, n)
}

// Cut removes the elements from to to-1 of part i, an array.
func (e *Editor) Cut(i, from, to int) {
	e.begin(i)
	it := e.Part(i).Elements()
	it.Skip(from)
	for n := 0; from < to; from += n {
		for len(it.rest) == 0 {
			it.enterRun()
		}
		begin := it.next
		for n = 0; n < to-from && len(it.rest) > 0; n++ {
			it.Next()
		}
		e.splice(e.found[i].at+begin, it.next-begin, nil, e.within(i, it.run), -n)
	}
}

// Add gives part i, an object, one more member.
func (e *Editor) Add(i int, key []byte, v Value) {
	e.Insert(i, e.Part(i).Len(), append(appendText(nil, key), v[:v.Size()]...), 1)
}

// within is part i as a container of others, or its run at a place, if that is not 0.
func (e *Editor) within(i, run int) (in int) {
	e.around = append(e.around, container{at: e.found[i].at, in: e.found[i].in})
	if run != 0 {
		e.around = append(e.around, container{e.found[i].at + run, len(e.around), true})
	}
	return len(e.around)
}
