package suggest

import (
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"vermilion/internal/testutil/campaign"
)

func texts(found []Suggestion) (all []string) {
	for _, s := range found {
		all = append(all, string(s.Text))
	}
	return all
}

// The expected order comes from RediSearch 8.0.
func TestFind(t *testing.T) {
	d := newEditor(0)
	for text, score := range map[string]float32{
		"hello": 10, "hello world": 0.5, "helium": 0.5, "help": 2, "hell": 1, "shell": 1, "wonder": 2, "日本": 3,
		"Dreißig": 2, "dreist": 1, "νεανίας": 1,
	} {
		d.Add([]byte(text), score, false, nil)
	}
	for _, c := range []struct {
		prefix string
		fuzzy  bool
		want   string
	}{
		{"HE", false, "hello help hell helium hello world"},
		{"w", false, "wonder"},
		{"hell", false, "hell hello hello world"},
		{"日", false, "日本"},
		{"dreis", false, "Dreißig dreist"},
		{"ΝΕΑΝΊΑΣ", false, "νεανίας"},
		{"sell", false, ""},
		{"sell", true, "hello hell shell hello world"},
		{"helo", true, "hell help hello helium hello world"},
	} {
		if got := strings.Join(texts(d.Find([]byte(c.prefix), 5, c.fuzzy)), " "); got != c.want {
			t.Errorf("%s: %s, want %s", c.prefix, got, c.want)
		}
	}
	if score := d.Find([]byte("HE"), 1, false)[0].Score; score != 5 {
		t.Errorf("the score of hello for he is %v, want 5", score)
	}
}

func TestIncrementToZero(t *testing.T) {
	d := newEditor(0)
	d.Add([]byte("hell"), 1, false, nil)
	d.Add([]byte("hello"), 1, false, []byte("payload"))
	d.Add([]byte("hello"), -1, true, nil)
	if got := texts(d.Find([]byte("h"), 5, false)); !slices.Equal(got, []string{"hell"}) || d.Len() != 1 {
		t.Errorf("dictionary contains %v, but Len() = %d", got, d.Len())
	}
}

func TestScoresAndPayloads(t *testing.T) {
	d := newEditor(0)
	d.Add([]byte("a"), 1, false, []byte("old"))
	d.Add([]byte("a"), 2, true, nil)
	d.Add([]byte("a"), 2, true, []byte("new"))
	d.Add([]byte("b"), 0, false, nil)
	d.Add(nil, 1, false, nil)
	d.Add([]byte(strings.Repeat("x", 256)), 1, false, nil)
	var all []string
	d.all(func(s Suggestion) { all = append(all, fmt.Sprintf("%s %v %s", s.Text, s.Score, s.Payload)) })
	if want := []string{"a 5 new"}; !slices.Equal(all, want) || d.Len() != 1 {
		t.Errorf("the dictionary has %v, want %v", all, want)
	}
	if !d.Delete([]byte("a")) || d.Delete([]byte("a")) || d.Len() != 0 {
		t.Error("want the first Delete to succeed, the second to fail, and an empty dictionary")
	}
}

// prefixDistance returns the smallest edit distance between prefix and any prefix of text.
func prefixDistance(prefix, text []rune) int {
	row := make([]int, len(prefix)+1)
	for i := range row {
		row[i] = i
	}
	best := math.MaxInt
	for _, r := range text {
		diagonal := row[0]
		row[0]++
		for i, c := range prefix {
			d := diagonal
			if c != r {
				d = min(diagonal, row[i], row[i+1]) + 1
			}
			diagonal, row[i+1] = row[i+1], d
		}
		best = min(best, row[len(prefix)])
	}
	return best
}

// After random additions and deletions, Find returns the same results as a linear scan.
func TestAgainstLinearScan(t *testing.T) {
	random := rand.New(rand.NewPCG(campaign.Seed(t)+3, 4))
	word := func(limit int) string {
		runes := []rune("abcé")
		w := make([]rune, 1+random.IntN(limit))
		for i := range w {
			w[i] = runes[random.IntN(len(runes))]
		}
		return string(w)
	}
	d := newEditor(0)
	scores := map[string]float32{}
	for i := range 20_000 {
		if w := word(7); random.IntN(3) > 0 {
			scores[w] = float32(1 + random.IntN(1000))
			d.Add([]byte(w), scores[w], false, []byte(w))
		} else {
			_, has := scores[w]
			delete(scores, w)
			if d.Delete([]byte(w)) != has {
				t.Fatalf("Delete(%s) did not return %v", w, has)
			}
		}
		if i%100 != 0 {
			continue
		}
		prefix, fuzzy := word(5), i%200 == 0
		var want []float32
		s := search{prefix: []rune(prefix), length: len(prefix), fuzzy: fuzzy}
		for text, score := range scores {
			distance := prefixDistance([]rune(prefix), []rune(text))
			if distance == 0 || (fuzzy && distance == 1) {
				c := candidate{text: text, runes: utf8.RuneCountInString(text), distance: uint8(distance)}
				want = append(want, s.score(&c, score))
			}
		}
		slices.Sort(want)
		slices.Reverse(want)
		var got []float32
		for _, found := range d.Find([]byte(prefix), 10, fuzzy) {
			got = append(got, found.Score)
		}
		want = want[:min(10, len(want))]
		if !slices.Equal(got, want) {
			t.Fatalf("%s, fuzzy %v: scores %v, want %v", prefix, fuzzy, got, want)
		}
	}
	if d.Len() != len(scores) {
		t.Errorf("Len is %d, want %d", d.Len(), len(scores))
	}
	d.all(func(s Suggestion) {
		if scores[string(s.Text)] != s.Score || string(s.Payload) != string(s.Text) {
			t.Errorf("%s has the score %v and the payload %s", s.Text, s.Score, s.Payload)
		}
	})
	if size := d.Size(); size > 100*len(scores)+2*minGarbage {
		t.Errorf("%d texts take %d bytes", len(scores), size)
	}
}

// A stray continuation byte extends the character before it, so two siblings can begin with the same byte.
func TestInvalidUTF8DoesNotDependOnInsertionOrder(t *testing.T) {
	alphabet := []byte{0, 'a', 0x80, 0xbf, 0xc0}
	random := rand.New(rand.NewPCG(1, 2))
	for range 500 {
		texts := make([][]byte, 6)
		for i := range texts {
			for range 1 + random.IntN(4) {
				texts[i] = append(texts[i], alphabet[random.IntN(len(alphabet))])
			}
		}
		forward, backward := newEditor(0), newEditor(0)
		for i := range texts {
			forward.Add(texts[i], 1, false, nil)
			backward.Add(texts[len(texts)-1-i], 1, false, nil)
		}
		var lists [2][]string
		for i, e := range []*Editor{forward, backward} {
			e.all(func(s Suggestion) { lists[i] = append(lists[i], string(s.Text)) })
		}
		if !slices.Equal(lists[0], lists[1]) {
			t.Fatalf("%q, but in the reverse order of insertion %q", lists[0], lists[1])
		}
		for _, text := range lists[0] {
			if !forward.Delete([]byte(text)) {
				t.Fatalf("%q cannot be deleted from %q", text, lists[0])
			}
		}
	}
}
