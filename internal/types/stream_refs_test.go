package types

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/storage/streampack"
)

// TestTrimRefPolicies trims partially read streams and checks which entries remain and which of them are pending.
func TestTrimRefPolicies(t *testing.T) {
	a := pairsArena(t)
	rapid.Check(t, func(t *rapid.T) {
		s, free := newStream(a)
		defer free()
		const entries = 30
		byID, limits := rapid.Bool().Draw(t, "by ID"), StreamLimits{Entries: 4}
		if !byID { // trimming ends in the pack that reaches MAXLEN, even if some of its entries must be kept
			limits.Entries = 1
		}
		for i := range entries {
			s.Append(idOf(uint64(i+1), 0), [][]byte{[]byte("f"), []byte("v")}, limits)
		}
		groups := make([]Group, rapid.IntRange(0, 2).Draw(t, "groups"))
		for i := range groups {
			g := s.NewGroup([]byte{byte('a' + i)}, StreamID{}, 0)
			c := g.NewConsumer([]byte("c"), 0)
			read := rapid.Uint64Range(0, entries).Draw(t, "read")
			for id := uint64(1); id <= read; id++ {
				if rapid.Bool().Draw(t, "pending") {
					g.Deliver(idOf(id, 0), c, 1, 1)
				}
			}
			g.SetLast(idOf(read, 0), -1)
			groups[i] = g
		}
		trim := StreamTrim{
			ByID: byID, MinID: idOf(rapid.Uint64Range(0, entries+2).Draw(t, "ID"), 0),
			MaxLen: rapid.Uint64Range(0, entries).Draw(t, "length"), Approx: rapid.Bool().Draw(t, "approx"),
			Refs: rapid.SampledFrom([]RefPolicy{DropRefs, RequireAcked}).Draw(t, "refs"),
		}
		var left, pending []StreamID
		for id, length := idOf(1, 0), uint64(entries); id.Ms <= entries; id.Ms++ {
			wanted := (trim.ByID && id.Less(trim.MinID)) || (!trim.ByID && length > trim.MaxLen)
			needed := slices.ContainsFunc(groups, func(g Group) bool {
				return g.Last().Less(id) || !g.Pending(id).IsNil()
			})
			if wanted && (trim.Refs == DropRefs || !needed) {
				length--
				continue
			}
			left = append(left, id)
			for _, g := range groups {
				if !g.Pending(id).IsNil() {
					pending = append(pending, id)
				}
			}
		}
		removed, _ := s.Trim(trim)
		var got, gotPending []StreamID
		for it := s.Range(StreamID{}, streampack.MaxID, false); it.Next(); {
			got = append(got, it.ID)
			for _, g := range groups {
				if !g.Pending(it.ID).IsNil() {
					gotPending = append(gotPending, it.ID)
				}
			}
		}
		all := 0
		for _, g := range groups {
			all += g.Len()
		}
		if !slices.Equal(got, left) || int(removed) != entries-len(left) {
			t.Fatalf("%+v: removed %d; remaining entries = %v, want %v", trim, removed, got, left)
		}
		if !slices.Equal(gotPending, pending) || all != len(pending) {
			t.Fatalf("%+v: pending entries = %v, want %v", trim, gotPending, pending)
		}
	})
}
