package search

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"

	"vermilion/internal/search/query"
	"vermilion/internal/vector/hnsw"
)

// vectorsFor returns the vectors of a field if one of a query has the right size.
func (s *search) vectorsFor(field int, vector []byte) *vectors {
	in := s.ix.vectors[field]
	if len(vector) != in.size {
		s.err = fmt.Errorf("SEARCH_QUERY_BAD Error parsing vector similarity query: query vector blob size (%d) "+
			"does not match index's "+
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

// measure returns the distances of some documents of a view. Those that are not wanted may be left out.
func (s *search) measure(v, field int, vector []byte, found set, wanted hnsw.Bounds) (d distances) {
	c := &s.views[v].columns[field]
	n := min(found.len(), len(c.docs))
	if n == 0 || !s.spend(n, s.ix.vectors[field].price()) || !c.single && !s.spend(len(c.docs), perEntry) {
		return d
	}
	docs, nodes := c.vectorsOf(found, n)
	if !c.single && !ascend(docs, mostDocuments) { // the nearest K vectors may belong to fewer documents
		wanted.K = math.MaxInt
	}
	hits, i := s.ix.vectors[field].Distances(nil, vector, nodes, wanted), 0
	d.docs, d.values = docs[:0], make([]float64, 0, len(hits))
	for _, h := range hits {
		i += slices.Index(nodes[i:], h.Node)
		d.add(docs[i], float64(h.Distance))
		i++
	}
	d.unite()
	s.options.pause()
	return d
}

// vectorsOf returns the vectors of some documents, in order, each with its document. There are about n.
func (c *column) vectorsOf(found set, n int) (docs []uint16, nodes []hnsw.Node) {
	docs, nodes = make([]uint16, 0, n), make([]hnsw.Node, 0, n)
	if !c.single {
		for i, doc := range c.docs {
			if found.has(doc) {
				docs, nodes = append(docs, doc), append(nodes, hnsw.Node(c.nodes[i]))
			}
		}
		return docs, nodes
	}
	docs = found.appendTo(docs)
	for _, doc := range docs {
		if int(doc) < len(c.nodes) {
			nodes = append(nodes, hnsw.Node(c.nodes[doc]))
		}
	}
	return docs[:len(nodes)], nodes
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
	if in.Options().Type != hnsw.FP64 {
		return false
	}
	for i, doc := range d.docs {
		from, to := c.entries(doc)
		for k := from; k < to; k++ {
			if value := in.Distance64(hnsw.Node(c.nodes[k]), vector); k == from || value < d.values[i] {
				d.values[i] = value
			}
		}
	}
	return true
}

// within finds documents with a vector that is no farther away than a radius.
func (s *search) within(n *query.VectorRange) part {
	in := s.vectorsFor(n.Field, n.Vector)
	if in == nil {
		return nil
	}
	m := &measured{views: make([]distances, len(s.views)), far: record{kind: ofDistance, weight: 1, as: n.DistanceField}}
	living := make([]set, len(s.views))
	for v := range s.views {
		if len(s.views[v].columns[n.Field].docs) > 0 {
			living[v] = s.living(v)
		}
	}
	hits, walked := in.around(n, s.spend)
	// A document that was written since the search began may have kept its vector. Its hit then belongs to a version
	// that the search does not see, and only a look at all vectors finds the version that it sees.
	walked = walked && s.admit(in, hits, living, m) == len(hits)
	for v, d := range m.views {
		if !walked {
			d = s.measure(v, n.Field, n.Vector, living[v], hnsw.Bounds{K: math.MaxInt, Radius: float32(n.Radius)})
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
func (s *search) nearest(n *query.KNN) part {
	in := s.vectorsFor(n.Field, n.Vector)
	if in == nil || n.K == 0 {
		return nil
	}
	m := &measured{views: make([]distances, len(s.views)), far: record{kind: ofDistance, weight: 1, as: n.DistanceField}}
	var filters []part
	if _, all := n.Child.(*query.All); n.Child != nil && !all {
		m.part = s.part(n.Child)
		if m.part == nil {
			return nil
		}
		m.scratch, filters = s.scratch(), []part{m.part}
		if s.options.Keys != nil { // without a filter RediSearch looks at the keys afterwards
			filters = append(filters, s.named())
		}
	}
	found, matching := s.candidates(n.Field, filters)
	effort := min(max(cmp.Or(n.EFRuntime, in.effort), n.K), math.MaxInt32) // the costs that follow must not overflow
	if in.Options().Flat || lookAtEach(matching, in.Len(), effort) || !s.walk(n, effort, m, found, matching) {
		m.exhaustive = true
		wanted := hnsw.Bounds{K: n.K, Radius: float32(math.Inf(1))}
		for v := range s.views {
			s.filter(v, found[v])
			m.views[v] = s.measure(v, n.Field, n.Vector, found[v], wanted)
		}
	}
	m.number = float64(keepNearest(m.views, n.K, m.part != nil))
	for v := range m.views {
		s.refine(v, n.Field, n.Vector, &m.views[v])
	}
	return m
}

// candidates returns the living documents that match some parts, and about how many of them have a vector in a field.
// Views without any vector have none.
func (s *search) candidates(field int, filters []part) (found []set, n int) {
	found = make([]set, len(s.views))
	scratch := s.scratch()
	for v := range s.views {
		of, vectors := &s.views[v], len(s.views[v].columns[field].docs)
		if vectors == 0 {
			continue
		}
		found[v] = s.living(v)
		for _, p := range filters {
			clear(scratch)
			p.find(v, scratch.first(of.n))
			found[v].and(scratch)
		}
		if f := s.options.Filter; f != nil && f.Selective {
			s.filter(v, found[v])
		}
		n += (found[v].len()*min(vectors, of.n) + of.n - 1) / of.n
		s.options.pause()
	}
	return found, n
}

// lookAtEach says whether it is quicker to measure all documents that match than to walk over the links of the graph. A
// walk takes as long as so many measurements, and must be the longer the fewer documents match.
func lookAtEach(matching, all, effort int) bool {
	return float64(matching)*float64(matching) <= 25*float64(effort)*float64(all)
}

// walk finds the nearest by the links of the graph. It says no if there are fewer than there should be.
func (s *search) walk(n *query.KNN, effort int, m *measured, found []set, matching int) bool {
	in := s.ix.vectors[n.Field]
	if !s.spend(effort*perEffort*(1+in.Len()/max(1, matching))/2, in.price()) {
		return true
	}
	var accept func(hnsw.Node) bool
	if m.part != nil || s.options.Filter != nil {
		accept = s.belongs(in, found)
	}
	s.admit(in, in.Search(nil, n.Vector, n.K, effort, accept), found, m)
	kept := 0
	for _, d := range m.views {
		kept += len(d.docs)
	}
	return kept >= min(n.K, matching)
}

// admit notes the distances of those hits of a graph that belong to documents which were found, and says how many do.
func (s *search) admit(in *vectors, hits []hnsw.Hit, found []set, m *measured) (admitted int) {
	ids := make([]uint64, len(hits))
	s.ix.mu.Lock()
	for i, h := range hits {
		ids[i] = in.owners.of(h.Node)
	}
	s.ix.mu.Unlock()
	for i, id := range ids {
		if v, doc := s.locate(id); v >= 0 && found[v] != nil && found[v].has(doc) {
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

// belongs returns what says whether a vector may belong to one of the documents that were found. That of a document
// which was written since the search began may: the version before it may have had the vector, too. See admit.
func (s *search) belongs(in *vectors, found []set) func(hnsw.Node) bool {
	s.ix.mu.Lock()
	owners := in.owners
	s.ix.mu.Unlock()
	last := s.lastDocument()
	return func(n hnsw.Node) bool {
		id := owners.of(n)
		if v, doc := s.locate(id); v >= 0 {
			return found[v] != nil && found[v].has(doc) && (s.options.Filter == nil || s.admits(v, doc))
		}
		return id == 0 || float64(id) > last
	}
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
	limit := nthLeast(all, k)
	same, skip := k, -k // of those at the limit: how many stay, and after how many others
	for _, d := range views {
		for _, value := range d.values {
			if cmp.Less(value, limit) {
				same--
			}
			if !cmp.Less(limit, value) {
				skip++
			}
		}
	}
	if !last {
		skip = 0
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

// nthLeast returns the number that would be the nth if all were sorted, which they are not: it goes on only with those
// that are less than the nth of all so far. The numbers are lost.
func nthLeast(all []float64, n int) float64 {
	kept, limit := all[:0], math.Inf(1)
	for _, x := range all {
		if cmp.Less(limit, x) || x == limit && len(kept) >= n {
			continue
		}
		kept = append(kept, x)
		if len(kept) >= 2*n+8 {
			slices.Sort(kept)
			kept, limit = kept[:n], kept[n-1]
		}
	}
	slices.Sort(kept)
	return kept[n-1]
}
