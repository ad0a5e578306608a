package glob

import (
	"strings"
	"testing"
)

func TestMatch(t *testing.T) {
	for _, test := range []struct {
		pattern, s string
		nocase     bool
		want       bool
	}{
		{"", "", false, true},
		{"", "a", false, false},
		{"*", "", false, false}, // nothing but "" matches ""
		{"*", "a", false, true},
		{"a*", "a", false, true},
		{"a**", "a", false, true},
		{"*a", "a", false, true},
		{"*a*b*", "xxaxxbxx", false, true},
		{"*a*b*", "xxbxxaxx", false, false},
		{"h?llo", "hello", false, true},
		{"h?llo", "hllo", false, false},
		{"*?", "a", false, true},
		{"h[ae]llo", "hallo", false, true},
		{"h[ae]llo", "hillo", false, false},
		{"h[^e]llo", "hillo", false, true},
		{"h[^e]llo", "hello", false, false},
		{"h[a-c]llo", "hbllo", false, true},
		{"h[c-a]llo", "hbllo", false, true},
		{"[a-", "-", false, true},
		{"[ab", "b", false, true},
		{"[", "a", false, false},
		{"[^", "a", false, true},
		{"[]a]", "a]", false, false},
		{"[^]", "x", false, true},
		{"[]", "x", false, false},
		{`[\]]`, "]", false, true},
		{`[\a-c]`, "b", false, false},
		{`[a\-c]`, "-", false, true},
		{`\*`, "*", false, true},
		{`\*`, "a", false, false},
		{`a\`, `a\`, false, true},
		{`\\`, `\`, false, true},
		{"HELLO", "hello", true, true},
		{"HELLO", "hello", false, false},
		{"[A-C]", "b", true, true},
		{"[Z-a]", "b", true, false},
		{"[AB]", "b", true, true},
		{`[\B]`, "b", true, false},
		{"\xc3\x84", "\xc3\xa4", true, false},
		{"[\x80-a]", "a", false, true},
		{"[\x80-a]", "b", false, false},
		{"[\x80-a]", "\x90", false, true},
		{"a\x00b", "a\x00b", false, true},
		{"foo*foofoofoo", "foofoofoofoofoo", false, true},
	} {
		if got := Match([]byte(test.pattern), []byte(test.s), test.nocase); got != test.want {
			t.Errorf("Match(%q, %q, %v) = %v", test.pattern, test.s, test.nocase, got)
		}
	}
}

// TestMatchStars checks that 1000 runs of '*' are allowed and 1001 are not.
func TestMatchStars(t *testing.T) {
	s := []byte(strings.Repeat("a", 2000))
	for stars, want := range map[int]bool{1: true, 999: true, 1000: true, 1001: false, 1500: false} {
		if got := Match([]byte(strings.Repeat("*a", stars)), s, false); got != want {
			t.Errorf("%d stars: %v", stars, got)
		}
		// A trailing '*' is not counted.
		if got := Match([]byte(strings.Repeat("*a", stars-1)+"*"), s, false); got != (stars <= 1001) {
			t.Errorf("%d stars, the last at the end: %v", stars, got)
		}
	}
}

// model is the naive backtracking algorithm, usable for patterns with few '*'.
func model(pattern, s []byte, nocase bool) bool {
	if len(pattern) == 0 || len(s) == 0 {
		return len(pattern) == 0 && len(s) == 0
	}
	if pattern[0] == '*' {
		rest := pattern
		for len(rest) > 0 && rest[0] == '*' {
			rest = rest[1:]
		}
		if len(rest) == 0 {
			return true
		}
		for ; len(s) > 0; s = s[1:] {
			if model(rest, s, nocase) {
				return true
			}
		}
		return false
	}
	next, ok := matchOne(pattern, 0, s[0], nocase)
	if !ok {
		return false
	}
	pattern, s = pattern[next:], s[1:]
	if len(s) == 0 {
		return strings.Trim(string(pattern), "*") == ""
	}
	return model(pattern, s, nocase)
}

func FuzzMatch(f *testing.F) {
	f.Add([]byte("*a*b?[^c-f]"), []byte("xxaybzg"), false)
	f.Add([]byte(`[\]\\-z]*\`), []byte(`]zz\`), true)
	f.Add([]byte("[a-"), []byte("a"), false)
	f.Fuzz(func(t *testing.T, pattern, s []byte, nocase bool) {
		if len(pattern) > 24 || len(s) > 24 {
			Match(pattern, s, nocase)
			return
		}
		if got, want := Match(pattern, s, nocase), model(pattern, s, nocase); got != want {
			t.Fatalf("Match(%q, %q, %v) = %v, model: %v", pattern, s, nocase, got, want)
		}
	})
}

func BenchmarkMatch(b *testing.B) {
	blowUp := strings.Repeat("a*", 30) + "b"
	for _, test := range []struct{ name, pattern, s string }{
		{"prefix", "user:*", "user:1000:session"},
		{"middle", "user:*:session", "user:1000:session"},
		{"class", "h[ae]llo[0-9]", "hallo7"},
		{"literal", "user:1000:session", "user:1000:session"},
		{"blow-up", blowUp, strings.Repeat("a", 100)},
	} {
		b.Run(test.name, func(b *testing.B) {
			pattern, s := []byte(test.pattern), []byte(test.s)
			b.ReportAllocs()
			for b.Loop() {
				Match(pattern, s, false)
			}
		})
	}
}
