//go:build amd64 || arm64

package prefetch

import "unsafe"

// Line prefetches the cache line at p. An invalid address is harmless.
//
//go:noescape
func Line(p unsafe.Pointer)

// Lines prefetches several cache lines. It is faster than separate calls of Line, because it issues the prefetches back
// to back, so that more of the memory loads run in parallel.
//
//go:noescape
func Lines(at []unsafe.Pointer)

// ForWrite prefetches a cache line for writing, which also invalidates it in the caches of other cores.
//
//go:noescape
func ForWrite(p unsafe.Pointer)
