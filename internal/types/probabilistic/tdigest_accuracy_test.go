package probabilistic

import (
	"fmt"
	"math"
	"math/big"
	"slices"
	"sort"
	"testing"
)

// distributions maps a quantile to its value.
var distributions = map[string]func(q float64) float64{
	"constant":      func(float64) float64 { return 0.1 },
	"huge constant": func(float64) float64 { return math.MaxFloat64 },
	"uniform":       func(q float64) float64 { return q },
	"tiny":          func(q float64) float64 { return q * 1e-310 },
	"huge":          func(q float64) float64 { return (2*q - 1) * math.MaxFloat64 },
	"far apart":     func(q float64) float64 { return math.Copysign(0.9, q-0.5)*math.MaxFloat64 + q*1e306 },
	"close":         func(q float64) float64 { return 1e15 + q*1e6 },
}

// forEachDigest calls check with digests of n observations of each distribution. The observations are added in
// ascending and in descending order, or are merged from three digests.
func forEachDigest(t *testing.T, compression int64, n int, check func(t *testing.T, d TDigest, sorted []float64)) {
	for name, valueAt := range distributions {
		sorted := make([]float64, n)
		ascending, descending := newTDigest(compression), newTDigest(compression)
		parts := []TDigest{newTDigest(compression), newTDigest(compression), newTDigest(compression)}
		for i := range sorted {
			sorted[i] = valueAt(float64(i) / float64(n))
		}
		for i := range sorted {
			ascending.Add(sorted[i:i+1], noSnapshot)
			descending.Add(sorted[n-1-i:n-i], noSnapshot)
			parts[i%3].Add(sorted[i:i+1], noSnapshot)
		}
		merged, _ := MergeTDigests(compression, parts)
		for order, d := range map[string]TDigest{"ascending": ascending, "descending": descending, "merged": merged} {
			t.Run(fmt.Sprint(n, " ", name, " ", order), func(t *testing.T) {
				lowest, highest := d.Range()
				if lowest != sorted[0] || highest != sorted[n-1] || d.Observations() != int64(n) {
					t.Fatalf("got %d observations from %g to %g", d.Observations(), lowest, highest)
				}
				check(t, d, sorted)
			})
		}
	}
}

// ranksOf returns how many of the sorted values are below x, and how many are not above it.
func ranksOf(sorted []float64, x float64) (below, notAbove int) {
	below, _ = slices.BinarySearch(sorted, x)
	return below, sort.Search(len(sorted), func(i int) bool { return sorted[i] > x })
}

func exactMean(values []float64) float64 {
	const precision = 2200 // bits; enough for any sum of float64 values
	sum := new(big.Float).SetPrec(precision)
	for _, x := range values {
		sum.Add(sum, big.NewFloat(x))
	}
	mean, _ := sum.Quo(sum, big.NewFloat(float64(len(values)))).Float64()
	return mean
}

// As long as no centroids have been merged, every query has the exact answer.
func TestTDigestIsExactForFewObservations(t *testing.T) {
	for _, n := range []int{1, 2, 49, 100} {
		forEachDigest(t, 1000, n, func(t *testing.T, d TDigest, sorted []float64) {
			total := float64(n)
			for i, x := range sorted {
				below, notAbove := ranksOf(sorted, x)
				for query, result := range map[string][2]float64{
					"Quantile":       {d.Distribution().Quantile(float64(i) / total), x},
					"ByRank":         {d.ByRank(int64(i), false), x},
					"reverse ByRank": {d.ByRank(int64(n-1-i), true), x},
					"CDF":            {d.Distribution().CDF(x), float64(below+notAbove) / 2 / total},
					"Rank":           {float64(d.Rank(x, false)), float64((below + notAbove) / 2)},
					"reverse Rank":   {float64(d.Rank(x, true)), float64((2*n - below - notAbove) / 2)},
				} {
					if result[0] != result[1] {
						t.Fatalf("%s for observation %d is %v, want %v", query, i, result[0], result[1])
					}
				}
				to := min(i+7, n)
				got, want := d.Distribution().TrimmedMean(float64(i)/total, float64(to)/total), exactMean(sorted[i:to])
				if !(math.Abs(got-want) <= 0x1p-52*math.Abs(want)+math.SmallestNonzeroFloat64) {
					t.Fatalf("the mean of the observations %d to %d is %v, want %v", i, to-1, got, want)
				}
			}
		})
	}
}

// An estimate lies between the middles of two centroids, so its rank is off by at most one and a half times the weight
// that a centroid may have there.
func TestTDigestErrorBound(t *testing.T) {
	const n, compression = 3000, 100
	forEachDigest(t, compression, n, func(t *testing.T, d TDigest, sorted []float64) {
		for _, i := range []int{0, 1, 3, 30, 300, 1000, 1400, 1500, 1600, 2700, 2970, n - 2, n - 1} {
			q := float64(i) / n
			slack := 1 + int(1.5*q*(1-q)*2*math.Pi*n*math.Log(n)/compression)
			low, high := sorted[max(i-slack, 0)], sorted[min(i+slack, n-1)]
			for query, got := range map[string]float64{
				"Quantile":       d.Distribution().Quantile(q),
				"ByRank":         d.ByRank(int64(i), false),
				"reverse ByRank": d.ByRank(int64(n-1-i), true),
				"TrimmedMean":    d.Distribution().TrimmedMean(q, math.Nextafter(q, 1)),
			} {
				if !(got >= low && got <= high) {
					t.Errorf("%s for observation %d is %v, want %v to %v", query, i, got, low, high)
				}
			}
			below, notAbove := ranksOf(sorted, sorted[i])
			for query, got := range map[string]float64{
				"CDF":          d.Distribution().CDF(sorted[i]) * n,
				"Rank":         float64(d.Rank(sorted[i], false)),
				"reverse Rank": float64(n - d.Rank(sorted[i], true)),
			} {
				if want := float64(below+notAbove) / 2; !(math.Abs(got-want) <= float64(slack)) {
					t.Errorf("%s puts observation %d at %v, want %v ± %d", query, i, got, want, slack)
				}
			}
		}
		got, want := d.Distribution().TrimmedMean(0, 1), exactMean(sorted)
		if !(math.Abs(got-want) <= 1e-11*math.Abs(sorted[n-1])) {
			t.Errorf("the mean is %v, want %v", got, want)
		}
	})
}

// DUMP saves a single observation as a centroid. RedisBloom would lose it otherwise.
func TestTDigestDumpsSingleObservation(t *testing.T) {
	d := newTDigest(100)
	d.Add([]float64{7}, noSnapshot)
	state, err := loadDigestState(playTape(recordTape(saveCompressedTDigest, d)))
	if err != nil || state.merged != 1 || state.unmerged != 0 {
		t.Errorf("got %+v and error %v, want one merged centroid", state, err)
	}
}
