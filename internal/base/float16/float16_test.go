package float16

import (
	"math"
	"testing"
)

// TestConversions checks that every 16-bit number survives a round trip and that other values round to nearest.
func TestConversions(t *testing.T) {
	for i := range 1 << 16 {
		h := uint16(i)
		if x := Decode(h); x == x && Encode(x) != h {
			t.Fatalf("FP16 %#x decodes to %v, which encodes to %#x", h, x, Encode(x))
		}
		if x := DecodeBFloat(h); x == x && EncodeBFloat(x) != h {
			t.Fatalf("BF16 %#x decodes to %v, which encodes to %#x", h, x, EncodeBFloat(x))
		}
	}
	for _, c := range []struct {
		x          float64
		fp16, bf16 uint16
	}{
		{1, 0x3C00, 0x3F80}, {-2.5, 0xC100, 0xC020}, {65519, 0x7BFF, 0x4780}, {65520, 0x7C00, 0x4780},
		{math.Inf(-1), 0xFC00, 0xFF80}, {1e-8, 0, 0x322C}, {3e-8, 1, 0x3301}, {1.0 / 3, 0x3555, 0x3EAB},
		{1 + 1.0/2048, 0x3C00, 0x3F80}, {1 + 3.0/2048, 0x3C02, 0x3F80}, {1e10, 0x7C00, 0x5015},
	} {
		if got := Encode(float32(c.x)); got != c.fp16 {
			t.Errorf("FP16 of %v = %#x, want %#x", c.x, got, c.fp16)
		}
		if got := EncodeBFloat(float32(c.x)); got != c.bf16 {
			t.Errorf("BF16 of %v = %#x, want %#x", c.x, got, c.bf16)
		}
	}
	if x := Decode(Encode(float32(math.NaN()))); x == x {
		t.Errorf("FP16 round trip of NaN = %v, want NaN", x)
	}
	if x := DecodeBFloat(EncodeBFloat(float32(math.NaN()))); x == x {
		t.Errorf("BF16 round trip of NaN = %v, want NaN", x)
	}
}
