package registry

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/search/schema"
	"vermilion/internal/testutil/campaign"
)

func indexWithPrefixes(prefixes ...string) *Index {
	return &Index{generations: []*Generation{{Schema: &schema.Schema{Prefixes: prefixes}}}}
}

// A key finds exactly the indexes that cover it, each once, and dropped indexes leave nothing in the tree.
func TestPrefixTree(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	word := func() (w string) {
		for range rng.IntN(6) {
			w += string("abc"[rng.IntN(3)])
		}
		return w
	}
	var tree prefixTree
	all := make([]*Index, 20)
	for i := range all {
		all[i] = new(Index)
	}
	for range 2000 {
		changed := all[rng.IntN(len(all))]
		changed.generations = indexWithPrefixes(word(), word()).generations[:rng.IntN(2)]
		tree.update(changed)
		key, found := []byte(word()), map[*Index]int{}
		for node, rest := &tree, key; node != nil; node, rest = node.next(rest) {
			for _, ix := range node.indexes {
				found[ix]++
			}
		}
		for _, ix := range all {
			covers := slices.ContainsFunc(ix.generations, func(g *Generation) bool { return g.Covers(key) })
			if covers != (found[ix] == 1) || found[ix] > 1 {
				t.Fatalf("%q finds the index with %q %d times", key, ix.treePrefixes, found[ix])
			}
		}
	}
	for _, ix := range all {
		ix.generations = nil
		tree.update(ix)
	}
	if len(tree.children)+len(tree.indexes) != 0 {
		t.Errorf("left in the tree: %+v", tree)
	}
}

// The cron visits a bounded number of idle indexes per tick, but eventually visits all of them.
func TestIdleIndexesLeaveTheActiveSet(t *testing.T) {
	var active activeSet
	all := make([]*Index, 1000)
	for i := range all {
		all[i] = indexWithPrefixes(fmt.Sprint(i))
		active.add(all[i])
	}
	for range activeTicks {
		active.due(all)
	}
	seen := map[*Index]bool{}
	for range len(all) / idlePerTick {
		active.add(all[0])
		due := active.due(all)
		if len(due) > 1+idlePerTick || !slices.Contains(due, all[0]) {
			t.Fatalf("%d indexes are due", len(due))
		}
		for _, ix := range due {
			seen[ix] = true
		}
	}
	if len(seen) != len(all) {
		t.Errorf("the cron has looked at %d indexes", len(seen))
	}
}
