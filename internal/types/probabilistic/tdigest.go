package probabilistic

import (
	"cmp"
	"math"
	"slices"
	"unsafe"
)

// TDigest estimates quantiles of a stream of numbers (Dunning and Ertl 2019). It summarizes the numbers as centroids,
// which are small near both ends of the distribution. New numbers are appended as unmerged centroids. When the array is
// full, it is compressed: sorted, with neighbors merged as far as the size limit for their quantile allows.
//
//	header  merged centroids  unmerged centroids  free  |  cached result of a compression
//
// A query needs compressed centroids. RedisBloom compresses the digest itself for that, and the moment of a compression
// affects all later estimates. Here a query leaves the centroids alone, because replicas and running snapshots do not
// see it. It works on a compressed copy and marks the digest as queried. The next write on a master then compresses the
// digest first, and tells the replicas to do the same. The estimates are thus the same as in Redis.
type TDigest []byte

// centroid stands for weight observations with the given mean. The mean is finite, and the weight a positive integer.
type centroid struct{ mean, weight float64 }

// digestState is the part of the header that is the same on a master and its replicas.
type digestState struct {
	compression                  int64
	min, max                     float64
	merged, unmerged             int64 // numbers of centroids
	mergedWeight, unmergedWeight float64
	compressions                 int64
}

// digestHeader also has fields that reads may change. They are not saved, so snapshots need not preserve them.
type digestHeader struct {
	digestState
	cached  int32 // number of centroids in the cache, or 0 if it is not valid
	queried bool  // the digest has been queried since the last write
	loaded  bool  // the digest has not been written since it was loaded
	ordered bool  // the master has compressed its digest before the write that follows
}

const (
	digestHeaderSize = int(unsafe.Sizeof(digestHeader{}))
	centroidSize     = int(unsafe.Sizeof(centroid{}))

	// MaxCompression is the highest compression of a TDigest. It bounds the time that one compression takes.
	MaxCompression = 100_000
	// maxObservations is the highest total weight of a TDigest. Up to it, all sums of weights are exact.
	maxObservations = 1<<53 - 1
)

// digestCapacity returns the number of centroids that a digest has room for.
func digestCapacity(compression int64) int { return 6*int(compression) + 10 }

// maxCompressed returns the highest number of centroids that a compression leaves, which is also the size of the cache.
func maxCompressed(compression int64) int {
	return min(int(compression)+30, digestCapacity(compression)-2)
}

// TDigestSize returns the size in bytes of a digest whose compression is in [1, MaxCompression].
func TDigestSize(compression int64) int {
	return digestHeaderSize + (digestCapacity(compression)+maxCompressed(compression))*centroidSize
}

// MakeTDigest initializes an empty digest in block, which must hold TDigestSize bytes.
func MakeTDigest(block []byte, compression int64) {
	empty := digestState{compression: compression, min: math.MaxFloat64, max: -math.MaxFloat64}
	*TDigest(block).header() = digestHeader{digestState: empty}
}

func newTDigest(compression int64) TDigest {
	d := make(TDigest, TDigestSize(compression))
	MakeTDigest(d, compression)
	return d
}

func (d TDigest) header() *digestHeader { return (*digestHeader)(unsafe.Pointer(&d[0])) }

// arrays returns the whole arrays for the centroids and for the cache.
func (d TDigest) arrays() (centroids, cache []centroid) {
	compression := d.Compression()
	room := d[digestHeaderSize:TDigestSize(compression)]
	all := unsafe.Slice((*centroid)(unsafe.Pointer(&room[0])), len(room)/centroidSize)
	return all[:digestCapacity(compression)], all[digestCapacity(compression):]
}

// centroids returns the merged centroids, which are sorted, followed by the unmerged ones.
func (d TDigest) centroids() []centroid {
	all, _ := d.arrays()
	return all[:d.Len()]
}

// Compression returns the parameter that determines the size and the accuracy of the digest.
func (d TDigest) Compression() int64 { return d.header().compression }

// Len returns the number of centroids, merged or not.
func (d TDigest) Len() int { return int(d.header().merged + d.header().unmerged) }

// Observations returns how many numbers have been added.
func (d TDigest) Observations() int64 { return int64(d.header().weight()) }

// CanCount reports whether n more observations can be counted.
func (d TDigest) CanCount(n int64) bool { return n <= maxObservations-d.Observations() }

// Range returns the smallest and the largest observation, or NaNs if the digest is empty.
func (d TDigest) Range() (lowest, highest float64) {
	if d.Len() == 0 {
		return math.NaN(), math.NaN()
	}
	return d.header().min, d.header().max
}

func (s *digestState) weight() float64 { return s.mergedWeight + s.unmergedWeight }

// compressible reports whether a compression changes the digest.
func (s *digestState) compressible() bool { return s.unmerged > 0 }

// setCompressed records a compression that has left n centroids.
func (s *digestState) setCompressed(n int) {
	s.merged, s.unmerged = int64(n), 0
	s.mergedWeight, s.unmergedWeight = s.weight(), 0
	s.compressions++
}

// OrderCompression records that the master compresses its digest before the next write.
func (d TDigest) OrderCompression() { d.header().ordered = true }

// CompressIfDue must be called before each call of Add. It makes up for the compression that a query has left out, and
// reports whether there was one. If the write comes from a master, only OrderCompression counts as a query.
// beforeWrite is called before the bytes in [from, to) are modified.
func (d TDigest) CompressIfDue(fromMaster bool, beforeWrite func(from, to int)) bool {
	h := d.header()
	due := h.queried
	if fromMaster {
		due = h.ordered
	}
	h.queried = false
	h.loaded = false
	h.ordered = false
	if !due || !h.compressible() {
		return false
	}
	d.compress(beforeWrite)
	return true
}

// Add adds finite values, which CanCount must have accepted. beforeWrite is called before the bytes in [from, to) are
// modified.
func (d TDigest) Add(values []float64, beforeWrite func(from, to int)) {
	beforeWrite(0, digestHeaderSize)
	for _, v := range values {
		d.add(centroid{v, 1}, beforeWrite)
	}
}

func (d TDigest) add(c centroid, beforeWrite func(from, to int)) {
	h := d.header()
	all, _ := d.arrays()
	if d.Len() >= len(all)-1 {
		d.compress(beforeWrite)
	}
	at := digestHeaderSize + d.Len()*centroidSize
	beforeWrite(at, at+centroidSize)
	all[d.Len()] = c
	h.unmerged++
	h.unmergedWeight += c.weight
	h.cached = 0
	// The functions min and max would also distinguish -0 from 0.
	if c.mean < h.min {
		h.min = c.mean
	}
	if c.mean > h.max {
		h.max = c.mean
	}
}

// Reset empties the digest. beforeWrite is called before the bytes in [from, to) are modified.
func (d TDigest) Reset(beforeWrite func(from, to int)) {
	beforeWrite(0, digestHeaderSize)
	MakeTDigest(d, d.Compression())
}

// MergeTDigests returns a new digest of the observations of all sources. ok is false if there are too many of them.
// Merging counts as a query of each source.
func MergeTDigests(compression int64, sources []TDigest) (d TDigest, ok bool) {
	d = newTDigest(compression)
	h := d.header()
	unshared := func(int, int) {}
	for _, source := range sources {
		if !d.CanCount(source.Observations()) {
			return nil, false
		}
		if h.compressible() {
			d.compress(unshared)
		}
		_, centroids := source.query()
		for _, c := range centroids {
			d.add(c, unshared)
		}
	}
	if h.unmergedWeight > maxUnmergedWeight {
		d.compress(unshared)
	}
	return d, true
}

func (d TDigest) compress(beforeWrite func(from, to int)) {
	beforeWrite(0, digestHeaderSize+d.Len()*centroidSize)
	h := d.header()
	h.setCompressed(len(h.compressCentroids(d.centroids())))
}

// compressed returns the state and the centroids that a compression would leave. It does not modify d.
func (d TDigest) compressed() (digestState, []centroid) {
	state, centroids := d.header().digestState, d.centroids()
	if state.compressible() {
		centroids = state.compressCentroids(slices.Clone(centroids))
		state.setCompressed(len(centroids))
	}
	return state, centroids
}

// query is like cachedCompressed, but marks the digest as queried.
func (d TDigest) query() (digestState, []centroid) {
	d.header().queried = true
	return d.cachedCompressed()
}

// cachedCompressed is like compressed, but uses and fills the cache.
func (d TDigest) cachedCompressed() (digestState, []centroid) {
	h := d.header()
	if !h.compressible() {
		return h.digestState, d.centroids()
	}
	_, cache := d.arrays()
	if h.cached == 0 {
		_, centroids := d.compressed()
		h.cached = int32(copy(cache, centroids))
	}
	state := h.digestState
	state.setCompressed(int(h.cached))
	return state, cache[:h.cached]
}

// TDigestInfo holds the figures that TDIGEST.INFO reports.
type TDigestInfo struct {
	Capacity, Merged, Unmerged   int64 // numbers of centroids
	MergedWeight, UnmergedWeight int64
	Compressions                 int64
}

// Info describes the digest as if queries and saving had compressed it, as they do in RedisBloom.
func (d TDigest) Info() TDigestInfo {
	s := d.header().digestState
	if d.header().queried || d.header().loaded {
		s, _ = d.cachedCompressed()
	}
	return TDigestInfo{
		int64(digestCapacity(s.compression)), s.merged, s.unmerged,
		int64(s.mergedWeight), int64(s.unmergedWeight), s.compressions,
	}
}

// compressCentroids sorts and merges the centroids of the digest in place, and returns those that remain.
func (s *digestState) compressCentroids(centroids []centroid) []centroid {
	allowance := max(1<<20, 64*len(centroids))
	sortCentroids(centroids, &allowance)
	total := s.weight()
	scale := float64(s.compression) / (2 * math.Pi * total * portableLog(total))
	for {
		centroids = mergeNeighbors(centroids, total, scale)
		if len(centroids) <= maxCompressed(s.compression) {
			return centroids
		}
		// Only contrived weights leave that many centroids. Allow larger ones until the rest fits.
		scale /= 2
	}
}

// mergeNeighbors merges sorted centroids in place, and returns those that remain. A centroid may grow while its weight
// times scale is at most q(1-q), for the quantiles q at both of its ends.
func mergeNeighbors(centroids []centroid, total, scale float64) []centroid {
	last, below := 0, 0.0
	for _, next := range centroids[1:] {
		weight := centroids[last].weight + next.weight
		from, to := below/total, (below+weight)/total
		if weight*scale <= min(from*(1-from), to*(1-to)) {
			centroids[last].absorb(next)
			continue
		}
		below += centroids[last].weight
		last++
		centroids[last] = next
	}
	return centroids[:last+1]
}

// absorb merges next, whose mean is not lower, into c.
func (c *centroid) absorb(next centroid) {
	c.weight += next.weight
	mean := c.mean + (next.mean-c.mean)*next.weight/c.weight
	if math.IsInf(mean, 0) {
		share := next.weight / c.weight
		mean = float64(c.mean*(1-share)) + float64(next.mean*share)
	}
	// Rounding must not break the order of the centroids.
	c.mean = min(max(mean, c.mean), next.mean)
}

func compareMeans(a, b centroid) int { return cmp.Compare(a.mean, b.mean) }

// sortCentroids sorts centroids by their means. The order among equal means affects the estimates, so it is the same
// quicksort as in RedisBloom: Lomuto's partitioning around the middle element. That takes quadratic time if many means
// are equal. Once the allowance of comparisons is used up, another algorithm sorts the rest.
func sortCentroids(c []centroid, allowance *int) {
	for len(c) > 2 && *allowance > 0 {
		*allowance -= len(c)
		last := len(c) - 1
		c[last/2], c[last] = c[last], c[last/2]
		lower := 0
		for i := range last {
			if c[i].mean < c[last].mean {
				c[i], c[lower] = c[lower], c[i]
				lower++
			}
		}
		c[lower], c[last] = c[last], c[lower]
		sortCentroids(c[:lower], allowance)
		c = c[lower+1:]
	}
	slices.SortStableFunc(c, compareMeans)
}
