package keyspace

import (
	"fmt"
	"math"
	"testing"

	"vermilion/internal/config"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

// countTies returns the number of keys that no cursor can separate from another key. It is nearly always 0.
func countTies(w *Worker, db *DB) int {
	positions := map[uint64]bool{}
	db.Each(w, func(e entry.Entry) bool {
		h := db.s.Key(e.Key()).Hash
		positions[(h<<db.s.partitionBits()|uint64(db.s.partitionOf(h)))%(1<<table.CursorBits)] = true
		return true
	})
	return db.Len() - len(positions)
}

func TestScanCursorFitsInt32(t *testing.T) {
	const keys = 3000
	for _, test := range []struct {
		stripes int
		cluster bool
		prefix  string
		leads   bool // a Raft group
	}{
		{1, false, "k", false}, {8, false, "k", false}, {maxStripes, false, "k", false},
		{4, true, "k", false}, {4, true, "{one slot}", false},
		{1, false, "k", true}, {maxStripes, false, "k", true}, {4, true, "k", true}, {4, true, "{one slot}", true},
	} {
		t.Run(fmt.Sprint(test), func(t *testing.T) {
			s, err := New(Options{
				Databases: 1, Stripes: test.stripes, Cluster: test.cluster, Config: config.Defaults(),
			})
			if err != nil {
				t.Fatal(err)
			}
			defer release(t, s)
			if test.leads {
				s.TagCursorsWithTerm(127)
			}
			w, db := s.NewWorker(), s.DB(0)
			fillVolatile(s, w, test.prefix, keys, func(int) int64 { return NoExpiry })
			w.Enter()
			defer w.Leave()
			for _, count := range []int{1, 10} {
				seen, visits := map[string]bool{}, 0
				for cursor, first := uint64(0), true; first || cursor != 0; first = false {
					cursor = db.Scan(w, cursor, count, func(e entry.Entry) {
						seen[string(e.Key())] = true
						visits++
					})
					if s.EncodeCursor(cursor) > math.MaxInt32 {
						t.Fatalf("COUNT %d: cursor %d", count, cursor)
					}
				}
				if len(seen) != keys || visits != keys {
					t.Errorf("COUNT %d: %d visits of %d keys, want %d", count, visits, len(seen), keys)
				}
			}
		})
	}
}
