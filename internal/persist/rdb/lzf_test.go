package rdb

import (
	"bytes"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

func FuzzLZF(f *testing.F) {
	f.Add([]byte(strings.Repeat("abc", 100)), []byte("\x02abc\xe0\xff\x02"), 700)
	f.Add([]byte("a"), []byte{0x20, 0}, 3)
	f.Add(bytes.Repeat([]byte{0}, 300), []byte{}, 0)
	var c compressor
	f.Fuzz(func(t *testing.T, plain, packed []byte, size int) {
		if size >= 0 && size < 1<<16 {
			decompress(make([]byte, size), packed) // arbitrary input must not cause a panic
		}
		out, ok := c.compress([]byte("before"), plain, len(plain)-compressMinSaving)
		if !ok {
			return
		}
		if len(out) > len("before")+len(plain)-compressMinSaving {
			t.Fatalf("compressed %d bytes to %d, want a larger saving", len(plain), len(out)-len("before"))
		}
		if len(plain) > (len(out)-len("before"))*lzfRatioMax {
			t.Fatalf("compressed %d bytes to %d, which exceeds the maximum LZF ratio", len(plain), len(out)-len("before"))
		}
		back, ok := decompress(make([]byte, len(plain)), out[len("before"):])
		if !ok || !bytes.Equal(back, plain) {
			t.Fatalf("round trip of %q: got %q", plain, back)
		}
		if _, ok := decompress(make([]byte, len(plain)+1), out[len("before"):]); ok {
			t.Fatal("decompress succeeded with an oversized output buffer")
		}
	})
}

// TestLZFRoundTrip mixes literals and matches of all lengths, at distances within LZF's window and beyond it.
func TestLZFRoundTrip(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	var c compressor
	for i := range campaign.Size(t, 3000) {
		plain := []byte{0}
		for size := r.IntN(1 << r.IntN(19)); len(plain) < size; {
			back := 1 + r.IntN(min(len(plain), 1<<r.IntN(17)))
			for range r.IntN(1 << r.IntN(11)) {
				plain = append(plain, plain[len(plain)-back])
			}
			for range r.IntN(1 << r.IntN(10)) {
				plain = append(plain, byte(r.Uint32()))
			}
		}
		packed, _ := c.compress(nil, plain, math.MaxInt)
		if got, ok := decompress(make([]byte, len(plain)), packed); !ok || !bytes.Equal(got, plain) {
			t.Fatalf("string %d of %d bytes has changed", i, len(plain))
		}
	}
}

func TestLZFJoinsLongMatches(t *testing.T) {
	zeros := make([]byte, 1<<20)
	if packed, _ := new(compressor).compress(nil, zeros, math.MaxInt); len(packed) > len(zeros)/(lzfRatioMax-4) {
		t.Errorf("got %d bytes", len(packed))
	}
}

func TestDecompressRefuses(t *testing.T) {
	for _, packed := range []string{"\x00", "\x05abc", "\x20", "\xe0", "\xe0\x01", "\x00a\x20\x05", "\x00a\xe0\xff\x00", "\x03abcdef"} {
		if out, ok := decompress(make([]byte, 4), []byte(packed)); ok {
			t.Errorf("decompress(%q) = %q, want failure", packed, out)
		}
	}
}

func BenchmarkLZF(b *testing.B) {
	plain := []byte(strings.Repeat(`{"id":12345,"name":"somebody","tags":["a","b","c"]},`, 80))
	var c compressor
	packed, _ := c.compress(nil, plain, len(plain))
	b.Run("compress", func(b *testing.B) {
		b.SetBytes(int64(len(plain)))
		for b.Loop() {
			packed, _ = c.compress(packed[:0], plain, len(plain))
		}
	})
	b.Run("decompress", func(b *testing.B) {
		b.SetBytes(int64(len(plain)))
		out := make([]byte, len(plain))
		for b.Loop() {
			decompress(out, packed)
		}
	})
}
