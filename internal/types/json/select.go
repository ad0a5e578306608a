package json

import "vermilion/internal/base/budget"

// Selection is the parts of a document that a path means, in the order in which the path finds them.
type Selection struct {
	doc   Value
	query query
	found []Match
	// around are the containers in which parts were found. The last one of a part leads to all others.
	around []container
}

// query is what a path looks through, or a path in one of its filters.
type query struct {
	doc Value
	*evaluation
}

// Err returns the error of the budget if the search was given up. The matches are incomplete then.
func (s *Selection) Err() error { return s.query.budget.Err() }

// Match is a part of a document.
type Match struct {
	Value
	place
}

// place is where a value lies in its document.
type place struct {
	from, at int // its first byte: with the key, if it is a member of an object, and without
	in       int // the container in Selection.around, counted from 1; 0: it is the document
}

type container struct {
	at  int  // its first byte
	in  int  // as in place
	run bool // it is a run, and in is the container that has it
}

// Select finds the parts of a document that a path means, within a budget that does not depend on the configuration.
func (p *Path) Select(doc Value) *Selection {
	b := budget.Fixed()
	b.AllowInput(doc.Size())
	return p.SelectWithin(doc, &b)
}

// SelectWithin is Select with the budget of a command. The memory of the matches stays charged until Release.
func (p *Path) SelectWithin(doc Value, b *budget.Budget) *Selection {
	both := &struct { // one allocation
		Selection
		evaluation
	}{evaluation: evaluation{budget: b}}
	s := &both.Selection
	s.doc, s.query = doc, query{doc, &both.evaluation}
	if p.calculation == nil {
		s.walk(p.steps, doc, place{})
	} else {
		s.calculate(p.calculation)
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

// calculate makes the result of a calculation the matches.
func (s *Selection) calculate(t *term) {
	r := t.result(s.doc, s.query)
	if len(r.values) > 1 && !r.list {
		if !s.query.chargeUnpack(r) {
			return
		}
		r.values = []Value{r.one()}
	}
	for _, v := range r.values {
		s.record(Match{Value: v})
	}
}

// Release gives the memory of the matches back to the budget, for a command that goes on to other documents.
func (s *Selection) Release() {
	s.query.budget.Free(s.query.scratch)
	s.query.scratch = 0
}

// Matches are the parts that were found.
func (s *Selection) Matches() []Match { return s.found }

// record adds a match.
func (s *Selection) record(m Match) {
	if s.query.budget.Step(matchSteps) && s.query.alloc(matchBytes) {
		s.found = append(s.found, m)
	}
}

// walk follows the rest of a path from v, which lies at a place.
func (s *Selection) walk(steps []pathStep, v Value, at place) {
	if len(steps) == 0 {
		s.record(Match{v, at})
		return
	}
	if b := s.query.budget; b.Step(1) && b.Enter() {
		s.follow(steps, v, at)
		b.Leave()
	}
}

// follow is walk for a path that has steps left.
func (s *Selection) follow(steps []pathStep, v Value, at place) {
	step, rest := &steps[0], steps[1:]
	if step.part == everywhere {
		s.walk(rest, v, at)
		s.below(rest, v, at)
		return
	}
	if !v.isContainer() {
		return
	}
	in, found := s.enter(at), len(s.found)
	switch step.part {
	case wildcard:
		for it := v.Elements(); !s.query.stopped() && it.Next(); {
			s.walk(rest, it.Value, s.place(&in, &it))
		}
	case filter:
		for it := v.Elements(); !s.query.stopped() && it.Next(); {
			if s.query.passes(step.condition, it.Value) {
				s.walk(rest, it.Value, s.place(&in, &it))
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
				s.walk(rest, it.Value, s.place(&in, &it))
			}
		}
	default:
		if v.Kind() == Array {
			s.indexed(step, rest, v, in)
		}
	}
	s.leave(in, found)
}

// chargeLookup charges the elements that an iterator has passed over, and reports whether the budget still holds.
func (s *Selection) chargeLookup(it *Elements) bool {
	return s.query.budget.Step(1 + it.passed/skipsPerStep)
}

// inside is a container that the walk has entered, and its run in which the walk is.
type inside struct{ at, in, run, inRun int }

func (s *Selection) enter(at place) inside {
	s.around = append(s.around, container{at: at.at, in: at.in})
	return inside{at: at.at, in: len(s.around)}
}

// leave ends the visit of a container, before which so many parts were found. If there are no more, it is forgotten.
func (s *Selection) leave(in inside, found int) {
	if len(s.found) == found {
		s.around = s.around[:in.in-1]
	} else {
		s.query.alloc(parentBytes)
	}
}

// place is that of an element.
func (s *Selection) place(i *inside, it *Elements) place {
	in := i.in
	if it.run != 0 {
		if it.run != i.run {
			s.around = append(s.around, container{i.at + it.run, i.in, true})
			i.run, i.inRun = it.run, len(s.around)
		}
		in = i.inRun
	}
	return place{i.at + it.from, i.at + it.at, in}
}

// below follows a path from all that v consists of.
func (s *Selection) below(steps []pathStep, v Value, at place) {
	if !v.isContainer() || !s.query.budget.Enter() {
		return
	}
	defer s.query.budget.Leave()
	in, found := s.enter(at), len(s.found)
	for it := v.Elements(); !s.query.stopped() && it.Next(); {
		at := s.place(&in, &it)
		s.walk(steps, it.Value, at)
		s.below(steps, it.Value, at)
	}
	s.leave(in, found)
}

// indexed follows a path from elements of the array v that are named by numbers.
func (s *Selection) indexed(step *pathStep, rest []pathStep, v Value, in inside) {
	n := 0
	if step.indexes[0] < 0 || step.part == indexRange && step.indexes[1] < 0 || len(step.indexes) > 1 {
		n = v.Len()
		s.query.budget.Step(v.LenSteps())
	}
	if step.part == indexRange {
		from, to := fromEnd(step.indexes[0], n), fromEnd(step.indexes[1], n)
		it := v.Elements()
		it.Skip(from)
		for i := from; i < to && !s.query.stopped() && it.Next(); i++ {
			if (i-from)%step.indexes[2] == 0 {
				s.walk(rest, it.Value, s.place(&in, &it))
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
			s.walk(rest, it.Value, s.place(&in, &it))
		}
	}
}

// fromEnd is an index that is counted from the end of n elements if it is negative. One before the first is the first.
func fromEnd(i, n int) int {
	if i < 0 {
		return max(i+n, 0)
	}
	return i
}
