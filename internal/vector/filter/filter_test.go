package filter

import (
	"errors"
	"testing"
)

// TestMatch checks results recorded from Redis. TestComparisons has those that differ.
func TestMatch(t *testing.T) {
	for _, c := range []struct {
		attributes, expression string
		want                   bool
	}{
		{`{"year":1}`, `.Year==1`, false},
		{`{"year":1`, `.year==1`, true},
		{`{"year":1,"x":{"y":2}}`, `.x`, false},
		{`{"x":{"a":"}"},"a":1}`, `.a`, true},
		{`{"a":1,"a":2}`, `.a==1`, true},
		{`{"a":null}`, `!.a`, true},
		{`{"a":null}`, `.a == null`, true},
		{`{"a":0}`, `.a == null`, false},
		{`{"a":true}`, `.a==1`, true},
		{`{"a":[1,"x"]}`, `"x" in .a`, true},
		{`{"a":[1,[2,[]]]}`, `1 in .a`, true},
		{`{"a":[1,]}`, `1 in .a`, false},
		{`{"a":[]}`, `1 in .a or 1`, true},
		{`{"a":"abc"}`, `"b" in .a`, true},
		{`{"a":2}`, `.a in [1, 2, 'x']`, true},
		{`{"a":1}`, `! .a or .a`, true},
		{`{"a":1}`, `.a-1 == 0`, false},
		{`{"a":1}`, `.a -1 == 0`, true},
		{`{"a":1}`, `2**3**2==512`, true},
		{`{"a":1}`, `(1+2)*3-1 == 8 && -1 < .a`, true},
		{`{"a":5}`, `.a % 3 == 2`, true},
		{`{"a":1}`, `.b == 1 or .a == 1`, false},
		{`{"a":""}`, `.a`, false},
		{`{"a":"\"q\n"}`, ".a=='\"q\n'", true},
		{`[1]`, `.a`, false},
		{`{"a":1}`, "\x00zzz", false},
		{`{'a':1}`, `.a`, false},
		{`{"b":tru,"a":1}`, `.a`, false},
		{`{"a":+1}`, `.a`, true},
	} {
		p, err := Compile([]byte(c.expression))
		got := err == nil && p.Matcher().Match([]byte(c.attributes))
		if got != c.want {
			t.Errorf("%s of %s: %v (%v)", c.expression, c.attributes, got, err)
		}
	}
}

func TestSyntaxErrors(t *testing.T) {
	for _, c := range [][2]string{
		{`.a=1`, `1`}, {`foo`, `foo`}, {`.a ==== 1`, `.a ==== 1`}, {`(.a==1`, `(.a==1`}, {`.a==1)`, `.a==1)`}, {``, ``},
		{`.a==1 2`, `.a==1 2`}, {`.a !`, `.a !`}, {`.a == 1 and #`, `#`}, {`.a == "x`, `.a == "x`},
		{`.a in [1,x]`, `x]`}, {`== .a 1`, `== .a 1`}, {`.a not .b`, `.a not .b`}, {`()`, `()`},
		{".a == 1\x00 and .b", "\x00 and .b"}, {`.a == truer`, `.a == truer`},
	} {
		_, err := Compile([]byte(c[0]))
		var syntax *SyntaxError
		if !errors.As(err, &syntax) || syntax.Near != c[1] {
			t.Errorf("%s: %v, want %q", c[0], err, c[1])
		}
	}
}

func FuzzMatch(f *testing.F) {
	f.Add([]byte(`.a in [1, "x"] or not (.b ** -2 > 'c')`), []byte(`{"a":[1,[2],"\n"],"b":"x"}`))
	f.Add([]byte(`.a >= "2" and (.b == null or .c != 'x') || .b in [-1.5, ""]`), []byte(`{"a":"3","b":null,"c":1e9}`))
	f.Fuzz(func(t *testing.T, expression, attributes []byte) {
		p, err := Compile(expression)
		if err != nil {
			return
		}
		m := p.Matcher()
		first := m.Match(attributes)
		if m.Match(attributes) != first {
			t.Errorf("%q on %q gives inconsistent results", expression, attributes)
		}
		var columns []*Column
		for _, name := range p.Fields() {
			columns = append(columns, NewColumn(name, 1))
		}
		if s, ok := NewScan(m, columns, func(int) []byte { return attributes }); ok {
			want := uint64(0)
			if first && len(attributes) != 0 {
				want = 1
			}
			for range 2 {
				if got := s.Block(0); got != want {
					t.Errorf("%q of %q: columns say %b, the JSON %b", expression, attributes, got, want)
				}
			}
		}
	})
}

func BenchmarkMatch(b *testing.B) {
	p, err := Compile([]byte(`.year >= 1980 and .genre in ["drama", "action"]`))
	if err != nil {
		b.Fatal(err)
	}
	m := p.Matcher()
	attributes := []byte(`{"title":"The Terminator","director":"James Cameron","year":1984,"genre":"action"}`)
	b.ReportAllocs()
	for b.Loop() {
		m.Match(attributes)
	}
}

// TestScan checks that a Scan agrees with a Matcher.
func TestScan(t *testing.T) {
	rows := [][]byte{nil}
	for _, a := range []string{`1`, `-1`, `0`, `2.5`, `"x"`, `""`, `"2"`, `"0"`, `null`, `true`, `[1,"x"]`, `{}`} {
		for _, b := range []string{`"b":1`, `"b":"x"`, `"b":null`, `"c":1`} {
			rows = append(rows, []byte(`{"a":`+a+`,`+b+`}`))
		}
	}
	attributes := func(row int) []byte { return rows[row] }
	for _, text := range []string{
		`.a`, `not .a`, `.a > 1`, `.a >= 1`, `1 > .a`, `1 <= .a`, `.a < "2"`, `.a == "x"`, `.a != "x"`, `.a == 2`,
		`.a == null`, `null != .a`, `.a > null`, `.a in [1, "x"]`, `.a in [0]`, `.a in []`, `.a == 1 or .b == 1`,
		`.a and (.b == 1 or not .b)`, `1 and .a`, `0 or .b == "x"`, `.a == ""`, `(.a > 0) and .b`, `.a == "2" or .a`,
		`not (.a < 1 and .b) or .b != 1`,
	} {
		p, err := Compile([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		var columns []*Column
		for _, f := range p.Fields() {
			columns = append(columns, NewColumn(f, len(rows)))
		}
		m := p.Matcher()
		s, ok := NewScan(m, columns, attributes)
		if !ok {
			t.Errorf("%s: got no Scan, want one", text)
			continue
		}
		for range 2 { // the second pass uses the cached cells
			got := s.Block(0)
			for i, a := range rows {
				if want := len(a) != 0 && m.Match(a); got>>i&1 != 0 != want {
					t.Errorf("%s of %s: %v", text, a, !want)
				}
			}
			if got>>len(rows) != 0 {
				t.Errorf("%s matches nonexistent rows", text)
			}
		}
	}
}

// TestCannotScan checks that programs which do more than compare fields with constants are not scanned.
func TestCannotScan(t *testing.T) {
	for _, text := range []string{`.a * 2 == 4`, `"x" in .a`, `.a == .b`, `1 == 1`, `.a > 1 and .b + 1 > 2`} {
		p, err := Compile([]byte(text))
		if err != nil {
			t.Fatal(err)
		}
		if p.CanScan() {
			t.Errorf("%s: got a Scan, want none", text)
		}
	}
}

func BenchmarkScan(b *testing.B) {
	p, err := Compile([]byte(`.year >= 1980 and .genre == "drama"`))
	if err != nil {
		b.Fatal(err)
	}
	attributes := []byte(`{"title":"The Terminator","year":1984,"genre":"action"}`)
	columns := []*Column{NewColumn([]byte("year"), 64), NewColumn([]byte("genre"), 64)}
	s, _ := NewScan(p.Matcher(), columns, func(int) []byte { return attributes })
	for b.Loop() {
		s.Block(0)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/64, "ns/row")
}
