package registry

import (
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/keyspace"
	"vermilion/internal/search/segment"
)

// tick is the cron's part in searching: it measures memory, and removes temporary indexes.
func (r *Registry) Tick(w *keyspace.Worker, now time.Time) {
	w.Enter()
	r.updateMemoryLimit()
	due := r.active.due(r.indexes)
	for _, ix := range due {
		for _, g := range ix.generations {
			g.Core.Maintain(now)
		}
		ix.reportFailures()
	}
	r.measure(due)
	for _, ix := range due {
		if o := ix.Observer(); o != nil {
			o.Tick()
		}
	}
	expired, unversioned := r.expiredIndexes(), len(r.touched) != 0
	detached := r.detached
	cutoverPending := slices.ContainsFunc(due, func(ix *Index) bool { return ix.PendingCutover() != nil })
	unused := slices.ContainsFunc(due, func(ix *Index) bool {
		return slices.ContainsFunc(ix.retired, (*Generation).isUnused)
	})
	w.Leave()
	if unused {
		w.Exclusively(r.releaseRetired)
	}
	if cutoverPending {
		r.Owner.CutoverPending()
	}
	if detached {
		w.Exclusively(func() { r.logDetached(w) })
	}
	if unversioned {
		w.Exclusively(r.StampUnversioned)
	}
	if len(expired) != 0 {
		w.Exclusively(func() { r.dropExpired(w, expired) })
	}
}

// followMemoryLimit keeps the indexes informed of maxmemory.
func (r *Registry) followMemoryLimit() {
	r.account.SetLimit(int64(r.Cfg.Maxmemory), false)
	r.Cfg.OnChange(func() error {
		r.updateMemoryLimit()
		return nil
	}, "maxmemory")
}

// updateMemoryLimit tells the indexes of maxmemory, and whether less than an eighth of it is free. Inside the gate.
func (r *Registry) updateMemoryLimit() {
	if r.Cfg.Maxmemory == 0 {
		r.account.SetLimit(0, false)
		return
	}
	// Write buffers and the merge backlog are shares of this limit. They displace keys, so what the server needs
	// without any data does not count.
	limit := max(1, int64(r.Cfg.Maxmemory)-r.Counters.StartMemory)
	r.account.SetLimit(limit, r.MemoryOverLimit() > -limit/8)
}

// MeasureMemory finds out how much memory the indexes take beside what they report themselves. Inside the gate.
func (r *Registry) MeasureMemory() { r.measure(r.indexes) }

// measure is measure if only some indexes may have changed.
func (r *Registry) measure(indexes []*Index) {
	update := func(share *atomic.Int64, bytes int64) { r.memory.Add(bytes - share.Swap(bytes)) }
	update(&r.measuredBytes, r.dictionaryBytes+r.catalog.Bytes())
	for _, ix := range indexes {
		update(&ix.measuredBytes, ix.observerBytes()+ix.definitionBytes())
	}
}

// Memory is that of all that the index knows. Editions that are being filled, or still in use, count as well.
func (ix *Index) Memory() (all segment.Memory) {
	for _, g := range slices.Concat(ix.generations, ix.retired) {
		all.Add(g.Core.Stats().Memory)
	}
	all.Bytes += ix.observerBytes()
	return all
}
