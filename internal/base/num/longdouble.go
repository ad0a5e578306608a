package num

import (
	"math"
	"math/big"
	"math/bits"
)

// LongDouble is a number in the x87 80-bit extended format, which Redis uses for INCRBYFLOAT and HINCRBYFLOAT. The zero
// value is 0.
type LongDouble struct {
	mant uint64 // |value| = mant * 2^exp; the top bit is set, except in zero and denormals
	exp  int32  // minExp .. maxExp; 0 if mant is 0
	neg  bool
	kind kind
}

type kind uint8

const (
	finite kind = iota
	infinite
	notANumber
)

const (
	minExp = -16445 // exponent of denormals and of the smallest normal numbers
	maxExp = 16320

	// Redis rejects a long double whose text has maxLongDoubleLen bytes or more.
	maxLongDoubleLen = 5 * 1024
)

// MaxLongDouble is the largest finite LongDouble.
var MaxLongDouble = LongDouble{mant: math.MaxUint64, exp: maxExp}

// LongDoubleFromInt converts n exactly.
func LongDoubleFromInt(n int64) LongDouble {
	if n < 0 {
		return roundWide(wide{lo: -uint64(n)}, 0, true)
	}
	return roundWide(wide{lo: uint64(n)}, 0, false)
}

// ParseLongDouble parses b as INCRBYFLOAT does. It is like [ParseFloat] with the range of a long double, and rejects
// input of 5120 bytes or more.
func ParseLongDouble(b []byte) (x LongDouble, ok bool) {
	if len(b) >= maxLongDoubleLen {
		return x, false
	}
	if n, ok := ParseInt(b); ok {
		return LongDoubleFromInt(n), true
	}
	t, ok := scanFloat(b)
	switch {
	case !ok:
		return x, false
	case t.inf:
		return LongDouble{kind: infinite, neg: t.neg}, true
	case t.zero:
		return LongDouble{neg: t.neg}, true
	case t.exp > 1<<15 || t.exp < -1<<15:
		return x, false // out of range, whether t.exp is a power of 10 or of 2
	case t.hex:
		w, exp := t.hexBits()
		x = roundWide(w, exp, t.neg)
	default:
		x = t.decimalLongDouble()
	}
	if x.kind != finite || x.mant == 0 {
		return LongDouble{}, false // overflow, or underflow to zero
	}
	return x, true
}

// IsNaNOrInf reports whether x is NaN or infinite.
func (x LongDouble) IsNaNOrInf() bool { return x.kind != finite }

// Float64 returns the nearest float64, or an infinity if x is out of range.
func (x LongDouble) Float64() float64 {
	f := math.Ldexp(float64(x.mant), int(x.exp))
	switch {
	case x.kind == infinite:
		f = math.Inf(1)
	case x.kind == notANumber:
		return math.NaN()
	}
	if x.neg {
		return -f
	}
	return f
}

// Neg returns -x.
func (x LongDouble) Neg() LongDouble {
	x.neg = !x.neg
	return x
}

// Less reports whether x < y. It returns false if either is NaN.
func (x LongDouble) Less(y LongDouble) bool {
	d := x.Add(y.Neg()) // a nonzero difference never rounds to 0, so the sign of d is reliable
	return d.neg && (d.mant != 0 || d.kind == infinite)
}

// Add returns x + y, rounded to nearest, half to even.
func (x LongDouble) Add(y LongDouble) LongDouble {
	if x.kind != finite || y.kind != finite {
		return x.addNonFinite(y)
	}
	if y.mant == 0 || x.mant == 0 {
		return x.addZero(y)
	}
	if y.exp > x.exp || (y.exp == x.exp && y.mant > x.mant) {
		x, y = y, x
	}
	// Align the mantissas in 128 bits, leaving the top bit free for a carry. x loses no bits. Any bits shifted out of y
	// set the lowest bit (the sticky bit), which affects only the rounding.
	a := wide{hi: x.mant >> 1, lo: x.mant << 63}
	b := wide{hi: y.mant >> 1, lo: y.mant << 63}.shiftRightSticky(uint(x.exp - y.exp))
	if x.neg == y.neg {
		a = a.add(b)
	} else {
		a = a.sub(b)
	}
	if a == (wide{}) {
		return LongDouble{} // x - x is +0
	}
	return roundWide(a, int64(x.exp)-63, x.neg)
}

func (x LongDouble) addNonFinite(y LongDouble) LongDouble {
	switch {
	case x.kind == notANumber || y.kind == notANumber,
		x.kind == infinite && y.kind == infinite && x.neg != y.neg:
		return LongDouble{kind: notANumber}
	case x.kind == infinite:
		return x
	}
	return y
}

func (x LongDouble) addZero(y LongDouble) LongDouble {
	switch {
	case y.mant != 0:
		return y
	case x.mant != 0:
		return x
	}
	return LongDouble{neg: x.neg && y.neg}
}

// decimalLongDouble rounds a decimal text that is neither zero nor infinite.
func (t *floatText) decimalLongDouble() LongDouble {
	digits, n := uint64(0), 0
	for _, c := range t.mant {
		if c == '.' {
			continue
		}
		n++
		if n > 19 {
			return t.longDecimal()
		}
		digits = digits*10 + uint64(c-'0')
	}
	scale := t.exp + 1 - int64(n) // |t| = digits * 10^scale
	if scale < -maxPow5 || scale > maxPow5 {
		return t.longDecimal()
	}
	if scale >= 0 {
		hi, lo := bits.Mul64(digits, pow5[scale])
		return roundWide(wide{hi, lo}, scale, t.neg)
	}
	return roundQuotient(digits, pow5[-scale], scale, t.neg)
}

const maxPow5 = 27

// pow5 holds the powers of five that fit a uint64.
var pow5 = func() (p [maxPow5 + 1]uint64) {
	p[0] = 1
	for i := 1; i < len(p); i++ {
		p[i] = p[i-1] * 5
	}
	return p
}()

// roundQuotient returns a/b * 2^exp, rounded once. Neither a nor b is 0.
func roundQuotient(a, b uint64, exp int64, neg bool) LongDouble {
	sa, sb := bits.LeadingZeros64(a), bits.LeadingZeros64(b)
	a, b = a<<sa, b<<sb
	exp += int64(sb - sa)
	// Both a and b now have their top bit set. If a >= b, halve a, so that the quotient has exactly 64 bits. A second
	// division yields 64 more bits.
	hi, lo := a, uint64(0)
	if a >= b {
		hi, lo = a>>1, a<<63
		exp++
	}
	q, r := bits.Div64(hi, lo, b)
	q2, r := bits.Div64(r, 0, b)
	if r != 0 {
		q2 |= 1
	}
	return roundWide(wide{q, q2}, exp-128, neg)
}

// longDecimal converts any number of digits, using exact big-integer arithmetic.
func (t *floatText) longDecimal() LongDouble {
	text := make([]byte, 0, len(t.mant))
	for _, c := range t.mant {
		if c != '.' {
			text = append(text, c)
		}
	}
	n, _ := new(big.Int).SetString(string(text), 10)
	scale := t.exp + 1 - int64(len(text))
	power := new(big.Int).Exp(big.NewInt(5), big.NewInt(max(scale, -scale)), nil)
	if scale >= 0 {
		return roundBig(n.Mul(n, power), false, scale, t.neg)
	}
	// Scale n so that the quotient has at least 128 bits. A nonzero remainder sets the sticky bit.
	shift := max(0, 129+power.BitLen()-n.BitLen())
	n.Lsh(n, uint(shift))
	_, rest := n.QuoRem(n, power, new(big.Int))
	return roundBig(n, rest.Sign() != 0, scale-int64(shift), t.neg)
}

// roundBig rounds n * 2^exp to a LongDouble, for n > 0. If sticky is true, the exact value is slightly larger than
// that, and n must have more than 128 bits.
func roundBig(n *big.Int, sticky bool, exp int64, neg bool) LongDouble {
	if excess := n.BitLen() - 128; excess > 0 {
		sticky = sticky || int(n.TrailingZeroBits()) < excess
		n.Rsh(n, uint(excess))
		exp += int64(excess)
	}
	var raw [16]byte
	n.FillBytes(raw[:])
	w := wideFromBytes(raw)
	if sticky {
		w.lo |= 1
	}
	return roundWide(w, exp, neg)
}

// roundWide returns w * 2^exp, rounded to nearest, half to even.
func roundWide(w wide, exp int64, neg bool) LongDouble {
	if w == (wide{}) {
		return LongDouble{neg: neg}
	}
	w, exp = w.normalize(exp)
	drop := max(64, minExp-exp)
	mant := w.roundOff(uint(min(drop, 129)))
	exp += drop
	if mant == 0 {
		// The value either underflowed, or rounding up carried out of the top bit.
		if drop > 64 {
			return LongDouble{neg: neg}
		}
		mant = 1 << 63
		exp++
	}
	if exp > maxExp {
		return LongDouble{kind: infinite, neg: neg}
	}
	return LongDouble{mant: mant, exp: int32(exp), neg: neg}
}

// AppendHuman appends x as INCRBYFLOAT formats it: like C's "%.17Lf" without trailing zeros. It never uses an exponent,
// so tiny values become "0". NaN, which Redis never prints, is "nan".
func (x LongDouble) AppendHuman(dst []byte) []byte {
	switch x.kind {
	case infinite:
		if x.neg {
			return append(dst, "-inf"...)
		}
		return append(dst, "inf"...)
	case notANumber:
		return append(dst, "nan"...)
	}
	if x.exp > 0 {
		return x.appendBigInteger(dst)
	}
	whole, fraction := x.split()
	if whole == 0 && fraction == 0 {
		return append(dst, '0')
	}
	if x.neg {
		dst = append(dst, '-')
	}
	dst = AppendUint(dst, whole)
	if fraction == 0 {
		return dst
	}
	var digits [18]byte
	digits[0] = '.'
	for i := 17; i > 0; i-- {
		digits[i] = byte('0' + fraction%10)
		fraction /= 10
	}
	end := len(digits)
	for digits[end-1] == '0' {
		end--
	}
	return append(dst, digits[:end]...)
}

// split returns the integer part of |x| and its rounded fraction in units of 10^-17. x.exp must be <= 0.
func (x LongDouble) split() (whole, fraction uint64) {
	const unit = 1e17
	shift := uint(-x.exp)
	fractionBits := x.mant
	if shift < 64 {
		whole = x.mant >> shift
		fractionBits = x.mant & (1<<shift - 1)
	}
	hi, lo := bits.Mul64(fractionBits, unit)
	fraction = wide{hi, lo}.roundOff(min(shift, 129))
	if fraction == unit {
		return whole + 1, 0
	}
	return whole, fraction
}

// appendBigInteger appends x, an integer of more than 64 bits.
func (x LongDouble) appendBigInteger(dst []byte) []byte {
	n := new(big.Int).SetUint64(x.mant)
	n.Lsh(n, uint(x.exp))
	if x.neg {
		n.Neg(n)
	}
	return n.Append(dst, 10)
}

// LongDoubleFromFloat converts f exactly. f must not be NaN.
func LongDoubleFromFloat(f float64) LongDouble {
	if math.IsInf(f, 0) {
		return LongDouble{kind: infinite, neg: f < 0}
	}
	fraction, exp := math.Frexp(math.Abs(f))
	return roundWide(wide{lo: uint64(math.Ldexp(fraction, 64-11))}, int64(exp)-64+11, math.Signbit(f))
}

// Int truncates x to an integer, and reports whether the result fits in an int64.
func (x LongDouble) Int() (n int64, ok bool) {
	switch {
	case x.kind != finite:
		return 0, false
	case x.mant == 0 || x.exp <= -64:
		return 0, true
	case x.exp > 0 || (x.exp == 0 && !(x.neg && x.mant == 1<<63)):
		return 0, false // too large, because the top bit of the mantissa is set
	}
	n = int64(x.mant >> -x.exp)
	if x.neg {
		n = -n
	}
	return n, true
}

// AppendGeneral appends x like C's "%.17Lg", with up to 17 significant digits. It uses an exponent if the magnitude of
// x is below 1e-4 or at least 1e17.
func (x LongDouble) AppendGeneral(dst []byte) []byte {
	if x.kind != finite {
		return x.AppendHuman(dst)
	}
	f := new(big.Float).SetPrec(64).SetUint64(x.mant)
	f.SetMantExp(f, int(x.exp))
	if x.neg {
		f.Neg(f)
	}
	return f.Append(dst, 'g', 17)
}
