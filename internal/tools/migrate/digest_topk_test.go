package migrate

import (
	"testing"

	"vermilion/internal/net/resp"
	"vermilion/internal/persist/rdb"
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
	m := migration{Options: &Options{}}
	if text := m.valueDifference(dump(1, 5), dump(2, 5)); text != "" {
		t.Errorf("another address: %s", text)
	}
	if m.valueDifference(dump(1, 5), dump(1, 6)) == "" {
		t.Error("another count was not reported")
	}
}
