// Package invariants enables expensive runtime assertions, like pebble's package of the same name.
//
// With the invariants build tag, the storage packages poison freed memory, track every allocated block and verify their
// structures after changes, and locks check which worker holds them. Without the tag, Enabled is the constant false and
// the compiler removes the checks.
package invariants
