package keyspace

import (
	"strconv"
	"testing"

	"vermilion/internal/storage/entry"
)

func benchSpace(b testing.TB, n int) (*Space, *Worker, [][]byte) {
	s, w := newSpace(b, 8, 1)
	names := make([][]byte, n)
	val := make([]byte, 32)
	for i := range names {
		names[i] = []byte("key:" + strconv.Itoa(1e11+i))
		k := s.Key(names[i])
		on(w, s.DB(0), func() { s.DB(0).SetString(w, k, val, NoExpiry) }, k)
	}
	return s, w, names
}

func BenchmarkRead(b *testing.B) {
	s, w, names := benchSpace(b, 100_000)
	db, i := s.DB(0), 0
	b.ReportAllocs()
	for b.Loop() {
		k := s.Key(names[i%len(names)])
		w.Enter()
		w.lock(db.stripeOf(k).index)
		if db.Read(w, k).IsNil() {
			b.Fatal("a key is missing")
		}
		w.Unlock()
		w.Leave()
		i += 7919
	}
}

func BenchmarkSet(b *testing.B) {
	val := make([]byte, 32)
	for name, expiry := range map[string]int64{"plain": NoExpiry, "volatile": 1 << 42} {
		b.Run(name, func(b *testing.B) {
			s, w, names := benchSpace(b, 100_000)
			db, i := s.DB(0), 0
			b.ReportAllocs()
			for b.Loop() {
				k := s.Key(names[i%len(names)])
				w.Enter()
				w.lock(db.stripeOf(k).index)
				db.SetString(w, k, val, expiry)
				w.Unlock()
				w.Leave()
				i += 7919
			}
		})
	}
}

// TestNothingIsAllocated checks that string operations do not allocate on the Go heap.
func TestNothingIsAllocated(t *testing.T) {
	s, w, names := benchSpace(t, 1000)
	db, val := s.DB(0), make([]byte, 32)
	w.Enter()
	defer w.Leave()
	i := 0
	if n := testing.AllocsPerRun(2000, func() {
		keys := [1]Key{s.Key(names[i%len(names)])}
		k := keys[0]
		w.Lock(db, keys[:])
		db.SetString(w, k, val, int64(i%2)*(w.Now+1000)-int64(1-i%2))
		e := db.Write(w, k)
		db.Resize(w, k, e, 32+i%40)
		db.Read(w, k)
		db.Delete(w, k, true)
		db.SetInteger(w, k, 7, KeepExpiry)
		w.Unlock()
		i++
	}); n != 0 {
		t.Errorf("%v allocations per event loop iteration", n)
	}
}

func BenchmarkWalk(b *testing.B) {
	for _, keys := range []int{50_000, 2_000_000} {
		s, w, _ := benchSpace(b, keys)
		db, matches := s.DB(0), 0
		visit := func(e entry.Entry) {
			if e.Key()[0] == 'x' {
				matches++
			}
		}
		for name, walk := range map[string]func(){
			"Each": func() { db.Each(w, func(e entry.Entry) bool { visit(e); return true }) },
			"Scan": func() {
				for cursor := db.Scan(w, 0, 1000, visit); cursor != 0; {
					cursor = db.Scan(w, cursor, 1000, visit)
				}
			},
		} {
			b.Run(name+"/"+strconv.Itoa(keys), func(b *testing.B) {
				w.Enter()
				defer w.Leave()
				for b.Loop() {
					walk()
				}
				b.ReportMetric(float64(b.Elapsed())/float64(b.N*keys), "ns/key")
			})
		}
	}
}
