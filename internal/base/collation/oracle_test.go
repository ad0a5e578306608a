package collation

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
	"vermilion/internal/testutil/oracletest"
)

// words holds realistic strings whose order depends on accents, case, punctuation, digits and scripts.
var words = strings.Fields(`the The THE resume résumé Résumé cote côte coté côté O'Neill ONeill O-Neill Straße strasse
	Ångström zebra Zebra ch chocolate co-op coop coöp item9 item10 item-10 item_10 user:1000 user:999 User:1000 foo.bar
	foo-bar foobar FOO Łódź lodz 東京 京都 東京10 한국 สวัสดี Привет привет Ёлка ελληνικά €5 $5 5% 1,000 1.000 #tag @home a/b [x] 😀`)

// randomTexts returns sentences, variations of them, and arbitrary bytes.
func randomTexts(r *rand.Rand, n int) (texts []string) {
	for range n {
		var b strings.Builder
		switch r.IntN(4) {
		case 0:
			for range r.IntN(6) {
				b.WriteByte(byte(1 + r.IntN(255)))
			}
		case 1:
			for range r.IntN(5) {
				b.WriteRune(rune(' ' + r.IntN(1<<(7+r.IntN(11)))))
			}
		default:
			for range 1 + r.IntN(3) {
				b.WriteString(words[r.IntN(len(words))])
				b.WriteString([]string{"", " ", "  ", "-", "'", ". "}[r.IntN(6)])
			}
		}
		texts = append(texts, b.String())
	}
	return texts
}

// TestOrderOracle compares the order of random texts with Redis's SORT, in a locale with backward accents, one in which
// "ch" is a letter, and one with a single-byte character set.
func TestOrderOracle(t *testing.T) {
	if testing.Short() {
		t.Skip("slow test")
	}
	locales := []string{"fr_CA.UTF-8", "cs_CZ.UTF-8", "en_US.ISO-8859-1"}
	oracletest.Locales(t, locales...)
	r := rand.New(rand.NewPCG(campaign.Seed(t)+7, 8))
	for _, locale := range locales {
		t.Setenv("LC_ALL", locale)
		order := FromEnvironment()
		if order == nil {
			t.Fatal(locale, " is not found")
		}
		redis := oracletest.Start(t)
		texts := randomTexts(r, 5000)
		redis.Do(append([]string{"RPUSH", "l"}, texts...)...)
		keys := map[string][]byte{}
		for _, text := range texts {
			keys[text] = order.AppendKey(nil, []byte(text))
		}
		slices.SortStableFunc(texts, func(a, b string) int { return bytes.Compare(keys[a], keys[b]) })
		wrong := 0
		for i, e := range redis.Do("SORT", "l", "ALPHA").Elems {
			if e.Text != texts[i] && wrong < 5 {
				wrong++
				t.Errorf("%s: text %d is %q, want %q", locale, i, texts[i], e.Text)
			}
		}
	}
}

// TestArchive checks that a locale loads identically from a locale archive.
func TestArchive(t *testing.T) {
	dir := t.TempDir()
	if err := os.MkdirAll(dir+localesDir, 0o700); err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"en_US.ISO-8859-1", "sv_SE.ISO-8859-1"} {
		oracletest.Localedef(t, name, "--prefix", dir, name)
	}
	const name = "sv_SE.ISO-8859-1"
	oracletest.Localedef(t, name, "--no-archive", filepath.Join(dir, name))
	want, err := os.ReadFile(filepath.Join(dir, name, "LC_COLLATE"))
	if err != nil {
		t.Fatal(err)
	}
	archive := dir + localesDir + "/locale-archive"
	if got, err := fromArchive(archive, normalized(name)); err != nil || !bytes.Equal(got, want) {
		t.Errorf("%d bytes, want %d; %v", len(got), len(want), err)
	}
	if _, err := fromArchive(archive, "sv_SE"); err == nil {
		t.Error("loading a nonexistent locale succeeded")
	}
}

func TestNormalized(t *testing.T) {
	for name, want := range map[string]string{
		"en_US.UTF-8": "en_US.utf8", "de_DE.ISO-8859-15@euro": "de_DE.iso885915@euro", "ru_RU.8859-5": "ru_RU.iso88595",
		"en_US": "en_US", "de_DE@euro": "de_DE@euro",
	} {
		if got := normalized(name); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
}
