package plan

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/testutil/campaign"
)

// split returns masters that own consecutive slot ranges of the given sizes.
func split(counts ...int) (nodes []*Node) {
	slot := 0
	for i, count := range counts {
		n := &Node{ID: fmt.Sprint(i)}
		for range count {
			n.Slots.Add(slot)
			slot++
		}
		nodes = append(nodes, n)
	}
	return nodes
}

// TestTake expects the plans of redis-cli 7.0.15, except where Redis takes fewer slots than requested.
func TestTake(t *testing.T) {
	for _, c := range []struct {
		have  []int
		count int
		want  string
	}{
		{[]int{5461, 5462, 5461}, 10, "map[0:3 1:4 2:3]"},
		{[]int{5461, 5462, 5461}, 100, "map[0:33 1:34 2:33]"},
		{[]int{5461, 5461, 5462}, 11, "map[0:4 1:3 2:4]"}, // Redis: 10
		{[]int{16384, 0}, 16384, "map[0:16384]"},
		{[]int{10, 1}, 100, "map[0:10 1:1]"},
		{[]int{0, 0}, 5, "map[]"},
	} {
		nodes := split(c.have...)
		got := make(map[string]int)
		next := make(map[*Node]int)
		for _, move := range SelectSlots(nodes, c.count) {
			if !move.From.Slots.Has(move.Slot) || move.Slot < next[move.From] {
				t.Errorf("%v %d: %d of node %s is not its next one", c.have, c.count, move.Slot, move.From.ID)
			}
			next[move.From] = move.Slot + 1
			got[move.From.ID]++
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%d of %v: %v, want %s", c.count, c.have, got, c.want)
		}
	}
}

// TestBalance expects the transfers of redis-cli 7.0.15.
func TestBalance(t *testing.T) {
	for _, c := range []struct {
		have    []int
		weights []float32
		want    string
	}{
		{[]int{5461, 5462, 5461}, []float32{1, 1, 1}, "not needed"},
		{[]int{5461, 5462, 5461}, []float32{0, 1, 1}, "0>2 2731, 0>1 2730"},
		{[]int{5461, 5462, 5461}, []float32{1.3, 1.7, 7}, "0>2 3332, 1>2 2677"},
		{[]int{5461, 5462, 5461, 0}, []float32{1, 1, 1, 1}, "1>3 1366, 2>3 1365, 0>3 1365"},
		{[]int{16384}, []float32{0}, "not needed"},
	} {
		if got := transfers(t, split(c.have...), c.weights); got != c.want {
			t.Errorf("%v %v: %s, want %s", c.have, c.weights, got, c.want)
		}
	}
}

func transfers(t *testing.T, nodes []*Node, weights []float32) string {
	var shares []Share
	for i, n := range nodes {
		shares = append(shares, Share{Node: n, Weight: weights[i]})
	}
	list, needed := Balance(shares, 2)
	if !needed {
		return "not needed"
	}
	text := ""
	for _, transfer := range list {
		text += fmt.Sprintf(", %s>%s %d", transfer.From.ID, transfer.To.ID, transfer.Slots)
	}
	return text[2:]
}

// TestBalanceEnds checks, for clusters of any size, that each master's distance from its target is at most the number
// of masters.
func TestBalanceEnds(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+1, 2))
	for range 300 {
		var shares []Share
		var total float32
		counts := make([]int, 2+rng.IntN(20))
		for range crc.Slots {
			counts[rng.IntN(1+rng.IntN(len(counts)))]++
		}
		for _, n := range split(counts...) {
			weight := float32(rng.IntN(5)) / 2
			total += weight
			shares = append(shares, Share{Node: n, Weight: weight})
		}
		has := make(map[*Node]int)
		for _, s := range shares {
			has[s.Node] = s.Slots.Len()
		}
		list, needed := Balance(shares, 2)
		for _, transfer := range list {
			has[transfer.From] -= transfer.Slots
			has[transfer.To] += transfer.Slots
		}
		for _, s := range shares {
			want := crc.Slots / total * s.Weight
			if needed && (float32(has[s.Node]) < want-1 || float32(has[s.Node]) > want+float32(len(shares))) {
				t.Errorf("%v: node %s has %d slots, should have %.1f\n%v", counts, s.ID, has[s.Node], want, list)
			}
		}
	}
}

// TestSteps checks that each slot moves once when one master gives slots to two others.
func TestSteps(t *testing.T) {
	nodes := split(10, 0, 0)
	steps := Steps([]Transfer{{nodes[0], nodes[1], 3}, {nodes[0], nodes[2], 2}})
	text := ""
	for _, s := range steps {
		text += fmt.Sprintf(" %d>%s", s.Slot, s.To.ID)
	}
	if text != " 0>1 1>1 2>1 3>2 4>2" {
		t.Error(text)
	}
}
