package netpoll

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
)

func TestLoopsNeeded(t *testing.T) {
	for _, c := range []struct {
		name   string
		active int
		load   float64 // in cores
		pauses int64   // per second
		want   int
	}{
		{"idle", 1, 0, 0, 1},
		{"idle, with pauses", 4, 0, 10, 1},
		{"one busy loop", 1, 0.85, 0, 1},
		{"one saturated loop", 1, 0.95, 0, 2},
		{"two busy loops", 2, 1.5, 0, 2},
		{"two saturated loops", 2, 1.7, 0, 3},
		{"eight saturated loops", 8, 7, 0, 12},
		{"one of two would be too busy", 2, 0.75, 0, 2},
		{"one of two suffices", 2, 0.65, 0, 1},
		{"five of sixteen suffice", 16, 3.4, 0, 5},
		{"saturated, with some pauses", 1, 1, 1500, 2},
		{"saturated, with many pauses", 1, 1, 2500, 1},
		{"the same pauses do not remove a loop", 2, 2, 5000, 2},
		{"more pauses do", 2, 2, 6000, 1},
		{"pauses shorten a step", 8, 8, 3100, 10},
		{"pauses that were counted twice", 1, 1, -1, 2},
	} {
		s := sample{active: c.active, elapsed: time.Second, cpuTime: seconds(c.load), pauses: c.pauses}
		if got := s.needed(); got != c.want {
			t.Errorf("%s: %d loops needed, want %d", c.name, got, c.want)
		}
	}
}

func seconds(s float64) time.Duration { return time.Duration(s * float64(time.Second)) }

// A phase is a period of constant load, on a machine that allows 16 loops.
type phase struct {
	lasts  time.Duration
	demand float64 // the cores that the requests would take at the cost that they have on a single loop
	noise  float64 // the demand of a sample differs by up to this fraction

	pausesPerWork   float64 // per second of such work
	pausesPerSecond float64 // further pauses, from clients that have a rate of their own

	share float64 // the fraction of a core that other processes leave to each loop; 0 means all
	cores int     // 0 means 16
}

// measure returns a sample of the phase. Requests cost more on several loops, up to twice as much.
func (p phase) measure(active int, rng *rand.Rand) sample {
	loops := float64(active)
	cost := 2 - 1/(1+(loops-1)/4)
	demand := p.demand * (1 + p.noise*(2*rng.Float64()-1))
	load := min(demand*cost, loops*cmp.Or(p.share, 1), float64(cmp.Or(p.cores, 16)))
	elapsed := minSampleTime.Seconds()
	pauses := (load/cost*p.pausesPerWork + p.pausesPerSecond) * elapsed
	return sample{active: active, elapsed: minSampleTime, cpuTime: seconds(load * elapsed), pauses: int64(pauses)}
}

// A change is a new number of active loops.
type change struct {
	at     time.Duration
	active int
}

// play feeds the phases to a balance, and returns its changes.
func play(t *testing.T, phases ...phase) (changes []change) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t), 0))
	b, active, now := &balance{}, 1, time.Duration(0)
	for _, p := range phases {
		b.cores = func() int { return cmp.Or(p.cores, 16) }
		for end := now + p.lasts; now < end; {
			now += minSampleTime
			if n := b.next(p.measure(active, rng)); n != active {
				active = n
				changes = append(changes, change{now, n})
			}
		}
	}
	return changes
}

func TestBalanceSteps(t *testing.T) {
	const long = time.Minute
	quiet, full := phase{lasts: long, demand: 0.01}, phase{lasts: long, demand: 20}
	queue := phase{lasts: long, demand: 20, pausesPerWork: 15_000}
	bursts := slices.Repeat([]phase{{lasts: minSampleTime, demand: 1}, {lasts: 2 * time.Second, demand: 0.1}}, 100)
	for _, c := range []struct {
		name   string
		phases []phase
		want   []int
	}{
		{"a light load", []phase{quiet, {lasts: long, demand: 0.7, noise: 0.2}, quiet}, nil},
		{"a little more than one loop can do", []phase{{lasts: long, demand: 1.1}, quiet}, []int{2, 1}},
		{"a load that takes all cores", []phase{quiet, full, quiet}, []int{2, 3, 5, 8, 12, 16, 1}},
		{"a load that falls", []phase{full, {lasts: long, demand: 2}}, []int{2, 3, 5, 8, 12, 16, 6, 5}},
		{"regular bursts", bursts, []int{2}},
		{"a job queue that pauses all loops", []phase{queue}, nil},
		{"that queue after another load", []phase{full, queue}, []int{2, 3, 5, 8, 12, 16, 1}},
		{"a slow queue beside a large load", []phase{{lasts: long, demand: 20, pausesPerSecond: 1500}},
			[]int{2, 3, 5, 8, 12, 16}},
		{"other processes take the CPU", []phase{{lasts: long, demand: 20, share: 0.6}}, nil},
		{"a quota of one core", []phase{{lasts: long, demand: 20, cores: 1}}, nil},
		{"four cores", []phase{{lasts: long, demand: 20, cores: 4}}, []int{2, 3, 4}},
		{"a quota that is lowered", []phase{full, {lasts: long, demand: 20, cores: 2}},
			[]int{2, 3, 5, 8, 12, 16, 2}},
	} {
		var got []int
		for _, change := range play(t, c.phases...) {
			got = append(got, change.active)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: the active loops change to %v, want %v", c.name, got, c.want)
		}
	}
}

// The number of loops rises with each sample, and falls only after shrinkAfter.
func TestBalanceTiming(t *testing.T) {
	got := play(t, phase{lasts: 2 * minSampleTime, demand: 20}, phase{lasts: time.Minute})
	want := []change{{minSampleTime, 2}, {2 * minSampleTime, 3}, {2*minSampleTime + shrinkAfter, 1}}
	if !slices.Equal(got, want) {
		t.Errorf("got the changes %v, want %v", got, want)
	}
}

// Under any steady load, and whatever came before it, the number of loops never rises again after it has fallen.
func TestBalanceDoesNotOscillate(t *testing.T) {
	for _, before := range []phase{{}, {lasts: time.Second, demand: 20}} {
		for _, pauses := range []float64{0, 300, 1000, 2000, 2500, 3000} {
			for demand := 0.1; demand < 10; demand *= 1.03 {
				steady := phase{lasts: 2 * time.Minute, demand: demand, noise: 0.1, pausesPerWork: pauses}
				changes := play(t, before, steady)
				for i := 2; i < len(changes); i++ {
					if changes[i-2].active > changes[i-1].active && changes[i].active > changes[i-1].active {
						t.Fatalf("%+v: the changes are %v", steady, changes)
					}
				}
			}
		}
	}
}
