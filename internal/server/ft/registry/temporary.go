package registry

import (
	"math"
	"slices"
	"sync/atomic"
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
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

func (ix *Index) IsTemporary() bool { return ix.Newest().Schema.Temporary }

// OwnsDocuments reports whether the documents go with the index even without DD. They stay if they can't be told from
// the keys that SKIPINITIALSCAN has left out, which were never temporary.
func (ix *Index) OwnsDocuments() bool { return ix.IsTemporary() && !ix.indexedSkippedKeys }

// NoteUse notes that somebody needs the index. Inside the gate.
func (ix *Index) NoteUse(now time.Time) {
	ix.uses.Add(1)
	ix.KeepAlive(now)
}

// KeepAlive restarts the idle time of a temporary index. Inside the gate.
func (ix *Index) KeepAlive(now time.Time) {
	if ix.IsTemporary() {
		ix.lastUse.Store(now.UnixMilli())
	}
}

// NoteRemoteUse records that another node used a temporary index at the given Unix time in milliseconds.
func (ix *Index) NoteRemoteUse(at int64) { ix.lastUse.Store(max(ix.lastUse.Load(), at)) }

// deadline returns when a temporary index expires if nobody uses it, in Unix milliseconds. Inside the gate.
func (r *Registry) deadline(ix *Index) int64 {
	return max(ix.lastUse.Load(), r.expiry.since.Load()) + int64(ix.Newest().Schema.IdleSeconds)*1000
}

// TimeLeft returns how long a temporary index stays if nobody uses it. Inside the gate.
func (r *Registry) TimeLeft(ix *Index) time.Duration {
	return time.Duration(r.deadline(ix)-r.Space.Now().UnixMilli()) * time.Millisecond
}

// mayExpire reports whether this server may drop temporary indexes now. As with keys, it may not on a replica or while
// writes are paused. Inside the gate.
func (r *Registry) mayExpire() bool {
	if r.IsReplica() || r.Space.ExpiryMode() != keyspace.ExpireDelete {
		return false
	}
	m := r.Slots
	return m == nil || m.Paused == cluster.SlotSet{} && (!m.Sharded || m.Owner[0] == m.Self)
}

// expiredIndexes returns the temporary indexes that this server should drop. It is for the cron, inside the gate.
func (r *Registry) expiredIndexes() (expired []*Index) {
	now := r.Space.Now()
	if r.IsReplica() {
		r.expiry.restart(now)
	}
	if now.UnixMilli() < r.expiry.next || !r.mayExpire() {
		return nil
	}
	r.expiry.next = math.MaxInt64
	for _, ix := range r.indexes {
		if !ix.IsTemporary() {
			continue
		}
		deadline := r.deadline(ix)
		r.expiry.next = min(r.expiry.next, deadline)
		if deadline <= now.UnixMilli() {
			expired = append(expired, ix)
		}
	}
	return expired
}

// dropExpired drops those of the indexes that are still expired. The gate must be closed.
func (r *Registry) dropExpired(w *keyspace.Worker, expired []*Index) {
	expired = slices.DeleteFunc(expired, func(ix *Index) bool {
		return r.byName[ix.Name] != ix || !ix.IsTemporary() || r.TimeLeft(ix) > 0
	})
	if !r.mayExpire() {
		return
	}
	if r.Slots != nil && r.Slots.Sharded {
		r.Owner.ExpireInCluster(expired)
		return
	}
	r.StampUnversioned()
	for _, ix := range expired {
		if ix.OwnsDocuments() {
			r.DeleteDocuments(w, ix)
		}
		r.Drop(ix)
		w.BeginUnit()
		w.Log(0, resp.Args("FT.DROPINDEX", ix.Name)...)
		for _, record := range r.Commit(r.NextVersion(0)) {
			w.Log(0, record...)
		}
		w.EndUnit()
		w.Dirty++
	}
}
