package engine

import (
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/memory"
	"vermilion/internal/server/readahead"
)

// With a tier, a command may have to wait for the disk before it runs. Its session is postponed meanwhile, so the loop
// serves other clients. Any command waits until its cold values have been read, together with those of the input behind
// it. A write then waits while memory is over maxmemory and values are being spilled. If a value has become cold again
// after the wait, the handler reads it itself.

// Tier is the engine's view of the subsystem that keeps values on disk. Any goroutine may call its methods.
type Tier interface {
	// Observe receives a measurement. It is called inside the gate.
	Observe(u memory.Usage)
	// CanSpill reports whether the tier will bring memory below maxmemory, so that nothing need be evicted or refused.
	CanSpill() bool
	// FreeCapacity returns the bytes of values that the tier can still take.
	FreeCapacity() int64

	// AwaitMemory calls resume, on any goroutine, once memory is below maxmemory or CanSpill has become false.
	AwaitMemory(resume func())
	// HasWaiters reports whether a call of AwaitMemory is outstanding.
	HasWaiters() bool

	readahead.Reader
	// ReadBytes returns the memory of the values that are being read.
	ReadBytes() int64
}

// CanSpill reports whether there is a tier, and its CanSpill is true.
func (e *Engine) CanSpill() bool { return e.Hooks.Tier != nil && e.Hooks.Tier.CanSpill() }

// AwaitsValues reports whether the session is postponed until its cold values have been read. It is not shown as
// blocked meanwhile, because other clients would take that to mean that its blocking command already waits for a key.
func (s *Session) AwaitsValues() bool { return s.waited.values }

// awaitsTier postpones the session if its command p has to wait for the tier, and reports whether it has. For a script,
// row has the flags that the script declares.
func (s *Session) awaitsTier(c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) bool {
	l, waited := s.Loop, s.Loop.waitsOf(p)
	isQueued := s.multi != nil && isQueuedInMulti(row) // EXEC will read its values
	switch {
	case !waited.values && !isQueued && l.Engine.Space.ColdValues() != 0 && s.readAhead(c, p):
		s.waited = pastWaits{order: waited.order, memory: waited.memory, values: true}
	case !waited.memory && s.mayAddData(row) && l.lacksMemory():
		s.waited = pastWaits{order: waited.order, memory: true}
		l.Engine.Hooks.Tier.AwaitMemory(s.await(forTier))
	default:
		return false
	}
	return true
}

// mayAddData reports whether a command may need memory. Any write does, because it brings its values back into memory.
func (s *Session) mayAddData(row *cmdtable.Row) bool {
	if row == ExecRow && s.multi != nil && s.multi.runsScript {
		return true
	}
	return s.Writes(row) || (runsScript(row) && row.Flags&cmdtable.MayReplicate != 0)
}

// lacksMemory reports whether a write has to wait for the spiller. It also has to if others are waiting, because it
// would otherwise overtake a write that its client has given up on, and be undone by that one.
func (l *Loop) lacksMemory() bool {
	e := l.Engine
	if e.Hooks.Tier.HasWaiters() {
		return true
	}
	if !e.Conditions.Any(HasMemoryLimit) || (l.budgetIsCurrent() && l.overBudget() <= 0) {
		return false
	}
	// PerformEvictions may have admitted the write only because the tier could help. If that is no longer so, the write
	// must still be postponed: it is then checked again, and maxmemory-policy applies.
	wasSpilling := l.budget.outcome == memory.Wait
	return l.measureExcess() > 0 && (l.budget.outcome == memory.Wait || wasSpilling)
}

// mayAwaitTier reports whether a command with one key, which is locked, must take the slow path because it may have to
// wait for the tier.
func (l *Loop) mayAwaitTier(c *command.Ctx, row *cmdtable.Row) bool {
	if row.Flags&cmdtable.Write != 0 && l.Engine.Hooks.Tier.HasWaiters() {
		return true
	}
	if l.Engine.Space.ColdValues() == 0 || !c.DB.NeedsDisk(c.Keys[0]) {
		return false
	}
	refs := l.RoutingKeys(row, c.Args)
	return len(refs) != 0 && row.ReadsValue(refs[0])
}

// NewPlanner returns a planner for the commands that w runs, whatever their origin.
func (e *Engine) NewPlanner(w *keyspace.Worker) readahead.Planner {
	lookup := func(name []byte) *cmdtable.Row { return e.LookupLogged(FromRaftLog, name) }
	return readahead.Planner{Worker: w, Lookup: lookup}
}

// readAhead postpones the session if the command p needs a value from the disk, and reports whether it has.
func (s *Session) readAhead(c *command.Ctx, p *ParsedCommand) bool {
	plan := &s.Loop.planner
	plan.Begin(s.Loop.Engine.Hooks.Tier, c.DB.Index)
	plan.Add(c.Row, c.Args)
	if c.Row == ExecRow && s.multi != nil {
		s.multi.each(plan.Add)
	}
	if !plan.NeedsDisk() {
		return false
	}
	if s.values == nil {
		s.values = new(readahead.Window)
	}
	s.values.Await(plan, s.Loop.input, p.end, s.await(forTier))
	return true
}

// releaseValues frees the records that were read ahead for the session, unless it is still waiting for the tier.
func (s *Session) releaseValues() {
	if s.values != nil && s.waiting != forTier {
		s.values.Release()
		s.values, s.waited.values = nil, false
	}
}

// allowsColdValues reports whether a command may hold the cold values of its locked keys in memory at once, and replies
// with an error if not. They can be far larger than maxmemory.
func (l *Loop) allowsColdValues(c *command.Ctx, row *cmdtable.Row) bool {
	const fewKeys = 32 // their values fit into the smallest budget
	if row.Lock != cmdtable.LockKeys || len(c.Keys) <= fewKeys {
		return true
	}
	bytes := 0
	for _, ref := range l.RoutingKeys(row, c.Args) {
		if row.ReadsValue(ref) {
			bytes += c.DB.ColdSize(l.Engine.Space.Key(c.Args[ref.Pos]))
		}
	}
	return c.AllowPlain(bytes)
}
