package num

import (
	"math"
	"math/bits"
)

// shortestDigits appends to dst the decimal digits of the positive number f, such that digits * 10^scale round-trips to
// f.
//
// Like Redis, it uses Grisu2 (Florian Loitsch, "Printing Floating-Point Numbers Quickly and Accurately with Integers",
// 2010), which nearly always finds the shortest digits. Package strconv cannot be used, because it always finds the
// shortest and closest digits and therefore differs from Redis for about one number in a hundred. For example, it
// prints 4434.900000000001 where Redis prints 4434.9000000000005.
//
//	lower        w        upper       every number between lower and upper rounds to f
//	--|----------|----------|--
//	      ^ digits are generated from upper until the remainder fits in this interval
func shortestDigits(dst []byte, f float64) (digits []byte, scale int) {
	const hidden = 1 << 52 // the implicit leading bit of the mantissa
	mantissa, exponent := math.Float64bits(f)&(hidden-1), int(math.Float64bits(f)>>52)-1075
	if exponent > -1075 {
		mantissa |= hidden
	} else {
		exponent++
	}
	shift := bits.LeadingZeros64(mantissa)
	w := mantissa << shift
	upper := (2*mantissa + 1) << (shift - 1)
	lower := (2*mantissa - 1) << (shift - 1)
	if mantissa == hidden {
		lower = (4*mantissa - 1) << (shift - 2) // just below a power of two, floats are spaced half as far apart
	}
	power, fracBits, scale := powerFor(exponent - shift)
	w = scaled(w, power)
	upper = scaled(upper, power) - 1
	lower = scaled(lower, power) + 1

	exactDist, delta := upper-w, upper-lower
	whole, rest := upper>>fracBits, upper&(1<<fracBits-1)
	for digitExp := Len(int64(whole)) - 1; digitExp >= 0; digitExp-- { // whole is at least 4
		unit := pow10[digitExp]
		dst = append(dst, byte('0'+whole/unit))
		whole %= unit
		if digitsDist := whole<<fracBits + rest; digitsDist <= delta {
			roundLastDigit(dst, digitsDist, delta, exactDist, unit<<fracBits)
			return dst, scale + digitExp
		}
	}
	for digitExp := -1; ; digitExp-- {
		rest = rest * 10
		delta = delta * 10
		exactDist = exactDist * 10
		dst = append(dst, byte('0'+rest>>fracBits))
		rest &= 1<<fracBits - 1
		if rest < delta {
			roundLastDigit(dst, rest, delta, exactDist, 1<<fracBits)
			return dst, scale + digitExp
		}
	}
}

// roundLastDigit decrements the last digit as long as that moves the generated number closer to the exact number. unit
// is the place value of the last digit. The other parameters are distances below the upper bound of the rounding
// interval:
//
//	digitsDist   to the generated number
//	exactDist    to the exact number
//	delta        to the lower bound
func roundLastDigit(digits []byte, digitsDist, delta, exactDist, unit uint64) {
	for digitsDist < exactDist && delta-digitsDist >= unit &&
		(digitsDist+unit < exactDist || exactDist-digitsDist > digitsDist+unit-exactDist) {
		digits[len(digits)-1]--
		digitsDist += unit
	}
}

// scaled returns the rounded upper 64 bits of x*power.
func scaled(x, power uint64) uint64 {
	hi, lo := bits.Mul64(x, power)
	return hi + lo>>63
}

// powerFor selects the cached power of ten for a mantissa with the given binary exponent. The product of the mantissa
// and that power has fracBits fractional bits (32 to 60), and must be multiplied by 10^scale to give the original
// number.
func powerFor(exponent int) (power uint64, fracBits, scale int) {
	const minPoint, maxPoint = 32, 60
	i := (int(-float64(exponent+len(powersOfTen))*(math.Ln2/math.Ln10)) - firstPower) / powerStep
	for {
		k := firstPower + i*powerStep
		// The mantissa of 10^k has the binary exponent floor(k*log2(10)) - 63, and 217706/2^16 approximates log2(10).
		fracBits = -(exponent + (k*217706>>16 - 63) + 64)
		switch {
		case fracBits > maxPoint:
			i++
		case fracBits < minPoint:
			i--
		default:
			return powersOfTen[i], fracBits, -k
		}
	}
}

const (
	firstPower = -348
	powerStep  = 8
)

// powersOfTen holds the mantissas of 10^-348, 10^-340, ..., 10^340, rounded to 64 bits.
var powersOfTen = [...]uint64{
	0xfa8fd5a0081c0288, 0xbaaee17fa23ebf76, 0x8b16fb203055ac76, 0xcf42894a5dce35ea, 0x9a6bb0aa55653b2d,
	0xe61acf033d1a45df, 0xab70fe17c79ac6ca, 0xff77b1fcbebcdc4f, 0xbe5691ef416bd60c, 0x8dd01fad907ffc3c,
	0xd3515c2831559a83, 0x9d71ac8fada6c9b5, 0xea9c227723ee8bcb, 0xaecc49914078536d, 0x823c12795db6ce57,
	0xc21094364dfb5637, 0x9096ea6f3848984f, 0xd77485cb25823ac7, 0xa086cfcd97bf97f4, 0xef340a98172aace5,
	0xb23867fb2a35b28e, 0x84c8d4dfd2c63f3b, 0xc5dd44271ad3cdba, 0x936b9fcebb25c996, 0xdbac6c247d62a584,
	0xa3ab66580d5fdaf6, 0xf3e2f893dec3f126, 0xb5b5ada8aaff80b8, 0x87625f056c7c4a8b, 0xc9bcff6034c13053,
	0x964e858c91ba2655, 0xdff9772470297ebd, 0xa6dfbd9fb8e5b88f, 0xf8a95fcf88747d94, 0xb94470938fa89bcf,
	0x8a08f0f8bf0f156b, 0xcdb02555653131b6, 0x993fe2c6d07b7fac, 0xe45c10c42a2b3b06, 0xaa242499697392d3,
	0xfd87b5f28300ca0e, 0xbce5086492111aeb, 0x8cbccc096f5088cc, 0xd1b71758e219652c, 0x9c40000000000000,
	0xe8d4a51000000000, 0xad78ebc5ac620000, 0x813f3978f8940984, 0xc097ce7bc90715b3, 0x8f7e32ce7bea5c70,
	0xd5d238a4abe98068, 0x9f4f2726179a2245, 0xed63a231d4c4fb27, 0xb0de65388cc8ada8, 0x83c7088e1aab65db,
	0xc45d1df942711d9a, 0x924d692ca61be758, 0xda01ee641a708dea, 0xa26da3999aef774a, 0xf209787bb47d6b85,
	0xb454e4a179dd1877, 0x865b86925b9bc5c2, 0xc83553c5c8965d3d, 0x952ab45cfa97a0b3, 0xde469fbd99a05fe3,
	0xa59bc234db398c25, 0xf6c69a72a3989f5c, 0xb7dcbf5354e9bece, 0x88fcf317f22241e2, 0xcc20ce9bd35c78a5,
	0x98165af37b2153df, 0xe2a0b5dc971f303a, 0xa8d9d1535ce3b396, 0xfb9b7cd9a4a7443c, 0xbb764c4ca7a44410,
	0x8bab8eefb6409c1a, 0xd01fef10a657842c, 0x9b10a4e5e9913129, 0xe7109bfba19c0c9d, 0xac2820d9623bf429,
	0x80444b5e7aa7cf85, 0xbf21e44003acdd2d, 0x8e679c2f5e44ff8f, 0xd433179d9c8cb841, 0x9e19db92b4e31ba9,
	0xeb96bf6ebadf77d9, 0xaf87023b9bf0ee6b,
}
