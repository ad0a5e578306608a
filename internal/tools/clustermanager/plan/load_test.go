package plan

import (
	"math"
	"math/rand/v2"
	"testing"

	"vermilion/internal/base/crc"
)

// sample simulates the given number of requests per interval, on slots chosen by pick.
func sample(nodes []*Node, requests int, pickSlot func() int) *Load {
	rates := new(Rates)
	for i := range rates {
		for range requests {
			rates[i][pickSlot()]++
		}
	}
	return Estimate(nodes, rates)
}

// With about one request per slot, the slots that look busiest are busy only by chance. The seeds are fixed, because a
// statistical test fails for some seeds.
func TestSampledLoadSettles(t *testing.T) {
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 4))
		uniform := func() int { return r.IntN(crc.Slots) }
		nodes := split(8192, 8192, 0)
		shares := weighted(nodes)
		load := sample(nodes, 3000, uniform)
		apply(t, shares, load, BalanceLoad(shares, load, 2))
		if got := nodes[2].Slots.Len(); got < 5100 || got > 5800 {
			t.Errorf("seed %d: the new master gets %d slots, want about a third", seed, got)
		}
		if again := BalanceLoad(shares, sample(nodes, 3000, uniform), 2); len(again.Steps) > 0 {
			t.Errorf("seed %d: a second plan moves %d slots", seed, len(again.Steps))
		}
	}
}

func TestEstimateKeepsHotSlot(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 5))
	nodes := split(5461, 5462, 5461)
	load := sample(nodes, 3000, func() int {
		if r.IntN(10) < 6 {
			return 77
		}
		return r.IntN(crc.Slots)
	})
	if math.Abs(load.Total()-3000) > 1e-6 || math.Abs(load.Slots[77]-1800) > 100 {
		t.Errorf("slot 77 has %g of %g, want about 1800 of 3000", load.Slots[77], load.Total())
	}
	p := BalanceLoad(weighted(nodes), load, 2)
	if len(p.Hot) != 1 || p.Hot[0] != (HotSlot{77, nodes[0]}) {
		t.Errorf("hot slots: %v", p.Hot)
	}
}

// A single burst on an otherwise idle cluster does not move slots.
func TestBurstIsNoise(t *testing.T) {
	for i := range Intervals {
		nodes, rates := split(5461, 5462, 5461), new(Rates)
		rates[i][5], rates[i][6], rates[i][7] = 100, 100, 100
		if p := BalanceLoad(weighted(nodes), Estimate(nodes, rates), 2); len(p.Steps) > 0 {
			t.Errorf("a burst in interval %d moves %d slots", i, len(p.Steps))
		}
	}
}

// Traffic that rises and falls on all masters together does not hide an imbalance.
func TestCorrelatedLoadIsNotNoise(t *testing.T) {
	nodes, rates := split(9000, 7384), new(Rates)
	for i, rate := range [Intervals]float64{7, 13, 10, 8, 12, 10} {
		for slot := range crc.Slots {
			rates[i][slot] = rate
		}
	}
	p := BalanceLoad(weighted(nodes), Estimate(nodes, rates), 2)
	if len(p.Steps) < 700 || len(p.Steps) > 808 {
		t.Errorf("%d slots move, want nearly 808", len(p.Steps))
	}
}
