package types

import (
	"strconv"
	"testing"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
)

// benchEntry returns an entry with the given value in arena a.
func benchEntry(a *arena.Arena, t entry.Type, enc entry.Encoding, root arena.Ref) entry.Entry {
	s := entry.Shape{Type: t, Encoding: enc}
	e := s.Init(a, a.Alloc(s.Size()), nil)
	e.SetRoot(root)
	return e
}

// BenchmarkChange measures writes to a large value that is not frozen, which should cost only a flag check.
func BenchmarkChange(b *testing.B) {
	const n = 10_000
	names := make([][]byte, n)
	for i := range names {
		names[i] = []byte("member:" + strconv.Itoa(i))
	}
	val := []byte("value")
	a, err := arena.New(arena.MaxSize)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = a.Release() }()
	h := HashOf(a, benchEntry(a, entry.Hash, entry.Listpack, NewHash(a)))
	s := SetOf(a, benchEntry(a, entry.Set, entry.HashTable, newRootTable(a)))
	z := ZSetOf(a, benchEntry(a, entry.ZSet, entry.SkipList, newZSetRoot(a)))
	l := ListOf(a, benchEntry(a, entry.List, entry.QuickList, NewList(a)))
	for i, name := range names {
		h.Set(name, val, HashLimits{})
		s.Add(name, SetLimits{})
		z.Add(name, float64(i), 0, ZSetLimits{})
		l.Push(Tail, name, -2)
	}
	for _, bench := range []struct {
		name string
		f    func(i int)
	}{
		{"HSET", func(i int) { h.Set(names[i%n], val, HashLimits{}) }},
		{"SREM+SADD", func(i int) { s.Remove(names[i%n]); s.Add(names[i%n], SetLimits{}) }},
		{"ZADD", func(i int) { z.Add(names[i%n], float64(i), 0, ZSetLimits{}) }},
		{"LPUSH+LPOP", func(i int) { l.Push(Head, val, -2); l.Drop(Head) }},
		{"LPUSH+RPOP", func(i int) { l.Push(Head, val, -2); l.Drop(Tail) }},
	} {
		b.Run(bench.name, func(b *testing.B) {
			b.ReportAllocs()
			for i := 0; b.Loop(); i++ {
				bench.f(i)
			}
		})
	}
}
