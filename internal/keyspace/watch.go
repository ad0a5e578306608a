package keyspace

import (
	"sync/atomic"
	"unsafe"

	"vermilion/internal/base/invariants"
)

// Watcher is a client that wants to know whether any of some keys has changed (WATCH). It belongs to the client's event
// loop, but a worker of any thread that changes one of the keys marks it, under that key's lock.
//
// Expired keys are subtle. A key that was due when it was watched counts as missing, so its removal is no change; one
// that becomes due later is a change even before it is removed, which Expired finds.
type Watcher struct {
	changed atomic.Bool
	watches []*watch
}

// watchKey is a key of one database.
type watchKey struct {
	db  *DB
	key string
}

// watch is the interest of one Watcher in one key; it is found from both.
type watch struct {
	client     *Watcher
	db         *DB
	key        Key
	wasExpired bool // the key is there, but had expired when it was watched; under the key's lock
}

// Watch makes wr hear of changes of k, whose shard must be locked.
func (wr *Watcher) Watch(w *Worker, db *DB, k Key) {
	sh := db.shardOf(k)
	if invariants.Enabled {
		w.mustHold(sh)
		w.mustCoverKey(db, k)
	}
	id := watchKey{db, string(k.Name)}
	for _, other := range sh.watched[id] {
		if other.client == wr {
			return
		}
	}
	e, _ := db.find(k)
	it := &watch{client: wr, db: db, key: k.Clone(), wasExpired: !e.IsNil() && db.Expired(w, e)}
	sh.addWatched(id, []*watch{it})
	wr.watches = append(wr.watches, it)
}

// addWatched adds to the watches of a key.
func (sh *Shard) addWatched(id watchKey, list []*watch) {
	if sh.watched == nil {
		sh.watched = map[watchKey][]*watch{}
	}
	sh.watched[id] = append(sh.watched[id], list...)
}

// Unwatch forgets all keys and all changes. The shards of all keys must be locked, or the worker must hold none.
func (wr *Watcher) Unwatch(w *Worker) {
	for _, it := range wr.watches {
		sh := it.db.shardOf(it.key)
		if w.holds(sh) {
			sh.unwatch(it)
			continue
		}
		w.LockShard(sh.index)
		sh.unwatch(it)
		w.Unlock()
	}
	clear(wr.watches)
	wr.watches = wr.watches[:0]
	wr.changed.Store(false)
}

// unwatch takes a watch off the list of its key; once the key has changed it is no longer there.
func (sh *Shard) unwatch(it *watch) {
	id := watchKey{it.db, string(it.key.Name)}
	list := sh.watched[id]
	for i, other := range list {
		if other != it {
			continue
		}
		if len(list) == 1 {
			delete(sh.watched, id)
			return
		}
		last := len(list) - 1
		list[i], list[last] = list[last], nil
		sh.watched[id] = list[:last]
		return
	}
}

// Changed says that a watched key has changed. The answer holds while the shards of all keys are locked.
func (wr *Watcher) Changed() bool { return wr.changed.Load() }

// Expired says that a key which was there when it was watched has expired since; the shards of all keys must be locked.
func (wr *Watcher) Expired(w *Worker) bool {
	for _, it := range wr.watches {
		if it.wasExpired {
			continue
		}
		if e, _ := it.db.find(it.key); !e.IsNil() && it.db.Expired(w, e) {
			return true
		}
	}
	return false
}

// AppendKeys appends the watched keys to dst.
func (wr *Watcher) AppendKeys(dst []Key) []Key {
	for _, it := range wr.watches {
		dst = append(dst, it.key)
	}
	return dst
}

// Len is the number of watched keys.
func (wr *Watcher) Len() int { return len(wr.watches) }

// Bytes is the memory that the watched keys take, their names not counted.
func (wr *Watcher) Bytes() int64 {
	return int64(len(wr.watches)) * int64(unsafe.Sizeof(watch{})+unsafe.Sizeof(wr))
}

// touchWatched marks the clients that watch k, which has changed. Their watches leave the list, as one change is
// enough.
func (db *DB) touchWatched(sh *Shard, k Key) {
	list := sh.watched[watchKey{db, string(k.Name)}]
	if list == nil {
		return
	}
	e, _ := db.find(k)
	absent := e.IsNil()
	kept := list[:0]
	for _, it := range list {
		switch {
		case !it.wasExpired:
			it.client.changed.Store(true)
		case absent:
			it.wasExpired = false // what counted as missing is removed: no change
			kept = append(kept, it)
		default:
			kept = append(kept, it)
		}
	}
	sh.keepWatched(watchKey{db, string(k.Name)}, list, kept)
}

func (sh *Shard) keepWatched(id watchKey, list, kept []*watch) {
	if len(kept) == 0 {
		delete(sh.watched, id)
		return
	}
	clear(list[len(kept):])
	sh.watched[id] = kept
}

// touchAllWatched marks the clients that watch a key of db whose content is about to be replaced by that of with, or,
// with being nil, by nothing. What is missing, or as good as missing because it has expired, both before and after has
// not changed. The gate must be closed.
func (db *DB) touchAllWatched(w *Worker, with *DB) {
	for _, sh := range db.s.shards {
		for id, list := range sh.watched {
			if id.db == db {
				db.touchReplaced(w, sh, id, list, with)
			}
		}
	}
}

func (db *DB) touchReplaced(w *Worker, sh *Shard, id watchKey, list []*watch, with *DB) {
	k := db.s.Key([]byte(id.key))
	before, _ := db.find(k)
	comes, stale := false, false
	if with != nil {
		after, _ := with.find(k)
		comes = !after.IsNil()
		stale = comes && with.Expired(w, after)
	}
	if before.IsNil() && !comes {
		return
	}
	kept := list[:0]
	for _, it := range list {
		switch {
		case it.wasExpired && (!comes || stale), !it.wasExpired && before.IsNil() && stale:
			it.wasExpired = stale
			kept = append(kept, it)
		default:
			it.client.changed.Store(true)
		}
	}
	sh.keepWatched(id, list, kept)
}
