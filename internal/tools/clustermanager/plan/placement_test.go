package plan

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"vermilion/internal/base/crc"
	"vermilion/internal/testutil/campaign"
)

// hosts returns nodes on several hosts, counts[i] of them on host i.
func hosts(counts ...int) (nodes []*Node) {
	for host, count := range counts {
		for range count {
			nodes = append(nodes, &Node{ID: fmt.Sprint(len(nodes)), Host: fmt.Sprint("host", host)})
		}
	}
	return nodes
}

func TestPlace(t *testing.T) {
	for _, c := range []struct {
		on         []int
		replicas   int
		colocation Colocation // the unavoidable colocation
	}{
		{[]int{3}, 0, NotColocated},
		{[]int{6}, 1, WithMaster},
		{[]int{2, 2, 2}, 1, NotColocated},
		{[]int{3, 3}, 1, NotColocated},
		{[]int{3, 3, 3}, 2, NotColocated},
		{[]int{9, 9}, 2, WithReplica},
		{[]int{5, 1}, 1, WithMaster},
		{[]int{3, 3, 2}, 1, NotColocated},
		{[]int{5, 4, 4, 3, 3}, 5, WithReplica},
		{[]int{40, 40, 40}, 2, NotColocated},
	} {
		nodes := hosts(c.on...)
		p := Place(nodes, c.replicas)
		_, crowding := OptimizeAntiAffinity(nodes)
		name := fmt.Sprintf("%v with %d replicas", c.on, c.replicas)
		if crowding != c.colocation {
			t.Errorf("%s: crowding %d, want %d", name, crowding, c.colocation)
		}
		checkPlacement(t, name, nodes, p, c.replicas)
	}
}

func TestPlaceAnywhere(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+3, 4))
	for range 50 {
		counts, replicas := make([]int, 1+rng.IntN(6)), rng.IntN(4)
		for range 3*(replicas+1) + rng.IntN(20) {
			counts[rng.IntN(len(counts))]++
		}
		nodes := hosts(counts...)
		p := Place(nodes, replicas)
		before, after := OptimizeAntiAffinity(nodes)
		name := fmt.Sprintf("%v with %d replicas", counts, replicas)
		if after > before {
			t.Errorf("%s: crowding %d became %d", name, before, after)
		}
		checkPlacement(t, name, nodes, p, replicas)
	}
}

// checkPlacement verifies that the masters own all slots and that every other node replicates one of them.
func checkPlacement(t *testing.T, name string, nodes []*Node, p Placement, replicas int) {
	t.Helper()
	uncovered := Uncovered(nodes)
	slots := 0
	for _, n := range p.Masters {
		slots += n.Slots.Len()
		if count := Replicas(nodes, n); n.IsReplica() || count < replicas {
			t.Errorf("%s: master %s has %d replicas", name, n.ID, count)
		}
		if size, even := n.Slots.Len(), crc.Slots/len(p.Masters); size < even || size > even+1 {
			t.Errorf("%s: master %s has %d slots", name, n.ID, size)
		}
	}
	if slots != crc.Slots || uncovered.Len() != 0 {
		t.Errorf("%s: %d slots, %d of them not covered", name, slots, uncovered.Len())
	}
	for _, n := range nodes {
		if n.IsReplica() == (n.Slots.Len() > 0) {
			t.Errorf("%s: node %s is neither master nor replica: %s, follows %q", name, n.ID, n.Slots.String(), n.Master)
		}
	}
	if len(p.Masters)+len(p.Assignments) != len(nodes) || p.Extra != len(nodes)-len(p.Masters)*(replicas+1) {
		t.Errorf("%s: %d masters, %d replicas, %d of them extra", name, len(p.Masters), len(p.Assignments), p.Extra)
	}
}
