// Package doubledouble implements double-double arithmetic, which represents a number as the unevaluated sum of two
// float64 values and has about 106 bits of precision. See Dekker, "A floating-point technique for extending the
// available precision" (1971).
package doubledouble

import "math"

// Float is the number Hi + Lo. It is normalized if Hi is that sum rounded to a float64.
type Float struct{ Hi, Lo float64 }

// HalfPi is π/2.
var HalfPi = Float{math.Pi / 2, 6.123233995736766e-17}

// Of returns x as a Float.
func Of(x float64) Float { return Float{Hi: x} }

// Sum returns a + b exactly (Knuth's TwoSum).
func Sum(a, b float64) Float {
	hi := a + b
	roundedB := hi - a
	return Float{hi, (a - (hi - roundedB)) + (b - roundedB)}
}

// FastSum returns a + b exactly, provided that |a| >= |b| (Dekker's FastTwoSum).
func FastSum(a, b float64) Float {
	hi := a + b
	return Float{hi, b - (hi - a)}
}

// Product returns a * b exactly, unless the product overflows or underflows.
func Product(a, b float64) Float {
	hi := float64(a * b) // the conversion prevents the compiler from fusing the product into a later addition
	return Float{hi, math.FMA(a, b, -hi)}
}

// Neg returns -x.
func (x Float) Neg() Float { return Float{-x.Hi, -x.Lo} }

// Add returns x + y.
func (x Float) Add(y Float) Float {
	s := Sum(x.Hi, y.Hi)
	return FastSum(s.Hi, s.Lo+(x.Lo+y.Lo))
}

// Mul returns x * y.
func (x Float) Mul(y Float) Float {
	hi := float64(x.Hi * y.Hi)
	return FastSum(hi, math.FMA(x.Hi, y.Hi, -hi)+(x.Hi*y.Lo+x.Lo*y.Hi))
}

// MulUnnormalized returns x * y without normalizing the result, for callers that add its two parts separately.
func (x Float) MulUnnormalized(y Float) Float {
	p := Product(x.Hi, y.Hi)
	return Float{p.Hi, p.Lo + (x.Hi*y.Lo + x.Lo*y.Hi)}
}

// Div returns x / y.
func (x Float) Div(y Float) Float {
	quotient := x.Hi / y.Hi
	remainder := x.Add(y.Mul(Of(-quotient)))
	return FastSum(quotient, remainder.Hi/y.Hi)
}
