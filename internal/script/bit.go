package script

import (
	"fmt"
	"math"
	"math/bits"

	"vermilion/internal/script/lua"
)

// bitFunctions is the bit library (LuaBitOp), which operates on 32-bit integers.
var bitFunctions = []libraryFunc{
	{"arshift", shift(arshift)},
	{"band", combine(band)},
	{"bnot", func(c call) int { return c.returnBits(^c.bits(1)) }},
	{"bor", combine(bor)},
	{"bswap", func(c call) int { return c.returnBits(bits.ReverseBytes32(c.bits(1))) }},
	{"bxor", combine(bxor)},
	{"lshift", shift(lshift)},
	{"rol", shift(rol)},
	{"ror", shift(ror)},
	{"rshift", shift(rshift)},
	{"tobit", func(c call) int { return c.returnBits(c.bits(1)) }},
	{"tohex", toHex},
}

// bitOperator is a binary operation on 32-bit integers. Shift counts are taken modulo 32.
type bitOperator func(a, b uint32) uint32

func band(a, b uint32) uint32    { return a & b }
func bor(a, b uint32) uint32     { return a | b }
func bxor(a, b uint32) uint32    { return a ^ b }
func lshift(b, n uint32) uint32  { return b << (n & 31) }
func rshift(b, n uint32) uint32  { return b >> (n & 31) }
func arshift(b, n uint32) uint32 { return uint32(int32(b) >> (n & 31)) }
func rol(b, n uint32) uint32     { return bits.RotateLeft32(b, int(n&31)) }
func ror(b, n uint32) uint32     { return bits.RotateLeft32(b, -int(n&31)) }

// openBit returns the bit library.
func (m *vm) openBit() *lua.Table {
	t := m.library(bitFunctions)
	for name, f := range map[string]bitOperator{"band": band, "bor": bor, "bxor": bxor} {
		t.Field(name).AsFunction().SetShortcut(bitShortcut(f, math.MaxInt))
	}
	shifts := map[string]bitOperator{"lshift": lshift, "rshift": rshift, "arshift": arshift, "rol": rol, "ror": ror}
	for name, f := range shifts {
		t.Field(name).AsFunction().SetShortcut(bitShortcut(f, 2))
	}
	return t
}

// bitShortcut returns a shortcut that combines from 2 to maxArgs numbers with f.
func bitShortcut(f bitOperator, maxArgs int) lua.Shortcut {
	return func(args []lua.Value) (result float64, ok bool) {
		if len(args) < 2 || len(args) > maxArgs {
			return 0, false
		}
		x, ok := args[0].AsNumber()
		b := toBits(x)
		for i := 1; ok && i < len(args); i++ {
			x, ok = args[i].AsNumber()
			b = f(b, toBits(x))
		}
		return float64(int32(b)), ok
	}
}

// toBits rounds x to an integer and returns its low 32 bits.
func toBits(x float64) uint32 {
	// adding this constant rounds a float64 and leaves the integer in the low bits of the mantissa
	const magic = 1<<52 + 1<<51
	return uint32(math.Float64bits(x + magic))
}

// bits returns argument i, converted with toBits.
func (c call) bits(i int) uint32 { return toBits(c.Number(i)) }

func (c call) returnBits(b uint32) int {
	return c.ReturnNumber(float64(int32(b)))
}

// combine returns a library function that combines all its arguments with the binary operation f.
func combine(f bitOperator) function {
	return func(c call) int {
		b := c.bits(1)
		for i := c.Len(); i > 1; i-- {
			b = f(b, c.bits(i))
		}
		return c.returnBits(b)
	}
}

// shift returns a library function that applies f to a value and a shift count.
func shift(f bitOperator) function {
	return func(c call) int { return c.returnBits(f(c.bits(1), c.bits(2))) }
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
