package script

import (
	"fmt"
	"math"
	"math/bits"

	"vermilion/internal/script/lua"
)

// bitFunctions is the bit library (LuaBitOp), which operates on 32-bit integers.
var bitFunctions = []libraryFunc{
	{"arshift", shift(func(b, n uint32) uint32 { return uint32(int32(b) >> n) })},
	{"band", combine(func(a, b uint32) uint32 { return a & b })},
	{"bnot", func(c call) int { return c.returnBits(^c.bits(1)) }},
	{"bor", combine(func(a, b uint32) uint32 { return a | b })},
	{"bswap", func(c call) int { return c.returnBits(bits.ReverseBytes32(c.bits(1))) }},
	{"bxor", combine(func(a, b uint32) uint32 { return a ^ b })},
	{"lshift", shift(func(b, n uint32) uint32 { return b << n })},
	{"rol", shift(func(b, n uint32) uint32 { return bits.RotateLeft32(b, int(n)) })},
	{"ror", shift(func(b, n uint32) uint32 { return bits.RotateLeft32(b, -int(n)) })},
	{"rshift", shift(func(b, n uint32) uint32 { return b >> n })},
	{"tobit", func(c call) int { return c.returnBits(c.bits(1)) }},
	{"tohex", toHex},
}

// bits rounds argument i to an integer and returns its low 32 bits.
func (c call) bits(i int) uint32 {
	// adding this constant rounds a float64 and leaves the integer in the low bits of the mantissa
	const magic = 1<<52 + 1<<51
	return uint32(math.Float64bits(c.Number(i) + magic))
}

func (c call) returnBits(b uint32) int {
	return c.ReturnNumber(float64(int32(b)))
}

// combine returns a library function that combines all its arguments with the binary operation f.
func combine(f func(a, b uint32) uint32) function {
	return func(c call) int {
		b := c.bits(1)
		for i := c.Len(); i > 1; i-- {
			b = f(b, c.bits(i))
		}
		return c.returnBits(b)
	}
}

// shift returns a library function that applies f to a value and a shift count. The count is taken modulo 32.
func shift(f func(b, n uint32) uint32) function {
	return func(c call) int { return c.returnBits(f(c.bits(1), c.bits(2)&31)) }
}

// toHex implements bit.tohex(b [, digits]). A negative digit count selects uppercase.
func toHex(c call) int {
	b := c.bits(1)
	digits := 8
	layout := "%0*x"
	if c.Len() > 1 {
		digits = int(int32(c.bits(2)))
	}
	if digits < 0 {
		digits, layout = -digits, "%0*X"
	}
	digits = min(digits, 8)
	text := fmt.Sprintf(layout, 8, b)
	return c.Return(lua.String(text[8-max(digits, 0):]))
}
