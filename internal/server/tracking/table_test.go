package tracking

import (
	"hash/maphash"
	"maps"
	"testing"

	"pgregory.net/rapid"
)

// TestTrackingTableModel compares the table with a plain map.
func TestTrackingTableModel(t *testing.T) {
	table := trackingTable{seed: maphash.MakeSeed()}
	sessions := make([]*tracker, 4)
	for i := range sessions {
		sessions[i] = &tracker{id: int64(i)}
	}
	rapid.Check(t, func(t *rapid.T) {
		table.clear()
		model := map[string]map[*tracker]bool{}
		took := func(key string, r readers, ok bool) {
			got := map[*tracker]bool{}
			if ok {
				r.each(func(t *tracker) { got[t] = true })
			}
			if ok != (model[key] != nil) || !maps.Equal(got, model[key]) || (ok && r.size() != len(got)) {
				t.Fatalf("%s: got %v, want %v", key, got, model[key])
			}
			delete(model, key)
		}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			key := rapid.StringMatching("[a-e]{0,2}").Draw(t, "key")
			switch rapid.IntRange(0, 9).Draw(t, "what") {
			case 0, 1:
				r, ok := table.take([]byte(key))
				took(key, r, ok)
			case 2:
				any, r, ok := table.takeAny()
				if !ok && len(model) != 0 {
					t.Fatal("takeAny found no key in a non-empty table")
				}
				took(any, r, ok)
			default:
				by := rapid.SampledFrom(sessions).Draw(t, "by")
				table.add([]byte(key), by)
				if model[key] == nil {
					model[key] = map[*tracker]bool{}
				}
				model[key][by] = true
			}
			items := 0
			for _, set := range model {
				items += len(set)
			}
			if int(table.Keys.Load()) != len(model) || int(table.Items.Load()) != items {
				t.Fatalf("%d keys, %d items; want %d, %d", table.Keys.Load(), table.Items.Load(), len(model), items)
			}
		}
		for key := range maps.Clone(model) {
			r, ok := table.take([]byte(key))
			took(key, r, ok)
		}
		if n := table.bytes.Load(); n != 0 {
			t.Fatalf("an empty table reports %d bytes, want 0", n)
		}
	})
}
