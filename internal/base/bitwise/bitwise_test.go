package bitwise

import (
	"bytes"
	"math/rand/v2"
	"testing"
)

// TestOperations compares the SIMD and the portable implementations with a byte loop, at many lengths and alignments.
func TestOperations(t *testing.T) {
	random := rand.NewChaCha8([32]byte{1})
	dst, src := make([]byte, 320), make([]byte, 300)
	_, _ = random.Read(dst)
	_, _ = random.Read(src)
	for name, op := range map[string]struct {
		fastest, portable func(dst, src []byte)
		onByte            func(x, y byte) byte
	}{
		"And":    {And, andPortable, func(x, y byte) byte { return x & y }},
		"Or":     {Or, orPortable, func(x, y byte) byte { return x | y }},
		"AndNot": {AndNot, andNotPortable, func(x, y byte) byte { return x &^ y }},
		"Xor":    {Xor, Xor, func(x, y byte) byte { return x ^ y }},
	} {
		for n := range len(src) + 1 {
			offset, operand := n%7, src[len(src)-n:]
			want, fastest, portable := bytes.Clone(dst), bytes.Clone(dst), bytes.Clone(dst)
			for i, y := range operand {
				want[offset+i] = op.onByte(want[offset+i], y)
			}
			op.fastest(fastest[offset:], operand)
			op.portable(portable[offset:], operand)
			if !bytes.Equal(fastest, want) || !bytes.Equal(portable, want) {
				t.Fatalf("%s of %d bytes:\nfastest  %x\nportable %x\nwant     %x", name, n, fastest, portable, want)
			}
		}
	}
}
