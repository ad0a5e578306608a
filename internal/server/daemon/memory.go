package daemon

import (
	"runtime/debug"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/heaplimit"
	"vermilion/internal/base/process"
	"vermilion/internal/keyspace"
	"vermilion/internal/memory"
)

// capacityPeriod is how often the capacity is read. A container can be resized while it runs.
const capacityPeriod = 5 * time.Second

// manageMemory tells the server how much memory the process may have, ties the garbage collector to the limit, and
// makes the cron return unused Go heap to the operating system. All that concerns the whole process, so a server inside
// another program does without. It must be called before the server starts.
func (d *daemon) manageMemory() {
	limiter := heaplimit.Start(func() int64 { return d.srv.Limit().ResidentTarget() })
	trimmer := heaplimit.NewTrimmer()
	c := &capacity{daemon: d, bytes: process.MemoryCapacity(), readAt: time.Now()}
	c.near = memory.IsNear(0, c.bytes)
	d.cfg.SetCapacity(c.bytes, c.near)
	c.gauge.Capacity = c.bytes
	c.watched.Store(c.near)
	d.srv.Process.Release = c.release
	d.srv.Hooks.CronUrgent = append(d.srv.Hooks.CronUrgent, func(w *keyspace.Worker, now time.Time) {
		c.follow(w, now)
		c.watch(w)
		c.warn(now)
		d.srv.Cron.ShortOfMemory = limiter.Update()
		trimmer.TrimIfIdle(now)
	})
}

// capacity is what the server has been told about the memory of the machine or cgroup.
type capacity struct {
	*daemon

	watched atomic.Bool // near, for the loops
	mu      sync.Mutex  // a loop that waits for it allocates nothing meanwhile
	gauge   memory.Gauge

	// Only the cron uses these.
	bytes            int64
	near             bool // it stays set, so that the limit does not come and go
	readAt, warnedAt time.Time
	checked          memory.Limit // the last limit that warn has compared with bytes
}

// follow passes on a change. w must be outside the gate.
func (c *capacity) follow(w *keyspace.Worker, now time.Time) {
	bytes := c.bytes
	if now.Sub(c.readAt) >= capacityPeriod {
		bytes, c.readAt = process.MemoryCapacity(), now
	}
	near := c.near || memory.IsNear(c.srv.UsedMemory(), bytes)
	if bytes != c.bytes || near != c.near {
		c.bytes, c.near = bytes, near
		w.Exclusively(func() { c.cfg.SetCapacity(bytes, near) })
	}
}

// watch is the cron's call of release. w must be outside the gate.
func (c *capacity) watch(w *keyspace.Worker) {
	if !c.near {
		return
	}
	w.Enter()
	defer w.Leave()
	c.mu.Lock()
	c.gauge.Capacity = c.bytes
	c.mu.Unlock()
	c.watched.Store(true)
	c.release(w)
}

// release implements the engine's hook Release.
func (c *capacity) release(w *keyspace.Worker) {
	if !c.watched.Load() {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if _, resident := process.ResidentMemory(); c.gauge.Observe(resident) {
		c.srv.Space.PurgeAll(w)
		debug.FreeOSMemory()
		_, resident = process.ResidentMemory()
		c.gauge.Released(resident, c.srv.Memory())
	}
	if ceiling := c.gauge.Ceiling(); ceiling != c.srv.Process.Ceiling.Load() {
		c.srv.Process.Ceiling.Store(ceiling)
	}
}

// warn logs that maxmemory is too high for the capacity, or that the capacity makes the server refuse writes.
func (c *capacity) warn(now time.Time) {
	const interval = 5 * time.Minute
	limit := c.srv.Limit()
	if limit != c.checked && !limit.Fits(c.bytes) {
		c.log.Warningf("WARNING: This maxmemory needs %d MiB, but the machine or cgroup has %d MiB. The kernel may "+
			"kill the server when it is full.", (limit.Needed()-1)>>20+1, c.bytes>>20)
	}
	c.checked = limit
	if c.srv.Counters.RefusedNearCapacity.Swap(false) && now.Sub(c.warnedAt) >= interval {
		c.warnedAt = now
		c.log.Warningf("WARNING: Writes are refused, because the server uses %d MiB, and the kernel would kill it at "+
			"%d MiB. Delete keys, add memory, or set a maxmemory-policy that evicts.",
			c.srv.UsedMemory()>>20, c.bytes>>20)
	}
}
