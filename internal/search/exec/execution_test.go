package exec

import (
	"fmt"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/segment"
)

// comparableResult clears the fields in which equivalent results may differ: the cost estimate, and the doc value
// handles, which a background merge changes.
func comparableResult(r Result) Result {
	r.Cost = 0
	for i := range r.Hits {
		r.Hits[i].Values = segment.DocValues{}
	}
	return r
}

// A search returns the same result wherever its budget suspends it, and always releases its snapshot.
func TestSuspendedSearchResumes(t *testing.T) {
	ix, r := index.New(modelSchema()), rand.New(rand.NewPCG(1, 1))
	defer ix.Close()
	for i := range 400 {
		putModel(t, ix, newModelDocument(r, fmt.Sprint("doc:", r.IntN(350))))
		if i%100 == 50 {
			flushUnmerged(ix)
		}
	}
	var done, resumed, restarted int
	for range 120 {
		q, o := randomQuery(r, r.IntN(3)), Options{SortBy: []int{ByScore, ByDocID, numberField}[r.IntN(3)], Limit: 5}
		want, wantErr := Search(ix, q, &o)
		for budget, over := time.Duration(1), false; !over; budget *= 2 {
			execution := Begin(ix, q)
			switch over = execution.RunWithin(budget, &o); {
			case over:
				done++
			case execution.searcher != nil:
				resumed++
			default:
				restarted++
			}
			got, err := execution.Finish(&o)
			if !reflect.DeepEqual(comparableResult(got), comparableResult(want)) || (err == nil) != (wantErr == nil) {
				t.Fatalf("with %v for %#v:\n%+v, %v; want\n%+v, %v", budget, q, got, err, want, wantErr)
			}
		}
	}
	if done == 0 || resumed == 0 || restarted == 0 {
		t.Errorf("%d searches were completed, %d resumed, %d restarted", done, resumed, restarted)
	}
	for i := range 350 {
		ix.Delete(fmt.Append(nil, "doc:", i))
	}
	if n := ix.VectorField(vectorField).Len(); n != 0 {
		t.Errorf("an unreleased snapshot retains %d vectors", n)
	}
}

// A search completes within a small budget only if it reads little data.
func TestBudgetSuspendsExpensiveSearches(t *testing.T) {
	ix := index.New(benchmarkSchema)
	defer ix.Close()
	for i := range 5000 {
		putText(t, ix, fmt.Sprint(i), fmt.Sprint("red fox w", i))
	}
	ix.Flush()
	for _, c := range []struct {
		text   string
		offset int
		want   bool
	}{
		{"w17", 0, true}, {"w17 red", 0, true}, {"w170*", 0, true}, {"w17*", 0, true}, {"w17*", 4000, false},
		{`"red fox"`, 0, false}, {"%w17%", 0, false}, {"*17", 0, false},
	} {
		text, want := c.text, c.want
		q, err := query.Parse([]byte(text), query.Options{Schema: benchmarkSchema, Dialect: 2, Slop: -1})
		if err != nil {
			t.Fatal(err)
		}
		execution, o := Begin(ix, q), Options{SortBy: ByScore, Offset: c.offset, Limit: 10}
		if done := execution.RunWithin(40*time.Microsecond, &o); done != want {
			t.Errorf("%s: RunWithin = %v, want the opposite", text, done)
		}
		if found, _ := execution.Finish(&o); found.Total == 0 {
			t.Errorf("%s: got no results", text)
		}
	}
}

// A long query exceeds the budget even in an index with one document.
func TestBudgetSuspendsLongQueries(t *testing.T) {
	ix := index.New(mixedSchema())
	defer ix.Close()
	if err := put(ix, "a", strings.Repeat("x", 100), "POINT(1 1)", ""); err != nil {
		t.Fatal(err)
	}
	corners := "0 0"
	for i := range 500 {
		corners += fmt.Sprintf(", %d %d", i+1, 10+i%2)
	}
	for _, q := range []query.Node{
		&query.Wildcard{Attributes: defaultAttrs(), Text: strings.Repeat("*", 100_000) + "y"},
		shapeQuery("WITHIN", "POLYGON(("+corners+", 501 0, 0 0))"),
	} {
		execution, o := Begin(ix, q), Options{SortBy: ByScore, Limit: 10}
		if execution.RunWithin(time.Millisecond, &o) {
			t.Errorf("a long %T is within its budget", q)
		}
		if _, err := execution.Finish(&o); err != nil {
			t.Error(err)
		}
	}
}

// The deadline is also checked while a single segment is being scored.
func TestDeadlineWithinSegment(t *testing.T) {
	ix := index.New(benchmarkSchema)
	defer ix.Close()
	for i := range 2 * deadlineCheckDocs {
		putText(t, ix, fmt.Sprint(i), "word")
	}
	for _, scorer := range []string{"BM25STD", "TFIDF"} {
		o := Options{SortBy: ByScore, Limit: 2 * deadlineCheckDocs, Scorer: scorer}
		o.Pause = func() { o.Deadline = time.Now().Add(-time.Second) }
		found, err := Search(ix, &query.Term{Attributes: defaultAttrs(), Text: "word"}, &o)
		if err != nil || !found.TimedOut || len(found.Hits) > deadlineCheckDocs {
			t.Errorf("%s: %d hits, timed out %v: %v", scorer, len(found.Hits), found.TimedOut, err)
		}
	}
}
