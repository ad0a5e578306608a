package engine

import (
	"slices"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// A stripe of the keyspace can fill up before maxmemory is reached: it holds at most stripe-max-size bytes (32 GiB by
// default), the address space may be limited, or the system may be out of memory. A command handler cannot stop halfway
// when an allocation fails. Before the engine runs a command that may add a lot of data, it therefore checks the
// capacity of the command's stripes. While any stripe is nearly full, the engine checks every command.

// Requests of at least largeRequestBytes get a capacity check. The check assumes that each argument becomes an element
// of a collection, and that each element takes argumentOverhead bytes in addition to its data.
const (
	largeRequestBytes = 64 << 10
	argumentOverhead  = 64
)

// largeResultCommands returns a table, indexed by command ID, of the commands that compute a possibly large result from
// their source keys and store it (SUNIONSTORE) or return it (SUNION). COPY is excluded because it checks the capacity
// itself.
func largeResultCommands() []bool {
	largeResult := make([]bool, cmdtable.Count())
	for _, row := range cmdtable.All() {
		reads := slices.ContainsFunc(row.Keys, func(s cmdtable.KeySpec) bool { return s.Flags&cmdtable.RO != 0 })
		_, last, _ := row.FirstLastStep()
		sets := row.Cats&(cmdtable.CatSet|cmdtable.CatSortedSet) != 0 && last != 1
		largeResult[row.ID] = row != copyRow && reads && (row.Flags&cmdtable.DenyOOM != 0 || sets)
	}
	return largeResult
}

// needsCapacityCheck reports whether a command needs the capacity check, given its request size in bytes.
func (l *Loop) needsCapacityCheck(row *cmdtable.Row, size int) bool {
	return size >= largeRequestBytes || l.Engine.largeResult[row.ID] || row == ExecRow ||
		l.Engine.Conditions.Any(StripeNearlyFull)
}

// RefuseIfStripeFull returns an error if the stripes of the command's keys lack the capacity for it, or "". The keys
// must be locked. Commands that only delete keys are never refused.
func (l *Loop) RefuseIfStripeFull(s *Session, c *command.Ctx, row *cmdtable.Row) string {
	grows := s.hasFlag(row, cmdtable.DenyOOM)
	writes := s.Writes(row)
	largeResult := l.Engine.largeResult[row.ID]
	switch {
	case !c.ChecksCapacity(), row.Lock != cmdtable.LockKeys && (row != ExecRow || !grows):
		return ""
	case !largeResult && !grows && (!writes || row.Keys[0].Flags&cmdtable.RM != 0):
		return ""
	}
	size := 0
	if row == ExecRow {
		size = s.multi.argBytes() + argumentOverhead*len(s.multi.Args)
	} else if grows {
		for _, a := range c.Args {
			if len(a) > entry.MaxLen { // only a script can create such an argument
				return command.ErrStringTooLong
			}
			size += len(a) + argumentOverhead
		}
	}
	if row.Cats&cmdtable.CatJSON != 0 { // a write expands all of its documents
		size += c.DB.CompressedSaving(c.Keys)
	}
	if largeResult {
		size += c.DB.CombinedSize(c.Keys)
	}
	for _, k := range c.Keys {
		a := c.DB.Arena(k)
		if (grows && !a.CanAlloc(size)) || ((writes || size >= largeRequestBytes) && !a.CanAllocFromReserve(size)) {
			return command.ErrOOM
		}
		if writes && row.Cats&cmdtable.CatList != 0 && !a.CanAllocFromReserve(size+types.ListExpansion(a)) {
			return command.ErrOOM
		}
	}
	return ""
}

// outOfMemory exits the process. It is called when an allocation fails for data that cannot be refused, such as data
// from the master or from a file.
func (e *Engine) outOfMemory(reason string) {
	e.Log.Warningf("Out of memory: %s. The files on disk are unchanged. "+
		"Raise io-threads to spread the data over more stripes, or stripe-max-size to make each stripe larger.", reason)
	if e.InGroup() {
		e.Hooks.Group.ApplyCrashed()
	}
	if e.Process.OnCrash != nil {
		e.Process.OnCrash()
	}
	e.Process.Exit(1)
}

// checkStripeCapacity clears StripeNearlyFull if no stripe is nearly full any more. It logs a warning when the
// condition first appears.
func (c *cron) checkStripeCapacity() {
	e, w := c.engine, c.Worker
	full := e.Conditions.Any(StripeNearlyFull)
	if full && !e.Space.NearlyFull(w) {
		e.Conditions.Set(StripeNearlyFull, false)
		full = e.Space.NearlyFull(w)
		if full { // a stripe has filled up between the two checks
			e.Conditions.Set(StripeNearlyFull, true)
		}
	}
	if full && !c.wasNearlyFull {
		e.Log.Warningf("WARNING: a stripe is nearly full. Commands that need more memory there are refused with an "+
			"OOM error. To evict keys instead, set maxmemory below %dmb. To make stripes larger, restart with a "+
			"larger stripe-max-size.", e.UsedMemory()>>20*9/10)
	}
	c.wasNearlyFull = full
}
