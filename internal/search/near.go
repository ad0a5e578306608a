package search

import (
	"fmt"
	"slices"
	"sort"

	"vermilion/internal/search/query"
	"vermilion/internal/storage/graph"
)

// vectorsFor returns the vectors of a field if one of a query has the right size.
func (s *search) vectorsFor(field int, vector []byte) *vectors {
	in := s.ix.vectors[field]
	if len(vector) != in.size {
		s.err = fmt.Errorf("Error parsing vector similarity query: query vector blob size (%d) does not match index's "+
			"expected size (%d).", len(vector), in.size)
		return nil
	}
	return in
}

// distances are those of some documents of a segment.
type distances struct {
	docs   []uint16 // ascending
	values []float64
}

// measure returns the distances of some documents of a view.
func (s *search) measure(v, field int, vector []byte, found set) (d distances) {
	c := &s.views[v].columns[field]
	var nodes []graph.Node
	for i, doc := range c.docs {
		if found.has(doc) {
			d.docs, nodes = append(d.docs, doc), append(nodes, graph.Node(c.nodes[i]))
		}
	}
	values := s.ix.vectors[field].Distances(nil, vector, nodes)
	d.docs, d.values = d.docs[:len(values)], make([]float64, len(values))
	for i, value := range values {
		d.values[i] = float64(value)
	}
	d.unite()
	s.options.pause()
	return d
}

// unite leaves the nearest of several vectors of a document.
func (d *distances) unite() {
	n := 0
	for i, doc := range d.docs {
		if n > 0 && d.docs[n-1] == doc {
			d.values[n-1] = min(d.values[n-1], d.values[i])
			continue
		}
		d.docs[n], d.values[n] = doc, d.values[i]
		n++
	}
	d.docs, d.values = d.docs[:n], d.values[:n]
}

// Len, Less and Swap implement sort.Interface: by document.
func (d *distances) Len() int           { return len(d.docs) }
func (d *distances) Less(i, j int) bool { return d.docs[i] < d.docs[j] }
func (d *distances) Swap(i, j int) {
	d.docs[i], d.docs[j] = d.docs[j], d.docs[i]
	d.values[i], d.values[j] = d.values[j], d.values[i]
}

func (d *distances) add(doc uint16, value float64) {
	d.docs, d.values = append(d.docs, doc), append(d.values, value)
}

// keep leaves the documents that are no farther away than a radius.
func (d *distances) keep(radius float64) {
	n := 0
	for i, value := range d.values {
		if value <= radius {
			d.docs[n], d.values[n] = d.docs[i], value
			n++
		}
	}
	d.docs, d.values = d.docs[:n], d.values[:n]
}

// refine gives distances all digits that they have, where the graph has left some out: see graph.Precise.
func (s *search) refine(v, field int, vector []byte, d *distances) (refined bool) {
	in, c := s.ix.vectors[field], &s.views[v].columns[field]
	if in.Options().Code != graph.FP64 {
		return false
	}
	for i, doc := range d.docs {
		from, to := c.entries(doc)
		for k := from; k < to; k++ {
			if value := in.Precise(graph.Node(c.nodes[k]), vector); k == from || value < d.values[i] {
				d.values[i] = value
			}
		}
	}
	return true
}

// within finds documents with a vector that is no farther away than a radius.
func (s *search) within(n *query.Within) part {
	in := s.vectorsFor(n.Field, n.Vector)
	if in == nil {
		return nil
	}
	m := &measured{views: make([]distances, len(s.views)), far: record{kind: ofDistance, weight: 1, as: n.As}}
	living := make([]set, len(s.views))
	for v := range s.views {
		living[v] = s.views[v].living()
	}
	hits, walked := in.around(n)
	// A document that was written since the search began may have kept its vector. Its hit then belongs to a version
	// that the search does not see, and only a look at all vectors finds the version that it sees.
	walked = walked && s.admit(in, hits, living, m) == len(hits)
	for v, d := range m.views {
		if !walked {
			d = s.measure(v, n.Field, n.Vector, living[v])
		}
		d.keep(float64(float32(n.Radius))) // it is rounded as the distances are
		if s.refine(v, n.Field, n.Vector, &d) {
			d.keep(n.Radius)
		}
		m.views[v] = d
		m.number += float64(len(d.docs))
	}
	if m.number == 0 {
		return nil
	}
	return m
}

// nearest finds the documents nearest to a vector, of those that match a part.
func (s *search) nearest(n *query.Nearest) part {
	in := s.vectorsFor(n.Field, n.Vector)
	if in == nil || n.K == 0 {
		return nil
	}
	m := &measured{views: make([]distances, len(s.views)), far: record{kind: ofDistance, weight: 1, as: n.As}}
	if _, all := n.Part.(*query.All); n.Part != nil && !all {
		if m.part = s.part(n.Part); m.part == nil {
			return nil
		}
	}
	var named *matching
	if m.part != nil && s.options.Keys != nil { // without a filter RediSearch looks at the keys afterwards
		named = s.named()
	}
	found, matching := make([]set, len(s.views)), 0
	for v := range s.views {
		found[v] = s.views[v].living()
		if m.part != nil {
			of := newSet(s.views[v].n)
			m.part.find(v, of)
			found[v].and(of)
		}
		if named != nil {
			found[v].and(named.views[v])
		}
		matching += found[v].len()
	}
	s.options.pause()
	effort := max(n.Effort, n.K)
	if n.Effort == 0 {
		effort = max(in.effort, n.K)
	}
	if in.Options().Flat || lookAtEach(matching, in.Len(), effort) || !s.walk(n, effort, m, found, matching) {
		for v := range s.views {
			m.views[v] = s.measure(v, n.Field, n.Vector, found[v])
		}
	}
	m.number = float64(keepNearest(m.views, n.K, m.part != nil))
	for v := range m.views {
		s.refine(v, n.Field, n.Vector, &m.views[v])
	}
	return m
}

// lookAtEach says whether it is quicker to measure all documents that match than to walk over the links of the graph. A
// walk takes as long as so many measurements, and must be the longer the fewer documents match.
func lookAtEach(matching, all, effort int) bool {
	return matching*matching <= 25*effort*all
}

// walk finds the nearest by the links of the graph. It says no if there are fewer than there should be.
func (s *search) walk(n *query.Nearest, effort int, m *measured, found []set, matching int) bool {
	in := s.ix.vectors[n.Field]
	var accept func(graph.Node) bool
	if m.part != nil {
		accept = s.nodes(n.Field, found)
		s.options.pause()
	}
	s.admit(in, in.Search(nil, n.Vector, n.K, effort, accept), found, m)
	kept := 0
	for _, d := range m.views {
		kept += len(d.docs)
	}
	return kept >= min(n.K, matching)
}

// admit notes the distances of those hits of a graph that belong to documents which were found, and says how many do.
func (s *search) admit(in *vectors, hits []graph.Hit, found []set, m *measured) (admitted int) {
	ids := make([]uint64, len(hits))
	s.ix.mu.Lock()
	for i, h := range hits {
		ids[i] = in.owners.of(h.Node)
	}
	s.ix.mu.Unlock()
	for i, id := range ids {
		if v, doc := s.locate(id); v >= 0 && found[v].has(doc) {
			m.views[v].add(doc, float64(hits[i].Distance))
			admitted++
		}
	}
	for v := range m.views {
		sort.Sort(&m.views[v])
		m.views[v].unite()
	}
	return admitted
}

// nodes returns what says whether a vector belongs to one of the documents that were found.
func (s *search) nodes(field int, found []set) func(graph.Node) bool {
	most := uint32(0)
	for v := range s.views {
		for _, n := range s.views[v].columns[field].nodes {
			most = max(most, n)
		}
	}
	nodes := newSet(int(most) + 1)
	for v, docs := range found {
		c := &s.views[v].columns[field]
		for i, n := range c.nodes { // without a branch, which would often be guessed wrongly
			doc := c.docs[i]
			nodes[n/64] |= docs[doc/64] >> (doc % 64) & 1 << (n % 64)
		}
	}
	return func(n graph.Node) bool { return uint32(n) <= most && nodes[n/64]&(1<<(n%64)) != 0 }
}

// keepNearest leaves the k documents with the smallest distances. Of several with the same one those stay that came
// first, or last, as in RediSearch if there is a filter.
func keepNearest(views []distances, k int, last bool) (kept int) {
	var all []float64
	for _, d := range views {
		all = append(all, d.values...)
	}
	if len(all) <= k {
		return len(all)
	}
	slices.Sort(all)
	limit := all[k-1]
	from, _ := slices.BinarySearch(all, limit)
	same, skip := k-from, 0 // of those at the limit: how many stay, and after how many others
	if last {
		for end := k; end < len(all) && all[end] == limit; end++ {
			skip++
		}
	}
	for v, d := range views {
		n := 0
		for i, value := range d.values {
			stays := value < limit
			if value == limit {
				stays = skip <= 0 && same > 0
				skip--
				if stays {
					same--
				}
			}
			if stays {
				d.docs[n], d.values[n] = d.docs[i], value
				n++
			}
		}
		views[v] = distances{d.docs[:n], d.values[:n]}
	}
	return k
}
