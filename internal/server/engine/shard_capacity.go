package engine

import (
	"os"
	"slices"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/storage/entry"
)

// A shard can fill up before maxmemory is reached: it holds at most shard-max-size bytes (32 GiB by default), the
// address space may be limited, or the system may be out of memory. A handler cannot stop halfway, so the engine checks
// the capacity of a command's shards before it runs a command that may add much data. While any shard is nearly full,
// it checks every command.

// largeRequestBytes is the request size from which the capacity is checked. Each argument may become an element, which
// needs argumentOverhead bytes in addition to its data.
const (
	largeRequestBytes = 64 << 10
	argumentOverhead  = 64
)

// combiningRows returns, by row ID, which commands build a possibly large value from the values of their keys, either
// to store it or, for set operations, to reply it. COPY checks the capacity itself.
func combiningRows() []bool {
	combining := make([]bool, cmdtable.Count())
	for _, row := range cmdtable.All() {
		reads := slices.ContainsFunc(row.Keys, func(s cmdtable.KeySpec) bool { return s.Flags&cmdtable.RO != 0 })
		_, last, _ := row.FirstLastStep()
		sets := row.Cats&(cmdtable.CatSet|cmdtable.CatSortedSet) != 0 && last != 1
		combining[row.ID] = row != copyRow && reads && (row.Flags&cmdtable.DenyOOM != 0 || sets)
	}
	return combining
}

// needsCapacityCheck reports whether a command of size bytes needs the capacity check.
func (l *Loop) needsCapacityCheck(row *cmdtable.Row, size int) bool {
	return size >= largeRequestBytes || l.Engine.combining[row.ID] || row == ExecRow ||
		l.Engine.Conditions.Any(ShardNearlyFull)
}

// RefuseIfShardFull returns an error if the shards of the command's keys lack the capacity for it, or "". The keys must
// be locked. Commands that only delete keys are never refused.
func (l *Loop) RefuseIfShardFull(s *Session, c *command.Ctx, row *cmdtable.Row) string {
	grows, writes, combines := s.hasFlag(row, cmdtable.DenyOOM), s.Writes(row), l.Engine.combining[row.ID]
	switch {
	case !c.ChecksCapacity(), row.Lock != cmdtable.LockKeys && (row != ExecRow || !grows):
		return ""
	case !combines && !grows && (!writes || row.Keys[0].Flags&cmdtable.RM != 0):
		return ""
	}
	size := 0
	if row == ExecRow {
		size = s.multi.argBytes() + argumentOverhead*len(s.multi.ends)
	} else if grows {
		for _, a := range c.Args {
			if len(a) > entry.MaxLen { // only a script can create such an argument
				return command.ErrStringTooLong
			}
			size += len(a) + argumentOverhead
		}
	}
	if combines {
		size += c.DB.CombinedSize(c.Keys)
	}
	for _, k := range c.Keys {
		a := c.DB.Arena(k)
		if grows && !a.CanAlloc(size) || (writes || size >= largeRequestBytes) && !a.CanAllocFromReserve(size) {
			return command.ErrOOM
		}
	}
	return ""
}

// outOfMemory exits the process. It is called when an allocation fails for data that cannot be refused, such as data
// from the master or from a file.
func (e *Engine) outOfMemory(reason string) {
	e.Log.Warningf("Out of memory: %s. The files on disk are unchanged. "+
		"Raise io-threads to spread the data over more shards, or shard-max-size to make each shard larger.", reason)
	if e.Process.OnCrash != nil {
		e.Process.OnCrash()
	}
	os.Exit(1)
}

// checkShardCapacity clears ShardNearlyFull if no shard is nearly full any more. It logs a warning when the condition
// first appears.
func (c *cron) checkShardCapacity() {
	e, w := c.engine, c.Worker
	full := e.Conditions.Any(ShardNearlyFull)
	if full && !e.Space.NearlyFull(w) {
		e.Conditions.Set(ShardNearlyFull, false)
		full = e.Space.NearlyFull(w)
		if full { // a shard has filled up between the two checks
			e.Conditions.Set(ShardNearlyFull, true)
		}
	}
	if full && !c.wasNearlyFull {
		e.Log.Warningf("WARNING: a shard is nearly full. Commands that need more memory there are refused with an OOM "+
			"error. To evict keys instead, set maxmemory below %dmb. To make shards larger, restart with a "+
			"larger shard-max-size.", e.UsedMemory()>>20*9/10)
	}
	c.wasNearlyFull = full
}
