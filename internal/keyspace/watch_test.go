package keyspace

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"vermilion/internal/testutil/campaign"
)

// watchModel is a simple model of WATCH. Each name in each database has a version, which is 0 if the key is missing or
// expired. A watcher fails if the version of one of its keys has ever changed.
type watchModel struct {
	t   *testing.T
	rng *rand.Rand
	s   *Space
	w   *Worker

	next     int
	versions [2][3]int
	expiry   [2][3]int64 // 0 for none
	watchers [3]*watchedModel
}

type watchedModel struct {
	Watcher
	seen   map[[2]int]int
	failed bool
}

func newWatchModel(t *testing.T, seed uint64) *watchModel {
	s, w := newSpace(t, 2, 2)
	m := &watchModel{t: t, rng: rand.New(rand.NewPCG(seed, 0)), s: s, w: w}
	for i := range m.watchers {
		m.watchers[i] = &watchedModel{seen: map[[2]int]int{}}
	}
	return m
}

func (m *watchModel) key(i int) Key { return m.s.Key(fmt.Append(nil, "key", i)) }

// locked runs f with all stripes locked.
func (m *watchModel) locked(f func()) { on(m.w, m.s.DB(0), f, m.key(0), m.key(1), m.key(2)) }

func (m *watchModel) observe() {
	for _, wr := range m.watchers {
		for id, version := range wr.seen {
			wr.failed = wr.failed || m.versions[id[0]][id[1]] != version
		}
	}
}

func (m *watchModel) put(db, key, version int, expiry int64) {
	m.versions[db][key], m.expiry[db][key] = version, expiry
	m.observe()
}

// pass advances the time.
func (m *watchModel) pass() {
	m.w.Now += 2
	for db := range 2 {
		for key := range 3 {
			if ms := m.expiry[db][key]; ms != 0 && m.w.Now > ms {
				m.put(db, key, 0, 0)
			}
		}
	}
}

func (m *watchModel) step() string {
	db, key, wr := m.rng.IntN(2), m.rng.IntN(3), m.watchers[m.rng.IntN(3)]
	d, k := m.s.DB(db), m.key(key)
	switch m.rng.IntN(12) {
	case 0, 1, 2:
		expiry := NoExpiry
		if m.rng.IntN(3) > 0 {
			expiry = m.w.Now + int64(m.rng.IntN(4)) - 1
		}
		m.locked(func() { d.SetInteger(m.w, k, 1, expiry); d.Modified(m.w, k) })
		m.next++
		m.put(db, key, m.next, max(expiry, 0))
		if expiry >= 0 && m.w.Now > expiry {
			m.put(db, key, 0, 0)
		}
		return fmt.Sprintf("set %d %d expiry %d", db, key, expiry)
	case 3, 4:
		m.locked(func() {
			if d.Delete(m.w, k, false) {
				d.Modified(m.w, k)
			}
		})
		m.put(db, key, 0, 0)
		return fmt.Sprintf("del %d %d", db, key)
	case 5:
		m.locked(func() { d.Read(m.w, k) })
		return fmt.Sprintf("get %d %d", db, key)
	case 6:
		m.pass()
		return "time passes"
	case 7:
		exclusively(m.w, func() { m.s.Swap(m.w, m.s.DB(0), m.s.DB(1)) })
		m.swapped()
		return "swap"
	case 8:
		all := m.rng.IntN(2) == 0
		m.flush(db, all)
		return fmt.Sprintf("flush %d, all %v", db, all)
	case 9:
		m.locked(func() { wr.Unwatch(m.w) })
		wr.seen, wr.failed = map[[2]int]int{}, false
		return "unwatch"
	default:
		m.locked(func() { wr.Watch(m.w, d, k) })
		if _, again := wr.seen[[2]int{db, key}]; !again {
			wr.seen[[2]int{db, key}] = m.versions[db][key]
		}
		return fmt.Sprintf("watch %d %d", db, key)
	}
}

func (m *watchModel) flush(db int, all bool) {
	exclusively(m.w, func() {
		if all {
			m.s.FlushAll(m.w, true)
			return
		}
		m.s.Flush(m.w, m.s.DB(db), false)
	})
	for key := range 3 {
		m.put(db, key, 0, 0)
		if all {
			m.put(1-db, key, 0, 0)
		}
	}
}

func (m *watchModel) swapped() {
	m.versions[0], m.versions[1] = m.versions[1], m.versions[0]
	m.expiry[0], m.expiry[1] = m.expiry[1], m.expiry[0]
	m.observe()
}

// TestWatchersAgainstModel compares with the model after each of many random steps.
func TestWatchersAgainstModel(t *testing.T) {
	const fullSize = 50
	fails := 0
	for seed := range campaign.Seeds(t, fullSize) {
		m := newWatchModel(t, seed)
		var steps []string
		for range 300 {
			steps = append(steps, m.step())
			for i, wr := range m.watchers {
				got := false
				m.locked(func() { got = wr.Changed() || wr.Expired(m.w) })
				if got != wr.failed {
					t.Fatalf("seed %d: watcher %d: failed is %v, want %v, after %q", seed, i, got, wr.failed, steps)
				}
				if got {
					fails++
				}
			}
		}
		for _, wr := range m.watchers {
			m.w.Enter() // without stripe locks
			wr.Unwatch(m.w)
			m.w.Leave()
		}
		for i, st := range m.s.stripes {
			if len(st.watched) != 0 {
				t.Fatalf("seed %d: stripe %d: %d keys have watch lists without watchers", seed, i, len(st.watched))
			}
		}
	}
	seeds := campaign.Size(t, fullSize)
	if campaign.Representative(t) && (fails < 100*seeds || fails > 800*seeds) {
		t.Errorf("a watcher had failed %d times: the steps do not test both outcomes", fails)
	}
}

func TestWatcherKeys(t *testing.T) {
	s, w := newSpace(t, 4, 2)
	var wr Watcher
	if wr.Bytes() != 0 {
		t.Errorf("%d bytes before the first key", wr.Bytes())
	}
	name := []byte("a")
	a := s.Key(name)
	on(w, s.DB(0), func() {
		wr.Watch(w, s.DB(0), a)
		wr.Watch(w, s.DB(0), a)
		wr.Watch(w, s.DB(1), a)
	}, a)
	name[0] = 'x' // simulates the reuse of a client's buffer
	keys := wr.AppendKeys(nil)
	if len(keys) != 2 || string(keys[0].Name) != "a" || keys[0].Hash != a.Hash || string(keys[1].Name) != "a" {
		t.Errorf("watched keys: %v", keys)
	}
	if wr.Bytes() <= 0 {
		t.Errorf("%d bytes for two keys", wr.Bytes())
	}
}

// listener records its notifications.
type listener struct {
	t     *testing.T
	heard []string
}

func (l *listener) Changed(_ *Worker, db *DB, k Key, byCommand bool) {
	l.heard = append(l.heard, fmt.Sprintf("%d:%s %v", db.Index, k.Name, byCommand))
}

func (l *listener) Flushed(w *Worker, dbs []*DB) { l.closed(w, "emptied", dbs...) }
func (l *listener) Swapped(w *Worker, a, b *DB)  { l.closed(w, "swapped", a, b) }
func (l *listener) Loaded(w *Worker)             { l.closed(w, "loaded") }

func (l *listener) closed(w *Worker, what string, dbs ...*DB) {
	if !w.GateClosed() {
		l.t.Errorf("%s with the gate open", what)
	}
	for _, db := range dbs {
		what += fmt.Sprint(" ", db.Index)
	}
	l.heard = append(l.heard, what)
}

// TestListener checks that a registered listener is notified once of each change, with its cause.
func TestListener(t *testing.T) {
	s, w := newSpace(t, 4, 3)
	l := &listener{t: t}
	listen := func(on bool) func() { return func() { exclusively(w, func() { s.Listen(l, on) }) } }
	listen(true)()
	fill := func(s *Space, w *Worker) {
		for i := range 40_000 { // enough data for the flush to replace the arenas
			other := s.Key(strconv.AppendInt(nil, int64(i), 10))
			on(w, s.DB(0), func() { s.DB(0).SetString(w, other, []byte("some words of text"), NoExpiry) }, other)
		}
	}
	k, db := s.Key([]byte("k")), s.DB(1)
	set := func(expiry int64) { on(w, db, func() { db.SetInteger(w, k, 1, expiry) }, k) }
	for _, step := range []struct {
		name string
		do   func()
		want string
	}{
		{"a command", func() { on(w, db, func() { db.Modified(w, k) }, k) }, "[1:k true]"},
		{"expiry", func() { set(w.Now - 1); on(w, db, func() { db.Read(w, k) }, k) }, "[1:k false]"},
		{"one of two databases", func() {
			other := s.Key([]byte("o"))
			on(w, s.DB(0), func() { s.DB(0).SetInteger(w, other, 1, NoExpiry) }, other)
			exclusively(w, func() { s.Flush(w, db, true) })
		}, "[emptied 1]"},
		{"all", func() { exclusively(w, func() { s.FlushAll(w, false) }) }, "[emptied 0 1 2]"},
		{"the only one", func() { exclusively(w, func() { s.Flush(w, db, false) }) }, "[emptied 1]"},
		{"all that is much", func() { fill(s, w); exclusively(w, func() { s.FlushAll(w, false) }) }, "[emptied 0 1 2]"},
		{"a master's data", func() {
			var staging *Space
			exclusively(w, func() { staging, _ = s.NewStaging() })
			fill(staging, staging.NewWorker())
			exclusively(w, func() { s.ReplaceWith(w, staging) })
		}, "[emptied 0 1 2 loaded]"},
		{"swap", func() { exclusively(w, func() { s.Swap(w, db, s.DB(0)) }) }, "[swapped 1 0]"},
		{"a listener that is one already", func() { listen(true)(); set(w.Now - 1); on(w, db, func() { db.Read(w, k) }, k) }, "[1:k false]"},
		{"a listener that has gone", func() { listen(false)(); exclusively(w, func() { s.FlushAll(w, false) }) }, "[]"},
	} {
		set(NoExpiry)
		l.heard = nil
		step.do()
		if got := fmt.Sprint(l.heard); got != step.want {
			t.Errorf("%s: got notifications %s, want %s", step.name, got, step.want)
		}
	}
}

func BenchmarkModified(b *testing.B) {
	for name, prepare := range map[string]func(s *Space, w *Worker, k Key){
		"nobody watches": func(*Space, *Worker, Key) {},
		"another key is watched": func(s *Space, w *Worker, _ Key) {
			new(Watcher).Watch(w, s.DB(0), s.Key([]byte("other")))
		},
	} {
		b.Run(name, func(b *testing.B) {
			s, w := newSpace(b, 1, 1)
			k := s.Key([]byte("key"))
			on(w, s.DB(0), func() {
				prepare(s, w, k)
				for b.Loop() {
					s.DB(0).Modified(w, k)
				}
			}, k)
		})
	}
}
