package json

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/base/budget"
)

// arrayOf returns a JSON array of n elements, each produced by applying format to its index.
func arrayOf(n int, format string) string {
	elements := make([]string, n)
	for i := range elements {
		elements[i] = strings.ReplaceAll(format, "#", fmt.Sprint(i))
	}
	return "[" + strings.Join(elements, ",") + "]"
}

func selectIn(t *testing.T, doc, path string) *Selection {
	t.Helper()
	p, err := ParsePath(path)
	if err != nil {
		t.Fatalf("%.60s: %v", path, err)
	}
	return p.Select(parse(t, doc))
}

// These filters stay within the step budget only if sets are hashed, patterns are compiled once, and constant terms are
// evaluated once.
func TestFiltersTakeLinearTime(t *testing.T) {
	const n = 20_000
	numbers, texts := arrayOf(n, "#"), arrayOf(n, `"a#"`)
	for _, test := range []struct {
		doc, path string
		want      int
	}{
		{arrayOf(500, "#"), "$[?($ subsetof $)]", 500},
		{numbers, "$[?(@ in $)]", n},
		{numbers, "$[?(@ in " + arrayOf(1000, "#.0") + ")]", 1000},
		{numbers, "$[?(@ > avg($))]", n / 2},
		{numbers, "$[?(@ == $[-1])]", 1},
		{texts, "$[?(@ nin " + arrayOf(1000, `"a#"`) + ")]", n - 1000},
		{texts, `$[?match(@, "a1[0-9]{0,2}|the pattern is long, and takes many steps to compile")]`, 111},
		{`{"p":"^a1.?$|the pattern is long, and takes many steps","a":` + texts + "}", "$.a[?(@ =~ $.p)]", 11},
		{`[{"k":1,"a":[1,2]},{"k":3,"a":[1,2]},{"k":2,"a":[2]}]`, "$[?(@.a[?(@ == $.k)])]", 2},
	} {
		s := selectIn(t, test.doc, test.path)
		if s.Err() != nil || len(s.Matches()) != test.want {
			t.Errorf("%.60s: %d matches, want %d; %v", test.path, len(s.Matches()), test.want, s.Err())
		}
	}
}

func TestCostlyPathsAreRefused(t *testing.T) {
	text := `"` + strings.Repeat("a", 1<<20) + `"`
	arrays := arrayOf(3000, "[#,#,#,#,#,#,#,#,#,#,#,#]")
	for _, test := range []struct {
		doc, path string
		want      error
	}{
		{`{"a":1}`, "$.a " + strings.Repeat("+1", 60_000), budget.ErrDepth},
		{`{"a":1}`, "$.a" + strings.Repeat(".abs()", 60_000), budget.ErrDepth},
		{arrayOf(3000, "#"), "$[?($ subsetof $)]", budget.ErrSteps},
		{arrays, "$[?(@ in $)]", budget.ErrSteps},
		{arrayOf(3000, "#"), "$[?($[:1500] > $[1500:])]", budget.ErrSteps},
		{arrayOf(9000, "#"), "$" + arrayOf(9000, "8999"), budget.ErrSteps},
		{"[" + text + "]", "$" + arrayOf(1000, "0") + ".append(1)", budget.ErrMemory},
		{"[" + text + "]", "concat(" + strings.Repeat("$[0],", 1000) + "'')", budget.ErrMemory},
		{"[" + text + "]", `$[?search(@, "(a|b){1000}c")]`, budget.ErrSteps},
		{`["a"]`, `$[?(@ =~ "` + strings.Repeat("a{1000}", 3000) + `")]`, budget.ErrMemory},
	} {
		if err := selectIn(t, test.doc, test.path).Err(); !errors.Is(err, test.want) {
			t.Errorf("%.60s: got %v, want %v", test.path, err, test.want)
		}
	}
}

// An edit that grows the header of every container must update only the offsets that are still needed.
func TestManyHeadersGrow(t *testing.T) {
	const n = 2000
	long := `"` + strings.Repeat("x", 100) + `"`
	m := &memory{parse(t, arrayOf(n, `{"a":[#,#,#],"b":[#]}`))}
	p, err := ParsePath("$[*]['b','a'][2,0,1]")
	if err != nil {
		t.Fatal(err)
	}
	grow := func(size int) []byte {
		m.b = append(m.b, make([]byte, size-len(m.b))...)
		return m.b
	}
	e := p.Edit(m.b, nil, grow, func(int, int) {})
	for _, i := range e.Backwards() {
		e.Replace(i, parse(t, long))
	}
	if left := len(e.pending.matches); left > 4 {
		t.Errorf("%d matches were still pending at the last edit, want at most 4", left)
	}
	e.Done()
	if m.text() != arrayOf(n, fmt.Sprintf(`{"a":[%s,%[1]s,%[1]s],"b":[%[1]s]}`, long)) {
		t.Error("the document is wrong")
	}
}
