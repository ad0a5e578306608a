package search

import (
	"math"
	"slices"
)

// record is what is known of a document that a part of a query has found: what scorers see. Records form a tree like
// that of the query, without the parts that have not found the document.
type record struct {
	kind     kind
	weight   float64
	freq     uint32
	term     *term     // of a word
	distance float64   // of a vector
	as       string    // the name of the distance
	parts    []*record // of a union, an intersection or a hybrid
}

// kind says what a record stands for.
type kind uint8

const (
	ofTerm         kind = 1 << iota // a word or a tag
	ofUnion                         // some of several parts
	ofIntersection                  // all of several parts
	ofHybrid                        // a distance, and what the filter has found
	ofNothing                       // the document is there, because it lacks something, or because all are
	ofNumber
	ofDistance
)

const ofParts = ofUnion | ofIntersection | ofHybrid

// sum makes r the record of several parts.
func (r *record) sum(k kind, weight float64, parts ...*record) {
	r.kind, r.weight, r.freq, r.parts = k, weight, 0, r.parts[:0]
	for _, p := range parts {
		r.add(p)
	}
}

func (r *record) add(part *record) {
	r.parts = append(r.parts, part)
	r.freq += part.freq
}

// distances appends those that have a name.
func (r *record) distances(dst []Distance) []Distance {
	if r.kind == ofDistance && r.as != "" {
		dst = append(dst, Distance{r.as, r.distance})
	}
	for _, p := range r.parts {
		dst = p.distances(dst)
	}
	return dst
}

// words appends the words of texts by which the document was found.
func (r *record) words(dst []MatchedTerm) []MatchedTerm {
	if r.kind == ofTerm && len(r.term.places) > 0 {
		dst = append(dst, MatchedTerm{r.term.text, r.term.idf})
	}
	for _, p := range r.parts {
		dst = p.words(dst)
	}
	return dst
}

// hasPlaces says whether the record takes part where the distance of words counts.
func (r *record) hasPlaces() bool {
	if r.kind == ofTerm {
		return len(r.term.places) > 0
	}
	if r.kind&(ofUnion|ofIntersection) == 0 {
		return false
	}
	kinds := kind(0)
	for _, p := range r.parts {
		kinds |= p.kind
	}
	return kinds != ofNothing && kinds != ofNumber|ofDistance
}

// appendPlaces appends where the words of the record stand in the document, in order.
func (r *record) appendPlaces(dst []uint32) []uint32 {
	from := len(dst)
	dst = r.appendUnsortedPlaces(dst)
	if r.kind != ofTerm {
		slices.Sort(dst[from:])
	}
	return dst
}

func (r *record) appendUnsortedPlaces(dst []uint32) []uint32 {
	if r.kind == ofTerm {
		return r.term.appendPlaces(dst)
	}
	for _, p := range r.parts {
		dst = p.appendUnsortedPlaces(dst)
	}
	return dst
}

// countPlaces returns how many places appendPlaces would append, and the most that one word has.
func (r *record) countPlaces() (all, most int) {
	if r.kind == ofTerm && len(r.term.places) > 0 {
		n := int(r.term.mark().places)
		return n, n
	}
	for _, p := range r.parts {
		n, m := p.countPlaces()
		all, most = all+n, max(most, m)
	}
	return all, most
}

// slop is by how much scorers divide when the words of a query lie apart. It looks at the parts two by two, as
// RediSearch does.
func (r *record) slop() int {
	if r.kind&ofParts == 0 || len(r.parts) <= 1 {
		return 1
	}
	sum := 0
	var a, b []uint32
	placed := slices.DeleteFunc(slices.Clone(r.parts), func(p *record) bool { return !p.hasPlaces() })
	for ; len(placed) >= 2; placed = placed[1:] {
		a, b = placed[0].appendPlaces(a[:0]), placed[1].appendPlaces(b[:0])
		d := nearest(a, b)
		sum += d * d
	}
	if sum == 0 {
		return len(r.parts) - 1
	}
	return int(math.Sqrt(float64(sum)))
}

// nearest is the smallest distance between a number of a and one of b. It is 0 if the index has no places. Beside a
// word, a part without places, such as several tags, stands at -1, as in RediSearch.
func nearest(a, b []uint32) int {
	switch {
	case len(a) == 0 && len(b) == 0:
		return 0
	case len(a) == 0:
		return int(b[0]) + 1
	case len(b) == 0:
		return int(a[0]) + 1
	}
	least := math.MaxInt32
	for len(a) > 0 && len(b) > 0 && least > 1 {
		if d := int(b[0]) - int(a[0]); d > 0 {
			least, a = min(least, d), a[1:]
		} else {
			least, b = min(least, -d), b[1:]
		}
	}
	return least
}

// wordsAreNear says whether the words of the parts of a record stand so near to each other that at most slop others lie
// between them. It says no if the search stops.
func (s *search) wordsAreNear(r *record, slop int, inOrder bool) bool {
	if !s.mayReadPlaces(r) {
		return false
	}
	all, places := s.places[:0], s.placesOf[:0]
	for _, p := range r.parts {
		if p.hasPlaces() {
			from := len(all)
			all = p.appendPlaces(all)
			places = append(places, all[from:])
		}
	}
	s.placesOf = places
	switch {
	case len(r.parts) <= 1 || len(places) == 0:
		return true
	case inOrder:
		return s.nearInOrder(places, slop)
	}
	return s.nearInAnyOrder(places, slop)
}

// fewParts is up to how many parts it takes about as long to compare their places as to read them.
const fewParts = 16

func (s *search) nearInOrder(places [][]uint32, slop int) bool {
	for _, first := range places[0] {
		if len(places) > fewParts && !s.work(len(places), perEntry) {
			return false
		}
		span, last := 0, first
		for i := 1; i < len(places); i++ {
			for len(places[i]) > 0 && places[i][0] < last {
				places[i] = places[i][1:]
			}
			if len(places[i]) == 0 {
				return false
			}
			span += int(places[i][0]) - int(last) - 1
			last = places[i][0]
		}
		if span <= slop {
			return true
		}
	}
	return false
}

func (s *search) nearInAnyOrder(places [][]uint32, slop int) bool {
	for {
		if len(places) > fewParts && !s.work(len(places), perEntry) {
			return false
		}
		least, most := 0, uint32(0)
		for i, p := range places {
			if len(p) == 0 {
				return false
			}
			if p[0] < places[least][0] {
				least = i
			}
			most = max(most, p[0])
		}
		first := places[least][0]
		if first != most && int(most)-int(first)-(len(places)-1) <= slop {
			return true
		}
		places[least] = places[least][1:]
	}
}
