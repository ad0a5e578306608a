package exec

import (
	"errors"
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

func phraseOf(word string, times int) *query.Phrase {
	return &query.Phrase{Attributes: defaultAttrs(), Terms: slices.Repeat([]string{word}, times)}
}

func anyOf(n query.Node, times int) *query.Or {
	return &query.Or{Attributes: defaultAttrs(), Children: slices.Repeat([]query.Node{n}, times)}
}

func textDocument(text string) *index.Document {
	return &index.Document{Key: []byte("k"), Score: 1, Fields: []index.Value{{Present: true, Texts: [][]byte{[]byte(text)}}}}
}

// smallBudget returns a budget with the given number of bytes left.
func smallBudget(bytes int) *budget.Budget {
	b := budget.New(budget.Settings{})
	b.Alloc(b.MaxReply() - bytes)
	return &b
}

// matchesByFullTable is a reference implementation of fuzzyMatcher.matches that computes the whole table.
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

// Fuzzy matching takes linear time. A quadratic algorithm would need an hour for this test.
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

func TestWildcardCanBeAborted(t *testing.T) {
	long := strings.Repeat("a", 1<<20)
	if matchWildcard([]rune("*"+long[:1<<19]+"b"), []byte(long+"b"), func(int) bool { return false }) {
		t.Error("the match was not aborted")
	}
}

func TestPositionsAreLimited(t *testing.T) {
	ix := newTextIndex(t, strings.Repeat("fox ", 10_000))
	fox := &query.Term{Attributes: defaultAttrs(), Text: "fox"}
	near := &query.And{Attributes: query.Attributes{Weight: 1, Slop: 1}, Children: []query.Node{fox, anyOf(fox, 500)}}
	for name, test := range map[string]struct {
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
		if _, err := Search(ix, test.q, &test.o); !errors.Is(err, test.want) {
			t.Errorf("%s: %v, want %v", name, err, test.want)
		}
	}
}

// The deadline is also checked while the positions of a single document are compared.
func TestDeadlineWithinDocument(t *testing.T) {
	ix := newTextIndex(t, strings.Repeat("fox ", 10_000))
	o := Options{}
	s := newSearcher(ix, &o)
	defer s.close()
	root, found := s.plan(phraseOf("fox", 5)), segment.NewBitset(1)
	o.Deadline = time.Unix(1, 0)
	root.findDocs(0, found)
	if found.Has(0) || !s.timedOut {
		t.Errorf("found: %v, timed out: %v", found.Has(0), s.timedOut)
	}
}

// RunWithin gives up at a long document, and Finish still returns the complete result.
func TestRunWithinStopsAtLongDocument(t *testing.T) {
	ix := newTextIndex(t, strings.Repeat("fox ", 10_000), "fox fox")
	o := Options{Limit: 9, SortBy: ByScore}
	find(t, ix, phraseOf("fox", 2), o) // caches the posting list in the write buffer
	r := Begin(ix, phraseOf("fox", 2))
	if r.RunWithin(100*time.Microsecond, &o) {
		t.Error("the search completed within its budget")
	}
	if found, err := r.Finish(&o); err != nil || found.TimedOut || found.Total != 2 || len(found.Hits) != 2 {
		t.Errorf("%+v, %v", found, err)
	}
}

func TestSearchMemoryIsCharged(t *testing.T) {
	ix := newTextIndex(t, slices.Repeat([]string{"fox"}, 200)...)
	fox := &query.Term{Attributes: defaultAttrs(), Text: "fox"}
	b := smallBudget(1 << 20)
	for range 5 { // pruned candidates and finished searches refund their memory
		find(t, ix, anyOf(fox, 100), Options{Limit: 1, SortBy: ByScore, Explain: true, Budget: b})
	}
	all := Options{Limit: 200, SortBy: ByScore, Explain: true, Budget: b}
	if _, err := Search(ix, anyOf(fox, 100), &all); !errors.Is(err, budget.ErrMemory) {
		t.Errorf("explanations: %v", err)
	}
	options := &Options{Budget: smallBudget(1 << 20)}
	if _, err := Search(ix, anyOf(fox, 5000), options); !errors.Is(err, budget.ErrMemory) {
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
	for range 2 { // Load resets the limits
		if err := m.Load(textDocument(text.String())); err != nil {
			t.Fatal(err)
		}
		if _, err := m.MatchesWithinLimits(anyOf(absent, 20), &Options{}); err != nil {
			t.Errorf("20 fuzzy words: %v", err)
		}
		for range sharedAllowances {
			if _, err := m.MatchesWithinLimits(anyOf(absent, 1000), &Options{}); !errors.Is(err, budget.ErrSteps) {
				t.Errorf("1000 fuzzy words: %v", err)
			}
		}
		if _, err := m.MatchesWithinLimits(anyOf(absent, 20), &Options{}); !errors.Is(err, budget.ErrSteps) {
			t.Errorf("20 fuzzy words after several expensive queries: %v", err)
		}
		if matches, err := m.MatchesWithinLimits(cheap, &Options{}); !matches || err != nil {
			t.Errorf("one word after several expensive queries: %v, %v", matches, err)
		}
	}
}
