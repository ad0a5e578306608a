package engine

import (
	"runtime"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/logfile"
)

// minWatchdogPeriod is the shortest watchdog-period that makes sense, in ms: loops show that they are alive every
// CronPeriod.
const minWatchdogPeriod = 2 * int(CronPeriod/time.Millisecond)

// ApplyWatchdog starts or stops the goroutine behind watchdog-period; the gate must be closed.
func (e *Engine) ApplyWatchdog() {
	e.StopWatchdog()
	if e.Cfg.WatchdogPeriod == 0 {
		return
	}
	e.Cfg.WatchdogPeriod = max(e.Cfg.WatchdogPeriod, minWatchdogPeriod)
	e.watchdog = make(chan struct{})
	go e.watchLoops(time.Duration(e.Cfg.WatchdogPeriod)*time.Millisecond, e.watchdog)
}

// StopWatchdog ends the goroutine, if there is one; the gate must be closed.
func (e *Engine) StopWatchdog() {
	if e.watchdog != nil {
		close(e.watchdog)
		e.watchdog = nil
	}
}

// watchLoops logs what all goroutines are doing when a loop has shown no life for a period: once each time.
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
			// a loop may have been stuck before the watchdog began
			heartbeat := max(l.heartbeat.Load(), began.UnixNano())
			stuck = stuck || time.Now().UnixNano()-heartbeat > int64(period) && !e.Poll.Loops()[i].Asleep()
		}
		if stuck && !reported {
			e.LogStacks("--- WATCHDOG TIMER EXPIRED ---")
		}
		reported = stuck
	}
}

// LogStacks logs what all goroutines are doing, below a line that says why. Any goroutine may call it.
func (e *Engine) LogStacks(why string) {
	e.Log.Raw(logfile.Warning, "\n"+why+"\n"+allStacks()+"--------\n\n")
}

// allStacks is what every goroutine is doing.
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
