package scripting

import (
	"iter"
	"runtime"
	"slices"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
)

// aside runs commands of a loop that may run a script on a stack of their own. So a slow script can be left in the
// middle, between two of its instructions, while the loop goes on with its other clients, and be returned to:
//
//	loop     execute ── next ┐      ┌─> other sessions: BUSY; ticks ┐      ┌─> the reply
//	aside                    └─ call ┘ giveWay                       └──────┘ the rest of call
//	gate                       closed │ open                         │ closed │ open
//
// Both sides run on the loop's thread, one at a time. What the command has begun in the loop's and the worker's fields
// is kept in left. While the gate is open the data stands still: nothing expires and nothing is evicted, and others
// find the server busy.
type aside struct {
	next  func() (done, ok bool)
	stop  func()
	yield func(done bool) bool

	s    *engine.Session
	row  *cmdtable.Row
	args [][]byte // copies: the client's buffer is read into while the command is left
	text []byte

	left *left // nil: the command has not been left

	// A script that is debugged.
	said      []byte   // to its client
	heard     []string // from it
	listening bool     // the script goes on when something is heard
}

// left is the state in which a command was left.
type left struct {
	ctx    command.Ctx
	mark   int // start of the reply in ctx.Buf
	held   []byte
	delay  *engine.DeferredReply
	began  int64 // of the command, by the loop's clock
	work   keyspace.CommandState
	expiry keyspace.ExpiryMode
}

// Run implements Scripts: it is Loop.Call for commands that may run a script.
func (g *Scripting) Run(s *engine.Session, c *command.Ctx, row *cmdtable.Row) (done bool) {
	l := g.Of(s.Loop)
	a := &l.aside
	if a.next == nil {
		l.openAside()
	}
	l.Clock.Flush(l.Loop) // the command's time is its own
	a.s, a.row = s, row
	c.Args = a.copy(c.Args)
	mark := len(c.Buf)
	done, _ = a.next()
	if done {
		a.forget()
		return true
	}
	a.left = &left{mark: mark}
	l.leaveAside()
	s.ScriptSuspended = true
	s.Parser.Reset() // what was understood of a command further behind will come again
	if a.listening {
		c.Buf = append(c.Buf, a.said...)
	} else {
		s.Conn.PauseRead()
	}
	return false
}

// openAside makes the other stack.
func (l *scriptLoop) openAside() {
	a := &l.aside
	a.next, a.stop = iter.Pull(func(yield func(bool) bool) {
		a.yield = yield
		growStack()
		for more := true; more; more = yield(true) {
			l.runAside()
		}
	})
}

// growStack gives a new stack the room that most scripts need. Else it would grow in several steps below the first of
// them, and each step copies all that is there.
//
//go:noinline
func growStack() {
	var room [8 << 10]byte
	runtime.KeepAlive(&room)
}

func (l *scriptLoop) runAside() {
	defer l.ReportPanic(l.aside.s)
	l.Call(l.aside.s, &l.Ctx, l.aside.row, &engine.ParsedCommand{Size: engine.RequestSize(l.Ctx.Args)})
}

// copy copies a command line into memory of a.
func (a *aside) copy(args [][]byte) [][]byte {
	size := 0
	for _, arg := range args {
		size += len(arg)
	}
	if cap(a.text) < size {
		a.text = make([]byte, 0, size)
	}
	a.text, a.args = a.text[:0], a.args[:0]
	for _, arg := range args {
		from := len(a.text)
		a.text = append(a.text, arg...)
		a.args = append(a.args, a.text[from:len(a.text):len(a.text)])
	}
	return a.args
}

// forget lets go of what the last command was.
func (a *aside) forget() {
	a.s = nil
	if cap(a.text) > engine.MaxRetainedBuffer {
		a.text, a.args = nil, nil
	}
}

// SessionClosed implements Scripts.
func (g *Scripting) SessionClosed(s *engine.Session) {
	if s.Settings.ScriptDebug != engine.ScriptDebugOff {
		g.debugging.Store(false)
	}
	if l := g.Of(s.Loop); l.aside.listening {
		l.resumeAside()
	}
}

// CloseAside ends the other stack of a loop, which is bound to the loop's thread. It says whether there is none: not if
// a command is left there.
func (g *Scripting) CloseAside(loop *engine.Loop) bool {
	l := g.Of(loop)
	if l.aside.left != nil {
		return false
	}
	if l.aside.next != nil {
		l.aside.stop()
		l.aside = aside{text: l.aside.text, args: l.aside.args}
	}
	return true
}

// giveWay lets all loops serve other clients for a moment while a script runs; its caller has the gate closed.
func (r *scriptRun) giveWay() {
	w := r.c.W
	r.scripts.Conditions.Set(engine.ScriptBusy, true)
	defer r.scripts.Conditions.Set(engine.ScriptBusy, false)
	if l := r.scripts.LoopOf(w); l != nil {
		r.scripts.Of(l).aside.yield(false)
		return
	}
	// An AOF is loaded at the start.
	w.OpenAndLeave()
	w.CloseGate()
}

// leaveAside makes the loop free for others: the command's state is put away, and the gate is open.
func (l *scriptLoop) leaveAside() {
	f, space := l.aside.left, l.Worker.Space()
	f.held, l.PendingPush = l.PendingPush, nil
	f.delay, l.Deferred = l.Deferred, nil
	f.began = l.Clock.Began
	f.ctx = l.Ctx
	f.ctx.Buf = slices.Clone(l.Ctx.Buf)
	l.Ctx.Buf = l.Ctx.Buf[:min(f.mark, len(l.Ctx.Buf))]
	l.Ctx.Keys, l.Ctx.Args, l.Ctx.Rewritten, l.Ctx.MaySuspend = nil, nil, nil, command.ForKeys
	l.Clock.Restart()
	f.work = l.Worker.SaveCommandState()
	f.expiry = space.ExpiryMode()
	space.SetExpiryMode(keyspace.ExpireHide)
	l.Worker.OpenGate()
	if !l.aside.listening {
		l.Post(l.resumeAside)
	}
}

// resumeAside goes on with the command that was left, for a while or to its end. The loop is between two other things.
func (l *scriptLoop) resumeAside() {
	a := &l.aside
	l.Enter()
	l.Worker.CloseGate()
	f := a.left
	if f.expiry == keyspace.ExpireKeep {
		l.Worker.Space().SetExpiryMode(f.expiry)
	} else {
		l.scripts.ApplyExpiryMode() // it may have changed meanwhile
	}
	l.Worker.RestoreCommandState(f.work)
	l.Ctx, l.PendingPush, l.Deferred = f.ctx, f.held, f.delay
	l.Clock.Begin(l.Loop, a.s, a.row, a.args)
	l.Clock.Began = f.began
	l.Running, l.KeepGate = a.s, false
	done, _ := a.next()
	if !done {
		l.Running = nil
		l.leaveAside()
		if a.listening {
			a.s.Push(a.said)
		}
		l.Leave()
		return
	}
	a.left = nil
	l.endAside(a.s, f.mark)
	a.forget()
	l.Leave()
}

// endAside gives the session its reply and lets it go on with its next command.
func (l *scriptLoop) endAside(s *engine.Session, mark int) {
	l.ReplyMark = mark
	s.LastWrite = l.scripts.Changes.Offsets()
	s.AfterCommand(&l.Ctx)
	reply := l.Ctx.Buf[min(mark, len(l.Ctx.Buf)):]
	l.Ctx.Buf, l.Running, s.ScriptSuspended = nil, nil, false
	if s.IsClosed() {
		return
	}
	s.Push(reply)
	l.EnforceClientLimits()
	if s.Closing {
		s.Conn.CloseAfterReply()
	} else if s.Blocked == nil { // or its reply is still to come
		s.Conn.ResumeRead()
	}
}
