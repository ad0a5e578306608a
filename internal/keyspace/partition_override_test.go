package keyspace

import (
	"strconv"
	"testing"
)

// elsewhere is a key in another shard than k's.
func elsewhere(s *Space, k Key) Key {
	for i := 0; ; i++ {
		if other := s.Key([]byte("other" + strconv.Itoa(i))); s.ShardOf(other) != s.ShardOf(k) {
			return other
		}
	}
}

// TestSettle: clients that wait for a key or watch it still do so when its name has moved to another part.
func TestSettle(t *testing.T) {
	x := newWaiters(t)
	live := x.s.Key([]byte("live"))
	other := elsewhere(x.s, live)
	x.wait("1", "live", "")
	x.wait("2", "source", "live") // what it is served with goes to live
	x.wait("3", "live", "")
	var watcher, idle Watcher
	on(x.w, x.db, func() { watcher.Watch(x.w, x.db, live) }, live)
	closed(x.w, func() {
		got := x.s.OverridePartition(x.w, live, other)
		if want := x.s.ShardOf(other); x.s.ShardOf(got) != want || x.s.ShardOf(x.s.Key(live.Name)) != want {
			t.Errorf("live lives in shard %d, want %d", x.s.ShardOf(got), want)
		}
	})
	live = x.s.Key(live.Name)
	on(x.w, x.db, func() { idle.Watch(x.w, x.db, live) }, live)
	x.room = 2
	x.expect(t, x.change("source"), "2<source 1<live")
	x.room = 1
	x.expect(t, x.change("live"), "3<live")
	x.nobodyWaits(t)
	if !watcher.Changed() || !idle.Changed() {
		t.Error("a change of live was not noticed")
	}
	closed(x.w, func() {
		if at := x.s.OverridePartition(x.w, live, elsewhere(x.s, live)); at.Hash != live.Hash {
			t.Error("a name that a key has was moved")
		}
	})
}

// TestHomesAreGivenUp: names that are of no use any more are forgotten.
func TestHomesAreGivenUp(t *testing.T) {
	s, w := newSpace(t, 4, 1)
	for i := range 10_000 {
		closed(w, func() {
			k := s.Key([]byte("version " + strconv.Itoa(i)))
			s.OverridePartition(w, k, elsewhere(s, k))
		})
	}
	if n := len(s.overrides); n > 100 {
		t.Errorf("%d names of 10000 are still noted", n)
	}
}

// TestTwinKnowsHomes: names that move while a twin is filled are found in it when it has taken over.
func TestTwinKnowsHomes(t *testing.T) {
	s, w := newSpace(t, 4, 1)
	set := func(s *Space, w *Worker, name string) {
		k := s.Key([]byte(name))
		on(w, s.DB(0), func() { s.DB(0).SetInteger(w, k, 1, NoExpiry) }, k)
	}
	settle := func(name string) {
		closed(w, func() { k := s.Key([]byte(name)); s.OverridePartition(w, k, elsewhere(s, k)) })
	}
	settle("before")
	var twin *Space
	closed(w, func() { twin, _ = s.NewStaging() })
	settle("meanwhile")
	tw := twin.NewWorker()
	set(twin, tw, "before")
	set(twin, tw, "meanwhile")
	closed(w, func() { s.ReplaceWith(w, twin) })
	for _, name := range []string{"before", "meanwhile"} {
		if k := s.Key([]byte(name)); s.DB(0).Peek(k).IsNil() {
			t.Errorf("%q is not found", name)
		}
	}
}
