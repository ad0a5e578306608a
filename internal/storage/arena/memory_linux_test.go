//go:build linux && !race

package arena

import (
	"fmt"
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

// residentPages returns the resident set size of the process, in pages.
func residentPages(t *testing.T) (n int) {
	t.Helper()
	b, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		t.Skip(err)
	}
	var total int
	if _, err := fmt.Sscan(string(b), &total, &n); err != nil {
		t.Fatal(err)
	}
	return n
}

// TestSystemGetsMemoryBack checks that an arena has no resident memory before and after its use.
func TestSystemGetsMemoryBack(t *testing.T) {
	const pages = 64 << 20 / pageSize
	for _, size := range []int{1000, 48 << 10, 1 << 20} {
		a := newArena(t)
		before := residentPages(t)
		var refs []Ref
		for n := 0; n < pages*pageSize; n += RoundUp(size) {
			r := a.Alloc(size)
			clear(a.Bytes(r, a.Size(r)))
			refs = append(refs, r)
		}
		full := residentPages(t)
		for _, r := range refs {
			a.Free(r)
		}
		for a.Purge(1 << 20) {
		}
		after := residentPages(t)
		if full-before < pages*8/10 || after-before > pages/4 {
			t.Errorf("size %d: %d pages before, %d with %d in use, %d after", size, before, full, pages, after)
		}
	}
}

// TestHugeBlocksReuseMemory checks that a huge block reuses the pages of a freed block of the same size, and that it
// keeps only the pages it needs when it replaces slabs.
func TestHugeBlocksReuseMemory(t *testing.T) {
	const size, blocks, rounds = 70_000, 400, 100
	faults := func() int64 {
		var r unix.Rusage
		if err := unix.Getrusage(unix.RUSAGE_SELF, &r); err != nil {
			t.Fatal(err)
		}
		return r.Minflt
	}
	a := newArena(t)
	before := residentPages(t)
	var refs []Ref
	for range blocks * 2 * unitSize / 1024 {
		r := a.Alloc(1024)
		clear(a.Bytes(r, 1024))
		refs = append(refs, r)
	}
	for _, r := range refs {
		a.Free(r)
	}
	refs = refs[:0]
	for range blocks {
		refs = append(refs, a.Alloc(size))
	}
	if n, want := residentPages(t)-before, blocks*RoundUp(size)/pageSize; n > want*5/4 {
		t.Errorf("%d pages are resident for blocks of %d", n, want)
	}
	began := faults()
	for i := range rounds {
		a.Free(refs[i])
		refs[i] = a.Alloc(size)
		clear(a.Bytes(refs[i], size))
	}
	if n := faults() - began; n > rounds*size/pageSize/4 {
		t.Errorf("%d page faults in %d rounds", n, rounds)
	}
}

// TestDiscardStep checks that DiscardStep incrementally releases even allocated memory.
func TestDiscardStep(t *testing.T) {
	const size, step = 64 << 20, 1 << 20
	a := newArena(t)
	before := residentPages(t)
	r := a.Alloc(size)
	for i := 0; i < size; i += pageSize {
		a.View(r, size)[i] = 1
	}
	steps := 1
	for a.DiscardStep(step) {
		steps++
	}
	if after := residentPages(t); after-before > size/pageSize/4 || steps < size/step || steps > size/step+commitUnits {
		t.Errorf("%d pages before, %d after %d steps", before, after, steps)
	}
}
