package index

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/search/schema"
	"vermilion/internal/search/segment"
	"vermilion/internal/testutil/campaign"
)

var testSchema = &schema.Schema{Language: "english", Score: 1, Fields: []schema.Field{
	{Name: "body", Kind: schema.Text, Weight: 1}, {Name: "tag", Kind: schema.Tag, Separator: ','},
	{Name: "n", Kind: schema.Numeric},
}}

func putText(t *testing.T, ix *Index, key, text string) {
	t.Helper()
	d := Document{Key: []byte(key), Score: 1, Fields: []Value{{Present: true, Texts: [][]byte{[]byte(text)}}, {}, {}}}
	if err := ix.Put(&d); err != nil {
		t.Fatal(err)
	}
}

// positionsOf returns the key and the positions of a word for each document in the first segment of a snapshot.
func positionsOf(s *Snapshot, word string) (all []string) {
	ord := s.FindTerm(0, segment.AppendTerm(nil, segment.KindText, []byte(word)))
	if ord < 0 {
		return nil
	}
	r := s.Views[0].Reader(s.Postings(0, ord, nil))
	for r.Entry = range r.Docs {
		all = append(all, fmt.Sprint(string(s.Views[0].Key(r.Docs[r.Entry])), r.AppendPositions(nil)))
	}
	return all
}

// Snapshots share the posting lists that are cached in a write buffer, but each snapshot sees only its own documents.
func TestWriteBufferSnapshotIsolation(t *testing.T) {
	ix := New(testSchema)
	defer ix.Close()
	putText(t, ix, "a", "red fox red")
	early := ix.Snapshot(nil)
	defer early.Release()
	putText(t, ix, "b", "old red dog")
	late := ix.Snapshot(nil)
	defer late.Release()
	for _, c := range []struct {
		snapshot   *Snapshot
		word, want string
	}{
		{late, "red", "a[1 3] b[2]"}, {early, "red", "a[1 3]"}, {early, "dog", ""}, {late, "dog", "b[3]"},
		{late, "cat", ""},
	} {
		if got := strings.Join(positionsOf(c.snapshot, c.word), " "); got != c.want {
			t.Errorf("%s is in %q, want %q", c.word, got, c.want)
		}
	}
}

// Posting lists that are built incrementally from a token log of several blocks equal those of the flushed segment.
func TestBufferedAndFlushedPostingsAgree(t *testing.T) {
	ix, r := New(testSchema), rand.New(rand.NewPCG(campaign.Seed(t)+1, 1))
	defer ix.Close()
	const words = 300
	want := map[string][]string{}
	check := func(word string) {
		t.Helper()
		s := ix.Snapshot(nil)
		defer s.Release()
		if got := positionsOf(s, word); !slices.Equal(got, want[word]) {
			t.Fatalf("%s is in\n%v, want\n%v", word, got, want[word])
		}
	}
	for doc := 0; ix.segments[0].buffer.tokens.len() < 3*blockTokens; doc++ {
		text, positions := make([]string, r.IntN(400)), map[string][]int{}
		for i := range text {
			text[i] = fmt.Sprint("w", r.IntN(words))
			positions[text[i]] = append(positions[text[i]], i+1)
		}
		for word, at := range positions {
			want[word] = append(want[word], fmt.Sprintf("k%d%v", doc, at))
		}
		putText(t, ix, fmt.Sprint("k", doc), strings.Join(text, " "))
		check(fmt.Sprint("w", r.IntN(10)))
	}
	ix.Flush()
	for word := range want {
		check(word)
	}
}

// Deduplicating the tokens of a long text changes neither frequencies nor positions.
func TestTokenDedupKeepsStatistics(t *testing.T) {
	ix := New(testSchema)
	defer ix.Close()
	const count = 2 * dedupThreshold
	putText(t, ix, "a", strings.Repeat("walks walked walk ", count))
	for range 2 {
		s := ix.Snapshot(nil)
		view := &s.Views[0]
		if view.Length(0) != 3*count || view.MaxFreq(0) != 2*count || view.Records != 4 {
			t.Errorf("%d words, one of them %d times; %d records", view.Length(0), view.MaxFreq(0), view.Records)
		}
		var want []int
		for i := range count {
			want = append(want, 3*i+1, 3*i+2)
		}
		if got := positionsOf(s, "+walk"); len(got) != 1 || got[0] != fmt.Sprintf("a%v", want) {
			t.Errorf("got stem positions %v", got)
		}
		s.Release()
		ix.Flush()
	}
}
