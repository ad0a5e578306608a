package registry

import (
	"slices"
	"sync"
)

// activeSet has the indexes that the cron looks at in each turn, so that its work does not grow with the number of
// idle ones. An index joins when it changes, and leaves when it has been quiet for a while.
type activeSet struct {
	mu       sync.Mutex // a leaf
	indexes  []*Index
	nextIdle int // where in Search.indexes the next turn goes on
}

const (
	// activeTicks is for how many turns of the cron an index stays active after a change.
	activeTicks = 32
	// idlePerTick is how many idle indexes the cron also looks at, in rotation. That finds what background work, such
	// as a long merge, has changed.
	idlePerTick = 8
)

// add makes an index active. Inside the gate.
func (a *activeSet) add(ix *Index) {
	if ix.ticksLeft.Load() == activeTicks { // so writers on several cores only read
		return
	}
	left := ix.ticksLeft.Swap(activeTicks)
	if left == 0 {
		a.mu.Lock()
		a.indexes = append(a.indexes, ix)
		a.mu.Unlock()
	}
}

// due returns the indexes for one turn of the cron, given all. Inside the gate.
func (a *activeSet) due(all []*Index) []*Index {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.indexes = slices.DeleteFunc(a.indexes, func(ix *Index) bool {
		return ix.Dropped() || !ix.needsCron() && ix.ticksLeft.Add(-1) == 0
	})
	due := slices.Clone(a.indexes)
	for range min(idlePerTick, len(all)) {
		a.nextIdle = (a.nextIdle + 1) % len(all)
		if ix := all[a.nextIdle]; ix.ticksLeft.Load() == 0 {
			due = append(due, ix)
		}
	}
	return due
}

// needsCron reports whether an index has work in progress that the cron follows.
func (ix *Index) needsCron() bool {
	return len(ix.generations) > 1 || len(ix.retired) != 0 || ix.Newest().backfill != nil || ix.Observer() != nil
}
