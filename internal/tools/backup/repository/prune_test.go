package repository

import (
	"bytes"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/testutil/campaign"
)

// history stores a base and ten commands for each ten seconds.
func (w *testWriter) history(id string, from, to int) (bases []Object) {
	for n := from; n < to; n += 10 {
		bases = append(bases, w.base(id, n, n))
		w.log(id, n, n+10, n)
	}
	return bases
}

func TestPruneKeepsTheBaseBeforeTheWindow(t *testing.T) {
	f := newFixture(t)
	f.writer().history("a", 0, 100)
	f.prune(100, 25)
	f.want(Target{Time: at(75)}, after("a", 75))
	f.wantError(Target{Time: at(65)}, nearest(70))
}

func TestPruneOfIdleSource(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	for second := range 100 {
		w.base("a", 5, second)
		w.log("a", 5, 5, second)
	}
	f.prune(100, 10)
	f.want(Target{Time: at(90)}, after("a", 5))
	if len(f.objects) > 23 {
		t.Errorf("%d objects remain", len(f.objects))
	}
}

func TestPruneChecksTheBase(t *testing.T) {
	f := newFixture(t)
	f.damage(f.writer().history("a", 0, 100)[7])
	f.retain(Retention{Period: 25 * time.Second})
	if _, err := f.repo().Prune(t.Context(), at(100), nil); !errors.Is(err, ErrDamaged) {
		t.Errorf("Prune: %v", err)
	}
	f.want(Target{Time: at(75)}, after("a", 75))
}

// The same process has found the base intact before.
func TestPruneChecksTheBaseAgain(t *testing.T) {
	f := newFixture(t)
	base, r := f.writer().history("a", 0, 100)[7], f.repo()
	base.Size = int64(len(f.objects[base.Name()]))
	f.must(r.CheckOnce(t.Context(), base))
	f.damage(base)
	f.retain(Retention{Period: 25 * time.Second})
	if _, err := r.Prune(t.Context(), at(100), nil); !errors.Is(err, ErrDamaged) {
		t.Errorf("Prune: %v", err)
	}
	f.want(Target{Time: at(75)}, after("a", 75))
}

// Damage shows which bases are read: none that replaces nothing.
func TestPruneReadsOnlyTheBasesThatItReliesOn(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	anchor := w.history("a", 0, 100)[7]
	w.shard = "other"
	f.damage(w.history("b", 70, 100)[0])
	f.prune(100, 25)
	f.damage(anchor)
	f.prune(101, 25)
}

func TestPruneWithOverride(t *testing.T) {
	f := newFixture(t)
	f.writer().history("a", 0, 100)
	f.retain(Retention{Period: time.Second})
	_, err := f.repo().Prune(t.Context(), at(100), func(c *Config) { c.Retention.Period = 25 * time.Second })
	f.must(err)
	f.want(Target{Time: at(75)}, after("a", 75))
}

// Whatever the number of keys, the last state of a timeline stays until something supersedes it.
func TestPruneKeepsHeads(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.history("a", 0, 100)
	w.history("b", 100, 300)
	f.prune(250, 20)
	f.want(Target{Timeline: "a"}, after("a", 100))
	f.wantError(Target{Position: after("a", 50)})

	f.must(f.catalog().Retire(t.Context(), []string{"a"}, at(260)))
	f.prune(270, 20)
	f.want(Target{Timeline: "a"}, after("a", 100))
	f.prune(290, 20)
	if c := f.catalog(); c.Has("a") || len(c.ends) > 0 {
		t.Errorf("the retired timeline remains: %v, %v", c.Objects, c.ends)
	}
}

func TestPruneNeedsTheConfiguration(t *testing.T) {
	f := newFixture(t)
	f.writer().history("a", 0, 100)
	f.retain(Retention{Period: time.Second})
	f.retain(Retention{Period: 900 * time.Second})
	name := f.catalog().configName
	f.objects[name] = bytes.Replace(f.objects[name], []byte("900"), []byte("1"), 1)
	if deleted, err := f.repo().Prune(t.Context(), at(100), nil); len(deleted) > 0 || !errors.Is(err, ErrNoConfig) {
		t.Errorf("with a damaged configuration: %v, %v", deleted, err)
	}
}

// A source has one command every two hours, a base every day and a failover every ten, and is pruned daily.
func TestDailyAndMonthlyStates(t *testing.T) {
	const step, day, days = 7200, 12, 95 // until April 6
	f := newFixture(t)
	f.retain(Retention{Period: 48 * time.Hour, Daily: 5, Monthly: 3})
	w, id := f.writer(), "t0"
	w.base(id, 0, 0)
	for n := range days * day {
		if n%(10*day) == 7 {
			parent := id
			id = fmt.Sprint("t", n)
			w.fork(id, parent, n, n*step)
		}
		if n%day == 5 {
			w.base(id, n, n*step)
			_, err := f.repo().Prune(t.Context(), at(n*step+1), nil)
			f.must(err)
		}
		w.log(id, n, n+1, n*step)
	}
	var kept []int
	for d := range days {
		if _, err := f.restore(f.catalog(), Target{Time: at(d * day * step)}); err == nil {
			kept = append(kept, d)
		}
	}
	if want := []int{31, 59, 90, 91, 92, 93, 94}; !slices.Equal(kept, want) {
		t.Errorf("the days %d can be restored, want %d", kept, want)
	}
	f.want(Target{}, after(id, days*day))
}

// One shard starts later than the other, and the daily state has a time that is common to both.
func TestDailyStateOfCluster(t *testing.T) {
	f := newFixture(t)
	f.retain(Retention{Period: time.Second, Daily: 1})
	w := f.writer()
	for shard, start := range map[string]int{"a": 0, "b": 50} {
		w.shard = shard
		w.history(shard, start, 200)
	}
	_, err := f.repo().Prune(t.Context(), at(200), nil)
	f.must(err)
	f.want(Target{Position: after("a", 55)}, after("a", 55))
	f.want(Target{Position: after("b", 55)}, after("b", 55))
}

func TestLargeSegmentsAreMergedOnce(t *testing.T) {
	f := newFixture(t)
	var objects []Object
	for n := range 3600 {
		objects = append(objects, Object{
			Kind: KindSegment, Shard: Single, ID: "a", Start: int64(n), End: int64(n + 1),
			From: at(n - 1), To: at(n), Size: 10 << 20,
		})
	}
	var merged []Object
	for _, g := range f.repo().newCatalog(objects).mergeGroups(at(3600), time.Minute, 24*time.Hour) {
		merged = append(merged, g.whole)
	}
	if len(merged) != 60 {
		t.Errorf("got %d merged segments; want one for each minute", len(merged))
	}
	if again := f.repo().newCatalog(merged).mergeGroups(at(7200), time.Minute, time.Hour); len(again) > 0 {
		t.Errorf("%d groups would be copied again", len(again))
	}
}

func TestPruneWithClockAhead(t *testing.T) {
	const year = 365 * 86400
	f := newFixture(t)
	w := f.writer()
	w.history("a", 0, 50)
	w.base("a", 50, year)
	if deleted := f.prune(2*year, 86400); len(deleted) > 0 {
		t.Errorf("deleted %v", deleted)
	}
}

// A simulation is a source with one command a second, which fails over and restarts, and two writers.
type simulation struct {
	*fixture
	rng     *rand.Rand
	id      string
	n       int        // commands in the timeline
	truth   []Position // for each second
	writers [2]*testWriter
	stored  [2]int // commands
}

func (s *simulation) now() int { return len(s.truth) - 1 }

func (s *simulation) flush(i int) {
	if s.stored[i] < s.n {
		s.writers[i].log(s.id, s.stored[i], s.n, s.now()-(s.n-s.stored[i]))
	}
	s.stored[i] = s.n
}

func (s *simulation) step() {
	i := s.rng.IntN(2)
	switch event := s.rng.IntN(40); {
	case event < 2:
		s.flush(0)
		s.flush(1)
		parent := s.id
		s.id = fmt.Sprint("t", s.now())
		if event == 0 {
			s.writers[i].fork(s.id, parent, s.n, s.now()+1)
		} else {
			if s.rng.IntN(2) == 0 {
				s.writers[i].end(after(parent, s.n), s.id, s.now()+1)
			}
			s.n = s.rng.IntN(50)
			s.writers[i].base(s.id, s.n, s.now()+1)
		}
		s.stored = [2]int{s.n, s.n}
		s.truth = append(s.truth, after(s.id, s.n))
		return
	case event < 5:
		s.writers[i].base(s.id, s.n, s.now())
	case event < 6:
		s.flush(i)
		s.writers[i] = s.writer()
	case event < 25:
		s.flush(i)
	}
	s.n++
	s.truth = append(s.truth, after(s.id, s.n))
}

// maintain merges and prunes. On the way, the process may crash, or another may do the same.
func (s *simulation) maintain() {
	changes := s.rng.IntN(20)
	s.beforeChange = func() error {
		changes--
		if changes != 0 {
			return nil
		}
		if s.rng.IntN(2) == 0 {
			return errCrash
		}
		s.maintain()
		return nil
	}
	defer func() { s.beforeChange = nil }()
	r := s.repo()
	_, mergeErr := r.MergeSpans(s.Context(), at(s.now()), 10*time.Second, 30*time.Second)
	_, pruneErr := r.Prune(s.Context(), at(s.now()), nil)
	for _, err := range []error{mergeErr, pruneErr} {
		if !errors.Is(err, errCrash) {
			s.must(err)
		}
	}
}

// check restores each second. Those from the given one on must succeed, and no exact result may be wrong.
func (s *simulation) check(from int) {
	c := s.catalog()
	for second, want := range s.truth {
		plan, err := s.restore(c, Target{Time: at(second)})
		if _, ok := errors.AsType[*UnavailableError](err); ok && second < from {
			continue
		}
		if err != nil || plan.Inexact || plan.Position != want {
			s.Fatalf("second %d: %+v, %v; want %s", second, plan, err, want)
		}
	}
}

func TestRandomHistories(t *testing.T) {
	pruned := 0
	for seed := range campaign.Seeds(t, 50) {
		s := &simulation{fixture: newFixture(t), rng: rand.New(rand.NewPCG(seed, 0)), id: "first"}
		s.truth = []Position{after(s.id, 0)}
		s.writers = [2]*testWriter{s.writer(), s.writer()}
		s.writers[0].base(s.id, 0, 0)
		retention := 1 + s.rng.IntN(60)
		s.retain(Retention{Period: time.Duration(retention) * time.Second})
		for i := range 120 {
			s.step()
			if i%15 == 14 {
				s.maintain()
			}
		}
		s.flush(0)
		s.check(s.now() - retention)
		if s.catalog().Objects[0].To.After(at(0)) {
			pruned++
		}
		for _, o := range s.catalog().Objects {
			if fate := s.rng.IntN(10); fate == 0 {
				s.damage(o)
			} else if fate == 1 {
				delete(s.objects, o.Name())
			}
		}
		s.check(len(s.truth))
	}
	if campaign.Representative(t) && pruned == 0 {
		t.Error("nothing was ever pruned")
	}
}

func BenchmarkPlanAmong100000Objects(b *testing.B) {
	o := Object{Kind: KindBase, Shard: Single, ID: strings.Repeat("a", 40), From: at(0), To: at(0)}
	o.KeyID, o.Writer = "plain", "writer"
	m := &memory{objects: map[string][]byte{}}
	for n := range 100_000 {
		m.objects[o.Name()] = nil
		o.Kind = KindSegment
		o.Start, o.End = int64(n), int64(n+1)
		o.From, o.To = at(n), at(n+1)
	}
	for b.Loop() {
		c, err := (&Repository{store: m}).Catalog(b.Context())
		if err == nil {
			_, err = c.Cuts(b.Context(), time.Time{}, nil)
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}

func TestMergeStopsAtHoleAndDamage(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.base("a", 0, 0)
	for n := range 7 {
		o := w.log("a", n, n+1, n)
		if n == 2 {
			delete(f.objects, o.Name())
		} else if n == 6 {
			f.damage(o)
		}
	}
	r := f.repo()
	for _, want := range []error{ErrDamaged, nil} {
		if _, err := r.MergeSpans(t.Context(), at(100), time.Minute, time.Hour); !errors.Is(err, want) {
			t.Errorf("got %v; want %v", err, want)
		}
	}
	if len(f.objects) != 4 {
		t.Errorf("%d objects remain; want the base, two merged segments and the damaged one", len(f.objects))
	}
	f.want(Target{Time: at(2)}, after("a", 2))
}

// The period lasts until the base after the last unknown command, and merging does not change it.
func TestUnreplayablePeriod(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.base("a", 0, 0)
	for n := range 9 {
		s := Segment{Shard: Single, ID: "a", Start: after("a", n).Offset, End: after("a", n+1).Offset}
		s.From, s.To = at(n), at(n+1)
		if n == 3 || n == 4 {
			s.Unknown = s.End
		}
		_, err := w.w.PutSegment(t.Context(), s, bytes.NewReader(w.stream("a", n+1)[s.Start:]))
		f.must(err)
	}
	w.base("a", 4, 4)
	w.base("a", 7, 7)
	for range 2 {
		c := f.catalog()
		if got, want := c.Unreplayable(c.Ranges()[0]), []Period{{at(3), at(7)}}; !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
		_, err := f.repo().MergeSpans(t.Context(), at(100), time.Minute, time.Hour)
		f.must(err)
	}
	f.want(Target{Time: at(6)}, after("a", 6))
}
