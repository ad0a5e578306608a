package engine

import (
	"math"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/observe/latency"
)

// PerformEvictions evicts keys while memory is over maxmemory, as far as the policy allows, and says whether it is
// under it. If that would take longer than maxmemory-eviction-tenacity allows, the cron does the rest, and there is
// room.
func (l *Loop) PerformEvictions() bool {
	if l.Engine.Pause.Kind != NotPaused || l.Engine.Loading() { // the data stands still, or is not all there
		return true
	}
	if l.Engine.IsReplica() && l.Engine.Cfg.ReplicaIgnoreMaxmemory { // the master evicts
		return true
	}
	over := l.Engine.MemoryOverLimit
	if over() <= 0 {
		l.Engine.Counters.OverLimit.record(false)
		return true
	}
	if l.Engine.Importing() {
		l.Engine.Counters.OverLimit.record(true)
		return false
	}
	l.Clock.Flush(l)
	began := l.Clock.Now()
	l.evictClients() // before data goes
	l.PushBeforeReply = true
	until, started, late := began+evictionLimit(l.Engine.Cfg.MaxmemoryEvictionTenacity), false, false
	fits := l.Worker.Space().Evict(l.Worker, func() int64 {
		more := over()
		if started && more > 0 && l.Clock.Now() > until {
			l.Engine.Cron.EvictPending.Store(true)
			late = true
			return 0
		}
		started = true // one key goes in any case, or it shows that none can
		return more
	})
	l.Engine.Counters.OverLimit.record(late || !fits)
	if len(l.Worker.Ready) != 0 {
		l.Worker.ServeDeleted()
	}
	l.PushBeforeReply = false
	l.prependPendingPush()
	l.Engine.Diagnostics.Latency.Note(latency.EvictionCycle, l.Clock.Now()-began, l.Engine.Cfg.LatencyMonitorThreshold)
	l.Clock.Restart()
	return fits
}

const (
	evictBudget = 25 * time.Millisecond  // how long the cron evicts in one turn
	evictBurst  = 500 * time.Microsecond // and how long without leaving the gate
)

// evictionLimit is how many nanoseconds a command may evict: up to half a millisecond, from 10 on 15 % more with each
// step, at 100 without end.
func evictionLimit(tenacity int) int64 {
	const step = 50_000
	switch {
	case tenacity <= 10:
		return step * int64(tenacity)
	case tenacity < 100:
		return int64(10 * step * math.Pow(1.15, float64(tenacity-10)))
	}
	return math.MaxInt64 / 2
}

// evictPending evicts what a change of maxmemory has made too much. Otherwise commands do so before they run.
func (c *cron) evictPending() {
	if !c.EvictPending.Swap(false) {
		return
	}
	pace := keyspace.NewPacer()
	for c.evictSome() {
		if pace.Worked() > evictBudget {
			c.EvictPending.Store(true)
			return
		}
		pace.Step(evictBurst)
	}
}

// EvictAndWait has the cron evict keys until memory is below maxmemory, as far as the policy allows. It is for
// background work that allocates while no command may come to evict. The caller must be outside the gate.
func (c *cron) EvictAndWait() {
	more := make(chan bool, 1)
	step := func() { more <- !c.engine.Loading() && c.evictSome() }
	for {
		select {
		case c.Calls <- step:
		case <-c.Quit:
			return
		}
		if !<-more {
			return
		}
	}
}

// evictSome evicts for a while and says whether there is more to evict.
func (c *cron) evictSome() (more bool) {
	c.Worker.Enter()
	defer c.Worker.Leave()
	e, start := c.engine, time.Now()
	if e.Cfg.Maxmemory == 0 || e.IsReplica() && e.Cfg.ReplicaIgnoreMaxmemory || e.Importing() {
		return false
	}
	if e.Pause.Kind != NotPaused || e.Conditions.Any(ScriptBusy) {
		c.EvictPending.Store(true)
		return false
	}
	c.Worker.Now = e.Space.Now().UnixMilli()
	fits := e.Space.Evict(c.Worker, func() int64 {
		more = time.Since(start) > evictBurst
		if more {
			return 0
		}
		return e.MemoryOverLimit()
	})
	e.Counters.OverLimit.record(more || !fits)
	e.Diagnostics.Latency.Note(latency.EvictionCycle, int64(time.Since(start)), e.Cfg.LatencyMonitorThreshold)
	return more
}
