package command

import (
	"encoding/hex"
	"strings"
	"testing"

	"vermilion/internal/base/budget"
	"vermilion/internal/json"
	"vermilion/internal/persist/rdb"
)

// TestJSONAnswers: documents are answered as RedisJSON 8.2.9 answered when it was asked the same.
func TestJSONAnswers(t *testing.T) {
	r := newRunner(t)
	for _, test := range jsonAnswers {
		r.want(test.line, test.want)
	}
}

// TestJSONExpressions: what Redis 8.10 can calculate of documents, and where it refuses to.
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

// TestJSONSameParts: a path that would find the parts of a deep document billions of times is refused.
func TestJSONSameParts(t *testing.T) {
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

// TestJSONOld: a document as RedisJSON 1 has saved it, in a file that comes with RedisJSON's tests.
func TestJSONOld(t *testing.T) {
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
	const deepest = json.AnyDepth/levels - 1 // the last assignment that fits
	for n := range deepest - 1 {
		r.want("JSON.SET doc "+path(n)+" "+nested, "+OK|")
	}
	refused := "-" + budget.ErrDepth.Error() + "|"
	r.want("JSON.MSET other $ 1 doc "+path(deepest-1)+" "+nested+" doc "+path(deepest)+" 2", refused)
	r.want("JSON.SET doc "+path(deepest-1)+" "+nested, "+OK|")
	r.want("JSON.MSET other $ 1 doc "+path(deepest)+" 2", refused)
	r.want("EXISTS other", ":0|")
}
