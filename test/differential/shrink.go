package differential

import (
	"slices"
	"time"
)

// mostPlays and mostTime bound the work of one shrinking.
const (
	mostPlays = 250
	mostTime  = 20 * time.Second
)

// Shrink removes steps while fails stays true of the rest (delta debugging):
// halves first, then smaller pieces, down to single steps. The keep last steps
// are never removed. fails(steps) must be true to begin with.
func Shrink(steps []Step, keep int, fails func([]Step) bool) []Step {
	return ShrinkWithin(mostPlays, mostTime, steps, keep, fails)
}

// ShrinkWithin is Shrink for steps of any type. It gives up after maxPlays calls of fails, or after maxTime.
func ShrinkWithin[S any](maxPlays int, maxTime time.Duration, steps []S, keep int, fails func([]S) bool) []S {
	plays, start := 0, time.Now()
	for size := max(1, (len(steps)-keep)/2); ; size = max(1, size/2) {
		removed := false
		for at := 0; at < len(steps)-keep; {
			end := min(at+size, len(steps)-keep)
			rest := slices.Concat(steps[:at], steps[end:])
			plays++
			if plays > maxPlays || time.Since(start) > maxTime {
				return steps
			}
			if fails(rest) {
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

// replays is how often steps are played to see their difference again.
const replays = 5

// once says that replaying steps does not show their difference again.
func once(steps []Step, fails func([]Step) bool) bool {
	for range replays {
		if fails(steps) {
			return false
		}
	}
	return true
}

// ShrinkReply shortens the way to a reply that differs.
func (w *World) ShrinkReply(d Difference) (Difference, error) {
	var err error
	fails := func(steps []Step) bool {
		if err != nil {
			return false
		}
		if err = w.Reset(); err != nil {
			return false
		}
		found, playErr := w.Play(steps)
		if playErr != nil || len(found) == 0 {
			return false // a wait that cannot end is no way to the difference
		}
		last := found[len(found)-1]
		if len(last.Steps) != len(steps) {
			return false
		}
		d.Ours, d.Real = last.Ours, last.Real
		return true
	}
	d.Once = once(d.Steps, fails)
	if !d.Once {
		d.Steps = Shrink(d.Steps, 1, fails)
	}
	return d, err
}

// ShrinkState shortens the way to a stored state that differs.
func (w *World) ShrinkState(d Difference) (Difference, error) {
	var err error
	fails := func(steps []Step) bool {
		if err != nil {
			return false
		}
		if err = w.Reset(); err != nil {
			return false
		}
		if _, playErr := w.Play(steps); playErr != nil {
			return false
		}
		a, b, stateErr := w.CompareState()
		if stateErr != nil || a == b {
			return false
		}
		d.Ours, d.Real = a, b
		return true
	}
	d.Once = once(d.Steps, fails)
	if !d.Once {
		d.Steps = Shrink(d.Steps, 0, fails)
	}
	return d, err
}
