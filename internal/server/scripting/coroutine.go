package scripting

import (
	"iter"
	"runtime"
	"slices"
	"weak"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
)

// coroutine runs an event loop's script commands on a separate stack, using iter.Pull. A slow script can therefore be
// suspended between two instructions while the event loop serves its other clients, and resumed later. The script holds
// the gate exclusively while it runs, and releases it while suspended:
//
//	event loop   Run ── next ┐            ┌─> other sessions (BUSY), timers ┐             ┌─> reply
//	coroutine                └─ script ───┘ yield                           └─ script ────┘
//	gate                        exclusive │ released                        │ exclusive   │ released
//
// The event loop and the coroutine share one thread and never run at the same time. On suspension, the per-command
// state of the event loop and its worker is saved in a suspendedCommand. While the script is suspended the dataset does
// not change: no keys expire or are evicted, and other commands get a BUSY error.
type coroutine struct {
	next  func() (done, ok bool)
	stop  func()
	yield func(done bool) bool

	s        *engine.Session
	row      *cmdtable.Row
	args     [][]byte // copied, because the client's read buffer is reused while the command is suspended
	argBytes []byte
	// longArgBytes is the last argBytes that was too large to retain. It can be reused until the next garbage
	// collection, which a series of commands with long arguments then does not cause.
	longArgBytes weak.Pointer[[]byte]

	suspended *suspendedCommand // nil unless the command is suspended

	// Debugger state.
	debugOutput   []byte   // output for the client
	debugInput    []string // the command received from the client
	awaitingInput bool     // the script resumes when the client sends a command
}

// suspendedCommand is the saved state of a suspended command.
type suspendedCommand struct {
	ctx         command.Ctx
	mark        int // start of the reply in ctx.Buf
	pendingPush []byte
	deferred    *engine.DeferredReply
	began       int64 // start time of the command, by the event loop's clock
	workerState keyspace.CommandState
	expiry      keyspace.ExpiryMode
}

// Run implements engine.Scripts. It is used instead of Loop.Call for commands that may run a script, and executes the
// command on the coroutine. It returns false if the script was suspended.
func (g *Scripting) Run(s *engine.Session, c *command.Ctx, row *cmdtable.Row) (done bool) {
	l := g.forLoop(s.Loop)
	a := &l.coro
	if a.next == nil {
		l.startCoroutine()
	}
	l.Clock.Flush(l.Loop) // do not charge the time of earlier commands to this one
	a.s, a.row = s, row
	c.Args = a.copyArgs(c.Args)
	mark := len(c.Buf)
	done, _ = a.next()
	if done {
		a.reset()
		return true
	}
	a.suspended = &suspendedCommand{mark: mark}
	l.suspend()
	s.ScriptSuspended = true
	s.Parser.Reset() // discard any partly parsed pipelined command; it is parsed again after the script has finished
	if a.awaitingInput {
		c.Buf = append(c.Buf, a.debugOutput...)
	} else {
		s.Wait(engine.ForResult)
	}
	return false
}

// startCoroutine creates the event loop's coroutine.
func (l *scriptLoop) startCoroutine() {
	a := &l.coro
	a.next, a.stop = iter.Pull(func(yield func(bool) bool) {
		a.yield = yield
		growStack()
		for more := true; more; more = yield(true) {
			l.runCommand()
		}
	})
}

// growStack grows a new stack to the size that most scripts need. Otherwise the stack would grow in several steps
// during the first script, and each step would copy it.
//
//go:noinline
func growStack() {
	var buf [8 << 10]byte
	runtime.KeepAlive(&buf)
}

func (l *scriptLoop) runCommand() {
	defer l.ReportPanic(l.coro.s)
	l.Call(l.coro.s, &l.Ctx, l.coro.row, &engine.ParsedCommand{Size: engine.RequestSize(l.Ctx.Args)})
}

// copyArgs copies a command's arguments into the coroutine's buffers.
func (a *coroutine) copyArgs(args [][]byte) [][]byte {
	size := 0
	for _, arg := range args {
		size += len(arg)
	}
	if cap(a.argBytes) < size {
		if long := a.longArgBytes.Value(); long != nil && cap(*long) >= size {
			a.argBytes = *long
		} else {
			a.argBytes = make([]byte, 0, size)
		}
	}
	a.argBytes, a.args = a.argBytes[:0], a.args[:0]
	for _, arg := range args {
		from := len(a.argBytes)
		a.argBytes = append(a.argBytes, arg...)
		a.args = append(a.args, a.argBytes[from:len(a.argBytes):len(a.argBytes)])
	}
	return a.args
}

// reset drops the reference to the last session and releases oversized buffers.
func (a *coroutine) reset() {
	a.s = nil
	if cap(a.argBytes) > engine.MaxRetainedBuffer {
		a.longArgBytes = weak.Make(new(a.argBytes))
		a.argBytes, a.args = nil, nil
	}
}

// IsRunning implements engine.Scripts.
func (g *Scripting) IsRunning() bool { return g.Running != nil }

// SessionClosed implements engine.Scripts. If the debugger is waiting for input, the script is resumed, because no
// input will arrive.
func (g *Scripting) SessionClosed(s *engine.Session) {
	if s.Settings.ScriptDebug != engine.ScriptDebugOff {
		g.debugging.Store(false)
	}
	if l := g.forLoop(s.Loop); l.coro.awaitingInput {
		l.resume()
	}
}

// StopCoroutine ends the event loop's coroutine. The coroutine is tied to the loop's thread, so the call must be made
// on that loop. If a command is suspended, StopCoroutine does nothing and returns false.
func (g *Scripting) StopCoroutine(loop *engine.Loop) bool {
	l := g.forLoop(loop)
	if l.coro.suspended != nil {
		return false
	}
	if l.coro.next != nil {
		l.coro.stop()
		l.coro = coroutine{argBytes: l.coro.argBytes, args: l.coro.args}
	}
	return true
}

// AbandonCoroutine is StopCoroutine for a loop that has left its thread already. The result ends the coroutine, and
// must be called on that thread. No command may be suspended.
func (g *Scripting) AbandonCoroutine(loop *engine.Loop) (stop func()) {
	l := g.forLoop(loop)
	stop, l.coro = l.coro.stop, coroutine{}
	if stop == nil {
		return func() {}
	}
	return stop
}

// yieldToClients briefly suspends the script so that all event loops can serve other clients. The caller must hold the
// gate exclusively.
func (r *scriptRun) yieldToClients() {
	w := r.c.W
	r.scripts.engine.Conditions.Set(engine.ScriptBusy, true)
	defer r.scripts.engine.Conditions.Set(engine.ScriptBusy, false)
	if l := r.scripts.engine.LoopOf(w); l != nil {
		r.scripts.forLoop(l).coro.yield(false)
		return
	}
	// The script does not run on an event loop, because it comes from the AOF that is being loaded at startup. There is
	// no coroutine to suspend, so just release and reacquire the gate.
	w.OpenAndLeave()
	w.CloseGate()
}

// suspend saves the command's state and releases the gate, so that the event loop can serve other clients.
func (l *scriptLoop) suspend() {
	f, space := l.coro.suspended, l.Worker.Space()
	f.pendingPush, l.PendingPush = l.PendingPush, nil
	f.deferred, l.Deferred = l.Deferred, nil
	f.began = l.Clock.Began
	f.ctx = l.Ctx
	f.ctx.Buf = slices.Clone(l.Ctx.Buf)
	l.Ctx.Buf = l.Ctx.Buf[:min(f.mark, len(l.Ctx.Buf))]
	l.Ctx.Keys = nil
	l.Ctx.Args = nil
	l.Ctx.Rewritten = nil
	l.Ctx.MaySuspend = command.ForKeys
	l.Clock.Restart()
	f.workerState = l.Worker.SaveCommandState()
	f.expiry = space.ExpiryMode()
	space.SetExpiryMode(keyspace.ExpireHide)
	l.Worker.OpenGate()
	if !l.coro.awaitingInput {
		l.Post(l.resume)
	}
}

// resume continues the suspended command until it yields again or finishes. It must not be called while the event loop
// is executing another command.
func (l *scriptLoop) resume() {
	a := &l.coro
	l.Enter()
	l.Worker.CloseGate()
	f := a.suspended
	if f.expiry == keyspace.ExpireKeep {
		l.Worker.Space().SetExpiryMode(f.expiry)
	} else {
		l.scripts.engine.ApplyExpiryMode() // the mode may have changed during the suspension
	}
	l.Worker.RestoreCommandState(f.workerState)
	l.Ctx = f.ctx
	l.PendingPush = f.pendingPush
	l.Deferred = f.deferred
	l.Clock.Begin(l.Loop, a.s, a.row, a.args)
	l.Clock.Began = f.began
	l.Running, l.KeepGate = a.s, false
	done, _ := a.next()
	if !done {
		l.Running = nil
		l.suspend()
		if a.awaitingInput {
			a.s.Push(a.debugOutput)
		}
		l.Leave()
		return
	}
	a.suspended = nil
	l.finishSuspended(a.s, f.mark)
	a.reset()
	l.Leave()
}

// finishSuspended sends the reply of a command that was suspended, and resumes reading from its session.
func (l *scriptLoop) finishSuspended(s *engine.Session, mark int) {
	l.ReplyMark = mark
	l.Worker.Commit()
	s.RecordWrite(l.scripts.engine.Changes.Offsets(), !l.scripts.engine.IsReplica())
	s.AfterCommand(&l.Ctx)
	reply := l.Ctx.Buf[min(mark, len(l.Ctx.Buf)):]
	l.Ctx.Buf = nil
	l.Running = nil
	s.ScriptSuspended = false
	if s.IsClosed() {
		return
	}
	s.PushReply(reply)
	l.EnforceClientLimits()
	if s.Closing {
		s.Conn.CloseAfterReply()
	} else if s.Blocked == nil {
		// if the session is blocked, it is still waiting for its reply, so reading stays paused
		s.Resume()
	}
}
