package probabilistic

import "math"

// The functions in this file give the same result on every processor, which packages math and elementary do not
// promise: on some architectures the compiler fuses a multiplication and an addition, and rounds only once. A replica
// must compute exactly what its master did. Converting a product with float64() prevents the fusion.

// portableLog returns the natural logarithm of x, which must be positive and finite.
func portableLog(x float64) float64 {
	fraction, exponent := math.Frexp(x)
	if fraction < math.Sqrt2/2 {
		fraction *= 2
		exponent--
	}
	// ln(f) = 2(s + s³/3 + s⁵/5 + ...) for s = (f-1)/(f+1). Since |s| < 0.18, later terms are below the precision.
	s := (fraction - 1) / (fraction + 1)
	sum := 0.0
	for divisor := 23.0; divisor > 0; divisor -= 2 {
		sum = float64(sum*s*s) + 1/divisor
	}
	return float64(float64(exponent)*math.Ln2) + float64(2*s*sum)
}

// portablePow returns x to the power of n.
func portablePow(x float64, n uint32) float64 {
	result := 1.0
	for ; n > 0; n >>= 1 {
		if n&1 != 0 {
			result = float64(result * x)
		}
		x = float64(x * x)
	}
	return result
}
