package json

import (
	"math"

	dd "vermilion/internal/base/doubledouble"
)

// power is like math.Pow, but uses double-double arithmetic for integer exponents, so that the last digit is correct:
// 10 to the power of 300 is exactly 1e300.
func power(x, exp float64) float64 {
	if exp != math.Trunc(exp) || math.Abs(exp) > 1<<40 {
		return math.Pow(x, exp)
	}
	result, factor := dd.Of(1), dd.Of(x)
	for n := uint64(math.Abs(exp)); n > 0; n >>= 1 {
		if n&1 != 0 {
			result = multiply(result, factor)
		}
		factor = multiply(factor, factor)
	}
	if exp < 0 {
		inverse := 1 / result.Hi
		rest := math.FMA(-inverse, result.Hi, 1) - inverse*result.Lo
		result = dd.Of(math.FMA(inverse, rest, inverse))
	}
	// Near the limits of float64, the low word underflows or overflows, so fall back to math.Pow.
	if r := math.Abs(result.Hi); !(r > 1e-290 && r < math.Inf(1)) {
		return math.Pow(x, exp)
	}
	return result.Hi
}

// multiply returns a * b. It is not interchangeable with dd.Float.Mul, which adds the low-order terms in a different
// order and could therefore change the last digit of a very large power.
func multiply(a, b dd.Float) dd.Float {
	p := dd.Product(a.Hi, b.Hi)
	return dd.FastSum(p.Hi, p.Lo+a.Hi*b.Lo+a.Lo*b.Hi)
}
