package json

import (
	"strings"
	"testing"
)

func TestSelect(t *testing.T) {
	doc := parse(t, `{"a":[0,1,2,3],"b":{"c":"x","d":[{"e":1,"f":"foo"},{"e":2.5},{"e":"1"}]},`+
		`"with space":null,"q\"":true}`)
	for path, want := range map[string]string{
		"$.a[1]":                               "[1]",
		"$.a[-1]":                              "[3]",
		"$.a[-9]":                              "[0]",
		"$.a[9]":                               "[]",
		"$.a[1,1,-1]":                          "[1,1,3]",
		"$.a[1:3]":                             "[1,2]",
		"$.a[::2]":                             "[0,2]",
		"$.a[-2:]":                             "[2,3]",
		"$.a[:-2]":                             "[0,1]",
		"$..e":                                 `[1,2.5,"1"]`,
		"$.b.d[*].f":                           `["foo"]`,
		"$.b['c','d'][0]":                      `[{"e":1,"f":"foo"}]`,
		`$["with space"]`:                      "[null]",
		`$["q\""]`:                             "[true]",
		"$.b.d[?(@.e>1)].e":                    "[2.5]",
		"$.b.d[?(@.e>=1 && @.f=~'^fo')].f":     `["foo"]`,
		"$.b.d[?(@.e=='1' || @.e==$.a[1])].e":  `[1,"1"]`,
		"$.b.d[?(@.f)].e":                      "[1]",
		"$.b.d[?(@.e!=1 && (@.f || @.e<3))].e": "[2.5]",
		"$.*[?(@.c)]":                          "[]",
		"$[?(@.c=='x')].c":                     `["x"]`,
		"$.nosuch..a":                          "[]",
		"a[1]":                                 "[1]",
	} {
		p, err := ParsePath(path)
		if err != nil {
			if want != "error" {
				t.Errorf("%s: %v", path, err)
			}
			continue
		}
		if got := string((&Layout{}).AppendList(nil, p.Select(doc).Matches(), 0)); got != want {
			t.Errorf("%s: %s, want %s", path, got, want)
		}
	}
}

// Invalid paths produce the same errors as in RedisJSON.
func TestPathErrors(t *testing.T) {
	for _, line := range strings.Split(strings.TrimSpace(`
$[1:2:3:4]       1 EOI, root
$[?(a==1)]       4 single_filter
..a..            6 <string>, '*'
$[(@.length-1)]  2 '<string>[,<string>,...]', '<number>', ['start:end:steps'], '*'
$.a.length(      10 EOI, '..'
$[1.5]           2 ['start:end:steps']
$[?(@.a==01)]    10 and, or
$[?(@.a=)]       7 ge, gt, le, lt, eq, ne, re, and, or, '..'
$[?(@.a<>1)]     8 decimal, from_current, from_root, boolean_true, boolean_false, null
$.s[-20:-1:-1]   11 pos_number
$."a"            2 <string>, '*'`), "\n") {
		path, rest, _ := strings.Cut(line, " ")
		at, matches, _ := strings.Cut(strings.TrimSpace(rest), " ")
		want := "Error occurred at position " + at + ", Error at position " + at +
			": expected one of the following: " + matches
		if _, err := ParsePath(path); err == nil || err.Error() != want {
			t.Errorf("%s: %v, want %s", path, err, want)
		}
	}
}

// Parsing nested filters takes time linear in the length of the path.
func TestNestedFilters(t *testing.T) {
	const depth = 100
	if _, err := ParsePath("$" + strings.Repeat("[?(@", depth) + strings.Repeat(")]", depth)); err != nil {
		t.Error(err)
	}
	if _, err := ParsePath("$[?" + strings.Repeat("(", 10_000_000)); err == nil {
		t.Error("a path with ten million parentheses was accepted")
	}
}

func FuzzParsePath(f *testing.F) {
	for _, s := range []string{
		"$.a[?(@.b=='c')]..d[1:2]", "$", "a.b", `$["a\"",'b'][*]`, "$[?(@.a=~'x' && (@>1 || @))]",
		`$.a[?!(@.d[0] * 2 in [4,{"a":[]}])].b.length()`, "(-$.a[1] + 3) / $..d.sum()", `$.a.append("x") anyof ["b"]`,
	} {
		f.Add(s)
	}
	doc, err := Parse(nil, []byte(`{"a":[{"b":"c","d":[1,2]},3,"x"],"":null}`), MaxDepth)
	if err != nil {
		f.Fatal(err)
	}
	f.Fuzz(func(t *testing.T, path string) {
		if p, err := ParsePath(path); err == nil {
			p.Select(doc)
			_, _, _ = p.Parent()
		}
	})
}
