package keyspace

import (
	"fmt"
	"io"
	"math/rand/v2"
	"runtime"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
	"vermilion/internal/storage/object"
	"vermilion/internal/testutil/campaign"
	"vermilion/internal/types"
)

// dump returns all data, by database and key. The gate must be held exclusively, or no other worker may be active.
func dump(s *Space) map[string]value {
	all := map[string]value{}
	for _, db := range s.dbs {
		for i := range db.partitions {
			p, a := &db.partitions[i], db.s.stripe(i).a
			for b := range p.keys.Buckets() {
				for _, r := range p.keys.Bucket(a, b, nil) {
					e := entry.At(a, r)
					k := s.Key(e.Key())
					all[fmt.Sprint(db.Index, " ", string(e.Key()))] = valueOf(db, k, e)
				}
			}
		}
	}
	return all
}

// recordingSink records what a snapshot delivers.
type recordingSink struct {
	aborted            bool // pace returned false within Direct
	streamReader            // for the current large stream
	types.ArrayVisitor      // unused

	mu    sync.Mutex
	t     *testing.T
	s     *Space
	state map[string]value
	pace  func() bool // called between steps, if not nil

	snapshot *Snapshot
	queued   int // what QueuedBytes returns

	name string        // key of the current large value
	big  value         // its contents so far
	f    *types.Frozen // nil between large values
	bigs int           // number of large values received
}

func (k *recordingSink) Key(_ *Worker, db int, a *arena.Arena, e entry.Entry) {
	k.add(fmt.Sprint(db, " ", string(e.Key())), valueIn(a, e))
}

func (k *recordingSink) add(name string, v value) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if _, twice := k.state[name]; twice {
		k.t.Errorf("the sink received %q twice", name)
	}
	k.state[name] = v
}

func (k *recordingSink) QueuedBytes() int { return k.queued }

func (k *recordingSink) BetweenSteps() bool { return k.pace == nil || k.pace() }

func (k *recordingSink) BeginLarge(db int, f *types.Frozen) {
	if k.f != nil {
		k.t.Errorf("%q begins within %q", f.Key(), k.name)
	}
	k.name, k.f = fmt.Sprint(db, " ", string(f.Key())), f
	k.big = value{expiry: -1, kind: f.Type(), elements: map[string]string{}}
	k.streamReader = streamReader{v: &k.big}
	if ms, ok := f.Expiry(); ok {
		k.big.expiry = ms
	}
}

func (k *recordingSink) element(name, value string) {
	if _, twice := k.big.elements[name]; twice {
		k.t.Errorf("the sink received element %q of %q twice", name, k.name)
	}
	k.big.elements[name] = value
}

func (k *recordingSink) Element(member []byte, _ int64)    { k.element(string(member), "") }
func (k *recordingSink) Field(name, value []byte, _ int64) { k.element(string(name), string(value)) }
func (k *recordingSink) Member(m []byte, s float64)        { k.element(string(m), fmt.Sprint(s)) }
func (k *recordingSink) Text([]byte)                       { k.t.Error("a large string was passed under the lock") }
func (k *recordingSink) ListElement(text []byte)           { k.big.list = append(k.big.list, string(text)) }
func (k *recordingSink) ArrayText(uint64, []byte)          { k.t.Error("saw an array that no step created") }

func (k *recordingSink) Direct(visit func()) bool {
	k.aborted = !k.BetweenSteps()
	visit()
	return !k.aborted
}

// Flat reads a string in parts, and lets the test change the data between them.
func (k *recordingSink) Flat(_ entry.Type, content *io.SectionReader) {
	for part := make([]byte, 30_000); !k.aborted; k.aborted = !k.BetweenSteps() {
		n, err := content.Read(part)
		k.big.str = append(k.big.str, part[:n]...)
		if err != nil {
			return
		}
	}
}

func (k *recordingSink) Object(entry.Type, int, func(object.Writer)) {
	k.t.Error("saw an object that no step created")
}
func (k *recordingSink) ObjectPart(func(object.Writer)) {
	k.t.Error("saw a partial object that no step created")
}

func (k *recordingSink) Block(pack []byte) {
	for pos := listpack.First(pack); pos != listpack.End; pos = listpack.Next(pack, pos) {
		k.big.list = append(k.big.list, string(listpack.GetBytes(pack, pos, make([]byte, 20))))
	}
}

func (k *recordingSink) EndLarge() {
	if n := len(k.big.elements) + len(k.big.str) + len(k.big.list); n != k.f.Len() && k.f.Type() != entry.Stream {
		k.t.Errorf("%q has %d elements, but the sink received %d", k.name, k.f.Len(), n)
	}
	k.add(k.name, k.big)
	k.f = nil
	k.bigs++
}

// begin starts a snapshot, and returns the expected contents and the sink.
func begin(t *testing.T, s *Space, w *Worker) (want map[string]value, got *recordingSink) {
	got = &recordingSink{t: t, s: s, state: map[string]value{}}
	exclusively(w, func() {
		want = dump(s)
		got.snapshot = s.BeginSnapshot(got)
	})
	return want, got
}

func (k *recordingSink) compare(want map[string]value, complete bool) {
	k.t.Helper()
	k.mu.Lock()
	defer k.mu.Unlock()
	if complete && len(k.state) != len(want) {
		k.t.Errorf("the sink received %d keys, want %d", len(k.state), len(want))
	}
	for name, v := range k.state {
		if old, ok := want[name]; !ok || !sameValue(v, old) {
			k.t.Errorf("the sink received %q as %v, want its initial value %v (existed: %v)", name, v, old, ok)
		}
	}
}

// disturb applies random changes until stop is set, and counts them in turns.
func disturb(s *Space, seed uint64, turns *atomic.Int64, stop *atomic.Bool) {
	w := s.NewWorker()
	w.Now = 1_700_000_000_000
	rng := rand.New(rand.NewPCG(seed, 60))
	w.Rng = rng
	for turn := 1; !stop.Load(); turn++ {
		turns.Add(1)
		db, dst := s.DB(rng.IntN(len(s.dbs))), s.DB(rng.IntN(len(s.dbs)))
		k := s.Key([]byte("k" + strconv.Itoa(rng.IntN(800))))
		to := s.Key([]byte("k" + strconv.Itoa(rng.IntN(800))))
		if turn%3000 == 0 {
			exclusively(w, func() {
				switch rng.IntN(6) {
				case 0:
					withMuchData(s, func() { s.FlushAll(w, true) })
				case 1:
					s.Flush(w, db, rng.IntN(2) == 0)
				case 2:
					if staging, err := s.NewStaging(); err == nil {
						fillVolatile(staging, staging.NewWorker(), "k", 300, func(i int) int64 { return w.Now + int64(i) })
						s.ReplaceWith(w, staging)
					}
				default:
					s.Swap(w, db, dst)
				}
			})
			continue
		}
		on(w, db, func() { change(w, rng, db, k, dst, to) }, k, to)
	}
}

func change(w *Worker, rng *rand.Rand, db *DB, k Key, dst *DB, to Key) {
	switch rng.IntN(8) {
	case 0:
		db.Delete(w, k, rng.IntN(2) == 0)
	case 1:
		if e := db.Write(w, k); !e.IsNil() {
			db.SetExpiry(w, k, e, w.Now+rng.Int64N(1e6))
		}
	case 2:
		if e := db.Write(w, k); !e.IsNil() {
			db.Persist(w, k, e)
		}
	case 3:
		if e := db.Peek(k); !e.IsNil() && (db != dst || string(k.Name) != string(to.Name)) {
			dst.Delete(w, to, false)
			if rng.IntN(2) == 0 {
				db.Transfer(w, k, dst, to)
			} else {
				db.Copy(w, k, dst, to)
			}
		}
	case 4:
		e := db.Write(w, k)
		if e.IsNil() {
			e = db.Add(w, k, entry.Hash, entry.Listpack, types.NewHash(db.Arena(k)))
		}
		if e.Type() == entry.Hash {
			h := types.HashOf(db.Arena(k), e)
			h.Set([]byte(strconv.Itoa(rng.IntN(30))), []byte("v"), limits)
		}
	case 5:
		if e := db.Write(w, k); e.IsNil() || e.Type() == entry.String {
			have := 0
			if !e.IsNil() {
				have = StringLen(e)
			}
			if b := db.Resize(w, k, e, have+rng.IntN(500)); len(b) > 0 && len(b) < 6000 {
				b[rng.IntN(len(b))] = byte(rng.IntN(256))
			} else {
				db.Delete(w, k, false)
			}
		}
	default:
		db.SetString(w, k, strconv.AppendInt(nil, rng.Int64N(1e6), 10), NoExpiry)
	}
}

// TestSnapshotIsPointInTime checks that a snapshot delivers every key once, with its initial value, under concurrent
// changes and after aborted snapshots.
func TestSnapshotIsPointInTime(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds")
	}
	s, w := newSpace(t, 4, 3)
	var stop atomic.Bool
	var turns atomic.Int64
	var all sync.WaitGroup
	seed := campaign.Seed(t)
	for i := range 3 {
		all.Go(func() { disturb(s, seed+uint64(i), &turns, &stop) })
	}
	others := func(n int64) { // waits until the other workers have made n changes
		for until := turns.Load() + n; turns.Load() < until; {
			runtime.Gosched()
		}
	}
	keys := 0
	for round := range 15 {
		others(500)
		want, got := begin(t, s, w)
		steps, cut := 0, 1+round*3
		got.pace = func() bool {
			others(int64(round % 4))
			steps++
			return round%3 != 1 || steps < cut
		}
		complete := got.snapshot.Walk(w)
		got.snapshot.End(w)
		got.compare(want, complete)
		keys += len(want)
		if t.Failed() {
			t.Errorf("round %d", round)
			break
		}
	}
	if keys < 15*200 {
		t.Errorf("only %d keys were there in 15 rounds", keys)
	}
	stop.Store(true)
	all.Wait()
	if err := audit(s); err != nil {
		t.Fatal(err)
	}
}

// TestSnapshotWithoutWrites checks that the walk alone captures everything, in small steps.
func TestSnapshotWithoutWrites(t *testing.T) {
	s, w := newSpace(t, 2, 2)
	fillVolatile(s, w, "k", 5000, func(i int) int64 { return int64(i%2)*(w.Now+1000) - int64(1-i%2) })
	for _, cut := range []int{0, 1, 100, 0, 0, 7, 8, 0} {
		want, got := begin(t, s, w)
		if len(want) != 5000 {
			t.Fatalf("%d keys at the start", len(want))
		}
		steps, before := 0, 0
		got.pace = func() bool {
			if n := len(got.state) - before; n > 40 {
				t.Errorf("a step visited %d keys", n)
			}
			before = len(got.state)
			steps++
			return steps != cut
		}
		complete := got.snapshot.Walk(w)
		if complete == (cut != 0) {
			t.Errorf("aborted after %d steps: Walk = %v", cut, complete)
		}
		got.snapshot.End(w)
		got.compare(want, complete)
	}
}

// TestFlushPreserves checks that flushing, swapping and recreating keys does not affect a running snapshot, and copies
// no data while the gate is held exclusively.
func TestFlushPreserves(t *testing.T) {
	for name, disturb := range map[string]func(s *Space, w *Worker){
		"flush":    func(s *Space, w *Worker) { s.Flush(w, s.DB(0), true) },
		"flushall": func(s *Space, w *Worker) { s.FlushAll(w, false) },
		"flushall of much": func(s *Space, w *Worker) {
			withMuchData(s, func() { s.FlushAll(w, false) })
		},
		"swap": func(s *Space, w *Worker) { s.Swap(w, s.DB(0), s.DB(1)) },
		"both": func(s *Space, w *Worker) {
			s.Swap(w, s.DB(0), s.DB(1))
			s.Flush(w, s.DB(0), false)
			s.Swap(w, s.DB(1), s.DB(2))
		},
	} {
		s, w := newSpace(t, 2, 3)
		for db := range 2 {
			for i := range 300 {
				k := s.Key([]byte(strconv.Itoa(i)))
				on(w, s.DB(db), func() { s.DB(db).SetInteger(w, k, int64(db*1000+i), NoExpiry) }, k)
			}
		}
		want, got := begin(t, s, w)
		steps := 0
		got.pace = func() bool {
			switch steps++; steps {
			case 20:
				exclusively(w, func() {
					before := len(got.state)
					disturb(s, w)
					if len(got.state) != before {
						t.Errorf("%d keys were copied with the gate closed", len(got.state)-before)
					}
				})
				k := s.Key([]byte("new"))
				on(w, s.DB(0), func() { s.DB(0).SetInteger(w, k, 1, NoExpiry) }, k)
			case 30:
				s.FreeTrash(w)
			}
			return true
		}
		got.snapshot.Walk(w)
		got.snapshot.End(w)
		got.compare(want, true)
		if t.Failed() {
			t.Fatal(name)
		}
	}
}

func TestSecondSnapshotPanics(t *testing.T) {
	s, w := newSpace(t, 1, 1)
	begin(t, s, w)
	defer func() {
		if recover() == nil {
			t.Error("two snapshots run at once")
		}
	}()
	s.BeginSnapshot(&recordingSink{})
}

func TestSnapshotSkipsEmptyDatabases(t *testing.T) {
	s, w := newSpace(t, 4, 16)
	_, got := begin(t, s, w)
	steps := 0
	got.pace = func() bool {
		steps++
		return true
	}
	got.snapshot.Walk(w)
	got.snapshot.End(w)
	if steps != 1 {
		t.Errorf("an empty keyspace took %d steps", steps)
	}
}
