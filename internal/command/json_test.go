package command

import (
	"encoding/hex"
	"fmt"
	"strings"
	"testing"

	"vermilion/internal/base/budget"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/types/json"
)

// TestJSONAnswers compares the replies with those of RedisJSON 8.8.
func TestJSONAnswers(t *testing.T) {
	r := newRunner(t)
	for _, test := range jsonAnswers {
		r.want(test.line, test.want)
	}
}

func TestJSONArithmetic(t *testing.T) {
	const (
		maxInt, minInt, maxUint = "9223372036854775807", "-9223372036854775808", "18446744073709551615"
		overflow, notNumber     = "ERR numeric overflow", "ERR result is not a number"
	)
	for _, test := range []struct {
		doc, command, want string
		replayed           string // the document after replaying a command that fails for a client
	}{
		{maxInt, "NUMINCRBY k $ 1", overflow, minInt},
		{minInt, "NUMINCRBY k $ -1", overflow, maxInt},
		{"9223372036854775806", "NUMINCRBY k $ 1", maxInt, ""},
		{minInt, "NUMMULTBY k $ -1", overflow, minInt},
		{"4294967296", "NUMMULTBY k $ 4294967296", overflow, "0"},
		{"2", "NUMPOWBY k $ 63", overflow, minInt},
		{"-2", "NUMPOWBY k $ 63", minInt, ""},
		{"2", "NUMPOWBY k $ 5000", overflow, "0"},
		{"2", "NUMPOWBY k $ -1", overflow, "0"},
		{"-1", "NUMPOWBY k $ 4294967295", "-1", ""},
		{maxUint, "NUMINCRBY k $ 1", "1.8446744073709552e19", ""},
		{"1e308", "NUMMULTBY k $ 2", notNumber, "1e308"},
		{`{"a":1,"b":` + maxInt + "}", "NUMINCRBY k $.* 1", overflow, `{"a":2,"b":` + minInt + "}"},
		{"[" + maxInt + "]", "NUMINCRBY k $[0] 1", "[9223372036854775808]", ""},
		{"[" + maxUint + "]", "NUMINCRBY k $[0] -1", "[18446744073709551614]", ""},
		{"[" + maxUint + "]", "NUMINCRBY k $[0] 1", overflow, "[1.8446744073709552e19]"},
		{"[1e308]", "NUMMULTBY k $[0] 2", overflow, "[1e308]"},
		{"[3]", "NUMMULTBY k $[0,0] 2", "[12]", ""},
		{"[1e300]", "NUMMULTBY k $[0,0] 1e5", overflow, "[1e300]"},
		{"1", "NUMINCRBY k $ 1 extra", "ERR wrong number of arguments for 'json.numincrby' command", "2"},
	} {
		t.Run(test.doc+" "+test.command, func(t *testing.T) {
			r := newRunner(t)
			wantDocument := func(text string) { r.want("JSON.GET k", fmt.Sprintf("$%d|%s|", len(text), text)) }
			r.want("JSON.SET k $ "+test.doc, "+OK|")
			if test.replayed == "" {
				r.do(strings.Fields("JSON." + test.command)...)
				wantDocument(test.want)
				return
			}
			r.want("JSON."+test.command, "-"+test.want+"|")
			wantDocument(test.doc)
			r.c.MustObey = true
			r.do(strings.Fields("JSON." + test.command)...)
			wantDocument(test.replayed)
		})
	}
}

// TestJSONExpressions checks the computed path expressions of Redis 8.10, and the commands that reject them.
func TestJSONExpressions(t *testing.T) {
	r := newRunner(t)
	for _, test := range []struct{ line, want string }{
		{`JSON.SET doc $ {"a":49.0,"b":[2.5,"x"]}`, `+OK|`},
		{`JSON.GET doc $.a*2`, `$6|[98.0]|`},
		{`JSON.GET doc $.b.length() $.b[?!(@==2.5)]`, `$44|{"$.b.length()":[2],"$.b[?!(@==2.5)]":["x"]}|`},
		{`JSON.RESP doc length($.b)`, `*1|:2|`},
		{`JSON.MGET doc nokey $.b.length()`, `*2|$3|[2]|$-1|`},
		{`JSON.DEL doc $.b.length()`,
			`-ERR computed/projection expressions are only supported by JSON.GET/JSON.MGET/JSON.RESP|`},
		{`JSON.SET doc $.b.length() 1`,
			`-ERR computed/projection expressions are only supported by JSON.GET/JSON.MGET/JSON.RESP|`},
		{`JSON.TYPE doc a*2`,
			`-ERR computed/projection expressions are only supported by JSON.GET/JSON.MGET/JSON.RESP|`},
	} {
		r.want(test.line, test.want)
	}
}

// TestJSONExponentialMatches checks that a path with billions of duplicate matches in a deep document is rejected.
func TestJSONExponentialMatches(t *testing.T) {
	r := newRunner(t)
	r.want("JSON.SET doc $ "+strings.Repeat("[", 100)+strings.Repeat("]", 100), `+OK|`)
	refused := "-" + budget.ErrSteps.Error() + "|"
	path := "$" + strings.Repeat("..*", 9)
	for _, line := range []string{
		"JSON.GET doc " + path, "JSON.DEL doc " + path, "JSON.GET doc $..[?(@" + path[1:] + ".nosuch)]",
	} {
		r.want(line, refused)
	}
	r.want("JSON.ARRLEN doc $", `*1|:1|`)
}

// TestJSONLegacyEncoding loads a document saved by RedisJSON 1, taken from RedisJSON's test files.
func TestJSONLegacyEncoding(t *testing.T) {
	value, err := hex.DecodeString("" +
		"078145e25238df912c0002200204024080050161022002020240800501620240400202022002010240800501630220020202" +
		"4080050164024040020202080201020205c0020240800501650201021005c001024080050161020205016102408005016202" +
		"080201024080050163021005c001024080050164020100")
	if err != nil {
		t.Fatal(err)
	}
	r := newRunner(t)
	if got := r.do("RESTORE", "doc", "0", string(rdb.AppendFooter(value, 0, 9))); got != "+OK\r\n" {
		t.Fatal(got)
	}
	r.want("JSON.GET doc", `$79|{"a":{"b":[{"c":{"d":[1,"2"],"e":null}},true],"a":"a"},"b":1,"c":true,"d":null}|`)
}

// JSON.MSET used to skip an assignment that went too deep and reply OK, while replicas applied it.
func TestJSONMSetTooDeep(t *testing.T) {
	const levels = 100
	nested := strings.Repeat(`{"a":`, levels) + "1" + strings.Repeat("}", levels)
	path := func(n int) string { return "$" + strings.Repeat(".a", n*levels) }
	r := newRunner(t)
	const deepest = json.MaxStoredDepth/levels - 1 // the last assignment that fits
	for n := range deepest - 1 {
		r.want("JSON.SET doc "+path(n)+" "+nested, "+OK|")
	}
	refused := "-" + budget.ErrDepth.Error() + "|"
	r.want("JSON.MSET other $ 1 doc "+path(deepest-1)+" "+nested+" doc "+path(deepest)+" 2", refused)
	r.want("JSON.SET doc "+path(deepest-1)+" "+nested, "+OK|")
	r.want("JSON.MSET other $ 1 doc "+path(deepest)+" 2", refused)
	r.want("EXISTS other", ":0|")
}

func TestJSONPowerIsPropagatedAsItsResult(t *testing.T) {
	r := newRunner(t)
	r.want(`JSON.SET j $ {"a":4,"b":[9,"x"]}`, "+OK|")
	r.want("JSON.SET n $ 2", "+OK|")
	r.logged()
	for _, step := range []struct{ key, path, exponent, log string }{
		{"j", "$.a", "0.5", "JSON.SET j $.a 2.0"},
		{"j", "b[-2]", "2", "JSON.SET j b[-2] 81"},
		{"j", "$..*", "2", `JSON.SET j $ {"a":4.0,"b":[6561,"x"]}`},
		{"j", "$..a", "2", `JSON.SET j $ {"a":16.0,"b":[6561,"x"]}`},
		{"j", "$.b", "2", ""},
		{"n", ".", "3", "JSON.SET n . 8"},
	} {
		r.accepts("JSON.NUMPOWBY", step.key, step.path, step.exponent)
		r.wantLog(step.log)
	}
}
