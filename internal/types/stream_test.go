package types

import (
	"fmt"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/streampack"
)

func idOf(ms, seq uint64) StreamID { return StreamID{Ms: ms, Seq: seq} }

func pairsOf(e *streampack.Entry) (text string) {
	for p := e.Pairs(); p.Next(); {
		text += fmt.Sprintf("%q=%q ", p.Name(), p.Value())
	}
	return text
}

// visitViaAccessors passes a stream to r using the stream's accessors, as a reference for Visit.
func visitViaAccessors(s Stream, r *reader) {
	for it := s.Range(StreamID{}, streampack.MaxID, false); it.Next(); {
		r.note("%v %s", it.ID, pairsOf(&it.Entry))
	}
	r.StreamInfo(s.Info(), s.Groups())
	s.EachGroup(func(g Group) {
		read := min(g.EntriesRead(), int64(s.Info().Added))
		r.StreamGroup(GroupInfo{g.Name(), g.Last(), read, g.EntriesRead() - read, g.Len()})
		for it := g.PendingFrom(StreamID{}); it.Next(); {
			r.StreamPending(Delivery{it.ID(), it.Delivered(), it.Count()})
		}
		r.StreamConsumers(g.Consumers())
		g.EachConsumer(func(c Consumer) {
			r.StreamConsumer(ConsumerInfo{c.Name(), c.Seen(), c.Active(), c.Len()})
			for it := c.PendingFrom(StreamID{}); it.Next(); {
				r.StreamOwned(Delivery{it.ID(), it.Delivered(), it.Count()})
			}
		})
		r.StreamReleasedCount(g.Released())
		for it := g.ClaimQueue(); it.Next() && it.Consumer().IsNil(); {
			r.StreamReleased(Delivery{it.ID(), 0, it.Count()})
		}
	})
	r.StreamIdempotency(idempotencyOf(s.a, s.root()))
}

// streamModel pairs a stream with its expected entries.
type streamModel struct {
	t     *rapid.T
	s     Stream
	limit StreamLimits
	all   []modelStreamEntry
	info  StreamInfo
}

type modelStreamEntry struct {
	id   StreamID
	text string
}

func (m *streamModel) add() {
	id := m.info.Last
	id.Seq += rapid.Uint64Range(1, 3).Draw(m.t, "seq")
	if rapid.IntRange(0, 5).Draw(m.t, "next ms") == 0 {
		id = StreamID{Ms: id.Ms + 1}
	}
	var pairs [][]byte
	text := ""
	for i := range rapid.IntRange(1, 3).Draw(m.t, "fields") {
		name, value := fmt.Sprint("f", i), rapid.StringN(0, 50, -1).Draw(m.t, "value")
		pairs = append(pairs, []byte(name), []byte(value))
		text += fmt.Sprintf("%q=%q ", name, value)
	}
	m.s.Append(id, pairs, m.limit)
	m.all = append(m.all, modelStreamEntry{id, text})
	m.info.Last = id
	m.info.Added++
}

// anyID returns the ID of an entry in the model, or a nearby ID.
func (m *streamModel) anyID() StreamID {
	return idOf(rapid.Uint64Range(0, m.info.Last.Ms+1).Draw(m.t, "ms"), rapid.Uint64Range(0, 12).Draw(m.t, "id"))
}

func (m *streamModel) step() {
	switch op := rapid.IntRange(0, 19).Draw(m.t, "op"); {
	case op < 12:
		m.add()
	case op < 17 && len(m.all) > 0:
		id := m.anyID()
		if op > 12 {
			id = rapid.SampledFrom(m.all).Draw(m.t, "entry").id
		}
		i := slices.IndexFunc(m.all, func(e modelStreamEntry) bool { return e.id == id })
		if m.s.Delete(id) != (i >= 0) {
			m.t.Fatalf("Delete(%v) disagrees with the model, where the entry has index %d", id, i)
		}
		if i >= 0 {
			m.all = slices.Delete(m.all, i, i+1)
			if m.info.MaxDeleted.Less(id) {
				m.info.MaxDeleted = id
			}
		}
	case op == 17:
		most := rapid.IntRange(0, 30).Draw(m.t, "most")
		m.trimmed(StreamTrim{MaxLen: uint64(most)}, max(0, len(m.all)-most))
	case op == 18:
		id := m.anyID()
		n := slices.IndexFunc(m.all, func(e modelStreamEntry) bool { return !e.id.Less(id) })
		if n < 0 {
			n = len(m.all)
		}
		m.trimmed(StreamTrim{ByID: true, MinID: id}, n)
	}
}

// trimmed trims the stream approximately and then exactly, and expects want entries to be removed in total.
func (m *streamModel) trimmed(t StreamTrim, want int) {
	t.Approx, t.Limit = true, rapid.Int64Range(0, 20).Draw(m.t, "limit")
	n, _ := m.s.Trim(t)
	if int(n) > want || (t.Limit != 0 && n > t.Limit) {
		m.t.Fatalf("%+v: removed %d of %d entries", t, n, want)
	}
	t.Approx, t.Limit = false, 0
	more, _ := m.s.Trim(t)
	n += more
	if int(n) != want {
		m.t.Fatalf("%+v: removed %d entries, want %d", t, n, want)
	}
	m.all = m.all[n:]
}

func (m *streamModel) check() {
	m.info.Length, m.info.First = uint64(len(m.all)), StreamID{}
	if len(m.all) > 0 {
		m.info.First = m.all[0].id
	}
	if got := m.s.Info(); got != m.info {
		m.t.Fatalf("got %+v, want %+v", got, m.info)
	}
	first, last, back := m.anyID(), m.anyID(), rapid.Bool().Draw(m.t, "back")
	if rapid.Bool().Draw(m.t, "whole") {
		first, last = StreamID{}, streampack.MaxID
	}
	var got, want []modelStreamEntry
	for it := m.s.Range(first, last, back); it.Next(); {
		got = append(got, modelStreamEntry{it.ID, pairsOf(&it.Entry)})
	}
	for _, e := range m.all {
		if !e.id.Less(first) && !last.Less(e.id) {
			want = append(want, e)
		}
	}
	if back {
		slices.Reverse(want)
	}
	if !slices.Equal(got, want) {
		m.t.Fatalf("range [%v, %v], reverse %v: got %v, want %v", first, last, back, got, want)
	}
}

// newStream creates a stream in arena a and returns a function that frees it.
func newStream(a *arena.Arena) (s Stream, free func()) {
	temp := NewTempStream(a)
	return temp.Stream, temp.Free
}

// TestStreamAgainstSlice compares a stream with a slice of entries.
func TestStreamAgainstSlice(t *testing.T) {
	a := pairsArena(t)
	rapid.Check(t, func(t *rapid.T) {
		before := a.Used()
		s, free := newStream(a)
		m := &streamModel{t: t, s: s}
		m.limit = rapid.SampledFrom([]StreamLimits{{Entries: 1}, {Entries: 5}, {Bytes: 100}, {Bytes: 4096, Entries: 100}, {}}).Draw(t, "limits")
		for range rapid.IntRange(0, 150).Draw(t, "steps") {
			m.step()
			CompressNodes(a, s.e, NodePolicy{Depth: 1, Force: true}, rapid.IntRange(0, 3).Draw(t, "nodes"))
			m.check()
		}
		free()
		if a.Used() != before || compressedIn(a).nodes != 0 {
			t.Fatalf("leaked %d bytes", a.Used()-before)
		}
	})
}

// TestStreamCopies checks that a copy of a stream, and a stream rebuilt from Visit, equal the original and can be
// freed.
func TestStreamCopies(t *testing.T) {
	a := pairsArena(t)
	rapid.Check(t, func(t *rapid.T) {
		before := a.Used()
		s, r := newSubject(t, a, entry.Stream)
		for range rapid.IntRange(0, 40).Draw(t, "changes") {
			s.change()
		}
		want := s.content()

		shape := entry.ShapeOf(s.e)
		copied := a.Alloc(shape.Size())
		twin := shape.Init(a, copied, []byte("k"))
		Copy(a, twin, a, s.e)
		if got := (&subject{t: t, a: a, e: twin}).content(); !slices.Equal(got, want) {
			t.Fatalf("the copy is %q, want %q", got, want)
		}
		for d := Detach(twin); !FreeStep(a, &d, rapid.IntRange(1, 50).Draw(t, "step")); {
		}
		a.Free(copied)

		temp := NewTempStream(a)
		StreamOf(a, s.e).Visit(&streamBuilder{t: t, to: &temp})
		if got := (&subject{t: t, a: a, e: temp.holder}).content(); !slices.Equal(got, want) {
			t.Fatalf("built value = %q, want %q", got, want)
		}
		temp.Free()
		Free(a, s.e)
		a.Free(r)
		if a.Used() != before {
			t.Fatalf("leaked %d bytes", a.Used()-before)
		}
	})
}

// streamBuilder is a StreamVisitor that rebuilds the stream that it receives.
type streamBuilder struct {
	t  *rapid.T
	to *TempStream
}

func (b *streamBuilder) StreamPack(master StreamID, pack []byte) {
	if !b.to.AppendPack(master, pack) {
		b.t.Fatalf("pack %v was rejected", master)
	}
}

func (b *streamBuilder) StreamInfo(i StreamInfo, _ int) {
	if !b.to.Finish(i.Last, i.MaxDeleted, i.Added) {
		b.t.Fatalf("Finish rejected %+v", i)
	}
}
func (b *streamBuilder) StreamGroup(g GroupInfo)  { b.to.AddGroup(g.Name, g.Last, g.EntriesRead) }
func (b *streamBuilder) StreamPending(p Delivery) { b.to.AddPending(p) }
func (b *streamBuilder) StreamConsumers(int)      {}
func (b *streamBuilder) StreamConsumer(c ConsumerInfo) {
	b.to.AddConsumer(c.Name, c.SeenMs, c.ActiveMs)
}
func (b *streamBuilder) StreamOwned(p Delivery) { b.to.AssignPending(p.ID) }
func (b *streamBuilder) StreamIdempotency(i Idempotency) {
	b.to.SetIdempotency(i.IdempotencySettings)
	for _, p := range i.Producers {
		for _, r := range p.Records {
			b.to.AddRecord(p.Name, r.IID, r.ID)
		}
	}
	b.to.SetIdempotencyCounts(i.Added, i.Duplicates)
}
func (b *streamBuilder) StreamReleasedCount(int)   {}
func (b *streamBuilder) StreamReleased(p Delivery) { b.to.Release(p.ID) }

// TestMalformedStreamPacks checks that packs with inconsistent IDs or counts are rejected.
func TestMalformedStreamPacks(t *testing.T) {
	a := pairsArena(t)
	pairs := [][]byte{[]byte("a"), []byte("b")}
	one := streampack.New(nil, pairs)
	two := streampack.Append(slices.Clone(one), idOf(5, 1), idOf(7, 0), pairs)
	twice := streampack.Append(slices.Clone(one), idOf(5, 1), idOf(5, 1), pairs)
	before := streampack.Append(slices.Clone(one), idOf(5, 1), idOf(5, 0), pairs)
	wraps := streampack.Append(slices.Clone(one), idOf(5, 1), idOf(4, math.MaxUint64), pairs)
	uncounted := slices.Clone(one)
	uncounted[6], uncounted[8] = 0, 1 // the header counts the entry as deleted
	for name, test := range map[string]struct {
		master StreamID
		pack   []byte
		ok     bool
	}{
		"good":               {idOf(5, 1), two, true},
		"not behind others":  {idOf(4, 9), one, false},
		"an ID twice":        {idOf(5, 1), twice, false},
		"IDs that descend":   {idOf(5, 1), before, false},
		"IDs before the own": {idOf(5, 1), wraps, false},
		"wrong counts":       {idOf(5, 1), uncounted, false},
	} {
		temp := NewTempStream(a)
		if !temp.AppendPack(idOf(4, 9), one) || temp.AppendPack(test.master, test.pack) != test.ok {
			t.Errorf("%s: unexpected AppendPack result, want %v", name, test.ok)
		}
		if test.ok && (temp.Finish(idOf(6, 9), StreamID{}, 2) || !temp.Finish(idOf(7, 0), StreamID{}, 2)) {
			t.Errorf("%s: accepted a last ID below an entry's ID, or rejected a valid one", name)
		}
		temp.Free()
	}
}
