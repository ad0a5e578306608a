package geohash

import (
	"math"

	dd "vermilion/internal/base/doubledouble"
)

// Distances must match those of Redis, which uses the C library's sin, cos and asin. These C functions are correctly
// rounded in all but about one case in 700. Go's package math is off by one unit in the last place far more often, and
// clients can see the difference when a distance is stored as a score. The functions in this file therefore compute
// about 90 bits of precision, using a lookup table (grid) and double-double arithmetic. They round to float64 only
// once, at the end.

// gridSteps is the number of table entries per radian.
const gridSteps = 64

// grid holds the sine and cosine of the multiples of 1/gridSteps from 0 to π/2.
var grid = func() (grid [102]struct{ sin, cos dd.Float }) {
	grid[0].cos.Hi = 1
	step := smallAngle(1./gridSteps, 0)
	for i := range len(grid) - 1 {
		g := &grid[i]
		grid[i+1].sin = step.rotate(g.sin, g.cos)
		grid[i+1].cos = step.rotate(g.cos, g.sin.Neg())
	}
	return grid
}()

// smallRotation represents an angle of at most 1/gridSteps by its sine and its cosine minus 1.
type smallRotation struct{ sin, cosMinus1 dd.Float }

// minusOneSixth is the coefficient of the cubic term in the Taylor series of the sine.
var minusOneSixth = dd.Float{Hi: -1. / 6, Lo: -9.25185853854297e-18}

// smallAngle returns the smallRotation for the angle r+dr, computed by Taylor series. dr is the rounding error of r.
func smallAngle(r, dr float64) smallRotation {
	square := dd.Product(r, r)
	x := square.Hi
	cubic := square.MulUnnormalized(dd.Of(r)).MulUnnormalized(minusOneSixth)
	sin := dd.Sum(r, cubic.Hi)
	sin.Lo += cubic.Lo + r*x*x*(1./120-x*(1./5040-x/362880)) + dr*(1-x/2)
	cosMinus1 := dd.Sum(x/-2, x*x*(1./24-x*(1./720-x/40320))-r*dr)
	cosMinus1.Lo -= square.Lo / 2
	return smallRotation{sin, cosMinus1}
}

// rotate adds the small angle s to an angle a, using the angle addition formula. Given sin(a) and cos(a), it returns
// sin(a+s). Given cos(a) and -sin(a), it returns cos(a+s).
func (s smallRotation) rotate(sin, cos dd.Float) dd.Float {
	a, b := cos.MulUnnormalized(s.sin), sin.MulUnnormalized(s.cosMinus1)
	ab := dd.Sum(a.Hi, b.Hi)
	all := dd.Sum(sin.Hi, ab.Hi)
	return dd.Sum(all.Hi, all.Lo+(ab.Lo+(sin.Lo+a.Lo+b.Lo)))
}

// nearest splits r+dr into the nearest table angle and a small remainder. It returns the sine and cosine of the table
// angle, and the remainder.
func nearest(r, dr float64) (sin, cos dd.Float, rest smallRotation) {
	i := int(r*gridSteps + 0.5)
	return grid[i].sin, grid[i].cos, smallAngle(r-float64(i)/gridSteps, dr)
}

// sin returns the sine of r. Search expressions can pass any number; outside |r| <= π, package math computes the
// result.
func sin(r float64) float64 {
	if !(math.Abs(r) <= math.Pi) {
		return math.Sin(r)
	}
	a, da := math.Abs(r), 0.0
	if a > dd.HalfPi.Hi {
		a, da = 2*dd.HalfPi.Hi-a, 2*dd.HalfPi.Lo
	}
	sin, cos, rest := nearest(a, da)
	return math.Copysign(rest.rotate(sin, cos).Hi, r)
}

// cos returns the cosine of r. Outside |r| <= π/2, package math computes the result.
func cos(r float64) float64 {
	if !(math.Abs(r) <= math.Pi/2) {
		return math.Cos(r)
	}
	sin, cos, rest := nearest(math.Abs(r), 0)
	return rest.rotate(cos, sin.Neg()).Hi
}

// asin returns the arcsine of x in radians. Outside 0 <= x <= 1, package math computes the result.
func asin(x float64) float64 {
	if !(0 <= x && x <= 1) {
		return math.Asin(x)
	}
	if x <= 0.75 {
		r, dr := refinedAsin(x, 0)
		return r + dr
	}
	// asin is ill-conditioned near 1, so use asin(x) = π/2 - 2 asin(sqrt((1-x)/2)).
	square := (1 - x) / 2
	if square == 0 {
		return dd.HalfPi.Hi
	}
	half := math.Sqrt(square)
	r, dr := refinedAsin(half, -math.FMA(half, half, -square)/(2*half))
	rest := dd.Sum(dd.HalfPi.Hi, -2*r)
	return rest.Hi + (rest.Lo + (dd.HalfPi.Lo - 2*dr))
}

// refinedAsin returns the arcsine of x+dx as the sum r+dr. r is the result of math.Asin, and dr is a correction from
// one step of Newton's method. x must be at most 0.75.
func refinedAsin(x, dx float64) (r, dr float64) {
	r = math.Asin(x)
	sin, cos, rest := nearest(r, 0)
	s := rest.rotate(sin, cos)
	return r, (x - s.Hi + (dx - s.Lo)) / math.Sqrt(1-x*x)
}
