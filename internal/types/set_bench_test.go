package types

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// benchSet returns a set of 16-byte members, numbered from first and added in random order.
func benchSet(b testing.TB, first, members int) (Set, [][]byte) {
	a := newSetModel(b, packs).a
	shape := entry.Shape{Type: entry.Set, Encoding: entry.IntSet, KeyLen: 16}
	e := shape.Init(a, a.Alloc(shape.Size()), []byte("set:000000000001"))
	s := SetOf(a, e)
	e.SetRoot(newIntset(a))
	names := make([][]byte, members)
	for i, n := range rand.New(rand.NewPCG(uint64(first), 9)).Perm(members) {
		names[i] = fmt.Appendf(nil, "member:%09d", first+n)
		s.Add(names[i], packs)
	}
	return s, names
}

// benchIntset returns an intset of even numbers, and the texts of all numbers in its range.
func benchIntset(b testing.TB, members int) (Set, [][]byte) {
	m := newSetModel(b, SetLimits{Ints: 1 << 20})
	names := make([][]byte, 2*members)
	for i := range names {
		names[i] = fmt.Append(nil, i)
		if i%2 == 0 {
			m.s.Add(names[i], SetLimits{Ints: 1 << 20})
		}
	}
	return m.s, names
}

func BenchmarkSet(b *testing.B) {
	for _, c := range []struct {
		name    string
		members int
	}{
		{"intset=500", -500}, {"listpack=10", 10}, {"listpack=100", 100},
		{"hashtable=1000", 1000}, {"hashtable=1000000", 1_000_000},
	} {
		s, names := benchSet(b, 0, max(0, c.members))
		if c.members < 0 {
			s, names = benchIntset(b, -c.members)
		}
		next := 0
		name := func() []byte {
			next += 7919
			return names[next%len(names)]
		}
		b.Run("Has/"+c.name, func(b *testing.B) {
			for b.Loop() {
				s.Has(name())
			}
		})
		b.Run("RemoveAdd/"+c.name, func(b *testing.B) {
			for b.Loop() {
				n := name()
				s.Remove(n)
				s.Add(n, packs)
			}
		})
		b.Run("Members/"+c.name, func(b *testing.B) {
			n := 0
			for b.Loop() {
				for it := s.Members(); it.Next(); {
					n += len(it.Bytes())
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(s.Len()), "ns/member")
		})
	}
}

// The two sets share half of their members.
func BenchmarkSetFilter(b *testing.B) {
	for _, members := range []int{1000, 1_000_000} {
		x, _ := benchSet(b, 0, members)
		y, _ := benchSet(b, members/2, members)
		for _, op := range []string{"Intersection", "Difference"} {
			b.Run(fmt.Sprintf("%s/members=%d", op, members), func(b *testing.B) {
				for b.Loop() {
					f := x.Difference([]Set{y})
					if op == "Intersection" {
						f = Intersection([]Set{x, y})
					}
					n := 0
					for ; f.Next(); n++ {
					}
					if n != members/2 {
						b.Fatal(n)
					}
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(members), "ns/member")
			})
		}
	}
}

// For comparison, Redis 7.0 needs 72 bytes for a 16-byte member in a large set.
func TestSetBytesPerMember(t *testing.T) {
	const members = 20_000
	s, _ := benchSet(t, 0, members)
	got := float64(s.a.Used()) / members
	if got > 36 {
		t.Errorf("a member of 16 bytes takes %.1f bytes in a large set, more than 36", got)
	}
	t.Logf("%.1f bytes per member", got)
}

func TestSetAllocatesNothing(t *testing.T) {
	for _, members := range []int{-500, 1000} {
		s, names := benchSet(t, 0, max(0, members))
		if members < 0 {
			s, names = benchIntset(t, -members)
		}
		both := []Set{s, s}
		size := 0
		if n := testing.AllocsPerRun(100, func() {
			s.Has(names[3])
			s.Remove(names[4])
			s.Add(names[4], packs)
			for it := s.Members(); it.Next(); {
				size += len(it.Bytes())
			}
			p := table.Page{Remaining: 10}
			for it := s.ScanPage(&p); it.Next(); {
				size++
			}
			for f := Intersection(both); f.Next(); {
				size += len(f.Bytes())
			}
			for f := s.Difference(both); f.Next(); {
				size++
			}
		}); n != 0 {
			t.Errorf("%d members: %v allocations", members, n)
		}
	}
}
