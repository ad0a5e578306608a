package expression

import (
	"strings"
	"testing"
)

// valueOf returns a property of the test document.
func valueOf(name string) Value {
	switch name {
	case "price":
		return NumberValue(37.5)
	case "title":
		return TextValue("Green morning")
	case "loc":
		return TextValue("2.1734,41.3851")
	case "n":
		return NumberValue(1453012611)
	case "list":
		return Value{Kind: List, List: []Value{TextValue("a"), TextValue("b")}}
	}
	return Value{}
}

// evalString evaluates an expression on the test document. It returns the result as text, or the error prefixed with a
// minus.
func evalString(source string) string {
	e, err := Parse(source)
	if err != nil {
		return "-" + err.Error()
	}
	var values []Value
	for _, name := range e.Properties() {
		values = append(values, valueOf(name))
	}
	v, err := e.Evaluate(values)
	if err != nil {
		return "-" + err.Error()
	}
	if v.Kind == List {
		var parts []string
		for _, elem := range v.List {
			parts = append(parts, elem.displayText())
		}
		return "[" + strings.Join(parts, " ") + "]"
	}
	return v.displayText()
}

// The expected results come from RediSearch 8.0.
func TestExpressions(t *testing.T) {
	for _, c := range []struct{ source, want string }{
		{"1.50", "1.5"},
		{"1e3", "1000"},
		{"1/3", "0.333333333333"},
		{"1/0", "inf"},
		{"123456789*1000", "123456789000"},
		{"2^3^2", "512"},
		{"2 ^ 0.5", "1.41421356237"},
		{"-5 % 3", "-2"},
		{"5.5 % 2", "1.5"},
		{"@price%7", "2.5"},
		{"@price%0", "-nan"},
		{"@price + @price*2", "112.5"},
		{"@price*(1 + strlen('ab'))", "112.5"},
		{"1 == 1 && 2 == 2", "1"},
		{"1 || 0 && 0", "1"},
		{"!0 && 1", "1"},
		{"!@price", "0"},
		{"!(@title!='x')", "0"},
		{"'1'==1", "1"},
		{"'a'<'b'", "1"},
		{"@price>50", "0"},
		{"NULL", "(null)"},
		{`'it\'s'`, "it's"},

		{"1+2*3", "-SEARCH_EXPR Syntax error at offset 1 near '+2'"},
		{"@price-0.5", "-SEARCH_EXPR Syntax error at offset 6 near '-0.5'"},
		{"-@price", "-SEARCH_EXPR Syntax error at offset 0 near ''"},
		{"1 +* 2", "-SEARCH_EXPR Syntax error at offset 3 near '1'"},
		{"(@price", "-SEARCH_EXPR Syntax error at offset 1 near 'price'"},
		{"@price)", "-SEARCH_EXPR Syntax error at offset 6 near 'price'"},
		{"@price,1", "-SEARCH_EXPR Syntax error at offset 6 near 'price'"},
		{"@price @price", "-SEARCH_EXPR Syntax error at offset 7 near 'price'"},
		{"1 < 2 < 3", "-SEARCH_EXPR Syntax error at offset 6 near '2'"},
		{"", "-SEARCH_EXPR Syntax error at offset 0 near ''"},
		{"price", "-SEARCH_EXPR Unknown symbol 'price'"},
		{"'abc", "-SEARCH_EXPR Unknown symbol 'abc'"},
		{"max(1,2)", "-SEARCH_EXPR Unknown function name 'max'"},
		{"sqrt()", "-SEARCH_EXPR Function 'sqrt' expects 1 arguments, but got 0"},
		{"format()", "-SEARCH_EXPR Function 'format' expects between 1 and 65535 arguments, but got 0"},
		{"@price*@title", "-SEARCH_NUMERIC_VALUE_INVALID Invalid numeric value"},
		{"@list > 1", "-Error converting string"},
		{"@tag=='red'", "-SEARCH_VALUE_NOT_FOUND Could not find the value for a parameter name, consider using " +
			"EXISTS if applicable for tag"},
		{"exists(@tag) && @tag=='red'", "0"},
		{"exists(@title)", "1"},
		{"!EXISTS(@tag)", "1"},
		{"case(exists(@tag), @tag, 'none')", "none"},
		{"case(1, 'yes', @tag)", "yes"},
		{"case(@tag, 1, 2)", "-SEARCH_VALUE_NOT_FOUND Could not find the value for a parameter name, consider " +
			"using EXISTS if applicable for tag"},
		{"matched_terms()", "(null)"},

		{"upper(lower('AbC'))", "ABC"},
		{"upper('é')", "é"},
		{"upper(5)", "(null)"},
		{"strlen('é')", "2"},
		{"strlen(5)", "-SEARCH_PARSE_ARGS Invalid type (1) for argument 0 in function 'strlen'. " +
			"VALIDATE_ARG__STRING(v, 0) was false."},
		{"contains('banana','an')", "2"},
		{"contains('x','')", "2"},
		{"startswith('hello','he')", "1"},
		{"startswith('a','abc')", "0"},
		{"substr('hello',1,100)", "ello"},
		{"substr('hello',0,-2)", "hel"},
		{"substr('hello',10,1)", ""},
		{"substr(@title,-3,2)", "in"},
		{"split(' a , b ',',',' ')", "[a b]"},
		{"split('a b-c',' -')", "[a b c]"},
		{"split('')", "[]"},
		{"format('%s-%s',@title,@price)", "Green morning-37.5"},
		{"format('%%')", "%"},
		{"format('%d',1)", "-SEARCH_PARSE_ARGS Unknown format specifier passed"},
		{"format('%s')", "-SEARCH_PARSE_ARGS Not enough arguments for format"},
		{"to_number('12')", "12"},
		{"to_number('x')", "-SEARCH_PARSE_ARGS to_number: cannot convert string 'x'"},

		{"floor(-1.5)", "-2"},
		{"ceil(-1.5)", "-1"},
		{"abs(0-@price)", "37.5"},
		{"log(0)", "-inf"},
		{"log(@price)", "3.62434093298"},
		{"exp(2)", "7.38905609893"},
		{"sqrt(-1)", "-nan"},
		{"sqrt('x')", "nan"},

		{"geodistance('0,0','1,1')", "157293.75"},
		{"geodistance(0,0,1,1)", "157293.75"},
		{"geodistance(@loc,2.35,48.85)", "830408.24"},
		{"geodistance('x','y')", "-SEARCH_PARSE_ARGS Invalid geo string"},

		{"timefmt(1600000000)", "2020-09-13T12:26:40Z"},
		{"timefmt(@n,'%A %B %e')", "Sunday January 17"},
		{"timefmt(@n,'%I:%M %p')", "06:36 AM"},
		{"timefmt(951782400,'%U %w %a')", "09 2 Tue"},
		{"timefmt(@n,'%Q')", "%Q"},
		{"timefmt('x')", "(null)"},
		{"parsetime('2020-09-13','%Y-%m-%d')", "1599955200"},
		{"parsetime('29 feb 2021','%d %b %Y')", "1614556800"},
		{"parsetime('01 Mai 2021','%d %b %Y')", "(null)"},
		{"hour(1600000000)", "1599998400"},
		{"month(1600000000)", "1598918400"},
		{"monthofyear(1600000000)", "8"},
		{"dayofweek(1600000000)", "0"},
		{"dayofyear(1600000000)", "256"},
		{"year(-1)", "(null)"},
	} {
		if got := evalString(c.source); got != c.want {
			t.Errorf("%s\ngot  %s\nwant %s", c.source, got, c.want)
		}
	}
}

// Expressions of any length and depth must not crash the server.
func TestLongAndDeepExpressions(t *testing.T) {
	for _, elem := range []string{"(", "!", "1+", "1 + ", "2^", "upper(", "'", "@a,", "format('%s%s',", "1 < ", "é"} {
		if got := evalString(strings.Repeat(elem, 100_000)); got[0] != '-' {
			t.Errorf("%s...: no error", elem)
		}
	}
	parts := strings.Repeat("%s", 1100)
	if got := evalString("format('" + parts + "'" + strings.Repeat(",'"+parts+"'", 1100) + ")"); got[0] != '-' {
		t.Errorf("format returned %d bytes", len(got))
	}
}

func FuzzExpression(f *testing.F) {
	for _, seed := range []string{
		"@price*(1 + strlen('ab')) >= 2 && !exists(@tag)", "split(@title,' ')", "substr(@title,-3,2) + 1e5",
		"parsetime('05 Dec 2021 +0200','%d %b %Y %z')", "timefmt(@n,'%c %G-%V %x %X %s')", "geodistance(@loc,1,2)",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(_ *testing.T, source string) { evalString(source) })
}
