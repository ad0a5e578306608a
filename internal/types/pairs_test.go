package types

import (
	"bytes"
	"fmt"
	"strconv"
	"testing"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/table"
)

func pairsArena(t testing.TB) *arena.Arena {
	t.Helper()
	a, err := arena.New(arena.MaxSize)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := a.Release(); err != nil {
			t.Error(err)
		}
	})
	return a
}

// TestPairLengths round-trips pairs around the lengths at which their layout changes, and checks their sizes.
func TestPairLengths(t *testing.T) {
	a := pairsArena(t)
	lengths := []int{0, 1, 253, 254, 255, 256, 4095, 4097, 65535, 65536, 1 << 20}
	for _, fl := range lengths {
		for _, vl := range lengths {
			field, val := bytes.Repeat([]byte{'f'}, fl), bytes.Repeat([]byte{'v'}, vl)
			size := fl + vl + 2
			for _, n := range []int{fl, vl} {
				if n >= 254 {
					size += 4
				}
			}
			if got := pairSize(fl, vl); got != size {
				t.Fatalf("a pair of %d and %d takes %d bytes, want %d", fl, vl, got, size)
			}
			r := newPair(a, field, val)
			block := a.Bytes(r, a.Size(r))
			for i := range block[size:] {
				block[size+i] = 0x5A // bytes after the pair must be ignored
			}
			if p := pairAt(a, r); !bytes.Equal(p.field(), field) || !bytes.Equal(p.value(), val) {
				t.Fatalf("a pair of %d and %d reads back as %d and %d", fl, vl, len(p.field()), len(p.value()))
			}
			if hashPair(a, r) != hashField(field) {
				t.Fatal("the hash of a pair differs from the hash of its field")
			}
			a.Free(r)
		}
	}
	if a.Used() != 0 {
		t.Errorf("leaked %d bytes", a.Used())
	}
}

func TestPairLayout(t *testing.T) {
	long := bytes.Repeat([]byte{'x'}, 300)
	for want, p := range map[string][2][]byte{
		"\x01\x02fvv": {[]byte("f"), []byte("vv")},
		"\x00\x00":    {nil, nil},
		"\xff\x2c\x01\x00\x00\x01" + string(long) + "v": {long, []byte("v")},
	} {
		b := make([]byte, pairSize(len(p[0]), len(p[1])))
		writePair(b, p[0], p[1])
		if string(b) != want {
			t.Errorf("got %q, want %q", b, want)
		}
	}
}

func pairTable(a *arena.Arena, n int) arena.Ref {
	root := newRootTable(a)
	for i := range n {
		field := []byte("field:" + strconv.Itoa(i))
		h := hashField(field)
		rootTable(a, root).Insert(a, h, table.TagOf(h), newPair(a, field, []byte(fmt.Sprint("value:", i))), hashPair)
	}
	return root
}

// TestFreeEntries checks that each step frees about the requested number of entries, and that nothing leaks.
func TestFreeEntries(t *testing.T) {
	for _, n := range []int{0, 1, 13, 500, 20_000} {
		for _, step := range []int{1, 64, 512, 1 << 30} {
			if n/step > 2000 {
				continue
			}
			a := pairsArena(t)
			root := pairTable(a, n)
			for left := n; left > 0; {
				done := freeEntries(a, root, step)
				freed := left - rootTable(a, root).Len()
				left -= freed
				if freed < min(step, left) || freed > step+64 || done != (left == 0) {
					t.Fatalf("%d pairs by %d: a step freed %d, %d are left, done %v", n, step, freed, left, done)
				}
			}
			a.Free(root)
			if a.Used() != 0 {
				t.Errorf("%d pairs by %d: %d bytes are left", n, step, a.Used())
			}
		}
	}
}
