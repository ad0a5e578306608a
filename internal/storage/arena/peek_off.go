//go:build !(linux || darwin || freebsd) || race || invariants

package arena

// CanPeek reports whether addresses from Peek can be read safely. It is false on platforms that unmap purged pages, and
// in builds that check memory accesses.
const CanPeek = false
