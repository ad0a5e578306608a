package shell

import (
	"slices"
	"strings"
	"testing"

	"vermilion/internal/base/words"
	"vermilion/internal/net/resp"
)

// TestReplyIsAligned checks that each element of an array starts with its right-aligned index, and that continuation
// lines are indented.
func TestReplyIsAligned(t *testing.T) {
	v := resp.Value{Type: resp.TypeArray}
	for i := range 12 {
		v.Elems = append(v.Elems, resp.Value{Type: resp.TypeInt, Int: int64(i)})
	}
	v.Elems[11] = resp.Value{Type: resp.TypeArray, Elems: slices.Clone(v.Elems[:2])}
	got := strings.Split(string(AppendReply(nil, &v)), "\n")
	want := []string{" 1) (integer) 0", " 2) (integer) 1"}
	if !slices.Equal(got[:2], want) {
		t.Errorf("%q, want %q", got[:2], want)
	}
	want = []string{"11) (integer) 10", "12) 1) (integer) 0", "    2) (integer) 1", ""}
	if !slices.Equal(got[10:], want) {
		t.Errorf("%q, want %q", got[10:], want)
	}
}

// TestDocument checks that short documents are printed on one line, long documents are indented, and text with terminal
// control characters is rejected.
func TestDocument(t *testing.T) {
	long := strings.Repeat("long", 30)
	for in, want := range map[string]string{
		`{"a":[1,"\u0007"]}`: `{"a":[1,"\u0007"]}` + "\n",
		`["` + long + `",2]`: "[\n  \"" + long + "\",\n  2\n]\n",
		"[\n1]":              "[\n1]\n",
		"[\"\u009b2J\"]":     "",
		"no document":        "",
	} {
		got, ok := AppendDocument(nil, &resp.Value{Type: resp.TypeBulk, Str: in})
		if ok != (want != "") || (ok && string(got) != want) {
			t.Errorf("%q: %q, %v", in, got, ok)
		}
	}
}

// TestPathCompletions checks that a JSONPath is completed with the members of the objects that it selects.
func TestPathCompletions(t *testing.T) {
	ask := func(args ...string) (resp.Value, error) {
		if strings.Join(args, " ") != "JSON.OBJKEYS doc $.a" {
			t.Errorf("got query %q, want JSON.OBJKEYS doc $.a", args)
		}
		names := resp.Value{Type: resp.TypeArray}
		for _, name := range []string{"name", "number", "other", "n n"} {
			names.Elems = append(names.Elems, resp.Value{Type: resp.TypeBulk, Str: name})
		}
		return resp.Value{Type: resp.TypeArray, Elems: []resp.Value{names}}, nil
	}
	got := BuiltinHelp().Completions("json.get doc $.a.n", []string{"json.get", "doc", "$.a.n"}, ask)
	if !slices.Equal(got, []string{"json.get doc $.a.name", "json.get doc $.a.number"}) {
		t.Errorf("%q", got)
	}
}

// TestIndexCompletions checks the completion of index names, and of field names in quoted and unquoted queries.
func TestIndexCompletions(t *testing.T) {
	list := func(texts ...string) (v resp.Value) {
		v.Type = resp.TypeArray
		for _, text := range texts {
			v.Elems = append(v.Elems, resp.Value{Type: resp.TypeBulk, Str: text})
		}
		return v
	}
	ask := func(args ...string) (resp.Value, error) {
		if args[0] == "FT._LIST" {
			return list("products", "people"), nil
		}
		info := list("index_name", args[1], "attributes", "")
		info.Elems[3] = resp.Value{Type: resp.TypeArray, Elems: []resp.Value{
			list("identifier", "$.n", "attribute", "name", "type", "TEXT"), list("identifier", "n", "attribute", "number"),
		}}
		return info, nil
	}
	for line, want := range map[string]string{
		"ft.search pr":                   "ft.search products",
		"ft.search products '-dear @na":  "ft.search products '-dear @name",
		"ft.search products * sortby nu": "ft.search products * sortby number",
		"ft.search products \"@na":       "ft.search products \"@name",
		"set 'my ke":                     "",
		"ft.aggregate products * load 1": "",
		"ft.info products na":            "",
	} {
		args, _ := words.Strings(line)
		if got := strings.Join(BuiltinHelp().Completions(line, args, ask), "|"); got != want {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}
