package filter

import (
	"encoding/json"
	"fmt"
	"math/big"
	"math/rand/v2"
	"reflect"
	"slices"
	"strings"
	"testing"
	"unicode/utf16"

	"vermilion/internal/testutil/campaign"
)

// matchRows returns a bit for each of up to 64 rows that matches. A Scan, if there is one, must agree with the Matcher.
func matchRows(t *testing.T, expression string, rows ...string) (matches uint64) {
	t.Helper()
	p, err := Compile([]byte(expression))
	if err != nil {
		t.Errorf("%s: %v", expression, err)
		return 0
	}
	m := p.Matcher()
	for i, row := range rows {
		if m.Match([]byte(row)) {
			matches |= 1 << i
		}
	}
	var columns []*Column
	for _, f := range p.Fields() {
		columns = append(columns, NewColumn(f, len(rows)))
	}
	if s, ok := NewScan(m, columns, func(row int) []byte { return []byte(rows[row]) }); ok {
		for range 2 { // the second pass uses the cached cells
			if got := s.Block(0); got != matches {
				t.Errorf("%s: the columns match the rows %b, and the JSON %b", expression, got, matches)
			}
		}
	}
	return matches
}

// TestComparisons checks each form in the guide, and the cases in which Redis matches other elements.
func TestComparisons(t *testing.T) {
	for _, c := range []struct{ expression, match, other string }{
		{`.a == 12.5`, `12.5`, `"12.5"`}, {`.a == 1e-3`, `0.001`, `1`}, {`.a == "oak"`, `"oak"`, `["elm"]`},
		{`.a == 'oak'`, `"oak"`, `0`}, {`.a == 0`, `0`, `"oak"`}, {`(.a == null)`, `null`, `0`},
		{`.a == true`, `true`, `false`}, {`(.a == false)`, `false`, `null`}, {`.a == 1`, `true`, `"1"`},
		{`.a == [1, "two"]`, `[1,"two"]`, `[1,"six"]`}, {`.a != [1]`, `[[1]]`, `[1]`},
		{`.a in [1, 2]`, `2`, `"2"`}, {`.a in [true, null]`, `null`, `0`}, {`"a" in .a`, `[{},"a"]`, `[["a"],0]`},
		{`"part" in .a`, `"a party"`, `"par"`}, {`[1] in .a`, `[0,[1]]`, `[1,[[1]]]`},
		{`.a not in ["2020-01-01"]`, `"2021-01-01"`, `"2020-01-01"`}, {`"a" not in .a`, `["b"]`, `["a"]`},
		{`.a != 1`, `"1"`, `1`}, {`.a > 9`, `10`, `"10"`}, {`.a >= 1`, `1`, `0.5`}, {`.a < 1`, `0`, `null`},
		{`.a <= 1`, `1`, `[]`}, {`.a >= "2026-06-01"`, `"2026-06-01"`, `"2020-01-01"`},
		{`.a > "2026-06-01"`, `"2026-09-01"`, `"2026-06-01"`}, {`.a < "b"`, `""`, `-1`},
		{`.a > 1 and .a < 3`, `2`, `3`}, {`.a > 1 && .a < 3`, `2`, `1`}, {`.a == 1 or .a == 2`, `2`, `3`},
		{`.a == 1 || .a == 2`, `1`, `0`}, {`not .a`, `0`, `1`}, {`!.a`, `""`, `"x"`}, {`!!.a`, `1`, `0`},
		{`not (.a == 1)`, `2`, `1`}, {`.a + 1 == 1`, `0`, `"x"`}, {`.a - 1 == 1`, `2`, `"2"`}, {`.a * 2`, `1`, `"x"`},
		{`.a / 2 == 1.5`, `3`, `2`}, {`.a % 3 == 2`, `5`, `6`}, {`.a ** 2 == 9`, `3`, `2`}, {`(.a + 1) * 2 == 4`, `1`, `2`},

		{`.a == 4000000000000000001`, `4000000000000000001`, `4000000000000000002`},
		{`.a > 4000000000000000001`, `4000000000000000002`, `4000000000000000001`},
		{`.a in [18446744073709551615]`, `18446744073709551615`, `18446744073709551614`},
		{`.a == 4e18`, `4000000000000000000`, `4000000000000000001`},
		{`.a % 2 == 1`, `4000000000000000001`, `4000000000000000002`},
		{`.a - 1 == 2 ** 62`, `4611686018427387905`, `4611686018427387904`},
		{`.a * 3 + 1 == 27021597764222974`, `9007199254740991`, `9007199254740990`},
		{`.a / 2 == 2000000000000000001`, `4000000000000000002`, `4000000000000000004`},

		{`.a == "Malmö"`, `"Malm\u00f6"`, `"Malmu00f6"`}, {`.a == "Malm\u00f6"`, `"Malmö"`, `"Malm\\u00f6"`},
		{`.a == "a&b"`, `"a\u0026b"`, `"ab"`}, {`.a == 'Ann\'s'`, `"Ann's"`, `"Ann\\'s"`},
		{`.a == "😀"`, `"\ud83d\ude00"`, `"\ud83d"`}, {`.a == "\ud83d"`, `"\ud83d"`, `"\ud83e"`},
		{`.a == "\"\\\/\b\f\n\r\t"`, `"\u0022\u005c/\u0008\u000c\u000a\u000d\u0009"`, `"\"\\/bfnrt"`},
		{`.a == "C:\dir"`, `"C:\\dir"`, `"C:dir"`}, {".a == 'a\x00b'", `"a\u0000b"`, `"a"`},
	} {
		rows := []string{`{"a":` + c.match + `}`, `{"\u0061":` + c.match + `}`, `{"a":` + c.other + `}`}
		if got := matchRows(t, c.expression, rows...); got != 0b011 {
			t.Errorf("%s matches the rows %03b of %s, want the first two", c.expression, got, rows)
		}
	}
}

// A sample is a value as JSON, and as the oracle sees it: nil, a *big.Rat, a string or a []any.
type sample struct {
	json  string
	value any
}

func randomSample(rng *rand.Rand, mayBeList bool) sample {
	switch rng.IntN(8) {
	case 0:
		return []sample{{"null", nil}, {"true", big.NewRat(1, 1)}, {"false", big.NewRat(0, 1)}}[rng.IntN(3)]
	case 1, 2, 3:
		prefixes := []string{"", "", "-", "0.", "900719925474099", "-400000000000000000", "1844674407370955161"}
		prefix := prefixes[rng.IntN(len(prefixes))]
		text := prefix + fmt.Sprint(rng.IntN(4))
		n, _ := new(big.Rat).SetString(text)
		return sample{text, n}
	case 4:
		if mayBeList {
			var texts []string
			list := []any{}
			for range rng.IntN(3) {
				e := randomSample(rng, false)
				texts, list = append(texts, e.json), append(list, e.value)
			}
			return sample{"[" + strings.Join(texts, ", ") + "]", list}
		}
	}
	var text, written string
	for range rng.IntN(3) {
		runes := []rune("01aö&\"\\\n😀")
		r := runes[rng.IntN(len(runes))]
		text += string(r)
		if rng.IntN(2) == 0 {
			quoted, _ := json.Marshal(string(r))
			written += string(quoted[1 : len(quoted)-1])
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			written += fmt.Sprintf(`\u%04X`, unit)
		}
	}
	return sample{`"` + written + `"`, text}
}

// holds is the oracle for a comparison.
func holds(a any, operator string, b any) bool {
	order := 2 // none
	if reflect.TypeOf(a) == reflect.TypeOf(b) {
		switch a := a.(type) {
		case *big.Rat:
			order = a.Cmp(b.(*big.Rat))
		case string:
			order = strings.Compare(a, b.(string))
		}
	}
	equal := func(a, b any) bool { return holds(a, "==", b) }
	listA, aIsList := a.([]any)
	listB, bIsList := b.([]any)
	textA, aIsText := a.(string)
	textB, bIsText := b.(string)
	switch operator {
	case "==":
		return order == 0 || (a == nil && b == nil) || (aIsList && bIsList && slices.EqualFunc(listA, listB, equal))
	case "!=":
		return !equal(a, b)
	case "in":
		return (aIsText && bIsText && strings.Contains(textB, textA)) ||
			slices.ContainsFunc(listB, func(e any) bool { return equal(a, e) })
	case "not in":
		return !holds(a, "in", b)
	}
	return slices.Contains(map[string][]int{"<": {-1}, "<=": {-1, 0}, ">": {1}, ">=": {0, 1}}[operator], order)
}

// randomCondition returns an expression over the fields a and b, and its meaning.
func randomCondition(rng *rand.Rand, depth int) (string, func(row map[string]any) bool) {
	if depth > 0 && rng.IntN(2) == 0 {
		left, l := randomCondition(rng, depth-1)
		right, r := randomCondition(rng, depth-1)
		if rng.IntN(2) == 0 {
			return "(" + left + " or " + right + ")", func(row map[string]any) bool { return l(row) || r(row) }
		}
		return left + " and not (" + right + ")", func(row map[string]any) bool { return l(row) && !r(row) }
	}
	operand := func(isField bool) (string, func(row map[string]any) any) {
		if name := []string{"a", "b"}[rng.IntN(2)]; isField {
			return "." + name, func(row map[string]any) any { return row[name] }
		}
		s := randomSample(rng, true)
		return s.json, func(map[string]any) any { return s.value }
	}
	fieldFirst := rng.IntN(4) != 0
	left, l := operand(fieldFirst)
	right, r := operand(!fieldFirst || rng.IntN(6) == 0)
	operator := []string{"==", "!=", "<", "<=", ">", ">=", "in", "not in"}[rng.IntN(8)]
	return left + " " + operator + " " + right, func(row map[string]any) bool { return holds(l(row), operator, r(row)) }
}

// TestRandomFilters compares generated filters over generated JSON with an oracle that parses neither.
func TestRandomFilters(t *testing.T) {
	for seed := range campaign.Seeds(t, 500) {
		rng := rand.New(rand.NewPCG(seed, 0))
		var texts []string
		var rows []map[string]any
		for range 64 {
			a, b := randomSample(rng, true), randomSample(rng, true)
			texts = append(texts, fmt.Sprintf(`{"x": {"a": %s}, "b": %s, "a": %s}`, b.json, b.json, a.json))
			rows = append(rows, map[string]any{"a": a.value, "b": b.value})
		}
		for range 20 {
			expression, means := randomCondition(rng, 2)
			got := matchRows(t, expression, texts...)
			for i, row := range rows {
				if want := means(row); (got>>i&1 != 0) != want {
					t.Fatalf("%s of %s: got %t, want %t", expression, texts[i], !want, want)
				}
			}
		}
	}
}
