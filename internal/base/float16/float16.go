// Package float16 converts between float32 and the two common 16-bit floating-point formats: IEEE 754 binary16 (half
// precision: 5 exponent bits, 10 fraction bits) and bfloat16 (the upper 16 bits of a float32).
package float16

import "math"

// minSubnormal is the smallest positive binary16 number.
const minSubnormal = 1.0 / (1 << 24)

// Decode returns the value of the binary16 number x. The conversion is exact.
func Decode(x uint16) float32 {
	sign, rest := uint32(x>>15)<<31, uint32(x&0x7FFF)
	switch {
	case rest < 1<<10: // zero or subnormal
		return math.Float32frombits(math.Float32bits(float32(rest)*minSubnormal) | sign)
	case rest >= 31<<10: // infinity or NaN
		rest += (255 - 31 - 112) << 10
	}
	return math.Float32frombits((rest+112<<10)<<13 | sign)
}

// Encode returns the binary16 number nearest to x, rounding ties to even. Values out of range become infinite.
func Encode(x float32) uint16 {
	sign, b := uint16(math.Float32bits(x)>>16&0x8000), math.Float32bits(x)&^(1<<31)
	switch {
	case b > 0x7F800000: // NaN
		return sign | 0x7E00
	case b < 113<<23: // below 2^-14: the result is subnormal
		return sign | uint16(math.RoundToEven(float64(math.Float32frombits(b))/minSubnormal))
	}
	return sign | uint16(min((b+0xFFF+b>>13&1)>>13-112<<10, 31<<10))
}

// DecodeBFloat returns the value of the bfloat16 number x. The conversion is exact.
func DecodeBFloat(x uint16) float32 { return math.Float32frombits(uint32(x) << 16) }

// EncodeBFloat returns the bfloat16 number nearest to x, rounding ties to even.
func EncodeBFloat(x float32) uint16 {
	b := math.Float32bits(x)
	if x != x {
		return uint16(b>>16) | 1<<6 // set a fraction bit instead of rounding, which could turn a NaN into an infinity
	}
	return uint16((b + 0x7FFF + b>>16&1) >> 16)
}
