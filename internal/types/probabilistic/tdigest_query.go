package probabilistic

import "math"

// Distribution answers queries about the observations of a TDigest. It is valid until the digest is modified.
//
// Half of a centroid's weight is taken to lie on each side of its mean, and the estimates interpolate linearly between
// neighboring means. A centroid of weight 1 is an exact observation, so its weight is not spread.
//
// Estimates are NaN if the digest is empty. As in RedisBloom, that also holds for a digest with a single observation.
type Distribution struct {
	centroids []centroid
	total     float64
	min, max  float64
}

// Distribution returns the estimated distribution of the observations, and marks the digest as queried.
func (d TDigest) Distribution() Distribution {
	state, centroids := d.query()
	return Distribution{centroids[:state.merged], state.mergedWeight, state.min, state.max}
}

// CDF returns the fraction of the observations that are below x, plus half the fraction of those that are equal to x.
func (d Distribution) CDF(x float64) float64 {
	switch {
	case len(d.centroids) == 0:
		return math.NaN()
	case x < d.min:
		return 0
	case x > d.max:
		return 1
	case len(d.centroids) == 1:
		return 0.5
	}
	first, last := d.centroids[0], d.centroids[len(d.centroids)-1]
	switch {
	case x < first.mean:
		return tailWeight(x-d.min, first.mean-d.min, first.weight) / d.total
	case x > last.mean:
		return 1 - tailWeight(d.max-x, d.max-last.mean, last.weight)/d.total
	}
	below := 0.0
	for i, left := range d.centroids[:len(d.centroids)-1] {
		if left.mean == x {
			return (below + weightAt(d.centroids[i:], x)/2) / d.total
		}
		if right := d.centroids[i+1]; x < right.mean {
			spread := left.spread() + right.spread()
			atLeft := below + left.weight - left.spread()
			return (atLeft + spread*(x-left.mean)/(right.mean-left.mean)) / d.total
		}
		below += left.weight
	}
	return 1 - 0.5/d.total
}

// spread returns the weight of c that lies on each side of its mean.
func (c centroid) spread() float64 {
	if c.weight == 1 {
		return 0
	}
	return c.weight / 2
}

// tailWeight returns the weight within the given distance of the minimum or maximum. The outermost centroid has the
// given weight, and its mean is at the distance width.
func tailWeight(distance, width, weight float64) float64 {
	if distance == 0 {
		return 0.5
	}
	return 1 + float64(distance/width*(weight/2-1))
}

// weightAt returns the total weight of the leading centroids whose mean is x.
func weightAt(centroids []centroid, x float64) (weight float64) {
	for _, c := range centroids {
		if c.mean != x {
			break
		}
		weight += c.weight
	}
	return weight
}

// Quantile returns the value below which the fraction q of the observations lies. q must be in [0, 1].
func (d Distribution) Quantile(q float64) float64 {
	switch len(d.centroids) {
	case 0:
		return math.NaN()
	case 1:
		return d.centroids[0].mean
	}
	rank := float64(q * d.total)
	first, last := d.centroids[0], d.centroids[len(d.centroids)-1]
	switch {
	case rank < 1:
		return d.min
	case rank < first.spread():
		return d.min + float64((rank-1)/(first.spread()-1)*(first.mean-d.min))
	case rank > d.total-1 || rank == d.total-1 && last.weight > 1:
		return d.max
	case d.total-rank <= last.spread():
		return d.max - float64((d.total-rank-1)/(last.spread()-1)*(d.max-last.mean))
	}
	leftRank := first.weight / 2
	for i, right := range d.centroids[1:] {
		left := d.centroids[i]
		rightRank := leftRank + (left.weight+right.weight)/2
		if rank < rightRank {
			return interpolate(left, right, rank-leftRank, rightRank-rank)
		}
		leftRank = rightRank
	}
	return d.max
}

// interpolate returns the value at a rank that has the given distances from the middles of two neighboring centroids.
func interpolate(left, right centroid, fromLeft, toRight float64) float64 {
	if left.weight == 1 {
		if fromLeft < 0.5 {
			return left.mean
		}
		fromLeft -= 0.5
	}
	if right.weight == 1 {
		if toRight <= 0.5 {
			return right.mean
		}
		toRight -= 0.5
	}
	x := (float64(left.mean*toRight) + float64(right.mean*fromLeft)) / (toRight + fromLeft)
	return min(max(x, left.mean), right.mean)
}

// TrimmedMean returns the mean of the observations between the quantiles low and high.
func (d Distribution) TrimmedMean(low, high float64) float64 {
	if len(d.centroids) == 1 {
		return d.centroids[0].mean
	}
	from, to := math.Floor(d.total*low), math.Ceil(d.total*high)
	var below, sum, count float64
	for _, c := range d.centroids {
		// As in RedisBloom, a centroid that spans both cuts contributes more than the weight between them.
		weight := c.weight - min(max(0, from-below), c.weight)
		weight = min(weight, max(0, to-below))
		sum += float64(c.mean * weight)
		count += weight
		below += c.weight
	}
	return sum / count
}

// Rank returns the number of observations below x, or above x if reverse is set, plus half the number of those that
// are equal to x. It returns -1 if x lies before all observations in that order, and -2 if the digest is empty. It
// counts as a query only if x is within the range of the observations.
func (d TDigest) Rank(x float64, reverse bool) int64 {
	h := d.header()
	switch {
	case d.Len() == 0:
		return -2
	case x < h.min && !reverse || x > h.max && reverse:
		return -1
	case x < h.min || x > h.max:
		return d.Observations()
	}
	below := float64(d.Distribution().CDF(x) * h.weight())
	switch {
	case math.IsNaN(below):
		return math.MinInt64 // what RedisBloom's conversion gives on x86
	case reverse:
		return d.Observations() - int64(math.Round(below))
	}
	return int64(math.Ceil(below - 0.5))
}

// ByRank returns the observation with the given rank, counted from 0 at the smallest, or at the largest if reverse is
// set. A rank past the end gives an infinity. Neither that nor rank 0 counts as a query.
func (d TDigest) ByRank(rank int64, reverse bool) float64 {
	first, last := d.Range()
	beyond, n := math.Inf(1), d.Observations()
	if reverse {
		first, beyond = last, -beyond
	}
	switch {
	case n == 0 || rank == 0:
		return first
	case rank >= n:
		return beyond
	case reverse:
		rank = n - 1 - rank
	}
	return d.Distribution().Quantile(float64(rank) / float64(n))
}
