package tree

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"testing"

	"vermilion/internal/storage/arena"
	"vermilion/internal/testutil/campaign"
)

// fakes returns unallocated refs, for trees without keys.
func fakes(n int) []arena.Ref {
	refs := make([]arena.Ref, n)
	for i := range refs {
		refs[i] = arena.Ref(i + 1)
	}
	return refs
}

// leaves returns the number of leaves.
func leaves(a *arena.Arena, t *Tree) int {
	var below func(r arena.Ref, h int) int
	below = func(r arena.Ref, h int) (sum int) {
		if h == 0 {
			return 1
		}
		n := nodeAt(a, r)
		for i := range int(n.n) {
			sum += below(*n.child(t.form, i), h-1)
		}
		return sum
	}
	return below(t.root, int(t.depth))
}

// TestBytes checks the memory figures in the package comment.
func TestBytes(t *testing.T) {
	rng := rand.New(rand.NewPCG(11, 12))
	inserters := map[string]func(a *arena.Arena, tree *Tree, it Item){
		"append":  func(a *arena.Arena, tree *Tree, it Item) { tree.Append(a, it, nil) },
		"prepend": func(a *arena.Arena, tree *Tree, it Item) { tree.Prepend(a, it, nil) },
		"random": func(a *arena.Arena, tree *Tree, it Item) {
			c := tree.AtIndex(a, rng.IntN(tree.Len()+1))
			tree.InsertBefore(a, &c, it, nil)
		},
	}
	for _, tt := range []struct {
		how     string
		form    Form
		n       int
		limit   float64 // bytes per item
		fullest bool    // leaves are at least nine tenths full
	}{
		{"append", Plain, 1, 32, false},
		{"append", Plain, 130, 4.7, false},
		{"random", Plain, 130, 5.2, false},
		{"append", Plain, 200_000, 4.3, true},
		{"prepend", Plain, 200_000, 4.3, true},
		{"random", Plain, 200_000, 4.7, false},
		{"append", Weighted, 200_000, 8.8, true},
		{"random", Weighted, 200_000, 9.3, false},
	} {
		t.Run(fmt.Sprintf("%s/%d/form=%d", tt.how, tt.n, tt.form), func(t *testing.T) {
			a := newArena(t)
			tree := New(tt.form)
			for _, r := range fakes(tt.n) {
				inserters[tt.how](a, &tree, Item{r, 1})
			}
			if err := tree.Check(a, nil, nil); err != nil {
				t.Fatal(err)
			}
			if got := float64(tree.Bytes()) / float64(tt.n); got > tt.limit {
				t.Errorf("%.3f bytes per item, want at most %v", got, tt.limit)
			}
			limit := leaves(a, &tree) * tree.shape(0).max
			if fill := float64(tt.n) / float64(limit); tt.fullest && fill < 0.9 {
				t.Errorf("leaves are %.2f full", fill)
			}
		})
	}
}

// TestQueue inserts items at one end and deletes them at the other.
func TestQueue(t *testing.T) {
	for _, small := range []bool{true, false} {
		for _, forward := range []bool{true, false} {
			t.Run(fmt.Sprintf("small=%v/forward=%v", small, forward), func(t *testing.T) {
				if small {
					smallNodes(t)
				}
				queue(t, 1000, forward, !small)
			})
		}
	}
}

func queue(t *testing.T, kept int, forward, measure bool) {
	a := newArena(t)
	var tree Tree
	for i, r := range fakes(5 * kept) {
		var c Cursor
		if forward {
			tree.Append(a, Item{Ref: r}, nil)
			c = tree.First(a)
		} else {
			tree.Prepend(a, Item{Ref: r}, nil)
			c = tree.Last(a)
		}
		if i < kept {
			continue
		}
		if got, want := tree.Ref(a, &c), r-arena.Ref(kept); got != want {
			t.Fatalf("item %d is at the end, want %d", got, want)
		}
		tree.Delete(a, &c, nil)
		if err := tree.Check(a, nil, nil); err != nil {
			t.Fatal(err)
		}
	}
	if got := float64(tree.Bytes()) / float64(kept); measure && got > 4.8 {
		t.Errorf("%.2f bytes per item in the end", got)
	}
}

// TestHeightShrinks checks that a tall tree gets shorter when its middle is deleted.
func TestHeightShrinks(t *testing.T) {
	smallNodes(t)
	a := newArena(t)
	var tree Tree
	for _, r := range fakes(20_000) {
		tree.Append(a, Item{Ref: r}, nil)
	}
	before := tree.depth
	tree.DeleteRange(a, 1, tree.Len()-2, nil, nil)
	if err := tree.Check(a, nil, nil); err != nil {
		t.Fatal(err)
	}
	if tree.depth != 0 || before < 4 {
		t.Errorf("%d levels of inner nodes above %d items, before %d", tree.depth, tree.Len(), before)
	}
}

// TestEqualKeys checks that an item is inserted after existing items with an equal key.
func TestEqualKeys(t *testing.T) {
	smallNodes(t)
	a := newArena(t)
	var tree Tree
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+13, 14))
	for range 3000 {
		r := a.Alloc(8)
		*key(a, r) = rng.Uint64N(3) << tieBits
		tree.Insert(a, Item{Ref: r}, compareTo(*key(a, r)), keyHint)
	}
	// The blocks were allocated in ascending ref order.
	order := func(x, y arena.Ref) int {
		return cmp.Or(cmp.Compare(*key(a, x), *key(a, y)), cmp.Compare(x, y))
	}
	if err := tree.Check(a, order, keyHint); err != nil {
		t.Fatal(err)
	}
}

func TestBuild(t *testing.T) {
	for _, small := range []bool{true, false} {
		t.Run(fmt.Sprintf("small=%v", small), func(t *testing.T) {
			if small {
				smallNodes(t)
			}
			a := newArena(t)
			for n := 0; n < 40_000; n += 1 + n/7 {
				var last arena.Ref
				tree := Build(a, Weighted, n, func() Item { last++; return Item{last, uint32(last % 5)} }, nil)
				if err := tree.Check(a, nil, nil); err != nil {
					t.Fatalf("%d items: %v", n, err)
				}
				i := arena.Ref(0)
				all := tree.Walk(a, func(it Item) bool { i++; return it == Item{i, uint32(i % 5)} })
				if !all || int(i) != n || tree.Len() != n {
					t.Fatalf("%d items: only %d match, Len = %d", n, i, tree.Len())
				}
				if c := tree.First(a); n > 0 {
					limit := leaves(a, &tree)
					if k := int(nodeAt(a, c.nodes[0]).n); k < n/limit-tree.shape(0).max/8 || k > n/limit+tree.shape(0).max/8+1 {
						t.Fatalf("%d items in %d leaves, but %d in the first", n, limit, k)
					}
				}
				tree.Clear(a, nil)
				if a.Used() != 0 || tree != New(Weighted) {
					t.Fatalf("%d items: %d bytes in use after Clear: %+v", n, a.Used(), tree)
				}
			}
		})
	}
}

func TestFreeStepWithoutItems(t *testing.T) {
	a := newArena(t)
	var tree Tree
	for _, r := range fakes(50_000) {
		tree.Append(a, Item{Ref: r}, nil)
	}
	steps := 1
	for n := leaves(a, &tree); !tree.FreeStep(a, 10, nil); n -= 10 {
		if got := leaves(a, &tree); got != n-10 {
			t.Fatalf("step %d: %d leaves are left, want %d", steps, got, n-10)
		}
		if err := tree.Check(a, nil, nil); err != nil {
			t.Fatalf("step %d: %v", steps, err)
		}
		steps++
	}
	if a.Used() != 0 || tree != (Tree{}) {
		t.Errorf("%d bytes in use after freeing the tree: %+v", a.Used(), tree)
	}
}

func TestWalkStops(t *testing.T) {
	a := newArena(t)
	var tree Tree
	for _, r := range fakes(1000) {
		tree.Append(a, Item{Ref: r}, nil)
	}
	calls := 0
	if tree.Walk(a, func(it Item) bool { calls++; return it.Ref != 500 }) || calls != 500 {
		t.Errorf("%d calls, want 500 and no end", calls)
	}
}

func TestNoAllocation(t *testing.T) {
	a := newArena(t)
	var tree Tree
	keys := rand.New(rand.NewPCG(15, 16)).Perm(10_000)
	for _, k := range keys {
		r := a.Alloc(8)
		*key(a, r) = uint64(k)
		tree.Insert(a, Item{Ref: r}, compareTo(uint64(k)), keyHint)
	}
	i := 0
	n := testing.AllocsPerRun(1000, func() {
		k := uint64(keys[i])
		i++
		compare := func(a *arena.Arena, r arena.Ref) int { return cmp.Compare(k, *key(a, r)) }
		c, ok := tree.Find(a, k>>tieBits, compare)
		if !ok || tree.Rank(a, &c) != k {
			t.Errorf("%d has rank %d, found %v", k, tree.Rank(a, &c), ok)
		}
		r := tree.Ref(a, &c)
		tree.Delete(a, &c, keyHint)
		tree.Insert(a, Item{Ref: r}, compare, keyHint)
	})
	if n != 0 {
		t.Errorf("%v allocations", n)
	}
}

// TestMaxHeight computes the minimum number of items at which the root of a tree of maxHeight levels splits. The root
// is full, its two edge children are ignored, and all other nodes are minimally filled.
func TestMaxHeight(t *testing.T) {
	for _, f := range []Form{Plain, Weighted} {
		leaf, inner := shapes[f], shapes[2+f]
		items := float64(inner.max-1) * float64(leaf.min)
		for range maxHeight - 2 {
			items *= float64(inner.min)
		}
		if items < 1<<32 {
			t.Errorf("form %d: %d levels are not enough for more than %.0f items", f, maxHeight, items)
		}
		if leaf.max >= 255 || inner.max >= 255 {
			t.Errorf("form %d: nodes of %d and %d entries are too large for a cursor's index", f, leaf.max, inner.max)
		}
	}
}

// TestCheck checks that Check detects each kind of corruption.
func TestCheck(t *testing.T) {
	order := func(a *arena.Arena) func(x, y arena.Ref) int {
		return func(x, y arena.Ref) int { return cmp.Compare(*key(a, x), *key(a, y)) }
	}
	for name, spoil := range map[string]func(a *arena.Arena, t *Tree, n *node){
		"items of the root":   func(a *arena.Arena, t *Tree, n *node) { t.items++ },
		"weight of the root":  func(a *arena.Arena, t *Tree, n *node) { t.weight++ },
		"bytes":               func(a *arena.Arena, t *Tree, n *node) { t.granules++ },
		"items of an entry":   func(a *arena.Arena, t *Tree, n *node) { *n.items(t.form, 1)++ },
		"weight of an entry":  func(a *arena.Arena, t *Tree, n *node) { *n.weight(1)++ },
		"hint":                func(a *arena.Arena, t *Tree, n *node) { *n.hint(1)++ },
		"first item":          func(a *arena.Arena, t *Tree, n *node) { *n.first(t.form, 1)++ },
		"order":               func(a *arena.Arena, t *Tree, n *node) { *key(a, t.itemAt(a, 5)) += 2 },
		"order of hints":      func(a *arena.Arena, t *Tree, n *node) { *key(a, t.itemAt(a, 5)) += 1 << tieBits },
		"too many entries":    func(a *arena.Arena, t *Tree, n *node) { n.n = n.capacity + 1 },
		"a leaf's last items": func(a *arena.Arena, t *Tree, n *node) { nodeAt(a, *n.child(t.form, 1)).n = 3 },
		"empty, with items":   func(a *arena.Arena, t *Tree, n *node) { t.root = 0 },
	} {
		t.Run(name, func(t *testing.T) {
			a := newArena(t)
			tree := New(Weighted)
			for i := range 200 {
				r := a.Alloc(8)
				*key(a, r) = uint64(i)
				tree.Append(a, Item{r, 2}, keyHint)
			}
			if err := tree.Check(a, order(a), keyHint); err != nil || tree.depth != 1 {
				t.Fatalf("depth %d: %v", tree.depth, err)
			}
			spoil(a, &tree, nodeAt(a, tree.root))
			if tree.Check(a, order(a), keyHint) == nil {
				t.Error("not found")
			}
		})
	}
}

func (t *Tree) itemAt(a *arena.Arena, i int) arena.Ref {
	c := t.AtIndex(a, i)
	return t.Ref(a, &c)
}
