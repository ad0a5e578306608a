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

// newVectorOp returns a vectorOp without hits. distanceName is the field name under which the reply reports distances.
func (s *searcher) newVectorOp(distanceName string) *vectorOp {
	return &vectorOp{
		hitsBySegment: make([]docDistances, len(s.Views)),
		distanceMatch: match{kind: matchDistance, weight: 1, distanceName: distanceName},
	}
}

// vectorsFor returns the vector index of a field. If the query vector is invalid, it sets s.err and returns nil.
func (s *searcher) vectorsFor(field int, vector []byte) *index.VectorField {
	vf := s.Index.VectorField(field)
	if len(vector) != vf.VectorBytes {
		s.err = fmt.Errorf("SEARCH_QUERY_BAD Error parsing vector similarity query: query vector blob size (%d) "+
			"does not match index's expected size (%d).", len(vector), vf.VectorBytes)
		return nil
	}
	if !s.Index.Schema().Fields[field].Vector.IsFinite(vector) {
		s.err = query.ErrNotFinite
		return nil
	}
	return vf
}

// docDistances holds the distances between the query vector and some documents of a segment.
type docDistances struct {
	docs   []uint16 // ascending
	values []float64
}

// computeDistances computes, by brute force, the distances between the query vector and the candidates, which are
// documents of segment segIdx. It may omit documents that are farther away than bounds.Radius or are not among the
// bounds.K nearest.
func (s *searcher) computeDistances(
	segIdx, field int, vector []byte, candidates segment.Bitset, bounds hnsw.Bounds,
) (d docDistances) {
	c := &s.Views[segIdx].Columns[field]
	n := min(candidates.Count(), len(c.Docs))
	if n == 0 || !s.spend(n, distanceCost(s.Index.VectorField(field))) {
		return d
	}
	if !c.OnePerDoc && !s.spend(len(c.Docs), costEntry) {
		return d
	}
	docs, nodes := vectorsOf(c, candidates, n)
	// If a document has several vectors, the K nearest vectors may belong to fewer than K documents. So do not limit
	// the number of vectors in that case.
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

// vectorsOf returns the HNSW nodes that hold the candidates' vectors in column c, in document order. docs[i] is the
// document that owns nodes[i]. n is the expected number of results, for preallocation.
func vectorsOf(c *segment.Column, candidates segment.Bitset, n int) (docs []uint16, nodes []hnsw.Node) {
	docs, nodes = make([]uint16, 0, n), make([]hnsw.Node, 0, n)
	if !c.OnePerDoc {
		for i, doc := range c.Docs {
			if candidates.Has(doc) {
				docs, nodes = append(docs, doc), append(nodes, hnsw.Node(c.Nodes[i]))
			}
		}
		return docs, nodes
	}
	docs = candidates.AppendTo(docs)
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
	d.docs, d.values = append(d.docs, doc), append(d.values, farthestIfNaN(value))
}

// farthestIfNaN replaces NaN, which the distance of two huge vectors can be, so that it takes no neighbor's place.
func farthestIfNaN(distance float64) float64 {
	if math.IsNaN(distance) {
		return math.Inf(1)
	}
	return distance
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

// rerank recomputes the distances of a FLOAT64 field in double precision, because the HNSW graph returns float32
// distances. It does nothing and returns false for other element types.
func (s *searcher) rerank(segIdx, field int, vector []byte, d *docDistances) (refined bool) {
	vf, c := s.Index.VectorField(field), &s.Views[segIdx].Columns[field]
	if vf.Options().Type != hnsw.FP64 {
		return false
	}
	for i, doc := range d.docs {
		from, to := c.Entries(doc)
		for k := from; k < to; k++ {
			value := farthestIfNaN(vf.Distance64(hnsw.Node(c.Nodes[k]), vector))
			if k == from || value < d.values[i] {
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
	for segIdx := range s.Views {
		if len(s.Views[segIdx].Columns[n.Field].Docs) > 0 {
			live[segIdx] = s.liveDocs(segIdx)
		}
	}
	hits, usedGraph := searchRadius(vf, n, s.spend)
	// If a document was updated after the snapshot but kept its vector, its graph node now belongs to the new version,
	// which the snapshot does not contain. recordHits drops such a hit, although the old version matches. So if any hit
	// was dropped, fall back to a brute-force scan, which finds the old version.
	usedGraph = usedGraph && s.recordHits(vf, hits, live, op) == len(hits)
	for segIdx, d := range op.hitsBySegment {
		if !usedGraph {
			bounds := hnsw.Bounds{K: math.MaxInt, Radius: float32(n.Radius)}
			d = s.computeDistances(segIdx, n.Field, n.Vector, live[segIdx], bounds)
		}
		d.keepWithin(float64(float32(n.Radius))) // the distances are float32, so round the radius too
		if s.rerank(segIdx, n.Field, n.Vector, &d) {
			d.keepWithin(n.Radius)
		}
		op.hitsBySegment[segIdx] = d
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
		// As in RediSearch, INKEYS restricts the candidates only if the query has a filter. Otherwise it is applied to
		// the results of the KNN search.
		if s.options.Keys != nil {
			filters = append(filters, s.planKeys())
		}
	}
	candidates, matching := s.knnCandidates(n.Field, filters)
	// Cap ef (the HNSW efSearch parameter), so that the cost estimates cannot overflow.
	ef := min(max(cmp.Or(n.EFRuntime, vf.EFRuntime), n.K), math.MaxInt32)
	if vf.Options().Flat || preferBruteForce(matching, vf.Len(), ef) ||
		!s.searchGraph(n, ef, op, candidates, matching) {
		op.exhaustive = true
		bounds := hnsw.Bounds{K: n.K, Radius: float32(math.Inf(1))}
		for segIdx := range s.Views {
			s.applyKeyFilter(segIdx, candidates[segIdx])
			op.hitsBySegment[segIdx] = s.computeDistances(segIdx, n.Field, n.Vector, candidates[segIdx], bounds)
		}
	}
	op.estimated = float64(keepNearest(op.hitsBySegment, n.K, op.child != nil))
	for segIdx := range op.hitsBySegment {
		s.rerank(segIdx, n.Field, n.Vector, &op.hitsBySegment[segIdx])
	}
	return op
}

// knnCandidates returns one bitset per segment with the live documents that match all filters. The bitset is nil for a
// segment without vectors. n estimates how many of the documents have a vector in the field.
func (s *searcher) knnCandidates(field int, filters []operator) (candidates []segment.Bitset, n int) {
	candidates = make([]segment.Bitset, len(s.Views))
	scratch := s.scratchBitset()
	for segIdx := range s.Views {
		view, vectors := &s.Views[segIdx], len(s.Views[segIdx].Columns[field].Docs)
		if vectors == 0 {
			continue
		}
		candidates[segIdx] = s.liveDocs(segIdx)
		for _, filter := range filters {
			clear(scratch)
			filter.findDocs(segIdx, scratch.Prefix(view.MaxDoc))
			candidates[segIdx].And(scratch)
		}
		if f := s.options.Filter; f != nil && f.Selective {
			s.applyKeyFilter(segIdx, candidates[segIdx])
		}
		n += (candidates[segIdx].Count()*min(vectors, view.MaxDoc) + view.MaxDoc - 1) / view.MaxDoc
		s.options.pause()
	}
	return candidates, n
}

// preferBruteForce reports whether scanning the vectors that pass the filter is faster than an HNSW search. matching is
// the number of those vectors, and total is the number of all vectors. The scan computes one distance per matching
// vector. An HNSW search computes about distancesPerEF*ef distances without a filter, and total/matching times as many
// with one, because it also visits vectors that the filter rejects.
func preferBruteForce(matching, total, ef int) bool {
	return float64(matching)*float64(matching) <= distancesPerEF*float64(ef)*float64(total)
}

// searchGraph runs an HNSW search and stores the distances in op. It returns false if the search found too few
// documents, in which case the caller must fall back to brute force.
func (s *searcher) searchGraph(n *query.KNN, ef int, op *vectorOp, candidates []segment.Bitset, matching int) bool {
	vf := s.Index.VectorField(n.Field)
	if !s.spend(ef*distancesPerEF*(1+vf.Len()/max(1, matching))/2, distanceCost(vf)) {
		return true
	}
	var accept func(hnsw.Node) bool
	if op.child != nil || s.options.Filter != nil {
		accept = s.nodeFilter(vf, candidates)
	}
	s.recordHits(vf, vf.Search(nil, n.Vector, n.K, ef, accept), candidates, op)
	kept := 0
	for _, d := range op.hitsBySegment {
		kept += len(d.docs)
	}
	return kept >= min(n.K, matching)
}

// recordHits stores in op the distances of the graph hits whose documents are among the candidates. It returns the
// number of hits stored.
func (s *searcher) recordHits(
	vf *index.VectorField, hits []hnsw.Hit, candidates []segment.Bitset, op *vectorOp,
) (recorded int) {
	for i, id := range s.Index.DocIDs(vf, hits) {
		if segIdx, doc := s.locate(id); segIdx >= 0 && candidates[segIdx] != nil && candidates[segIdx].Has(doc) {
			op.hitsBySegment[segIdx].add(doc, float64(hits[i].Distance))
			recorded++
		}
	}
	for segIdx := range op.hitsBySegment {
		sort.Sort(&op.hitsBySegment[segIdx])
		op.hitsBySegment[segIdx].dedupe()
	}
	return recorded
}

// nodeFilter returns a predicate that reports whether a graph node may belong to one of the candidates. A candidate
// that was updated after the snapshot may have passed its node on to the new version of the document. The predicate
// therefore also accepts the nodes of all documents written after the snapshot. recordHits drops such nodes later.
func (s *searcher) nodeFilter(vf *index.VectorField, candidates []segment.Bitset) func(hnsw.Node) bool {
	owners := s.Index.NodeOwners(vf)
	last := s.lastDocID()
	return func(n hnsw.Node) bool {
		id := owners.Get(n)
		if segIdx, doc := s.locate(id); segIdx >= 0 {
			return candidates[segIdx] != nil && candidates[segIdx].Has(doc) &&
				(s.options.Filter == nil || s.allows(segIdx, doc))
		}
		return id == 0 || float64(id) > last
	}
}

// keepNearest keeps the k documents with the smallest distances and returns how many were kept. On a tie it keeps the
// documents with the lowest IDs. If preferLast is set, it keeps those with the highest IDs, as RediSearch does for
// filtered queries.
func keepNearest(hitsBySegment []docDistances, k int, preferLast bool) (kept int) {
	var distances []float64
	for _, d := range hitsBySegment {
		distances = append(distances, d.values...)
	}
	if len(distances) <= k {
		return len(distances)
	}
	limit := nthSmallest(distances, k)
	// Several documents may be tied at the k-th smallest distance, limit. The next loop computes how many of the tied
	// documents to keep (ties) and how many to drop (skip). If preferLast is set, the first tied documents are dropped;
	// otherwise the last ones are.
	ties, skip := k, -k
	for _, d := range hitsBySegment {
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
	for segIdx, d := range hitsBySegment {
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
		hitsBySegment[segIdx] = docDistances{d.docs[:n], d.values[:n]}
	}
	return k
}

// nthSmallest returns the n-th smallest of the numbers, counting from 1. It avoids a full sort by discarding the
// numbers above the n-th smallest seen so far. It overwrites the slice.
func nthSmallest(numbers []float64, n int) float64 {
	kept, limit := numbers[:0], math.Inf(1)
	for _, x := range numbers {
		if cmp.Less(limit, x) || (x == limit && len(kept) >= n) {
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

// minRangeEF is the minimum efSearch of a range query. It is high because range queries have no EF_RUNTIME parameter
// with which a client could improve the recall.
const minRangeEF = 100

// searchRadius finds the vectors within the radius of query n. It repeats a k-nearest-neighbor HNSW search with growing
// k, until at least half of the results are farther away than radius*(1+epsilon). If a brute-force scan would be
// faster, it returns no hits and sets usedGraph to false, and the caller must do that scan.
//
// searchRadius calls chargeFn with the cost of each search, and returns no hits if chargeFn returns false.
func searchRadius(
	vf *index.VectorField, n *query.VectorRange, chargeFn func(int, time.Duration) bool,
) (hits []hnsw.Hit, usedGraph bool) {
	maxDistance := n.Radius * (1 + cmp.Or(n.Epsilon, vf.Epsilon))
	for k := max(vf.EFRuntime, minRangeEF); !vf.Options().Flat && !vf.UsesBruteForce(2*k); k *= 4 {
		if !chargeFn(k*distancesPerEF, distanceCost(vf)) {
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
