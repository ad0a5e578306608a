package rdb

import (
	"bytes"
	"io"
	"math/rand/v2"
	"testing"
)

// TestSkipIncompressible checks that LZF is rarely tried on random data, and that the output hardly grows.
func TestSkipIncompressible(t *testing.T) {
	source := rand.NewChaCha8([32]byte{1})
	rng := rand.New(source)
	random := func(size int) []byte {
		b := make([]byte, size)
		_, _ = source.Read(b)
		return b
	}
	text := func(size int) []byte { return bytes.Repeat(random(10), size/10) }
	either := func(isText bool, size int) []byte {
		if isText {
			return text(size)
		}
		return random(size)
	}
	for _, c := range []struct {
		name     string
		count    int
		next     func(i int) []byte
		maxTried float64 // as a fraction of the bytes
	}{
		{"random", 20_000, func(int) []byte { return random(100) }, 0.05},
		{"long and random", 400, func(int) []byte { return random(longBlockSize + 1) }, 0.15},
		{"text", 20_000, func(int) []byte { return text(100) }, 1},
		{"long text", 100, func(int) []byte { return text(2 * longBlockSize) }, 1},
		{"alternating", 20_000, func(i int) []byte { return either(i%2 == 0, 100) }, 1},
		{"rare text", 50_000, func(int) []byte { return either(rng.IntN(20) == 0, 200) }, 1},
		{"very rare text", 50_000, func(int) []byte { return either(rng.IntN(150) == 0, 200) }, 0.1},
		{"short text, long random", 20_000, func(i int) []byte { return either(i%2 == 0, 50+i%2*950) }, 0.1},
		{"text after random", 20_000, func(i int) []byte { return either(i >= 10_000, 100) }, 0.55},
		{"random after text", 20_000, func(i int) []byte { return either(i < 10_000, 100) }, 0.6},
	} {
		always := NewWriter(io.Discard, WriteOptions{Compress: true})
		skipping := NewWriter(io.Discard, WriteOptions{Compress: true, SkipIncompressible: true})
		for i := range c.count {
			b := c.next(i)
			always.Blob(b)
			skipping.Blob(b)
		}
		if tried := float64(skipping.lzf.input) / float64(always.lzf.input); tried > c.maxTried {
			t.Errorf("%s: LZF was tried on %.2f of the bytes, want at most %v", c.name, tried, c.maxTried)
		}
		if growth := float64(skipping.Size())/float64(always.Size()) - 1; growth > minGain/2 {
			t.Errorf("%s: the output grew by %.1f%%", c.name, 100*growth)
		}
	}
}
