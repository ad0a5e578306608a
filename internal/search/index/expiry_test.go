package index

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"vermilion/internal/search/schema"
)

// TestExpire compares Expire with a model while the expiry times of documents and fields change at random.
func TestExpire(t *testing.T) {
	ix := New(&schema.Schema{Fields: []schema.Field{{Name: "n", Kind: schema.Numeric}}})
	defer ix.Close()
	r := rand.New(rand.NewPCG(1, 1))
	keyExpiry, fieldExpiry := map[string]int64{}, map[string]int64{}
	for now := int64(1); now < 5000; now++ {
		key := fmt.Sprint(r.IntN(50))
		doc := Document{
			Key: []byte(key), Fields: []Value{{Present: true, Numbers: []float64{float64(r.IntN(3))}}},
			ExpiresAt: now + r.Int64N(100), FieldExpiresAt: now + r.Int64N(100),
		}
		if r.IntN(4) == 0 {
			doc.ExpiresAt, doc.FieldExpiresAt = 0, 0
		}
		if err := ix.Put(&doc); err != nil {
			t.Fatal(err)
		}
		keyExpiry[key], fieldExpiry[key] = doc.ExpiresAt, doc.FieldExpiresAt
		var changed []string
		for _, key := range ix.Expire(now) {
			changed = append(changed, string(key))
		}
		past := func(_ string, at int64) bool { return at != 0 && at < now }
		maps.DeleteFunc(keyExpiry, past)
		maps.DeleteFunc(fieldExpiry, func(key string, _ int64) bool { _, found := keyExpiry[key]; return !found })
		want := slices.Collect(maps.Keys(fieldExpiry))
		want = slices.DeleteFunc(want, func(key string) bool { return !past(key, fieldExpiry[key]) })
		slices.Sort(changed)
		slices.Sort(want)
		if !slices.Equal(changed, want) {
			t.Fatalf("at %d: got expired fields in %v, want %v", now, changed, want)
		}
		if n := ix.NumDocs(); n != len(keyExpiry) {
			t.Fatalf("at %d: %d documents, want %d", now, n, len(keyExpiry))
		}
	}
	n := len(ix.keyExpiry.entries) + len(ix.fieldExpiry.entries)
	if n > 2*50 || n != len(ix.keyExpiry.indexOf)+len(ix.fieldExpiry.indexOf) {
		t.Errorf("there are %d expiry entries for 50 documents", n)
	}
}
