package analysis

import (
	"strings"
	"testing"
)

func TestTokenizer(t *testing.T) {
	for text, want := range map[string]string{
		`It\-s running, Über-alles!`: "it-s running über alles",
		"a_b\tc\x01d\\":              "a_b cd",
		" ,. ":                       "",
		"one\x00two":                 "one",
		"İ ÀB \xffx":                 "i\u0307 àb \xffx",
	} {
		var words []string
		var c Tokenizer
		c.Reset([]byte(text), "english")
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

func TestPhonetic(t *testing.T) {
	for want, words := range map[string]string{
		"SM0": "smith smyth", "XMT": "schmidt", "TMS": "thomas tomas", "K0RN": "catherine kathryn",
		"NT": "knight night", "FLP": "philip filip", "FLKS": "felix phelix", "HS": "jose hose", "JN": "john jon jahn", "RT": "write right",
		"SF": "xavier zavier", "LF": "laugh", "SKL": "school", "0M": "thumb", "AKST": "accident", "MKL": "michael",
		"ALNT": "island", "": "h é 42",
	} {
		for word := range strings.FieldsSeq(words) {
			if got := string(AppendPhonetic([]byte("x"), []byte(word))); got != "x"+want {
				t.Errorf("%s sounds like %s, want %s", word, got[1:], want)
			}
		}
	}
}

func TestStem(t *testing.T) {
	for _, c := range [][3]string{
		{"english", "running", "run"}, {"german", "häuser", "haus"},
		{"none", "words", "words"}, {"english", "happy", "happi"}, {"english", "", ""},
		{"german", "überraschungen", "uberrasch"}, // its edit is too long to be cached
		{"english", strings.Repeat("ab", 200) + "s", strings.Repeat("ab", 200)},
	} {
		for range 2 { // the second call hits the cache
			if got := Stem(c[0], []byte(c[1])); got != c[2] {
				t.Errorf("%s: the stem of %s is %s, want %s", c[0], c[1], got, c[2])
			}
		}
	}
}

// Each row lists inflected forms of one word, followed by an unrelated word.
func TestFormsShareTheirStem(t *testing.T) {
	for language, rows := range map[string][]string{
		"armenian":   {"քաղաք քաղաքը քաղաքներ քաղաքներից քաղաքում քաղցր"},
		"basque":     {"etxe etxea etxeak etxean etxeetan etxearekin etsai", "ikusi ikusten ikusiko ikasi"},
		"catalan":    {"cantar canto cantem cantava cantarien cantat cinta", "nació nacions nadal"},
		"greek":      {"βιβλίο βιβλία βιβλίων βιβλίου βίλα", "τρέχω τρέχει τρέχουμε τρέμω"},
		"hindi":      {"लड़का लड़के लड़कों लड़कियाँ लकड़ी", "चलना चलता चलेगा चलकर चमक"},
		"indonesian": {"baca membaca dibaca bacaan pembacanya baja", "tulis menulis penulis tuliskan tulang"},
		"lithuanian": {"knyga knygos knygomis knygų kalba", "medis medžio medžiai metai"},
		"nepali":     {"किताब किताबहरू किताबहरूमा किताबको किसान", "गर्छ गर्नु गरेको गर्यो गर्दैछ गीत"},
		"serbian":    {"knjiga knjigama књиге knez", "grad gradovi gradovima градом grana"},
		"yiddish":    {"קינד קינדער קיניג", "שרייבן שרײַבט שרייבסט שריפט"},
	} {
		for _, row := range rows {
			words := strings.Fields(row)
			want := Stem(language, []byte(words[0]))
			for i, word := range words {
				if got := Stem(language, []byte(word)); (got == want) != (i < len(words)-1) {
					t.Errorf("%s: %s has the stem %s, and %s has %s", language, word, got, words[0], want)
				}
			}
		}
	}
}

func FuzzStem(f *testing.F) {
	for _, word := range []string{"mempermainkannya", "\u05B7\u05B7", "גע", "\xce", "a-"} {
		f.Add(word)
	}
	f.Fuzz(func(t *testing.T, word string) {
		for language := range grammars {
			first, again := Stem(language, []byte(word)), Stem(language, []byte(word))
			if first != again || first == "" && word != "" {
				t.Errorf("%s: the stem of %q is %q, then %q", language, word, first, again)
			}
		}
	})
}

func FuzzSound(f *testing.F) {
	f.Add("schwarzenegger")
	f.Add("accident")
	f.Fuzz(func(t *testing.T, word string) {
		if got := AppendPhonetic(nil, []byte(word)); len(got) > 4 {
			t.Errorf("%q sounds like %s", word, got)
		}
	})
}

// Stemming takes quadratic time in the length of a word, so long words are left unchanged.
func TestLongWordsAreNotStemmed(t *testing.T) {
	longest := strings.Repeat("ab", maxStemmed/2-1) + "ed"
	if Stem("english", []byte(longest)) == longest {
		t.Error("the longest word that should be stemmed is not")
	}
	for language, word := range map[string]string{
		"english": strings.Repeat("y", 600), "arabic": strings.Repeat("أَ", 200), "german": strings.Repeat("ß", 300),
		"tamil": strings.Repeat("அ", 200) + "கள்", "greek": strings.Repeat("ά", 300),
	} {
		if got := Stem(language, []byte(word)); got != word {
			t.Errorf("%s: a word of %d bytes has a stem of %d", language, len(word), len(got))
		}
	}
}
