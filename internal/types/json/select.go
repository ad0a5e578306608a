package json

import "vermilion/internal/base/budget"

// Selection is the list of nodes that a path selects in a document, in evaluation order.
type Selection struct {
	doc   Value
	query query
	found []Match
	// ancestors holds the containers and chunks that enclose the matches. Each entry links to its own parent.
	ancestors []container
}

// query is the context in which a path is evaluated: the root document and the shared evaluation state.
type query struct {
	doc Value
	*evaluation
}

// Err returns the budget's error if the evaluation was aborted. In that case the matches are incomplete.
func (s *Selection) Err() error { return s.query.budget.Err() }

// Match is a selected node and its location.
type Match struct {
	Value
	location
}

// location is the position of a value in its document.
type location struct {
	from, at int // byte offsets of the member's key and of the value; equal if there is no key
	parent   int // 1-based index of the parent in Selection.ancestors; 0 for the root
}

type container struct {
	at     int  // byte offset
	parent int  // as in location
	chunk  bool // this entry is a chunk, and parent is its container
}

// Select evaluates the path on doc, within a fixed budget that does not depend on the configuration.
func (p *Path) Select(doc Value) *Selection {
	b := budget.Fixed()
	b.AllowInput(doc.Size())
	return p.SelectWithin(doc, &b)
}

// SelectWithin is like Select, but charges the budget b. The memory of the matches stays charged until Release.
func (p *Path) SelectWithin(doc Value, b *budget.Budget) *Selection {
	both := &struct { // a single allocation for both
		Selection
		evaluation
	}{evaluation: evaluation{budget: b}}
	s := &both.Selection
	s.doc, s.query = doc, query{doc, &both.evaluation}
	if p.computed == nil {
		s.walk(p.steps, doc, location{})
	} else {
		s.compute(p.computed)
	}
	for _, c := range both.constants {
		b.Free(c.bytes)
	}
	for _, p := range both.patterns {
		b.Free(p.bytes)
	}
	both.constants, both.patterns = nil, nil
	return s
}

// compute evaluates an expression and records its result as the matches.
func (s *Selection) compute(t *term) {
	r := t.result(s.doc, s.query)
	if len(r.values) > 1 && !r.list {
		if !s.query.chargeUnpack(r) {
			return
		}
		r.values = []Value{r.asValue()}
	}
	for _, v := range r.values {
		s.record(Match{Value: v})
	}
}

// Release returns the memory of the matches to the budget. Commands that process several documents call it after each.
func (s *Selection) Release() {
	s.query.budget.Free(s.query.scratch)
	s.query.scratch = 0
}

// Matches returns the selected nodes.
func (s *Selection) Matches() []Match { return s.found }

// record adds a match.
func (s *Selection) record(m Match) {
	if s.query.budget.Step(matchSteps) && s.query.alloc(matchBytes) {
		s.found = append(s.found, m)
	}
}

// walk applies the remaining steps of a path to v, whose location is at.
func (s *Selection) walk(steps []pathStep, v Value, at location) {
	if len(steps) == 0 {
		s.record(Match{v, at})
		return
	}
	if b := s.query.budget; b.Step(1) && b.Enter() {
		s.follow(steps, v, at)
		b.Leave()
	}
}

// follow is walk for a non-empty list of steps.
func (s *Selection) follow(steps []pathStep, v Value, at location) {
	step, rest := &steps[0], steps[1:]
	if step.kind == descendants {
		s.walk(rest, v, at)
		s.descend(rest, v, at)
		return
	}
	if !v.isContainer() {
		return
	}
	in, found := s.enter(at), len(s.found)
	switch step.kind {
	case wildcard:
		for it := v.Elements(); !s.query.stopped() && it.Next(); {
			s.walk(rest, it.Value, s.locate(&in, &it))
		}
	case filter:
		for it := v.Elements(); !s.query.stopped() && it.Next(); {
			if s.query.passes(step.condition, it.Value) {
				s.walk(rest, it.Value, s.locate(&in, &it))
			}
		}
	case name, nameList:
		for _, key := range step.names {
			it := v.Elements()
			has := it.find(key)
			if !s.chargeLookup(&it) {
				break
			}
			if has {
				s.walk(rest, it.Value, s.locate(&in, &it))
			}
		}
	default:
		if v.Kind() == Array {
			s.indexed(step, rest, v, in)
		}
	}
	s.leave(in, found)
}

// chargeLookup charges the elements that an iterator has visited, and reports whether the evaluation is still within
// budget.
func (s *Selection) chargeLookup(it *Elements) bool {
	return s.query.budget.Step(1 + it.visited/skipsPerStep)
}

// A visit identifies the container that the walk is in, and its current chunk, by offset and by index in ancestors.
type visit struct{ at, index, chunk, chunkIndex int }

func (s *Selection) enter(at location) visit {
	s.ancestors = append(s.ancestors, container{at: at.at, parent: at.parent})
	return visit{at: at.at, index: len(s.ancestors)}
}

// leave ends the visit of a container. found is the number of matches before the visit. If the visit added no matches,
// the container is removed from s.ancestors.
func (s *Selection) leave(in visit, found int) {
	if len(s.found) == found {
		s.ancestors = s.ancestors[:in.index-1]
	} else {
		s.query.alloc(parentBytes)
	}
}

// locate returns the location of the iterator's current element.
func (s *Selection) locate(i *visit, it *Elements) location {
	in := i.index
	if it.chunk != 0 {
		if it.chunk != i.chunk {
			s.ancestors = append(s.ancestors, container{i.at + it.chunk, i.index, true})
			i.chunk, i.chunkIndex = it.chunk, len(s.ancestors)
		}
		in = i.chunkIndex
	}
	return location{i.at + it.from, i.at + it.at, in}
}

// descend implements the descendant segment (..). It applies steps to every descendant of v.
func (s *Selection) descend(steps []pathStep, v Value, at location) {
	if !v.isContainer() || !s.query.budget.Enter() {
		return
	}
	defer s.query.budget.Leave()
	in, found := s.enter(at), len(s.found)
	for it := v.Elements(); !s.query.stopped() && it.Next(); {
		at := s.locate(&in, &it)
		s.walk(steps, it.Value, at)
		s.descend(steps, it.Value, at)
	}
	s.leave(in, found)
}

// indexed applies an index list or a slice to the array v, and the remaining steps to the selected elements.
func (s *Selection) indexed(step *pathStep, rest []pathStep, v Value, in visit) {
	n := 0
	if step.indexes[0] < 0 || step.kind == indexRange && step.indexes[1] < 0 || len(step.indexes) > 1 {
		n = v.Len()
		s.query.budget.Step(v.LenSteps())
	}
	if step.kind == indexRange {
		from, to := fromEnd(step.indexes[0], n), fromEnd(step.indexes[1], n)
		it := v.Elements()
		it.Skip(from)
		for i := from; i < to && !s.query.stopped() && it.Next(); i++ {
			if (i-from)%step.indexes[2] == 0 {
				s.walk(rest, it.Value, s.locate(&in, &it))
			}
		}
		s.chargeLookup(&it)
		return
	}
	for _, index := range step.indexes {
		it := v.Elements()
		it.Skip(fromEnd(index, n))
		if !s.chargeLookup(&it) {
			return
		}
		if it.Next() {
			s.walk(rest, it.Value, s.locate(&in, &it))
		}
	}
}

// fromEnd resolves a negative index relative to the end of n elements. An index before the first element becomes 0.
func fromEnd(i, n int) int {
	if i < 0 {
		return max(i+n, 0)
	}
	return i
}
