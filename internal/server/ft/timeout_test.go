package ft

import (
	"testing"
	"time"

	"vermilion/internal/search"
	"vermilion/internal/search/aggregate"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/ft/registry"
)

// TestTimeIsOver: what a search has found until then is an answer only if the configuration says so.
func TestTimeIsOver(t *testing.T) {
	g := &registry.Generation{Core: search.New(&schema.Schema{Prefixes: []string{""}})}
	defer g.Core.Close()
	f := &find{request: &request{strict: true}, edition: g, counters: new(counters)}
	all := &query.All{Attributes: plain()}
	if _, err := f.ask(all, &search.Options{Deadline: time.Now().Add(-time.Hour)}); err != errTimeout {
		t.Errorf("the error is %v", err)
	}
	f.strict = false
	if found, err := f.ask(all, &search.Options{Deadline: time.Now().Add(-time.Hour)}); err != nil || !found.TimedOut {
		t.Errorf("found %v, error %v", found, err)
	}
	if f.counters.late.Load() != 1 || f.counters.shortened.Load() != 1 {
		t.Error("both are to be counted")
	}
}

func TestCursorIsNotCutShortByATimeout(t *testing.T) {
	for _, strict := range []bool{false, true} {
		a := &aggregation{find: &find{request: &request{timeout: 1, strict: strict}}}
		if a.options().Deadline.IsZero() {
			t.Errorf("strict %v: no deadline without a cursor", strict)
		}
		a.steps.Cursor = new(aggregate.Cursor)
		if has := !a.options().Deadline.IsZero(); has != strict {
			t.Errorf("strict %v: a cursor has a deadline: %v", strict, has)
		}
	}
}
