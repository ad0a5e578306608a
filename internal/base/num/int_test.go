package num

import (
	"math"
	"math/big"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

func TestParseInt(t *testing.T) {
	for _, n := range []int64{0, 1, -1, 9, 10, 99, 100, -100, 1e18, -1e18, math.MaxInt64, math.MinInt64} {
		text := strconv.FormatInt(n, 10)
		if got, ok := ParseInt([]byte(text)); !ok || got != n {
			t.Errorf("ParseInt(%q) = %d, %v", text, got, ok)
		}
	}
	for _, text := range []string{
		"", "-", "+1", "-0", "00", "01", "-01", " 1", "1 ", "1.", "1e2", "0x1", "--1", "1-", "1\x00",
		"9223372036854775808", "-9223372036854775809", "18446744073709551616", "99999999999999999999",
		"-99999999999999999999", "000000000000000000001",
	} {
		if got, ok := ParseInt([]byte(text)); ok {
			t.Errorf("ParseInt(%q) = %d, want refused", text, got)
		}
	}
}

// FuzzParseInt checks that ParseInt accepts exactly the canonical forms.
func FuzzParseInt(f *testing.F) {
	for _, seed := range []string{"0", "-1", "007", "9223372036854775807", "-9223372036854775809"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		n, ok := ParseInt(b)
		want, err := strconv.ParseInt(string(b), 10, 64)
		exact := err == nil && strconv.FormatInt(want, 10) == string(b)
		if ok != exact || (ok && n != want) {
			t.Fatalf("ParseInt(%q) = %d, %v; want %d, %v", b, n, ok, want, exact)
		}
	})
}

func TestParseUint(t *testing.T) {
	for _, test := range []struct {
		text string
		want uint64
		ok   bool
	}{
		{"0", 0, true}, {"18446744073709551615", math.MaxUint64, true}, {"9223372036854775808", 1 << 63, true},
		{"007", 7, true}, {"+5", 5, true}, {" \t\n\v\f\r5", 5, true}, {" +05", 5, true}, {"5\x00x", 5, true},
		{"-1", 0, false}, {"-05", math.MaxUint64 - 4, true}, {" -1", math.MaxUint64, true},
		{"-18446744073709551615", 1, true}, {"-18446744073709551616", 0, false},
		{"18446744073709551616", 0, false}, {"99999999999999999999", 0, false}, {strings.Repeat("0", 50) + "1", 1, true},
		{"", 0, false}, {"-", 0, false}, {"+", 0, false}, {" ", 0, false}, {"5 ", 0, false}, {"0x5", 0, false},
		{"- 1", 0, false}, {"+-1", 0, false}, {"1_0", 0, false}, {"\x00", 0, false},
	} {
		got, ok := ParseUint([]byte(test.text))
		if ok != test.ok || (ok && got != test.want) {
			t.Errorf("ParseUint(%q) = %d, %v; want %d, %v", test.text, got, ok, test.want, test.ok)
		}
	}
}

func FuzzParseUint(f *testing.F) {
	f.Add([]byte("18446744073709551615"))
	f.Add([]byte(" -007"))
	f.Fuzz(func(t *testing.T, b []byte) {
		u, ok := ParseUint(b)
		text := strings.TrimLeft(string(cString(b)), " \t\n\v\f\r")
		// For an optional sign followed by digits, the model is arithmetic modulo 2^64.
		want, isNumber := new(big.Int).SetString(text, 10)
		if strings.Contains(text, "_") || !isNumber {
			if ok {
				t.Fatalf("ParseUint(%q) = %d, want refused", b, u)
			}
			return
		}
		fits := new(big.Int).Abs(want).BitLen() <= 64
		if n, strict := ParseInt(cString(b)); strict && n < 0 {
			fits = false
		}
		modulo := new(big.Int).And(want, new(big.Int).SetUint64(math.MaxUint64))
		if ok != fits || (ok && u != modulo.Uint64()) {
			t.Fatalf("ParseUint(%q) = %d, %v; want %v, %v", b, u, ok, modulo, fits)
		}
	})
}

func TestLen(t *testing.T) {
	check := func(n int64) {
		t.Helper()
		if text := AppendInt(nil, n); Len(n) != len(text) {
			t.Fatalf("Len(%s) = %d", text, Len(n))
		}
	}
	check(0)
	check(math.MinInt64)
	check(math.MaxInt64)
	for _, p := range pow10 {
		for d := int64(-2); d <= 2; d++ {
			check(int64(p) + d)
			check(-(int64(p) + d))
		}
	}
	rapid.Check(t, func(t *rapid.T) {
		n := rapid.Int64().Draw(t, "n")
		if text := AppendInt(nil, n); Len(n) != len(text) {
			t.Fatalf("Len(%s) = %d", text, Len(n))
		}
	})
}

func TestAppend(t *testing.T) {
	if got := string(AppendInt([]byte("x"), math.MinInt64)); got != "x-9223372036854775808" {
		t.Errorf("AppendInt: %q", got)
	}
	if got := string(AppendUint([]byte("x"), math.MaxUint64)); got != "x18446744073709551615" {
		t.Errorf("AppendUint: %q", got)
	}
}

func BenchmarkParseInt(b *testing.B) {
	for _, text := range []string{"7", "123456", "-9223372036854775808", "user:1234567"} {
		b.Run(text, func(b *testing.B) {
			in := []byte(text)
			b.ReportAllocs()
			for b.Loop() {
				ParseInt(in)
			}
		})
	}
}
