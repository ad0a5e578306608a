package keyspace

import (
	"strconv"
	"strings"
	"testing"
	"time"

	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// TestCompact deletes most values, and checks that compaction frees the gaps and leaves the other values intact.
func TestCompact(t *testing.T) {
	s, w := newSpace(t, 2, 2)
	want := map[string]value{}
	for i := range 10_000 {
		k := s.Key([]byte("key:" + strconv.Itoa(i)))
		db, text := s.DB(i%2), strings.Repeat(strconv.Itoa(i), 1+i*i%1000)
		on(w, db, func() {
			if i%4 != 0 {
				db.SetString(w, k, []byte(text), int64(i%3-1)*1e15) // some with an expiry
				return
			}
			a := db.Arena(k)
			h := types.HashOf(a, db.Add(w, k, entry.Hash, entry.Listpack, types.NewHash(a)))
			for j := range 1 + i%300 {
				h.Set([]byte(strconv.Itoa(j)), []byte(text[:min(len(text), 40)]), limits)
			}
		}, k)
		if i%10 == 0 {
			on(w, db, func() { want[string(k.Name)] = valueOf(db, k, db.Peek(k)) }, k)
		}
	}
	for i := range 10_000 {
		if k := s.Key([]byte("key:" + strconv.Itoa(i))); i%10 != 0 {
			on(w, s.DB(i%2), func() { s.DB(i%2).Delete(w, k, false) }, k)
		}
	}
	s.Purge(w, time.Second)
	scattered := func() (n int64) {
		for _, st := range s.stripes {
			n += st.a.FragmentedBytes()
		}
		return n
	}
	before := scattered()
	for range 2 * len(s.stripes) {
		for s.Compact(w, time.Second) {
		}
	}
	if now := scattered(); now > before/4 {
		t.Errorf("fragmented bytes: %d before, %d after", before, now)
	}
	if err := audit(s); err != nil {
		t.Fatal(err)
	}
	for i := 0; i < 10_000; i += 10 {
		db, k := s.DB(i%2), s.Key([]byte("key:"+strconv.Itoa(i)))
		on(w, db, func() {
			if got := valueOf(db, k, db.Peek(k)); !sameValue(got, want[string(k.Name)]) {
				t.Fatalf("%s was %v, is %v", k.Name, want[string(k.Name)], got)
			}
		}, k)
	}
}

// When memory is short, stripes are compacted again without the usual pause.
func TestCompactUrgently(t *testing.T) {
	s, w := newSpace(t, 2, 2)
	db := s.DB(0)
	for round := range 2 {
		key := func(i int) Key { return s.Key([]byte(strconv.Itoa(round) + ":" + strconv.Itoa(i))) }
		text := []byte(strings.Repeat("x", 1000*(round+1)))
		for i := range 4000 {
			on(w, db, func() { db.SetString(w, key(i), text, -1) }, key(i))
		}
		for i := range 4000 {
			if i%10 != 0 {
				on(w, db, func() { db.Delete(w, key(i), false) }, key(i))
			}
		}
		s.CompactUrgently(w, time.Minute)
		for _, st := range s.stripes {
			if n := st.a.FragmentedBytes(); n > minFragmentedBytes {
				t.Errorf("round %d: stripe %d has %d fragmented bytes", round, st.index, n)
			}
		}
	}
}
