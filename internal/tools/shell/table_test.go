package shell

import (
	"strings"
	"testing"

	"vermilion/internal/net/resp"
)

// reply builds a RESP2 reply: an array for []any, an integer for int, and a bulk string otherwise.
func reply(v any) resp.Value {
	switch v := v.(type) {
	case []any:
		list := resp.Value{Type: resp.TypeArray, Elems: []resp.Value{}}
		for _, e := range v {
			list.Elems = append(list.Elems, reply(e))
		}
		return list
	case int:
		return resp.Value{Type: resp.TypeInt, Int: int64(v)}
	}
	return resp.Value{Type: resp.TypeBulk, Str: v.(string)}
}

// TestTable checks that search results fit the terminal width, that control characters are escaped, and that replies of
// other shapes are rejected.
func TestTable(t *testing.T) {
	search := "FT.SEARCH products *"
	one := []any{"name", "Trail shoes", "price", "89"}
	two := []any{"price", "120", "name", "\x1b[2J", "meaning", "\x00\x00\x80\x3f"}
	for _, test := range []struct {
		args  string
		reply []any
		width int
		want  string
	}{
		{search, []any{7, "product:1", one, "product:2", two}, 80, `
key        name         price  meaning
---------  -----------  -----  ---------
product:1  Trail shoes  89
product:2  "\x1b[2J"    120    (4 bytes)
(2 of 7)
`},
		{search + " WITHSCORES", []any{1, "靴:1", "0.5", one}, 30, `
key   score  name        price
----  -----  ----------  -----
靴:1  0.5    Trail sho…  89
(1 of 1; append " | less" to see full values)
`},
		{"FT.AGGREGATE products *", []any{1, []any{"kind", "shoes", "n", "2"}, []any{"kind", "gear"}}, 80, `
kind   n
-----  -
shoes  2
gear
(2 of 2)
`},
		{search, []any{1, "product:1", one}, 20, ""},
		{search, []any{0}, 80, ""},
		{search + " NOCONTENT", []any{2, "product:1", "product:2"}, 80, ""},
		{search + " WITHSCORES EXPLAINSCORE", []any{1, "product:1", []any{"1", []any{"why"}}, one}, 80, ""},
		{search, []any{}, 80, ""},
	} {
		v := reply(test.reply)
		got, ok := AppendTable([]byte("\n"), &v, strings.Fields(test.args), test.width)
		if ok != (test.want != "") || (ok && string(got) != test.want) {
			t.Errorf("%s: %v\n%s", test.args, ok, got)
		}
	}
}
