// Package hotkeys finds the keys that cost a server most: processor time, or bytes of requests and replies (HOTKEYS).
//
// A Search lasts as long as an operator wants. Each event loop adds the cost of its commands to a Tally of its own, so
// that no command waits for a lock. The result is the sum of all tallies, taken while the loops stand still.
//
// # Few keys out of many
//
// To count every key would take as much memory as the keys. A tally counts up to twice as many as it keeps; then it
// drops the cheaper half. A key that is asked for often is never in that half for long: between two such moments
// thousands of other keys must have come, each of them more often than it. What a dropped key had cost before is lost,
// so figures can be too low, never too high.
//
// # All the time
//
// [Uses] do without an operator: they count how often keys are used, in windows of some seconds (hotkeys-top-k). Each
// loop begins a new window by itself when it counts something in it; so the loops need not be stopped for that.
package hotkeys
