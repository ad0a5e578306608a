package num

import (
	"math"
	"math/big"
	"math/rand/v2"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

func mustParse(t *testing.T, text string) LongDouble {
	t.Helper()
	x, ok := ParseLongDouble([]byte(text))
	if !ok {
		t.Fatalf("ParseLongDouble(%q) is refused", text)
	}
	return x
}

func TestLongDouble(t *testing.T) {
	for _, test := range []struct{ x, y, sum string }{
		{"0.1", "0.2", "0.3"}, {"10.50", "0.1", "10.6"}, {"5.0e3", "2.0e2", "5200"}, {"3", "1.000000000000000005", "4.00000000000000001"},
		{"0", "0", "0"}, {"-0", "-0", "0"}, {"1", "-1", "0"}, {"1e-30", "0", "0"}, {"-1e-30", "0", "0"}, {"0.00000000000000001", "0", "0.00000000000000001"},
		{"9223372036854775807", "1", "9223372036854775808"}, {"18446744073709551615", "1", "18446744073709551616"},
		// Ties round to even.
		{"18446744073709551616", "1", "18446744073709551616"}, {"18446744073709551616", "3", "18446744073709551620"},
		// Near ties.
		{"0x1p64", "0x1.0000000000000002p0", "18446744073709551618"}, {"18446744073709551620", "-0x1.0000000000000002p0", "18446744073709551618"},
		{"1e20", "0.5", "100000000000000000000"}, {"0x10", "0x.8", "16.5"}, {"1.999999999999999999", "0", "2"},
		{"-1e25", "0", "-10000000000000000000000000"}, {"0.5", "0.000000000000000005", "0.5"},
	} {
		got := string(mustParse(t, test.x).Add(mustParse(t, test.y)).AppendHuman([]byte("=")))
		if got != "="+test.sum {
			t.Errorf("%s + %s %s, want =%s", test.x, test.y, got, test.sum)
		}
	}
}

func TestLongDoubleNonFinite(t *testing.T) {
	inf, minus, one := mustParse(t, "inf"), mustParse(t, "-inf"), mustParse(t, "1")
	largest := mustParse(t, "0x1.fffffffffffffffep16383")
	for _, test := range []struct {
		x    LongDouble
		text string
	}{
		{inf, "inf"}, {minus, "-inf"}, {inf.Add(one), "inf"}, {one.Add(minus), "-inf"}, {inf.Add(inf), "inf"}, {inf.Add(minus), "nan"},
		{inf.Add(minus).Add(one), "nan"}, {largest.Add(largest), "inf"}, {largest.Add(mustParse(t, "0x1p16319")), "inf"},
	} {
		if got := string(test.x.AppendHuman(nil)); got != test.text || !test.x.IsNaNOrInf() {
			t.Errorf("%v prints as %q, want %q", test.x, got, test.text)
		}
	}
	if sum := largest.Add(mustParse(t, "0x1p16318")); sum.IsNaNOrInf() || sum != largest {
		t.Errorf("less than half a unit makes the largest %v", sum)
	}
	for _, text := range []string{"", " 1", "1 ", "nan", "1e5000", "1e-5000", "0x1p16384", "0x1p-16446", "0x1p99999", "0x1p-99999", strings.Repeat("0", 5120)} {
		if x, ok := ParseLongDouble([]byte(text)); ok {
			t.Errorf("ParseLongDouble(%.20q) = %v, want refused", text, x)
		}
	}
}

func TestLongDoubleLess(t *testing.T) {
	ascending := []string{"-inf", "-1e4000", "-2.5", "-2", "-3.6e-4951", "0", "3.6e-4951", "1e-5", "2", "1e4000", "inf"}
	for i, a := range ascending {
		for j, b := range ascending {
			if got := mustParse(t, a).Less(mustParse(t, b)); got != (i < j) {
				t.Errorf("%s < %s: %t", a, b, got)
			}
		}
	}
	if zero := (LongDouble{}); zero.Neg().Less(zero) || !MaxLongDouble.Less(mustParse(t, "inf")) {
		t.Error("-0 < 0, or the largest number is not below infinity")
	}
}

func TestLongDoubleFromInt(t *testing.T) {
	for _, n := range []int64{0, 1, -1, math.MaxInt64, math.MinInt64, 1e18 + 1} {
		x := LongDoubleFromInt(n)
		if got, want := string(x.AppendHuman(nil)), string(AppendInt(nil, n)); got != want || x != mustParse(t, want) {
			t.Errorf("%d is formatted as %s", n, got)
		}
	}
}

// exact returns the value of a finite x.
func exact(x LongDouble) *big.Rat {
	r := new(big.Rat).SetInt(new(big.Int).SetUint64(x.mant))
	power := new(big.Rat).SetInt(new(big.Int).Lsh(big.NewInt(1), uint(max(x.exp, -x.exp))))
	if x.exp < 0 {
		power.Inv(power)
	}
	r.Mul(r, power)
	if x.neg {
		r.Neg(r)
	}
	return r
}

// isRounded reports whether x is v rounded to the nearest long double, with ties to even.
func isRounded(x LongDouble, v *big.Rat) bool {
	if (x.mant>>63 == 0 && x.exp != minExp && x.mant != 0) || (x.mant == 0 && x.exp != 0) || x.exp > maxExp {
		return false // not normalized
	}
	if v.Sign() != 0 && x.mant != 0 && x.neg != (v.Sign() < 0) {
		return false
	}
	value := new(big.Rat).Abs(exact(x))
	v = new(big.Rat).Abs(v)
	unit := x
	unit.mant, unit.neg = 1, false
	if x.mant == 0 {
		unit.exp = minExp
	}
	half := new(big.Rat).Quo(exact(unit), big.NewRat(2, 1))
	if v.Cmp(value) < 0 && x.mant == 1<<63 && x.exp != minExp {
		half.Quo(half, big.NewRat(2, 1)) // the spacing halves below a power of two
	}
	far := new(big.Rat).Sub(v, value)
	switch far.Abs(far).Cmp(half) {
	case -1:
		return true
	case 0:
		return x.mant&1 == 0
	}
	return false
}

// TestLongDoubleRounding checks conversions and sums against exact fractions.
func TestLongDoubleRounding(t *testing.T) {
	seed := campaign.Seed(t)
	r := rand.New(rand.NewPCG(seed+30, 31))
	var last LongDouble
	checked := 0
	for _, text := range testTexts(seed, 3000) {
		x, ok := ParseLongDouble([]byte(text))
		if !ok || x.IsNaNOrInf() {
			continue
		}
		v, ok := new(big.Rat).SetString(strings.TrimRight(text, "."))
		if !ok {
			continue // big.Rat does not accept every syntax
		}
		if !isRounded(x, v) {
			t.Errorf("ParseLongDouble(%.60q) = %+v, want the correctly rounded value", text, x)
		}
		near := x
		if x.mant != 0 {
			near.mant ^= r.Uint64() >> (1 + r.IntN(63))
			near.neg = r.IntN(2) == 0
		}
		for _, y := range []LongDouble{last, near} {
			if sum := x.Add(y); (sum.kind == finite && !isRounded(sum, v.Add(exact(x), exact(y)))) || sum != y.Add(x) {
				t.Errorf("%+v + %+v = %+v, want the correctly rounded sum", x, y, sum)
			}
		}
		last = x
		checked++
	}
	if checked < 2000 {
		t.Errorf("only %d texts were checked", checked)
	}
}

// TestIsRounded checks that isRounded rejects wrong results.
func TestIsRounded(t *testing.T) {
	x := mustParse(t, "0.1")
	v := big.NewRat(1, 10)
	up, down, negative := x, x, x
	up.mant++
	down.mant--
	negative.neg = true
	if !isRounded(x, v) || isRounded(up, v) || isRounded(down, v) || isRounded(negative, v) {
		t.Error("the check does not distinguish adjacent values")
	}
}

// FuzzLongDouble checks that addition is commutative, and that formatting a sum is stable under reparsing.
func FuzzLongDouble(f *testing.F) {
	for i, text := range floatTexts {
		f.Add([]byte(text), []byte(floatTexts[len(floatTexts)-1-i]))
	}
	f.Fuzz(func(t *testing.T, a, b []byte) {
		x, ok1 := ParseLongDouble(a)
		y, ok2 := ParseLongDouble(b)
		if _, ok := ParseFloat(a); ok && !ok1 && len(a) < maxLongDoubleLen {
			t.Fatalf("%q parses as a double but not as a long double", a)
		}
		if !ok1 || !ok2 {
			return
		}
		sum := x.Add(y)
		if sum != y.Add(x) {
			t.Fatalf("%+v + %+v depends on the order", x, y)
		}
		if sum.IsNaNOrInf() {
			return
		}
		text := sum.AppendHuman(nil)
		again, ok := ParseLongDouble(text)
		if !ok || string(again.AppendHuman(nil)) != string(text) {
			t.Fatalf("%q + %q = %s, reads back as %s, %v", a, b, text, again.AppendHuman(nil), ok)
		}
	})
}

func BenchmarkIncrByFloat(b *testing.B) {
	for _, text := range []string{"100", "3.14", "1234567.890123", "0.12345678901234567", "1e30"} {
		b.Run(text, func(b *testing.B) {
			in := []byte(text)
			var buf [64]byte
			b.ReportAllocs()
			for b.Loop() {
				x, _ := ParseLongDouble(in)
				x.Add(x).AppendHuman(buf[:0])
			}
		})
	}
}
