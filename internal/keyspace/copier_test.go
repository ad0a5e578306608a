package keyspace

import (
	"testing"

	"vermilion/internal/types"
)

// TestCopier changes a large value in various ways during an incremental copy. COPY must produce the final value, and
// no memory may leak.
func TestCopier(t *testing.T) {
	const fields = 20_000
	between := map[string]func(s *Space, w *Worker, db *DB, k Key){
		"nothing": func(*Space, *Worker, *DB, Key) {},
		"a field": func(s *Space, w *Worker, db *DB, k Key) {
			on(w, db, func() {
				types.HashOf(db.Arena(k), db.Write(w, k)).Set([]byte("new"), []byte("1"), limits)
				db.Modified(w, k)
			}, k)
		},
		"another value": func(s *Space, w *Worker, db *DB, k Key) {
			on(w, db, func() { db.Delete(w, k, true); db.Modified(w, k) }, k)
			bigHash(s, w, db, k, 30_000)
		},
		"a small value": func(s *Space, w *Worker, db *DB, k Key) {
			on(w, db, func() { db.SetInteger(w, k, 1, NoExpiry); db.Modified(w, k) }, k)
		},
		"the key goes": func(s *Space, w *Worker, db *DB, k Key) {
			on(w, db, func() { db.Delete(w, k, false); db.Modified(w, k) }, k)
		},
		"the name moves": func(s *Space, w *Worker, db *DB, k Key) {
			on(w, db, func() { db.Delete(w, k, false); db.Modified(w, k) }, k)
			exclusively(w, func() { s.OverridePartition(w, k, keyInOtherStripe(s, k)) })
			bigHash(s, w, db, s.Key(k.Name), fields)
		},
		"a flush": func(s *Space, w *Worker, db *DB, _ Key) {
			exclusively(w, func() { withMuchData(s, func() { s.FlushAll(w, true) }) })
		},
		"a flush of one database": func(s *Space, w *Worker, db *DB, k Key) {
			bigHash(s, w, s.DB(1), k, 10)
			exclusively(w, func() { s.Flush(w, db, true) })
		},
		"a swap": func(s *Space, w *Worker, db *DB, k Key) {
			bigHash(s, w, s.DB(1), k, fields/2)
			exclusively(w, func() { s.Swap(w, db, s.DB(1)) })
		},
		"a snapshot": func(s *Space, w *Worker, db *DB, k Key) {
			_, got := begin(t, s, w)
			got.snapshot.Walk(w)
			got.snapshot.End(w)
		},
	}
	for name, change := range between {
		for _, when := range []int{3, 1 << 30} { // during the copy, and just before COPY
			t.Run(name, func(t *testing.T) {
				s, w := newSpace(t, 4, 2)
				db, k := s.DB(0), s.Key([]byte("live"))
				to := keyInOtherStripe(s, k)
				bigHash(s, w, db, k, fields)
				var c *Copier
				on(w, db, func() {
					if !db.SlowToCopy(w, k, to) {
						t.Error("the value is not considered slow to copy")
					}
				}, k, to)
				exclusively(w, func() { c = db.BeginCopier(k, to) })
				steps := 0
				c.Run(w, func() bool { steps++; return steps <= when })
				change(s, w, db, k)
				c.Run(w, func() bool { steps++; return true })
				if steps < fields/copyStepElements && name == "nothing" {
					t.Errorf("%d steps", steps)
				}
				k = s.Key(k.Name)
				on(w, db, func() {
					if e := db.Read(w, k); !e.IsNil() {
						if db.SlowToCopy(w, k, to) && name != "the name moves" {
							t.Error("there is no copy")
						}
						db.Copy(w, k, db, to)
						if got, want := valueOf(db, to, db.Peek(to)), valueOf(db, k, db.Peek(k)); !sameValue(got, want) {
							t.Errorf("the copy is %.100v, want %.100v", got, want)
						}
					}
				}, k, to)
				exclusively(w, func() { c.End(w) })
				s.FreeTrash(w)
				if err := audit(s); err != nil {
					t.Error(err)
				}
			})
		}
	}
}
