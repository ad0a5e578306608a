package search

import (
	"math"
	"slices"
)

// match is what is known of a document that a part of a query has found: what scorers see. Records form a tree like
// that of the query, without the parts that have not found the document.
type match struct {
	kind         matchKind
	weight       float64
	freq         uint32
	term         *termOp  // of a word
	distance     float64  // of a vector
	distanceName string   // the name of the distance
	children     []*match // of a union, an intersection or a hybrid
}

// matchKind says what a record stands for.
type matchKind uint8

const (
	matchTerm         matchKind = 1 << iota // a word or a tag
	matchUnion                              // some of several parts
	matchIntersection                       // all of several parts
	matchHybrid                             // a distance, and what the filter has found
	matchVirtual                            // the document is there, because it lacks something, or because all are
	matchNumeric
	matchDistance
)

const matchAggregate = matchUnion | matchIntersection | matchHybrid

// reset makes r the record of several parts.
func (m *match) reset(k matchKind, weight float64, parts ...*match) {
	m.kind, m.weight, m.freq, m.children = k, weight, 0, m.children[:0]
	for _, child := range parts {
		m.add(child)
	}
}

func (m *match) add(child *match) {
	m.children = append(m.children, child)
	m.freq += child.freq
}

// appendDistances appends those that have a name.
func (m *match) appendDistances(dst []Distance) []Distance {
	if m.kind == matchDistance && m.distanceName != "" {
		dst = append(dst, Distance{m.distanceName, m.distance})
	}
	for _, child := range m.children {
		dst = child.appendDistances(dst)
	}
	return dst
}

// appendTerms appends the words of texts by which the document was found.
func (m *match) appendTerms(dst []MatchedTerm) []MatchedTerm {
	if m.kind == matchTerm && len(m.term.positions) > 0 {
		dst = append(dst, MatchedTerm{m.term.text, m.term.idf})
	}
	for _, child := range m.children {
		dst = child.appendTerms(dst)
	}
	return dst
}

// hasPositions says whether the record takes part where the distance of words counts.
func (m *match) hasPositions() bool {
	if m.kind == matchTerm {
		return len(m.term.positions) > 0
	}
	if m.kind&(matchUnion|matchIntersection) == 0 {
		return false
	}
	kinds := matchKind(0)
	for _, child := range m.children {
		kinds |= child.kind
	}
	return kinds != matchVirtual && kinds != matchNumeric|matchDistance
}

// appendPositions appends where the words of the record stand in the document, in order.
func (m *match) appendPositions(dst []uint32) []uint32 {
	from := len(dst)
	dst = m.appendUnsortedPositions(dst)
	if m.kind != matchTerm {
		slices.Sort(dst[from:])
	}
	return dst
}

func (m *match) appendUnsortedPositions(dst []uint32) []uint32 {
	if m.kind == matchTerm {
		return m.term.AppendPositions(dst)
	}
	for _, child := range m.children {
		dst = child.appendUnsortedPositions(dst)
	}
	return dst
}

// countPositions returns how many places AppendPositions would append, and the most that one word has.
func (m *match) countPositions() (all, perTerm int) {
	if m.kind == matchTerm && len(m.term.positions) > 0 {
		n := int(m.term.Info().NumPositions)
		return n, n
	}
	for _, child := range m.children {
		n, childMax := child.countPositions()
		all, perTerm = all+n, max(perTerm, childMax)
	}
	return all, perTerm
}

// slop is by how much scorers divide when the words of a query lie apart. It looks at the parts two by two, as
// RediSearch does.
func (m *match) slop() int {
	if m.kind&matchAggregate == 0 || len(m.children) <= 1 {
		return 1
	}
	sum := 0
	var a, b []uint32
	positioned := slices.DeleteFunc(slices.Clone(m.children), func(child *match) bool { return !child.hasPositions() })
	for ; len(positioned) >= 2; positioned = positioned[1:] {
		a, b = positioned[0].appendPositions(a[:0]), positioned[1].appendPositions(b[:0])
		d := minDistance(a, b)
		sum += d * d
	}
	if sum == 0 {
		return len(m.children) - 1
	}
	return int(math.Sqrt(float64(sum)))
}

// minDistance is the smallest distance between a number of a and one of b. It is 0 if the index has no places. Beside a
// word, a part without places, such as several tags, stands at -1, as in RediSearch.
func minDistance(a, b []uint32) int {
	switch {
	case len(a) == 0 && len(b) == 0:
		return 0
	case len(a) == 0:
		return int(b[0]) + 1
	case len(b) == 0:
		return int(a[0]) + 1
	}
	smallest := math.MaxInt32
	for len(a) > 0 && len(b) > 0 && smallest > 1 {
		if d := int(b[0]) - int(a[0]); d > 0 {
			smallest, a = min(smallest, d), a[1:]
		} else {
			smallest, b = min(smallest, -d), b[1:]
		}
	}
	return smallest
}

// withinSlop says whether the words of the parts of a record stand so near to each other that at most slop others lie
// between them. It says no if the search stops.
func (s *searcher) withinSlop(m *match, slop int, inOrder bool) bool {
	if !s.reservePositions(m) {
		return false
	}
	all, lists := s.positions[:0], s.positionLists[:0]
	for _, child := range m.children {
		if child.hasPositions() {
			from := len(all)
			all = child.appendPositions(all)
			lists = append(lists, all[from:])
		}
	}
	s.positionLists = lists
	switch {
	case len(m.children) <= 1 || len(lists) == 0:
		return true
	case inOrder:
		return s.withinSlopOrdered(lists, slop)
	}
	return s.withinSlopUnordered(lists, slop)
}

// fewChildren is up to how many parts it takes about as long to compare their places as to read them.
const fewChildren = 16

func (s *searcher) withinSlopOrdered(lists [][]uint32, slop int) bool {
	for _, first := range lists[0] {
		if len(lists) > fewChildren && !s.spendOrStop(len(lists), costEntry) {
			return false
		}
		span, last := 0, first
		for i := 1; i < len(lists); i++ {
			for len(lists[i]) > 0 && lists[i][0] < last {
				lists[i] = lists[i][1:]
			}
			if len(lists[i]) == 0 {
				return false
			}
			span += int(lists[i][0]) - int(last) - 1
			last = lists[i][0]
		}
		if span <= slop {
			return true
		}
	}
	return false
}

func (s *searcher) withinSlopUnordered(lists [][]uint32, slop int) bool {
	for {
		if len(lists) > fewChildren && !s.spendOrStop(len(lists), costEntry) {
			return false
		}
		lowest, last := 0, uint32(0)
		for i, list := range lists {
			if len(list) == 0 {
				return false
			}
			if list[0] < lists[lowest][0] {
				lowest = i
			}
			last = max(last, list[0])
		}
		first := lists[lowest][0]
		if first != last && int(last)-int(first)-(len(lists)-1) <= slop {
			return true
		}
		lists[lowest] = lists[lowest][1:]
	}
}
