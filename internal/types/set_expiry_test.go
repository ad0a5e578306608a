package types

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/storage/entry"
)

// TestExpiringSet checks a set with expiring members against a map from members to expiries, and checks for leaks.
func TestExpiringSet(t *testing.T) {
	a := pairsArena(t)
	rapid.Check(t, func(t *rapid.T) {
		before := a.Used()
		limits := SetLimits{Ints: 10, Entries: rapid.SampledFrom([]int{0, 12}).Draw(t, "entries"), Value: 64}
		enc, root := NewSet(a, []byte("1"), 1, limits)
		s := entry.Shape{Type: entry.Set, Encoding: enc, KeyLen: 1}
		r := a.Alloc(s.Size())
		e := s.Init(a, r, []byte("k"))
		e.SetRoot(root)
		want, nowMs := map[string]int64{}, int64(0)
		for range rapid.IntRange(0, 60).Draw(t, "steps") {
			nowMs = stepTimedSet(t, SetOf(a, e).AsOf(nowMs), want, nowMs)
			checkTimedSet(t, SetOf(a, e).AsOf(nowMs), want, nowMs)
		}
		Free(a, e)
		a.Free(r)
		if a.Used() != before {
			t.Fatalf("leaked %d bytes", a.Used()-before)
		}
	})
}

// stepTimedSet applies one operation to the set and the map, or advances the time. As in a server, nothing is added to
// a set that hides expired members.
func stepTimedSet(t *rapid.T, s Set, want map[string]int64, nowMs int64) int64 {
	member, ms := fmt.Sprint(rapid.IntRange(0, 30).Draw(t, "member")), rapid.Int64Range(0, 30).Draw(t, "time")
	limits := SetLimits{Ints: 10, Entries: 12, Value: 64}
	_, had := want[member]
	switch rapid.IntRange(0, 5).Draw(t, "op") {
	case 0:
		if s.nowMs == 0 && s.Add([]byte(member), limits) == had {
			t.Fatalf("Add(%q) did not return %t", member, !had)
		}
		if s.nowMs == 0 && !had {
			want[member] = 0
		}
	case 1, 2:
		if s.nowMs != 0 {
			break
		}
		if s.AddWithExpiry([]byte(member), ms, limits) == had {
			t.Fatalf("AddWithExpiry(%q) did not return %t", member, !had)
		}
		want[member] = ms
	case 3:
		if SetOf(s.a, s.e).Remove([]byte(member)) != had {
			t.Fatalf("Remove(%q) did not return %t", member, had)
		}
		delete(want, member)
	case 4:
		if s.Expiring() {
			Expire(s.a, s.e, nowMs, 100, func(name []byte) {
				if ms := want[string(name)]; ms == 0 || ms >= nowMs {
					t.Fatalf("%q with expiry %d was expired at %d", name, ms, nowMs)
				}
				delete(want, string(name))
			})
		}
	case 5:
		nowMs = max(nowMs, ms)
	}
	return nowMs
}

func checkTimedSet(t *rapid.T, s Set, want map[string]int64, nowMs int64) {
	live, first := 0, int64(0)
	for member, ms := range want {
		there := ms == 0 || ms >= nowMs
		if there {
			live++
		}
		if s.Has([]byte(member)) != there {
			t.Fatalf("%q with expiry %d: Has at time %d = %t", member, ms, nowMs, !there)
		}
		if got, ok := ElementExpiry(s.a, s.e, []byte(member), nowMs); ok != there || (ok && got != ms) {
			t.Fatalf("%q expires at %d, %t; want %d", member, got, ok, ms)
		}
		if ms != 0 && (first == 0 || ms < first) {
			first = ms
		}
	}
	if ms, ok := NextExpiry(s.a, s.e); ms != first || ok != (first != 0) {
		t.Fatalf("the first expires at %d, %t; want %d", ms, ok, first)
	}
	seen := map[string]bool{}
	for it := s.Members(); it.Next(); {
		seen[string(it.Bytes())] = true
	}
	if s.Len() != live || len(seen) != live {
		t.Fatalf("%d members, %v; want %d", s.Len(), seen, live)
	}
	draws := func(member []byte) {
		if !seen[string(member)] {
			t.Fatalf("sampled %q, which has expired", member)
		}
	}
	rng := rand.New(rand.NewPCG(1, 2))
	s.Sample(rng, live/2, draws)
	if live > 0 {
		s.SampleWithReplacement(rng, 5, draws)
		m := s.Random(rng)
		draws(m.Bytes())
	}
}

// A replica hides expired members instead of deleting them. ZINTER and ZDIFF must not find them.
func TestZSourceHidesExpiredMembers(t *testing.T) {
	set := NewTempSet(pairsArena(t), entry.HashTable)
	defer set.Free()
	set.AddWithExpiry([]byte("expired"), 10, SetLimits{})
	set.AddWithExpiry([]byte("live"), 30, SetLimits{})
	source := ZSourceOfSet(set.AsOf(20))
	for member, want := range map[string]bool{"expired": false, "live": true} {
		item := ZItem{Member: []byte(member), sum: hashMember([]byte(member))}
		if _, found := source.Score(&item); found != want {
			t.Errorf("Score(%q) found = %t, want %t", member, found, want)
		}
	}
}
