package json

import (
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// memory is the buffer in which a test edits a document. It has no spare capacity.
type memory struct{ b []byte }

func (m *memory) edit(t testing.TB, path string) *Editor {
	t.Helper()
	p, err := ParsePath(path)
	if err != nil {
		t.Fatal(err)
	}
	return p.Edit(m.b, nil, func(size int) []byte {
		m.b = append(m.b, make([]byte, size-len(m.b))...)
		return m.b
	}, func(from, to int) {
		if from < 0 || to > len(m.b) || from > to {
			t.Errorf("invalid write range [%d, %d) for %d bytes", from, to, len(m.b))
		}
	})
}

func (m *memory) text() string { return text(Value(m.b)) }

// TestEdit applies each kind of edit to several nodes at once.
func TestEdit(t *testing.T) {
	seven := StringValue([]byte("7"))
	for _, c := range []struct {
		path, want string
		change     func(e *Editor, i int)
	}{
		{"$..a", `{"a":"7","b":[{"a":"7","c":3},[4,5]]}`, func(e *Editor, i int) { e.Replace(i, seven) }},
		{"$..a", `{"b":[{"c":3},[4,5]]}`, func(e *Editor, i int) { e.Remove(i) }},
		{"$.b[*]", `{"a":1,"b":[]}`, func(e *Editor, i int) { e.Remove(i) }},
		{"$..b[1]", `{"a":1,"b":[{"a":2,"c":3},[4,"7",5]]}`, func(e *Editor, i int) { e.Insert(i, 1, seven, 1) }},
		{"$..b", `{"a":1,"b":[[4,5]]}`, func(e *Editor, i int) { e.RemoveRange(i, 0, 1) }},
		{"$.b[0]", `{"a":1,"b":[{"a":2,"c":3,"d":"7"},[4,5]]}`,
			func(e *Editor, i int) { e.Add(i, []byte("d"), seven) }},
		{"$", `"7"`, func(e *Editor, i int) { e.Replace(i, seven) }},
	} {
		m := &memory{parse(t, `{"a":1,"b":[{"a":2,"c":3},[4,5]]}`)}
		e := m.edit(t, c.path)
		for _, i := range e.Outermost() {
			c.change(e, i)
		}
		if got := m.text(); got != c.want {
			t.Errorf("%s: %s, want %s", c.path, got, c.want)
		}
	}
}

// TestEditGrows checks that enclosing containers get wider headers while other nodes are still to be edited.
func TestEditGrows(t *testing.T) {
	for _, size := range []int{10, 100, 300, 40_000, 70_000} {
		m := &memory{parse(t, `{"x":[1,{"y":[2,3]},4],"z":5}`)}
		e := m.edit(t, "$..*")
		long := strings.Repeat("l", size)
		for _, i := range e.Backwards() {
			if e.Node(i).Kind() == Integer {
				e.Replace(i, StringValue([]byte(long)))
			}
		}
		want := `{"x":[1,{"y":[2,3]},4],"z":5}`
		for _, digit := range "12345" {
			want = strings.Replace(want, string(digit), `"`+long+`"`, 1)
		}
		if m.text() != want {
			t.Errorf("strings of %d bytes: document differs", size)
		}
	}
}

// TestEditAgainstModel applies many edits to an array that grows and shrinks again.
func TestEditAgainstModel(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+1, 28))
	m, model := &memory{parse(t, `{"a":[]}`)}, []int{}
	for step := range 3000 {
		e := m.edit(t, "$.a")
		at, n := rng.IntN(len(model)+1), rng.IntN(60)
		if step/1000%2 == 0 {
			var values []byte
			var ints []int
			for range n {
				v := rng.IntN(1 << rng.IntN(40))
				values, ints = appendInt(values, int64(v)), append(ints, v)
			}
			e.Insert(0, at, values, n)
			model = append(model[:at:at], append(ints, model[at:]...)...)
		} else {
			to := min(at+n, len(model))
			e.RemoveRange(0, at, to)
			model = append(model[:at:at], model[to:]...)
		}
		if got := e.Node(0).Len(); got != len(model) {
			t.Fatalf("step %d: %d elements, want %d", step, got, len(model))
		}
	}
	var b strings.Builder
	for i, v := range model {
		if i > 0 {
			b.WriteByte(',')
		}
		b.WriteString(strconv.Itoa(v))
	}
	if m.text() != `{"a":[`+b.String()+"]}" {
		t.Error("document differs from the model")
	}
}

func TestMerge(t *testing.T) {
	for _, c := range [][3]string{ // the examples of RFC 7396
		{`{"a":"b"}`, `{"a":"c"}`, `{"a":"c"}`},
		{`{"a":"b"}`, `{"b":"c"}`, `{"a":"b","b":"c"}`},
		{`{"a":"b"}`, `{"a":null}`, `{}`},
		{`{"a":"b","b":"c"}`, `{"a":null}`, `{"b":"c"}`},
		{`{"a":["b"]}`, `{"a":"c"}`, `{"a":"c"}`},
		{`{"a":"c"}`, `{"a":["b"]}`, `{"a":["b"]}`},
		{`{"a":{"b":"c"}}`, `{"a":{"b":"d","c":null}}`, `{"a":{"b":"d"}}`},
		{`{"a":[{"b":"c"}]}`, `{"a":[1]}`, `{"a":[1]}`},
		{`["a","b"]`, `["c","d"]`, `["c","d"]`},
		{`{"a":"b"}`, `["c"]`, `["c"]`},
		{`{"a":"foo"}`, `null`, `null`},
		{`{"e":null}`, `{"a":1}`, `{"e":null,"a":1}`},
		{`[1,2]`, `{"a":"b","c":null}`, `{"a":"b"}`},
		{`{}`, `{"a":{"bb":{"ccc":null}}}`, `{"a":{"bb":{}}}`},
	} {
		if got := text(parse(t, c[0]).Merge(nil, parse(t, c[1]))); got != c[2] {
			t.Errorf("%s with %s: %s, want %s", c[0], c[1], got, c[2])
		}
	}
}
