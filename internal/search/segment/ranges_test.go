package segment

import (
	"cmp"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/testutil/campaign"
)

func TestSortNumbers(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t)+1, 1))
	special := []float64{0, math.Copysign(0, -1), math.Inf(1), math.Inf(-1), math.NaN(), 5e-324, -5e-324, 1, -1}
	for _, n := range []int{0, 1, 100, 3 * yieldEvery} {
		var c Column
		for i := range n {
			x := []float64{special[r.IntN(len(special))], r.NormFloat64(), math.Float64frombits(r.Uint64())}[r.IntN(3)]
			c.add(uint16(i), []float64{x}, nil)
		}
		c.sortNumbers()
		if !slices.IsSortedFunc(c.order, func(a, b uint32) int { return cmp.Compare(c.Numbers[a], c.Numbers[b]) }) {
			t.Errorf("%d numbers are not in order", n)
		}
		slices.Sort(c.order)
		if len(slices.Compact(c.order)) != n {
			t.Errorf("some of %d numbers are missing", n)
		}
	}
}
