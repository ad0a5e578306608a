package engine

import (
	"os"
	"slices"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/storage/entry"
)

// A shard can be full before maxmemory is reached: it can have 32 GiB (shard-max-size), the process may use little
// address space, or the system has no more memory. No command can stop in the middle then. So the shards of a command
// that may bring much are checked for room before it runs. When a shard is nearly full (ShardNearlyFull), that is done
// for all commands.

// largeRequestBytes is the size in bytes from which on a command may bring much. What it brings is more than that: each
// argument may become an element, which takes argumentOverhead bytes beside its own.
const (
	largeRequestBytes = 64 << 10
	argumentOverhead  = 64
)

// combiningRows says by row ID which commands make a value of those of their keys, which may be large: to store it, or,
// for sets, to reply it. COPY asks for room itself.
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

// needsCapacityCheck says whether a command of size bytes has to ask for room.
func (l *Loop) needsCapacityCheck(row *cmdtable.Row, size int) bool {
	return size >= largeRequestBytes || l.Engine.combining[row.ID] || row == ExecRow || l.Engine.Conditions.Any(ShardNearlyFull)
}

// RefuseIfShardFull is the error for a command for which there is no room in the shards of its keys, or "". They must
// be locked. What only deletes keys is never refused.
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
			if len(a) > entry.MaxLen { // a script has made it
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

// outOfMemory ends the process when something has no room that can't be refused: what a master or a file tells.
func (e *Engine) outOfMemory(reason string) {
	e.Log.Warningf("Out of memory: %s. What is on disk stays as it is. "+
		"More io-threads divide the data over more shards, and a larger shard-max-size gives each more room.", reason)
	if e.Process.OnCrash != nil {
		e.Process.OnCrash()
	}
	os.Exit(1)
}

// checkShardCapacity finds out whether shards are still nearly full, and tells the log when the first one is.
func (c *cron) checkShardCapacity() {
	e, w := c.engine, c.Worker
	full := e.Conditions.Any(ShardNearlyFull)
	if full && !e.Space.NearlyFull(w) {
		e.Conditions.Set(ShardNearlyFull, false)
		full = e.Space.NearlyFull(w)
		if full { // one has become so just before
			e.Conditions.Set(ShardNearlyFull, true)
		}
	}
	if full && !c.wasNearlyFull {
		e.Log.Warningf("WARNING: a shard is nearly full. Commands that need more memory there are refused with an OOM "+
			"error. To have keys evicted instead, set maxmemory below %dmb. For more room in a shard, restart with a "+
			"larger shard-max-size.", e.UsedMemory()>>20*9/10)
	}
	c.wasNearlyFull = full
}
