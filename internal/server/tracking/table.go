package tracking

import (
	"hash/maphash"
	"math/rand/v2"
	"sync"
	"sync/atomic"

	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
)

// trackingTable maps key names, regardless of database, to the sessions that may have cached them. Entries are added
// and removed under the key's stripe lock, except when they are evicted because the table is full.
//
// The table uses lock striping. A stripe stays locked until the invalidations for a removed entry have been sent.
// Otherwise a concurrent write could find no entry, and be acknowledged before the sessions are told. The lock of a
// key does not prevent that, because eviction does not take it, and a name has one such lock in each database.
type trackingTable struct {
	Keys  atomic.Int64
	Items atomic.Int64 // number of (key, session) pairs
	bytes atomic.Int64 // estimated memory use

	seed    maphash.Seed
	stripes [trackingStripes]trackingStripe
}

const trackingStripes = 256

type trackingStripe struct {
	mu   sync.Mutex
	keys map[string]readers
	_    [48]byte // padding to a cache line
}

// readers is the set of sessions that may have cached a key. The common case of a single session needs no map.
type readers struct {
	first  *tracker
	others map[*tracker]struct{}
}

// trackedKeyBytes estimates the size of an entry with one session, excluding the key name. It covers a map slot at a
// typical load factor, and the padding that the allocator adds to the name.
const trackedKeyBytes = 64

// moreReadersBytes estimates how much larger an entry with n sessions is than an entry with one. The difference is the
// map readers.others.
func moreReadersBytes(n int) int64 {
	if n < 2 {
		return 0
	}
	return 112 + 16*int64(n-1)
}

// size returns the number of sessions.
func (r *readers) size() int { return 1 + len(r.others) }

// each calls visit for every session.
func (r *readers) each(visit func(t *tracker)) {
	visit(r.first)
	for t := range r.others {
		visit(t)
	}
}

func (t *trackingTable) stripe(key []byte) *trackingStripe {
	return &t.stripes[maphash.Bytes(t.seed, key)%trackingStripes]
}

// add records that a session has read a key.
func (t *trackingTable) add(key []byte, reader *tracker) {
	st := t.stripe(key)
	st.mu.Lock()
	defer st.mu.Unlock()
	r, ok := st.keys[string(key)]
	switch _, seen := r.others[reader]; {
	case !ok:
		if st.keys == nil {
			st.keys = map[string]readers{}
		}
		st.keys[string(key)] = readers{first: reader}
		t.addToCounters(1, 1, trackedKeyBytes+int64(len(key)))
	case seen || r.first == reader:
	case r.others == nil:
		st.keys[string(key)] = readers{r.first, map[*tracker]struct{}{reader: {}}}
		t.addToCounters(0, 1, moreReadersBytes(2))
	default:
		r.others[reader] = struct{}{}
		t.addToCounters(0, 1, moreReadersBytes(r.size())-moreReadersBytes(r.size()-1))
	}
}

func (t *trackingTable) addToCounters(keys, items, bytes int64) {
	t.Keys.Add(keys)
	t.Items.Add(items)
	t.bytes.Add(bytes)
}

// take removes a key, if it is tracked, and calls invalidate with the sessions that had read it. invalidate must not
// use the table.
func (t *trackingTable) take(key []byte, invalidate func(readers)) {
	st := t.stripe(key)
	st.mu.Lock()
	defer st.mu.Unlock()
	if r, ok := st.keys[string(key)]; ok {
		delete(st.keys, string(key))
		t.countRemoval(len(key), &r)
		invalidate(r)
	}
}

// takeAny is like take for a random key. It returns false if the table is empty.
func (t *trackingTable) takeAny(invalidate func(key string, r readers)) bool {
	first := rand.IntN(trackingStripes)
	for i := range trackingStripes {
		if t.takeFrom(&t.stripes[(first+i)%trackingStripes], invalidate) {
			return true
		}
	}
	return false
}

// takeFrom is like takeAny for one stripe.
func (t *trackingTable) takeFrom(st *trackingStripe, invalidate func(key string, r readers)) bool {
	st.mu.Lock()
	defer st.mu.Unlock()
	for key, r := range st.keys {
		delete(st.keys, key)
		t.countRemoval(len(key), &r)
		invalidate(key, r)
		return true
	}
	return false
}

func (t *trackingTable) countRemoval(keyLen int, r *readers) {
	t.addToCounters(-1, -int64(r.size()), -(trackedKeyBytes + int64(keyLen) + moreReadersBytes(r.size())))
}

// clear empties the table. The gate must be held exclusively.
func (t *trackingTable) clear() {
	for i := range t.stripes {
		t.stripes[i].keys = nil
	}
	t.Keys.Store(0)
	t.Items.Store(0)
	t.bytes.Store(0)
}

// baseMaxEvictions is the number of keys that one call of limitTracking may normally evict. The cron uses a multiple of
// it while the table stays too large.
const baseMaxEvictions = 100

// limitTracking evicts keys while the table has more than maxKeys (0 for no limit) or uses too much of maxmemory, but
// evicts at most maxEvictions keys. It reports whether the table is now within the limits. Clients get an invalidation
// for each evicted key, even with NOLOOP, because later changes to the key would go unreported.
func (k *Tracking) limitTracking(l *engine.Loop, maxKeys, maxEvictions int) bool {
	table := &k.Table
	isTooLarge := func() bool {
		return (maxKeys != 0 && table.Keys.Load() > int64(maxKeys)) || !k.engine.MayRetain(table.bytes.Load(), 0)
	}
	invalidate := func(key string, r readers) { k.invalidateReaders(l, []byte(key), r, nil) }
	for ; isTooLarge(); maxEvictions-- {
		if maxEvictions == 0 {
			return false
		}
		if !table.takeAny(invalidate) {
			break // another thread emptied the table
		}
	}
	return true
}

// singleKeyArray returns a RESP array that holds one key name.
func singleKeyArray(key []byte) []byte {
	b := make([]byte, 0, len(key)+32)
	return resp.AppendBulk(resp.AppendArray(b, 1), key)
}

// Changed implements keyspace.Listener.
func (k *Tracking) Changed(w *keyspace.Worker, db *keyspace.DB, changed keyspace.Key, byCommand bool) {
	key := changed.Name
	if k.Clients.Load() == 0 && k.Table.Keys.Load() == 0 {
		return
	}
	l := k.engine.LoopOf(w)
	var writer *tracker
	if l != nil {
		writer = currentWriter(l)
	}
	if k.Prefixes.Count.Load() != 0 {
		pending := k.pending
		if l != nil {
			pending = k.loops[l.Index].changed
		}
		if byCommand {
			k.Prefixes.recordChange(pending, db.Index, key, writer)
		} else {
			k.Prefixes.recordChange(pending, db.Index, key, nil)
		}
	}
	k.Table.take(key, func(r readers) { k.invalidateReaders(l, key, r, writer) })
}

// invalidateReaders sends an invalidation for key to the sessions in r that still track their reads. writer is the
// session that has changed the key, or nil.
func (k *Tracking) invalidateReaders(l *engine.Loop, key []byte, r readers, writer *tracker) {
	var names []byte
	r.each(func(t *tracker) {
		m := t.mode.Load()
		if m == nil || m.bcast || (m.noloop && t == writer) {
			return
		}
		if names == nil {
			names = singleKeyArray(key)
		}
		k.invalidate(l, t, m, names)
	})
}

// Swapped implements keyspace.Listener. Any cached value may now be wrong, as after a flush.
func (k *Tracking) Swapped(w *keyspace.Worker, _, _ *keyspace.DB) { k.Flushed(w, nil) }

// Loaded implements keyspace.Listener. It does nothing, because loading a dataset starts with a flush, which has
// already invalidated all keys.
func (k *Tracking) Loaded(*keyspace.Worker) {}

// Flushed implements keyspace.Listener. Even if only one database is flushed, it invalidates all keys, because the
// table does not distinguish databases. The message has a null in place of the key list. That null is encoded for the
// tracking session's RESP version, even if the message is redirected to another session.
func (k *Tracking) Flushed(w *keyspace.Worker, _ []*keyspace.DB) {
	if l := k.engine.LoopOf(w); l != nil {
		l.BeforeReply(func() { k.invalidateAll(l) })
	} else {
		k.invalidateAll(nil)
	}
}

func (k *Tracking) invalidateAll(l *engine.Loop) {
	for _, s := range k.engine.ClientsWhere(func(s *engine.Session) bool { return s.Roles.Tracking != nil }) {
		t := k.asTracker(s)
		m := t.mode.Load()
		if m == nil {
			continue
		}
		k.invalidate(l, t, m, allKeys(s))
	}
	k.Table.clear()
}

// allKeys returns what stands for all keys in the invalidations of a session.
func allKeys(s *engine.Session) []byte {
	if s.Proto == 3 {
		return []byte("_\r\n")
	}
	return []byte("$-1\r\n")
}

// appendNames appends an array of names.
func appendNames(dst []byte, names []string) []byte {
	dst = resp.AppendArray(dst, len(names))
	for _, name := range names {
		dst = resp.AppendBulkString(dst, name)
	}
	return dst
}
