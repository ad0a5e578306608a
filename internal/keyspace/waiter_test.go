package keyspace

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
)

// waiters is a keyspace in which named waiters wait, and the order in which they are served.
type waiters struct {
	s      *Space
	w      *Worker
	db     *DB
	served []string
	room   int // that many are served, the others find nothing
}

func newWaiters(t *testing.T) *waiters {
	s, w := newSpace(t, 4, 2)
	return &waiters{s: s, w: w, db: s.DB(0), room: 1 << 30}
}

func (x *waiters) keys(names string) (keys []Key) {
	for _, name := range strings.Fields(names) {
		keys = append(keys, x.s.Key([]byte(name)))
	}
	return keys
}

// wait lets a waiter wait for keys. Serving it also makes the keys in also ready.
func (x *waiters) wait(name, keys, also string) *Waiter {
	waiter := &Waiter{Keys: x.keys(keys), ExtraKeys: x.keys(also), DB: x.db, Type: entry.List}
	waiter.Serve = func(_ *Waiter, w *Worker, k Key) bool {
		if x.room == 0 {
			return false
		}
		x.room--
		x.served = append(x.served, name+"<"+string(k.Name))
		for _, k := range waiter.ExtraKeys {
			x.make(k)
		}
		return true
	}
	on(x.w, x.db, func() { x.s.AddWaiter(x.w, waiter) }, waiter.Keys...)
	return waiter
}

// make gives k a list, if it has nothing, and reports a change.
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

func (x *waiters) nobodyWaits(t *testing.T) {
	t.Helper()
	for _, sh := range x.s.shards {
		if len(sh.waiting) != 0 {
			t.Errorf("shard %d still has %d keys with waiters", sh.index, len(sh.waiting))
		}
	}
}

func TestWaitersAreServedInOrder(t *testing.T) {
	x := newWaiters(t)
	x.wait("1", "a", "")
	x.wait("2", "b a", "")
	absent := x.wait("3", "a c", "")
	x.wait("4", "a a", "") // twice the same key: one place in the queue
	x.wait("5", "c", "")
	on(x.w, x.db, func() { x.s.RemoveWaiter(x.w, absent) }, absent.Keys...)
	x.room = 2
	x.expect(t, x.change("z"), "")
	x.expect(t, x.change("a a"), "1<a 2<a") // ready once, however often it changed
	x.room = 0
	x.expect(t, x.change("a"), "")
	x.room = 9
	x.expect(t, x.change("b"), "")
	x.expect(t, x.change("c a"), "5<c 4<a")
	x.expect(t, x.change("a b c"), "")
	x.nobodyWaits(t)
}

// The memory in which a waiter has the names of its keys may be used again once it has been served; others wait on.
func TestServedWaiterLeavesNoName(t *testing.T) {
	x := newWaiters(t)
	first := x.wait("1", "a b", "")
	x.wait("2", "b a", "")
	x.wait("3", "a", "")
	x.room = 1
	x.expect(t, x.change("a"), "1<a")
	for _, k := range first.Keys {
		copy(k.Name, "z")
	}
	x.room = 9
	x.expect(t, x.change("b"), "2<b")
	x.expect(t, x.change("a"), "3<a")
	x.nobodyWaits(t)
}

// A key of another type, of another database, or that is gone again when the command ends, is not ready.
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
	closed(x.w, func() { x.s.Swap(x.w, x.db, other); x.w.ServeReady() })
	x.expect(t, strings.Join(x.served, " "), "1<a")
	x.nobodyWaits(t)
}

// What has expired when it would be offered to a waiter is left to the next command that asks for it.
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
	x.nobodyWaits(t)
}

// TestServedWaiterMakesKeysReady: serving one waiter may change a key that another waits for. All shards that such a
// chain may touch are locked, or the tag invariants panics.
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
	x.nobodyWaits(t)
}

// TestLockServingLocksNoMore: a waiter for another key of the same shard makes no difference.
func TestLockServingLocksNoMore(t *testing.T) {
	x := newWaiters(t)
	x.wait("1", "a b c d e f g h i j", "")
	free := x.s.Key([]byte("x"))
	x.w.Enter()
	x.w.LockServing(x.db, []Key{free})
	want := [len(x.w.held)]uint64{}
	i := x.db.shardOf(free).index
	want[i/64] |= 1 << (i % 64)
	if !slices.Equal(x.w.held[:], want[:]) {
		t.Errorf("locked %b, want %b", x.w.held, want)
	}
	x.w.Unlock()
	x.w.Leave()
}

// A waiter with Lost set is served when its key is lost, in whatever way; the others go on waiting.
func TestLostKeyServesWhoMinds(t *testing.T) {
	x := newWaiters(t)
	k := x.s.Key([]byte("a"))
	for name, lose := range map[string]func(){
		"deleted":   func() { on(x.w, x.db, func() { x.db.Delete(x.w, k, false); x.db.Modified(x.w, k) }, k) },
		"flushed":   func() { closed(x.w, func() { x.s.Flush(x.w, x.db, false) }) },
		"flushed 2": func() { closed(x.w, func() { x.s.FlushAll(x.w, true) }) },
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
		x.w.ServeDeleted()
		x.w.Leave()
		want := "minds<a"
		if strings.HasPrefix(name, "flushed") { // any of its keys will do
			want = "minds<"
		}
		if got := strings.Join(x.served, " "); !strings.HasPrefix(got, want) || len(x.served) != 1 {
			t.Errorf("%s: served %q", name, got)
		}
		on(x.w, x.db, func() { x.s.RemoveWaiter(x.w, waits) }, waits.Keys...)
		x.nobodyWaits(t)
	}
}
