package types

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
)

// take makes t the model's value and sets the expected members to want.
func (m *zsetModel) take(t *TempZSet, want []scored) {
	m.a.Free(m.z.e.Root())
	enc, root := t.Take(m.limits)
	m.z.e.SetEncoding(enc)
	m.z.e.SetRoot(root)
	m.big, m.want = !m.z.isListpack(), want
}

func eachOf(t *TempZSet) (all []scored) {
	t.Each(func(member []byte, score float64) { all = append(all, scored{string(member), score}) })
	return all
}

func randomScored(n int) (all []scored) {
	rng := rand.New(rand.NewPCG(uint64(n), 1))
	for i := range n {
		all = append(all, scored{fmt.Sprint("m", i), float64(rng.IntN(n)/3) - 10})
	}
	return all
}

func TestTempZSetAppend(t *testing.T) {
	for _, n := range []int{1, 100, 128, 129, 3000} {
		m := newZSetModel(t, ZSetLimits{128, 64})
		temp := NewTempZSet(m.a)
		want := randomScored(n)
		for _, s := range want {
			temp.Append([]byte(s.member), s.score)
		}
		slices.SortFunc(want, compareScored)
		if got := eachOf(&temp); !slices.Equal(got, want) || temp.Len() != n {
			t.Fatalf("%d members: Each visits %v, want %v", n, got, want)
		}
		m.take(&temp, want)
		if m.big != (n > 128) {
			t.Errorf("set of %d members has encoding %v", n, m.z.e.Encoding())
		}
		m.check()
		m.add("after", 5, 0)
		m.remove(m.want[0].member)
		m.check()
		m.free()
	}
}

func TestTempZSetMerge(t *testing.T) {
	for _, n := range []int{100, 3000} {
		one, two, m := newZSetModel(t, ZSetLimits{0, 64}), newZSetModel(t, ZSetLimits{5000, 64}), newZSetModel(t, ZSetLimits{128, 64})
		scores := map[string]float64{}
		for i, s := range randomScored(n) {
			if i < 2*n/3 {
				one.add(s.member, s.score, 0)
				scores[s.member] += 2 * s.score
			}
			if i > n/3 {
				two.add(s.member, s.score, 0)
				scores[s.member] -= s.score
			}
		}
		temp := NewTempZSet(m.a)
		ZSourceOf(one.z).Each(func(items []ZItem) bool { temp.Merge(items, 2, AggregateSum); return true })
		ZSourceOf(two.z).Each(func(items []ZItem) bool { temp.Merge(items, -1, AggregateSum); return true })
		var want []scored
		for member, score := range scores {
			want = append(want, scored{member, score})
		}
		slices.SortFunc(want, compareScored)
		m.take(&temp, want)
		m.check()
		m.free()
	}
}

func TestTempZSetEncoding(t *testing.T) {
	for _, c := range []struct {
		limits  ZSetLimits
		longest int
		big     bool
	}{{ZSetLimits{3, 10}, 10, false}, {ZSetLimits{2, 10}, 10, true}, {ZSetLimits{3, 9}, 10, true}, {ZSetLimits{0, 10}, 1, true}} {
		m := newZSetModel(t, c.limits)
		temp := NewTempZSet(m.a)
		want := []scored{{"a", 0.1}, {strings.Repeat("b", c.longest), math.Inf(1)}, {"b!", math.Inf(1)}}
		slices.SortFunc(want, compareScored)
		for _, s := range want {
			temp.Append([]byte(s.member), s.score)
		}
		m.take(&temp, want)
		if m.big != c.big {
			t.Errorf("%+v with a member of %d: %v", c.limits, c.longest, m.z.e.Encoding())
		}
		m.check()
		m.free()
	}
}

func TestTempZSetIsFreed(t *testing.T) {
	m := newZSetModel(t, ZSetLimits{128, 64})
	used := m.a.Used()
	m.fill(rand.New(rand.NewPCG(1, 2)), 20)
	temp := NewTempZSet(m.a)
	ZSourceOf(m.z).Each(func(items []ZItem) bool { temp.Merge(items, 1, AggregateMax); return true })
	temp.Free()
	m.z.RemoveRange(0, 20)
	if m.a.Used() != used {
		t.Errorf("leaked %d bytes", m.a.Used()-used)
	}
}

func TestAggregate(t *testing.T) {
	inf := math.Inf(1)
	for _, c := range []struct {
		g          Aggregate
		x, y, want float64
	}{
		{AggregateSum, 1, 2, 3}, {AggregateSum, inf, -inf, 0}, {AggregateSum, 1, math.NaN(), 0},
		{AggregateMin, 1, 2, 1}, {AggregateMin, 3, 2, 2}, {AggregateMin, 3, math.NaN(), 3},
		{AggregateMax, 1, 2, 2}, {AggregateMax, 3, 2, 3}, {AggregateMax, 3, math.NaN(), 3},
	} {
		if got := c.g.Of(c.x, c.y); got != c.want {
			t.Errorf("Aggregate(%d).Of(%g, %g) = %g, want %g", c.g, c.x, c.y, got, c.want)
		}
	}
	if got := Weighted(0, inf); got != 0 {
		t.Errorf("Weighted(0, inf) = %g", got)
	}
}

// A ZSource finds exactly its own members, in every encoding.
func TestZSource(t *testing.T) {
	var none ZSource
	sources := map[string]ZSource{"none": none}
	for name, l := range bothZSetLimits {
		m := newZSetModel(t, l)
		for i := range 50 {
			m.add(fmt.Sprint(3*i), 1, 0)
		}
		sources[name] = ZSourceOf(m.z)
	}
	for name, limits := range map[string]SetLimits{"intset": noListpacks, "listpack": {0, 128, 64}, "hashtable": {}} {
		s := newSetModel(t, limits)
		for i := range 50 {
			s.add(fmt.Sprint(3 * i))
		}
		sources[name] = ZSourceOfSet(s.s)
	}
	for name, of := range sources {
		for other, in := range sources {
			found, seen := 0, 0
			of.Each(func(items []ZItem) bool {
				in.Prefetch(items)
				for i := range items {
					seen++
					if score, ok := in.Score(&items[i]); ok && score == items[i].Score {
						found++
					}
				}
				return true
			})
			want := min(of.Len(), in.Len())
			if seen != of.Len() || found != want {
				t.Errorf("%s in %s: %d of %d found, want %d of %d", name, other, found, seen, want, of.Len())
			}
		}
	}
	calls := 0
	sources["skiplist"].Each(func([]ZItem) bool { calls++; return false })
	if calls != 1 {
		t.Errorf("%d calls after the first returned false", calls)
	}
}
