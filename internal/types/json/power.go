package json

import "math"

// power is math.Pow, and exact to the last digit for whole exponents: 10 to the power of 300 is 1e300.
func power(x, exp float64) float64 {
	if exp != math.Trunc(exp) || math.Abs(exp) > 1<<40 {
		return math.Pow(x, exp)
	}
	result, factor := pair{1, 0}, pair{x, 0}
	for n := uint64(math.Abs(exp)); n > 0; n >>= 1 {
		if n&1 != 0 {
			result = result.times(factor)
		}
		factor = factor.times(factor)
	}
	if exp < 0 {
		inverse := 1 / result.high
		rest := math.FMA(-inverse, result.high, 1) - inverse*result.low
		result = pair{math.FMA(inverse, rest, inverse), 0}
	}
	if r := math.Abs(result.high); !(r > 1e-290 && r < math.Inf(1)) { // the low part has no room there
		return math.Pow(x, exp)
	}
	return result.high
}

// pair is a number with the digits that high has no room for in low.
type pair struct{ high, low float64 }

func (a pair) times(b pair) pair {
	high := a.high * b.high
	low := math.FMA(a.high, b.high, -high) + a.high*b.low + a.low*b.high
	return pair{high + low, low - (high + low - high)}
}
