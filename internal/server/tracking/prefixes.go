package tracking

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"vermilion/internal/server/engine"
)

// prefixSet has the clients that follow each prefix (CLIENT TRACKING BCAST). Its lock is held for a lookup, and nothing
// is locked meanwhile.
type prefixSet struct {
	Count atomic.Int64 // of different prefixes

	mu      sync.RWMutex
	byName  map[string]*prefix
	lengths []prefixLength // ascending: a key is looked up once for each
}

type prefixLength struct{ bytes, prefixes int }

// prefix is a prefix with its followers, of which it has at least one.
type prefix struct {
	name    string
	members []*tracker // replaced under the set's lock, never written
}

// pending are the changed keys of a turn, with the session that changed each last, or nil, by prefix. It belongs to a
// loop, or to the cron.
type pending map[*prefix]map[string]*tracker

func byLength(l prefixLength, bytes int) int { return cmp.Compare(l.bytes, bytes) }

// add makes t a follower of a prefix that it does not follow.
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

// remove ends what add began.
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

// touched adds a key that by has changed to what is pending for its prefixes; by is nil if no session that could want
// to be left out has.
func (ps *prefixSet) touched(turn pending, key []byte, by *tracker) {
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
		if turn[p] == nil {
			turn[p] = map[string]*tracker{}
		}
		turn[p][string(key)] = by
	}
}

func (ps *prefixSet) membersOf(p *prefix) []*tracker {
	ps.mu.RLock()
	defer ps.mu.RUnlock()
	return p.members
}

// broadcastTurn tells the followers of each prefix which keys the turn has changed.
func (k *Tracking) broadcastTurn(l *engine.Loop) {
	if pending := k.loops[l.Index].changed; len(pending) != 0 {
		l.Enter()
		k.broadcast(l, pending)
		l.EnforceClientLimits()
		l.Leave()
	}
}

// broadcast tells the followers of each prefix which of its keys have changed, and empties turn. l is the loop that
// runs it, inside the gate, or nil for the cron.
func (k *Tracking) broadcast(l *engine.Loop, turn pending) {
	for _, p := range slices.SortedFunc(maps.Keys(turn), func(a, b *prefix) int { return cmp.Compare(a.name, b.name) }) {
		changed := turn[p]
		names := slices.Sorted(maps.Keys(changed))
		all := appendNames(nil, names)
		for _, t := range k.Prefixes.membersOf(p) {
			m := t.mode.Load()
			switch {
			case m == nil: // it has just stopped
			case m.noloop:
				others := slices.DeleteFunc(slices.Clone(names), func(name string) bool { return changed[name] == t })
				if len(others) != 0 {
					k.invalidate(l, t, m, appendNames(nil, others))
				}
			default:
				k.invalidate(l, t, m, all)
			}
		}
	}
	clear(turn)
}
