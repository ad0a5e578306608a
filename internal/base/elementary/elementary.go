// Package elementary has elementary functions that round as the C library does: to the nearest number, in all but a few
// cases of a thousand. Those of package math are more often off in the last place, which shows in the results of Lua
// scripts and in search scores. The functions here calculate in double-double arithmetic.
package elementary

import "math"

// Pow is a ^ b.
func Pow(a, b float64) float64 {
	switch {
	case b == 2:
		return a * a
	case a > 0 && b == 0.5:
		return math.Sqrt(a)
	}
	whole := math.Round(b)
	if !(math.Abs(a) > 0) || math.IsInf(a, 0) || math.IsInf(b, 0) || math.IsNaN(b) || a < 0 && whole != b {
		return math.Pow(a, b)
	}
	if whole == b && math.Abs(b) <= 1<<10 {
		if f := wholePower(a, int(b)); !math.IsInf(f, 0) && !math.IsNaN(f) && math.Abs(f) > 1e-290 {
			return f
		}
	}
	exponent := logarithm(math.Abs(a)).times(pair{b, 0})
	if math.Abs(exponent.high) > 700 || math.IsNaN(exponent.low) {
		return math.Pow(a, b)
	}
	f := exponential(exponent)
	if a < 0 && math.Mod(b, 2) != 0 {
		f = -f
	}
	return f
}

// wholePower is a ^ n with the precision of two float64.
func wholePower(a float64, n int) float64 {
	result, square := pair{1, 0}, pair{a, 0}
	for m := max(n, -n); m > 0; m >>= 1 {
		if m&1 != 0 {
			result = result.times(square)
		}
		square = square.times(square)
	}
	if n >= 0 {
		return result.high
	}
	inverse := 1 / result.high
	return inverse + inverse*(math.FMA(-inverse, result.high, 1)-inverse*result.low)
}

// pair is the sum of two numbers, the second of which is at most half a unit of the last place of the first.
type pair struct{ high, low float64 }

func (p pair) times(q pair) pair {
	high := p.high * q.high
	return sumOf(high, math.FMA(p.high, q.high, -high)+(p.high*q.low+p.low*q.high))
}

func (p pair) plus(q pair) pair {
	high := p.high + q.high
	part := high - p.high
	return sumOf(high, (p.high-(high-part))+(q.high-part)+(p.low+q.low))
}

func (p pair) over(q pair) pair {
	first := p.high / q.high
	rest := p.plus(q.times(pair{-first, 0}))
	return sumOf(first, rest.high/q.high)
}

// sumOf is the sum of two numbers, the second of which is small.
func sumOf(high, low float64) pair {
	sum := high + low
	return pair{sum, low - (sum - high)}
}

var log2 = pair{math.Ln2, 2.3190468138462996e-17}

// inverses are 1/n.
var inverses = func() (list [32]pair) {
	for n := 1; n < len(list); n++ {
		list[n] = pair{1, 0}.over(pair{float64(n), 0})
	}
	return list
}()

// logarithm is the natural logarithm of a positive number: that of f * 2^e, with f near 1, is 2 (s + s³/3 + s⁵/5 + ...)
// + e log 2 for s = (f-1) / (f+1).
func logarithm(a float64) pair {
	f, e := math.Frexp(a)
	if f < math.Sqrt2/2 {
		f, e = 2*f, e-1
	}
	s := pair{f - 1, 0}.over(pair{f, 0}.plus(pair{1, 0}))
	square := s.times(s)
	sum := inverses[31]
	for n := 29; n > 0; n -= 2 {
		sum = sum.times(square).plus(inverses[n])
	}
	return sum.times(s).times(pair{2, 0}).plus(log2.times(pair{float64(e), 0}))
}

// Exp is e ^ x.
func Exp(x float64) float64 {
	if !(math.Abs(x) < 700) {
		return math.Exp(x)
	}
	return exponential(pair{x, 0})
}

// Log is the natural logarithm.
func Log(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 0) {
		return math.Log(x)
	}
	return logarithm(x).high
}

// Log10 is rounded in the steps of C's library: those of the exponent and of the rest.
func Log10(x float64) float64 {
	if !(x > 0) || math.IsInf(x, 0) {
		return math.Log10(x)
	}
	rest, exponent := math.Frexp(x)
	if exponent > 0 {
		rest, exponent = 2*rest, exponent-1
	}
	const high, low = 3.01029995663611771306e-01, 3.69423907715893078616e-13 // of the decimal logarithm of 2
	n := float64(exponent)
	small := float64(n*low) + float64((1/math.Ln10)*Log(rest))
	return small + float64(n*high)
}

// exponential is e ^ p, by the series 1 + r (1 + r/2 (1 + r/3 (...))) for a small r = (p - k log 2) / 16.
func exponential(p pair) float64 {
	k := math.Round(p.high / math.Ln2)
	r := p.plus(log2.times(pair{-k, 0})).times(pair{1.0 / 16, 0})
	sum := pair{1, 0}
	for n := 12; n > 0; n-- {
		sum = sum.times(r).times(inverses[n]).plus(pair{1, 0})
	}
	for range 4 {
		sum = sum.times(sum)
	}
	return math.Ldexp(sum.high, int(k))
}

var quarterTurn = pair{math.Pi / 2, 6.123233995736766e-17}

// sineAndCosine returns the sine and the cosine of x, by their series for the rest of x behind k quarters of a turn; ok
// is false if x is too large for that.
func sineAndCosine(x float64) (sine, cosine pair, ok bool) {
	if !(math.Abs(x) < 1e6) {
		return pair{}, pair{}, false
	}
	k := math.Round(x / (math.Pi / 2))
	r := pair{x, 0}.plus(quarterTurn.times(pair{-k, 0}))
	square := r.times(r).times(pair{-1, 0})
	sine, cosine = pair{1, 0}, pair{1, 0}
	for n := 26; n > 0; n -= 2 {
		cosine = cosine.times(square).times(inverses[n]).times(inverses[n-1]).plus(pair{1, 0})
		sine = sine.times(square).times(inverses[n]).times(inverses[n+1]).plus(pair{1, 0})
	}
	sine = sine.times(r)
	for range (int(k)%4 + 4) % 4 {
		sine, cosine = cosine, sine.times(pair{-1, 0})
	}
	return sine, cosine, true
}

// Sin returns the sine of x.
func Sin(x float64) float64 {
	if s, _, ok := sineAndCosine(x); ok && x != 0 {
		return s.high
	}
	return math.Sin(x)
}

// Cos returns the cosine of x.
func Cos(x float64) float64 {
	if _, c, ok := sineAndCosine(x); ok {
		return c.high
	}
	return math.Cos(x)
}

// Tan returns the tangent of x.
func Tan(x float64) float64 {
	if s, c, ok := sineAndCosine(x); ok && x != 0 {
		return s.over(c).high
	}
	return math.Tan(x)
}

// The inverse functions are those of package math with what is missing to the value whose sine, cosine or tangent is
// the argument.

// Atan2 returns the arc tangent of y/x, in the quadrant of the point (x, y).
func Atan2(y, x float64) float64 {
	angle := math.Atan2(y, x)
	s, c, _ := sineAndCosine(angle)
	missing := c.times(pair{y, 0}).plus(s.times(pair{-x, 0})).high / (x*c.high + y*s.high)
	if math.Abs(missing) < 1e-10 { // or it is none: there are infinite arguments, and zeros
		return angle + missing
	}
	return angle
}

// Atan returns the arc tangent of x.
func Atan(x float64) float64 { return Atan2(x, 1) }

// Asin returns the arc sine of x.
func Asin(x float64) float64 {
	angle := math.Asin(x)
	if s, c, _ := sineAndCosine(angle); c.high > 1e-3 {
		return angle + pair{x, 0}.plus(s.times(pair{-1, 0})).high/c.high
	}
	return angle
}

// Acos returns the arc cosine of x.
func Acos(x float64) float64 {
	angle := math.Acos(x)
	if s, c, _ := sineAndCosine(angle); s.high > 1e-3 {
		return angle + c.plus(pair{-x, 0}).high/s.high
	}
	return angle
}
