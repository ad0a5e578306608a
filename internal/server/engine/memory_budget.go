package engine

import (
	"vermilion/internal/cmdtable"
)

// Measuring used_memory reads a counter of every stripe and every loop, and other cores keep changing those counters. A
// loop therefore measures at most once per millisecond, unless it has used up its memory budget: its share of the
// headroom below maxmemory at the last measurement. In between, it counts only its own allocations.
//
// The closer memory use comes to the limit, the smaller the budgets become, so the limit stays exact for the keyspace
// on one loop. Other loops, and memory outside the keyspace such as search indexes, are seen within a millisecond.

// memoryBudget is the result of a loop's last measurement of memory use.
type memoryBudget struct {
	measuredAt int64 // Unix ms; 0 if the budget is invalid
	limit      int64 // the value that Loop.ownMemory may reach
	full       bool  // memory use was over maxmemory
	spilling   bool  // memory use was over maxmemory, and Engine.CanSpill was true
	// evicting is true if the loop had to evict keys to get below maxmemory. Until the next measurement, it evicts as
	// much as it allocates.
	evicting bool
}

// ownMemory returns a counter of the bytes that this loop has allocated, less those it has freed. Only differences
// between its values are meaningful. Like MemoryOverLimit, it leaves out the deleted values that unsent replies keep.
func (l *Loop) ownMemory() int64 {
	return l.Worker.Allocated + l.clientMemory.Load() - l.extraMemory.Load()
}

// overBudget returns the number of bytes by which the loop has exceeded its budget. It may be negative.
func (l *Loop) overBudget() int64 { return l.ownMemory() - l.budget.limit }

// budgetIsCurrent reports whether the budget is recent enough to be used, and neither this loop nor another has
// failed to get below maxmemory since.
func (l *Loop) budgetIsCurrent() bool {
	return l.budget.measuredAt == l.Worker.Now && !l.budget.full && !l.Engine.Counters.OverLimit.isOver()
}

// measureExcess measures memory use, renews the budget, and returns the number of bytes over maxmemory, which may be
// negative.
func (l *Loop) measureExcess() int64 {
	l.Worker.Stats.MemoryMeasurements++
	excess := l.Engine.MemoryOverLimit()
	if tier := l.Engine.Hooks.Tier; tier != nil {
		tier.Observe(excess)
	}
	share := max(0, -excess) / int64(len(l.Engine.Loops))
	l.budget = memoryBudget{measuredAt: l.Worker.Now, limit: l.ownMemory() + share, full: excess > 0}
	l.budget.spilling = l.budget.full && l.Engine.CanSpill()
	return excess
}

// skipsMemoryCheck reports whether the command may run without a call of PerformEvictions.
func (l *Loop) skipsMemoryCheck(row *cmdtable.Row) bool {
	if l.budget.measuredAt != l.Worker.Now || l.overBudget() > 0 {
		return false
	}
	// A full server refuses only commands that need memory. Writes may also serve blocked commands that need memory.
	return row.Flags&cmdtable.ReadOnly != 0 || (!l.OverMaxmemory && l.budgetIsCurrent())
}

// resetMemoryBudgets makes all loops measure memory use before their next command. The gate must be held exclusively.
func (e *Engine) resetMemoryBudgets() {
	for _, l := range e.Loops {
		l.budget = memoryBudget{}
	}
}
