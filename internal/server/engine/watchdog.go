package engine

import (
	"runtime"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
)

// minWatchdogPeriod is the shortest watchdog-period in ms. Event loops update their heartbeat only every CronPeriod, so
// a shorter period would report healthy loops as stuck.
const minWatchdogPeriod = 2 * int(CronPeriod/time.Millisecond)

// ApplyWatchdog starts or stops the watchdog according to watchdog-period. The gate must be held exclusively.
func (e *Engine) ApplyWatchdog() {
	e.StopWatchdog()
	if e.Cfg.WatchdogPeriod == 0 {
		return
	}
	e.Cfg.WatchdogPeriod = max(e.Cfg.WatchdogPeriod, minWatchdogPeriod)
	e.watchdog = make(chan struct{})
	go e.watchLoops(time.Duration(e.Cfg.WatchdogPeriod)*time.Millisecond, e.watchdog)
}

// StopWatchdog stops the watchdog if it is running. The gate must be held exclusively.
func (e *Engine) StopWatchdog() {
	if e.watchdog != nil {
		close(e.watchdog)
		e.watchdog = nil
	}
}

// watchLoops logs the stacks of all goroutines when a loop has had no heartbeat for period, once per incident.
func (e *Engine) watchLoops(period time.Duration, stop <-chan struct{}) {
	defer crash.Guard()
	ticker := time.NewTicker(period / 4)
	defer ticker.Stop()
	began := time.Now()
	reported := false
	for {
		select {
		case <-stop:
			return
		case <-ticker.C:
		}
		stuck := false
		for i, l := range e.Loops {
			// ignore any time before the watchdog started
			heartbeat := max(l.heartbeat.Load(), began.UnixNano())
			stuck = stuck || (time.Now().UnixNano()-heartbeat > int64(period) && !e.Poll.Loops()[i].Asleep())
		}
		if stuck && !reported {
			e.LogStacks("--- WATCHDOG TIMER EXPIRED ---")
		}
		reported = stuck
	}
}

// LogStacks logs the stacks of all goroutines under the given heading. Any goroutine may call it.
func (e *Engine) LogStacks(heading string) {
	e.Log.Raw(logfile.Warning, "\n"+heading+"\n"+allStacks()+"--------\n\n")
}

// allStacks returns the stack traces of all goroutines.
func allStacks() string {
	b := make([]byte, 64<<10)
	for {
		n := runtime.Stack(b, true)
		if n < len(b) || len(b) >= 16<<20 {
			return string(b[:n])
		}
		b = make([]byte, 2*len(b))
	}
}
