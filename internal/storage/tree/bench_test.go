package tree

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"testing"

	"vermilion/internal/storage/arena"
)

const million = 1_000_000

// fill returns a tree with the keys 0 to n-1, and the items' refs by key. Blocks are allocated in insertion order.
func fill(b *testing.B, a *arena.Arena, n int, random bool) (Tree, []arena.Ref) {
	keys := make([]int, n)
	if random {
		keys = rand.New(rand.NewPCG(5, 6)).Perm(n)
	} else {
		for i := range keys {
			keys[i] = i
		}
	}
	var t Tree
	refs := make([]arena.Ref, n)
	for _, k := range keys {
		r := a.Alloc(24)
		*key(a, r) = uint64(k)
		refs[k] = r
		if random {
			t.Insert(a, Item{Ref: r}, compareTo(uint64(k)), benchHint)
		} else {
			t.Append(a, Item{Ref: r}, benchHint)
		}
	}
	return t, refs
}

func benchHint(a *arena.Arena, r arena.Ref) uint64 { return *key(a, r) }

func find(a *arena.Arena, t *Tree, k uint64) (Cursor, bool) {
	return t.Find(a, k, func(a *arena.Arena, r arena.Ref) int { return cmp.Compare(k, *key(a, r)) })
}

// BenchmarkFill reports the time per insertion and the tree's overhead per item.
func BenchmarkFill(b *testing.B) {
	for _, n := range []int{130, 1000, million} {
		for _, random := range []bool{false, true} {
			b.Run(fmt.Sprintf("%d/random=%v", n, random), func(b *testing.B) {
				total := 0
				for b.Loop() {
					a, err := arena.New(arena.MaxSize)
					if err != nil {
						b.Fatal(err)
					}
					t, _ := fill(b, a, n, random)
					b.ReportMetric(float64(t.Bytes())/float64(n), "bytes/item")
					b.ReportMetric(float64(t.depth), "depth")
					if err := a.Release(); err != nil {
						b.Fatal(err)
					}
					total += n
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(total), "ns/item")
			})
		}
	}
}

func BenchmarkRead(b *testing.B) {
	for _, n := range []int{1000, million} {
		a, err := arena.New(arena.MaxSize)
		if err != nil {
			b.Fatal(err)
		}
		t, _ := fill(b, a, n, true)
		rng := rand.New(rand.NewPCG(7, 8))
		run := func(name string, op func(k uint64) bool) {
			b.Run(fmt.Sprintf("%s/%d", name, n), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					if !op(rng.Uint64N(uint64(n))) {
						b.Fatal("wrong")
					}
				}
			})
		}
		run("find", func(k uint64) bool { _, ok := find(a, &t, k); return ok })
		run("find and rank", func(k uint64) bool {
			c, _ := find(a, &t, k)
			return t.Rank(a, &c) == k
		})
		run("at", func(k uint64) bool {
			c, _ := t.At(a, k)
			return c.nodes[0] != 0
		})
		c := t.First(a)
		run("next", func(uint64) bool {
			if !t.Next(a, &c) {
				c = t.First(a)
			}
			return true
		})
		if err := a.Release(); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkMove deletes an item and inserts it elsewhere, as ZINCRBY does.
func BenchmarkMove(b *testing.B) {
	for _, n := range []int{1000, million} {
		b.Run(fmt.Sprint(n), func(b *testing.B) {
			a := newArena(b)
			t, refs := fill(b, a, n, true)
			rng := rand.New(rand.NewPCG(9, 10))
			b.ReportAllocs()
			for b.Loop() {
				r := refs[rng.IntN(n)]
				c, ok := find(a, &t, *key(a, r))
				if !ok {
					b.Fatal("missing")
				}
				t.Delete(a, &c, benchHint)
				k := rng.Uint64()
				*key(a, r) = k
				t.Insert(a, Item{Ref: r}, func(a *arena.Arena, r arena.Ref) int { return cmp.Compare(k, *key(a, r)) }, benchHint)
			}
			b.ReportMetric(float64(t.Bytes())/float64(n), "bytes/item")
		})
	}
}
