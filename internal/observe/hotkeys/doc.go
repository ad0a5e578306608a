// Package hotkeys finds the keys that account for the most CPU time or network traffic (HOTKEYS).
//
// A [Session] runs from HOTKEYS START until it is stopped or times out. Each event loop adds the cost of its commands
// to its own [Tally], so recording takes no lock. Results are the sum of all tallies, computed while the gate (the
// global big-reader lock) is held exclusively.
//
// # Approximate top-k counting
//
// Exact counts would need memory for every key. Instead, a tally holds a bounded number of counters for the keys that
// it has seen. When the tally is full, it drops the half with the lowest costs. A hot key is dropped only if thousands
// of other keys have a higher cost at that moment.
//
// The cost of a dropped key is lost, so reported costs can be too low but never too high.
//
// # Continuous tracking
//
// A [RateTracker] (hotkeys-top-k) counts key accesses continuously, in fixed windows of a few seconds. Each event loop
// advances its own window when it records an access, so the loops need no coordination.
package hotkeys
