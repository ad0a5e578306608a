// Package crash turns panics into crash reports.
//
// Go has no process-wide panic handler: a panic that a goroutine does not recover ends the process with a bare stack
// trace. Every goroutine of the server therefore defers [Guard] first, which passes the panic to the [Reporter] of the
// process. Code that works on one key or index also defers [GuardKey] or [GuardIndex], so that the report names the key
// or index. Package archtest checks that every goroutine has a guard.
//
// Code that maintains derived data, which can be discarded and rebuilt, uses [Catch] instead and keeps the process
// alive.
package crash

import (
	"fmt"
	"runtime/debug"
	"sync/atomic"
)

// Panic is a recovered panic.
type Panic struct {
	Reason any    // the argument of panic
	Stack  []byte // stack trace at the point of the panic
	Key    []byte // the key that the goroutine was working on; nil if unknown
	Index  string // the search index that the goroutine was working on; "" if unknown
}

// Error implements error.
func (p *Panic) Error() string { return fmt.Sprint("internal error: ", p.Reason) }

// Recovered builds a Panic from reason, the value that recover has just returned. It must be called while the deferred
// function is still running, because only then does the stack show where the panic began.
func Recovered(reason any) *Panic { return &Panic{Reason: reason, Stack: debug.Stack()} }

// Catch calls f and returns its panic, or nil if f returns normally. f must release its locks with defer.
func Catch(f func()) (p *Panic) {
	defer func() {
		if reason := recover(); reason != nil {
			p = Recovered(reason)
		}
	}()
	f()
	return nil
}

// A Reporter writes the crash report and ends the process. It does not return.
type Reporter func(p *Panic)

var reporter atomic.Pointer[Reporter]

// SetReporter installs the reporter of the process. Without one the guards do not recover, which leaves panics to the
// Go runtime or to the program that embeds the server.
func SetReporter(r Reporter) { reporter.Store(&r) }

// Guard passes a panic of the calling goroutine to the reporter. It must be deferred directly.
func Guard() {
	report := reporter.Load()
	if report == nil {
		return
	}
	if reason := recover(); reason != nil {
		(*report)(Recovered(reason))
	}
}

// GuardKey is like Guard, but also names key in the report.
func GuardKey(key []byte) {
	report := reporter.Load()
	if report == nil {
		return
	}
	if reason := recover(); reason != nil {
		p := Recovered(reason)
		p.Key = key
		(*report)(p)
	}
}

// GuardIndex is like Guard, but also names a search index in the report.
func GuardIndex(name string) {
	report := reporter.Load()
	if report == nil {
		return
	}
	if reason := recover(); reason != nil {
		p := Recovered(reason)
		p.Index = name
		(*report)(p)
	}
}

// Guarded returns a function that defers Guard and then calls f. A typical use is
//
//	go crash.Guarded(f)()
func Guarded(f func()) func() {
	return func() {
		defer Guard()
		f()
	}
}
