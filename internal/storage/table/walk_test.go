package table

import (
	"math/bits"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/storage/arena"
	"vermilion/internal/testutil/campaign"
)

// TestWalkGuarantee checks that a walk returns every permanent entry while the table grows and shrinks by far more than
// half.
func TestWalkGuarantee(t *testing.T) {
	for seed := range campaign.Seeds(t, 300) {
		rng := rand.New(rand.NewPCG(seed, 5))
		m := newModel(t, mixRef)
		const others = 1000 // refs from this value on are inserted and deleted during the walk
		stay := arena.Ref(1 + rng.IntN(300))
		for r := arena.Ref(1); r <= stay; r++ {
			m.insert(r)
		}
		met := map[arena.Ref]bool{}
		var batch []arena.Ref
		cursor, steps := uint64(0), 0
		for first := true; first || cursor != 0; first = false {
			steps++
			if steps > 100_000 {
				t.Fatal("the walk does not end")
			}
			batch, cursor = m.tab.Walk(m.a, cursor, batch[:0])
			for _, r := range batch {
				if _, ok := m.tags[r]; !ok {
					t.Fatalf("the walk returned %d, which is not in the table", r)
				}
				met[r] = true
			}
			if rng.IntN(4) > 0 {
				continue
			}
			for n, grow := rng.IntN(800), rng.IntN(2) == 0; n > 0; n-- {
				if r := arena.Ref(others + rng.IntN(3000)); grow {
					m.insert(r)
				} else {
					m.delete(r)
				}
			}
		}
		m.check()
		for r := arena.Ref(1); r <= stay; r++ {
			if !met[r] {
				t.Fatalf("seed %d: the walk missed %d", seed, r)
			}
		}
	}
}

// TestWalkAtRest checks that a walk of an unchanging table returns each entry once, and that any number is a valid
// cursor.
func TestWalkAtRest(t *testing.T) {
	m := newModel(t, mixRef)
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+6, 7))
	for r := arena.Ref(1); r <= 1300; r++ {
		m.insert(r)
		if r > 100 && r%13 != 0 {
			continue
		}
		var all []arena.Ref
		cursor := uint64(0)
		for first := true; first || cursor != 0; first = false {
			all, cursor = m.tab.Walk(m.a, cursor, all)
		}
		slices.Sort(all)
		if len(all) != int(r) || len(slices.Compact(all)) != int(r) {
			t.Fatalf("table has %d entries, walk returned %d", r, len(all))
		}
		cursor = rng.Uint64()
		for steps := 0; cursor != 0; steps++ {
			_, cursor = m.tab.Walk(m.a, cursor, nil)
			if steps > m.tab.Buckets() {
				t.Fatalf("%d entries: a walk from an arbitrary cursor does not terminate", r)
			}
		}
	}
}

// TestPageGuarantee is like TestWalkGuarantee, for pages of any size.
func TestPageGuarantee(t *testing.T) {
	for seed := range campaign.Seeds(t, 300) {
		rng := rand.New(rand.NewPCG(seed, 13))
		hash := []Hash{mixRef, mixFew}[seed%2]
		m := newModel(t, hash)
		const others = 1000 // refs from this value on are inserted and deleted during the walk
		stay := arena.Ref(1 + rng.IntN(300))
		for r := arena.Ref(1); r <= stay; r++ {
			m.insert(r)
		}
		met := map[arena.Ref]bool{}
		var refs []arena.Ref
		p := Page{Remaining: 1 + rng.IntN(50)}
		if seed%4 >= 2 { // sometimes allow fewer cursor bits than bucket numbers have
			p.Reserved = uint8(CursorBits - rng.IntN(12))
		}
		for more := true; more; {
			refs = m.tab.Page(m.a, &p, hash, refs[:0])
			for _, r := range refs {
				if _, ok := m.tags[r]; !ok {
					t.Fatalf("a page returned %d, which is not in the table", r)
				}
				if r < others && met[r] {
					t.Fatalf("seed %d: %d was returned twice", seed, r)
				}
				met[r] = true
			}
			more = p.More()
			if p.Full {
				more, p.Full, p.Remaining = true, false, 1+rng.IntN(50)
			}
			if rng.IntN(4) > 0 {
				continue
			}
			for n, grow := rng.IntN(800), rng.IntN(2) == 0; n > 0; n-- {
				if r := arena.Ref(others + rng.IntN(3000)); grow {
					m.insert(r)
				} else {
					m.delete(r)
				}
			}
		}
		m.check()
		for r := arena.Ref(1); r <= stay; r++ {
			if !met[r] {
				t.Fatalf("seed %d: the pages missed %d", seed, r)
			}
		}
	}
}

// TestPageSizes checks that every page is full except the last, which is not empty.
func TestPageSizes(t *testing.T) {
	m := newModel(t, mixRef)
	var refs []arena.Ref
	for r := arena.Ref(1); r <= 1300; r++ {
		m.insert(r)
		if r > 100 && r%13 != 0 {
			continue
		}
		for _, buf := range []int{1, 10, 50, int(r), 5000} {
			left := int(r)
			for p := (Page{Full: true}); p.Full; {
				p.Full, p.Remaining = false, buf
				got := 0
				for more := true; more; more = p.More() {
					refs = m.tab.Page(m.a, &p, mixRef, refs[:0])
					got += len(refs)
				}
				if want := min(buf, left); got != want {
					t.Fatalf("%d of %d entries left: a page of %d has %d", left, r, buf, got)
				}
				left -= got
			}
			if left != 0 {
				t.Fatalf("%d of %d entries were never returned with page size %d", left, r, buf)
			}
		}
	}
}

// TestPageCursorWidth checks that a cursor exceeds CursorBits only if the bucket numbers do.
func TestPageCursorWidth(t *testing.T) {
	const entries = 2000
	m := newModel(t, mixRef)
	for r := arena.Ref(1); r <= entries; r++ {
		m.insert(r)
	}
	bucketBits := bits.Len(uint(m.tab.Buckets() - 1))
	for _, width := range []int{bucketBits - 2, bucketBits, bucketBits + 3, CursorBits} {
		p, seen := Page{Full: true, Reserved: uint8(CursorBits - width)}, 0
		for p.Full {
			p.Full, p.Remaining = false, 1
			for more := true; more; more = p.More() {
				seen += len(m.tab.Page(m.a, &p, mixRef, nil))
			}
			if bits.Len64(p.Cursor) > max(width, bucketBits) {
				t.Fatalf("%d bits allowed: cursor %d", width, p.Cursor)
			}
		}
		if seen != entries {
			t.Errorf("%d bits allowed: %d of %d entries", width, seen, entries)
		}
	}
}

func TestTagged(t *testing.T) {
	m := newModel(t, mixRef)
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+8, 9))
	for r := arena.Ref(1); r <= 2000; r++ {
		m.insert(r)
		m.setTag(r, uint8(1+rng.IntN(255)))
	}
	for range 50 {
		var set TagSet
		want := map[arena.Ref]bool{}
		set.Add(0) // empty slots must not match
		for range rng.IntN(40) {
			set.Add(uint8(rng.IntN(256)))
		}
		for r, tag := range m.tags {
			if set.Has(tag) {
				want[r] = true
			}
		}
		found := 0
		for i := range m.tab.Buckets() {
			for _, r := range m.tab.Tagged(m.a, i, &set, nil) {
				if !want[r] {
					t.Fatalf("%d has a tag that is not in the set", r)
				}
				found++
			}
		}
		if found != len(want) {
			t.Fatalf("%d entries found, want %d", found, len(want))
		}
	}
}

func TestTagSet(t *testing.T) {
	for i := range 256 {
		var s TagSet
		s.Add(uint8(i))
		for j := range 256 {
			if s.Has(uint8(j)) != (i == j) {
				t.Fatalf("the set of %d has %d: %v", i, j, i != j)
			}
		}
	}
}

// TestRandomIsFair runs a chi-squared test on tables in which only some buckets are split.
func TestRandomIsFair(t *testing.T) {
	for _, n := range []int{1, 2, 7, 30, 450, 700, 1000} {
		m := newModel(t, mixRef)
		for r := range n {
			m.insert(arena.Ref(r + 1))
		}
		rng := rand.New(rand.NewPCG(10, uint64(n)))
		const each = 100
		counts := make([]int, n+1)
		for range n * each {
			counts[m.tab.Random(m.a, rng)]++
		}
		if counts[0] != 0 {
			t.Fatalf("%d entries: the nil ref was returned %d times", n, counts[0])
		}
		chi2 := 0.0
		for _, c := range counts[1:] {
			chi2 += float64((c-each)*(c-each)) / each
		}
		// The mean is n-1 and the variance 2(n-1), so this bound is well above five standard deviations.
		if free := float64(n - 1); chi2 > 1.5*free+40 {
			t.Errorf("%d entries in %d buckets: chi-square %.0f", n, m.tab.Buckets(), chi2)
		}
	}
	var empty Table
	if r := empty.Random(newArena(t), rand.New(rand.NewPCG(1, 1))); r != 0 {
		t.Errorf("Random of an empty table is %d", r)
	}
}

// TestRandomOfFewInLongChains checks that Random returns an entry even if nearly all slots are empty or too deep in a
// chain.
func TestRandomOfFewInLongChains(t *testing.T) {
	m := newModel(t, func(*arena.Arena, arena.Ref) uint64 { return 0 })
	rng := rand.New(rand.NewPCG(11, 12))
	for r := arena.Ref(1); r <= 300; r++ {
		m.insert(r)
		if got := m.tab.Random(m.a, rng); m.tags[got] == 0 {
			t.Fatalf("Random = %d, which is not in the table", got)
		}
	}
	m.check()
}
