package ft

import (
	"errors"
	"fmt"
	"sync/atomic"

	"vermilion/internal/base/crash"
	"vermilion/internal/command"
	"vermilion/internal/search"
	"vermilion/internal/server/engine"
)

// A panic while indexing costs one document or one index, never the process: indexing runs again at every start and on
// every replica, so a crash would repeat there. Package search decides how much is lost. This file reports it in the
// log, in FT.INFO and in the metrics, and keeps a failed index from answering.

// maxLoggedPanics is how many panics about single documents are logged for an index. A client can cause one with each
// write, and each entry has a stack trace.
const maxLoggedPanics = 10

// panicLog counts and logs the recovered panics of an index. All its editions share it.
type panicLog struct {
	engine *engine.Engine
	index  string
	count  atomic.Int64
}

// write logs a panic with its consequence.
func (l *panicLog) write(consequence string, p *crash.Panic) {
	l.engine.Log.Warningf("Search: index %q: %s. Please report this defect: %v\n%s", l.index, consequence, p.Reason,
		p.Stack)
}

// document reports a panic that has kept one key out of the index. Inside the gate.
func (l *panicLog) document(key []byte, p *crash.Panic) {
	if l.count.Add(1) <= maxLoggedPanics {
		l.write("key "+l.engine.QuoteKey(key)+" is not indexed", p)
	}
}

// failed reports whether a panic has made the edition unusable.
func (e *edition) failed() bool { return e.core.Failure() != nil }

// failed reports whether the edition that answers, or the one that was to follow it, is unusable.
func (ix *index) failed() bool { return ix.answering().failed() || ix.newest().failed() }

// reportFailure logs and counts the failure of the edition, once. key is the one that was being indexed, or nil.
// Inside the gate.
func (e *edition) reportFailure(key []byte) {
	p := e.core.Failure()
	if p == nil || e.failureReported.Swap(true) {
		return
	}
	consequence := "it has failed and must be rebuilt"
	if key != nil {
		consequence = "it has failed at key " + e.panics.engine.QuoteKey(key) + " and must be rebuilt"
	}
	e.panics.count.Add(1)
	e.panics.write(consequence, p)
	e.failures.noteIndex(fmt.Sprint("The index has failed: ", p), key)
}

// reportFailures reports the failures that background work has caused. Inside the gate.
func (ix *index) reportFailures() {
	for _, e := range ix.editions {
		e.reportFailure(nil)
	}
}

// reportPanic reports err if it is a panic that has cost one document. Inside the gate.
func (e *edition) reportPanic(key []byte, err error) {
	if p, ok := errors.AsType[*crash.Panic](err); ok {
		e.panics.document(key, p)
	}
}

// unlessFailed wraps the handler of a command that reads the index named by its first argument. A failed index has no
// documents, and an empty reply would pass for a true one.
func (s *Search) unlessFailed(h engine.Handler) engine.Handler {
	return func(session *engine.Session, c *command.Ctx) {
		if len(c.Args) > 1 {
			if ix := s.lookup(c.Args[1]); ix != nil && ix.answering().failed() {
				c.Error(search.ErrFailed.Error())
				return
			}
		}
		h(session, c)
	}
}
