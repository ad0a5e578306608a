package scripting

import (
	"bytes"
	"time"

	"vermilion/internal/acl"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/server/engine"
)

// speculation is the state of a speculative run: a script that is not known to be key-scoped, but starts with only its
// declared keys locked. The run locks other keys as it encounters them and keeps an undo log; see
// keyspace.Worker.BeginUndo. If the script needs more than that, the run is abandoned and leaves no trace, and the
// script starts again with the gate held exclusively.
type speculation struct {
	active  bool
	slot    int            // Loop.Slot at the start; the commands that the script calls overwrite it
	polls   int            // calls of Interrupt
	inCalls time.Duration  // total time of the commands that the script has called
	calls   []finishedCall // counted in the statistics only if the run completes
}

// finishedCall holds the statistics of a command that a script has run.
type finishedCall struct {
	row       *cmdtable.Row
	args      [][]byte // may be nil if the statistics do not need them
	ns        int64
	errors    int
	lastError string
}

// A speculative run blocks the commands on its keys and cannot be killed, so it is abandoned if it takes long. The
// limit on polls amounts to a few milliseconds of computation. The limit on time applies to scripts that call slow
// commands.
const (
	maxSpeculativePolls = 64
	maxSpeculativeTime  = 100 * time.Millisecond
)

// maxRetainedCalls is the largest list of finished calls that is kept between runs.
const maxRetainedCalls = 1024

// maySpeculate reports whether the effects of the session's scripts can be rolled back. MONITOR and client tracking
// act on each command immediately.
func maySpeculate(s *engine.Session) bool {
	return s.Roles.Tracking == nil && !s.Loop.Engine.HasMonitors() && s.Loop.Worker.CanUndo()
}

// undoableCommands returns a table, indexed by command ID, of the commands that a speculative run may call. They change
// nothing but the values and expiry times of their keys in the selected database.
func (g *Scripting) undoableCommands() []bool {
	const dataTypes = cmdtable.CatString | cmdtable.CatList | cmdtable.CatSet | cmdtable.CatSortedSet |
		cmdtable.CatHash | cmdtable.CatStream | cmdtable.CatBitmap | cmdtable.CatHyperLogLog | cmdtable.CatGeo
	undoable := make([]bool, cmdtable.Count())
	for _, row := range cmdtable.All() {
		onKeys := row.Lock == cmdtable.LockKeys && g.engine.Handler(row) != nil
		undoable[row.ID] = onKeys && row.Cats&dataTypes != 0
	}
	for _, name := range []string{
		"del", "unlink", "exists", "type", "touch", "expire", "pexpire", "expireat", "pexpireat", "persist", "ttl",
		"pttl", "expiretime", "pexpiretime", "time", "ping", "echo",
	} {
		undoable[cmdtable.Lookup([]byte(name)).ID] = true
	}
	return undoable
}

// beginSpeculation makes the run speculative. It must follow begin.
func (r *scriptRun) beginSpeculation() {
	r.speculation.active = true
	r.speculation.slot = r.l.Slot
	r.speculation.polls = 0
	r.speculation.inCalls = 0
	r.c.W.BeginUndo()
}

// endSpeculation keeps the changes of the run if it has completed. Otherwise it rolls them back and asks the engine
// to repeat the command with the gate held exclusively.
func (r *scriptRun) endSpeculation(completed bool) {
	sp := &r.speculation
	if completed {
		r.c.W.EndUndo()
		for i := range sp.calls {
			r.l.countCall(r.s, &sp.calls[i])
		}
	} else {
		r.c.W.Rollback()
		r.l.Slot = sp.slot
		r.callerCtx.Suspension.For = command.ForGate
	}
	clear(sp.calls)
	sp.active, sp.calls = false, sp.calls[:0]
	if cap(sp.calls) > maxRetainedCalls {
		sp.calls = nil
	}
}

// callSpeculatively is Call for a speculative run. It returns false if the run must be abandoned. That includes a
// command that is refused, because a refusal leaves traces, for example in the ACL log.
func (r *scriptRun) callSpeculatively(row *cmdtable.Row) bool {
	c := &r.c
	if row == nil || !r.scripts.undoable[row.ID] || !row.Accepts(c.Args) || row.LockFor(c.Args) != row.Lock {
		return false
	}
	if verdict, _ := r.s.User.Check(row, c.Args, c.DB.Index); verdict != acl.Allowed || r.checkCommand(row) != "" {
		return false
	}
	r.setKeys(row)
	forWrite := row.Flags&(cmdtable.Write|cmdtable.MayReplicate) != 0
	for _, k := range c.Keys {
		if !c.DB.Acquire(c.W, k, forWrite) || r.s.HasWaitedLong() { // the engine checks the client before the next run
			return false
		}
	}
	if r.checkCluster(row) != "" {
		return false
	}
	r.wrote = r.wrote || row.Flags&cmdtable.Write != 0
	c.Row = row
	call := r.l.callForScript(r, row)
	call.args = nil
	if r.l.CountsArguments(call.ns) {
		for _, arg := range c.Args {
			call.args = append(call.args, bytes.Clone(arg))
		}
	}
	r.speculation.calls = append(r.speculation.calls, call)
	// The interpreter polls after a number of instructions, which is too rarely if the commands are slow.
	r.speculation.inCalls += time.Duration(call.ns)
	return r.speculation.inCalls <= r.speculationTimeLimit()
}

// speculatedTooLong is Interrupt for a speculative run.
func (r *scriptRun) speculatedTooLong() bool {
	r.speculation.polls++
	if r.began.IsZero() {
		r.began = time.Now()
		return false
	}
	return r.speculation.polls > maxSpeculativePolls || time.Since(r.began) > r.speculationTimeLimit()
}

func (r *scriptRun) speculationTimeLimit() time.Duration {
	if ms := r.callerCtx.Cfg.BusyReplyThreshold; ms != 0 && int64(ms) < maxSpeculativeTime.Milliseconds() {
		return time.Duration(ms) * time.Millisecond
	}
	return maxSpeculativeTime
}
