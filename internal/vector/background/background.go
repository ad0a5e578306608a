// Package background runs the background work on the HNSW graphs of vector sets and search indexes.
//
// It has two jobs. Linking connects newly inserted vectors to their neighbors, which is the expensive part of an HNSW
// insert, and applies backpressure to writers when the backlog grows (link.go). Recall sampling repeats a few queries
// with an exact search, to measure recall and to calibrate efSearch (recall.go). Neither job needs the gate (the global
// big-reader lock) or the lock of a key.
//
// Sampling takes at most 2% of one core. Until ten searches have been sampled since the start, RECALL r means an
// efSearch of 10/(1-r). Recall is measured against the stored vectors, so it ignores the error of quantization. VINFO
// has the number of samples in recall-searches.
package background

import "runtime"

// Workers holds the work queues of one server. It is safe for concurrent use.
type Workers struct {
	linker  linker
	sampler sampler
}

// New returns empty queues. Nothing is processed until the functions returned by Loops run.
func New() *Workers {
	return &Workers{
		linker:  linker{wake: make(chan struct{}, 1)},
		sampler: sampler{queries: make(chan query, 1)},
	}
}

// Loops returns the functions that process the queues until stop is closed. Each needs its own goroutine.
func (w *Workers) Loops() (loops []func(stop <-chan struct{})) {
	// Use only half of the cores for linking, because even a low-priority thread can delay an event loop.
	for range max(runtime.NumCPU()/2, 1) {
		loops = append(loops, w.linker.run)
	}
	return append(loops, w.sampler.run)
}
