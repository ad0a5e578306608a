package textfile

import (
	"strings"
	"testing"

	"vermilion/internal/testutil/texttest"
)

func TestReadTrimmed(t *testing.T) {
	texttest.Check(t, "größe 1\n😀 b\n", "größe 1\n😀 b", func(path string) (string, error) {
		text, err := ReadTrimmed(path)
		return strings.TrimSpace(strings.ReplaceAll(text, "\n\n", "\n")), err
	})
}

func TestReadSecret(t *testing.T) { texttest.CheckSecret(t, `pä ss"#`, ReadSecret) }

func TestOtherBytesAreKept(t *testing.T) {
	for _, text := range []string{"", "a", "\xff", "gr\xf6\xdfe\r\n", "a\r\r\nb\r", "a \ufeff\n"} {
		if got, err := Decode([]byte(text)); got != text || err != nil {
			t.Errorf("Decode(%q) = %q, %v", text, got, err)
		}
	}
}

func TestHint(t *testing.T) {
	for text, want := range map[string]string{
		"a b\t\n\xff ö": "",
		"{\ufeff}":      " (the text has a byte order mark)",
		"\u201ca\u201d": " (the text has the curly quote U+201C)",
		"it\u2019s":     " (the text has the curly quote U+2019)",
		"a\u00a0b":      " (the text has a no-break space)",
		"a\u200b":       " (the text has the invisible character U+200B)",
	} {
		if got := Hint(text); got != want {
			t.Errorf("Hint(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestHintAboutLeadingMark(t *testing.T) {
	for text, want := range map[string]bool{
		"": false, "a": false, "\xff": false, "a\ufeff": false, "\ufeff{}": true, "\xff\xfe{\x00": true, "\xfe\xff": true,
	} {
		if got := Hint(text); strings.Contains(got, "begins with") != want {
			t.Errorf("Hint(%q) = %q", text, got)
		}
	}
}
