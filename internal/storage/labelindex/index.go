// Package labelindex is an inverted index over the labels of time series.
//
// The index has one posting list for each pair of a label name and a value. A query takes its candidates from the
// posting lists of its most selective matcher, and tests each candidate against the other matchers. The lists are
// therefore never intersected and need not be sorted. Each series records its position in each of its lists, so adding
// or removing a series takes constant time per label.
//
// The index lives on the Go heap and keeps its own copy of the labels. It is not safe for concurrent use.
package labelindex

import (
	"iter"
	"maps"
	"slices"

	"vermilion/internal/base/budget"
)

// label is a name and a value that describe a series.
type label struct{ name, value string }

// Index finds series by their labels. The zero value is an empty index.
type Index struct {
	series   map[string]*series // by key
	postings map[label]*postingList
	bytes    int // excluding the slots of the maps

	// Go's maps do not shrink, so their memory depends on the highest number of entries that they have held.
	peakSeries, peakLists int
}

// series is an indexed series.
type series struct {
	key         string
	memberships []membership // one for each label, in the order of the labels
}

// membership is the position of a series in a posting list.
type membership struct {
	list     *postingList
	position int
}

// postingList holds the series that have a label, in no particular order.
type postingList struct {
	label    label
	postings []posting
}

// posting is the inverse of a membership.
type posting struct {
	series *series
	label  int // index into series.memberships
}

// Estimated sizes in bytes, excluding strings and including the average unused capacity of maps and slices.
const (
	seriesBytes     = 56
	seriesSlotBytes = 40
	listBytes       = 80
	listSlotBytes   = 64
	postingBytes    = 40
)

// Bytes returns the estimated memory usage of the index.
func (ix *Index) Bytes() int {
	return ix.bytes + ix.peakSeries*seriesSlotBytes + ix.peakLists*listSlotBytes
}

// Put adds a series with the given label names and values, or replaces its labels. A series without labels is not
// indexed.
func (ix *Index) Put(key []byte, labels iter.Seq2[[]byte, []byte]) {
	ix.Remove(key)
	s := &series{key: string(key)}
	for name, value := range labels {
		list := ix.listFor(label{string(name), string(value)})
		list.postings = append(list.postings, posting{s, len(s.memberships)})
		s.memberships = append(s.memberships, membership{list, len(list.postings) - 1})
	}
	if len(s.memberships) != 0 {
		ix.series[s.key] = s
		ix.bytes += s.size()
		ix.peakSeries = max(ix.peakSeries, len(ix.series))
		ix.peakLists = max(ix.peakLists, len(ix.postings))
	}
}

// listFor returns the posting list of a label, and creates it if necessary.
func (ix *Index) listFor(l label) *postingList {
	if list := ix.postings[l]; list != nil {
		return list
	}
	if ix.postings == nil {
		ix.series, ix.postings = map[string]*series{}, map[label]*postingList{}
	}
	list := &postingList{label: l}
	ix.postings[l] = list
	ix.bytes += list.size()
	return list
}

// Remove removes a series if it is in the index.
func (ix *Index) Remove(key []byte) {
	s := ix.series[string(key)]
	if s == nil {
		return
	}
	for i := range s.memberships {
		list := s.memberships[i].list
		list.remove(s.memberships[i].position)
		if len(list.postings) == 0 {
			delete(ix.postings, list.label)
			ix.bytes -= list.size()
		}
	}
	delete(ix.series, s.key)
	ix.bytes -= s.size()
	if len(ix.series) == 0 {
		*ix = Index{}
		return
	}
	shrink(&ix.series, &ix.peakSeries)
	shrink(&ix.postings, &ix.peakLists)
}

// shrink replaces a map with a smaller copy if it has less than a quarter of its peak number of entries.
func shrink[K comparable, V any](m *map[K]V, peak *int) {
	if len(*m) < *peak/4 {
		*m = maps.Collect(maps.All(*m))
		*peak = len(*m)
	}
}

// remove replaces the posting at position with the last one.
func (l *postingList) remove(position int) {
	last := len(l.postings) - 1
	moved := l.postings[last]
	moved.series.memberships[moved.label].position = position
	l.postings[position] = moved
	l.postings[last] = posting{}
	l.postings = l.postings[:last]
	if len(l.postings) < cap(l.postings)/4 {
		l.postings = slices.Clone(l.postings)
	}
}

func (l *postingList) size() int { return listBytes + len(l.label.name) + len(l.label.value) }

func (s *series) size() int { return seriesBytes + len(s.key) + len(s.memberships)*postingBytes }

// Matches reports whether the series with the given key is in the index and satisfies the filter.
func (ix *Index) Matches(key []byte, f Filter) bool {
	s := ix.series[string(key)]
	return s != nil && f.matches(s)
}

// Search calls visit with the key of each series that satisfies the filter, in no particular order. An empty filter
// matches all series. A series that has several of the values of one matcher is visited once for each. Search charges
// its work to b, and stops when b is exceeded.
func (ix *Index) Search(f Filter, b *budget.Budget, visit func(key string)) {
	if len(ix.series) == 0 {
		return
	}
	candidatesMatch := len(f) == 0 || (len(f) == 1 && f[0].isSelective()) // this saves reading their labels
	for s := range ix.candidates(f, b) {
		if !b.Step(budget.Product(len(f)+1, len(s.memberships))) {
			return
		}
		if candidatesMatch || f.matches(s) {
			visit(s.key)
		}
	}
}

// candidates returns a superset of the series that satisfy the filter.
func (ix *Index) candidates(f Filter, b *budget.Budget) iter.Seq[*series] {
	return func(yield func(*series) bool) {
		lists, ok := ix.shortestLists(f, b)
		if !ok {
			for _, s := range ix.series {
				if !yield(s) {
					return
				}
			}
		}
		for _, list := range lists {
			for _, p := range list.postings {
				if !yield(p.series) {
					return
				}
			}
		}
	}
}

// shortestLists returns the posting lists of the selective matcher with the fewest postings. ok is false if the filter
// has no selective matcher.
func (ix *Index) shortestLists(f Filter, b *budget.Budget) (best []*postingList, ok bool) {
	fewest := 0
	for _, m := range f {
		if !m.isSelective() {
			continue
		}
		if !b.Step(1 + len(m.values)) {
			return nil, true
		}
		var lists []*postingList
		total := 0
		for _, value := range m.values {
			if list := ix.postings[label{m.name, value}]; list != nil {
				lists = append(lists, list)
				total += len(list.postings)
			}
		}
		if !ok || total < fewest {
			best = lists
			fewest = total
			ok = true
		}
	}
	return best, ok
}
