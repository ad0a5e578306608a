package engine

import (
	"runtime/metrics"
	"time"

	"vermilion/internal/storage/arena"
)

// UsedMemory is INFO's used_memory: data, clients, what tracking remembers, the stream for replicas and what the server
// needed at start.
func (e *Engine) UsedMemory() int64 {
	clients, _ := e.ClientMemory()
	n := e.Space.UsedMemory() + e.Counters.StartMemory + e.Changes.Stream.Memory() + clients
	for _, l := range e.Loops {
		n -= l.retainedMemory.Load()
	}
	for _, bytes := range e.Hooks.Memory {
		n += bytes()
	}
	return n
}

// MemoryOverLimit is by how much the memory exceeds maxmemory, without NotCountedMemory.
func (e *Engine) MemoryOverLimit() int64 {
	return e.UsedMemory() - e.NotCountedMemory() - int64(e.Cfg.Maxmemory)
}

// NotCountedMemory is the part of UsedMemory that is no reason to evict keys. What the stream keeps for slow replicas
// would only grow by that, and what indexes are about to release has been paid for by earlier deletions.
func (e *Engine) NotCountedMemory() int64 {
	if e.Hooks.Reclaimable == nil {
		return e.ReplicaBufferMemory()
	}
	return e.ReplicaBufferMemory() + e.Hooks.Reclaimable()
}

// ReplicaBufferMemory is what the stream takes beyond repl-backlog-size.
func (e *Engine) ReplicaBufferMemory() int64 {
	return max(0, e.Changes.Stream.Memory()-e.Cfg.ReplBacklogSize)
}

// PeakMemory is the highest UsedMemory seen.
func (e *Engine) PeakMemory(used int64) int64 {
	for {
		peak := e.Counters.peakMemory.Load()
		if used <= peak {
			return peak
		}
		if e.Counters.peakMemory.CompareAndSwap(peak, used) {
			e.Counters.PeakTime.Store(time.Now().Unix())
			return used
		}
	}
}

// runtimeHeap is the memory of Go's runtime, in bytes, without what arenas have reserved there.
type runtimeHeap struct {
	Objects int64 // live or not yet collected
	Spans   int64 // what objects and stacks lie in
	Held    int64 // of the system
}

// ReadHeap asks the runtime how much memory it has now.
func ReadHeap() runtimeHeap {
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	arenas := arena.HeapBytes() // before the rest is read, which must not be less
	metrics.Read(samples)
	n := make([]int64, len(samples))
	for i, s := range samples {
		n[i] = int64(s.Value.Uint64())
	}
	return runtimeHeap{Objects: n[0] - arenas, Spans: n[0] + n[1] + n[2] - arenas, Held: n[3] - n[4] - arenas}
}

// HeapInUse is the memory of Go's runtime that holds something, in bytes.
func HeapInUse() int64 { return ReadHeap().Spans }
