package watch

import (
	"bytes"
	"cmp"
	"maps"
	"slices"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/query"
	"vermilion/internal/server/ft/registry"
)

// A watch keeps the names of all matching keys, so a short command can make the server hold a lot of memory. The
// subscribers are charged for it, but maxmemory-clients is off by default. Engine.MayRetain therefore limits the total
// of all watches: a new watch that does not fit is refused, and if the watches grow, the largest ones are ended.

// The reasons for which the server ends a watch because of its cost.
const (
	errTooCostly = "The query takes too much work to be compared with each change"
	errTooLarge  = "The live queries need too much memory"
)

// errNoMemory is the reply to an FT.WATCH that does not fit.
const errNoMemory = query.Error("ERR live queries need too much memory: together they exceed the limit set by " +
	"maxmemory")

// Bytes returns the memory of all watches.
func (m *Manager) Bytes() int64 { return m.bytes.Load() }

// size estimates the bytes of a watch for q that has no matching keys.
func (q *Query) size() int64 {
	const overhead = 512
	text, longest := q.Args[0], 0
	for _, arg := range q.Args[1:] {
		longest = max(longest, len(arg))
	}
	substituted := budget.Product(longest, bytes.Count(text, []byte("$"))) // each use of a parameter may copy it
	return overhead + int64(registry.SizeOfCommand(q.Args)) + int64(budget.TreeBytes(len(text))) + int64(substituted)
}

// charge adds delta bytes to the memory of the watch. w.mu must be held.
func (w *watch) charge(delta int64) {
	if delta != 0 && !w.removed {
		w.bytes.Add(delta)
		w.manager.bytes.Add(delta)
	}
}

// reserve charges n bytes to a watch, or returns an error if they do not fit. Manager.mu must be held.
func (m *Manager) reserve(w *watch, n int64) error {
	if !m.engine.MayRetain(m.Bytes(), n) {
		return errNoMemory
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.charge(n)
	return nil
}

// release stops counting the memory of a watch that has been removed from its index.
func (w *watch) release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.charge(-w.bytes.Load())
	w.removed = true
}

// limitMemory ends watches, largest first, while they use too much memory. The caller must hold no watch's mutex.
func (m *Manager) limitMemory() {
	if m.engine.MayRetain(m.Bytes(), 0) {
		return
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	bySize := func(a, b *watch) int { return cmp.Compare(a.bytes.Load(), b.bytes.Load()) }
	for !m.engine.MayRetain(m.Bytes(), 0) {
		m.stopLocked(slices.MaxFunc(slices.Collect(maps.Keys(m.all)), bySize), errTooLarge)
	}
}
