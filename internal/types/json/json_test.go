package json

import (
	"strings"
	"testing"
)

func parse(t *testing.T, text string) Value {
	t.Helper()
	v, err := Parse(nil, []byte(text), MaxDepth)
	if err != nil {
		t.Fatalf("%s: %v", text, err)
	}
	if v.Size() != len(v) {
		t.Fatalf("%s: uses %d bytes but reports %d", text, len(v), v.Size())
	}
	return v
}

func text(v Value) string { return string(v.AppendText(nil, &Layout{})) }

// Parsing and formatting a text preserves it, except for white space and unnecessary escapes.
func TestText(t *testing.T) {
	long := strings.Repeat("0123456789", 100)
	for _, c := range []struct{ in, out string }{
		{"null", ""}, {"[true,false]", ""}, {" { } ", "{}"}, {"[]", ""},
		{"[0,63,64,-1,-128,-129,32767,32768,2147483648,-9223372036854775808,18446744073709551615]", ""},
		{"-0", "-0.0"}, {"18446744073709551616", "1.8446744073709552e19"}, {"1e3", "1000.0"}, {"1.0", ""},
		{"0.00001", "0.00001"},
		{"1e-7", "1e-7"}, {"1.25E-7", "1.25e-7"}, {"123456789012345680.0", "1.2345678901234568e17"}, {"3.14", ""},
		{`{"a":1,"b":{"c":[1,2.5,"x"]},"":"é日本😀"}`, ""},
		{`"\u00e9\ud83d\ude00\/\u0001\n"`, `"é😀/\u0001\n"`}, {"\"\x7f\"", ""},
		{`{"a":1,"b":2,"a":3}`, `{"a":3,"b":2}`},
		{`"` + long + `"`, ""},
	} {
		if c.out == "" {
			c.out = c.in
		}
		if got := text(parse(t, c.in)); got != c.out {
			t.Errorf("%s: %s, want %s", c.in, got, c.out)
		}
	}
}

// TestWideContainers covers all header widths, and objects with many members.
func TestWideContainers(t *testing.T) {
	for _, n := range []int{1, 50, 100, 20_000, 70_000} {
		list := "[" + strings.Repeat(`{"a":"bcdefghijk"},`, n-1) + "7]"
		v := parse(t, list)
		if got := text(v); got != list {
			t.Errorf("%d elements: text differs", n)
		}
		if v.Len() != n {
			t.Errorf("%d elements: Len is %d", n, v.Len())
		}
	}
	var b strings.Builder
	for i := range 1000 {
		b.WriteString(`,"` + strings.Repeat("k", i%50) + string(rune('a'+i%26)) + `":1`)
	}
	if v := parse(t, "{"+b.String()[1:]+"}"); v.Len() != 650 {
		t.Errorf("%d different keys", v.Len())
	}
}

// Error messages and positions match RedisJSON.
func TestSyntaxErrors(t *testing.T) {
	for in, want := range map[string]string{
		"[1,2":                   "EOF while parsing a list at line 1 column 4",
		`{"a":}`:                 "expected value at line 1 column 6",
		"\"nl\nhere\"":           `control character (\u0000-\u001F) found while parsing a string at line 2 column 0`,
		`"unfinished`:            "EOF while parsing a string at line 1 column 11",
		"]":                      "expected value at line 1 column 1",
		"foo":                    "expected ident at line 1 column 2",
		"":                       "EOF while parsing a value at line 1 column 0",
		"1 2":                    "trailing characters at line 1 column 3",
		"\x00":                   "expected value at line 1 column 1",
		strings.Repeat("[", 200): "recursion limit exceeded at line 1 column 128",
	} {
		if _, err := Parse(nil, []byte(in), MaxDepth); err == nil || err.Error() != want {
			t.Errorf("%q: %v, want %s", in, err, want)
		}
	}
}

// Documents of the maximum stored depth can be parsed, formatted and compared.
func TestDeep(t *testing.T) {
	deep := strings.Repeat("[", MaxStoredDepth) + strings.Repeat("]", MaxStoredDepth)
	v, err := Parse(nil, []byte(deep), MaxStoredDepth)
	if err != nil {
		t.Fatal(err)
	}
	if text(v) != deep || !v.Equal(v) {
		t.Error("document differs")
	}
}

func TestLayout(t *testing.T) {
	v := parse(t, `{"a":[1,{"b":[]}],"c":{}}`)
	want := "{\n--\"a\":_[\n----1,\n----{\n------\"b\":_[]\n----}\n--],\n--\"c\":_{}\n}"
	if got := string(v.AppendText(nil, &Layout{Indent: "--", Newline: "\n", Space: "_"})); got != want {
		t.Errorf("%q", got)
	}
}

func FuzzParse(f *testing.F) {
	for _, s := range []string{`{"a":[1,-2.5e3,"\u00e9"],"a":null}`, "[[[", `"\ud83d\ude00"`, "0.1", "-"} {
		f.Add([]byte(s))
	}
	f.Fuzz(func(t *testing.T, in []byte) {
		v, err := Parse(nil, in, MaxDepth)
		if err != nil {
			return
		}
		once := v.AppendText(nil, &Layout{})
		again, err := Parse(nil, once, MaxDepth)
		if err != nil {
			t.Fatalf("%q became %q: %v", in, once, err)
		}
		if !v.Equal(again) || !again.Equal(v) {
			t.Fatalf("%q became %q", in, once)
		}
	})
}
