package rdb

import (
	"bytes"
	"fmt"
	"strings"
	"testing"
)

// TestFragment checks that writing through fragments produces the same bytes as writing directly.
func TestFragment(t *testing.T) {
	for _, o := range []WriteOptions{{Compress: true}, {}} {
		var atOnce, completed bytes.Buffer
		direct, main, drafter := NewWriter(&atOnce, o), NewWriter(&completed, o), NewFragmentWriter(o)
		var used Fragment
		compressor := NewWriter(nil, o)
		for i := range 3000 {
			for _, w := range []*Writer{direct, drafter} {
				w.Key(NewKey(fmt.Appendf(nil, "a key with a long name %d", i), TypeHash))
				w.Len(2)
				w.String([]byte(strings.Repeat("long", i%50)))
				w.Int(int64(i))
				w.String(fmt.Append(nil, i))
				w.Blob([]byte(strings.Repeat(fmt.Sprint(i), i*i%3001)))
			}
			if i%7 == 0 {
				d := drafter.TakeFragment(used)
				if i%2 == 0 {
					d = compressor.CompressFragment(d)
					if d.NeedsCompression() {
						t.Fatal("a compressed fragment needs compression")
					}
				}
				main.WriteFragment(d)
				used = d
			}
		}
		main.WriteFragment(drafter.TakeFragment(Fragment{}))
		if err := direct.End(); err != nil {
			t.Fatal(err)
		}
		if err := main.End(); err != nil {
			t.Fatal(err)
		}
		if !bytes.Equal(atOnce.Bytes(), completed.Bytes()) {
			t.Errorf("%+v: direct output (%d bytes) differs from output via fragments (%d bytes)", o, atOnce.Len(), completed.Len())
		}
	}
}
