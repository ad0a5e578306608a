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
		took := func(key string, r readers) {
			if mu := &table.stripe([]byte(key)).mu; mu.TryLock() {
				mu.Unlock()
				t.Fatalf("%s: a concurrent write would neither find the entry nor wait for its invalidations", key)
			}
			got := map[*tracker]bool{}
			r.each(func(t *tracker) { got[t] = true })
			if !maps.Equal(got, model[key]) || r.size() != len(got) {
				t.Fatalf("%s: got %v, want %v", key, got, model[key])
			}
			delete(model, key)
		}
		take := func(key string) {
			table.take([]byte(key), func(r readers) { took(key, r) })
			if model[key] != nil {
				t.Fatalf("%s: got no entry, want %v", key, model[key])
			}
		}
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			key := rapid.StringMatching("[a-e]{0,2}").Draw(t, "key")
			switch rapid.IntRange(0, 9).Draw(t, "what") {
			case 0, 1:
				take(key)
			case 2:
				if !table.takeAny(took) && len(model) != 0 {
					t.Fatal("takeAny found no key in a non-empty table")
				}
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
			take(key)
		}
		if n := table.bytes.Load(); n != 0 {
			t.Fatalf("an empty table reports %d bytes, want 0", n)
		}
	})
}
