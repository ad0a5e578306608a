package engine

import (
	"slices"
	"sync/atomic"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/crash"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
)

// copying is a COPY of a value that is too large to be copied while others wait. A goroutine copies it beside them
// (keyspace.Copier). The session is postponed until then, and its command runs once more, from the beginning. So the
// value is copied at one moment, also for the log of changes. Other commands that would change the value wait until the
// command has run.
//
// There is one at a time. Further ones wait.
type copying struct {
	*keyspace.Copier
	from  string
	owner atomic.Pointer[Session] // nil: its command has run, or never will
	over  chan struct{}           // closed then
	// made says that the copy is there, or can't be made: the command should run. Written with the gate closed.
	made bool
}

// copyBeside begins to copy what a COPY needs, unless another one is under way, and postpones the command.
func (l *Loop) copyBeside(s *Session, c *command.Ctx) {
	e, w := l.Engine, l.Worker
	w.CloseGate()
	defer w.OpenGate()
	if s.Gone {
		return
	}
	s.postponeFirmly()
	if e.copying == nil {
		from, to := c.Keys[0], c.Keys[1]
		k := &copying{Copier: c.DB.BeginCopier(from, to), from: string(from.Name), over: make(chan struct{})}
		k.owner.Store(s)
		e.copying = k
		e.Conditions.Set(IsCopying, true)
		go crash.Guarded(func() { k.run(e) })()
	}
}

func (k *copying) run(e *Engine) {
	w := e.copier
	k.Run(w, func() bool {
		cores.Yield()
		return k.owner.Load() != nil
	})
	w.Alone(func() {
		k.made = true
		if s := k.owner.Load(); s != nil {
			s.resume()
		}
	})
	<-k.over
	w.Alone(func() {
		k.End(w)
		e.copying = nil
		e.Conditions.Set(IsCopying, false)
		e.ResumePostponed()
	})
}

// ownCopying is the copying that is under way for the session's next command, or nil. Inside the gate.
func (s *Session) ownCopying() *copying {
	if k := s.Loop.Engine.copying; k != nil && k.owner.Load() == s {
		return k
	}
	return nil
}

// endCopying is called when a command of the session has run, or when the session ends.
func (s *Session) endCopying() {
	if k := s.ownCopying(); k != nil && k.owner.CompareAndSwap(s, nil) {
		close(k.over)
	}
}

// awaitsCopying postpones a command about c.Keys that has to wait for the copying under way, and says whether it did.
func (s *Session) awaitsCopying(c *command.Ctx, row *cmdtable.Row) (waits bool) {
	k := s.Loop.Engine.copying
	if own := s.ownCopying(); own != nil {
		waits = !own.made
	} else if k != nil && s.has(row, cmdtable.Write|cmdtable.MayReplicate) {
		waits = slices.ContainsFunc(c.Keys, func(of keyspace.Key) bool { return string(of.Name) == k.from })
	}
	if waits {
		s.postponeFirmly()
	}
	return waits
}

// scriptAwaitsCopying is awaitsCopying for a script that will run alone, as far as it says what its keys are.
func (s *Session) scriptAwaitsCopying(c *command.Ctx, row *cmdtable.Row) bool {
	c.Keys = s.Loop.AppendKeys(c.Keys[:0], row, c.Args)
	return s.awaitsCopying(c, row)
}
