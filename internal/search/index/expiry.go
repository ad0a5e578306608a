package index

import (
	"container/heap"
	"math"

	"vermilion/internal/search/segment"
)

// Expiry. The keyspace removes expired keys and hash fields lazily, so the index may still contain them. The index
// therefore tracks expiry times itself, and the caller must call Expire before each search.

// expiryHeap is a min-heap of the expiry times of documents. It is guarded by the index lock.
type expiryHeap struct {
	entries []expiry
	indexOf map[uint64]int // position in entries, by document ID
}

type expiry struct {
	expiresAt int64 // Unix time in milliseconds
	id        uint64
}

// set sets the expiry time of a document. A time of 0 removes the document from the heap.
func (h *expiryHeap) set(id uint64, expiresAt int64) {
	i, found := h.indexOf[id]
	switch {
	case found && expiresAt == 0:
		heap.Remove(h, i)
		h.shrink()
	case found && expiresAt != h.entries[i].expiresAt:
		h.entries[i].expiresAt = expiresAt
		heap.Fix(h, i)
	case !found && expiresAt != 0:
		heap.Push(h, expiry{expiresAt, id})
	}
}

// popDue removes the earliest entry and returns its document ID, provided that the entry expired before nowMs.
// Otherwise it returns 0.
func (h *expiryHeap) popDue(nowMs int64) (id uint64) {
	if h.earliest() >= nowMs {
		return 0
	}
	id = heap.Pop(h).(expiry).id
	h.shrink()
	return id
}

// shrink reallocates the slice and the map if most of the slice's capacity is unused. The map must be rebuilt because a
// Go map never shrinks by itself.
func (h *expiryHeap) shrink() {
	const minCapacity, unusedFactor = 64, 8
	if cap(h.entries) <= minCapacity || len(h.entries)*unusedFactor > cap(h.entries) {
		return
	}
	h.entries = append(make([]expiry, 0, len(h.entries)), h.entries...)
	h.indexOf = make(map[uint64]int, len(h.entries))
	for i, x := range h.entries {
		h.indexOf[x.id] = i
	}
}

// earliest returns the earliest expiry time, or math.MaxInt64 if the heap is empty.
func (h *expiryHeap) earliest() int64 {
	if len(h.entries) == 0 {
		return math.MaxInt64
	}
	return h.entries[0].expiresAt
}

// bytes estimates the heap's memory. A map entry takes 16 bytes and a fifth of the map's slots are empty, which makes
// about 21 bytes per entry.
func (h *expiryHeap) bytes() int64 { return int64(len(h.indexOf))*21 + segment.BytesOf(h.entries) }

// Len, Less, Swap, Push and Pop implement heap.Interface.
func (h *expiryHeap) Len() int { return len(h.entries) }

func (h *expiryHeap) Less(i, j int) bool { return h.entries[i].expiresAt < h.entries[j].expiresAt }

func (h *expiryHeap) Swap(i, j int) {
	h.entries[i], h.entries[j] = h.entries[j], h.entries[i]
	h.indexOf[h.entries[i].id], h.indexOf[h.entries[j].id] = i, j
}

func (h *expiryHeap) Push(x any) {
	if h.indexOf == nil {
		h.indexOf = map[uint64]int{}
	}
	h.indexOf[x.(expiry).id] = len(h.entries)
	h.entries = append(h.entries, x.(expiry))
}

func (h *expiryHeap) Pop() any {
	last := len(h.entries) - 1
	x := h.entries[last]
	h.entries = h.entries[:last]
	delete(h.indexOf, x.id)
	return x
}

// expireBatch is the maximum number of documents that one call of Expire deletes. It bounds how long writers wait for
// the lock.
const expireBatch = 250

// HasExpired reports whether the index contains a document or field that expired before nowMs, a Unix time in
// milliseconds.
func (ix *Index) HasExpired(nowMs int64) bool { return ix.nextExpiry.Load() < nowMs }

// Expire deletes a batch of the documents that expired before nowMs, a Unix time in milliseconds. Call HasExpired to
// find out whether more remain.
//
// Expire does not remove expired fields from a document. Instead, it returns the keys of a batch of documents that have
// such fields. The caller must Put these documents again; until then the expired fields stay indexed and Expire keeps
// returning the keys.
func (ix *Index) Expire(nowMs int64) (changed [][]byte) {
	if !ix.HasExpired(nowMs) {
		return nil
	}
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	defer ix.updateNextExpiry()
	for range expireBatch {
		id := ix.keyExpiry.popDue(nowMs)
		if id == 0 {
			break
		}
		s, doc := ix.locate(id)
		ix.deleteLocked(s.Key(doc))
	}
	for len(changed) < expireBatch/10 { // a smaller batch, because the caller reindexes each document
		id := ix.fieldExpiry.popDue(nowMs)
		if id == 0 {
			break
		}
		s, doc := ix.locate(id)
		changed = append(changed, s.Key(doc))
		// The entry must stay due until the caller reindexes the document. Reinsert it after the loop, which would
		// otherwise pop it again.
		defer ix.fieldExpiry.set(id, nowMs-1)
	}
	return changed
}

// setExpiry records when a document expires and when its next field expires.
func (ix *Index) setExpiry(id uint64, doc *Document) {
	ix.keyExpiry.set(id, doc.ExpiresAt)
	ix.fieldExpiry.set(id, doc.FieldExpiresAt)
	ix.updateNextExpiry()
}

// updateNextExpiry publishes the earliest expiry time, so that HasExpired does not need the lock.
func (ix *Index) updateNextExpiry() {
	ix.nextExpiry.Store(min(ix.keyExpiry.earliest(), ix.fieldExpiry.earliest()))
}
