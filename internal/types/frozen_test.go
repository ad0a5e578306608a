package types

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/object"
	"vermilion/internal/storage/streampack"
)

// reader is a Visitor that records what it receives.
type reader struct {
	released int // number of released entries of the current group so far
	content  []string
	text     []byte

	group, consumer string // current group and consumer of a stream
}

func (r *reader) Element(member []byte, expiry int64) {
	r.content = append(r.content, fmt.Sprintf("%s until %d", member, expiry))
}
func (r *reader) Field(name, value []byte, expiry int64) {
	r.content = append(r.content, fmt.Sprintf("%s=%s until %d", name, value, expiry))
}
func (r *reader) Member(m []byte, s float64) {
	r.content = append(r.content, fmt.Sprintf("%s=%g", m, s))
}
func (r *reader) Text(chunk []byte) { r.text = append(r.text, chunk...) }

func (r *reader) Block(pack []byte) {
	for pos := listpack.First(pack); pos != listpack.End; pos = listpack.Next(pack, pos) {
		r.content = append(r.content, string(listpack.GetBytes(pack, pos, make([]byte, 20))))
	}
}

func (r *reader) note(format string, args ...any) {
	r.content = append(r.content, fmt.Sprintf(format, args...))
}

func (r *reader) StreamPack(master StreamID, pack []byte) {
	for it := streampack.Entries(pack, master); it.Next(); {
		if !it.Deleted {
			r.note("%v %s", it.ID, pairsOf(&it.Entry))
		}
	}
}
func (r *reader) StreamInfo(i StreamInfo, groups int) { r.note("%v %d", i, groups) }
func (r *reader) StreamGroup(g GroupInfo) {
	r.group = string(g.Name)
	r.note("group %s %v %d %d", g.Name, g.Last, g.EntriesRead, g.Pending)
}
func (r *reader) StreamPending(p Delivery) { r.note("pending %s %v", r.group, p) }
func (r *reader) StreamConsumers(n int)    { r.note("consumers %s %d", r.group, n) }
func (r *reader) StreamConsumer(c ConsumerInfo) {
	r.consumer = string(c.Name)
	r.note("consumer %s/%s %d %d %d", r.group, c.Name, c.SeenMs, c.ActiveMs, c.Pending)
}
func (r *reader) StreamOwned(p Delivery) { r.note("%s/%s %v", r.group, r.consumer, p) }
func (r *reader) StreamIdempotency(i Idempotency) {
	for _, p := range i.Producers {
		for n := range p.Records {
			p.Records[n].Deleted = false // a snapshot may report a newer state for this flag
		}
	}
	r.note("idempotency %v", i)
}
func (r *reader) StreamReleasedCount(n int) {
	r.released = 0
	r.note("released %s %d", r.group, n)
}
func (r *reader) StreamReleased(p Delivery) {
	r.released++
	r.note("released %s #%d %v", r.group, r.released, p)
}

func (r *reader) Object(t entry.Type, _ int, _ func(object.Writer)) { r.note("%s", t) }
func (r *reader) ObjectPart(func(object.Writer))                    { r.note("part") }

func (r *reader) ArrayLast(i uint64) { r.note("last %d", i) }
func (r *reader) ArrayValue(i uint64, v ArrayValue) {
	var buf [32]byte
	r.note("%d: %s", i, v.Text(&buf))
}

// subject is a value that is modified randomly while it is being read.
type subject struct {
	t    *rapid.T
	a    *arena.Arena
	e    entry.Entry
	fill ListFill
}

// newSubject creates a value of type typ in arena a, with its entry in block r.
func newSubject(t *rapid.T, a *arena.Arena, typ entry.Type) (s *subject, r arena.Ref) {
	enc := map[entry.Type]entry.Encoding{
		entry.Hash: entry.HashTable, entry.Set: entry.HashTable, entry.ZSet: entry.SkipList, entry.List: entry.QuickList,
		entry.Stream: entry.Native, entry.Array: entry.Native,
	}[typ]
	shape := entry.Shape{Type: typ, Encoding: enc, KeyLen: 1}
	r = a.Alloc(shape.Size())
	s = &subject{t: t, a: a, e: shape.Init(a, r, []byte("k"))}
	s.fill = rapid.SampledFrom([]ListFill{-2, -1, 1, 5, 128}).Draw(t, "fill")
	s.fresh()
	return s, r
}

// fresh gives the entry, which must have no value, a new value.
func (s *subject) fresh() {
	switch s.e.Type() {
	case entry.Hash, entry.Set:
		s.e.SetEncoding(entry.HashTable)
		s.e.SetRoot(newRootTable(s.a))
	case entry.ZSet:
		s.e.SetRoot(newZSetRoot(s.a))
	case entry.List:
		s.e.SetRoot(NewList(s.a))
	case entry.Stream:
		s.e.SetRoot(NewStream(s.a))
		StreamOf(s.a, s.e).SetIdempotency(IdempotencySettings{1, 3})
	case entry.Array:
		s.e.SetRoot(NewArray(s.a, smallSlices))
	}
	for i := range rapid.IntRange(1, 300).Draw(s.t, "elements") {
		s.put(fmt.Sprint("m", i), fmt.Sprint(i))
	}
	if s.e.Type() == entry.List {
		for i := 0; rootOf(s.a, s.e.Root()) == nil; i++ {
			s.put(strings.Repeat("x", 700), fmt.Sprint(i))
		}
	}
}

// put adds or updates an element.
func (s *subject) put(name, value string) {
	switch s.e.Type() {
	case entry.Hash:
		HashOf(s.a, s.e).SetWithExpiry([]byte(name), []byte(value), int64(len(value)%4), HashLimits{})
	case entry.Set:
		SetOf(s.a, s.e).Add([]byte(name), SetLimits{})
	case entry.ZSet:
		ZSetOf(s.a, s.e).Add([]byte(name), float64(len(name)*1000+len(value)), 0, ZSetLimits{})
	case entry.List:
		ListOf(s.a, s.e).Push(Tail, []byte(name), s.fill)
	case entry.Stream:
		st := StreamOf(s.a, s.e)
		id, _ := st.Info().Last.Next()
		st.Append(id, [][]byte{[]byte(name), []byte(value)}, StreamLimits{Entries: 10})
	case entry.Array:
		i, _ := strconv.ParseUint(name[1:], 10, 64)
		ArrayOf(s.a, s.e).Set(i*i/7, []byte(value), smallSlices)
	}
}

// change applies one random operation to the value.
func (s *subject) change() {
	CompressNodes(s.a, s.e, NodePolicy{Depth: 1, Force: true}, rapid.IntRange(0, 20).Draw(s.t, "nodes"))
	n := rapid.IntRange(0, 600).Draw(s.t, "n")
	many := rapid.SampledFrom([]int{1, 1, 5, 100}).Draw(s.t, "many")
	op := rapid.IntRange(0, 9).Draw(s.t, "op")
	switch s.e.Type() {
	case entry.List:
		s.changeList(op, n, many)
	case entry.Stream:
		s.changeStream(op, n, many)
	case entry.Array:
		s.changeArray(op, n, many)
	default:
		s.changeTable(op, n, many)
	}
}

func (s *subject) changeTable(op, n, many int) {
	for i := range many {
		name := fmt.Sprint("m", n+i)
		switch {
		case op < 4:
			s.put(name, strings.Repeat("v", op*(n%60)))
		case s.len() <= 1: // removing the last element deletes the key
		case s.e.Type() == entry.Hash:
			s.changeFields(op, name, many)
		case s.e.Type() == entry.Set && op == 9 && many == 100:
			stay := NewTempSet(s.a, entry.IntSet)
			stay.Add([]byte(name), SetLimits{})
			SetOf(s.a, s.e).Replace(stay)
		case s.e.Type() == entry.Set:
			SetOf(s.a, s.e).Remove([]byte(name))
		case op < 7:
			ZSetOf(s.a, s.e).Remove([]byte(name))
		case op == 7:
			z := ZSetOf(s.a, s.e)
			from := n % (z.Len() - 1)
			z.RemoveRange(from, min(z.Len()-1, from+many))
			return
		default:
			ZSetOf(s.a, s.e).Add([]byte(name), float64(n), ZAddIncr, ZSetLimits{})
		}
	}
}

func (s *subject) changeFields(op int, name string, many int) {
	h := HashOf(s.a, s.e)
	_, there := h.Find([]byte(name))
	switch {
	case op < 7:
		h.Delete([]byte(name))
	case op == 7 && there:
		h.AllowExpiry()
		h.SetExpiry([]byte(name), int64(many%3))
	case op == 8:
		h.SetKeepTTL([]byte(name), []byte(name), HashLimits{})
	case s.e.Encoding().Expiring():
		Expire(s.a, s.e, 2, min(many, s.len()-1), func([]byte) {})
	}
}

func (s *subject) changeList(op, n, many int) {
	l := ListOf(s.a, s.e)
	val := []byte(fmt.Sprint("m", n))
	if n%7 == 0 {
		val = []byte(strings.Repeat("y", n*8))
	}
	for range many {
		at := n * 31 % l.Len()
		some := l.Index(at)
		pivot := slices.Clone(some.Bytes())
		switch {
		case op == 0, op == 1:
			l.Push(ListEnd(op), val, s.fill)
		case op == 2:
			l.Insert(pivot, val, ListEnd(n%2), s.fill)
		case op == 3:
			l.Set(at, val, s.fill)
		case l.Len() <= 1: // removing the last element deletes the key
		case op < 7:
			l.Drop(ListEnd(op % 2))
		case op == 7:
			l.DeleteRange(at, min(l.Len()-at, l.Len()-1, many))
		default:
			l.Remove(ListEnd(op%2), pivot, 3)
			if l.Len() == 0 {
				l.Push(Head, val, s.fill)
			}
		}
	}
}

func (s *subject) changeStream(op, n, many int) {
	st := StreamOf(s.a, s.e)
	name := []byte(fmt.Sprint("n", n%4))
	g := st.Group(name)
	if g.IsNil() {
		g = st.NewGroup(name, StreamID{}, -1)
	}
	c := g.Consumer(name)
	if c.IsNil() {
		c = g.NewConsumer(name, int64(n))
	}
	last := st.Info().Last
	switch op {
	case 0:
		st.RecordIID(name, []byte(fmt.Sprint(n%5)), last)
	case 1:
		st.CountDuplicate()
	}
	if op == 9 {
		switch n % 7 {
		case 5:
			st.SetIdempotency(IdempotencySettings{n, n % 10})
		case 0:
			st.DropGroup(g)
		case 1:
			g.DropConsumer(c)
		case 2:
			st.Trim(StreamTrim{MaxLen: uint64(n)})
		case 3:
			st.SetLast(last, last, 5)
		case 4:
			st.Trim(StreamTrim{ByID: true, MinID: StreamID{Seq: last.Seq / 2}, Approx: true})
		}
		return
	}
	for i := range many {
		id := StreamID{Seq: uint64(n+i) % (last.Seq + 1)}
		switch {
		case op < 2:
			s.put(fmt.Sprint("m", n%3), fmt.Sprint(i))
		case op == 2:
			st.Delete(id)
		case op == 3 && g.Pending(id).IsNil():
			g.AddReleased(id, uint64(i))
		case op == 4 && !g.Pending(id).IsNil():
			g.Release(g.Pending(id), uint64(i))
		case op < 7:
			g.Deliver(id, c, int64(n), uint64(i))
		default:
			if p := g.Pending(id); !p.IsNil() {
				g.Acknowledge(p)
			}
		}
	}
	other := []byte("other")
	if to := g.Consumer(other); to.IsNil() {
		g.NewConsumer(other, 1)
	} else if op == 6 {
		g.Deliver(StreamID{Seq: uint64(n) % (last.Seq + 1)}, to, 1, 1)
	}
	g.SetLast(last, int64(n))
}

func (s *subject) changeArray(op, n, many int) {
	x := ArrayOf(s.a, s.e)
	switch from := uint64(n * n / 7); {
	case op < 5:
		for i := range many {
			s.put(fmt.Sprint("m", n+i), strings.Repeat("v", op*(n%60)))
		}
		x.SetLast(from)
	case op < 9:
		x.DeleteRange(from, from+uint64(op%2*many), smallSlices)
	default:
		x.DeleteRange(from, from+uint64(many*1000), smallSlices)
	}
	if x.Count() == 0 { // removing the last element deletes the key
		s.put("m1", "1")
	}
}

func (s *subject) len() int {
	if s.e.Type() == entry.Set {
		return SetOf(s.a, s.e).Len()
	}
	return rootTable(s.a, s.e.Root()).Len()
}

// content returns the value in the format that reader records.
func (s *subject) content() []string {
	var r reader
	switch s.e.Type() {
	case entry.Hash:
		for it := HashOf(s.a, s.e).Fields(); it.Next(); {
			r.Field(it.Field(), it.Value(), it.Expiry())
		}
	case entry.Set:
		visitExpiringSet(s.a, s.e, &r)
	case entry.ZSet:
		for it := ZSetOf(s.a, s.e).Members(); it.Next(); {
			r.Member(it.Member(), it.Score())
		}
	case entry.List:
		ListOf(s.a, s.e).Blocks(r.Block)
		return r.content
	case entry.Stream:
		visitViaAccessors(StreamOf(s.a, s.e), &r)
	case entry.Array:
		Visit(s.a, s.e, &r)
	}
	slices.Sort(r.content)
	return r.content
}

// TestFrozen checks that the reader of a frozen value sees its original state despite concurrent writes: each element
// once, and list elements in order. It also checks for leaks, including when reading is canceled.
func TestFrozen(t *testing.T) {
	for _, typ := range []entry.Type{entry.Hash, entry.Set, entry.ZSet, entry.List, entry.Stream, entry.Array} {
		t.Run(typ.String(), func(t *testing.T) {
			a := pairsArena(t)
			rapid.Check(t, func(t *rapid.T) {
				a.Attached = nil // a failed check leaves state behind
				testFrozen(t, a, typ)
			})
		})
	}
}

func testFrozen(t *rapid.T, a *arena.Arena, typ entry.Type) {
	before := a.Used()
	s, r := newSubject(t, a, typ)
	for range rapid.IntRange(1, 2).Draw(t, "snapshots") {
		for range rapid.IntRange(0, 10).Draw(t, "before") {
			s.change()
		}
		if s.e.Type() == entry.List && rootOf(s.a, s.e.Root()) == nil {
			break
		}
		var got reader
		want, f := s.content(), Freeze(s.a, s.e)
		elements := len(want)
		if typ == entry.Array {
			elements-- // do not count the ArrayLast call
		}
		if (typ != entry.Stream && f.Len() != elements) || f.Type() != typ || string(f.Key()) != "k" {
			t.Fatalf("%s of length %d was frozen as %s %q of length %d", typ, len(want), f.Type(), f.Key(), f.Len())
		}
		cut := rapid.SampledFrom([]int{1000, 1000, 1000, 3}).Draw(t, "cut")
		for done := false; !done; cut-- {
			switch rapid.IntRange(0, 19).Draw(t, "turn") {
			case 0:
				Free(s.a, s.e)
				s.fresh()
			case 1, 2, 3, 4:
				done = f.Step(rapid.IntRange(1, 20).Draw(t, "max"), &got)
			default:
				s.change()
			}
			if cut == 0 {
				for !f.Cancel(rapid.IntRange(1, 20).Draw(t, "max")) {
				}
				break
			}
		}
		if s.e.Type() != entry.List {
			slices.Sort(got.content)
		}
		if cut > 0 && !slices.Equal(got.content, want) {
			t.Fatalf("%d elements were read: %.200q\n%d were frozen: %.200q", len(got.content), got.content, len(want), want)
		}
		if n := len(stateOf(s.a).frozen); n != 0 {
			t.Fatalf("%d values are still frozen", n)
		}
	}
	s.change() // encounters a stale frozen flag
	Free(s.a, s.e)
	a.Free(r)
	if a.Used() != before {
		t.Fatalf("leaked %d bytes", a.Used()-before)
	}
}

// TestFrozenNeighbor checks that the neighboring listpack is preserved when an insertion overflows into it.
func TestFrozenNeighbor(t *testing.T) {
	m := newListModel(t, 3)
	for i := range 5 {
		m.push(Tail, fmt.Sprint("m", i))
	}
	f := Freeze(m.a, m.l.e)
	m.insert("m2", "new", Tail) // after the third and last element of its listpack
	var r reader
	for !f.Step(1, &r) {
	}
	if want := []string{"m0", "m1", "m2", "m3", "m4"}; !slices.Equal(r.content, want) || f.NumItems() != 2 {
		t.Fatalf("%q was read in %d listpacks", r.content, f.NumItems())
	}
	m.check()
	m.free()
}
