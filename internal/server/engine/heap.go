package engine

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"

	"vermilion/internal/base/heaplimit"
	"vermilion/internal/keyspace"
)

// ManageHeap ties the garbage collector to maxmemory, and makes the cron return unused Go heap to the operating system.
// Both affect the whole process, so a server that runs inside another program must not call it. It must be called
// before the cron starts.
func (e *Engine) ManageHeap() {
	limiter := heaplimit.Start(func() int64 { return residentTarget(e.maxmemory.Load()) })
	trimmer := newHeapTrimmer()
	e.Hooks.CronUrgent = append(e.Hooks.CronUrgent, func(_ *keyspace.Worker, now time.Time) {
		e.Cron.shortOfMemory = limiter.Update()
		trimmer.trimIfIdle(now)
	})
}

// residentTarget returns the resident set size that the garbage collector aims for, in bytes, or 0 for none. It is
// lower than the sizing rule in docs/operations/tuning.md, because memory use can rise between two collections.
func residentTarget(maxmemory int64) int64 {
	const program = 20 << 20 // the resident memory of an empty server
	if maxmemory == 0 {
		return 0
	}
	return maxmemory + maxmemory/8 + program
}

// heapTrimmer returns unused Go heap to the operating system after a burst of load. Without it, the buffers of large
// replies would stay allocated for a long time, because the runtime collects garbage only when the heap has doubled or
// two minutes have passed.
type heapTrimmer struct {
	next      time.Time
	allocated uint64 // total bytes allocated, as of the last check
	samples   [4]metrics.Sample
}

const (
	heapPeriod    = time.Second
	heapIdleBytes = 1 << 20 // the server is idle if it allocates fewer bytes per period
	// A collection is forced only if it can reclaim more than minReclaimableHeap bytes and more than 1/4 of the live
	// heap.
	minReclaimableHeap = 2 << 20
)

func newHeapTrimmer() *heapTrimmer {
	h := &heapTrimmer{}
	for i, name := range [...]string{
		"/gc/heap/allocs:bytes", "/gc/heap/live:bytes",
		"/memory/classes/heap/objects:bytes", "/memory/classes/heap/free:bytes",
	} {
		h.samples[i].Name = name
	}
	return h
}

// trimIfIdle frees memory if little was allocated since the last check and much of the heap is free or garbage.
func (h *heapTrimmer) trimIfIdle(now time.Time) {
	if now.Before(h.next) {
		return
	}
	h.next = now.Add(heapPeriod)
	metrics.Read(h.samples[:])
	allocated, live := h.samples[0].Value.Uint64(), h.samples[1].Value.Uint64()
	objects, free := h.samples[2].Value.Uint64(), h.samples[3].Value.Uint64()
	quiet := allocated-h.allocated < heapIdleBytes
	h.allocated = allocated
	if quiet && objects+free > live+max(minReclaimableHeap, live/4) {
		runtime.GC() // FreeOSMemory collects too, but objects in a sync.Pool are freed only by the second collection
		debug.FreeOSMemory()
	}
}
