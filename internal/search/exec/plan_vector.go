package exec

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"sort"
	"time"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/segment"
	"vermilion/internal/vector/hnsw"
)

// newVectorOp returns an empty vectorOp whose distances are returned under the given name.
func (s *searcher) newVectorOp(distanceName string) *vectorOp {
	return &vectorOp{
		views:         make([]docDistances, len(s.Views)),
		distanceMatch: match{kind: matchDistance, weight: 1, distanceName: distanceName},
	}
}

// vectorsFor returns the vector index of a field. If the query vector has the wrong size, it sets s.err and returns
// nil.
func (s *searcher) vectorsFor(field int, vector []byte) *index.VectorField {
	vf := s.Index.VectorField(field)
	if len(vector) != vf.VectorBytes {
		s.err = fmt.Errorf("SEARCH_QUERY_BAD Error parsing vector similarity query: query vector blob size (%d) "+
			"does not match index's expected size (%d).", len(vector), vf.VectorBytes)
		return nil
	}
	return vf
}

// docDistances holds the distances between the query vector and some documents of a segment.
type docDistances struct {
	docs   []uint16 // ascending
	values []float64
}

// computeDistances computes, by brute force, the distances of the documents in found, a set for segment v. Documents
// outside bounds may be omitted.
func (s *searcher) computeDistances(
	v, field int, vector []byte, found segment.Bitset, bounds hnsw.Bounds,
) (d docDistances) {
	c := &s.Views[v].Columns[field]
	n := min(found.Count(), len(c.Docs))
	if n == 0 || !s.spend(n, distanceCost(s.Index.VectorField(field))) {
		return d
	}
	if !c.OnePerDoc && !s.spend(len(c.Docs), costEntry) {
		return d
	}
	docs, nodes := vectorsOf(c, found, n)
	// a document has several vectors, so K vectors may yield fewer than K documents
	if !c.OnePerDoc && hasDuplicates(docs) {
		bounds.K = math.MaxInt
	}
	hits, i := s.Index.VectorField(field).Distances(nil, vector, nodes, bounds), 0
	d.docs, d.values = docs[:0], make([]float64, 0, len(hits))
	for _, h := range hits {
		i += slices.Index(nodes[i:], h.Node)
		d.add(docs[i], float64(h.Distance))
		i++
	}
	d.dedupe()
	s.options.pause()
	return d
}

// vectorsOf returns the vectors that the documents in found have in column c, and the document of each vector, in
// document order. n is a capacity hint.
func vectorsOf(c *segment.Column, found segment.Bitset, n int) (docs []uint16, nodes []hnsw.Node) {
	docs, nodes = make([]uint16, 0, n), make([]hnsw.Node, 0, n)
	if !c.OnePerDoc {
		for i, doc := range c.Docs {
			if found.Has(doc) {
				docs, nodes = append(docs, doc), append(nodes, hnsw.Node(c.Nodes[i]))
			}
		}
		return docs, nodes
	}
	docs = found.AppendTo(docs)
	for _, doc := range docs {
		if int(doc) < len(c.Nodes) {
			nodes = append(nodes, hnsw.Node(c.Nodes[doc]))
		}
	}
	return docs[:len(nodes)], nodes
}

// dedupe keeps only the smallest distance of each document.
func (d *docDistances) dedupe() {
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

// Len, Less and Swap implement sort.Interface, ordering by document number.
func (d *docDistances) Len() int { return len(d.docs) }

func (d *docDistances) Less(i, j int) bool { return d.docs[i] < d.docs[j] }

func (d *docDistances) Swap(i, j int) {
	d.docs[i], d.docs[j] = d.docs[j], d.docs[i]
	d.values[i], d.values[j] = d.values[j], d.values[i]
}

func (d *docDistances) add(doc uint16, value float64) {
	d.docs, d.values = append(d.docs, doc), append(d.values, value)
}

// keepWithin removes the documents whose distance exceeds radius.
func (d *docDistances) keepWithin(radius float64) {
	n := 0
	for i, value := range d.values {
		if value <= radius {
			d.docs[n], d.values[n] = d.docs[i], value
			n++
		}
	}
	d.docs, d.values = d.docs[:n], d.values[:n]
}

// rerank recomputes the distances of a FLOAT64 field in double precision, because the graph returns float32 distances.
// It reports whether the field is of that type.
func (s *searcher) rerank(v, field int, vector []byte, d *docDistances) (refined bool) {
	vf, c := s.Index.VectorField(field), &s.Views[v].Columns[field]
	if vf.Options().Type != hnsw.FP64 {
		return false
	}
	for i, doc := range d.docs {
		from, to := c.Entries(doc)
		for k := from; k < to; k++ {
			if value := vf.Distance64(hnsw.Node(c.Nodes[k]), vector); k == from || value < d.values[i] {
				d.values[i] = value
			}
		}
	}
	return true
}

// planVectorRange plans a VECTOR_RANGE query, which matches the documents with a vector within a radius.
func (s *searcher) planVectorRange(n *query.VectorRange) operator {
	vf := s.vectorsFor(n.Field, n.Vector)
	if vf == nil {
		return nil
	}
	op := s.newVectorOp(n.DistanceField)
	live := make([]segment.Bitset, len(s.Views))
	for v := range s.Views {
		if len(s.Views[v].Columns[n.Field].Docs) > 0 {
			live[v] = s.liveDocs(v)
		}
	}
	hits, usedGraph := searchRadius(vf, n, s.spend)
	// A document that was updated after the snapshot may have kept its vector. The graph hit then belongs to a version
	// that the snapshot does not contain, and only a brute-force scan finds the snapshot's version.
	usedGraph = usedGraph && s.recordHits(vf, hits, live, op) == len(hits)
	for v, d := range op.views {
		if !usedGraph {
			bounds := hnsw.Bounds{K: math.MaxInt, Radius: float32(n.Radius)}
			d = s.computeDistances(v, n.Field, n.Vector, live[v], bounds)
		}
		d.keepWithin(float64(float32(n.Radius))) // round the radius like the distances
		if s.rerank(v, n.Field, n.Vector, &d) {
			d.keepWithin(n.Radius)
		}
		op.views[v] = d
		op.estimated += float64(len(d.docs))
	}
	if op.estimated == 0 {
		return nil
	}
	return op
}

// planKNN plans a k-nearest-neighbor query, optionally restricted to the documents that match a filter. It chooses
// between an HNSW search and a brute-force scan.
func (s *searcher) planKNN(n *query.KNN) operator {
	vf := s.vectorsFor(n.Field, n.Vector)
	if vf == nil || n.K == 0 {
		return nil
	}
	op := s.newVectorOp(n.DistanceField)
	var filters []operator
	if _, all := n.Child.(*query.All); n.Child != nil && !all {
		op.child = s.plan(n.Child)
		if op.child == nil {
			return nil
		}
		op.scratch, filters = s.scratchBitset(), []operator{op.child}
		if s.options.Keys != nil { // without a filter, RediSearch applies INKEYS after the KNN search
			filters = append(filters, s.planKeys())
		}
	}
	found, matching := s.knnCandidates(n.Field, filters)
	// cap ef, so that the cost estimates cannot overflow
	ef := min(max(cmp.Or(n.EFRuntime, vf.EFRuntime), n.K), math.MaxInt32)
	if vf.Options().Flat || preferBruteForce(matching, vf.Len(), ef) || !s.searchGraph(n, ef, op, found, matching) {
		op.exhaustive = true
		bounds := hnsw.Bounds{K: n.K, Radius: float32(math.Inf(1))}
		for v := range s.Views {
			s.applyKeyFilter(v, found[v])
			op.views[v] = s.computeDistances(v, n.Field, n.Vector, found[v], bounds)
		}
	}
	op.estimated = float64(keepNearest(op.views, n.K, op.child != nil))
	for v := range op.views {
		s.rerank(v, n.Field, n.Vector, &op.views[v])
	}
	return op
}

// knnCandidates returns, by segment, the live documents that match all filters, and an estimate of how many of them
// have a vector in the field. The set of a segment without vectors is nil.
func (s *searcher) knnCandidates(field int, filters []operator) (found []segment.Bitset, n int) {
	found = make([]segment.Bitset, len(s.Views))
	scratch := s.scratchBitset()
	for v := range s.Views {
		view, vectors := &s.Views[v], len(s.Views[v].Columns[field].Docs)
		if vectors == 0 {
			continue
		}
		found[v] = s.liveDocs(v)
		for _, filter := range filters {
			clear(scratch)
			filter.findDocs(v, scratch.Prefix(view.MaxDoc))
			found[v].And(scratch)
		}
		if f := s.options.Filter; f != nil && f.Selective {
			s.applyKeyFilter(v, found[v])
		}
		n += (found[v].Count()*min(vectors, view.MaxDoc) + view.MaxDoc - 1) / view.MaxDoc
		s.options.pause()
	}
	return found, n
}

// preferBruteForce reports whether scanning all matching vectors is faster than an HNSW search. A search computes about
// distancesPerEF*ef distances, multiplied by total/matching to make up for the vectors that the filter rejects.
func preferBruteForce(matching, total, ef int) bool {
	return float64(matching)*float64(matching) <= distancesPerEF*float64(ef)*float64(total)
}

// searchGraph runs an HNSW search and stores the distances in op. It returns false if the search found too few
// documents, in which case the caller must fall back to brute force.
func (s *searcher) searchGraph(n *query.KNN, ef int, op *vectorOp, found []segment.Bitset, matching int) bool {
	vf := s.Index.VectorField(n.Field)
	if !s.spend(ef*distancesPerEF*(1+vf.Len()/max(1, matching))/2, distanceCost(vf)) {
		return true
	}
	var accept func(hnsw.Node) bool
	if op.child != nil || s.options.Filter != nil {
		accept = s.nodeFilter(vf, found)
	}
	s.recordHits(vf, vf.Search(nil, n.Vector, n.K, ef, accept), found, op)
	kept := 0
	for _, d := range op.views {
		kept += len(d.docs)
	}
	return kept >= min(n.K, matching)
}

// recordHits stores in op the distances of the graph hits whose documents are in found, and returns the number of these
// hits.
func (s *searcher) recordHits(
	vf *index.VectorField, hits []hnsw.Hit, found []segment.Bitset, op *vectorOp,
) (recorded int) {
	for i, id := range s.Index.DocIDs(vf, hits) {
		if v, doc := s.locate(id); v >= 0 && found[v] != nil && found[v].Has(doc) {
			op.views[v].add(doc, float64(hits[i].Distance))
			recorded++
		}
	}
	for v := range op.views {
		sort.Sort(&op.views[v])
		op.views[v].dedupe()
	}
	return recorded
}

// nodeFilter returns a predicate that reports whether a graph node may belong to a document in found. It accepts the
// nodes of documents written after the snapshot, because the snapshot's version may have had the same vector.
// recordHits drops such nodes later.
func (s *searcher) nodeFilter(vf *index.VectorField, found []segment.Bitset) func(hnsw.Node) bool {
	owners := s.Index.NodeOwners(vf)
	last := s.lastDocID()
	return func(n hnsw.Node) bool {
		id := owners.Get(n)
		if v, doc := s.locate(id); v >= 0 {
			return found[v] != nil && found[v].Has(doc) && (s.options.Filter == nil || s.allows(v, doc))
		}
		return id == 0 || float64(id) > last
	}
}

// keepNearest keeps the k documents with the smallest distances and returns how many were kept. Ties go to the earliest
// documents, or to the latest if preferLast is set, as RediSearch does for filtered queries.
func keepNearest(views []docDistances, k int, preferLast bool) (kept int) {
	var all []float64
	for _, d := range views {
		all = append(all, d.values...)
	}
	if len(all) <= k {
		return len(all)
	}
	limit := nthSmallest(all, k)
	ties, skip := k, -k // how many documents at the limit to keep, and how many to skip first
	for _, d := range views {
		for _, value := range d.values {
			if cmp.Less(value, limit) {
				ties--
			}
			if !cmp.Less(limit, value) {
				skip++
			}
		}
	}
	if !preferLast {
		skip = 0
	}
	for v, d := range views {
		n := 0
		for i, value := range d.values {
			keep := value < limit
			if value == limit {
				keep = skip <= 0 && ties > 0
				skip--
				if keep {
					ties--
				}
			}
			if keep {
				d.docs[n], d.values[n] = d.docs[i], value
				n++
			}
		}
		views[v] = docDistances{d.docs[:n], d.values[:n]}
	}
	return k
}

// nthSmallest returns the n-th smallest number, counting from 1. It avoids a full sort by discarding the numbers above
// the n-th smallest seen so far. It overwrites all.
func nthSmallest(all []float64, n int) float64 {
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

// hasDuplicates reports whether a sorted list contains a document more than once.
func hasDuplicates(docs []uint16) bool {
	for i := 1; i < len(docs); i++ {
		if docs[i] == docs[i-1] {
			return true
		}
	}
	return false
}

// minRangeEF is the minimum efSearch of a range query. It is high because range queries have no EF_RUNTIME parameter.
const minRangeEF = 100

// searchRadius finds the vectors within a radius by HNSW searches with growing k, until at least half of the results
// lie beyond the radius times 1+epsilon. usedGraph is false if a brute-force scan is faster. It charges each search
// through spend, and returns no hits if spend returns false.
func searchRadius(
	vf *index.VectorField, n *query.VectorRange, spend func(int, time.Duration) bool,
) (hits []hnsw.Hit, usedGraph bool) {
	maxDistance := n.Radius * (1 + cmp.Or(n.Epsilon, vf.Epsilon))
	for k := max(vf.EFRuntime, minRangeEF); !vf.Options().Flat && !vf.UsesBruteForce(2*k); k *= 4 {
		if !spend(k*distancesPerEF, distanceCost(vf)) {
			return nil, true
		}
		hits = vf.Search(hits[:0], n.Vector, k, k, nil)
		near := sort.Search(len(hits), func(i int) bool { return float64(hits[i].Distance) > maxDistance })
		if near <= k/2 {
			return hits[:near], true
		}
	}
	return nil, false
}
