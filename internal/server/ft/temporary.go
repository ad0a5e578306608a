package ft

import (
	"errors"
	"math"
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/cluster"
	"vermilion/internal/keyspace"
	"vermilion/internal/search/catalog"
	"vermilion/internal/search/schema"
)

// An index with TEMPORARY is dropped with its documents when nobody has used it for so many seconds. A master decides
// that for its replicas. In a cluster the owner of slot 0 does, once the index is idle on all masters.

// expiry is when temporary indexes may expire, in Unix milliseconds. It is written with the gate closed, or by the
// cron inside the gate.
type expiry struct {
	next int64 // none does before, so the cron need not look at them
	// since is when the data was loaded, or this server was last seen to be a replica. Earlier uses are unknown, so
	// all indexes count as used then. Commands read it too.
	since atomic.Int64
}

// restart has all indexes count as used now.
func (x *expiry) restart(now time.Time) { x.since.Store(now.UnixMilli()) }

// schedule must be called for each new schema.
func (x *expiry) schedule(sch *schema.Schema) {
	if sch.Temporary {
		x.next = 0
	}
}

func (ix *index) isTemporary() bool { return ix.newest().schema.Temporary }

// takesDocuments reports whether the documents go with the index even without DD. They stay if they can't be told from
// the keys that SKIPINITIALSCAN has left out, which were never temporary.
func (ix *index) takesDocuments() bool { return ix.isTemporary() && !ix.hasSkipped }

// used notes that somebody needs the index. Inside the gate.
func (ix *index) used(now time.Time) {
	ix.uses.Add(1)
	ix.keepAlive(now)
}

// keepAlive restarts the idle time of a temporary index. Inside the gate.
func (ix *index) keepAlive(now time.Time) {
	if ix.isTemporary() {
		ix.lastUse.Store(now.UnixMilli())
	}
}

// deadline returns when a temporary index expires if nobody uses it, in Unix milliseconds. Inside the gate.
func (s *Search) deadline(ix *index) int64 {
	return max(ix.lastUse.Load(), s.expiry.since.Load()) + int64(ix.newest().schema.IdleSeconds)*1000
}

// timeLeft returns how long a temporary index stays if nobody uses it. Inside the gate.
func (s *Search) timeLeft(ix *index) time.Duration {
	return time.Duration(s.deadline(ix)-s.Space.Now().UnixMilli()) * time.Millisecond
}

// mayExpire reports whether this server may drop temporary indexes now. As with keys, it may not on a replica or while
// writes are paused. Inside the gate.
func (s *Search) mayExpire() bool {
	if s.IsReplica() || s.Space.ExpiryMode() != keyspace.ExpireDelete {
		return false
	}
	m := s.Slots
	return m == nil || m.Paused == cluster.SlotSet{} && (!m.Shared || m.Owner[0] == m.Self)
}

// expired returns the temporary indexes that this server should drop. It is for the cron, inside the gate.
func (s *Search) expired() (expired []*index) {
	now := s.Space.Now()
	if s.IsReplica() {
		s.expiry.restart(now)
	}
	if now.UnixMilli() < s.expiry.next || !s.mayExpire() {
		return nil
	}
	s.expiry.next = math.MaxInt64
	for _, ix := range s.indexes {
		if !ix.isTemporary() {
			continue
		}
		deadline := s.deadline(ix)
		s.expiry.next = min(s.expiry.next, deadline)
		if deadline <= now.UnixMilli() {
			expired = append(expired, ix)
		}
	}
	return expired
}

// removeExpired drops those of the indexes that are still expired. The gate must be closed.
func (s *Search) removeExpired(w *keyspace.Worker, expired []*index) {
	expired = slices.DeleteFunc(expired, func(ix *index) bool {
		return s.byName[ix.name] != ix || !ix.isTemporary() || s.timeLeft(ix) > 0
	})
	if !s.mayExpire() {
		return
	}
	if s.Slots != nil && s.Slots.Shared {
		s.broadcastExpiry(expired)
		return
	}
	s.stampUnversioned()
	for _, ix := range expired {
		if ix.takesDocuments() {
			s.deleteDocuments(w, ix)
		}
		s.remove(ix)
		w.BeginUnit()
		w.Log(0, line("FT.DROPINDEX", ix.name)...)
		for _, record := range s.commit(s.nextVersion(0)) {
			w.Log(0, record...)
		}
		w.EndUnit()
		w.Dirty++
	}
}

// broadcastExpiry starts to drop indexes on all masters, unless that is in progress. Inside the gate.
func (s *Search) broadcastExpiry(expired []*index) {
	if !s.expiring.TryLock() {
		return
	}
	versions := make([]catalog.Version, len(expired))
	for i, ix := range expired {
		versions[i] = s.catalog.Get(catalog.Key{Name: ix.name}).Version
	}
	go func() {
		defer crash.Guard()
		defer s.expiring.Unlock()
		for i, ix := range expired {
			if err := s.dropIfIdle(ix, versions[i]); err != nil {
				s.Log.Debugf("Search: the temporary index %q is not dropped yet: %v", ix.name, err)
				return
			}
		}
	}()
}

// dropIfIdle drops a version of a temporary index on all masters, unless one of them has seen a later use.
func (s *Search) dropIfIdle(ix *index, version catalog.Version) error {
	all, err := s.masters()
	if err != nil {
		return err
	}
	replies, err := s.askAll(all, line(catalogCommand, "IDLE", ix.name), false)
	if err != nil {
		return err
	}
	busy := false
	for _, reply := range replies {
		if len(reply.Elems) != 2 {
			return errors.New(reply.String())
		}
		idle, left := reply.Elems[0].Int, reply.Elems[1].Int
		if left > 0 { // count from that use on, instead of asking again at each turn of the cron
			busy = true
			ix.lastUse.Store(max(ix.lastUse.Load(), s.Space.Now().UnixMilli()-idle))
		}
	}
	if busy {
		return nil
	}
	condition := line("IF", ix.name, formatVersion(version))
	_, err = s.broadcast(change{argv: line("FT.DROPINDEX", ix.name), purge: true, condition: condition})
	return err
}
