package geohash

import (
	"math"

	dd "vermilion/internal/base/doubledouble"
)

// The C library rounds sines, cosines and arcsines to the nearest float64 in all but about one of 700 cases; those
// of Go's math package are off by one unit in the last place far more often. Where a distance is stored as a score,
// its last digit is seen. So the functions here calculate with about 90 bits and round once, at the end.

// gridSteps is how many angles the grid has for each radian.
const gridSteps = 64

// grid is sine and cosine of the angles 0, 1/gridSteps, 2/gridSteps ... radians up to a quarter of a circle.
var grid = func() (grid [102]struct{ sin, cos dd.Float }) {
	grid[0].cos.Hi = 1
	step := smallAngle(1./gridSteps, 0)
	for i := range len(grid) - 1 {
		g := &grid[i]
		grid[i+1].sin = step.turn(g.sin, g.cos)
		grid[i+1].cos = step.turn(g.cos, g.sin.Neg())
	}
	return grid
}()

// small is an angle of at most 1/gridSteps by its sine and its cosine less 1.
type small struct{ sin, cosLess1 dd.Float }

// minusOneSixth is the coefficient of the cubic term in the Taylor series of the sine.
var minusOneSixth = dd.Float{Hi: -1. / 6, Lo: -9.25185853854297e-18}

// smallAngle is the angle of r+dr radians, by Taylor series. dr is what rounding took away from r.
func smallAngle(r, dr float64) small {
	square := dd.Product(r, r)
	x := square.Hi
	cubic := square.MulUnnormalized(dd.Of(r)).MulUnnormalized(minusOneSixth)
	sin := dd.Sum(r, cubic.Hi)
	sin.Lo += cubic.Lo + r*x*x*(1./120-x*(1./5040-x/362880)) + dr*(1-x/2)
	cosLess1 := dd.Sum(x/-2, x*x*(1./24-x*(1./720-x/40320))-r*dr)
	cosLess1.Lo -= square.Lo / 2
	return small{sin, cosLess1}
}

// turn returns the sine of another angle and s together, given the other's sine and cosine. Given its cosine and the
// negative of its sine, turn returns the cosine.
func (s small) turn(sin, cos dd.Float) dd.Float {
	a, b := cos.MulUnnormalized(s.sin), sin.MulUnnormalized(s.cosLess1)
	ab := dd.Sum(a.Hi, b.Hi)
	all := dd.Sum(sin.Hi, ab.Hi)
	return dd.Sum(all.Hi, all.Lo+(ab.Lo+(sin.Lo+a.Lo+b.Lo)))
}

// nearest is the angle of the grid that is next to r, and how far r+dr is from there.
func nearest(r, dr float64) (sin, cos dd.Float, rest small) {
	i := int(r*gridSteps + 0.5)
	return grid[i].sin, grid[i].cos, smallAngle(r-float64(i)/gridSteps, dr)
}

// sin is the sine of r radians, at most half a circle.
func sin(r float64) float64 {
	a, da := math.Abs(r), 0.0
	if a > dd.HalfPi.Hi {
		a, da = 2*dd.HalfPi.Hi-a, 2*dd.HalfPi.Lo
	}
	sin, cos, rest := nearest(a, da)
	return math.Copysign(rest.turn(sin, cos).Hi, r)
}

// cos is the cosine of r radians, at most a quarter of a circle.
func cos(r float64) float64 {
	sin, cos, rest := nearest(math.Abs(r), 0)
	return rest.turn(cos, sin.Neg()).Hi
}

// asin is the arcsine of x, which is between 0 and 1, in radians.
func asin(x float64) float64 {
	if x <= 0.75 {
		r, dr := refinedAsin(x, 0)
		return r + dr
	}
	// Near 1 a small step of x is a large one of the angle. But the angle is dd.HalfPi less twice a smaller one.
	square := (1 - x) / 2
	if square == 0 {
		return dd.HalfPi.Hi
	}
	half := math.Sqrt(square)
	r, dr := refinedAsin(half, -math.FMA(half, half, -square)/(2*half))
	rest := dd.Sum(dd.HalfPi.Hi, -2*r)
	return rest.Hi + (rest.Lo + (dd.HalfPi.Lo - 2*dr))
}

// refinedAsin is the arcsine of x+dx as the sum of r and dr, by a step of Newton's method. x is at most 0.75.
func refinedAsin(x, dx float64) (r, dr float64) {
	r = math.Asin(x)
	sin, cos, rest := nearest(r, 0)
	s := rest.turn(sin, cos)
	return r, (x - s.Hi + (dx - s.Lo)) / math.Sqrt(1-x*x)
}
