package index

import (
	"fmt"
	"math/rand/v2"
	"testing"
)

// The key table stays correct and compact while pages split, and shrinks when the keys are deleted.
func TestKeyTable(t *testing.T) {
	ix, r := New(testSchema), rand.New(rand.NewPCG(1, 1))
	defer ix.Close()
	const numKeys = 10 * maxPageKeys
	want := map[string]uint64{}
	for i := range 4 * numKeys {
		key := fmt.Sprint(r.IntN(numKeys))
		if got := ix.ID([]byte(key)); got != want[key] {
			t.Fatalf("key %s has document %d, want %d", key, got, want[key])
		}
		if r.IntN(4) == 0 {
			ix.Delete([]byte(key))
			delete(want, key)
			continue
		}
		want[key] = ix.nextID
		if err := ix.Put(&Document{Key: []byte(key), Score: float64(i), Fields: make([]Value, 3)}); err != nil {
			t.Fatal(err)
		}
	}
	full := ix.keys.bytes()
	if each := full / int64(len(want)); each > 14 {
		t.Errorf("a key takes %d bytes", each)
	}
	for key, id := range want {
		if ix.ID([]byte(key)) != id || !ix.Delete([]byte(key)) {
			t.Fatalf("key %s not found", key)
		}
	}
	if empty := ix.keys.bytes(); empty > full/5 {
		t.Errorf("of %d bytes, %d remain after deleting all keys", full, empty)
	}
}

// A long-lived index can assign document IDs that do not fit in 32 bits.
func TestDocIDsBeyond32Bits(t *testing.T) {
	ix := New(testSchema)
	defer ix.Close()
	ids := map[string]uint64{"a": 1, "b": 1<<32 - 1, "c": 1 << 32, "d": 1<<32 + 1, "e": 1<<idBits - 1}
	for _, key := range "abcde" {
		ix.nextID = ids[string(key)]
		putText(t, ix, string(key), "word")
	}
	for range 2 {
		for key, id := range ids {
			if ix.ID([]byte(key)) != id || string(ix.Key(id)) != key || (ix.IsLive(id+2) && key != "b") {
				t.Errorf("%s has ID %d, want %d", key, ix.ID([]byte(key)), id)
			}
		}
		ix.Flush()
	}
}
