package engine

import (
	"time"

	"vermilion/internal/base/process"
	"vermilion/internal/command"
	"vermilion/internal/memory"
)

// Limit returns the memory limit. Any goroutine may call it.
func (e *Engine) Limit() memory.Limit { return *e.limit.Load() }

// publishLimit makes the configured limit known to code that does not read the configuration.
func (e *Engine) publishLimit() {
	e.limit.Store(new(e.Cfg.MemoryLimit()))
	e.Conditions.Set(HasMemoryLimit, e.Limit().IsSet())
	e.clientLimit = e.Cfg.Bytes(e.Cfg.MaxmemoryClients)
}

// UsedMemory returns used_memory for INFO. Any goroutine may call it.
func (e *Engine) UsedMemory() int64 {
	n := e.dataAndBacklog() + e.Space.RetiredMemory() + e.clientBuffers() + e.migrationBuffers()
	return n + e.journalBuffer() + e.Space.CompressionMemory()
}

// Memory measures the consumers. It leaves out memory that will soon be released as a result of earlier deletions, and
// the few megabytes that compression needs, so that compressing or reading a value never evicts another. The caller
// must be inside the gate.
func (e *Engine) Memory() memory.Usage {
	// A few idle connections count as data, so that they see a used_memory of at most maxmemory, as in Redis.
	const fewConnections = 8 << 10
	replicas, replies, clients := e.ReplicaBufferMemory(), e.retainedByReplies(), e.clientBuffers()
	u := memory.Usage{Limit: e.Limit().Below(e.Process.Ceiling.Load())}
	if e.Space.HasBlessed() {
		u.Limit = u.Limit.Protecting()
	}
	u.Bytes[memory.Data] = e.dataAndBacklog() - replicas + min(clients, fewConnections)
	if e.Hooks.Reclaimable != nil {
		u.Bytes[memory.Data] -= e.Hooks.Reclaimable()
	}
	u.Bytes[memory.Clients] = max(0, clients-fewConnections) + replies
	u.Bytes[memory.Snapshot] = max(0, e.Space.RetiredMemory()-replies)
	u.Bytes[memory.Replicas] = replicas + e.migrationBuffers() + e.journalBuffer()
	return u
}

func (e *Engine) dataAndBacklog() int64 {
	n := e.Space.LiveMemory() + e.Counters.StartMemory + e.Changes.Stream.Memory()
	for _, bytes := range e.Hooks.Memory {
		n += bytes()
	}
	return n
}

func (e *Engine) migrationBuffers() int64 {
	return e.Counters.ExportBuffer.Load() + e.Counters.importBuffers.Load()
}

// clientBuffers returns the memory of the clients, and of the cold values that are being read.
func (e *Engine) clientBuffers() (n int64) {
	for _, l := range e.Loops {
		n += l.clientMemory.Load() - l.extraMemory.Load()
	}
	if e.Hooks.Tier != nil {
		n += e.Hooks.Tier.ReadBytes()
	}
	return n
}

// ReplicaBufferMemory returns the size of the replication buffer beyond repl-backlog-size.
func (e *Engine) ReplicaBufferMemory() int64 {
	return max(0, e.Changes.Stream.Memory()-e.Cfg.ReplBacklogSize)
}

// MemoryOverLimit returns memory.Usage.Excess. The caller must be inside the gate.
func (e *Engine) MemoryOverLimit() int64 { return e.Memory().Excess() }

// OOMError returns the error for a command that is refused because of the memory limit.
func (e *Engine) OOMError() string {
	if e.Limit().IsImplicit() {
		e.Counters.RefusedNearCapacity.Store(true)
		return command.ErrNearCapacity
	}
	return command.ErrOOM
}

// MayRetain is memory.Limit.MayRetain. Any goroutine may call it.
func (e *Engine) MayRetain(held, extra int64) bool {
	return e.Limit().MayRetain(e.UsedMemory, e.Counters.StartMemory, held, extra)
}

// snapshotBudget returns the backlog that a snapshot may have. The caller must be inside the gate.
func (e *Engine) snapshotBudget() int64 { return e.Memory().Budget(memory.Snapshot) }

// dirtyLimit implements keyspace.Space.DirtyLimit. Reusing resident memory is several times cheaper than getting new
// pages, so the limit includes whatever is free.
func (e *Engine) dirtyLimit() int64 {
	limit := e.PlannedLimit()
	return max(0, limit.Free(e.UsedMemory())) + limit.Allowance(memory.FreePages)
}

// SpareInput implements netpoll.Options.SpareInput.
func (e *Engine) SpareInput() int64 { return e.PlannedLimit().Allowance(memory.SpareInput) }

// PlannedLimit is memory.Limit.Planned. Any goroutine may call it.
func (e *Engine) PlannedLimit() memory.Limit { return e.Limit().Planned(process.MemoryLimit()) }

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
