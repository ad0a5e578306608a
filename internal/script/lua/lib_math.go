package lua

import (
	"math"

	"vermilion/internal/base/elementary"
)

// mathUnary wraps a function of one number as a library function.
func mathUnary(f func(float64) float64) Native {
	return func(c Call) int {
		x := c.Number(1)
		y := f(x)
		if math.IsNaN(y) {
			y = nanResult(x, x)
		}
		return c.ReturnNumber(y)
	}
}

// mathUnaryPositiveNaN is like mathUnary, for functions whose C versions return a NaN with a clear sign bit on a domain
// error.
func mathUnaryPositiveNaN(f func(float64) float64) Native {
	return func(c Call) int {
		x := c.Number(1)
		y := f(x)
		switch {
		case math.IsNaN(x):
			y = x
		case math.IsNaN(y):
			y = -defaultNaN
		}
		return c.ReturnNumber(y)
	}
}

// mathBinary wraps a function of two numbers as a library function. The second argument is checked first, so that it is
// the one reported if both are invalid, as in PUC-Rio's library.
func mathBinary(f func(a, b float64) float64) Native {
	return func(c Call) int {
		b := c.Number(2)
		a := c.Number(1)
		y := f(a, b)
		if math.IsNaN(y) {
			y = nanResult(a, b)
		}
		return c.ReturnNumber(y)
	}
}

var mathFunctions = []libraryFunc{
	{"abs", func(c Call) int { return c.ReturnNumber(math.Abs(c.Number(1))) }},
	{"acos", mathUnaryPositiveNaN(elementary.Acos)}, {"asin", mathUnaryPositiveNaN(elementary.Asin)},
	{"atan2", atan2}, {"atan", mathUnary(elementary.Atan)},
	{"ceil", mathUnary(math.Ceil)}, {"cosh", mathUnary(math.Cosh)}, {"cos", mathUnary(elementary.Cos)},
	{"deg", mathUnary(func(f float64) float64 { return f / (math.Pi / 180) })},
	{"exp", mathUnary(elementary.Exp)}, {"floor", mathUnary(math.Floor)}, {"fmod", mathBinary(math.Mod)},
	{"frexp", func(c Call) int {
		fraction, exponent := math.Frexp(c.Number(1))
		return c.Return(Number(fraction), Number(float64(exponent)))
	}},
	{"ldexp", func(c Call) int {
		exponent := c.Int32(2)
		return c.ReturnNumber(math.Ldexp(c.Number(1), exponent))
	}},
	{"log10", mathUnaryPositiveNaN(elementary.Log10)}, {"log", mathUnary(elementary.Log)},
	{"max", func(c Call) int { return mathExtreme(c, func(a, b float64) bool { return a > b }) }},
	{"min", func(c Call) int { return mathExtreme(c, func(a, b float64) bool { return a < b }) }},
	{"modf", modf}, {"pow", mathBinary(power)},
	{"rad", mathUnary(func(f float64) float64 { return f * (math.Pi / 180) })},
	{"sinh", mathUnary(math.Sinh)}, {"sin", mathUnary(elementary.Sin)}, {"sqrt", mathUnary(math.Sqrt)},
	{"tanh", mathUnary(math.Tanh)}, {"tan", mathUnary(elementary.Tan)},
}

// power returns a ^ b.
func power(a, b float64) float64 {
	f := elementary.Pow(a, b)
	if math.IsNaN(f) {
		return nanResult(a, b)
	}
	return f
}

func atan2(c Call) int {
	x := c.Number(2)
	y := c.Number(1)
	if math.IsNaN(x) || math.IsNaN(y) {
		return c.ReturnNumber(nanResult(x, y))
	}
	return c.ReturnNumber(elementary.Atan2(y, x))
}

func modf(c Call) int {
	f := c.Number(1)
	if math.IsInf(f, 0) {
		return c.Return(Number(f), Number(math.Copysign(0, f)))
	}
	whole, fraction := math.Modf(f)
	return c.Return(Number(whole), Number(math.Copysign(fraction, f)))
}

// mathExtreme implements math.max and math.min. It returns the best argument, where isBetter(a, b) reports whether a is
// preferable to b.
func mathExtreme(c Call, isBetter func(a, b float64) bool) int {
	best := c.Number(1)
	for i := 2; i <= c.n; i++ {
		if f := c.Number(i); isBetter(f, best) {
			best = f
		}
	}
	return c.ReturnNumber(best)
}

func openMath() *Table {
	t := library(mathFunctions)
	t.SetField("pi", Number(math.Pi))
	t.SetField("huge", Number(math.Inf(1)))
	t.SetField("mod", t.Field("fmod"))
	return t
}
