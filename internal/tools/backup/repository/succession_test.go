package repository

import (
	"bytes"
	"testing"
)

// Only offsets decide which timeline is the latest. The clock of the first writer was an hour ahead.
func TestLatestState(t *testing.T) {
	for name, c := range map[string]struct {
		link        func(*testWriter)
		isAmbiguous bool
	}{
		"failover":                   {func(w *testWriter) { w.fork("b", "a", 20, 30) }, false},
		"failover that loses writes": {func(w *testWriter) { w.fork("b", "a", 19, 30) }, true},
		"restart":                    {func(w *testWriter) { w.end(after("a", 20), "b", 30) }, false},
		"restart with older data":    {func(w *testWriter) { w.end(after("a", 19), "b", 30) }, true},
		"restart without a history":  {func(*testWriter) {}, true},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFixture(t)
			w := f.writer()
			w.base("a", 0, 3600)
			w.log("a", 0, 20, 3600)
			ping := Segment{Shard: Single, ID: "a", Start: after("a", 20).Offset, End: after("a", 21).Offset,
				From: at(3620), To: at(3621), Unchanged: commandSize}
			_, err := w.w.PutSegment(t.Context(), ping, bytes.NewReader(f.stream("a", 21)[ping.Start:]))
			f.must(err)
			c.link(w)
			w.history("b", 30, 50)
			if c.isAmbiguous {
				f.wantChoice(Target{}, "a", "b")
				f.must(f.catalog().Retire(t.Context(), []string{"a"}, at(50)))
			}
			f.want(Target{}, after("b", 50))
			f.want(Target{Time: at(3605)}, after("a", 5))

			w.log("a", 21, 22, 3621) // the timeline goes on after all
			f.wantChoice(Target{}, "a", "b")
		})
	}
}

func TestTwoDatasetsAtOnce(t *testing.T) {
	f := newFixture(t)
	f.writer().history("a", 0, 10)
	f.writer().history("b", 0, 1000)
	f.wantChoice(Target{}, "a", "b")
	f.wantChoice(Target{Time: at(4)}, "a", "b")
	f.want(Target{Timeline: "a", Time: at(4)}, after("a", 4))
	f.wantError(Target{Timeline: "a", Time: at(40)})
	f.must(f.catalog().Retire(t.Context(), []string{"b"}, at(1000)))
	f.want(Target{Time: at(4)}, after("a", 4))
	f.want(Target{}, after("a", 10))
	if f.catalog().Retire(t.Context(), []string{"a"}, at(1000)) == nil {
		t.Error("the last head can be retired")
	}
}

func TestForget(t *testing.T) {
	f := newFixture(t)
	w := f.writer()
	w.history("a", 0, 10)
	w.fork("b", "a", 10, 10)
	w.log("b", 10, 20, 10)
	w.history("c", 30, 40)
	for _, id := range []string{"a", "b", "c", "unknown"} {
		if deleted, err := f.catalog().Forget(t.Context(), []string{id}); err == nil {
			t.Fatalf("deleted %v, which is needed", deleted)
		}
	}
	f.must(f.catalog().Retire(t.Context(), []string{"b"}, at(40)))
	delete(f.objects, w.base("c", 30, 30).Name())
	if _, err := f.catalog().Forget(t.Context(), []string{"a", "b"}); err == nil || len(f.prune(1000, 1)) > 0 {
		t.Fatal("the only restorable state was deleted")
	}
	w.base("c", 30, 30)
	_, err := f.catalog().Forget(t.Context(), []string{"a", "b"})
	f.must(err)
	if r := f.catalog().Ranges(); len(r) != 1 {
		t.Errorf("Ranges = %+v", r)
	}
	f.want(Target{}, after("c", 40))
}
