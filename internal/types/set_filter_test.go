package types

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/storage/arena"
	"vermilion/internal/testutil/campaign"
)

// someSets returns overlapping random sets in several encodings and arenas.
func someSets(t *testing.T, arenas []*arena.Arena, rng *rand.Rand) (models []*setModel) {
	for i := range 1 + rng.IntN(5) {
		m := addSetModel(t, arenas[i%len(arenas)], []SetLimits{packs, {}, {20, 0, 0}, {0, 1000, 64}}[rng.IntN(4)])
		kinds, members := 1+rng.IntN(2), 1+rng.IntN(120)
		for range members {
			member := fmt.Sprint(rng.IntN(150) - 20)
			if rng.IntN(3) < kinds-1 {
				member = "m" + member
			}
			if !m.want[member] {
				m.add(member)
			}
		}
		models = append(models, m)
	}
	return models
}

func setsOf(models []*setModel) (sets []Set) {
	for _, m := range models {
		sets = append(sets, m.s)
	}
	return sets
}

func visited(t *testing.T, f SetFilter) map[string]bool {
	t.Helper()
	seen := map[string]bool{}
	for f.Next() {
		if seen[string(f.Bytes())] {
			t.Fatalf("%q is visited twice", f.Bytes())
		}
		seen[string(f.Bytes())] = true
	}
	if f.Next() {
		t.Fatal("Next returned true after the last member")
	}
	return seen
}

func TestSetFilterAgainstMaps(t *testing.T) {
	arenas := []*arena.Arena{newSetModel(t, noListpacks).a, newSetModel(t, noListpacks).a}
	const fullSize = 1500
	met, left := 0, 0
	for seed := range campaign.Seeds(t, fullSize) {
		models := someSets(t, arenas, rand.New(rand.NewPCG(seed, 7)))
		inAll, inFirst := map[string]bool{}, map[string]bool{}
		for member := range models[0].want {
			others := slices.DeleteFunc(slices.Clone(models[1:]), func(m *setModel) bool { return !m.want[member] })
			if len(others) == len(models)-1 {
				inAll[member] = true
			}
			if len(others) == 0 {
				inFirst[member] = true
			}
		}
		sets := setsOf(models)
		for seed%2 == 0 && len(sets) > 1 && len(sets) < 2*inlineSets { // more sets than a filter stores inline
			sets = append(sets, sets[1:]...)
		}
		if got := visited(t, sets[0].Difference(sets[1:])); !maps.Equal(got, inFirst) {
			t.Fatalf("seed %d: the difference is %v, want %v", seed, got, inFirst)
		}
		if got := visited(t, Intersection(sets)); !maps.Equal(got, inAll) {
			t.Fatalf("seed %d: the intersection is %v, want %v", seed, got, inAll)
		}
		if len(models) > 1 {
			met, left = met+len(inAll), left+len(inFirst)
		}
	}
	enough := campaign.Size(t, fullSize) * 5 / 3
	if campaign.Representative(t) && (met < enough || left < enough) {
		t.Errorf("only %d common and %d other members, too few for a meaningful test", met, left)
	}
}
