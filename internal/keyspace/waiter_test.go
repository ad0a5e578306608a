package keyspace

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// waiters is a keyspace with named waiters. It records the order in which they are served.
type waiters struct {
	s         *Space
	w         *Worker
	db        *DB
	served    []string
	available int // number of waiters that can be served; the others find nothing
}

func newWaiters(t *testing.T) *waiters {
	s, w := newSpace(t, 4, 2)
	return &waiters{s: s, w: w, db: s.DB(0), available: 1 << 30}
}

func (x *waiters) keys(names string) (keys []Key) {
	for _, name := range strings.Fields(names) {
		keys = append(keys, x.s.Key([]byte(name)))
	}
	return keys
}

// wait adds a waiter for keys. Serving it makes the keys in also ready.
func (x *waiters) wait(name, keys, also string) *Waiter {
	waiter := &Waiter{Keys: x.keys(keys), ExtraKeys: x.keys(also), DB: x.db, Type: entry.List}
	waiter.Serve = func(_ *Waiter, w *Worker, k Key) bool {
		if x.available == 0 {
			return false
		}
		x.available--
		x.served = append(x.served, name+"<"+string(k.Name))
		for _, k := range waiter.ExtraKeys {
			x.make(k)
		}
		return true
	}
	on(x.w, x.db, func() { x.s.AddWaiter(x.w, waiter) }, waiter.Keys...)
	return waiter
}

// make creates a list at k if the key does not exist, and reports a change.
func (x *waiters) make(k Key) {
	if x.db.Peek(k).IsNil() {
		x.db.Add(x.w, k, entry.List, entry.QuickList, types.NewList(x.db.Arena(k)))
	}
	x.db.Modified(x.w, k)
}

// change modifies keys one after the other, as one command, and serves the waiters.
func (x *waiters) change(names string) string {
	x.served = nil
	x.w.Enter()
	keys := x.keys(names)
	x.w.LockServing(x.db, keys)
	for _, k := range keys {
		x.make(k)
	}
	x.w.ServeReady()
	x.w.Unlock()
	x.w.Leave()
	return strings.Join(x.served, " ")
}

func (x *waiters) expect(t *testing.T, got, want string) {
	t.Helper()
	if got != want {
		t.Errorf("served %q, want %q", got, want)
	}
}

func (x *waiters) expectNoWaiters(t *testing.T) {
	t.Helper()
	for _, st := range x.s.stripes {
		if len(st.waiting) != 0 {
			t.Errorf("stripe %d still has %d keys with waiters", st.index, len(st.waiting))
		}
	}
}

func TestWaitersAreServedInOrder(t *testing.T) {
	x := newWaiters(t)
	x.wait("1", "a", "")
	x.wait("2", "b a", "")
	absent := x.wait("3", "a c", "")
	x.wait("4", "a a", "") // a repeated key is queued only once
	x.wait("5", "c", "")
	on(x.w, x.db, func() { x.s.RemoveWaiter(x.w, absent) }, absent.Keys...)
	x.available = 2
	x.expect(t, x.change("z"), "")
	x.expect(t, x.change("a a"), "1<a 2<a") // a key is ready once, however often it changed
	x.available = 0
	x.expect(t, x.change("a"), "")
	x.available = 9
	x.expect(t, x.change("b"), "")
	x.expect(t, x.change("c a"), "5<c 4<a")
	x.expect(t, x.change("a b c"), "")
	x.expectNoWaiters(t)
}

// A served waiter's key names may be overwritten without affecting the remaining waiters.
func TestServedWaiterLeavesNoName(t *testing.T) {
	x := newWaiters(t)
	first := x.wait("1", "a b", "")
	x.wait("2", "b a", "")
	x.wait("3", "a", "")
	x.available = 1
	x.expect(t, x.change("a"), "1<a")
	for _, k := range first.Keys {
		copy(k.Name, "z")
	}
	x.available = 9
	x.expect(t, x.change("b"), "2<b")
	x.expect(t, x.change("a"), "3<a")
	x.expectNoWaiters(t)
}

// A key is not ready if it has another type, is in another database, or no longer exists when the command ends.
func TestKeyIsReadyWithItsType(t *testing.T) {
	x := newWaiters(t)
	x.wait("1", "a", "")
	k := x.s.Key([]byte("a"))
	during := func(db *DB, f func()) {
		x.served = nil
		x.w.Enter()
		x.w.LockServing(db, []Key{k})
		f()
		x.w.ServeReady()
		x.w.Unlock()
		x.w.Leave()
		x.expect(t, strings.Join(x.served, " "), "")
	}
	during(x.db, func() { x.db.SetInteger(x.w, k, 1, NoExpiry); x.db.Modified(x.w, k) })
	during(x.db, func() { x.db.Delete(x.w, k, false); x.db.Modified(x.w, k) })
	during(x.db, func() { x.make(k); x.db.Delete(x.w, k, false) })
	other := x.s.DB(1)
	during(other, func() {
		other.Add(x.w, k, entry.List, entry.QuickList, types.NewList(other.Arena(k)))
		other.Modified(x.w, k)
	})
	x.served = nil
	exclusively(x.w, func() { x.s.Swap(x.w, x.db, other); x.w.ServeReady() })
	x.expect(t, strings.Join(x.served, " "), "1<a")
	x.expectNoWaiters(t)
}

// A key that has expired by the time it would be served is left for the next access to delete.
func TestExpiredKeyIsNotServed(t *testing.T) {
	x := newWaiters(t)
	log := recordLog(x.s)
	x.wait("1", "a", "")
	k := x.s.Key([]byte("a"))
	on(x.w, x.db, func() {
		x.make(k)
		x.db.SetExpiry(x.w, k, x.db.Write(x.w, k), x.w.Now-1)
		x.w.Log(0, []byte("RPUSH"))
		x.w.ServeReady()
	}, k)
	x.expect(t, strings.Join(x.served, " "), "")
	x.expect(t, strings.Join(*log, "|"), "0: RPUSH")
	on(x.w, x.db, func() { x.db.Write(x.w, k) }, k)
	x.expect(t, strings.Join(*log, "|"), "0: RPUSH|0: DEL a")
	x.expect(t, x.change("a"), "1<a")
	x.expectNoWaiters(t)
}

// TestServedWaiterMakesKeysReady checks that serving one waiter can make another's key ready. The invariants build
// panics unless all stripes of the chain are locked.
func TestServedWaiterMakesKeysReady(t *testing.T) {
	x := newWaiters(t)
	var chain []string
	for i := range 40 {
		x.wait(fmt.Sprint("w", i), fmt.Sprint("k", i, " other", i), fmt.Sprint("k", i+1))
		chain = append(chain, fmt.Sprintf("w%d<k%d", i, i))
	}
	x.wait("loop", "k40", "k0 k40")
	chain = append(chain, "loop<k40")
	x.expect(t, x.change("k0"), strings.Join(chain, " "))
	x.expectNoWaiters(t)
}

// TestLockServingLocksNoMore checks that a waiter for another key in the same stripe causes no extra locks.
func TestLockServingLocksNoMore(t *testing.T) {
	x := newWaiters(t)
	x.wait("1", "a b c d e f g h i j", "")
	free := x.s.Key([]byte("x"))
	x.w.Enter()
	x.w.LockServing(x.db, []Key{free})
	want := [len(x.w.held)]uint64{}
	i := x.db.stripeOf(free).index
	want[i/64] |= 1 << (i % 64)
	if !slices.Equal(x.w.held[:], want[:]) {
		t.Errorf("locked %b, want %b", x.w.held, want)
	}
	x.w.Unlock()
	x.w.Leave()
}

// TestLockServingFollowsTheQueue checks that the locks cover a waiter whose ExtraKeys differ from those of the oldest
// waiter, and that they stop covering waiters that have left.
func TestLockServingFollowsTheQueue(t *testing.T) {
	s, w := newSpace(t, maxStripes, 2)
	x := &waiters{s: s, w: w, db: s.DB(0), available: 1 << 30}
	x.wait("1", "a", "b")
	x.wait("2", "a", "c")
	x.wait("3", "c d", "e")
	x.wait("4", "e f", "")
	wantLocked := func(names string) {
		t.Helper()
		var want [maxStripes / 64]uint64
		for _, k := range x.keys(names) {
			i := s.StripeOf(k)
			want[i/64] |= 1 << (i % 64)
		}
		w.Enter()
		defer w.Leave()
		w.LockServing(x.db, x.keys("a"))
		defer w.Unlock()
		if w.held != want {
			t.Errorf("locked %b, want the stripes of %s: %b", w.held, names, want)
		}
	}
	wantLocked("a b c d e f")
	x.wait("5", "a", "")
	x.available = 2
	x.expect(t, x.change("a"), "1<a 2<a")
	wantLocked("a")
}

// A waiter with WakeOnDelete is served however its key is removed. The other waiters keep waiting.
func TestWakeOnDelete(t *testing.T) {
	x := newWaiters(t)
	k := x.s.Key([]byte("a"))
	for name, lose := range map[string]func(){
		"deleted":   func() { on(x.w, x.db, func() { x.db.Delete(x.w, k, false); x.db.Modified(x.w, k) }, k) },
		"flushed":   func() { exclusively(x.w, func() { x.s.Flush(x.w, x.db, false) }) },
		"flushed 2": func() { exclusively(x.w, func() { x.s.FlushAll(x.w, true) }) },
		"expired": func() {
			on(x.w, x.db, func() { x.db.SetExpiry(x.w, k, x.db.Write(x.w, k), x.w.Now-1); x.db.Read(x.w, k) }, k)
		},
		"another type": func() { on(x.w, x.db, func() { x.db.SetInteger(x.w, k, 1, NoExpiry); x.db.Modified(x.w, k) }, k) },
	} {
		x.served = nil
		on(x.w, x.db, func() { x.db.Delete(x.w, k, false) }, k)
		on(x.w, x.db, func() { x.make(k) }, k)
		waits, minds := x.wait("waits", "a b c d", ""), x.wait("minds", "e a f g", "")
		on(x.w, x.db, func() { x.s.RemoveWaiter(x.w, minds) }, minds.Keys...)
		minds.WakeOnDelete = true
		on(x.w, x.db, func() { x.s.AddWaiter(x.w, minds) }, minds.Keys...)
		lose()
		x.w.Enter()
		x.w.LockAndServe()
		x.w.Leave()
		want := "minds<a"
		if strings.HasPrefix(name, "flushed") { // any of its keys will do
			want = "minds<"
		}
		if got := strings.Join(x.served, " "); !strings.HasPrefix(got, want) || len(x.served) != 1 {
			t.Errorf("%s: served %q", name, got)
		}
		on(x.w, x.db, func() { x.s.RemoveWaiter(x.w, waits) }, waits.Keys...)
		x.expectNoWaiters(t)
	}
}

// A second entry would serve the key's waiters ahead of their turn.
func TestKeyIsReadyOncePerDatabase(t *testing.T) {
	x := newWaiters(t)
	dbs := []*DB{x.s.DB(0), x.s.DB(1)}
	for _, x.db = range dbs {
		x.wait("waiter", "a", "")
	}
	k := x.keys("a")[0]
	on(x.w, x.db, func() {
		for i := range 6 {
			x.db = dbs[i%2]
			x.make(k)
		}
		if len(x.w.Ready) != len(dbs) {
			t.Errorf("%d ready keys, want %d", len(x.w.Ready), len(dbs))
		}
		x.w.ServeReady()
	}, k)
}
