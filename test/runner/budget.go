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

// gateBudgets are for the quick run and the gate. A larger one is about one and a half times what its package needs.
// Before you raise one, try to make the tests cheaper, or to leave more of a campaign to the larger runs.
var gateBudgets = &budgets{
	usual: 25 * time.Second,
	larger: map[string]time.Duration{
		"test/durable":                       400 * time.Second,
		"test/tier":                          200 * time.Second,
		"test/backup":                        120 * time.Second,
		"test/migrate":                       100 * time.Second,
		"test/grouprunbooks":                 90 * time.Second,
		"internal/command":                   70 * time.Second,
		"internal/server/engine/integration": 70 * time.Second,
		"internal/keyspace":                  60 * time.Second,
		"test/cluster":                       55 * time.Second,
		"internal/server/persistence/integration": 50 * time.Second,
		"internal/server/ft":                      45 * time.Second,
		"test/rollback":                           45 * time.Second,
		"test/sentinel":                           40 * time.Second,
		"internal/protocol/raftgroup":             40 * time.Second,
		"test/differential":                       40 * time.Second,
		"test/compatibility":                      40 * time.Second,
		"internal/server/scripting":               35 * time.Second,
		"test/journal":                            30 * time.Second,
		"internal/vector/hnsw":                    30 * time.Second,
		"test/runner":                             30 * time.Second,
	},
}

// slowestFirst returns s in the order of the budgets, so that no core is left with a long package at the end.
func (s packageSet) slowestFirst() packageSet {
	return slices.SortedStableFunc(slices.Values(s), func(a, b string) int {
		return cmp.Compare(gateBudgets.of(b), gateBudgets.of(a))
	})
}
