package tracking

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"
)

// TestPrefixSetModel compares the set's matches for a key with a linear scan of all prefixes.
func TestPrefixSetModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var set prefixSet
		followers := []*tracker{{id: 0}, {id: 1}, {id: 2}}
		model := map[string][]*tracker{}
		for range rapid.IntRange(1, 40).Draw(t, "steps") {
			name := rapid.StringMatching("[ab]{0,3}").Draw(t, "prefix")
			by := rapid.SampledFrom(followers).Draw(t, "by")
			if at := slices.Index(model[name], by); at >= 0 {
				set.remove(name, by)
				model[name] = slices.Delete(slices.Clone(model[name]), at, at+1)
				if len(model[name]) == 0 {
					delete(model, name)
				}
			} else {
				set.add(name, by)
				model[name] = append(model[name], by)
			}
			key := rapid.StringMatching("[ab]{0,4}").Draw(t, "key")
			batch := pendingKeys{}
			set.recordChange(batch, 0, []byte(key), by)
			got := map[string][]*tracker{}
			for p, changed := range batch {
				if who, ok := changed[key]; !ok || who.writer != by || len(changed) != 1 {
					t.Fatalf("%q: %v", key, changed)
				}
				got[p.name] = set.membersOf(p)
			}
			want := maps.Clone(model)
			maps.DeleteFunc(want, func(name string, _ []*tracker) bool { return !strings.HasPrefix(key, name) })
			if !maps.EqualFunc(got, want, slices.Equal[[]*tracker]) {
				t.Fatalf("%q: got %v, want %v", key, got, want)
			}
			if set.Count.Load() != int64(len(model)) {
				t.Fatalf("%d prefixes, want %d", set.Count.Load(), len(model))
			}
		}
	})
}
