// Package elementary provides elementary functions that match the C library: their results are correctly rounded in all
// but a few cases per thousand. The functions of package math are more often off in the last place, which is visible in
// the results of Lua scripts and in search scores. This package evaluates series in double-double arithmetic.
package elementary

import (
	"math"

	dd "vermilion/internal/base/doubledouble"
)

// Pow returns a to the power of b.
func Pow(a, b float64) float64 {
	switch {
	case b == 2:
		return a * a
	case a > 0 && b == 0.5:
		return math.Sqrt(a)
	}
	whole := math.Round(b)
	if !(math.Abs(a) > 0) || math.IsInf(a, 0) || math.IsInf(b, 0) || math.IsNaN(b) || (a < 0 && whole != b) {
		return math.Pow(a, b)
	}
	if whole == b && math.Abs(b) <= 1<<10 {
		if f := integerPower(a, int(b)); !math.IsInf(f, 0) && !math.IsNaN(f) && math.Abs(f) > 1e-290 {
			return f
		}
	}
	exponent := logarithm(math.Abs(a)).Mul(dd.Of(b))
	if math.Abs(exponent.Hi) > 700 || math.IsNaN(exponent.Lo) {
		return math.Pow(a, b)
	}
	f := exponential(exponent)
	if a < 0 && math.Mod(b, 2) != 0 {
		f = -f
	}
	return f
}

// integerPower returns a to the power of n, by repeated squaring in double-double arithmetic.
func integerPower(a float64, n int) float64 {
	result, square := dd.Of(1), dd.Of(a)
	for m := max(n, -n); m > 0; m >>= 1 {
		if m&1 != 0 {
			result = result.Mul(square)
		}
		square = square.Mul(square)
	}
	if n >= 0 {
		return result.Hi
	}
	inverse := 1 / result.Hi
	return inverse + inverse*(math.FMA(-inverse, result.Hi, 1)-inverse*result.Lo)
}

var log2 = dd.Float{Hi: math.Ln2, Lo: 2.3190468138462996e-17}

// inverses[n] is 1/n.
var inverses = func() (list [32]dd.Float) {
	for n := 1; n < len(list); n++ {
		list[n] = dd.Of(1).Div(dd.Of(float64(n)))
	}
	return list
}()

// logarithm returns the natural logarithm of a positive number. For a = f * 2^e with f near 1, and s = (f-1) / (f+1),
// it computes 2 (s + s³/3 + s⁵/5 + ...) + e log 2.
func logarithm(a float64) dd.Float {
	f, e := math.Frexp(a)
	if f < math.Sqrt2/2 {
		f, e = 2*f, e-1
	}
	s := dd.Of(f - 1).Div(dd.Of(f).Add(dd.Of(1)))
	square := s.Mul(s)
	sum := inverses[31]
	for n := 29; n > 0; n -= 2 {
		sum = sum.Mul(square).Add(inverses[n])
	}
	return sum.Mul(s).Mul(dd.Of(2)).Add(log2.Mul(dd.Of(float64(e))))
}

// Exp returns e to the power of x.
func Exp(x float64) float64 {
	if !(math.Abs(x) < 700) {
		return math.Exp(x)
	}
	return exponential(dd.Of(x))
}

// Log returns the natural logarithm of x.
func Log(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 0) {
		return math.Log(x)
	}
	return logarithm(x).Hi
}

// Log10 returns the decimal logarithm of x. Like the C library, it rounds the exponent and mantissa terms separately.
func Log10(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 0) {
		return math.Log10(x)
	}
	rest, exponent := math.Frexp(x)
	if exponent > 0 {
		rest, exponent = 2*rest, exponent-1
	}
	const high, low = 3.01029995663611771306e-01, 3.69423907715893078616e-13 // high + low = log10(2)
	n := float64(exponent)
	small := float64(n*low) + float64((1/math.Ln10)*Log(rest))
	return small + float64(n*high)
}

// exponential returns e^p. It reduces the argument to r = (p - k log 2) / 16 and evaluates the Taylor series
//
//	1 + r (1 + r/2 (1 + r/3 (...)))
func exponential(p dd.Float) float64 {
	k := math.Round(p.Hi / math.Ln2)
	r := p.Add(log2.Mul(dd.Of(-k))).Mul(dd.Of(1.0 / 16))
	sum := dd.Of(1)
	for n := 12; n > 0; n-- {
		sum = sum.Mul(r).Mul(inverses[n]).Add(dd.Of(1))
	}
	for range 4 {
		sum = sum.Mul(sum)
	}
	return math.Ldexp(sum.Hi, int(k))
}

// sineAndCosine returns the sine and the cosine of x. It reduces x modulo π/2 and evaluates the Taylor series. ok is
// false if x is too large for that reduction.
func sineAndCosine(x float64) (sine, cosine dd.Float, ok bool) {
	if !(math.Abs(x) < 1e6) {
		return dd.Float{}, dd.Float{}, false
	}
	k := math.Round(x / (math.Pi / 2))
	r := dd.Of(x).Add(dd.HalfPi.Mul(dd.Of(-k)))
	square := r.Mul(r).Mul(dd.Of(-1))
	sine, cosine = dd.Of(1), dd.Of(1)
	for n := 26; n > 0; n -= 2 {
		cosine = cosine.Mul(square).Mul(inverses[n]).Mul(inverses[n-1]).Add(dd.Of(1))
		sine = sine.Mul(square).Mul(inverses[n]).Mul(inverses[n+1]).Add(dd.Of(1))
	}
	sine = sine.Mul(r)
	for range (int(k)%4 + 4) % 4 {
		sine, cosine = cosine, sine.Mul(dd.Of(-1))
	}
	return sine, cosine, true
}

// Sin returns the sine of x.
func Sin(x float64) float64 {
	if s, _, ok := sineAndCosine(x); ok && x != 0 {
		return s.Hi
	}
	return math.Sin(x)
}

// Cos returns the cosine of x.
func Cos(x float64) float64 {
	if _, c, ok := sineAndCosine(x); ok {
		return c.Hi
	}
	return math.Cos(x)
}

// Tan returns the tangent of x.
func Tan(x float64) float64 {
	if s, c, ok := sineAndCosine(x); ok && x != 0 {
		return s.Div(c).Hi
	}
	return math.Tan(x)
}

// The inverse functions refine the result of package math with one step of Newton's method.

// Atan2 returns the arc tangent of y/x, in the quadrant of the point (x, y).
func Atan2(y, x float64) float64 {
	angle := math.Atan2(y, x)
	s, c, _ := sineAndCosine(angle)
	correction := c.Mul(dd.Of(y)).Add(s.Mul(dd.Of(-x))).Hi / (x*c.Hi + y*s.Hi)
	if math.Abs(correction) < 1e-10 { // false for NaN, which infinite or zero arguments produce
		return angle + correction
	}
	return angle
}

// Atan returns the arc tangent of x.
func Atan(x float64) float64 { return Atan2(x, 1) }

// Asin returns the arc sine of x.
func Asin(x float64) float64 {
	angle := math.Asin(x)
	if s, c, _ := sineAndCosine(angle); c.Hi > 1e-3 {
		return angle + dd.Of(x).Add(s.Mul(dd.Of(-1))).Hi/c.Hi
	}
	return angle
}

// Acos returns the arc cosine of x.
func Acos(x float64) float64 {
	angle := math.Acos(x)
	if s, c, _ := sineAndCosine(angle); s.Hi > 1e-3 {
		return angle + c.Add(dd.Of(-x)).Hi/s.Hi
	}
	return angle
}
