package probabilistic

import (
	"errors"
	"math"
	"slices"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/object"
)

// TDigestType is the data type of t-digests. Its RDB encoding is compatible with RedisBloom:
//
//	compression  min  max  capacity  merged  unmerged  compressions  merged weight  unmerged weight  means  weights
//
// The format has no place for unmerged centroids, because RedisBloom compresses a digest to save it. A replica that
// loaded such a copy would differ from its master. Snapshots therefore list all centroids in sorted order as if they
// were merged, which is a valid digest for Redis. The weights are stored as floats, of which RedisBloom keeps only the
// integer part. The fraction tells whether a centroid is unmerged, and its position among the unmerged ones.
var TDigestType = object.Type{Save: saveTDigest, SaveCanonical: saveCompressedTDigest, Load: loadTDigest}

const (
	// positionUnit is the fraction of a saved weight that stands for one position. Every capacity is below 1<<20.
	positionUnit = 1.0 / (1 << 20)
	// maxUnmergedWeight is the highest weight that leaves enough bits in a float64 for a position.
	maxUnmergedWeight = 1 << 32
)

func saveTDigest(value []byte, to object.Writer) {
	d := TDigest(value)
	state, centroids := d.header().digestState, slices.Clone(d.centroids())
	unmerged := centroids[state.merged:]
	for i := range unmerged {
		unmerged[i].weight += float64(float64(i+1) * positionUnit)
	}
	slices.SortStableFunc(centroids, compareMeans)
	state.merged, state.unmerged = int64(len(centroids)), 0
	state.mergedWeight, state.unmergedWeight = state.weight(), 0
	state.save(centroids, to)
}

// saveCompressedTDigest writes exactly what RedisBloom would, except that it keeps a single observation.
func saveCompressedTDigest(value []byte, to object.Writer) {
	state, centroids := TDigest(value).compressed()
	state.save(centroids[:state.merged], to)
}

func (s *digestState) save(merged []centroid, to object.Writer) {
	to.Float(float64(s.compression))
	to.Float(s.min)
	to.Float(s.max)
	to.Uint(uint64(digestCapacity(s.compression)))
	to.Uint(uint64(s.merged))
	to.Uint(uint64(s.unmerged))
	to.Uint(uint64(s.compressions))
	to.Float(s.mergedWeight)
	to.Float(s.unmergedWeight)
	for _, c := range merged {
		to.Float(c.mean)
	}
	for _, c := range merged {
		to.Float(c.weight)
	}
}

var errTDigest = errors.New("corrupt t-digest")

func loadTDigest(from object.Reader, _ int, buf *offheap.Buffer) ([]byte, error) {
	saved, err := loadDigestState(from)
	if err != nil {
		return nil, err
	}
	centroids, err := loadCentroids(from, saved.merged)
	if err != nil {
		return nil, err
	}
	if saved.unmerged == 1 { // a single observation, which RedisBloom 8.8 does not save as a centroid
		centroids = []centroid{{saved.min, 1 + positionUnit}}
	}
	merged, unmerged, ok := splitCentroids(centroids)
	total := totalWeight(merged) + totalWeight(unmerged)
	// If RedisBloom 8.8 loads a single observation, it loses the centroid's weight but keeps it in the total.
	lost := saved.weight() - total
	if !ok || total > maxObservations || (lost != 0 && lost != 1) {
		return nil, errTDigest
	}
	if total > 0 && !(isFinite(saved.min) && isFinite(saved.max) && saved.min <= saved.max) {
		return nil, errTDigest
	}
	size := TDigestSize(saved.compression)
	d := TDigest(buf.Reserve(size)[:size])
	MakeTDigest(d, saved.compression)
	h := d.header()
	if total > 0 {
		h.min, h.max = saved.min, saved.max
	}
	h.merged, h.unmerged = int64(len(merged)), int64(len(unmerged))
	h.mergedWeight, h.unmergedWeight = totalWeight(merged), totalWeight(unmerged)
	h.compressions = saved.compressions
	h.loaded = true
	copy(d.centroids(), merged)
	copy(d.centroids()[len(merged):], unmerged)
	return d, nil
}

// loadDigestState reads the fields that precede the centroids, and validates those that determine sizes.
func loadDigestState(from object.Reader) (s digestState, err error) {
	var compression float64
	var capacity int64
	for _, field := range []any{
		&compression, &s.min, &s.max, &capacity, &s.merged, &s.unmerged, &s.compressions,
		&s.mergedWeight, &s.unmergedWeight,
	} {
		switch field := field.(type) {
		case *float64:
			*field, err = from.Float()
		case *int64:
			*field, err = from.Int()
		}
		if err != nil {
			return s, err
		}
	}
	if !(compression >= 1 && compression <= MaxCompression) {
		return s, errTDigest
	}
	s.compression = int64(compression)
	isSingle := s.unmerged == 1 && s.merged == 0
	if capacity != int64(digestCapacity(s.compression)) || s.merged < 0 || s.merged > capacity ||
		(s.unmerged != 0 && !isSingle) {
		return s, errTDigest
	}
	return s, nil
}

// loadCentroids reads n means and then n weights.
func loadCentroids(from object.Reader, n int64) (centroids []centroid, err error) {
	for range n {
		mean, err := from.Float()
		if err != nil {
			return nil, err
		}
		centroids = append(centroids, centroid{mean: mean})
	}
	for i := range centroids {
		if centroids[i].weight, err = from.Float(); err != nil {
			return nil, err
		}
		if c := centroids[i]; !isFinite(c.mean) || !(c.weight == 0 || (c.weight >= 1 && c.weight <= maxObservations)) {
			return nil, errTDigest
		}
	}
	return centroids, nil
}

// splitCentroids separates saved centroids by the fractions of their weights, and drops those without weight. ok is
// false unless each position among the unmerged centroids occurs once.
func splitCentroids(saved []centroid) (merged, unmerged []centroid, ok bool) {
	byPosition := make([]centroid, len(saved))
	n := 0
	for _, c := range saved {
		weight, fraction := math.Modf(c.weight)
		switch position := int(fraction / positionUnit); {
		case weight == 0:
		case fraction == 0:
			merged = append(merged, c)
		case position < 1 || position > len(saved) || weight > maxUnmergedWeight:
			return nil, nil, false
		default:
			byPosition[position-1] = centroid{c.mean, weight}
			n++
		}
	}
	slices.SortStableFunc(merged, compareMeans) // rounding in RedisBloom can leave neighbors out of order
	unmerged = byPosition[:n]
	return merged, unmerged, !slices.Contains(unmerged, centroid{})
}

func totalWeight(centroids []centroid) (total float64) {
	for _, c := range centroids {
		total += c.weight
	}
	return total
}

func isFinite(x float64) bool { return math.Abs(x) <= math.MaxFloat64 }
