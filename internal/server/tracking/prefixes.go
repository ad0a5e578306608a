package tracking

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"vermilion/internal/acl"
	"vermilion/internal/server/engine"
)

// prefixSet maps each BCAST prefix to its clients. Its mutex is a leaf lock.
type prefixSet struct {
	Count atomic.Int64 // number of distinct prefixes

	mu      sync.RWMutex
	byName  map[string]*prefix
	lengths []prefixLength // distinct prefix lengths, ascending; a key is looked up once per length
}

type prefixLength struct{ bytes, prefixes int }

// prefix is a BCAST prefix with at least one client.
type prefix struct {
	name    string
	members []*tracker // replaced, never modified, while prefixSet.mu is held
}

// prefixBytes estimates the memory of one client's prefix, excluding its name: the struct, its map entry, and the
// elements of prefix.members and trackingMode.prefixes.
const prefixBytes = 120

// pendingKeys holds the keys changed in the current event loop iteration, grouped by prefix. There is one
// pendingKeys for each event loop and one for the cron.
type pendingKeys map[*prefix]map[string]change

// change describes what has happened to the keys with one name.
type change struct {
	writer   *tracker // the session that made the last change, or nil if that was no tracking session's command
	db       int      // the database of the first change
	otherDBs []int
}

// isSeenBy reports whether the user may see one of the changed keys.
func (c change) isSeenBy(u *acl.User, name string) bool {
	sees := func(db int) bool { return u.SeesKey(db, []byte(name)) }
	return sees(c.db) || slices.ContainsFunc(c.otherDBs, sees)
}

func byLength(l prefixLength, bytes int) int { return cmp.Compare(l.bytes, bytes) }

// add registers t for a prefix. t must not be registered for it already.
func (ps *prefixSet) add(name string, t *tracker) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	p := ps.byName[name]
	if p == nil {
		p = &prefix{name: name}
		if ps.byName == nil {
			ps.byName = map[string]*prefix{}
		}
		ps.byName[name] = p
		at, ok := slices.BinarySearchFunc(ps.lengths, len(name), byLength)
		if !ok {
			ps.lengths = slices.Insert(ps.lengths, at, prefixLength{bytes: len(name)})
		}
		ps.lengths[at].prefixes++
		ps.Count.Add(1)
	}
	p.members = append(slices.Clone(p.members), t)
}

// remove unregisters t from a prefix.
func (ps *prefixSet) remove(name string, t *tracker) {
	ps.mu.Lock()
	defer ps.mu.Unlock()
	p := ps.byName[name]
	p.members = slices.DeleteFunc(slices.Clone(p.members), func(other *tracker) bool { return other == t })
	if len(p.members) != 0 {
		return
	}
	delete(ps.byName, name)
	at, _ := slices.BinarySearchFunc(ps.lengths, len(name), byLength)
	ps.lengths[at].prefixes--
	if ps.lengths[at].prefixes == 0 {
		ps.lengths = slices.Delete(ps.lengths, at, at+1)
	}
	ps.Count.Add(-1)
}

// recordChange adds a changed key to batch under each matching prefix. writer is the session that changed the key, or
// nil. It is recorded because a NOLOOP session must not be notified of its own changes.
func (ps *prefixSet) recordChange(batch pendingKeys, db int, key []byte, writer *tracker) {
	ps.mu.RLock()
	defer ps.mu.RUnlock()
	for _, l := range ps.lengths {
		if l.bytes > len(key) {
			return
		}
		p := ps.byName[string(key[:l.bytes])]
		if p == nil {
			continue
		}
		if batch[p] == nil {
			batch[p] = map[string]change{}
		}
		c, ok := batch[p][string(key)]
		if !ok {
			c.db = db
		} else if db != c.db && !slices.Contains(c.otherDBs, db) {
			c.otherDBs = append(c.otherDBs, db)
		}
		c.writer = writer
		batch[p][string(key)] = c
	}
}

func (ps *prefixSet) membersOf(p *prefix) []*tracker {
	ps.mu.RLock()
	defer ps.mu.RUnlock()
	return p.members
}

// flushBroadcasts sends the BCAST invalidations at the end of an event loop iteration.
func (k *Tracking) flushBroadcasts(l *engine.Loop) {
	if pending := k.loops[l.Index].changed; len(pending) != 0 {
		l.Enter()
		k.broadcast(l, pending)
		l.EnforceClientLimits()
		l.Leave()
	}
}

// broadcast sends the changed keys of each prefix to its clients and clears batch. The caller must hold the gate. l
// is the calling event loop, or nil for the cron.
func (k *Tracking) broadcast(l *engine.Loop, batch pendingKeys) {
	for _, p := range slices.SortedFunc(maps.Keys(batch), func(a, b *prefix) int {
		return cmp.Compare(a.name, b.name)
	}) {
		changed := batch[p]
		names := slices.Sorted(maps.Keys(changed))
		all := appendNames(nil, names)
		for _, t := range k.Prefixes.membersOf(p) {
			m, user := t.mode.Load(), t.user.Load()
			switch {
			case m == nil: // tracking was just turned off
			case m.noloop || !user.Unrestricted():
				others := slices.DeleteFunc(slices.Clone(names), func(name string) bool {
					c := changed[name]
					return (m.noloop && c.writer == t) || !c.isSeenBy(user, name)
				})
				if len(others) != 0 {
					k.invalidate(l, t, m, appendNames(nil, others))
				}
			default:
				k.invalidate(l, t, m, all)
			}
		}
	}
	clear(batch)
}
