package hotkeys

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestHotKeysAreFound hides ten keys among a hundred thousand others, in the commands of two loops.
func TestHotKeysAreFound(t *testing.T) {
	s := &Session{Options: Options{CPU: true, Net: true, Count: 10, Sample: 1}}
	loops := []*Tally{s.NewTally(), s.NewTally()}
	rng := rand.New(rand.NewPCG(1, 2))
	var commands int64
	for range 300_000 {
		key := fmt.Sprintf("cold%d", rng.IntN(100_000))
		if rng.IntN(10) == 0 {
			key = fmt.Sprintf("hot%d", rng.IntN(10))
		}
		loops[rng.IntN(2)].Add([][]byte{[]byte(key)}, Cost{Ns: 2000, Bytes: 30})
		commands++
	}
	for _, list := range [][]Key{s.ByTime(), s.ByBytes()} {
		var names []string
		for _, k := range list {
			names = append(names, k.Name)
		}
		slices.Sort(names)
		if want := "[hot0 hot1 hot2 hot3 hot4 hot5 hot6 hot7 hot8 hot9]"; fmt.Sprint(names) != want {
			t.Errorf("got top keys %v, want hot0 to hot9", names)
		}
	}
	if all, selected, sampled := s.Total(); all != selected || all != sampled || all != (Cost{2000 * commands, 30 * commands}) {
		t.Errorf("Total() = %v, %v, %v; want the sum of all commands for each", all, selected, sampled)
	}
}

func TestKeysShareTheCost(t *testing.T) {
	s := &Session{Options: Options{CPU: true, Count: 2, Sample: 1, Slots: []int{5061}}} // of "bar"
	a := s.NewTally()
	a.Add([][]byte{[]byte("bar"), []byte("{bar}2")}, Cost{Ns: 6000})
	a.Add([][]byte{[]byte("bar")}, Cost{Ns: 900})
	a.Add([][]byte{[]byte("foo")}, Cost{Ns: 9000})
	if got := fmt.Sprint(s.ByTime()); got != "[{{bar}2 3} {bar 3}]" {
		t.Errorf("by time: %s", got)
	}
	if len(s.ByBytes()) != 0 {
		t.Error("ByBytes returned keys although network tracking is off")
	}
	if all, selected, _ := s.Total(); all.Ns != 15900 || selected.Ns != 6900 {
		t.Errorf("got total cost %v and selected cost %v, want 15900 and 6900 ns", all, selected)
	}
}

// TestEqualKeys checks that ties are not broken by name, so that the result includes keys with different prefixes.
func TestEqualKeys(t *testing.T) {
	s := Session{Options: Options{Net: true, Count: 10}}
	tally := s.NewTally()
	for i := range 50 {
		for _, kind := range []string{"{06S}key", "{4oi}key"} {
			tally.Add([][]byte{fmt.Appendf(nil, "%s_%02d", kind, i)}, Cost{Bytes: 10})
		}
	}
	kinds := map[string]bool{}
	for _, k := range s.ByBytes() {
		kinds[k.Name[:5]] = true
	}
	if len(kinds) != 2 {
		t.Errorf("got key kinds %v, want 2 kinds", kinds)
	}
}
