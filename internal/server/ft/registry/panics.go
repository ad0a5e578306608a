package registry

import (
	"errors"
	"fmt"
	"runtime/debug"
	"sync/atomic"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/query"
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

// logDocument reports a panic that has kept one key out of the index. Inside the gate.
func (l *panicLog) logDocument(key []byte, p *crash.Panic) {
	if l.count.Add(1) <= maxLoggedPanics {
		l.write("key "+l.engine.QuoteKey(key)+" is not indexed", p)
	}
}

// Failed reports whether a panic has made the edition unusable.
func (g *Generation) Failed() bool { return g.Core.Failure() != nil }

// Failed reports whether the edition that answers, or the one that was to follow it, is unusable.
func (ix *Index) Failed() bool { return ix.Current().Failed() || ix.Newest().Failed() }

// reportFailure logs and counts the failure of the edition, once. key is the one that was being indexed, or nil.
// Inside the gate.
func (g *Generation) reportFailure(key []byte) {
	p := g.Core.Failure()
	if p == nil || g.failureReported.Swap(true) {
		return
	}
	consequence := "it has failed and must be rebuilt"
	if key != nil {
		consequence = "it has failed at key " + g.panics.engine.QuoteKey(key) + " and must be rebuilt"
	}
	g.panics.count.Add(1)
	g.panics.write(consequence, p)
	g.failures.recordIndex(fmt.Sprint("The index has failed: ", p), key)
}

// reportFailures reports the failures that background work has caused. Inside the gate.
func (ix *Index) reportFailures() {
	for _, g := range ix.generations {
		g.reportFailure(nil)
	}
}

// reportPanic reports err if it is a panic that has cost one document. Inside the gate.
func (g *Generation) reportPanic(key []byte, err error) {
	if p, ok := errors.AsType[*crash.Panic](err); ok {
		g.panics.logDocument(key, p)
	}
}

// RecoverReply is deferred around what writes a reply, which began at from. After a panic the reply is an error, and
// the log has the rest, with the name of the index unless that is "".
func (r *Registry) RecoverReply(to *resp.Writer, from int, index string) {
	if reason := recover(); reason != nil {
		if _, fatal := reason.(keyspace.ScopeViolation); fatal { // tests must not mistake it for an error reply
			panic(reason)
		}
		r.logQueryPanic(index, reason)
		to.Buf = to.Buf[:from]
		to.Error(errInternal)
	}
}

const errInternal = "ERR The search has failed because of a defect of the server. See its log"

// logQueryPanic writes the reason of a panic into the log.
func (r *Registry) logQueryPanic(index string, reason any) {
	r.Log.Warningf("Search: please report this defect: %v (index %q)\n%s", reason, index, debug.Stack())
}

// CatchPanic calls a function whose defects must not cost everybody the server. After a panic the log has the reason.
func (r *Registry) CatchPanic(ix *Index, f func() error) (err error) {
	defer func() {
		if reason := recover(); reason != nil {
			r.logQueryPanic(ix.Name, reason)
			err = query.Error(errInternal)
		}
	}()
	return f()
}
