package num

import "math"

// Share returns fraction * total. If fraction is the float64 nearest to n/total for an integer n, the result is exactly
// n. The plain product can lie on either side of n, as 0.07 * 100 and 0.29 * 100 do, and is then rounded to the wrong
// rank.
func Share(fraction, total float64) float64 {
	product := float64(fraction * total) // the conversion prevents a fused multiply-add in the caller
	if n := math.Round(product); n/total == fraction {
		return n
	}
	return product
}
