//go:build (linux || darwin || freebsd) && !race && !invariants

package arena

// CanPeek reports whether addresses from Peek can be read safely. In this build, committed memory always stays
// readable.
const CanPeek = true
