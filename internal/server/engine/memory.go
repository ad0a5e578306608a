package engine

import (
	"runtime/metrics"
	"time"

	"vermilion/internal/base/process"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/arena"
)

// UsedMemory returns used_memory for INFO: the data, the clients, the replication backlog, the memory that subsystems
// report, and the memory in use at startup.
func (e *Engine) UsedMemory() int64 {
	return e.Space.UsedMemory() + e.memoryOutsideKeyspace() + e.migrationBuffers()
}

func (e *Engine) migrationBuffers() int64 {
	return e.Counters.ExportBuffer.Load() + e.Counters.importBuffers.Load()
}

func (e *Engine) memoryOutsideKeyspace() int64 {
	n := e.Counters.StartMemory + e.Changes.Stream.Memory() + e.clientBuffers() + e.Space.CompressionMemory()
	for _, bytes := range e.Hooks.Memory {
		n += bytes()
	}
	return n
}

// clientBuffers returns the clients' part of UsedMemory.
func (e *Engine) clientBuffers() int64 {
	n, _ := e.ClientMemory()
	for _, l := range e.Loops {
		n -= l.extraMemory.Load()
	}
	return n
}

// MemoryOverLimit returns the number of bytes by which UsedMemory, less NotCountedMemory, exceeds maxmemory. It may be
// negative.
func (e *Engine) MemoryOverLimit() int64 {
	// Retired memory is left out instead of being added and subtracted, because it may change between two reads.
	counted := e.Space.LiveMemory() + e.memoryOutsideKeyspace() - e.notCountedOutsideKeyspace()
	return counted + e.countedReplyMemory() - int64(e.Cfg.Maxmemory)
}

// NotCountedMemory returns the part of UsedMemory that must not cause eviction. It includes the replication buffers of
// slow replicas, because each evicted key adds a deletion to those buffers and makes them larger. It also includes
// memory that will soon be released as a result of earlier deletions, and the few megabytes that compression needs, so
// that compressing or reading a value never evicts another. See also uncountedClientBuffers.
func (e *Engine) NotCountedMemory() int64 {
	return e.Space.RetiredMemory() - e.countedReplyMemory() + e.notCountedOutsideKeyspace() + e.migrationBuffers()
}

func (e *Engine) notCountedOutsideKeyspace() int64 {
	n := e.ReplicaBufferMemory() + e.Space.CompressionMemory() + e.uncountedClientBuffers()
	if e.Hooks.Reclaimable != nil {
		n += e.Hooks.Reclaimable()
	}
	return n
}

// retainedLimit returns how many bytes of old values may be kept for a snapshot or for unsent replies: whatever is free
// below maxmemory, plus Space.RetiredLimit. Deleting values thus never reaches the limit. The caller must be inside the
// gate.
func (e *Engine) retainedLimit() int64 { return max(0, -e.MemoryOverLimit()) + e.Space.RetiredLimit() }

// spareMemory returns the bytes that may be spent on keeping hot values uncompressed. It leaves a tenth of maxmemory
// for writes or, without maxmemory, half of the physical memory. It also leaves half of each stripe, in which
// compressed values need new slabs before the old ones are empty. The caller must be inside the gate.
func (e *Engine) spareMemory() int64 {
	inStripes := e.Space.SpareStripeMemory()
	if e.Cfg.Maxmemory != 0 {
		return min(inStripes, -e.MemoryOverLimit()-int64(e.Cfg.Maxmemory/keyspace.ReserveDivisor))
	}
	return min(inStripes, process.MemoryLimit()/2-e.UsedMemory())
}

// The free memory that may stay resident in a full server: a fraction of maxmemory, but at least minDirtyLimit bytes.
const (
	dirtyDivisor  = 16
	minDirtyLimit = 8 << 20
)

// dirtyLimit implements keyspace.Space.DirtyLimit. Reusing resident memory is several times cheaper than getting new
// pages, so the limit includes whatever is free below PlannedMemory.
func (e *Engine) dirtyLimit() int64 {
	limit := e.PlannedMemory()
	return max(0, limit-e.UsedMemory()) + max(limit/dirtyDivisor, minDirtyLimit)
}

// spareInputDivisor is the fraction of PlannedMemory that unused input buffers may take. They are not in used_memory.
const spareInputDivisor = 32

// SpareInput implements netpoll.Options.SpareInput.
func (e *Engine) SpareInput() int64 { return e.PlannedMemory() / spareInputDivisor }

// PlannedMemory returns maxmemory or, if that is not set, half of the physical memory.
func (e *Engine) PlannedMemory() int64 {
	if limit := e.maxmemory.Load(); limit != 0 {
		return limit
	}
	return process.MemoryLimit() / 2
}

// ReplicaBufferMemory returns the size of the replication buffer beyond repl-backlog-size.
func (e *Engine) ReplicaBufferMemory() int64 {
	return max(0, e.Changes.Stream.Memory()-e.Cfg.ReplBacklogSize)
}

// PeakMemory records a sample of UsedMemory and returns the highest sample so far.
func (e *Engine) PeakMemory(sample int64) int64 {
	for {
		peak := e.Counters.peakMemory.Load()
		if sample <= peak {
			return peak
		}
		if e.Counters.peakMemory.CompareAndSwap(peak, sample) {
			e.Counters.PeakTime.Store(time.Now().Unix())
			return sample
		}
	}
}

// runtimeHeap describes the memory of the Go runtime in bytes. It excludes any arenas (the memory regions that store
// the keyspace) that were allocated on the Go heap.
type runtimeHeap struct {
	Objects int64 // live objects and uncollected garbage
	Spans   int64 // spans in use, and stacks
	Held    int64 // obtained from the operating system and not released
}

// ReadHeap returns the current memory statistics of the Go runtime.
func ReadHeap() runtimeHeap {
	samples := []metrics.Sample{
		{Name: "/memory/classes/heap/objects:bytes"}, {Name: "/memory/classes/heap/unused:bytes"},
		{Name: "/memory/classes/heap/stacks:bytes"}, {Name: "/memory/classes/total:bytes"},
		{Name: "/memory/classes/heap/released:bytes"},
	}
	arenas := arena.HeapBytes() // read first, so that the differences cannot be negative
	metrics.Read(samples)
	n := make([]int64, len(samples))
	for i, s := range samples {
		n[i] = int64(s.Value.Uint64())
	}
	return runtimeHeap{Objects: n[0] - arenas, Spans: n[0] + n[1] + n[2] - arenas, Held: n[3] - n[4] - arenas}
}

// HeapInUse returns the size in bytes of the Go runtime's spans in use and stacks.
func HeapInUse() int64 { return ReadHeap().Spans }
