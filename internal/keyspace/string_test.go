package keyspace

import (
	"bytes"
	"testing"

	"vermilion/internal/storage/entry"
)

// TestResizeShrinks checks that a long string that is truncated behaves like a string that was always short.
func TestResizeShrinks(t *testing.T) {
	long := bytes.Repeat([]byte("0123456789"), 1000)
	for _, n := range []int{0, 1, 255, 256, 4095, 4096, 4097, 9999} {
		s, w := newSpace(t, 4, 2)
		db, k, to := s.DB(0), s.Key([]byte("k")), s.Key([]byte("to"))
		on(w, db, func() {
			db.SetString(w, k, long, w.Now+1000)
			db.Resize(w, k, db.Write(w, k), n)
			e, _ := db.Persist(w, k, db.Write(w, k))
			db.SetExpiry(w, k, e, w.Now+2000)
			db.Copy(w, k, s.DB(1), to)
			db.Transfer(w, k, db, to)
			for _, in := range []*DB{db, s.DB(1)} {
				e := in.Peek(to)
				if e.OutOfLine() != (n > entry.InlineMax) || !bytes.Equal(in.String(w, to, e, nil), long[:n]) {
					t.Errorf("truncated to %d: %d bytes, out of line = %v", n, e.StringLen(), e.OutOfLine())
				}
				if ms, _ := e.Expiry(); ms != w.Now+2000 || e.Encoding() != entry.Raw {
					t.Errorf("truncated to %d: expiry %d, encoding %s", n, ms, e.Encoding())
				}
			}
		}, k, to)
		if err := audit(s); err != nil {
			t.Errorf("truncated to %d: %v", n, err)
		}
	}
}
