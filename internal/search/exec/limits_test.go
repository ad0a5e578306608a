package exec

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/index"
	"vermilion/internal/search/query"
	"vermilion/internal/search/segment"
)

func phraseOf(word string, count int) *query.Phrase {
	return &query.Phrase{Attributes: defaultAttrs(), Terms: slices.Repeat([]string{word}, count)}
}

func anyOf(n query.Node, count int) *query.Or {
	return &query.Or{Attributes: defaultAttrs(), Children: slices.Repeat([]query.Node{n}, count)}
}

func textDocument(text string) *index.Document {
	return &index.Document{Key: []byte("k"), Score: 1, Fields: []index.Value{{Present: true, Texts: [][]byte{[]byte(text)}}}}
}

// smallBudget has so many bytes of memory left.
func smallBudget(bytes int) *budget.Budget {
	b := budget.New(budget.Settings{})
	b.Alloc(b.MaxReply() - bytes)
	return &b
}

// matchesByFullTable is fuzzy.finds by its definition.
func matchesByFullTable(text, word []rune, distance int) bool {
	row := make([]int, len(text)+1)
	for i := range row {
		row[i] = i
	}
	before := distance + 1
	for _, r := range word {
		next := []int{row[0] + 1}
		for i, t := range text {
			changed := row[i]
			if r != t {
				changed++
			}
			next = append(next, min(changed, row[i+1]+1, next[i]+1))
		}
		before, row = row[len(text)], next
	}
	return slices.Min(row) <= distance && min(before, row[len(text)]) <= distance
}

func TestFuzzyBand(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	word := func() (runes []rune) {
		for range r.IntN(12) {
			runes = append(runes, []rune("aabé")[r.IntN(4)])
		}
		return runes
	}
	for range 2000 {
		text, distance := word(), 1+r.IntN(4)
		f := newFuzzyMatcher(string(text), distance)
		for range 10 {
			w := word()
			if got := f.matches([]byte(string(w))); got != matchesByFullTable(text, w, distance) {
				t.Fatalf("%q within %d of %q: %v", string(w), distance, string(text), got)
			}
		}
	}
}

// With quadratic time this takes an hour.
func TestFuzzyLongWord(t *testing.T) {
	long := strings.Repeat("a", 1<<20)
	ix := newTextIndex(t, long+"b")
	fuzzy := &query.Fuzzy{Attributes: defaultAttrs(), Text: long + "c", Distance: 3}
	if n := find(t, ix, fuzzy, Options{}).Total; n != 1 {
		t.Errorf("%d documents", n)
	}
	if found, _ := Spellcheck(ix, long+"c", nil, 4, nil); len(found) != 1 {
		t.Errorf("%d corrections", len(found))
	}
}

func TestPatternGivesUp(t *testing.T) {
	long := strings.Repeat("a", 1<<20)
	if matchWildcard([]rune("*"+long[:1<<19]+"b"), []byte(long+"b"), func(int) bool { return false }) {
		t.Error("it went on to the end")
	}
}

func TestPlacesAreLimited(t *testing.T) {
	ix := newTextIndex(t, strings.Repeat("fox ", 10_000))
	fox := &query.Term{Attributes: defaultAttrs(), Text: "fox"}
	near := &query.And{Attributes: query.Attributes{Weight: 1, Slop: 1}, Children: []query.Node{fox, anyOf(fox, 500)}}
	for term, test := range map[string]struct {
		q    query.Node
		o    Options
		want error
	}{
		"phrase":     {phraseOf("fox", 500), Options{}, budget.ErrSteps},
		"slop":       {near, Options{}, budget.ErrSteps},
		"scorer":     {anyOf(fox, 500), Options{Limit: 1, SortBy: ByScore, Scorer: "TFIDF"}, budget.ErrSteps},
		"memory":     {phraseOf("fox", 50), Options{Budget: smallBudget(1 << 20)}, budget.ErrMemory},
		"few repeat": {phraseOf("fox", 5), Options{Budget: smallBudget(1 << 20)}, nil},
	} {
		if _, err := Search(ix, test.q, &test.o); err != test.want {
			t.Errorf("%s: %v, want %v", term, err, test.want)
		}
	}
}

// A search notices its deadline while it compares the places of one document.
func TestDeadlineWithinDocument(t *testing.T) {
	ix := newTextIndex(t, strings.Repeat("fox ", 10_000))
	o := Options{}
	s := newSearcher(ix, &o)
	defer s.close()
	root, found := s.plan(phraseOf("fox", 5)), segment.NewBitset(1)
	o.Deadline = time.Unix(1, 0)
	root.findDocs(0, found)
	if found.Has(0) || !s.timedOut {
		t.Errorf("found: %v, late: %v", found.Has(0), s.timedOut)
	}
}

// A search that meets a long document leaves the event loop, and finds it nevertheless.
func TestWithinStopsAtLongDocument(t *testing.T) {
	ix := newTextIndex(t, strings.Repeat("fox ", 10_000), "fox fox")
	o := Options{Limit: 9, SortBy: ByScore}
	find(t, ix, phraseOf("fox", 2), o) // the journal has the list from now on
	r := Begin(ix, phraseOf("fox", 2))
	if r.RunWithin(100*time.Microsecond, &o) {
		t.Error("it is done within its budget")
	}
	if found, err := r.Finish(&o); err != nil || found.TimedOut || found.Total != 2 || len(found.Hits) != 2 {
		t.Errorf("%+v, %v", found, err)
	}
}

func TestSearchMemoryIsCharged(t *testing.T) {
	ix := newTextIndex(t, slices.Repeat([]string{"fox"}, 200)...)
	fox := &query.Term{Attributes: defaultAttrs(), Text: "fox"}
	b := smallBudget(1 << 20)
	for range 5 { // what is dropped is free again, and so is all at the end
		find(t, ix, anyOf(fox, 100), Options{Limit: 1, SortBy: ByScore, Explain: true, Budget: b})
	}
	all := Options{Limit: 200, SortBy: ByScore, Explain: true, Budget: b}
	if _, err := Search(ix, anyOf(fox, 100), &all); err != budget.ErrMemory {
		t.Errorf("explanations: %v", err)
	}
	if _, err := Search(ix, anyOf(fox, 5000), &Options{Budget: smallBudget(1 << 20)}); err != budget.ErrMemory {
		t.Errorf("terms: %v", err)
	}
}

func TestMatcherLimits(t *testing.T) {
	m := NewMatcher(newTextIndex(t).Schema())
	defer m.Close()
	var text strings.Builder
	for i := range 1000 {
		fmt.Fprint(&text, "w", i, " ")
	}
	absent := &query.Fuzzy{Attributes: defaultAttrs(), Text: "absent", Distance: 1}
	cheap := &query.Term{Attributes: defaultAttrs(), Text: "w7"}
	for range 2 { // each document has limits of its own
		if err := m.Load(textDocument(text.String())); err != nil {
			t.Fatal(err)
		}
		if _, err := m.MatchesWithinLimits(anyOf(absent, 20), &Options{}); err != nil {
			t.Errorf("20 fuzzy words: %v", err)
		}
		for range sharedAllowances {
			if _, err := m.MatchesWithinLimits(anyOf(absent, 1000), &Options{}); err != budget.ErrSteps {
				t.Errorf("1000 fuzzy words: %v", err)
			}
		}
		if _, err := m.MatchesWithinLimits(anyOf(absent, 20), &Options{}); err != budget.ErrSteps {
			t.Errorf("20 fuzzy words after several expensive queries: %v", err)
		}
		if matches, err := m.MatchesWithinLimits(cheap, &Options{}); !matches || err != nil {
			t.Errorf("one word after several expensive queries: %v, %v", matches, err)
		}
	}
}
