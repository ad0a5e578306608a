package command

import (
	"strings"
	"testing"
)

func TestScanOptions(t *testing.T) {
	r := newRunner(t)
	for _, c := range []struct {
		args  string
		want  scanOptions
		error string
	}{
		{args: "", want: scanOptions{count: 10}},
		{args: "COUNT 7 match a*b", want: scanOptions{count: 7, filter: true, pattern: []byte("a*b")}},
		{args: "match x match *", want: scanOptions{count: 10, pattern: []byte("*")}},
		{args: "type hash Count 1", want: scanOptions{count: 1, typeName: []byte("hash")}},
		{args: "count 0", error: ErrSyntax},
		{args: "count -1", error: ErrSyntax},
		{args: "count x nonsense", error: ErrNotInteger},
		{args: "nonsense 1 count x", error: ErrSyntax},
		{args: "count", error: ErrSyntax},
		{args: "match", error: ErrSyntax},
		{args: "match a b", error: ErrSyntax},
	} {
		r.c.Args, r.c.Buf, r.c.LastError = [][]byte{[]byte("SCAN"), []byte("0")}, nil, ""
		for _, word := range strings.Fields(c.args) {
			r.c.Args = append(r.c.Args, []byte(word))
		}
		got, ok := r.c.parseScanOptions(2, true)
		if ok != (c.error == "") || r.c.LastError != c.error {
			t.Errorf("%q: ok %t, error %q, want %q", c.args, ok, r.c.LastError, c.error)
			continue
		}
		if ok && (got.count != c.want.count || got.filter != c.want.filter || string(got.pattern) != string(c.want.pattern) ||
			string(got.typeName) != string(c.want.typeName)) {
			t.Errorf("%q: %+v, want %+v", c.args, got, c.want)
		}
	}
	r.want("HSET h a 1", ":1|")
	r.want("HSCAN h 0 TYPE hash", "-ERR syntax error|")
}
