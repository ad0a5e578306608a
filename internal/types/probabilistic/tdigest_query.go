package probabilistic

import (
	"math"

	"vermilion/internal/base/doubledouble"
	"vermilion/internal/base/num"
)

// Distribution answers queries about the observations of a TDigest. It is valid until the digest is modified.
//
// Half of a centroid's weight is taken to lie on each side of its mean, and the estimates interpolate linearly between
// neighboring means. A centroid of weight 1 is an exact observation, so its weight is not spread.
//
// Estimates are NaN if the digest is empty.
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
	if len(d.centroids) == 0 {
		return math.NaN()
	}
	return d.weightBelow(x) / d.total
}

// weightBelow returns the number of observations below x, plus half the number of those that are equal to x. The digest
// must not be empty.
func (d Distribution) weightBelow(x float64) float64 {
	first, last := d.centroids[0], d.centroids[len(d.centroids)-1]
	switch {
	case x < d.min:
		return 0
	case x > d.max:
		return d.total
	case len(d.centroids) == 1:
		return d.total / 2
	case x < first.mean:
		return first.tailWeight(d.min, x)
	case x > last.mean:
		return d.total - last.tailWeight(d.max, x)
	}
	below := 0.0
	for i, left := range d.centroids[:len(d.centroids)-1] {
		if left.mean == x {
			return below + weightAt(d.centroids[i:], x)/2
		}
		if right := d.centroids[i+1]; x < right.mean {
			spread := left.spread() + right.spread()
			atLeft := below + left.weight - left.spread()
			return atLeft + float64(spread*fractionBetween(left.mean, right.mean, x))
		}
		below += left.weight
	}
	return d.total - 0.5
}

// spread returns the weight of c that lies on each side of its mean.
func (c centroid) spread() float64 {
	if c.weight == 1 {
		return 0
	}
	return c.weight / 2
}

// tailWeight returns the weight between x and end, which is the minimum or the maximum. c is the outermost centroid on
// that side.
func (c centroid) tailWeight(end, x float64) float64 {
	if x == end {
		return 0.5
	}
	return 1 + float64(fractionBetween(end, c.mean, x)*(c.weight/2-1))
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
	rank := num.Share(q, d.total)
	first, last := d.centroids[0], d.centroids[len(d.centroids)-1]
	switch {
	case rank < 1:
		return d.min
	case rank < first.spread():
		return between(d.min, first.mean, (rank-1)/(first.spread()-1))
	case rank > d.total-1 || (rank == d.total-1 && last.weight > 1):
		return d.max
	case d.total-rank <= last.spread():
		return between(d.max, last.mean, (d.total-rank-1)/(last.spread()-1))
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
	if !isFinite(x) {
		x = between(left.mean, right.mean, fromLeft/(toRight+fromLeft))
	}
	return min(max(x, left.mean), right.mean)
}

// between returns the number that lies the given fraction of the way from a to b.
func between(a, b, fraction float64) float64 {
	if width := b - a; isFinite(width) {
		return a + float64(fraction*width)
	}
	return float64(a*(1-fraction)) + float64(b*fraction)
}

// fractionBetween is the inverse of between. a and b must differ.
func fractionBetween(a, b, x float64) float64 {
	if width := b - a; isFinite(width) {
		return (x - a) / width
	}
	return (x/2 - a/2) / (b/2 - a/2)
}

// TrimmedMean returns the mean of the observations between the quantiles low and high.
func (d Distribution) TrimmedMean(low, high float64) float64 {
	if len(d.centroids) == 0 {
		return math.NaN()
	}
	// The cuts can be so close that they round to the same rank. At least one observation lies between them.
	from := min(math.Floor(num.Share(low, d.total)), d.total-1)
	to := max(math.Ceil(num.Share(high, d.total)), from+1)
	var sum doubledouble.Total
	below := 0.0
	for _, c := range d.centroids {
		if weight := min(below+c.weight, to) - max(below, from); weight > 0 {
			sum.AddProduct(c.mean, weight)
		}
		below += c.weight
	}
	return sum.Div(to - from)
}

// Rank returns the number of observations below x, or above x if reverse is set, plus half the number of those that
// are equal to x. It returns -1 if x lies before all observations in that order, and -2 if the digest is empty. It
// counts as a query only if x is within the range of the observations.
func (d TDigest) Rank(x float64, reverse bool) int64 {
	h := d.header()
	switch {
	case d.Len() == 0:
		return -2
	case (x < h.min && !reverse) || (x > h.max && reverse):
		return -1
	case x < h.min || x > h.max:
		return d.Observations()
	}
	below := d.Distribution().weightBelow(x)
	if reverse {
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
