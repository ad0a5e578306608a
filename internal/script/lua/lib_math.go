package lua

import (
	"math"

	"vermilion/internal/base/elementary"
)

// ofOne is a function of the library that maps one number to another.
func ofOne(f func(float64) float64) Native {
	return func(c Call) int {
		x := c.Number(1)
		y := f(x)
		if math.IsNaN(y) {
			y = nanOf(x, x)
		}
		return c.ReturnNumber(y)
	}
}

// ofOnePositive is ofOne for those whose NaN has another sign.
func ofOnePositive(f func(float64) float64) Native {
	return func(c Call) int {
		x := c.Number(1)
		y := f(x)
		switch {
		case math.IsNaN(x):
			y = x
		case math.IsNaN(y):
			y = -invalid
		}
		return c.ReturnNumber(y)
	}
}

// ofTwo is the same for two numbers. If both are wrong the error is about the second, as with PUC-Rio's library.
func ofTwo(f func(a, b float64) float64) Native {
	return func(c Call) int {
		b := c.Number(2)
		a := c.Number(1)
		y := f(a, b)
		if math.IsNaN(y) {
			y = nanOf(a, b)
		}
		return c.ReturnNumber(y)
	}
}

var mathFunctions = []entry{
	{"abs", func(c Call) int { return c.ReturnNumber(math.Abs(c.Number(1))) }},
	{"acos", ofOnePositive(elementary.Acos)}, {"asin", ofOnePositive(elementary.Asin)},
	{"atan2", angleOf}, {"atan", ofOne(elementary.Atan)},
	{"ceil", ofOne(math.Ceil)}, {"cosh", ofOne(math.Cosh)}, {"cos", ofOne(elementary.Cos)},
	{"deg", ofOne(func(f float64) float64 { return f / (math.Pi / 180) })},
	{"exp", ofOne(elementary.Exp)}, {"floor", ofOne(math.Floor)}, {"fmod", ofTwo(math.Mod)},
	{"frexp", func(c Call) int {
		fraction, exponent := math.Frexp(c.Number(1))
		return c.Return(Number(fraction), Number(float64(exponent)))
	}},
	{"ldexp", func(c Call) int {
		exponent := c.Int32(2)
		return c.ReturnNumber(math.Ldexp(c.Number(1), exponent))
	}},
	{"log10", ofOnePositive(elementary.Log10)}, {"log", ofOne(elementary.Log)},
	{"max", func(c Call) int { return most(c, func(a, b float64) bool { return a > b }) }},
	{"min", func(c Call) int { return most(c, func(a, b float64) bool { return a < b }) }},
	{"modf", modf}, {"pow", ofTwo(power)}, {"rad", ofOne(func(f float64) float64 { return f * (math.Pi / 180) })},
	{"sinh", ofOne(math.Sinh)}, {"sin", ofOne(elementary.Sin)}, {"sqrt", ofOne(math.Sqrt)},
	{"tanh", ofOne(math.Tanh)}, {"tan", ofOne(elementary.Tan)},
}

// power is a ^ b.
func power(a, b float64) float64 {
	f := elementary.Pow(a, b)
	if math.IsNaN(f) {
		return nanOf(a, b)
	}
	return f
}

func angleOf(c Call) int {
	x := c.Number(2)
	y := c.Number(1)
	if math.IsNaN(x) || math.IsNaN(y) {
		return c.ReturnNumber(nanOf(x, y))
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

// most is the argument that is before all others.
func most(c Call, before func(a, b float64) bool) int {
	best := c.Number(1)
	for i := 2; i <= c.n; i++ {
		if f := c.Number(i); before(f, best) {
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
