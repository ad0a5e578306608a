package netpoll

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
)

// phase is a period of constant load.
type phase struct {
	lasts time.Duration
	load  float64 // offered load in cores; above 1, one loop cannot keep up
	reads uint64  // per 10 ms
}

// play feeds the phases to a balance and returns the times at which shared changed.
func play(t *testing.T, phases ...phase) (changes []time.Duration) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	b, now := &balance{}, time.Duration(0)
	for _, p := range phases {
		for end := now + p.lasts; now < end; {
			elapsed := minSampleInterval + time.Duration(rng.Int64N(int64(time.Millisecond)))
			if p.reads == 0 {
				elapsed = min(100*time.Millisecond, end-now) // only ticks wake the loop
			}
			load := p.load
			if !b.shared {
				load = min(load, 1)
			}
			now += elapsed
			if b.update(elapsed, time.Duration(load*float64(elapsed)), p.reads) {
				changes = append(changes, now)
			}
		}
	}
	return changes
}

func TestBalance(t *testing.T) {
	full, quiet := phase{time.Minute, 1.5, 500}, phase{time.Minute, 0.01, 0}
	t.Run("a small load stays on one loop", func(t *testing.T) {
		if changes := play(t, quiet, phase{time.Minute, 0.6, 300}, quiet); len(changes) != 0 {
			t.Errorf("changes at %v", changes)
		}
	})
	t.Run("a large load is shared at once, and for its whole time", func(t *testing.T) {
		changes := play(t, quiet, full, quiet)
		if len(changes) != 2 || changes[0] > time.Minute+70*time.Millisecond ||
			changes[1] < 2*time.Minute || changes[1] > 2*time.Minute+minShareTime {
			t.Errorf("changes at %v", changes)
		}
	})
	t.Run("a slow command now and then is no load", func(t *testing.T) {
		phases := slices.Repeat([]phase{{200 * time.Millisecond, 1, 0}, {2 * time.Second, 0.1, 50}}, 100)
		if changes := play(t, phases...); len(changes) != 0 {
			t.Errorf("changes at %v", changes)
		}
	})
	t.Run("slow commands one after the other are", func(t *testing.T) {
		if changes := play(t, quiet, phase{time.Minute, 1, 0}); len(changes) != 1 || changes[0] > 62*time.Second {
			t.Errorf("changes at %v", changes)
		}
	})
	t.Run("a load that comes and goes does not move connections all the time", func(t *testing.T) {
		phases := slices.Repeat([]phase{{50 * time.Millisecond, 1, 500}, {50 * time.Millisecond, 0.05, 50}}, 600)
		if changes := play(t, phases...); len(changes) != 1 {
			t.Errorf("%d changes in a minute", len(changes))
		}
	})
}
