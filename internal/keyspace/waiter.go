package keyspace

import (
	"unsafe"

	"vermilion/internal/base/invariants"
	"vermilion/internal/storage/entry"
)

// Waiter is a command that waits for one of several keys. It stands in the queue of each of them. A worker that changes
// one of those keys serves it before any other worker can see the change.
//
// Serving a waiter takes it off the queues of all its keys and may change further keys, Also. So a worker that is about
// to change a key with waiters locks those further keys, too: see LockServing.
type Waiter struct {
	Keys         []Key // in the order in which they are tried
	ExtraKeys    []Key // keys that serving changes
	DB           *DB
	Type         entry.Type // what the command can be served with
	WakeOnDelete bool       // it is also to be served when there is nothing of that type any more

	// Serve is called by the worker that changed k, under the locks of all keys of the waiter, when k has a value of
	// the right type, or lost it and Lost is set. It says whether the waiter was served; then it is taken off all
	// queues.
	Serve func(waiter *Waiter, w *Worker, k Key) bool
	Owner any // for Serve, which so need not be a closure
}

// waitList is the queue of a key's waiters, in all databases, oldest first.
type waitList struct {
	key           Key // with a name of its own: those of the waiters may be used again when they are served
	backing       []*Waiter
	queue         []*Waiter // the used end of room
	deleteWaiters int       // how many in the queue have Lost set

	visited bool // is in Worker.following
}

// The longest queue and the longest name whose memory is kept for another key, and how many of them in a shard.
const (
	maxSpareQueueCap  = 16
	maxSpareNameCap   = 256
	maxSpareWaitLists = 64
)

// ReadyKey is a key that has waiters and has changed.
type ReadyKey struct {
	DB  *DB
	Key Key
}

// AddWaiter queues a waiter behind those that are already waiting for its keys, whose shards must be locked. The names
// of its keys are its own.
func (s *Space) AddWaiter(w *Worker, waiter *Waiter) {
	for _, k := range waiter.Keys {
		sh := waiter.DB.shardOf(k)
		if invariants.Enabled {
			w.mustHold(sh)
		}
		l := sh.waiting[string(k.Name)]
		if l == nil {
			if n := len(sh.spareWaiting); n > 0 {
				l, sh.spareWaiting = sh.spareWaiting[n-1], sh.spareWaiting[:n-1]
			} else {
				l = &waitList{}
			}
			name := append(l.key.Name[:0], k.Name...)
			l.key, l.queue, l.deleteWaiters = Key{name, k.Hash}, l.backing[:0], 0
			sh.addWaiting(l)
		}
		if n := len(l.queue); n > 0 && l.queue[n-1] == waiter {
			continue // the command named the key twice
		}
		l.queue = append(l.queue, waiter)
		if len(l.queue) == 1 {
			l.backing = l.queue
		}
		if waiter.WakeOnDelete {
			l.deleteWaiters++
		}
	}
}

// addWaiting puts the queue of a key that has none on the shard's list.
func (sh *Shard) addWaiting(l *waitList) {
	if sh.waiting == nil {
		sh.waiting = map[string]*waitList{}
	}
	sh.waiting[unsafe.String(unsafe.SliceData(l.key.Name), len(l.key.Name))] = l
}

// RemoveWaiter takes a waiter off the queues of all its keys, whose shards must be locked.
func (s *Space) RemoveWaiter(w *Worker, waiter *Waiter) {
	for _, k := range waiter.Keys {
		sh := waiter.DB.shardOf(k)
		if invariants.Enabled {
			w.mustHold(sh)
		}
		if l := sh.waiting[string(k.Name)]; l != nil && l.remove(waiter) {
			delete(sh.waiting, string(k.Name))
			if cap(l.backing) <= maxSpareQueueCap && cap(l.key.Name) <= maxSpareNameCap && len(sh.spareWaiting) < maxSpareWaitLists {
				sh.spareWaiting = append(sh.spareWaiting, l)
			}
		}
	}
}

// remove takes a waiter off the queue and says whether the queue is empty then. Most often it is the oldest.
func (l *waitList) remove(waiter *Waiter) (empty bool) {
	for i, other := range l.queue {
		switch {
		case other != waiter:
			continue
		case i == 0:
			l.queue[0] = nil
			l.queue = l.queue[1:]
		default:
			last := len(l.queue) - 1
			copy(l.queue[i:], l.queue[i+1:])
			l.queue[last] = nil
			l.queue = l.queue[:last]
		}
		if waiter.WakeOnDelete {
			l.deleteWaiters--
		}
		break
	}
	return len(l.queue) == 0
}

// hasWaiterFor says whether a waiter in the queue waits for a value of type t in db.
func (l *waitList) hasWaiterFor(db *DB, t entry.Type) bool {
	for _, waiter := range l.queue {
		if waiter.DB == db && waiter.Type == t {
			return true
		}
	}
	return false
}

// signal notes that a key changed, if it has now what one of its waiters waits for. The worker serves the waiters when
// its command is done, still under its locks. A key that is changed by serving its waiters, or by what follows from
// that, is ready once more.
func (db *DB) signal(w *Worker, sh *Shard, k Key) {
	l := sh.waiting[string(k.Name)]
	if l == nil {
		return
	}
	e, _ := db.find(k)
	if l.deleteWaiters == 0 && (e.IsNil() || !l.hasWaiterFor(db, e.Type())) {
		return
	}
	for _, r := range w.Ready[w.served:] {
		if r.DB == db && string(r.Key.Name) == string(k.Name) {
			return
		}
	}
	ready := ReadyKey{db, l.key}
	if e.IsNil() { // see ServeDeleted: others may serve its waiters before
		ready.Key = k.Clone()
	}
	w.Ready = append(w.Ready, ready)
}

// Signal offers k to its waiters, as Modified does, though its value has not changed.
func (db *DB) Signal(w *Worker, k Key) { db.signal(w, db.shardOf(k), k) }

// signalAll is signal for all keys of some databases; the gate must be closed.
func (s *Space) signalAll(w *Worker, dbs ...*DB) {
	for _, sh := range s.shards {
		for name := range sh.waiting {
			for _, db := range dbs {
				db.signal(w, sh, s.Key([]byte(name)))
			}
		}
	}
}

// ServeReady offers every key that became ready to its waiters, oldest first, and the keys that become ready by that
// after them. It runs under the locks of the command that changed the keys, taken by LockServing.
func (w *Worker) ServeReady() {
	for w.served < len(w.Ready) {
		r := w.Ready[w.served]
		w.served++
		if l := r.DB.shardOf(r.Key).waiting[string(r.Key.Name)]; l != nil {
			w.serve(l, r)
		}
	}
	clear(w.Ready)
	w.Ready, w.served = w.Ready[:0], 0
}

// ServeDeleted is ServeReady after keys have expired or were evicted under the lock of their shard alone. The worker
// holds no shard.
func (w *Worker) ServeDeleted() {
	lost := w.Ready
	w.Ready = nil
	for _, r := range lost {
		w.LockServing(r.DB, []Key{r.Key})
		r.DB.Signal(w, r.Key)
		w.ServeReady()
		w.Unlock()
	}
}

// serve offers a key to its waiters until it is gone, and then to those that have Lost set.
func (w *Worker) serve(l *waitList, r ReadyKey) {
	for i := 0; i < len(l.queue); {
		e := r.DB.Peek(r.Key)
		absent := e.IsNil() || r.DB.Expired(w, e) // it is deleted at the next access
		if absent && l.deleteWaiters == 0 {
			return
		}
		waiter := l.queue[i]
		if waiter.DB != r.DB || !waiter.WakeOnDelete && (absent || waiter.Type != e.Type()) || !waiter.Serve(waiter, w, r.Key) {
			i++
			continue
		}
		w.s.RemoveWaiter(w, waiter)
	}
}

// LockServing is Lock for a command that may change the keys: if one of them has waiters, it also locks the keys that
// serving these would touch, and so on from there.
func (w *Worker) LockServing(db *DB, keys []Key) {
	w.Lock(db, keys)
	if w.closed {
		return
	}
	for w.anyWaiting(db, keys) {
		set := w.held
		for _, k := range keys {
			w.addServingShards(&set, k)
		}
		for i, l := range w.visitedLists {
			l.visited, w.visitedLists[i] = false, nil
		}
		w.visitedLists = w.visitedLists[:0]
		if set == w.held {
			return
		}
		w.Unlock() // to lock in ascending order; meanwhile the queues may change
		w.lockSet(&set)
		w.compound = len(keys) > 1
	}
}

func (w *Worker) anyWaiting(db *DB, keys []Key) bool {
	for _, k := range keys {
		if len(db.shardOf(k).waiting) != 0 {
			return true
		}
	}
	return false
}

// addServingShards adds to set the shards of all keys that serving k's waiters would touch, as far as the shards held
// tell.
func (w *Worker) addServingShards(set *[maxShards / 64]uint64, k Key) {
	i := w.s.partitionOf(k.Hash) & (len(w.s.shards) - 1)
	set[i/64] |= 1 << (i % 64)
	sh := w.s.shards[i]
	if !w.holds(sh) {
		return
	}
	l := sh.waiting[string(k.Name)]
	if l == nil || l.visited {
		return
	}
	l.visited = true
	w.visitedLists = append(w.visitedLists, l)
	for _, waiter := range l.queue {
		for _, other := range waiter.Keys {
			i := w.s.partitionOf(other.Hash) & (len(w.s.shards) - 1)
			set[i/64] |= 1 << (i % 64) // to take it off that queue
		}
		for _, other := range waiter.ExtraKeys {
			w.addServingShards(set, other)
		}
	}
}

// CountAwaitedKeys counts the keys that clients wait for, those of them whose loss clients wait for as well, and the
// keys that clients watch. The gate must be closed.
func (s *Space) CountAwaitedKeys() (awaited, awaitedLost, watched int) {
	for i := range s.shards {
		sh := s.shards[i]
		awaited += len(sh.waiting)
		for _, list := range sh.waiting {
			if list.deleteWaiters != 0 {
				awaitedLost++
			}
		}
		watched += len(sh.watched)
	}
	return awaited, awaitedLost, watched
}
