package types

import (
	"cmp"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// TestClaimQueueOrder delivers, releases and acknowledges entries, and checks the order of the claim queue.
func TestClaimQueueOrder(t *testing.T) {
	a := pairsArena(t)
	rapid.Check(t, func(t *rapid.T) {
		before := a.Used()
		s, free := newStream(a)
		g := s.NewGroup([]byte("g"), StreamID{}, 0)
		consumers := []Consumer{g.NewConsumer([]byte("a"), 0), g.NewConsumer([]byte("b"), 0)}
		type place struct {
			owned bool
			time  int64 // delivery time, or release sequence number
			id    uint64
		}
		places := map[uint64]place{}
		for turn := range int64(rapid.IntRange(0, 80).Draw(t, "steps")) {
			id := rapid.Uint64Range(1, 12).Draw(t, "ID")
			p := g.Pending(idOf(id, 0))
			switch op := rapid.IntRange(0, 6).Draw(t, "op"); {
			case op < 3:
				ms := rapid.Int64Range(1, 5).Draw(t, "time")
				g.Deliver(idOf(id, 0), consumers[op%2], ms, 1)
				places[id] = place{true, ms, id}
			case op == 3 && p.IsNil():
				g.AddReleased(idOf(id, 0), 7)
				places[id] = place{false, turn, id}
			case op == 4 && !p.IsNil():
				g.Release(p, 7)
				places[id] = place{false, turn, id}
			case op == 5 && !p.IsNil():
				g.Acknowledge(p)
				delete(places, id)
			case op == 6:
				var want, got []uint64
				for id := range places {
					want = append(want, id)
				}
				slices.SortFunc(want, func(x, y uint64) int {
					p, q := places[x], places[y]
					if p.owned != q.owned {
						return map[bool]int{false: -1, true: 1}[p.owned]
					}
					return cmp.Or(cmp.Compare(p.time, q.time), cmp.Compare(p.id, q.id))
				})
				for it := g.ClaimQueue(); it.Next(); {
					got = append(got, it.ID().Ms)
				}
				if !slices.Equal(got, want) {
					t.Fatalf("the queue is %v, want %v", got, want)
				}
			}
		}
		released := 0
		for _, p := range places {
			if !p.owned {
				released++
			}
		}
		if got := g.Released(); got != released {
			t.Fatalf("%d entries are released, want %d", got, released)
		}
		g.DropConsumer(consumers[0])
		free()
		if a.Used() != before {
			t.Fatalf("leaked %d bytes", a.Used()-before)
		}
	})
}
