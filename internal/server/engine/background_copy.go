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

// backgroundCopy is a COPY of a value that is too large to be copied while others wait. A goroutine copies it beside
// them (keyspace.Copier). The session is postponed until then, and its command runs once more, from the beginning. So
// the value is copied at one moment, also for the log of changes. Other commands that would change the value wait until
// the command has run.
//
// There is one at a time. Further ones wait.
type backgroundCopy struct {
	*keyspace.Copier
	from     string
	owner    atomic.Pointer[Session] // nil: its command has run, or never will
	finished chan struct{}           // closed then
	// ready says that the copy is there, or can't be made: the command should run. Written with the gate closed.
	ready bool
}

// startBackgroundCopy begins to copy what a COPY needs, unless another one is under way, and postpones the command.
func (l *Loop) startBackgroundCopy(s *Session, c *command.Ctx) {
	e, w := l.Engine, l.Worker
	w.CloseGate()
	defer w.OpenGate()
	if s.closed {
		return
	}
	s.postponeAndKeepAlive()
	if e.activeCopy == nil {
		from, to := c.Keys[0], c.Keys[1]
		k := &backgroundCopy{Copier: c.DB.BeginCopier(from, to), from: string(from.Name), finished: make(chan struct{})}
		k.owner.Store(s)
		e.activeCopy = k
		e.Conditions.Set(IsCopying, true)
		go crash.Guarded(func() { k.run(e) })()
	}
}

func (k *backgroundCopy) run(e *Engine) {
	w := e.copyWorker
	k.Run(w, func() bool {
		cores.Yield()
		return k.owner.Load() != nil
	})
	w.Exclusively(func() {
		k.ready = true
		if s := k.owner.Load(); s != nil {
			s.resume()
		}
	})
	<-k.finished
	w.Exclusively(func() {
		k.End(w)
		e.activeCopy = nil
		e.Conditions.Set(IsCopying, false)
		e.ResumePostponed()
	})
}

// ownCopy is the copying that is under way for the session's next command, or nil. Inside the gate.
func (s *Session) ownCopy() *backgroundCopy {
	if k := s.Loop.Engine.activeCopy; k != nil && k.owner.Load() == s {
		return k
	}
	return nil
}

// endCopy is called when a command of the session has run, or when the session ends.
func (s *Session) endCopy() {
	if k := s.ownCopy(); k != nil && k.owner.CompareAndSwap(s, nil) {
		close(k.finished)
	}
}

// postponeForCopy postpones a command about c.Keys that has to wait for the copying under way, and says whether it did.
func (s *Session) postponeForCopy(c *command.Ctx, row *cmdtable.Row) (waits bool) {
	k := s.Loop.Engine.activeCopy
	if own := s.ownCopy(); own != nil {
		waits = !own.ready
	} else if k != nil && s.hasFlag(row, cmdtable.Write|cmdtable.MayReplicate) {
		waits = slices.ContainsFunc(c.Keys, func(of keyspace.Key) bool { return string(of.Name) == k.from })
	}
	if waits {
		s.postponeAndKeepAlive()
	}
	return waits
}

// postponeScriptForCopy is postponeForCopy for a script that will run alone, as far as it says what its keys are.
func (s *Session) postponeScriptForCopy(c *command.Ctx, row *cmdtable.Row) bool {
	c.Keys = s.Loop.AppendKeys(c.Keys[:0], row, c.Args)
	return s.postponeForCopy(c, row)
}
