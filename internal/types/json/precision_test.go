package json

import (
	"math"
	"testing"

	"vermilion/internal/base/float16"
)

// Reduced-precision numbers read back as they were written, and use fewer bytes.
func TestPrecision(t *testing.T) {
	const in = `{"a":[0.3,-0.1,0.7,1.0,2.5,100.0,0.0],"b":[1.1,"x"],"c":[]}`
	for word, size := range map[string]int{"FP16": 3, "BF16": 3, "fp32": 5, "FP64": 9} {
		v, ok := parse(t, in).InPrecision(nil, ParsePrecision([]byte(word)))
		if !ok || text(v) != in {
			t.Errorf("%s: %s", word, text(v))
		}
		a, _ := v.Member([]byte("a"))
		if got := a.Size(); got != 2+7*size {
			t.Errorf("%s: seven numbers take %d bytes", word, got-2)
		}
	}
	if _, ok := parse(t, "[1e100]").InPrecision(nil, fp16); ok {
		t.Error("1e100 was accepted in a 16-bit format, want a range error")
	}
}

// Every finite 16-bit float survives a round trip.
func TestHalf(t *testing.T) {
	for bits := range 1 << 16 {
		if bits>>10&31 == 31 {
			continue // infinity or NaN
		}
		f := float64(float16.Decode(uint16(bits)))
		if got := float16.Encode(float32(fp16.round(f))); got != uint16(bits) {
			t.Fatalf("%#x is %v, which is %#x", bits, f, got)
		}
		if short := fp16.shortest(f); fp16.round(short) != f || math.Signbit(short) != math.Signbit(f) {
			t.Fatalf("shortest(%v) = %v, which does not round-trip", f, short)
		}
	}
}
