package types

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/storage/table"
	"vermilion/internal/testutil/campaign"
)

var bothZSetLimits = map[string]ZSetLimits{"listpack": {1000, 64}, "skiplist": {0, 64}}

func forZSetEncodings(t *testing.T, f func(t *testing.T, m *zsetModel)) {
	for name, l := range bothZSetLimits {
		t.Run(name, func(t *testing.T) { f(t, newZSetModel(t, l)) })
	}
}

func (m *zsetModel) members(from, to int) (all []string) {
	for _, s := range m.want[from:to] {
		all = append(all, s.member)
	}
	return all
}

// inScoreRange is the reference definition of a score range.
func inScoreRange(r ScoreRange, score float64) bool {
	aboveMin := score > r.Min || (!r.MinEx && score == r.Min)
	belowMax := score < r.Max || (!r.MaxEx && score == r.Max)
	return aboveMin && belowMax
}

func TestByScore(t *testing.T) {
	bounds := []float64{math.Inf(-1), -3, math.Copysign(0, -1), 0, 0.5, 2, 2.5, 7, 100, math.Inf(1)}
	forZSetEncodings(t, func(t *testing.T, m *zsetModel) {
		rng := rand.New(rand.NewPCG(campaign.Seed(t)+3, 4))
		for i := range 200 {
			m.add(fmt.Sprint(i), float64(rng.IntN(14)-6)/2, 0)
		}
		m.add("low", math.Inf(-1), 0)
		m.add("high", math.Inf(1), 0)
		for _, low := range bounds {
			for _, high := range bounds {
				for ex := range 4 {
					r := ScoreRange{low, high, ex&1 != 0, ex&2 != 0}
					from, to := m.z.ByScore(r)
					var want []string
					for _, s := range m.want {
						if inScoreRange(r, s.score) {
							want = append(want, s.member)
						}
					}
					if got := m.members(from, to); !slices.Equal(got, want) {
						t.Fatalf("%+v: ranks %d to %d are %v, want %v", r, from, to, got, want)
					}
				}
			}
		}
	})
}

func TestByLex(t *testing.T) {
	words := []string{"", "\x00", "1", "10", "9", "a", "aa", "ab", "b", "ba", "z", "\xff"}
	bounds := []LexBound{{Unbounded: -1}, {Unbounded: 1}}
	for _, w := range append([]string{"5", "aaa", "c", "\xff\xff"}, words...) {
		bounds = append(bounds, LexBound{Member: []byte(w)}, LexBound{Member: []byte(w), Ex: true})
	}
	inside := func(r LexRange, member string) bool {
		low, high := strings.Compare(string(r.Min.Member), member), strings.Compare(string(r.Max.Member), member)
		aboveMin := r.Min.Unbounded < 0 || (r.Min.Unbounded == 0 && (low < 0 || (low == 0 && !r.Min.Ex)))
		belowMax := r.Max.Unbounded > 0 || (r.Max.Unbounded == 0 && (high > 0 || (high == 0 && !r.Max.Ex)))
		return aboveMin && belowMax
	}
	forZSetEncodings(t, func(t *testing.T, m *zsetModel) {
		for _, w := range words {
			m.add(w, -2.5, 0)
		}
		for i := range 400 * 4 {
			r := LexRange{bounds[i%len(bounds)], bounds[i/len(bounds)%len(bounds)]}
			from, to := m.z.ByLex(r, i%2 == 0)
			var want []string
			for _, s := range m.want {
				if inside(r, s.member) {
					want = append(want, s.member)
				}
			}
			if got := m.members(from, to); !slices.Equal(got, want) {
				t.Fatalf("%+v: ranks %d to %d are %q, want %q", r, from, to, got, want)
			}
		}
	})
}

func TestZSetRange(t *testing.T) {
	forZSetEncodings(t, func(t *testing.T, m *zsetModel) {
		m.fill(rand.New(rand.NewPCG(1, 1)), 150)
		for _, r := range [][2]int{{0, 0}, {0, 1}, {149, 150}, {150, 150}, {10, 27}, {3, 120}, {0, 150}} {
			want := slices.Clone(m.want[r[0]:r[1]])
			if got := m.visited(m.z.Range(r[0], r[1], false)); !slices.Equal(got, want) {
				t.Errorf("Range(%d, %d, false) visits %v, want %v", r[0], r[1], got, want)
			}
			slices.Reverse(want)
			if got := m.visited(m.z.Range(r[0], r[1], true)); !slices.Equal(got, want) {
				t.Errorf("Range(%d, %d, true) visits %v, want %v", r[0], r[1], got, want)
			}
		}
	})
}

// A cursor scan visits every member that exists for the entire scan, however the sorted set is modified.
func TestZSetScan(t *testing.T) {
	forZSetEncodings(t, func(t *testing.T, m *zsetModel) {
		m.fill(rand.New(rand.NewPCG(1, 1)), 500)
		seen, more := map[string]bool{}, 0
		for p, first := (table.Page{}), true; first || p.Full || p.Cursor != 0; first = false {
			if first || p.Full {
				p.Full, p.Remaining = false, 1+more%30
			}
			for it := m.z.ScanPage(&p); it.Next(); {
				seen[string(it.Member())] = true
				if got, _ := m.z.Score(it.Member()); got != it.Score() {
					t.Fatalf("%q visited with score %g, want %g", it.Member(), it.Score(), got)
				}
			}
			if more < 300 {
				m.z.Add(fmt.Appendf(nil, "more:%d", more), 1, 0, m.limits)
				m.z.Remove(fmt.Appendf(nil, "more:%d", more-5))
				more++
			}
		}
		for _, s := range m.want {
			if !seen[s.member] {
				t.Errorf("%q is not visited", s.member)
			}
		}
	})
}

func TestZSetRandom(t *testing.T) {
	forZSetEncodings(t, func(t *testing.T, m *zsetModel) {
		const members, draws = 40, 40_000
		m.fill(rand.New(rand.NewPCG(1, 1)), members)
		rng := rand.New(rand.NewPCG(9, 9))
		counts := map[string]int{}
		note := func(it *ZSetMember) { counts[string(it.Member())]++ }
		m.z.SampleWithReplacement(rng, draws/2, note)
		for range draws / 2 / 10 {
			m.z.Sample(rng, 10, note)
		}
		for _, s := range m.want {
			if n := counts[s.member]; n < draws/members*8/10 || n > draws/members*12/10 {
				t.Errorf("%s was sampled %d times out of %d", s.member, n, draws)
			}
		}
		for _, n := range []int{0, 1, 5, 9, 11, members} {
			seen := map[string]bool{}
			m.z.Sample(rng, n, func(it *ZSetMember) { seen[string(it.Member())] = true })
			if len(seen) != n {
				t.Errorf("a sample of %d has %d different members", n, len(seen))
			}
		}
		if it := m.z.Random(rng); m.index(string(it.Member())) < 0 {
			t.Errorf("not a member: %q", it.Member())
		}
	})
}

// Among thousands of buckets, some overflow the iterator's buffer.
func TestZSetScanLongChains(t *testing.T) {
	const members = 200_000
	m := newZSetModel(t, ZSetLimits{})
	for i := range members {
		m.z.Add(fmt.Append(nil, i), float64(i), 0, m.limits)
	}
	seen := map[string]bool{}
	for p := (table.Page{Remaining: 7}); ; {
		for it := m.z.ScanPage(&p); it.Next(); {
			if seen[string(it.Member())] {
				t.Errorf("%q is visited twice", it.Member())
			}
			seen[string(it.Member())] = true
		}
		if p.Full {
			p.Full, p.Remaining = false, 7
		} else if p.Cursor == 0 {
			break
		}
	}
	if len(seen) != members {
		t.Errorf("%d of %d members are visited", len(seen), members)
	}
}
