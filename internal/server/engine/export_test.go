package engine

import "time"

// HoldSearches keeps offloaded tasks from starting until release is called.
func (e *Engine) HoldSearches() (release func()) {
	over := make(chan struct{})
	for range MaxBackgroundReaders {
		e.taskPool.Go(func() { <-over })
	}
	return func() { close(over) }
}

// RemoveSessionHandler leaves a command bound but without a handler, so that running it panics.
func (e *Engine) RemoveSessionHandler(name string) {
	e.sessionHandlers[e.builtin.LookupFullName([]byte(name)).ID] = nil
}

// SimulateClockStep makes the next DetectStall find a step of the system clock. The gate must be held exclusively.
func (e *Engine) SimulateClockStep(by time.Duration) { e.clockSteps -= by }

// OwnMemory returns the sum of the counters that the loops' memory budgets apply to. The gate must be held exclusively.
func (e *Engine) OwnMemory() (n int64) {
	for _, l := range e.Loops {
		n += l.ownMemory()
	}
	return n
}
