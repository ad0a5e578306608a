package arena

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

func newArena(t testing.TB) *Arena {
	t.Helper()
	a, err := New(MaxSize)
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

// check runs Check and also verifies that free runs are coalesced and in the right bins, and that exactly the non-full
// slabs are linked.
func check(a *Arena) error {
	if err := a.Check(); err != nil {
		return err
	}
	binned, nonFull := map[uint32]bool{}, map[uint32]bool{}
	for b := range a.bins {
		for u, prev := a.bins[b], uint32(0); u != 0; prev, u = u, a.units[u].next {
			if a.units[u].kind != unitFree || binOf(a.units[u].n) != uint32(b) || a.units[u].prev != prev {
				return fmt.Errorf("bin %d: run at unit %d is %+v", b, u, a.units[u])
			}
			binned[u] = true
		}
	}
	for c := range a.nonFull {
		for u, prev := a.nonFull[c], uint32(0); u != 0; prev, u = u, a.units[u].next {
			if a.units[u].kind != unitSlab || int(a.units[u].class) != c || a.units[u].prev != prev {
				return fmt.Errorf("class %d: slab at unit %d is %+v", c, u, a.units[u])
			}
			nonFull[u] = true
		}
	}
	return checkUnits(a, binned, nonFull)
}

func checkUnits(a *Arena, binned, nonFull map[uint32]bool) error {
	afterFree := false
	for i := uint32(1); i < uint32(len(a.units)); {
		u := a.units[i]
		free := u.kind == unitFree
		if free && afterFree {
			return fmt.Errorf("unit %d: two free runs in a row", i)
		}
		afterFree = free
		switch u.kind {
		case unitFree:
			if !binned[i] {
				return fmt.Errorf("unit %d: free run in no bin", i)
			}
			delete(binned, i)
			i += u.n
		case unitSlab:
			if hasRoom := u.live < classes[u.class].blocks; hasRoom != nonFull[i] {
				return fmt.Errorf("unit %d: %d of %d blocks in use, linked %v", i, u.live, classes[u.class].blocks, nonFull[i])
			}
			delete(nonFull, i)
			for j := uint32(1); j < uint32(classes[u.class].units); j++ {
				if b := a.units[i+j]; b.kind != unitBody || b.n != j || b.class != u.class {
					return fmt.Errorf("unit %d: body of a slab is %+v", i+j, b)
				}
			}
			i += uint32(classes[u.class].units)
		case unitHuge:
			i += u.n
		default:
			return fmt.Errorf("unit %d is in no slab, huge block or free run", i)
		}
	}
	switch {
	case len(binned)+len(nonFull) != 0:
		return fmt.Errorf("listed but not found in the arena: runs %v, slabs %v", binned, nonFull)
	}
	return nil
}

func TestCheckDetectsCorruption(t *testing.T) {
	for name, damage := range map[string]func(a *Arena){
		"used":   func(a *Arena) { a.used++ },
		"live":   func(a *Arena) { a.units[1].live++ },
		"roomy":  func(a *Arena) { a.nonFull[classOf(8)] = 0 },
		"bins":   func(a *Arena) { a.bins = [numBins]uint32{} },
		"marked": func(a *Arena) { a.numDirty++ },
		"marks":  func(a *Arena) { a.clearDirty(2, 1); a.markDirty(1, 1) },
		"length": func(a *Arena) { a.units[2].n++ },
	} {
		a := newArena(t)
		a.Alloc(8)
		hole := a.Alloc(3 * unitSize)
		a.Alloc(3 * unitSize)
		a.Free(hole)
		if err := check(a); err != nil {
			t.Fatal(err)
		}
		damage(a)
		if check(a) == nil {
			t.Errorf("%s: corruption was not detected", name)
		}
	}
}

func TestClasses(t *testing.T) {
	for size := 1; size <= maxSmall; size++ {
		got := RoundUp(size)
		c := classOf(size)
		if got < size || int(classes[c].size) != got || (c > 0 && int(classes[c-1].size) >= size) {
			t.Fatalf("RoundUp(%d) = %d, class %d: not the smallest class that fits", size, got, c)
		}
		if waste := got - size; waste > max(7, size/8) {
			t.Fatalf("RoundUp(%d) = %d wastes %d bytes", size, got, waste)
		}
	}
	for i, c := range classes {
		slab := int(c.units) * unitSize
		if c.size%8 != 0 || int(c.size)*int(c.blocks) > slab || slab-int(c.size)*int(c.blocks) > slab/8 {
			t.Errorf("class %d: %d blocks of %d in %d bytes", i, c.blocks, c.size, slab)
		}
		if slab/minGranule-1 >= noBlock && slab-int(c.size) >= noBlock*minGranule {
			t.Errorf("class %d: the last block's offset collides with noBlock", i)
		}
	}
	if last := classes[numClasses-1].size; last != maxSmall {
		t.Errorf("the largest class is %d, want %d", last, maxSmall)
	}
	for _, size := range []int{maxSmall + 1, maxSmall + pageSize, 1<<20 - 1, 1 << 20, 1<<20 + 1} {
		if got := RoundUp(size); got < size || got-size >= pageSize || (got+hugePadding)%pageSize != 0 {
			t.Errorf("RoundUp(%d) = %d", size, got)
		}
	}
}

func TestAlignment(t *testing.T) {
	a := newArena(t)
	for size := 8; size <= maxSmall; size *= 2 {
		for range 3 {
			r := a.Alloc(size)
			if off := int(r) * minGranule; off%size != 0 {
				t.Errorf("a block of %d lies at %#x", size, off)
			}
			// The range itself is only page-aligned, so no larger alignment is guaranteed.
			if at := uintptr(a.Ptr(r)); at%uintptr(min(size, pageSize)) != 0 {
				t.Errorf("a block of %d lies at address %#x", size, at)
			}
		}
	}
}

func TestMemoryReturns(t *testing.T) {
	a := newArena(t)
	for _, size := range []int{8, 56, 4096, 10240, 64 << 10, 100_000, 1 << 20} {
		var refs []Ref
		for n := 0; n < 2<<20; n += size {
			refs = append(refs, a.Alloc(size))
		}
		if m := a.Mapped(); m < 2<<20 || m > 5<<20 {
			t.Errorf("size %d: %d bytes mapped for 2 MiB", size, m)
		}
		for _, r := range refs {
			a.Free(r)
		}
		if m := a.Mapped(); m < 2<<20 {
			t.Errorf("size %d: %d bytes mapped before purging", size, m)
		}
		steps := 1
		for ; a.Purge(256 << 10); steps++ {
		}
		if steps < 5 {
			t.Errorf("size %d: all memory was released in only %d steps", size, steps)
		}
		if err := check(a); err != nil {
			t.Fatal(err)
		}
		if a.Used() != 0 {
			t.Errorf("size %d: %d bytes in use after all was freed", size, a.Used())
		}
	}
	for a.IdleBytes(); a.Purge(1 << 20); {
	}
	if m := a.Mapped(); m != 0 {
		t.Errorf("%d bytes stay mapped in an empty arena", m)
	}
}

// TestIdleBytes checks that recently reused memory, and the same amount of headroom, is not idle until the workload
// stops.
func TestIdleBytes(t *testing.T) {
	a := newArena(t)
	kept, short := a.Alloc(3<<20), a.Alloc(1<<20)
	a.Free(kept)
	a.IdleBytes()
	for range 3 {
		a.Free(short)
		short = a.Alloc(1 << 20)
		if n := a.IdleBytes(); n != 2<<20 {
			t.Errorf("%d idle bytes, want 2 MiB", n)
		}
	}
	turns := 1
	for ; a.IdleBytes() < 3<<20 && turns < 100; turns++ {
	}
	if turns < 5 || turns > 20 {
		t.Errorf("%d calls until all memory of the workload is idle", turns)
	}
}

func TestRealloc(t *testing.T) {
	a := newArena(t)
	for _, c := range []struct {
		from, to int
		stays    bool
	}{
		{100, 104, true}, {104, 60, true}, {104, 40, false}, {104, 105, false},
		{64 << 10, 64<<10 + 1, false}, {1 << 20, 600 << 10, true}, {1 << 20, 40 << 10, false},
	} {
		r := a.Alloc(c.from)
		fill(a.View(r, c.from), 7)
		n := a.Realloc(r, c.from, c.to)
		if (n == r) != c.stays {
			t.Errorf("resize from %d to %d: stayed in place = %v", c.from, c.to, n == r)
		}
		if keep := min(c.from, c.to); !filled(a.View(n, keep), 7) {
			t.Errorf("%d to %d: the content changed", c.from, c.to)
		}
		a.Free(n)
		if err := check(a); err != nil {
			t.Fatal(err)
		}
	}
}

func TestFullArenaPanics(t *testing.T) {
	a := newArena(t)
	a.limit = 3
	a.Alloc(unitSize + 1) // two units
	defer func() {
		if msg := fmt.Sprint(recover()); !strings.Contains(msg, "is limited to") {
			t.Errorf("panic says %q", msg)
		}
	}()
	a.Alloc(8)
	t.Error("no panic")
}

// TestCanAlloc checks that allocations succeed after CanAlloc returns true, and that it returns true again after many
// scattered frees.
func TestCanAlloc(t *testing.T) {
	for _, size := range []int{100, 3000, 20_000, 100_000, 1 << 20} {
		a, err := New(32 << 20)
		if err != nil {
			t.Fatal(err)
		}
		defer a.Release()
		near := false
		a.OnNearlyFull = func() { near = true }
		var refs []Ref
		for a.CanAlloc(size) {
			refs = append(refs, a.Alloc(size))
		}
		if a.Used() < 18<<20 || !near || !a.NearlyFull() {
			t.Errorf("size %d: full at %d bytes; OnNearlyFull called: %v, NearlyFull: %v", size, a.Used(), near, a.NearlyFull())
		}
		if !a.CanAllocFromReserve(1 << 20) {
			t.Errorf("size %d: nothing is left for commands that free memory", size)
		}
		for i := 0; i < len(refs); i += 2 {
			a.Free(refs[i])
		}
		if !a.CanAlloc(min(size, 100_000)) {
			t.Errorf("size %d: half of the blocks are free, but CanAlloc is false", size)
		}
	}
}

// fill writes a pattern that depends on id and the position; filled verifies it.
func fill(b []byte, id uint32) {
	for i := range b {
		b[i] = byte(uint32(i)*7 + id*13 + uint32(i)>>8)
	}
}

func filled(b []byte, id uint32) bool {
	for i := range b {
		if b[i] != byte(uint32(i)*7+id*13+uint32(i)>>8) {
			return false
		}
	}
	return true
}

// model applies operations to an arena and to a list of the expected blocks.
type model struct {
	t      testing.TB
	a      *Arena
	blocks []block
	id     uint32
	used   int64
}

type block struct {
	r    Ref
	size int
	id   uint32
}

func (m *model) alloc(size int) {
	r := m.a.Alloc(size)
	if have := m.a.Size(r); have != RoundUp(size) {
		m.t.Fatalf("Alloc(%d): block of %d, want %d", size, have, RoundUp(size))
	}
	m.id++
	fill(m.a.Bytes(r, size), m.id)
	m.blocks = append(m.blocks, block{r, size, m.id})
	m.used += int64(m.a.Size(r))
}

func (m *model) verify(b block) {
	if !filled(m.a.View(b.r, b.size), b.id) {
		m.t.Fatalf("the block of %d bytes at %#x changed", b.size, uint32(b.r))
	}
}

func (m *model) free(i int) {
	b := m.blocks[i]
	m.verify(b)
	m.used -= int64(m.a.Size(b.r))
	m.a.Free(b.r)
	m.blocks[i] = m.blocks[len(m.blocks)-1]
	m.blocks = m.blocks[:len(m.blocks)-1]
}

func (m *model) realloc(i, size int) {
	b := &m.blocks[i]
	m.used -= int64(m.a.Size(b.r))
	b.r = m.a.Realloc(b.r, b.size, size)
	m.used += int64(m.a.Size(b.r))
	if !filled(m.a.View(b.r, min(b.size, size)), b.id) {
		m.t.Fatalf("Realloc from %d to %d lost the content", b.size, size)
	}
	b.size = size
	fill(m.a.Bytes(b.r, size), b.id)
}

func (m *model) check() {
	m.t.Helper()
	if err := check(m.a); err != nil {
		m.t.Fatal(err)
	}
	if m.a.Used() != m.used || m.a.Mapped() < m.used {
		m.t.Fatalf("used %d of %d mapped, the blocks add up to %d", m.a.Used(), m.a.Mapped(), m.used)
	}
}

// finish frees all blocks and checks that the arena is empty.
func (m *model) finish() {
	for len(m.blocks) > 0 {
		m.free(len(m.blocks) - 1)
	}
	m.check()
	for m.a.Purge(unitSize) {
	}
	m.check()
	if n := m.a.countDirty(); n != 0 || m.a.units[len(m.a.units)-1].kind == unitFree {
		m.t.Fatalf("%d units are still resident; the last unit is %+v", n, m.a.units[len(m.a.units)-1])
	}
}

func randomSize(rng *rand.Rand) int {
	switch rng.IntN(8) {
	case 0: // any class
		return 1 + rng.IntN(maxSmall)
	case 1: // huge
		return maxSmall + 1 + rng.IntN(6*unitSize)
	case 2: // class boundaries
		return int(classes[rng.IntN(numClasses)].size) + rng.IntN(2)
	default:
		return 1 + rng.IntN(200)
	}
}

func TestAgainstModel(t *testing.T) { testAgainstModel(t) }

func testAgainstModel(t *testing.T) {
	for seed := range campaign.Seeds(t, 15) {
		rng := rand.New(rand.NewPCG(seed, 1))
		m := &model{t: t, a: newArena(t)}
		for step := range 1000 {
			// Alternate between growing and shrinking, so that runs are freed and coalesced.
			growing := step/250%2 == 0
			switch n := len(m.blocks); {
			case n == 0 || rng.IntN(10) < 3 || (growing && rng.IntN(2) == 0):
				m.alloc(randomSize(rng))
			case rng.IntN(4) == 0:
				m.realloc(rng.IntN(n), randomSize(rng))
			default:
				m.free(rng.IntN(n))
			}
			if step%16 == 0 {
				m.check()
			}
			if step%50 == 0 {
				m.a.Purge(rng.IntN(4 << 20))
			}
		}
		for _, b := range m.blocks {
			m.verify(b)
		}
		m.finish()
	}
}

func FuzzOperations(f *testing.F) {
	f.Add([]byte{0, 10, 0, 200, 1, 5, 2, 0, 3, 9, 2, 1})
	f.Add([]byte{1, 255, 1, 254, 1, 253, 2, 1, 2, 0, 3, 130, 2, 0})
	f.Fuzz(func(t *testing.T, ops []byte) {
		m := &model{t: t, a: newArena(t)}
		for step := 0; len(ops) >= 2 && step < 200; step++ {
			op, x := ops[0], int(ops[1])
			ops = ops[2:]
			size := x*x + 1 // up to 64 KiB and a little more
			if op&4 != 0 {
				size = x*3000 + 1
			}
			switch {
			case op%4 < 2 || len(m.blocks) == 0:
				m.alloc(size)
			case op%4 == 2:
				m.free(x % len(m.blocks))
			default:
				m.realloc(x%len(m.blocks), size)
			}
			if step%16 == 0 {
				m.check()
				m.a.Purge(size)
			}
		}
		m.finish()
	})
}

// TestLargeBlocks allocates more in a few blocks than a heap-backed address range can hold.
func TestLargeBlocks(t *testing.T) {
	a, err := New(MaxSize)
	if err != nil {
		t.Fatal(err)
	}
	defer a.Release()
	var blocks []Ref
	for i := range 3 {
		r := a.Alloc(50 << 20)
		b := a.View(r, 50<<20)
		b[0], b[len(b)-1] = byte(i+1), byte(i+1)
		blocks = append(blocks, r)
	}
	blocks[1] = a.Realloc(blocks[1], 50<<20, 100<<20)
	for i, r := range blocks {
		if b := a.View(r, 50<<20); b[0] != byte(i+1) || b[len(b)-1] != byte(i+1) {
			t.Errorf("block %d has changed", i)
		}
	}
	if err := a.Check(); err != nil {
		t.Error(err)
	}
	blocks[1] = a.Realloc(blocks[1], 10, 10)
	if b := a.View(blocks[1], 10); b[0] != 2 {
		t.Error("a block that became small has changed")
	}
	for _, r := range blocks {
		a.Free(r)
	}
	if err := a.Check(); err != nil || a.Used() != 0 {
		t.Errorf("%d bytes still in use, error %v", a.Used(), err)
	}
}

// TestPin checks that a pinned block keeps its address and contents until the last Unpin.
func TestPin(t *testing.T) {
	for _, size := range []int{40, 9_000, 100_000, 5_000_000} {
		a := newArena(t)
		a.Alloc(size)
		r := a.Alloc(size)
		pinned := a.View(r, size)[size/2 : size/2+4]
		copy(pinned, "text")
		_, first := a.Pin(pinned)
		view, second := a.Pin(pinned[1:])
		if first == nil || first != second || !a.IsPinned(r) || first.Retainers() != 0 || string(view) != "ext" {
			t.Fatalf("%d bytes: the block was not found: %v, %v, %q", size, first, second, view)
		}
		used := a.Used()
		own := a.Unshare(r)
		copy(a.View(own, size)[size/2:], "edit")
		first.Unpin()
		if own == r || string(pinned) != "text" || a.Used() != used+used/2 || a.PinCount() != 1 || second.Retainers() != 1 {
			t.Errorf("%d bytes: the pinned block was changed or freed: %q, %d bytes in use", size, pinned, a.Used())
		}
		second.Unpin()
		if a.Used() != used || a.PinCount() != 0 || a.Unshare(own) != own {
			t.Errorf("%d bytes: %d are in use, want %d; %d pins", size, a.Used(), used, a.PinCount())
		}
		if err := a.Check(); err != nil {
			t.Error(err)
		}
	}
}

// TestPinForeignMemory checks that memory outside the arena's blocks is not pinned.
func TestPinForeignMemory(t *testing.T) {
	a, other := newArena(t), newArena(t)
	a.Alloc(100_000)
	for _, p := range [][]byte{[]byte("heap"), other.View(other.Alloc(100_000), 100_000)} {
		if _, l := a.Pin(p); l != nil {
			t.Errorf("%d bytes outside the arena were pinned", len(p))
		}
	}
}
