package migrate

import (
	"testing"

	"vermilion/internal/cmdtable"
	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
	"vermilion/internal/types"
)

// Two Top-K sketches are equal even if their heaps have different memory addresses.
func TestCompareTopK(t *testing.T) {
	dump := func(address, count byte) resp.Value {
		const (
			header  = "\x07\x81N\x8aJ\xf96\x0f\x10\x00"
			params  = "\x02\x01\x02\x01\x02\x01\x04\xcd\xcc\xcc\xcc\xcc\xcc\xec?" // 1, 1, 1 and 0.9
			buckets = "\x05\x08\x00\x00\x00\x00\x00\x00\x00\x00"
			items   = "\x05\x02a\x00"
		)
		heap := "\x05\x18" + string([]byte{8: address, 16: count, 23: 0})
		value := []byte(header + params + buckets + heap + items + "\x00")
		return resp.Value{Type: resp.TypeBulk, Str: string(rdb.AppendFooter(value, 0, rdb.VersionMin))}
	}
	if text := valueDifference(dump(1, 5), dump(2, 5), capabilities{}); text != "" {
		t.Errorf("another address: %s", text)
	}
	if valueDifference(dump(1, 5), dump(1, 6), capabilities{}) == "" {
		t.Error("another count was not reported")
	}
}

// The tool can tell for every built-in module type whether a target supports it.
func TestModuleTypes(t *testing.T) {
	for typ := range entry.NumTypes {
		if types.ObjectType(typ) != nil && cmdtable.Lookup([]byte(moduleTypes[typ.String()].command)) == nil {
			t.Errorf("moduleTypes has no command for %s", typ)
		}
	}
}

// RedisJSON formats numbers and orders members in its own way.
func TestCompareJSON(t *testing.T) {
	dump := func(text string) resp.Value {
		w := rdb.NewWriter(nil, rdb.WriteOptions{})
		w.Type(rdb.TypeModule2)
		w.Module("ReJSON-RL", 3, func(to object.Writer) { to.Text([]byte(text)) })
		return resp.Value{Type: resp.TypeBulk, Str: string(rdb.AppendFooter(w.Take(), 0, rdb.VersionMin))}
	}
	for text, equal := range map[string]bool{
		`{"b":[1,2],"a":1e2}`: true, `{"a":100.0,"b":[2,1]}`: false, `{"a":100,"b":[1,2]}`: false,
	} {
		if got := valueDifference(dump(`{"a":100.0,"b":[1,2]}`), dump(text), capabilities{}); (got == "") != equal {
			t.Errorf("%s: %q", text, got)
		}
	}
}
