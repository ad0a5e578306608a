package campaign

import (
	"fmt"
	"slices"
	"testing"
)

func setEnv(t *testing.T, scale, seed string) {
	t.Setenv(ScaleVariable, scale)
	t.Setenv(SeedVariable, seed)
}

func TestSeeds(t *testing.T) {
	for _, test := range []struct {
		scale, seed string
		want        []uint64
	}{
		{"", "", []uint64{0, 1}},
		{"0.3", "7", []uint64{7, 8, 9}},
		{"0", "7", []uint64{7}},
	} {
		setEnv(t, test.scale, test.seed)
		if got := slices.Collect(Seeds(t, 10)); !slices.Equal(got, test.want) {
			t.Errorf("scale %q, seed %q: got %v, want %v", test.scale, test.seed, got, test.want)
		}
	}
}

// TestRandomIsOneSeedPerTest checks that a test gets the same seed on every call, so that it can be replayed.
func TestRandomIsOneSeedPerTest(t *testing.T) {
	setEnv(t, "0", "random")
	first := Seed(t)
	if again := slices.Collect(Seeds(t, 10)); !slices.Equal(again, []uint64{first}) {
		t.Errorf("got the seed %d and then %v", first, again)
	}
}

// recorder is a test whose failure does not fail the real one.
type recorder struct {
	testing.TB
	failed bool
	log    []string
}

func (r *recorder) Failed() bool { return r.failed }

func (r *recorder) Logf(format string, args ...any) {
	r.log = append(r.log, fmt.Sprintf(format, args...))
}

func TestSeedsStopAtFailure(t *testing.T) {
	setEnv(t, "1", "40")
	r := &recorder{TB: t}
	last := uint64(0)
	for seed := range Seeds(r, 10) {
		last = seed
		r.failed = seed == 42
	}
	want := []string{"replay with VERMILION_SEED=42 VERMILION_SCALE=0"}
	if last != 42 || !slices.Equal(r.log, want) {
		t.Errorf("stopped at seed %d and logged %q, want 42 and %q", last, r.log, want)
	}
}

func TestReplayIgnoresEnvironment(t *testing.T) {
	setEnv(t, "1", "40")
	var got []uint64
	Replay(t, 162, func(t *testing.T) {
		t.Run("subtest", func(t *testing.T) { got = append(slices.Collect(Seeds(t, 10)), Seed(t)) })
	})
	if want := []uint64{162, 162}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestBadSettings(t *testing.T) {
	for _, text := range []string{"-1", "NaN", "Inf", "1e9", "half"} {
		if _, err := ParseScale(text); err == nil {
			t.Errorf("scale %q was accepted", text)
		}
	}
	for _, text := range []string{"-1", "1.5", "18446744073709551615"} {
		if _, err := ParseSeed(text); err == nil {
			t.Errorf("seed %q was accepted", text)
		}
	}
}
