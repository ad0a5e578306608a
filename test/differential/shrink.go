package differential

import (
	"slices"
	"time"
)

// maxShrinkPlays and maxShrinkTime bound the work of one call to Shrink.
const (
	maxShrinkPlays = 250
	maxShrinkTime  = 20 * time.Second
)

// Shrink minimizes a failing sequence by delta debugging (Zeller and Hildebrandt, 2002). It removes chunks of steps,
// starting with halves and ending with single steps, as long as stillFails returns true for the remainder. The last
// keepLast steps are never removed. Initially, stillFails(steps) must be true.
func Shrink(steps []Step, keepLast int, stillFails func([]Step) bool) []Step {
	return ShrinkWithin(maxShrinkPlays, maxShrinkTime, steps, keepLast, stillFails)
}

// ShrinkWithin is like Shrink, for steps of any type. It gives up after maxPlays calls of stillFails, or after maxTime.
func ShrinkWithin[S any](maxPlays int, maxTime time.Duration, steps []S, keepLast int, stillFails func([]S) bool) []S {
	plays, start := 0, time.Now()
	for size := max(1, (len(steps)-keepLast)/2); ; size = max(1, size/2) {
		removed := false
		for at := 0; at < len(steps)-keepLast; {
			end := min(at+size, len(steps)-keepLast)
			rest := slices.Concat(steps[:at], steps[end:])
			plays++
			if plays > maxPlays || time.Since(start) > maxTime {
				return steps
			}
			if stillFails(rest) {
				steps, removed = rest, true
			} else {
				at = end
			}
		}
		if size == 1 && !removed {
			return steps
		}
	}
}

// replays is the number of attempts to reproduce a difference.
const replays = 5

// isFlaky reports whether the difference cannot be reproduced in any of several replays.
func isFlaky(steps []Step, stillFails func([]Step) bool) bool {
	for range replays {
		if stillFails(steps) {
			return false
		}
	}
	return true
}

// ShrinkReply minimizes the steps that lead to a differing reply.
func (h *Harness) ShrinkReply(d Difference) (Difference, error) {
	var err error
	stillFails := func(steps []Step) bool {
		if err != nil {
			return false
		}
		if err = h.Reset(); err != nil {
			return false
		}
		found, playErr := h.Play(steps)
		if playErr != nil || len(found) == 0 {
			return false // for example, a wait timed out; that does not reproduce the difference
		}
		last := found[len(found)-1]
		if len(last.Steps) != len(steps) {
			return false
		}
		d.Ours, d.Real = last.Ours, last.Real
		return true
	}
	d.Flaky = isFlaky(d.Steps, stillFails)
	if !d.Flaky {
		d.Steps = Shrink(d.Steps, 1, stillFails)
	}
	return d, err
}

// ShrinkState minimizes the steps that lead to differing stored data.
func (h *Harness) ShrinkState(d Difference) (Difference, error) {
	var err error
	stillFails := func(steps []Step) bool {
		if err != nil {
			return false
		}
		if err = h.Reset(); err != nil {
			return false
		}
		if _, playErr := h.Play(steps); playErr != nil {
			return false
		}
		a, b, stateErr := h.CompareState()
		if stateErr != nil || a == b {
			return false
		}
		d.Ours, d.Real = a, b
		return true
	}
	d.Flaky = isFlaky(d.Steps, stillFails)
	if !d.Flaky {
		d.Steps = Shrink(d.Steps, 0, stillFails)
	}
	return d, err
}
