package hll

import (
	"math"
	"strconv"
	"testing"
)

// At every size, the estimate is within three standard errors of the true count. Duplicates, the order of the elements
// and merging make no difference.
func TestErrorBound(t *testing.T) {
	const standardError, sparseMax = 0.0081, 3000
	for _, n := range []int{0, 1, 2, 10, 100, 1000, 10_000, 40_000, 80_000, 500_000} {
		forward := New()
		var backward, even, odd Set
		for i := range n {
			element := strconv.AppendInt(nil, int64(i), 10)
			forward, _, _ = Add(forward, element, sparseMax)
			forward, _, _ = Add(forward, []byte("0"), sparseMax)
			backward.Add(strconv.AppendInt(nil, int64(n-1-i), 10))
			[]*Set{&even, &odd}[i%2].Add(element)
		}
		merged, _ := even.MergeInto(New(), sparseMax)
		merged, _ = odd.MergeInto(merged, sparseMax)
		got, err := Count(forward)
		if err != nil || math.Abs(float64(got)-float64(n)) > 3*standardError*float64(n) {
			t.Errorf("%d elements: got the estimate %d, error %v", n, got, err)
		}
		if union, _ := Count(merged); union != got || backward.Count() != got {
			t.Errorf("%d elements: got %d, but %d backward and %d merged", n, got, backward.Count(), union)
		}
	}
}
