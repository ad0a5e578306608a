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

// backgroundCopy is a COPY command whose value is too large to copy while holding the stripe locks. A goroutine copies
// the value in small steps (keyspace.Copier) while the command is postponed. Commands that would change the source key
// are postponed too. The COPY command then runs again and stores the finished copy in one step. COPY is therefore still
// atomic, for clients as well as in the AOF and on replicas.
//
// Only one background copy is active at a time; other large COPY commands wait for it.
type backgroundCopy struct {
	*keyspace.Copier
	srcName string
	// the session that sent the COPY; nil once the command has finished or the session has closed
	owner    atomic.Pointer[Session]
	finished chan struct{} // closed when owner becomes nil
	// ready is set, with the gate held exclusively, when the copy is complete or has failed. The COPY command can then
	// run again.
	ready bool
}

// startBackgroundCopy postpones a COPY command and starts copying its value, unless another copy is active.
func (l *Loop) startBackgroundCopy(s *Session, c *command.Ctx) {
	e, w := l.Engine, l.Worker
	w.CloseGate()
	defer w.OpenGate()
	if s.IsClosed() {
		return
	}
	s.Wait(forCopy)
	if e.activeCopy == nil {
		from, to := c.Keys[0], c.Keys[1]
		k := &backgroundCopy{Copier: c.DB.BeginCopier(from, to), srcName: string(from.Name),
			finished: make(chan struct{})}
		k.owner.Store(s)
		e.activeCopy = k
		e.Conditions.Set(IsCopying, true)
		go crash.Guarded(func() { k.run(e) })()
	}
}

// run copies the value, resumes the postponed session, and cleans up once the COPY command has run.
func (k *backgroundCopy) run(e *Engine) {
	w := e.copyWorker
	k.Run(w, func() bool {
		cores.Yield()
		return k.owner.Load() != nil
	})
	w.Exclusively(func() {
		k.ready = true
		e.ResumePostponed()
	})
	<-k.finished
	w.Exclusively(func() {
		k.End(w)
		e.activeCopy = nil
		e.Conditions.Set(IsCopying, false)
		e.ResumePostponed()
	})
}

// ownCopy returns the active copy if it belongs to this session, or nil. The caller must be inside the gate.
func (s *Session) ownCopy() *backgroundCopy {
	if k := s.Loop.Engine.activeCopy; k != nil && k.owner.Load() == s {
		return k
	}
	return nil
}

// endCopy releases the session's background copy, if any. It is called after each command and when the session closes.
func (s *Session) endCopy() {
	if k := s.ownCopy(); k != nil && k.owner.CompareAndSwap(s, nil) {
		close(k.finished)
	}
}

// postponeForCopy postpones the command if it has to wait for the active copy, and reports whether it did. c.Keys must
// hold the command's keys.
func (s *Session) postponeForCopy(c *command.Ctx, row *cmdtable.Row) (waits bool) {
	k := s.Loop.Engine.activeCopy
	if own := s.ownCopy(); own != nil {
		waits = !own.ready
	} else if k != nil && s.hasFlag(row, cmdtable.Write|cmdtable.MayReplicate) {
		waits = slices.ContainsFunc(c.Keys, func(key keyspace.Key) bool { return string(key.Name) == k.srcName })
	}
	if waits {
		s.Wait(forCopy)
	}
	return waits
}

// postponeScriptForCopy is like postponeForCopy, for a script that will hold the gate exclusively. It considers only
// the keys that the script declares.
func (s *Session) postponeScriptForCopy(c *command.Ctx, row *cmdtable.Row) bool {
	c.Keys = s.Loop.AppendKeys(c.Keys[:0], row, c.Args)
	return s.postponeForCopy(c, row)
}
