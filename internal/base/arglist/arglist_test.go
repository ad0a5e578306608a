package arglist

import (
	"bytes"
	"slices"
	"testing"
)

func TestListKeepsCopiesAndWastesLittle(t *testing.T) {
	for _, length := range []int{0, 1000, maxChunk / 16, maxChunk/2 + 1} {
		var l List
		var want [][]byte
		for i := range 16 * maxChunk / max(length, 1000) {
			arg := bytes.Repeat([]byte{byte(i)}, length)
			want = append(want, []byte("key"), slices.Clone(arg))
			l.Add([]byte("key"), arg)
			clear(arg)
		}
		if !slices.EqualFunc(l.Args, want, bytes.Equal) {
			t.Errorf("arguments of %d bytes have changed", length)
		}
		if length != 0 && l.Memory() > l.Size()*5/4 {
			t.Errorf("arguments of %d bytes: %d bytes take %d", length, l.Size(), l.Memory())
		}
		if l.Reset(); len(l.Args) != 0 || l.Size() != 0 {
			t.Errorf("%d arguments are left", len(l.Args))
		}
	}
}
