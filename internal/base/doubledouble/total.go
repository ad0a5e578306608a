package doubledouble

import "math"

// Total is a sum of float64 values that has the precision of a Float, and does not overflow on the way to its result.
// The zero value is an empty sum.
type Total struct {
	small     Float   // sum of the terms below largeTerm
	large     Float   // sum of the other finite terms, divided by largeUnit
	nonFinite float64 // sum of the infinities and NaNs
}

// Neither part of a Total overflows before 2^100 terms have been added.
const (
	largeTerm = 0x1p900
	largeUnit = 0x1p128
)

// Add adds x.
func (t *Total) Add(x float64) {
	if math.Abs(x) < largeTerm {
		t.small = t.small.Add(Of(x))
		return
	}
	t.AddProduct(x, 1)
}

// AddProduct adds x, n times. n must be an integer in [1, 2^53].
func (t *Total) AddProduct(x, n float64) {
	switch size := math.Abs(x); {
	case size < largeTerm:
		t.small = t.small.Add(Product(x, n))
	case size <= math.MaxFloat64:
		t.large = t.large.Add(Product(x/largeUnit, n))
	default:
		t.nonFinite += x
	}
}

// Div returns the sum divided by n, which must be an integer in [1, 2^53]. Div(1) is the sum itself.
func (t *Total) Div(n float64) float64 {
	switch {
	case t.nonFinite != 0:
		return t.nonFinite
	case t.large.Hi == 0:
		return t.small.Div(Of(n)).Hi
	}
	return t.large.Add(t.small.Mul(Of(1/largeUnit))).Div(Of(n)).Hi * largeUnit
}
