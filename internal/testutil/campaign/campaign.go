// Package campaign sets the size and the seeds of randomized tests. Only tests import it.
//
// A campaign is a test that tries many random cases: command sequences, simulated failures, crashes. Its code states
// the full size, and two environment variables control all campaigns at once:
//
//	VERMILION_SCALE  fraction of the full size to run; 0.2 by default, 0.05 in .ci/run, 1 in the full run;
//	                 0 runs a single case
//	VERMILION_SEED   first seed; 0 by default, "random" for a new one
//
// The defaults are fixed, so a run covers the same cases on every machine. test/full picks a new seed each time.
// When a seed finds a fault, keep it as a named test with [Replay].
//
// Write a campaign as "for seed := range campaign.Seeds(t, fullSize)". A randomized test of fixed size takes only its
// seed from here: rand.NewPCG(campaign.Seed(t), 0). Literal seeds are for fixtures, benchmarks and statistical bounds.
// A seed repeats a test's random choices, but not the scheduling of its goroutines and processes.
//
// Property tests (rapid.Check) read RAPID_SEED and RAPID_CHECKS instead, which the test runner sets to the seed plus
// 1 and to 500 times the scale. A plain "go test" gives them a new seed and 100 checks. For fuzz targets, the scale
// sets only the time.
package campaign

import (
	"cmp"
	"fmt"
	"iter"
	"math"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
)

// The names of the environment variables.
const (
	ScaleVariable = "VERMILION_SCALE"
	SeedVariable  = "VERMILION_SEED"
)

// DefaultScale applies when ScaleVariable is not set.
const DefaultScale = 0.2

// replays maps the name of a top-level test to the only seed that its campaigns try.
var replays sync.Map

// firstSeeds maps the name of a running test or subtest to the seed drawn for it when VERMILION_SEED is "random".
var firstSeeds sync.Map

// Size returns the number of cases to run, which is fullSize multiplied by the scale, and at least 1.
func Size(tb testing.TB, fullSize int) int {
	tb.Helper()
	return max(1, int(math.Round(float64(fullSize)*scale(tb))))
}

// Representative reports whether campaigns run with at least their default size. A test may assert that its random
// cases have covered every outcome only if this is true. It is false during a Replay, which runs a single seed.
func Representative(tb testing.TB) bool {
	tb.Helper()
	_, replaying := replays.Load(topLevelName(tb))
	return !replaying && scale(tb) >= DefaultScale
}

// Seed returns the seed of a test that needs only one. If the test fails, the seed is logged.
func Seed(tb testing.TB) uint64 {
	tb.Helper()
	seed, _ := firstSeed(tb)
	tb.Cleanup(func() {
		if tb.Failed() {
			tb.Logf("replay with %s=%d", SeedVariable, seed)
		}
	})
	return seed
}

// Seeds yields Size(tb, fullSize) consecutive seeds. It stops at the first seed at which the test fails, and logs how
// to replay that seed.
func Seeds(tb testing.TB, fullSize int) iter.Seq[uint64] {
	tb.Helper()
	first, replaying := firstSeed(tb)
	n := Size(tb, fullSize)
	if replaying {
		n = 1
	}
	return func(yield func(uint64) bool) {
		seed := first
		failedBefore := tb.Failed()
		failed := func() bool { return tb.Failed() && !failedBefore }
		defer func() { // deferred, because the loop's body may call Fatal
			if failed() {
				tb.Logf("replay with %s=%d %s=0", SeedVariable, seed, ScaleVariable)
			}
		}()
		for ; seed-first < uint64(n); seed++ {
			if !yield(seed) || failed() {
				return
			}
		}
	}
}

// Replay runs a campaign with one seed, regardless of the environment variables. It turns a seed that has found a fault
// into a regression test:
//
//	func TestVoteSurvivesRestart(t *testing.T) { campaign.Replay(t, 162, TestChaos) }
func Replay(t *testing.T, seed uint64, test func(*testing.T)) {
	t.Helper()
	name := topLevelName(t)
	replays.Store(name, seed)
	t.Cleanup(func() { replays.Delete(name) })
	test(t)
}

// NewSeed returns a random seed that is short enough to type.
func NewSeed() uint64 { return rand.Uint64N(1_000_000_000) + 1 }

// firstSeed returns the seed that a test starts with, and reports whether Replay has chosen it.
func firstSeed(tb testing.TB) (seed uint64, replaying bool) {
	tb.Helper()
	if seed, ok := replays.Load(topLevelName(tb)); ok {
		return seed.(uint64), true
	}
	seed, err := ParseSeed(cmp.Or(os.Getenv(SeedVariable), "0"))
	if err != nil {
		tb.Fatal(err)
	}
	if os.Getenv(SeedVariable) != "random" {
		return seed, false
	}
	first, _ := firstSeeds.LoadOrStore(tb.Name(), seed)
	tb.Cleanup(func() { firstSeeds.Delete(tb.Name()) })
	return first.(uint64), false
}

func scale(tb testing.TB) float64 {
	tb.Helper()
	text := os.Getenv(ScaleVariable)
	if text == "" {
		return DefaultScale
	}
	scale, err := ParseScale(text)
	if err != nil {
		tb.Fatal(err)
	}
	return scale
}

// ParseSeed parses a value of VERMILION_SEED.
func ParseSeed(text string) (uint64, error) {
	if text == "random" {
		return NewSeed(), nil
	}
	seed, err := strconv.ParseUint(text, 10, 63)
	if err != nil {
		return 0, fmt.Errorf(`%s=%s: want a non-negative integer or "random"`, SeedVariable, text)
	}
	return seed, nil
}

// ParseScale parses a value of VERMILION_SCALE.
func ParseScale(text string) (float64, error) {
	const maxScale = 10_000
	scale, err := strconv.ParseFloat(text, 64)
	if err != nil || math.IsNaN(scale) || scale < 0 || scale > maxScale {
		return 0, fmt.Errorf("%s=%s: want a number from 0 to %d", ScaleVariable, text, maxScale)
	}
	return scale, nil
}

func topLevelName(tb testing.TB) string {
	name, _, _ := strings.Cut(tb.Name(), "/")
	return name
}
