package ft

import (
	"errors"
	"testing"
	"time"

	"vermilion/internal/search/aggregate"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/ft/registry"
)

// A search that times out returns its partial result only if the configuration allows that.
func TestTimeoutPolicy(t *testing.T) {
	g := &registry.Generation{Core: index.New(&schema.Schema{Prefixes: []string{""}})}
	defer g.Core.Close()
	q := &searchQuery{request: &request{failOnTimeout: true}, gen: g, counters: new(counters)}
	all := &query.All{Attributes: defaultAttributes()}
	if _, err := q.runSearch(all, &exec.Options{Deadline: time.Now().Add(-time.Hour)}); !errors.Is(err, errTimeout) {
		t.Errorf("the error is %v", err)
	}
	q.failOnTimeout = false
	if found, err := q.runSearch(all, &exec.Options{Deadline: time.Now().Add(-time.Hour)}); err != nil || !found.TimedOut {
		t.Errorf("found %v, error %v", found, err)
	}
	if q.counters.timeoutErrors.Load() != 1 || q.counters.timeoutWarnings.Load() != 1 {
		t.Error("want one timeout error and one timeout warning in the counters")
	}
}

func TestCursorIsNotCutShortByATimeout(t *testing.T) {
	for _, strict := range []bool{false, true} {
		a := &aggregation{searchQuery: &searchQuery{request: &request{timeout: 1, failOnTimeout: strict}}}
		if a.options().Deadline.IsZero() {
			t.Errorf("strict %v: no deadline without a cursor", strict)
		}
		a.steps.Cursor = new(aggregate.Cursor)
		if has := !a.options().Deadline.IsZero(); has != strict {
			t.Errorf("strict %v: a cursor has a deadline: %v", strict, has)
		}
	}
}
