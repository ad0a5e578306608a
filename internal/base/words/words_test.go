package words

import (
	"fmt"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// FuzzSplit checks that quoting and splitting are inverse, and that splitting takes any bytes.
func FuzzSplit(f *testing.F) {
	for _, s := range []string{"", "a b", `"a\x41\n" 'b\'c'`, `a"b"`, `"x"y`, "'", `"\`, "\v\fa\v", "a\x00b", `"\xg1"`, `''`} {
		f.Add(s)
	}
	f.Fuzz(func(t *testing.T, s string) {
		list, ok := Strings(s)
		if !ok {
			if list != nil {
				t.Errorf("words.Strings(%q) failed with %q", s, list)
			}
			list = []string{s}
		}
		var line []byte
		for _, w := range list {
			line = append(AppendQuoted(line, w), ' ')
		}
		again, ok := Strings(string(line))
		if !ok || !cmp.Equal(list, again) {
			t.Errorf("words.Strings(%q) = %q, %v, want %q", line, again, ok, list)
		}
	})
}

func TestSplit(t *testing.T) {
	for _, test := range []struct {
		line string
		want []string // nil: unbalanced
	}{
		{``, []string{}},
		{` a  b `, []string{"a", "b"}},
		{"\v\fa\vb\fc", []string{"a\vb\fc"}},
		{`""`, []string{""}},
		{`'' "" x`, []string{"", "", "x"}},
		{`foo"bar" 'a''`, nil},
		{`foo"bar"`, []string{"foobar"}},
		{`foo'bar' "x"`, []string{"foobar", "x"}},
		{`"a"b`, nil},
		{"\"a\"\vb", []string{"a", "b"}},
		{`"a`, nil},
		{`'a`, nil},
		{`"a\`, nil},
		{`"a\"`, nil},
		{`'a\'`, nil},
		{`"\n\r\t\b\a\q\"\\"`, []string{"\n\r\t\b\aq\"\\"}},
		{`"\x41\xfF\x00\x4\xg1"`, []string{"A\xff\x00x4xg1"}},
		{`'\n\'\\ '`, []string{`\n'\\ `}},
		{`'\\'`, nil},
		{`a\nb a\x41`, []string{`a\nb`, `a\x41`}},
		{"a\x00b", []string{"a"}},
		{"\"a\x00\"", nil},
	} {
		got, ok := Strings(test.line)
		if ok != (test.want != nil) || (ok && fmt.Sprintf("%q", got) != fmt.Sprintf("%q", test.want)) {
			t.Errorf("%q: %q %v, want %q", test.line, got, ok, test.want)
		}
	}
}
