package rdb

import (
	"bytes"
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

// TestLZFManyStrings compresses many strings without clearing the hash table, including when its positions overflow.
func TestLZFManyStrings(t *testing.T) {
	r := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	var c compressor
	for i := range 2000 {
		if i == 1000 && c.table != nil {
			c.next = 1<<32 - 5000
		}
		plain := make([]byte, r.IntN(400))
		for j := range plain {
			plain[j] = byte('a' + r.IntN(2))
		}
		var fresh compressor
		got, ok := c.compress(nil, plain, len(plain)-compressMinSaving)
		want, wantOK := fresh.compress(nil, plain, len(plain)-compressMinSaving)
		if ok != wantOK || !bytes.Equal(got, want) {
			t.Fatalf("string %d: a used table gives %x, a new one %x", i, got, want)
		}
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
