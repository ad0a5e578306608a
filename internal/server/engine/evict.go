package engine

import (
	"math"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/memory"
	"vermilion/internal/observe/latency"
)

// PerformEvictions evicts keys while memory use is over maxmemory and the policy allows eviction. It reports whether
// memory use is now within the limit. If eviction takes longer than maxmemory-eviction-tenacity allows,
// PerformEvictions leaves the remaining work to the cron and returns true.
func (l *Loop) PerformEvictions() bool {
	// the data must not change during a pause, and is incomplete during loading
	if l.Engine.dataIsFrozen() || l.Engine.Loading() {
		return true
	}
	if l.Engine.Conditions.Any(leaseLapsed) && l.Engine.LacksLease() {
		return true
	}
	if l.Engine.IsReplica() && l.Engine.Cfg.ReplicaIgnoreMaxmemory { // eviction is up to the master
		return true
	}
	allowed := l.Worker.Allocated
	if l.budget.measuredAt != 0 {
		allowed = l.budget.limit
	}
	if l.budgetIsCurrent() {
		if l.overBudget() <= 0 {
			return true
		}
		// The budget would miss the memory of lazily evicted values that the background goroutine frees.
		if l.budget.evicting && !l.Engine.Cfg.LazyfreeLazyEviction {
			u := l.budget.usage.Exceeding(l.overBudget())
			if l.evict(u, allowed, l.overBudget, u.Limit.Of(memory.EvictionMargin)) {
				return true
			}
		}
	}
	if l.budget.measuredAt != l.Worker.Now || l.overBudget() > largeRequestBytes {
		l.checkBuffers()
	}
	l.measureExcess()
	b := l.budget
	if b.outcome == memory.Admit || b.outcome == memory.Wait {
		l.Engine.Counters.OverLimit.record(false)
		return true
	}
	fits := l.evict(b.usage, allowed, l.measureExcess, 0)
	l.budget.evicting = fits && l.Engine.Space.Hidden == nil // hidden keys are also deleted by other threads
	return fits
}

// evict calls reclaim, and reports whether that has succeeded or has left the rest to the cron. allowed is the
// loop's previous memoryBudget.limit. It also frees margin bytes, as far as it can.
func (l *Loop) evict(u memory.Usage, allowed int64, excessBytes func() int64, margin int64) bool {
	l.Clock.Flush(l)
	// Nothing is evicted or refused until the sweep has finished, so the writes of a batch must not outrun it.
	l.catchUpCompression(false)
	began := l.Clock.Now()
	l.evictClients() // evict clients before keys
	l.PushBeforeReply = true
	deadline := began + evictionLimit(l.Engine.Cfg.MaxmemoryEvictionTenacity)
	started, timedOut := false, false
	fits := l.Engine.reclaim(l.Worker, u, func() int64 {
		excess := excessBytes()
		if started && excess > 0 && u.Limit.MayDefer(excess, l.Worker.Allocated-allowed) && l.Clock.Now() > deadline {
			l.Engine.Cron.EvictPending.Store(true)
			timedOut = true
			return 0
		}
		started = true // the deadline applies only after the first step, so that every call makes progress
		return excess + margin
	})
	fits = fits || (margin != 0 && excessBytes() <= 0)
	if e := l.Engine; timedOut { // the cron must be able to finish
		fits = e.Hooks.Compression.CanCompressMore() || (!e.Importing() && e.Space.CanEvict(l.Worker, excessBytes()))
	}
	fits = fits || (u.Limit.IsImplicit() && l.Engine.Memory().FitsWithoutEviction())
	l.Engine.Counters.OverLimit.record(timedOut || !fits)
	if len(l.Worker.Ready) != 0 {
		l.Worker.LockAndServe()
	}
	l.PushBeforeReply = false
	l.prependPendingPush()
	l.Engine.Diagnostics.Latency.Record(latency.EvictionCycle, l.Clock.Now()-began,
		l.Engine.Cfg.LatencyMonitorThreshold)
	l.Clock.Restart()
	return fits
}

const (
	evictBudget = 25 * time.Millisecond // eviction time per cron cycle
	// evictBurst is the longest time that the cron evicts without releasing the gate.
	evictBurst = 500 * time.Microsecond
)

// evictionLimit returns how many nanoseconds a command may spend on eviction. As in Redis, the limit grows linearly to
// 500 µs at tenacity 10, then by 15% per step, and is unlimited at 100.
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

// evictPending continues an eviction that a command left unfinished, or that a change of maxmemory requires.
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

// EvictAndWait makes the cron evict keys until memory use is below maxmemory, as far as the policy allows. Background
// jobs that allocate memory call it, because there may be no client commands to trigger eviction. The caller must be
// outside the gate.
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
			break
		}
	}
	if tier := c.engine.Hooks.Tier; tier != nil {
		fits := make(chan struct{})
		tier.AwaitMemory(func() { close(fits) })
		<-fits
	}
}

// evictSome evicts for up to evictBurst and reports whether there is more to evict.
func (c *cron) evictSome() (more bool) {
	c.Worker.Enter()
	defer c.Worker.Leave()
	e, start := c.engine, time.Now()
	if !e.Limit().IsSet() || (e.IsReplica() && e.Cfg.ReplicaIgnoreMaxmemory) {
		return false
	}
	if e.dataIsFrozen() || e.Conditions.Any(ScriptBusy) || e.LacksLease() {
		c.EvictPending.Store(true)
		return false
	}
	c.Worker.ReadClock()
	fits := e.reclaim(c.Worker, e.Memory(), func() int64 {
		more = time.Since(start) > evictBurst
		if more {
			return 0
		}
		return e.MemoryOverLimit()
	})
	e.Counters.OverLimit.record(more || !fits)
	e.Diagnostics.Latency.Record(latency.EvictionCycle, int64(time.Since(start)), e.Cfg.LatencyMonitorThreshold)
	return more
}

// remedies returns what could make room now. The caller must be inside the gate.
func (e *Engine) remedies() memory.Remedies {
	c := e.Hooks.Compression
	return memory.Remedies{
		Spill: e.CanSpill(), Compress: c.CanCompressMore(), Free: !c.HoldsEviction() && !e.Importing(),
	}
}

// reclaim carries out what memory.Decide says for the usage u, until measure returns 0 or less. It reports whether
// writes may run. It also records that a replica has dropped keys that its master still has.
func (e *Engine) reclaim(w *keyspace.Worker, u memory.Usage, measure func() int64) (fits bool) {
	excessBytes := func() int64 {
		if e.CanSpill() { // perhaps because evicted keys have made room in it
			return 0
		}
		return measure()
	}
	r := e.remedies()
	if memory.Decide(u, r) == memory.Compress {
		if e.Hooks.Compression.CompressToFit(w, excessBytes) {
			return true
		}
		u, r.Compress = e.Memory(), false
	}
	outcome, before := memory.Decide(u, r), w.Stats.Evicted
	fits = outcome != memory.Refuse && (outcome != memory.Evict || e.Space.Evict(w, excessBytes))
	if !fits {
		e.Hooks.Compression.SweepAfterRefusal(w)
	}
	if w.Stats.Evicted != before && e.IsReplica() {
		e.Changes.NoteGap()
	}
	return fits
}
