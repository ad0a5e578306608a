package types

import (
	"fmt"
	"testing"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/table"
)

var benchHashes = []struct {
	name   string
	fields int
}{{"listpack=10", 10}, {"listpack=500", 500}, {"hashtable=1000", 1000}, {"hashtable=1000000", 1_000_000}}

// benchHash returns a hash with 12-byte fields and 16-byte values, and the field names.
func benchHash(b testing.TB, fields int) (Hash, [][]byte) {
	a, err := arena.New(arena.MaxSize)
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { a.Release() })
	s := entry.Shape{Type: entry.Hash, Encoding: entry.Listpack, KeyLen: 16}
	e := s.Init(a, a.Alloc(s.Size()), []byte("hash:00000000001"))
	e.SetRoot(NewHash(a))
	h := HashOf(a, e)
	names := make([][]byte, fields)
	for i := range names {
		names[i] = fmt.Appendf(nil, "field:%06d", i)
		h.Set(names[i], []byte("value:0123456789"), HashLimits{512, 64})
	}
	return h, names
}

func BenchmarkHash(b *testing.B) {
	for _, c := range benchHashes {
		h, names := benchHash(b, c.fields)
		next := 0
		name := func() []byte {
			next += 7919
			return names[next%len(names)]
		}
		b.Run("Find/"+c.name, func(b *testing.B) {
			for b.Loop() {
				f, ok := h.Find(name())
				if !ok || len(f.Value()) != 16 {
					b.Fatal("not found")
				}
			}
		})
		b.Run("Set/"+c.name, func(b *testing.B) {
			for b.Loop() {
				h.Set(name(), []byte("9876543210:eulav"), HashLimits{512, 64})
			}
		})
		b.Run("DeleteSet/"+c.name, func(b *testing.B) {
			for b.Loop() {
				n := name()
				h.Delete(n)
				h.Set(n, []byte("9876543210:eulav"), HashLimits{512, 64})
			}
		})
		b.Run("Fields/"+c.name, func(b *testing.B) {
			for b.Loop() {
				n := 0
				for it := h.Fields(); it.Next(); n++ {
				}
				if n != c.fields {
					b.Fatal(n)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(c.fields), "ns/field")
		})
	}
}

// For comparison, Redis 7.0 needs 88 bytes for a 12-byte field with a 16-byte value in a large hash.
func BenchmarkHashBytesPerField(b *testing.B) {
	for b.Loop() {
		const fields = 300_000
		h, _ := benchHash(b, fields)
		b.ReportMetric(float64(h.a.Used())/fields, "B/field")
	}
}

// The cost of freeing a field must not depend on the size of the hash.
func BenchmarkHashFree(b *testing.B) {
	for _, fields := range []int{10_000, 1_000_000} {
		b.Run(fmt.Sprintf("fields=%d", fields), func(b *testing.B) {
			for b.Loop() {
				b.StopTimer()
				h, _ := benchHash(b, fields)
				b.StartTimer()
				for d := Detach(h.e); !FreeStep(h.a, &d, 512); {
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/float64(fields), "ns/field")
		})
	}
}

func TestHashBytesPerField(t *testing.T) {
	const fields = 20_000
	h, _ := benchHash(t, fields)
	if got := float64(h.a.Used()) / fields; got > 44 {
		t.Errorf("a field of 12 + 16 bytes takes %.1f bytes in a large hash, more than 44", got)
	}
}

func TestHashAllocatesNothing(t *testing.T) {
	for _, fields := range []int{10, 1000} {
		h, names := benchHash(t, fields)
		long := make([]byte, 60)
		size := 0
		if n := testing.AllocsPerRun(100, func() {
			f, _ := h.Find(names[3])
			size += len(f.Value())
			h.Set(names[3], long, HashLimits{512, 64})
			h.Set(names[3], []byte("1"), HashLimits{512, 64})
			h.Delete(names[4])
			h.Set(names[4], []byte("12345"), HashLimits{512, 64})
			for it := h.Fields(); it.Next(); {
				size += len(it.Field()) + len(it.Value())
			}
			p := table.Page{Remaining: 10}
			for it := h.ScanPage(&p); it.Next(); {
				size++
			}
		}); n != 0 {
			t.Errorf("%d fields: %v allocations", fields, n)
		}
	}
}
