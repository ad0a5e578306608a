// Package heaplimit makes Go's garbage collector keep the resident memory of the process near a target.
//
// By default, the collector lets the heap grow to twice its live size. The runtime's own soft limit (GOMEMLIMIT) is not
// enough to prevent that, for two reasons. It does not know of memory outside the Go heap. And if the live heap
// approaches a fixed limit, the collector runs all the time, which is known as a death spiral.
//
// A Limiter therefore keeps moving the soft limit. The heap may grow by whatever the process lacks to reach the target,
// but always by an eighth of the live heap. The collector thus does at most about eight times its usual work, and no
// extra work while the process is well below the target.
package heaplimit

import (
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"sync"

	"vermilion/internal/base/process"
)

// The garbage that may always accumulate between two collections: a fraction of the live heap, but at least minGarbage
// bytes.
const (
	garbageDivisor = 8
	minGarbage     = 4 << 20
)

// A Limiter owns the soft memory limit of the process. It is safe for concurrent use.
type Limiter struct {
	target  func() int64
	ceiling int64 // the limit from GOMEMLIMIT

	mu      sync.Mutex
	current int64 // the limit in effect
	samples [len(metricNames)]metrics.Sample
}

var metricNames = [...]string{
	"/memory/classes/total:bytes", "/memory/classes/heap/released:bytes", "/memory/classes/heap/free:bytes",
	"/memory/classes/heap/objects:bytes", "/gc/heap/live:bytes",
}

// Start returns a Limiter that updates itself after each collection, for the rest of the life of the process. target
// returns the desired resident set size in bytes, or 0 for no limit; it is called on any goroutine. The Limiter never
// exceeds GOMEMLIMIT, and has no effect on systems where the resident set size is unknown.
func Start(target func() int64) *Limiter {
	l := &Limiter{target: target, ceiling: debug.SetMemoryLimit(-1)}
	l.current = l.ceiling
	for i, name := range metricNames {
		l.samples[i].Name = name
	}
	l.updateAfterCollection()
	return l
}

// updateAfterCollection arranges a call of Update after each collection. Periodic calls alone would not do, because the
// live heap may be growing while their caller is stalled.
func (l *Limiter) updateAfterCollection() {
	sentinel := new(*byte) // it contains a pointer, so the allocator does not combine it with other objects
	runtime.AddCleanup(sentinel, func(l *Limiter) {
		l.updateAfterCollection()
		l.Update()
	}, l)
}

// Update sets the soft limit. It should be called periodically, to follow the target and the memory outside the heap.
// It reports whether memory is short, which means that the collector alone cannot keep to the target.
func (l *Limiter) Update() (short bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	wanted, least := l.limits()
	if limit := min(max(wanted, least), l.ceiling); limit != l.current {
		l.current = limit
		debug.SetMemoryLimit(limit)
	}
	return wanted < least
}

// limits returns the soft limit that would meet the target, and the lowest one that leaves the collector enough room.
// l.mu must be held.
func (l *Limiter) limits() (wanted, least int64) {
	target := l.target()
	if target == 0 {
		return l.ceiling, 0
	}
	resident, _ := process.ResidentMemory()
	if resident == 0 {
		return l.ceiling, 0
	}
	metrics.Read(l.samples[:])
	value := func(i int) int64 { return int64(l.samples[i].Value.Uint64()) }
	held := value(0) - value(1)            // what the soft limit is compared with
	overhead := held - value(2) - value(3) // stacks, metadata and fragmentation
	live := value(4)
	least = overhead + live + max(live/garbageDivisor, minGarbage)
	least += least / 32 // the runtime aims 3% below the limit
	return held + target - resident, least
}
