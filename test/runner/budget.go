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
		"test/durable":                       350 * time.Second,
		"test/tier":                          170 * time.Second,
		"test/relay":                         110 * time.Second,
		"test/backup":                        90 * time.Second,
		"test/migrate":                       80 * time.Second,
		"test/grouprunbooks":                 75 * time.Second,
		"internal/command":                   40 * time.Second,
		"internal/server/engine/integration": 60 * time.Second,
		"internal/keyspace":                  35 * time.Second,
		"test/cluster":                       45 * time.Second,
		"internal/server/persistence/integration": 45 * time.Second,
		"internal/server/ft":                      40 * time.Second,
		"test/journal":                            45 * time.Second,
		"test/directory":                          30 * time.Second,
		"test/rollback":                           40 * time.Second,
		"test/sentinel":                           30 * time.Second,
		"internal/protocol/raftgroup":             35 * time.Second,
		"test/differential":                       40 * time.Second,
		"test/compatibility":                      40 * time.Second,
		"internal/server/scripting":               35 * time.Second,
		"internal/vector/hnsw":                    30 * time.Second,
	},
}

// slowestFirst returns s in the order of the budgets, so that no core is left with a long package at the end.
func (s packageSet) slowestFirst() packageSet {
	return slices.SortedStableFunc(slices.Values(s), func(a, b string) int {
		return cmp.Compare(gateBudgets.of(b), gateBudgets.of(a))
	})
}
