package num

import (
	"math"
	"math/big"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"
)

func TestParseFloat(t *testing.T) {
	for _, test := range []struct {
		text string
		want float64
	}{
		{"0", 0}, {"-0", math.Copysign(0, -1)}, {"+1.5", 1.5}, {".5", .5}, {"5.", 5}, {"1e3", 1000}, {"1E-3", .001},
		{"inf", math.Inf(1)}, {"-INF", math.Inf(-1)}, {"+Infinity", math.Inf(1)},
		{"0x10", 16}, {"-0X1.8p1", -3}, {"0x.8", .5}, {"0x1p-1074", 5e-324}, {"5e-324", 5e-324}, {"0e99999999999", 0},
		{"1" + strings.Repeat("0", 12000) + "e-12000", 1}, {"0." + strings.Repeat("0", 12000) + "15e12001", 1.5},
		{"-1" + strings.Repeat("0", 1000) + "e-1000", -1}, // strconv alone gets this wrong
	} {
		got, ok := ParseFloat([]byte(test.text))
		if !ok || got != test.want || math.Signbit(got) != math.Signbit(test.want) {
			t.Errorf("ParseFloat(%.40q) = %v, %v; want %v", test.text, got, ok, test.want)
		}
	}
	for _, text := range []string{
		"", " 1", "1 ", "nan", "-nan", "nan(1)", "1e", "0x", "0x.p1", "0x1p", "1_0", "--1", "infi", ".", "1e400", "-1e400", "1e-400", "0x1p-1076", "1\x00",
	} {
		if got, ok := ParseFloat([]byte(text)); ok {
			t.Errorf("ParseFloat(%q) = %v, want refused", text, got)
		}
	}
}

// FuzzParseFloat compares with strconv, which differs in NaN, underscores, and
// hexadecimal floats without an exponent, and has limits that short texts do not reach.
func FuzzParseFloat(f *testing.F) {
	for _, text := range floatTexts {
		f.Add([]byte(text))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		got, ok := ParseFloat(b)
		text := strings.ToLower(string(b))
		if len(b) > 500 || strings.Contains(text, "_") {
			return
		}
		if strings.Contains(text, "0x") && !strings.Contains(text, "p") {
			text += "p0"
		}
		want, err := strconv.ParseFloat(text, 64)
		digits, _, _ := strings.Cut(text, "e")
		if strings.Contains(text, "0x") {
			digits, _, _ = strings.Cut(text[strings.Index(text, "x"):], "p")
		}
		nonzero := strings.ContainsAny(digits, "123456789abcdef")
		wantOK := err == nil && want == want && (want != 0 || !nonzero)
		if ok != wantOK || (ok && math.Float64bits(got) != math.Float64bits(want)) {
			t.Fatalf("ParseFloat(%q) = %v, %v; strconv: %v, %v", b, got, ok, want, err)
		}
	})
}

func TestAppendDouble(t *testing.T) {
	for _, test := range []struct {
		f                float64
		double, shortest string
	}{
		{0, "0", "0"}, {math.Copysign(0, -1), "-0", "-0"}, {1, "1", "1"}, {-17, "-17", "-17"},
		{1.5, "1.5", "1.5"}, {0.1, "0.1", "0.1"},
		{1e7, "10000000", "10000000"}, {-1e8, "-100000000", "-1e+8"},
		{123e8, "12300000000", "1.23e+10"}, {123e7, "1230000000", "1230000000"},
		{0.0001, "0.0001", "0.0001"}, {0.000001234, "1.234e-6", "1.234e-6"}, {0.000001, "0.000001", "0.000001"},
		{0.001234567, "0.001234567", "0.001234567"},
		{0.0001234567, "1.234567e-4", "1.234567e-4"}, {12345.1234567, "1.23451234567e+4", "1.23451234567e+4"},
		{1 << 62, "4611686018427387904", "4611686018427388000"},
		{1 << 63, "9223372036854776000", "9223372036854776000"},
		{1e100, "1e+100", "1e+100"}, {math.MaxFloat64, "1.7976931348623157e+308", "1.7976931348623157e+308"},
		{5e-324, "5e-324", "5e-324"}, {4434.9000000000005, "4434.9000000000005", "4434.9000000000005"},
		{math.Inf(1), "inf", "inf"}, {math.Inf(-1), "-inf", "-inf"},
		{math.NaN(), "nan", "nan"}, {math.Copysign(math.NaN(), -1), "nan", "nan"},
	} {
		if got := string(AppendDouble([]byte("x"), test.f)); got != "x"+test.double {
			t.Errorf("AppendDouble(%v) = %q, want %q", test.f, got, "x"+test.double)
		}
		if got := string(AppendShortest([]byte("x"), test.f)); got != "x"+test.shortest {
			t.Errorf("AppendShortest(%v) = %q, want %q", test.f, got, "x"+test.shortest)
		}
	}
}

// TestPowersOfTen recomputes the table.
func TestPowersOfTen(t *testing.T) {
	for i, got := range powersOfTen {
		k := firstPower + i*powerStep
		exact := new(big.Int).Exp(big.NewInt(10), big.NewInt(int64(max(k, -k))), nil)
		power := new(big.Float).SetPrec(2000).SetInt(exact)
		if k < 0 {
			power.Quo(big.NewFloat(1).SetPrec(2000), power)
		}
		power.SetMantExp(power, -power.MantExp(nil)+64)
		if want, _ := power.Add(power, big.NewFloat(0.5)).Uint64(); got != want {
			t.Errorf("10^%d: %#x, want %#x", k, got, want)
		}
	}
}

func TestFloatInt(t *testing.T) {
	for _, test := range []struct {
		f  float64
		n  int64
		ok bool
	}{
		{0, 0, true}, {math.Copysign(0, -1), 0, true}, {-3, -3, true}, {1 << 62, 1 << 62, true}, {-1 << 62, -1 << 62, true},
		{1<<62 + 1024, 0, false}, {-1<<62 - 1024, 0, false}, {0.5, 0, false}, {math.Inf(1), 0, false}, {math.NaN(), 0, false},
	} {
		if n, ok := FloatInt(test.f); ok != test.ok || (ok && n != test.n) {
			t.Errorf("FloatInt(%v) = %d, %v", test.f, n, ok)
		}
	}
}

// FuzzDouble checks that both formats round-trip.
func FuzzDouble(f *testing.F) {
	for _, x := range []float64{0.1, 1e17, -1e15, 1 << 62, 5e-324, math.Inf(-1)} {
		f.Add(math.Float64bits(x))
	}
	f.Fuzz(func(t *testing.T, bits uint64) {
		x := math.Float64frombits(bits)
		if x != x {
			return
		}
		for _, text := range [][]byte{AppendDouble(nil, x), AppendShortest(nil, x)} {
			if got, ok := ParseFloat(text); !ok || got != x {
				t.Fatalf("%x prints as %s, reads as %v, %v", bits, text, got, ok)
			}
		}
	})
}

func BenchmarkParseFloat(b *testing.B) {
	for _, text := range []string{"100", "3.14", "1234567.890123", "1e-7", "0x1.8p3", "inf"} {
		b.Run(text, func(b *testing.B) {
			in := []byte(text)
			b.ReportAllocs()
			for b.Loop() {
				ParseFloat(in)
			}
		})
	}
}

func BenchmarkAppendDouble(b *testing.B) {
	for _, f := range []float64{100, 3.14, 1e20} {
		b.Run(strconv.FormatFloat(f, 'g', -1, 64), func(b *testing.B) {
			var buf [32]byte
			b.ReportAllocs()
			for b.Loop() {
				AppendDouble(buf[:0], f)
			}
		})
	}
}

// TestParseShortRounding compares the fast path with strconv, on random digits and on numbers at or next to the
// midpoint between two doubles.
func TestParseShortRounding(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	check := func(text string) {
		want, _ := strconv.ParseFloat(text, 64)
		if got, ok := parseShort([]byte(text)); !ok || got != want {
			t.Fatalf("parseShort(%s) = %v, %v, want %v", text, got, ok, want)
		}
	}
	for range 50_000 {
		digits := strconv.FormatUint(r.Uint64N(pow10[15+r.IntN(5)]), 10)
		point := r.IntN(len(digits) + 1)
		check(digits)
		check(digits[:point] + "." + digits[point:])
		whole := strconv.FormatUint(1<<52+r.Uint64N(1<<52), 10) // doubles of this size are 1 apart
		for _, fraction := range []string{".499", ".5", ".500", ".501"} {
			check(whole + fraction)
		}
	}
}
