package engine

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// heapTrimmer has Go's heap give memory back when a load is over. Go itself collects the garbage only when as much
// again has been allocated, or after two minutes, and what clients needed for large replies would stay that long.
type heapTrimmer struct {
	next      time.Time
	allocated uint64 // bytes in all, when looked at last
	samples   [4]metrics.Sample
}

const (
	heapPeriod    = time.Second
	heapIdleBytes = 1 << 20 // bytes allocated in a period while there is no load to speak of
	heapWaste     = 2 << 20 // bytes that are worth a collection, if they are also a quarter of what is in use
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

// trimIfIdle gives memory back if little was allocated since the last look, and much is free or garbage.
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
	if quiet && objects+free > live+max(heapWaste, live/4) {
		runtime.GC() // what lies in a sync.Pool outlives one collection
		debug.FreeOSMemory()
	}
}
