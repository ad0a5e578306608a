package plan

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/testutil/campaign"
)

// weighted returns a share for each node. Missing weights default to 1.
func weighted(nodes []*Node, weights ...float32) (shares []Share) {
	for i, n := range nodes {
		s := Share{Node: n, Weight: 1}
		if i < len(weights) {
			s.Weight = weights[i]
		}
		shares = append(shares, s)
	}
	return shares
}

// loadOf returns a load with the value each for all slots that are not in except.
func loadOf(each float64, except map[int]float64) *Load {
	load := &Load{}
	for slot := range load.Slots {
		load.Slots[slot] = each
	}
	for slot, value := range except {
		load.Slots[slot] = value
	}
	return load
}

// apply executes a plan and checks the invariants of all plans.
func apply(t *testing.T, shares []Share, load *Load, p LoadPlan) {
	t.Helper()
	weights := map[*Node]float32{}
	for _, s := range shares {
		weights[s.Node] = s.Weight
	}
	var moved Slots
	for _, s := range p.Steps {
		if !s.Node.Slots.Has(s.Slot) || moved.Has(s.Slot) || s.Node == s.To || weights[s.To] == 0 {
			t.Fatalf("invalid move of slot %d from %s to %s", s.Slot, s.Node.ID, s.To.ID)
		}
		moved.Add(s.Slot)
		s.Node.Slots.Remove(s.Slot)
		s.To.Slots.Add(s.Slot)
		if weights[s.Node] > 0 && s.Node.Slots == (Slots{}) {
			t.Fatalf("node %s loses its last slot", s.Node.ID)
		}
	}
	epsilon := load.Total() * 1e-9
	for _, m := range p.Masters {
		if math.Abs(m.After-load.Of(&m.Slots)) > epsilon || m.SlotsAfter != m.Slots.Len() {
			t.Fatalf("node %s: predicted load %g in %d slots, has %g in %d",
				m.ID, m.After, m.SlotsAfter, load.Of(&m.Slots), m.Slots.Len())
		}
		if weights[m.Node] == 0 && m.SlotsAfter > 0 {
			t.Fatalf("node %s has weight 0 and keeps %d slots", m.ID, m.SlotsAfter)
		}
	}
	for _, hot := range p.Hot {
		if !hot.Owner.Slots.Has(hot.Slot) {
			t.Fatalf("hot slot %d is not on node %s", hot.Slot, hot.Owner.ID)
		}
	}
}

func TestBalanceLoad(t *testing.T) {
	thirds := []int{5461, 5462, 5461} // the second master begins at slot 5461, the third at 10923
	for _, c := range []struct {
		name    string
		slots   []int
		weights []float32
		load    *Load
		want    string
	}{
		{"no load", thirds, nil, loadOf(0, nil), "0 moves, load [0 0 0], hot []"},
		{"even", thirds, nil, loadOf(1, nil), "0 moves, load [5461 5462 5461], hot []"},
		{"one master", []int{crc.Slots}, nil, loadOf(0, map[int]float64{7: 9}), "0 moves, load [9], hot []"},
		{
			"within the threshold", thirds, nil, loadOf(1, map[int]float64{0: 150}),
			"0 moves, load [5610 5462 5461], hot []",
		},
		{
			"heavy slots move instead of many light ones", thirds, nil,
			loadOf(1, map[int]float64{10: 3001, 20: 3001, 30: 3001}), "2 moves, load [8459 8463 8462], hot []",
		},
		{
			"an empty master", []int{8192, 8192, 0}, nil, loadOf(0, map[int]float64{1: 5, 2: 5, 9000: 5}),
			"1 moves, load [5 5 5], hot []",
		},
		{
			"weights", []int{8192, 8192}, []float32{1, 3}, loadOf(0, map[int]float64{1: 5, 2: 5, 3: 5, 4: 5}),
			"3 moves, load [5 15], hot []",
		},
		{"weight 0", thirds, []float32{0}, loadOf(1, nil), "5461 moves, load [0 8192 8192], hot []"},
		{"weight 0 without load", thirds, []float32{0}, loadOf(0, nil), "5461 moves, load [0 0 0], hot []"},
		{"a hot slot stays", thirds, nil, loadOf(1, map[int]float64{7: 1e6}), "0 moves, load [1005460 5462 5461], hot [7]"},
		{
			"others make room for a hot slot", thirds, nil, loadOf(0, map[int]float64{7: 80, 8: 10, 9: 10}),
			"2 moves, load [80 10 10], hot [7]",
		},
		{
			"two hot slots are separated", thirds, nil, loadOf(0, map[int]float64{7: 40, 8: 45, 6000: 15}),
			"1 moves, load [45 15 40], hot [8 7]",
		},
		{
			"a hot slot leaves a master with weight 0", thirds, []float32{0}, loadOf(0, map[int]float64{7: 90, 6000: 10}),
			"5461 moves, load [0 10 90], hot [7]",
		},
		{
			"a hot slot goes to a master with more weight", thirds, []float32{1, 1, 2}, loadOf(0, map[int]float64{7: 90}),
			"1 moves, load [0 0 90], hot [7]",
		},
		{
			"a small gain does not move a heavy slot", thirds, nil,
			loadOf(0, map[int]float64{1: 1003, 2: 1001, 6000: 1000, 12000: 999}), "0 moves, load [2004 1000 999], hot [1 2]",
		},
		{
			"a small gain does not move many light slots", thirds, nil,
			loadOf(1, map[int]float64{1: 1e6, 2: 1e6, 6000: 1e6, 12000: 1e6}),
			"0 moves, load [2005459 1005461 1005460], hot [1 2]",
		},
		{
			"a slot that does not fit moves if that helps", thirds, nil,
			loadOf(0, map[int]float64{1: 30, 2: 30, 6000: 10, 6001: 10, 12000: 10, 12001: 11}),
			"2 moves, load [30 40 31], hot [2]",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			shares := weighted(split(c.slots...), c.weights...)
			p := BalanceLoad(shares, c.load, 2)
			var loads []float64
			for _, m := range p.Masters {
				loads = append(loads, m.After)
			}
			var hot []int
			for _, h := range p.Hot {
				hot = append(hot, h.Slot)
			}
			got := fmt.Sprintf("%d moves, load %.0f, hot %v", len(p.Steps), loads, hot)
			if got != c.want {
				t.Errorf("%s, want %s", got, c.want)
			}
			apply(t, shares, c.load, p)
			if again := BalanceLoad(shares, c.load, 2); len(again.Steps) > 0 {
				t.Errorf("a second plan moves %d slots", len(again.Steps))
			}
		})
	}
}

// Clients keep the slot map as ranges, so slots with equal load must not be scattered.
func TestBalanceLoadKeepsRanges(t *testing.T) {
	for _, weights := range [][]float32{{1, 1, 1, 1}, {0, 1, 1, 1}} {
		nodes, load := split(5461, 5462, 5461, 0), loadOf(1, nil)
		shares := weighted(nodes, weights...)
		apply(t, shares, load, BalanceLoad(shares, load, 2))
		ranges := 0
		for _, n := range nodes {
			for range n.Slots.Ranges() {
				ranges++
			}
		}
		if ranges > 12 {
			t.Errorf("weights %v: %d ranges", weights, ranges)
		}
	}
}

// randomShares divides the slots unevenly. Some masters have very few slots or none.
func randomShares(r *rand.Rand) []Share {
	counts := make([]int, 2+r.IntN(10))
	left := crc.Slots
	for i := 1; i < len(counts); i++ {
		counts[i] = r.IntN([]int{3, left / 2}[r.IntN(2)] + 1)
		left -= counts[i]
	}
	counts[0] = left
	shares := weighted(split(counts...))
	if r.IntN(2) == 0 {
		for i := range shares {
			shares[i].Weight = float32(r.IntN(5)) / 2
		}
		shares[r.IntN(len(shares))].Weight = 1
	}
	return shares
}

// For any load, the plan is valid and a second plan is empty.
func TestBalanceLoadIsIdempotent(t *testing.T) {
	for seed := range campaign.Seeds(t, 200) {
		r := rand.New(rand.NewPCG(seed, 1))
		shares, load := randomShares(r), &Load{}
		for range 1 << r.IntN(14) {
			load.Slots[r.IntN(crc.Slots)] = math.Floor(10 / math.Pow(1-r.Float64(), 1.2)) // a Pareto distribution
		}
		for range r.IntN(6) {
			load.Slots[crc.Slots-1-r.IntN(8)] = math.Floor(load.Total() * r.Float64())
		}
		threshold := []float64{0.1, 2, 20}[r.IntN(3)]
		apply(t, shares, load, BalanceLoad(shares, load, threshold))
		if again := BalanceLoad(shares, load, threshold); len(again.Steps) > 0 {
			t.Errorf("seed %d: a second plan moves %d slots", seed, len(again.Steps))
		}
	}
}

// If all slots are light, every master ends within the threshold, with close to the minimum number of moves.
func TestBalanceLoadMovesFewSlots(t *testing.T) {
	const threshold = 2
	for seed := range campaign.Seeds(t, 50) {
		r := rand.New(rand.NewPCG(seed, 2))
		shares, load := randomShares(r), &Load{}
		for slot := range load.Slots {
			load.Slots[slot] = float64(r.IntN(100))
		}
		p := BalanceLoad(shares, load, threshold)
		needed := 0
		for _, m := range p.Masters {
			if math.Abs(m.After-m.Share) > m.Share*threshold/100 {
				t.Errorf("seed %d: node %s has %g instead of %g", seed, m.ID, m.After, m.Share)
			}
			needed += slotsToShed(m, load)
		}
		if len(p.Steps) > needed+needed/50+2*len(shares) {
			t.Errorf("seed %d: %d moves where %d are enough", seed, len(p.Steps), needed)
		}
		apply(t, shares, load, p)
	}
}

// slotsToShed returns the minimum number of slots that a master must give away to reach its share.
func slotsToShed(m MasterLoad, load *Load) (count int) {
	if m.Share == 0 {
		return m.Slots.Len()
	}
	var loads []float64
	for slot := range m.Slots.All() {
		loads = append(loads, load.Slots[slot])
	}
	slices.Sort(loads)
	for left := m.Before; left > m.Share; count++ {
		left -= loads[len(loads)-1-count]
	}
	return count
}

func BenchmarkBalanceLoad(b *testing.B) {
	r := rand.New(rand.NewPCG(1, 3))
	load := &Load{}
	for slot := range load.Slots {
		load.Slots[slot] = r.ExpFloat64()
	}
	shares := weighted(split(slices.Repeat([]int{crc.Slots / 1024}, 1024)...))
	for b.Loop() {
		BalanceLoad(shares, load, 2)
	}
}
