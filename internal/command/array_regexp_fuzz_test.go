package command

import "testing"

// FuzzArrayExpression compiles arbitrary bytes as an ARGREP pattern and matches it against arbitrary text.
func FuzzArrayExpression(f *testing.F) {
	for _, pattern := range []string{"a*b|c", `^(x|[^a-c]){2,3}$`, "[[:alpha:]]+", `\x{41}\b`, "(?i:A)", "[]a]", "a{,3}", "\xff"} {
		f.Add([]byte(pattern), []byte("Ab\xffc"), true)
	}
	f.Fuzz(func(t *testing.T, pattern, text []byte, nocase bool) {
		x, err := compileByteRegexp(pattern, nocase, nil)
		if (x == nil) != (err != nil) {
			t.Fatalf("got regexp %v and error %v, want exactly one of them", x, err)
		}
		if err == nil && x.match(text) != x.matchCounting(text, nil) {
			t.Errorf("the two matchers disagree on %q and %q", pattern, text)
		}
	})
}
