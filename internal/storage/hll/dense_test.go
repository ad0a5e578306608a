package hll

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// TestDenseConversions compares the SIMD and the portable conversions with register and setRegister.
func TestDenseConversions(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	b, merged := make([]byte, denseSize), make([]byte, denseSize)
	var before, want Set
	for i := range registers {
		setRegister(b, i, uint8(r.IntN(64)))
		before[i] = uint8(r.IntN(64))
		want[i] = max(before[i], register(b, i))
		setRegister(merged, i, want[i])
	}
	for name, f := range map[string]struct {
		merge func(*Set, *packedRegisters)
		pack  func(*packedRegisters, *Set)
	}{"fastest": {mergeDense, packDense}, "portable": {mergePortable, packPortable}} {
		got := before
		f.merge(&got, registersOf(b))
		if got != want {
			t.Errorf("%s: the merged registers are wrong", name)
		}
		packed := append(bytes.Clone(b), "unchanged"...)
		f.pack(registersOf(packed), &want)
		if string(packed) != string(merged)+"unchanged" {
			t.Errorf("%s: the packed registers are wrong", name)
		}
	}
}
