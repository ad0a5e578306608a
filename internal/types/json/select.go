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
	keyOff, valueOff int // byte offsets of the member's key and of the value; equal if there is no key
	parent           int // 1-based index of the parent in Selection.ancestors; 0 for the root
}

// container locates an array, object or chunk that encloses a match.
type container struct {
	offset int  // byte offset
	parent int  // 1-based index of the parent in Selection.ancestors; 0 for the root
	chunk  bool // this entry describes a chunk of a large container; its parent is that container
}

// Select evaluates the path on doc, within a fixed budget that does not depend on the configuration.
func (p *Path) Select(doc Value) *Selection {
	b := budget.Fixed()
	b.AllowInput(doc.Size())
	return p.SelectWithin(doc, &b)
}

// SelectWithin is like Select, but charges the budget b. The memory of the matches stays charged until Release.
func (p *Path) SelectWithin(doc Value, b *budget.Budget) *Selection {
	both := &struct { // allocate the Selection and the evaluation together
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

// Release refunds the memory of the matches to the budget. Commands that process several documents call it after each
// document.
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

// walk applies the remaining steps of a path to v, the value at location loc.
func (s *Selection) walk(steps []pathStep, v Value, loc location) {
	if len(steps) == 0 {
		s.record(Match{v, loc})
		return
	}
	if b := s.query.budget; b.Step(1) && b.Enter() {
		s.follow(steps, v, loc)
		b.Leave()
	}
}

// follow implements walk for a non-empty list of steps.
func (s *Selection) follow(steps []pathStep, v Value, loc location) {
	step, rest := &steps[0], steps[1:]
	if step.kind == descendants {
		s.walk(rest, v, loc)
		s.descend(rest, v, loc)
		return
	}
	if !v.isContainer() {
		return
	}
	cur, prevMatches := s.enter(loc), len(s.found)
	switch step.kind {
	case wildcard:
		it := v.Elements()
		for !s.query.stopped() && it.Next() {
			s.walk(rest, it.Value, s.locate(&cur, &it))
		}
	case filter:
		it := v.Elements()
		for !s.query.stopped() && it.Next() {
			if s.query.passes(step.condition, it.Value) {
				s.walk(rest, it.Value, s.locate(&cur, &it))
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
				s.walk(rest, it.Value, s.locate(&cur, &it))
			}
		}
	default:
		if v.Kind() == Array {
			s.indexed(step, rest, v, cur)
		}
	}
	s.leave(cur, prevMatches)
}

// chargeLookup charges the budget for the elements that an iterator has visited. It returns false if the budget is
// exceeded.
func (s *Selection) chargeLookup(it *Elements) bool {
	return s.query.budget.Step(1 + it.visited/skipsPerStep)
}

// A visit identifies the container that is being traversed and its current chunk. For each, it holds the byte offset
// and the 1-based index in Selection.ancestors.
type visit struct{ offset, index, chunk, chunkIndex int }

func (s *Selection) enter(loc location) visit {
	s.ancestors = append(s.ancestors, container{offset: loc.valueOff, parent: loc.parent})
	return visit{offset: loc.valueOff, index: len(s.ancestors)}
}

// leave ends the visit of a container. prevMatches is the number of matches before the visit. If the visit added no
// matches, the container is removed from s.ancestors.
func (s *Selection) leave(cur visit, prevMatches int) {
	if len(s.found) == prevMatches {
		s.ancestors = s.ancestors[:cur.index-1]
	} else {
		s.query.alloc(ancestorBytes)
	}
}

// locate returns the location of the iterator's current element.
func (s *Selection) locate(i *visit, it *Elements) location {
	parent := i.index
	if it.chunk != 0 {
		if it.chunk != i.chunk {
			s.ancestors = append(s.ancestors, container{i.offset + it.chunk, i.index, true})
			i.chunk, i.chunkIndex = it.chunk, len(s.ancestors)
		}
		parent = i.chunkIndex
	}
	return location{i.offset + it.keyOff, i.offset + it.valueOff, parent}
}

// descend implements the descendant segment (..). It applies steps to every descendant of v.
func (s *Selection) descend(steps []pathStep, v Value, loc location) {
	if !v.isContainer() || !s.query.budget.Enter() {
		return
	}
	defer s.query.budget.Leave()
	cur, prevMatches := s.enter(loc), len(s.found)
	it := v.Elements()
	for !s.query.stopped() && it.Next() {
		loc := s.locate(&cur, &it)
		s.walk(steps, it.Value, loc)
		s.descend(steps, it.Value, loc)
	}
	s.leave(cur, prevMatches)
}

// indexed selects elements of the array v by an index list or a slice, and applies the remaining steps to them.
func (s *Selection) indexed(step *pathStep, rest []pathStep, v Value, cur visit) {
	n := 0
	if step.indexes[0] < 0 || (step.kind == indexRange && step.indexes[1] < 0) || len(step.indexes) > 1 {
		n = v.Len()
		s.query.budget.Step(v.LenSteps())
	}
	if step.kind == indexRange {
		from, to := fromEnd(step.indexes[0], n), fromEnd(step.indexes[1], n)
		it := v.Elements()
		it.Skip(from)
		for i := from; i < to && !s.query.stopped() && it.Next(); i++ {
			if (i-from)%step.indexes[2] == 0 {
				s.walk(rest, it.Value, s.locate(&cur, &it))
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
			s.walk(rest, it.Value, s.locate(&cur, &it))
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
