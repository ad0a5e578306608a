package text

import (
	"strings"
	"testing"
)

func TestCutter(t *testing.T) {
	for text, want := range map[string]string{
		`It\-s running, Über-alles!`: "it-s running über alles",
		"a_b\tc\x01d\\":              "a_b cd",
		" ,. ":                       "",
		"one\x00two":                 "one",
		"İ ÀB \xffx":                 "i\u0307 àb \xffx",
	} {
		var words []string
		var c Cutter
		c.Start([]byte(text), "english")
		for word := c.Next(); word != nil; word = c.Next() {
			words = append(words, string(word))
			if c.From < 0 || c.To < c.From || c.To > len(text) {
				t.Errorf("%q: word %q from %d to %d", text, word, c.From, c.To)
			}
		}
		if got := strings.Join(words, " "); got != want {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestSound(t *testing.T) {
	for want, words := range map[string]string{
		"SM0": "smith smyth", "XMT": "schmidt", "TMS": "thomas tomas", "K0RN": "catherine kathryn",
		"NT": "knight night", "FLP": "philip filip", "FLKS": "felix phelix", "HS": "jose hose", "JN": "john jon jahn", "RT": "write right",
		"SF": "xavier zavier", "LF": "laugh", "SKL": "school", "0M": "thumb", "AKST": "accident", "MKL": "michael",
		"ALNT": "island", "": "h é 42",
	} {
		for word := range strings.FieldsSeq(words) {
			if got := string(Sound([]byte("x"), []byte(word))); got != "x"+want {
				t.Errorf("%s sounds like %s, want %s", word, got[1:], want)
			}
		}
	}
}

func TestStem(t *testing.T) {
	for _, c := range [][3]string{
		{"english", "running", "run"}, {"german", "häuser", "haus"}, {"greek", "βιβλίο", "βιβλίο"},
		{"none", "words", "words"}, {"english", "happy", "happi"}, {"english", "", ""},
		{"german", "überraschungen", "uberrasch"}, // its change is too long to be known
		{"english", strings.Repeat("ab", 200) + "s", strings.Repeat("ab", 200)},
	} {
		for range 2 { // the second one is known
			if got := Stem(c[0], []byte(c[1])); got != c[2] {
				t.Errorf("%s: the stem of %s is %s, want %s", c[0], c[1], got, c[2])
			}
		}
	}
}

func FuzzSound(f *testing.F) {
	f.Add("schwarzenegger")
	f.Add("accident")
	f.Fuzz(func(t *testing.T, word string) {
		if got := Sound(nil, []byte(word)); len(got) > 4 {
			t.Errorf("%q sounds like %s", word, got)
		}
	})
}
