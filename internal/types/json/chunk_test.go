package json

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// check verifies the invariants of the chunks in v.
func check(v Value) error {
	if !v.isContainer() {
		return nil
	}
	if v.width() == width32 {
		return fmt.Errorf("a container of %d bytes has no chunks", v.Size())
	}
	n := 0
	for it := v.Elements(); it.Next(); n++ {
		if it.chunk != 0 {
			r := chunk(v[it.chunk:])
			if r.end() > r.size() || r.isLarge(chunkSize(v.Size())) {
				return fmt.Errorf("a chunk has %d elements in %d of %d bytes", r.len(), r.end(), r.size())
			}
			if it.object && !r.mayContain(hashOf(it.Key)) {
				return fmt.Errorf("key %q is not in the Bloom filter of its chunk", it.Key)
			}
		}
		if err := check(it.Value); err != nil {
			return err
		}
	}
	if n != v.Len() {
		return fmt.Errorf("container length = %d, want %d", v.Len(), n)
	}
	return nil
}

// member is an object member in the model of TestLargeAgainstModel.
type member struct {
	key  string
	list []string // the values as JSON text
}

// TestLargeAgainstModel uses all kinds of edits to grow an object of arrays to several hundred kilobytes and to shrink
// it again.
func TestLargeAgainstModel(t *testing.T) {
	rng := rand.New(rand.NewPCG(campaign.Seed(t)+3, 28))
	m, model := &memory{parse(t, `{"before":{},"in":{},"behind":[1,2]}`)}, []member{}
	value := func() string {
		switch rng.IntN(30) {
		case 0:
			return `"` + strings.Repeat("long", rng.IntN(10_000)) + `"`
		case 1:
			return `{"a":[` + strings.Repeat("1,", rng.IntN(300)) + `2]}`
		}
		return fmt.Sprint(rng.IntN(1 << rng.IntN(40)))
	}
	for step := range 6000 {
		grow := step/1500%2 == 0
		if len(model) == 0 || (grow && rng.IntN(4) == 0) {
			key := fmt.Sprint("key ", step)
			e := m.edit(t, "$.in")
			e.Add(0, []byte(key), parse(t, "[]"))
			e.Done()
			model = append(model, member{key: key})
			continue
		}
		i := rng.IntN(min(len(model), 1+step%400))
		in := &model[i]
		e := m.edit(t, fmt.Sprintf(`$.in["%s"]`, in.key))
		if len(e.found) != 1 || e.Node(0).Len() != len(in.list) {
			t.Fatalf("step %d: %s has %d elements, want %d", step, in.key, e.Node(0).Len(), len(in.list))
		}
		switch at := rng.IntN(len(in.list) + 1); {
		case grow && rng.IntN(3) > 0:
			var values []byte
			var texts []string
			for range rng.IntN(40) {
				texts = append(texts, value())
				values = append(values, parse(t, texts[len(texts)-1])...)
			}
			e.Insert(0, at, values, len(texts))
			in.list = slices.Insert(in.list, at, texts...)
		case at < len(in.list) && rng.IntN(2) == 0:
			e = m.edit(t, fmt.Sprintf(`$.in["%s"][%d]`, in.key, at))
			in.list[at] = value()
			e.Replace(0, parse(t, in.list[at]))
		case !grow && rng.IntN(4) == 0:
			e.Remove(0)
			model = slices.Delete(model, i, i+1)
		default:
			e.RemoveRange(0, at, len(in.list))
			in.list = in.list[:at]
		}
		e.Done()
		if step%50 == 0 || step < 50 {
			if err := check(m.b); err != nil {
				t.Fatalf("step %d: %s", step, err)
			}
		}
	}
	var want strings.Builder
	for i, in := range model {
		if i > 0 {
			want.WriteByte(',')
		}
		fmt.Fprintf(&want, `"%s":[%s]`, in.key, strings.Join(in.list, ","))
	}
	if m.text() != `{"before":{},"in":{`+want.String()+`},"behind":[1,2]}` {
		t.Error("document differs from the model")
	}
}

// Merging into a large object, which rewrites only some members, gives the same result as Value.Merge.
func TestMergeLarge(t *testing.T) {
	var members strings.Builder
	for i := range 20_000 {
		fmt.Fprintf(&members, `,"key %d":{"a":%d,"b":[1]}`, i, i)
	}
	large := `{"in":{` + members.String()[1:] + `},"behind":1}`
	patch := parse(t, `{"in":{"new":{"x":null,"y":1},"key 7":{"a":null,"c":"`+strings.Repeat("long", 5000)+`"},
		"key 19999":null,"key 3":5,"gone":null,"key 19000":{"b":{"d":null}}},"behind":{"e":2},"last":[null]}`)
	m := &memory{parse(t, large)}
	e := m.edit(t, "$")
	e.Merge(0, patch)
	e.Done()
	if err := check(m.b); err != nil {
		t.Error(err)
	}
	if m.text() != text(parse(t, large).Merge(nil, patch)) {
		t.Error("document differs from the result of merging the whole value")
	}
}
