package command

import (
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
)

// Suspending and resuming a command
//
// A handler never waits, because it runs on an event loop and holds the locks of its keys. A handler that cannot finish
// yet suspends its command, and the executor (the code that calls the handler, normally the engine) resumes it later:
//
//  1. The executor sets Ctx.MaySuspend to the conditions that it can wait for.
//  2. The handler calls Ctx.suspend. If that returns true, the handler returns without replying or changing any data.
//     Otherwise the handler must finish immediately: BLPOP replies with null, and COPY copies the value under the lock.
//  3. The executor finds the request in Ctx.Suspension, releases the locks, and waits for the condition.
//  4. The executor checks that the command may still run, locks the keys, and calls a handler with the same arguments.
//
// The following table lists the conditions. The gate is the global big-reader lock.
//
//	condition  used by     waits until                          resumes with
//	ForKeys    BLPOP, ...  a key has data or the timeout ends   Suspension.Serve, until it replies
//	ForGate    RENAME      the gate is held exclusively         the command's handler
//	ForCopy    COPY        a keyspace.Copier has made the copy  the command's handler
//	ForTask    VSIM        Suspension.Task has finished         the command's handler, with the task in Ctx.Resumed
//
// A command that cannot lock a key that a compaction rule names also waits for the gate. A long TS.RANGE is a task.
//
// Only ForKeys can suspend a command repeatedly. Any key may have changed while a command was suspended.

// Condition is a set of conditions for which a command can be suspended.
type Condition uint8

const (
	// ForKeys blocks the client until one of Suspension.Keys has a value of Suspension.Type.
	ForKeys Condition = 1 << iota
	// ForGate waits until the gate is held exclusively.
	ForGate
	// ForCopy waits until the value of Ctx.Keys[0] has been copied in the background for the key Ctx.Keys[1].
	ForCopy
	// ForTask waits until Suspension.Task has run. The command's entry in the command table must have the flag
	// cmdtable.RunsTask.
	ForTask

	// ForRerun is the set of conditions after which the command runs again from the start.
	ForRerun = ForGate | ForCopy | ForTask
)

// Suspension is a handler's request to suspend its command.
type Suspension struct {
	For Condition // exactly one condition; 0 if the command is not suspended

	// The following fields, through ChecksHangup, are used with ForKeys.
	Type         entry.Type     // the type of value to wait for
	WakeOnDelete bool           // also resume when one of Keys is deleted or changes its type
	Keys         []keyspace.Key // the keys to wait for
	// ExtraKeys holds the other keys that Serve changes, such as the destination of BLMOVE. The command does not wait
	// for them.
	ExtraKeys []keyspace.Key
	Deadline  int64 // timeout, in Unix ms; 0 for none
	// RetryAt, if not 0, is a Unix time in ms at which Serve runs even if no key has changed. Serve may set RetryAt
	// again.
	RetryAt int64
	// Serve resumes the command, with Ctx.Keys set to Keys followed by ExtraKeys. It replies as if the command had just
	// arrived. If it does not reply, the command stays suspended.
	Serve Handler
	// ChecksHangup is set if Serve calls Ctx.clientHungUp before it consumes data. Otherwise the executor makes that
	// check, a system call, before each call of Serve. That is wasteful if Serve often finds nothing to consume.
	ChecksHangup bool

	// The following fields are used with ForTask.
	Task    Task
	Offload Offload
}

// Task is slow, read-only work that needs neither the locks of keys nor the gate.
type Task interface {
	// Run does the work. The executor calls it exactly once, promptly, on any goroutine. Run must not wait for the
	// gate.
	Run()
}

// Offload is the policy that decides whether a Task runs on a background thread instead of the event loop. Offloading
// costs two thread wakeups, so it does not pay off for a short task.
type Offload uint8

// The offload policies. Regardless of the policy, a task runs on the event loop if its client cannot be blocked.
const (
	OffloadNever  Offload = iota
	OffloadIfBusy         // only if the task is likely to delay other clients
	OffloadAlways
)

// canSuspend reports whether the executor can wait for the condition.
func (c *Ctx) canSuspend(condition Condition) bool { return c.MaySuspend&condition != 0 }

// suspend suspends the command if the executor can wait for s.For, and reports whether it did. If so, the handler must
// return without replying or changing data.
func (c *Ctx) suspend(s Suspension) bool {
	if !c.canSuspend(s.For) {
		return false
	}
	c.Suspension = s
	return true
}

// clientHungUp reports whether the client of a resumed command may have disconnected; see Suspension.ChecksHangup.
func (c *Ctx) clientHungUp() bool { return c.WaitingClient != nil && c.WaitingClient.MayHaveHungUp() }

// MayBlock reports whether the client can be blocked. A command cannot block if it runs in a transaction or a script,
// or if it comes from a master or the AOF.
func (c *Ctx) MayBlock() bool { return c.canSuspend(ForKeys) }

// SetMayBlock sets the result of MayBlock.
func (c *Ctx) SetMayBlock(may bool) {
	c.MaySuspend &^= ForKeys
	if may {
		c.MaySuspend |= ForKeys
	}
}
