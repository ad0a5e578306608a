package keyspace

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/streampack"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/types"
)

const bigNames = 15 // number of keys with large values

// bigKinds are the types of the large values, indexed by key number.
var bigKinds = [...]entry.Type{entry.Set, entry.Hash, entry.ZSet, entry.List, entry.String, entry.Stream}

// makeBig creates k, which must not exist, with a value that a snapshot has to freeze.
func makeBig(w *Worker, db *DB, k Key, kind entry.Type, rng *rand.Rand) {
	n := 1200 + rng.IntN(2000)
	a := db.Arena(k)
	switch kind {
	case entry.String:
		b := db.Resize(w, k, entry.Entry{}, n*120)
		for i := range b {
			b[i] = byte(i >> 4)
		}
	case entry.Set:
		enc, root := types.NewSet(a, []byte("x"), 1, types.SetLimits{})
		s := types.SetOf(a, db.Add(w, k, entry.Set, enc, root))
		for i := range n {
			s.Add(fmt.Appendf(nil, "m%d", i), types.SetLimits{})
		}
	case entry.Hash:
		h := types.HashOf(a, db.Add(w, k, entry.Hash, entry.Listpack, types.NewHash(a)))
		for i := range n {
			h.Set(fmt.Appendf(nil, "m%d", i), []byte("old"), limits)
		}
	case entry.ZSet:
		enc, root := types.NewZSet(a, []byte("x"), types.ZSetLimits{})
		z := types.ZSetOf(a, db.Add(w, k, entry.ZSet, enc, root))
		for i := range n {
			z.Add(fmt.Appendf(nil, "m%d", i), float64(i%50), 0, types.ZSetLimits{})
		}
	case entry.Stream:
		s := types.StreamOf(a, db.Add(w, k, entry.Stream, entry.Native, types.NewStream(a)))
		g := s.NewGroup([]byte("g"), types.StreamID{}, 0)
		c := g.NewConsumer([]byte("c"), 1)
		for i := range n {
			id := types.StreamID{Ms: uint64(i + 1)}
			s.Append(id, [][]byte{[]byte("m"), fmt.Appendf(nil, "a value of some length: m%d", i)}, types.StreamLimits{Entries: 20})
			g.Deliver(id, c, 1, 1)
		}
	case entry.List:
		l := types.ListOf(a, db.Add(w, k, entry.List, entry.QuickList, types.NewList(a)))
		for i := range n {
			l.Push(types.Tail, fmt.Appendf(nil, "an element of seventy or eighty bytes, so that the list is large enough: m%d", i), -1)
		}
	}
}

// changeBig changes elements of the value at k, whose entry is e.
func changeBig(w *Worker, db *DB, k Key, e entry.Entry, rng *rand.Rand) {
	a := db.Arena(k)
	name := fmt.Appendf(nil, "m%d", rng.IntN(5000))
	switch e.Type() {
	case entry.String:
		n := StringLen(e)
		if rng.IntN(20) == 0 {
			n = max(n+rng.IntN(60_000)-20_000, 2*entry.InlineMax)
			db.Resize(w, k, e, n)
		}
		from := rng.IntN(n)
		to := min(n, from+rng.IntN(100))
		db.PrepareStringWrite(k, e, from, to)
		clear(db.String(w, k, e, nil)[from:to])
	case entry.Set:
		if s := types.SetOf(a, e); rng.IntN(2) == 0 {
			s.Add(name, types.SetLimits{})
		} else if s.Len() > 1 {
			s.Remove(name)
		}
	case entry.Hash:
		if h := types.HashOf(a, e); rng.IntN(2) == 0 {
			h.Set(name, strconv.AppendInt(nil, rng.Int64(), 10), limits)
		} else if h.Len() > 1 {
			h.Delete(name)
		}
	case entry.ZSet:
		switch z := types.ZSetOf(a, e); rng.IntN(8) {
		case 0:
			if from := rng.IntN(z.Len()); from > 0 {
				z.RemoveRange(from, min(z.Len(), from+rng.IntN(20)))
			}
		case 1, 2:
			if z.Len() > 1 {
				z.Remove(name)
			}
		default:
			z.Add(name, rng.Float64(), 0, types.ZSetLimits{})
		}
	case entry.Stream:
		changeStream(types.StreamOf(a, e), rng)
	case entry.List:
		l := types.ListOf(a, e)
		at, end := rng.IntN(l.Len()), types.ListEnd(rng.IntN(2))
		switch op := rng.IntN(20); {
		case op < 8:
			l.Push(end, name, -1)
		case op < 10:
			l.Set(at, name, -1)
		case l.Len() <= 10:
		case op < 19:
			l.Drop(end)
		default:
			l.DeleteRange(at, min(rng.IntN(50), l.Len()-at, l.Len()-1))
		}
	}
}

func changeStream(s types.Stream, rng *rand.Rand) {
	last := s.Info().Last
	id := types.StreamID{Ms: rng.Uint64N(last.Ms + 1)}
	g := s.Group([]byte("g"))
	if g.IsNil() {
		g = s.NewGroup([]byte("g"), last, -1)
		g.NewConsumer([]byte("c"), 1)
	}
	switch c, op := g.Consumer([]byte("c")), rng.IntN(100); {
	case op == 0:
		s.DropGroup(g)
	case op == 1:
		s.Trim(types.StreamTrim{MaxLen: s.Info().Length - s.Info().Length/4})
	case op < 30:
		last.Ms++
		s.Append(last, [][]byte{[]byte("m"), []byte("new")}, types.StreamLimits{Entries: 20})
	case op < 40:
		s.Delete(id)
	case op < 70:
		g.Deliver(id, c, rng.Int64N(1e9), 2)
	default:
		if p := g.Pending(id); !p.IsNil() {
			g.Acknowledge(p)
		}
	}
}

// streamReader records the contents of a stream in v.
type streamReader struct {
	v               *value
	group, consumer string
}

func (r *streamReader) StreamPack(master types.StreamID, pack []byte) {
	for it := streampack.Entries(pack, master); it.Next(); {
		for p := it.Pairs(); !it.Deleted && p.Next(); {
			r.v.list = append(r.v.list, fmt.Sprintf("%v %s=%s", it.ID, p.Name(), p.Value()))
		}
	}
}
func (r *streamReader) StreamInfo(i types.StreamInfo, groups int) {
	r.v.str = fmt.Append(nil, i, groups)
}
func (r *streamReader) StreamGroup(g types.GroupInfo) {
	r.group = string(g.Name)
	r.v.elements["group "+r.group] = fmt.Sprint(g)
}
func (r *streamReader) StreamPending(p types.Delivery) {
	r.v.elements[fmt.Sprint(r.group, " ", p.ID)] = fmt.Sprint(p)
}
func (r *streamReader) StreamConsumers(n int) { r.v.elements["consumers "+r.group] = fmt.Sprint(n) }
func (r *streamReader) StreamConsumer(c types.ConsumerInfo) {
	r.consumer = string(c.Name)
	r.v.elements["consumer "+r.group+"/"+r.consumer] = fmt.Sprint(c)
}
func (r *streamReader) StreamOwned(p types.Delivery) {
	r.v.elements[fmt.Sprint(r.group, "/", r.consumer, " ", p.ID)] = fmt.Sprint(p)
}
func (r *streamReader) StreamReleasedCount(n int) { r.v.elements["released "+r.group] = fmt.Sprint(n) }
func (r *streamReader) StreamReleased(p types.Delivery) {
	r.v.elements["released "+r.group] += fmt.Sprint(p)
}
func (r *streamReader) StreamIdempotency(i types.Idempotency) {
	r.v.elements["idempotency"] = fmt.Sprint(i)
}

// disturbBig applies a random operation to the keys with large values.
func disturbBig(w *Worker, rng *rand.Rand, s *Space) {
	db, dst := s.DB(rng.IntN(len(s.dbs))), s.DB(rng.IntN(len(s.dbs)))
	n := rng.IntN(bigNames)
	k, to := s.Key(fmt.Append(nil, "big", n)), s.Key(fmt.Append(nil, "big", rng.IntN(bigNames)))
	on(w, db, func() {
		e := db.Write(w, k)
		if e.IsNil() {
			makeBig(w, db, k, bigKinds[n%len(bigKinds)], rng)
			return
		}
		switch rng.IntN(60) {
		case 0:
			db.Delete(w, k, rng.IntN(2) == 0)
		case 1:
			db.SetString(w, k, []byte("a string"), KeepExpiry)
			db.Delete(w, k, false)
		case 2:
			db.SetExpiry(w, k, e, w.Now+rng.Int64N(1e6))
		case 3:
			db.Persist(w, k, e)
		case 4:
			if db != dst || (n%len(bigKinds) == 0 && string(k.Name) != string(to.Name)) {
				dst.Delete(w, to, rng.IntN(2) == 0)
				db.Transfer(w, k, dst, to)
			}
		case 5:
			if db != dst {
				dst.Delete(w, k, false)
				db.Copy(w, k, dst, k)
			}
		default:
			for range 40 {
				changeBig(w, db, k, e, rng)
			}
		}
	}, k, to)
}

// TestBigSnapshotIsPointInTime reads large values in steps while other workers change, delete and move them.
func TestBigSnapshotIsPointInTime(t *testing.T) {
	s, w := newSpace(t, 4, 2)
	var stop atomic.Bool
	var turns atomic.Int64
	var all sync.WaitGroup
	seed := campaign.Seed(t)
	for i := range 3 {
		all.Go(func() {
			rng := rand.New(rand.NewPCG(seed+uint64(i), 61))
			w := s.NewWorker()
			w.Now, w.Rng = 1_700_000_000_000, rng
			for turn := 1; !stop.Load(); turn++ {
				turns.Add(1)
				if turn%400 == 0 {
					exclusively(w, func() {
						switch rng.IntN(6) {
						case 0:
							s.FlushAll(w, true)
						case 1:
							s.Flush(w, s.DB(rng.IntN(2)), rng.IntN(2) == 0)
						default:
							s.Swap(w, s.DB(0), s.DB(1))
						}
					})
				}
				disturbBig(w, rng, s)
			}
		})
	}
	others := func(n int64) { // waits until the other workers have made n changes
		for until := turns.Load() + n; turns.Load() < until; {
			runtime.Gosched()
		}
	}
	bigs := 0
	for round := range 8 {
		others(40)
		want, got := begin(t, s, w)
		steps, cut := 0, 1+round*7
		got.pace = func() bool {
			steps++
			if steps%8 == 0 {
				others(int64(round % 3))
			}
			return round%4 != 1 || steps < cut
		}
		complete := got.snapshot.Walk(w)
		got.snapshot.End(w)
		got.compare(want, complete)
		bigs += got.bigs
		exclusively(w, func() {
			if n := frozenValues(s); n != 0 {
				t.Errorf("%d values are frozen after the snapshot", n)
			}
			if err := audit(s); err != nil {
				t.Error(err)
			}
		})
		if t.Failed() {
			t.Errorf("round %d", round)
			break
		}
	}
	stop.Store(true)
	all.Wait()
	if bigs < 30 {
		t.Errorf("only %d large values were received", bigs)
	}
}

// TestBigIsDisturbed applies each possible operation to a large value of each type, after the snapshot has started to
// read the first of them.
func TestBigIsDisturbed(t *testing.T) {
	each := func(f func(s *Space, w *Worker, db *DB, k Key)) func(s *Space, w *Worker) {
		return func(s *Space, w *Worker) {
			for i := range bigKinds {
				k, to := s.Key(fmt.Append(nil, "k", i)), s.Key(fmt.Append(nil, "to", i))
				on(w, s.DB(0), func() { f(s, w, s.DB(0), k) }, k, to)
			}
		}
	}
	for name, disturb := range map[string]func(s *Space, w *Worker){
		"delete": each(func(s *Space, w *Worker, db *DB, k Key) { db.Delete(w, k, false) }),
		"unlink": each(func(s *Space, w *Worker, db *DB, k Key) { db.Delete(w, k, true) }),
		"write":  each(func(s *Space, w *Worker, db *DB, k Key) { changeBig(w, db, k, db.Write(w, k), w.Rng) }),
		"overwrite": each(func(s *Space, w *Worker, db *DB, k Key) {
			db.SetString(w, k, make([]byte, 300_000), NoExpiry)
		}),
		"expire": each(func(s *Space, w *Worker, db *DB, k Key) {
			db.SetExpiry(w, k, db.Write(w, k), w.Now-1)
			db.Read(w, k)
		}),
		"rename and write": each(func(s *Space, w *Worker, db *DB, k Key) {
			to := s.Key([]byte("to" + string(k.Name[1:])))
			db.Transfer(w, k, db, to)
			changeBig(w, db, to, db.Write(w, to), w.Rng)
		}),
		"move and write": each(func(s *Space, w *Worker, db *DB, k Key) {
			db.Transfer(w, k, s.DB(1), k)
			changeBig(w, s.DB(1), k, s.DB(1).Write(w, k), w.Rng)
		}),
		"cut off and grow": each(func(s *Space, w *Worker, db *DB, k Key) {
			if e := db.Write(w, k); e.Type() == entry.String {
				n := StringLen(e)
				db.Resize(w, k, e, n/2)
				db.Resize(w, k, db.Write(w, k), 3*n)
				db.Resize(w, k, db.Write(w, k), 10)
			}
		}),
		"flush in the background": func(s *Space, w *Worker) {
			exclusively(w, func() { s.Flush(w, s.DB(0), true) })
			s.FreeTrash(w)
		},
		"flush":     func(s *Space, w *Worker) { exclusively(w, func() { s.Flush(w, s.DB(0), false) }) },
		"flush all": func(s *Space, w *Worker) { exclusively(w, func() { s.FlushAll(w, true) }) },
		"flush in the background, then all": func(s *Space, w *Worker) {
			exclusively(w, func() { s.Flush(w, s.DB(0), true) })
			exclusively(w, func() { s.FlushAll(w, true) })
		},
	} {
		t.Run(name, func(t *testing.T) {
			for _, cut := range []int{0, 8} {
				testDisturbed(t, disturb, cut)
			}
		})
	}
}

// testDisturbed aborts the snapshot after cut steps, unless cut is 0.
func testDisturbed(t *testing.T, disturb func(s *Space, w *Worker), cut int) {
	s, w := newSpace(t, 2, 2)
	w.Rng = rand.New(rand.NewPCG(5, 5))
	for i, kind := range bigKinds {
		k := s.Key(fmt.Append(nil, "k", i))
		on(w, s.DB(0), func() { makeBig(w, s.DB(0), k, kind, w.Rng) }, k)
		on(w, s.DB(1), func() { s.DB(1).SetInteger(w, s.Key([]byte("stays")), 1, NoExpiry) }, s.Key([]byte("stays")))
	}
	want, got := begin(t, s, w)
	steps, at := 0, 0
	got.pace = func() bool {
		steps++
		if got.f != nil && at == 0 {
			at = steps
			disturb(s, w)
		}
		return cut == 0 || steps < at+cut
	}
	complete := got.snapshot.Walk(w)
	got.snapshot.End(w)
	got.compare(want, complete)
	if complete == (cut != 0) || at == 0 {
		t.Errorf("aborted after %d of %d steps, Walk = %v", cut, steps, complete)
	}
	s.FreeTrash(w)
	exclusively(w, func() {
		if err := audit(s); err != nil {
			t.Error(err)
		}
		s.Flush(w, s.DB(0), false)
	})
	if n := len(got.snapshot.queue); n != 0 && got.snapshot.isCurrent() {
		t.Errorf("%d values are still queued", n)
	}
}
