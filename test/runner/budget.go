package main

import (
	"cmp"
	"slices"
	"time"
)

// budgets are limits for the CPU time that it takes to link and run the tests of a package.
type budgets struct {
	usual  time.Duration
	larger map[string]time.Duration // by package
}

func (b *budgets) of(pkg string) time.Duration { return cmp.Or(b.larger[pkg], b.usual) }

// gateBudgets are for the quick run and the gate. Each is about one and a half times what the package needs. Before you
// raise one, try to make its tests cheaper, or to leave more of a campaign to the larger runs.
var gateBudgets = &budgets{
	usual: 15 * time.Second,
	larger: map[string]time.Duration{
		"test/durable":       450 * time.Second,
		"test/tier":          210 * time.Second,
		"test/backup":        200 * time.Second,
		"test/compatibility": 150 * time.Second,
		"test/migrate":       110 * time.Second,
		"test/grouprunbooks": 90 * time.Second,
	},
}

// slowestFirst returns s in the order of the budgets, so that no core is left with a long package at the end.
func (s packageSet) slowestFirst() packageSet {
	return slices.SortedStableFunc(slices.Values(s), func(a, b string) int {
		return cmp.Compare(gateBudgets.of(b), gateBudgets.of(a))
	})
}
