package repository

import (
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
	f.writer(source).history("a", 0, 100)
	f.prune(source, 100, 25)
	f.want(Target{Time: at(75)}, after("a", 75))
	f.wantError(Target{Time: at(65)}, nearest(70))
}

func TestPruneOfIdleSource(t *testing.T) {
	f := newFixture(t)
	w := f.writer(source)
	for second := range 100 {
		w.base("a", 5, second)
		w.log("a", 5, 5, second)
	}
	f.prune(source, 100, 10)
	f.want(Target{Time: at(90)}, after("a", 5))
	if len(f.objects) > 22 {
		t.Errorf("%d objects remain", len(f.objects))
	}
}

func TestPruneChecksTheBase(t *testing.T) {
	f := newFixture(t)
	f.damage(f.writer(source).history("a", 0, 100)[7])
	if _, err := f.repo().Prune(t.Context(), source, at(100), 25*time.Second); !errors.Is(err, ErrDamaged) {
		t.Errorf("Prune: %v", err)
	}
	f.want(Target{Time: at(75)}, after("a", 75))
}

func TestPruneSparesAnotherDataset(t *testing.T) {
	f := newFixture(t)
	f.writer(source).history("a", 0, 50)
	f.writer("redis://other").history("b", 100, 200)
	deleted := f.prune("redis://other", 200, 1)
	if len(deleted) == 0 || slices.ContainsFunc(deleted, func(o Object) bool { return o.ID != "b" }) {
		t.Errorf("deleted %v", deleted)
	}
}

func TestPruneWithCrashLoop(t *testing.T) {
	f := newFixture(t)
	w := f.writer(source)
	w.history("a", 0, 50)
	for i := range 20 {
		w.base(fmt.Sprint("empty", i), i%2, 100+10*i)
	}
	f.prune(source, 300, 20)
	f.want(Target{Time: at(50)}, after("a", 50))

	// The server restarts once more with its one key, and then with the data.
	w.base("small", 1, 295)
	w.base("b", 50, 300)
	w.log("b", 50, 150, 300)
	f.prune(source, 400, 20)
	if r := f.catalog().Ranges(); len(r) != 2 || r[0].ID != "small" || r[1].ID != "b" {
		t.Errorf("Ranges = %+v; want only the newest timeline of each size", r)
	}
}

func TestPruneTellsRestartsFromOtherDatasets(t *testing.T) {
	for name, c := range map[string]struct {
		keys      []int // of the bases of the next timeline
		isRestart bool
	}{
		"same data":             {[]int{97}, true},
		"larger dataset":        {[]int{300}, false},
		"smaller dataset":       {[]int{60}, false},
		"lost data":             {[]int{1}, false},
		"lost data that regrew": {[]int{1, 100}, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			w := f.writer(source)
			w.base("a", 0, 0)
			w.log("a", 0, 100, 0)
			for i, keys := range c.keys {
				w.base("b", keys, 200+i)
			}
			f.prune(source, 300, 20)
			if _, err := f.restore(f.catalog(), Target{Position: after("a", 100)}); (err != nil) != c.isRestart {
				t.Errorf("restore of the first timeline: %v", err)
			}
		})
	}
}

// Another dataset of the same size looks like a restart. The old one still stays for the whole retention period, and
// its end is recorded for as long as it stays.
func TestPruneAfterReplacementOfSameSize(t *testing.T) {
	f := newFixture(t)
	w := f.writer(source)
	w.history("a", 0, 100)
	w.restart("b", 100, 110, after("a", 100))
	w.log("b", 100, 200, 110)
	f.prune(source, 140, 45)
	f.want(Target{Time: at(95)}, after("a", 95))
	f.prune(source, 155, 45)
	f.want(Target{Timeline: "a"}, after("a", 100))
	if ends := f.catalog().ends; len(ends) != 1 {
		t.Errorf("got the ends %v; want one", ends)
	}
	f.prune(source, 156, 45)
	f.prune(source, 157, 45)
	if len(f.objects) != 2 {
		t.Errorf("%d objects remain; want the base and the segment of the new dataset", len(f.objects))
	}
}

func TestLargeSegmentsAreMergedOnce(t *testing.T) {
	f := newFixture(t)
	var objects []Object
	for n := range 3600 {
		objects = append(objects, Object{
			Kind: KindSegment, Shard: Single, ID: "a", Source: source, Start: int64(n), End: int64(n + 1),
			From: at(n - 1), To: at(n), Size: 10 << 20,
		})
	}
	var merged []Object
	for _, g := range f.repo().newCatalog(objects).mergeGroups(source, at(3600), time.Minute, 24*time.Hour) {
		merged = append(merged, g.whole)
	}
	if len(merged) != 60 {
		t.Errorf("got %d merged segments; want one for each minute", len(merged))
	}
	if again := f.repo().newCatalog(merged).mergeGroups(source, at(7200), time.Minute, time.Hour); len(again) > 0 {
		t.Errorf("%d groups would be copied again", len(again))
	}
}

func TestPruneWithClockAhead(t *testing.T) {
	const year = 365 * 86400
	f := newFixture(t)
	w := f.writer(source)
	w.history("a", 0, 50)
	w.base("a", 50, year)
	if deleted := f.prune(source, 2*year, 86400); len(deleted) > 0 {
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
		s.writers[i] = s.writer(source)
	case event < 25:
		s.flush(i)
	}
	s.n++
	s.truth = append(s.truth, after(s.id, s.n))
}

// maintain merges and prunes. On the way, the process may crash, or another may do the same.
func (s *simulation) maintain(retention int) {
	changes := s.rng.IntN(20)
	s.beforeChange = func() error {
		changes--
		if changes != 0 {
			return nil
		}
		if s.rng.IntN(2) == 0 {
			return errCrash
		}
		s.maintain(retention)
		return nil
	}
	defer func() { s.beforeChange = nil }()
	r := s.repo()
	_, mergeErr := r.MergeSpans(s.Context(), source, at(s.now()), 10*time.Second, 30*time.Second)
	_, pruneErr := r.Prune(s.Context(), source, at(s.now()), time.Duration(retention)*time.Second)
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
		s.writers = [2]*testWriter{s.writer(source), s.writer(source)}
		s.writers[0].base(s.id, 0, 0)
		retention := 1 + s.rng.IntN(60)
		for i := range 120 {
			s.step()
			if i%15 == 14 {
				s.maintain(retention)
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
	o.Source, o.Writer = "source", "writer"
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
			_, err = c.Plan(b.Context(), Target{})
		}
		if err != nil {
			b.Fatal(err)
		}
	}
}

func TestMergeStopsAtHoleAndDamage(t *testing.T) {
	f := newFixture(t)
	w := f.writer(source)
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
		if _, err := r.MergeSpans(t.Context(), source, at(100), time.Minute, time.Hour); !errors.Is(err, want) {
			t.Errorf("got %v; want %v", err, want)
		}
	}
	if len(f.objects) != 4 {
		t.Errorf("%d objects remain; want the base, two merged segments and the damaged one", len(f.objects))
	}
	f.want(Target{Time: at(2)}, after("a", 2))
}
