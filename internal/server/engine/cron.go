package engine

import (
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/observe/latency"
)

// cron is the work that no client asks for: expiry, statistics, freeing, giving memory back.
type cron struct {
	engine        *Engine
	Worker        *keyspace.Worker
	Rates         Rates
	EvictPending  atomic.Bool // maxmemory was changed; see evictPending
	ExpireBehind  atomic.Bool // the last search for expired keys had no time for all of them
	wasNearlyFull bool        // a shard was nearly full in the last turn

	idle atomic.Bool // there is nothing to do; call Poke when that changes

	wake  chan struct{}
	Calls chan func() // to be run by the cron at once
	Quit  chan struct{}
	done  sync.WaitGroup
}

const (
	CronPeriod     = 100 * time.Millisecond
	CronPeriodIdle = 500 * time.Millisecond // each turn wakes the whole process, which costs more than the turn
)

func newCron(s *Engine) *cron {
	return &cron{engine: s, Worker: s.Space.NewWorker(), wake: make(chan struct{}, 1), Calls: make(chan func()), Quit: make(chan struct{})}
}

// Start begins the work, on goroutines of its own.
func (c *cron) Start() {
	c.Rates.last = time.Now()
	c.done.Go(func() {
		defer crash.Guard()
		c.engine.Space.FreeInBackground(c.Quit)
	})
	for _, loop := range c.engine.Shared.Background() {
		c.done.Go(crash.Guarded(func() { loop(c.Quit) }))
	}
	c.done.Go(crash.Guarded(c.run))
}

// Period is how long the cron pauses between two turns, unless there is more to do. The parts of a turn may ask for it.
func (c *cron) Period() time.Duration {
	if c.idle.Load() {
		return CronPeriodIdle
	}
	return CronPeriod
}

// Wake has the cron do at once what does not wait for its turn. Any goroutine may call it.
func (c *cron) Wake() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

// Stop ends the work and waits for that.
func (c *cron) Stop() {
	close(c.Quit)
	c.done.Wait()
}

func (c *cron) run() {
	tick := time.NewTicker(CronPeriod)
	defer tick.Stop()
	setIdle := func(on bool) {
		if c.idle.Swap(on) == on {
			return
		}
		if on {
			tick.Reset(CronPeriodIdle)
		} else {
			tick.Reset(CronPeriod)
		}
	}
	nextExpire, heap := time.Now(), newHeapTrimmer()
	for {
		select {
		case <-c.Quit:
			return
		case f := <-c.Calls:
			f()
		case <-c.wake:
			setIdle(false)
			c.detectStall()
			if !c.engine.Debug.PauseCron.Load() {
				c.runJobs(c.engine.Hooks.CronUrgent, time.Now())
			}
		case now := <-tick.C:
			c.detectStall()
			if c.engine.Debug.PauseCron.Load() {
				continue
			}
			began := time.Now()
			c.engine.Poll.CheckStalled()
			c.runJobs(c.engine.Hooks.CronUrgent, now)
			c.Rates.sample(c.engine, now)
			c.engine.PeakMemory(c.engine.UsedMemory())
			c.engine.Space.Purge(c.Worker, purgeBudget)
			heap.trimIfIdle(now)
			c.checkShardCapacity()
			if c.engine.Loading() {
				continue
			}
			c.evictPending()
			if !now.Before(nextExpire) {
				nextExpire = now.Add(c.expire())
			}
			c.serveDeleted()
			compacting := c.engine.Space.Compact(c.Worker, compactBudget)
			setIdle(!compacting && c.mayIdle())
			c.runJobs(c.engine.Hooks.CronPeriodic, now)
			c.engine.Counters.CronNs.Add(int64(time.Since(began)))
		}
	}
}

// detectStall is called when the cron has waited.
func (c *cron) detectStall() {
	c.Worker.Enter()
	c.engine.DetectStall(c.Worker)
	c.Worker.Leave()
}

// mayIdle says that clients have sent nearly nothing for a while, and that no key will expire.
func (c *cron) mayIdle() bool {
	if c.engine.Cfg.Sentinel { // it has nothing that expires or is saved
		return true
	}
	if !c.Rates.isIdle() {
		return false
	}
	for _, l := range c.engine.Loops {
		if !l.mayIdle.Load() {
			return false
		}
	}
	c.Worker.Enter()
	defer c.Worker.Leave()
	for i := range c.engine.Space.Databases() {
		if db := c.engine.Space.DB(i); db.Volatile(c.Worker) != 0 || db.VolatileElements(c.Worker) != 0 {
			return false
		}
	}
	return true
}

func (c *cron) runJobs(jobs []cronJob, now time.Time) {
	for _, do := range jobs {
		do(c.Worker, now)
	}
}

// serveDeleted has a loop serve the commands that wait for the removal of a key, when the cron has removed one.
func (c *cron) serveDeleted() {
	lost := c.Worker.Ready
	if len(lost) == 0 {
		return
	}
	c.Worker.Ready = nil
	l := c.engine.Loops[0]
	l.Post(func() {
		l.Enter()
		l.Worker.Ready = lost
		l.Worker.ServeDeleted()
		l.EnforceClientLimits()
		l.Leave()
	})
}

// purgeBudget is how long the cron gives memory back in one turn: half a gigabyte or so.
const purgeBudget = 25 * time.Millisecond

// compactBudget is how long the cron moves values together in one turn.
const compactBudget = 3 * time.Millisecond

// timePerExpiredKey is how long a search may have taken for each key that it has found.
const timePerExpiredKey = 20 * time.Microsecond

// expire searches for expired keys and says when to do it again. A search that finds little may take a tenth of one
// core. One that finds many keys goes on, with the share of a core that active-expire-effort allows.
func (c *cron) expire() (pause time.Duration) {
	c.Worker.Enter()
	effort, threshold := c.engine.Cfg.ActiveExpireEffort, c.engine.Cfg.LatencyMonitorThreshold
	c.Worker.Leave()
	budget := CronPeriod * time.Duration(25+2*(effort-1)) / 100
	removed, worked, all := c.engine.Space.ExpireCycle(c.Worker, budget)
	c.ExpireBehind.Store(!all)
	c.engine.Diagnostics.Latency.Note(latency.ExpireCycle, int64(worked), threshold)
	c.engine.Space.ExpireLocal(c.Worker)
	return 10 * (worked - time.Duration(removed)*timePerExpiredKey)
}

// ExpireAll removes all expired keys. The first round may have begun before their time came.
func (c *cron) ExpireAll() {
	for range 2 {
		for done := false; !done; {
			_, _, done = c.engine.Space.ExpireCycle(c.Worker, time.Second)
		}
	}
	c.serveDeleted()
}
