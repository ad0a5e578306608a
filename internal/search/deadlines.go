package search

import (
	"container/heap"
	"math"
)

// Keys expire, and so do fields of hashes, but whoever keeps them removes them only when there is time for it. So an
// index knows when that is due, and a search begins with Expire.

// expiryHeap are those of documents, in a heap: the first one comes first. They need the index's lock.
type expiryHeap struct {
	entries []expiry
	indexOf map[uint64]int // in all, by document
}

type expiry struct {
	at int64 // in Unix ms
	id uint64
}

// set gives a document a deadline, or takes it away if it is 0.
func (d *expiryHeap) set(id uint64, at int64) {
	i, found := d.indexOf[id]
	switch {
	case found && at == 0:
		heap.Remove(d, i)
		d.shrink()
	case found && at != d.entries[i].at:
		d.entries[i].at = at
		heap.Fix(d, i)
	case !found && at != 0:
		heap.Push(d, expiry{at, id})
	}
}

// popDue returns a document whose deadline is before now, and takes that away; 0 if there is none.
func (d *expiryHeap) popDue(now int64) (id uint64) {
	if d.earliest() >= now {
		return 0
	}
	id = heap.Pop(d).(expiry).id
	d.shrink()
	return id
}

// shrink copies the deadlines if they use a small part of their memory. A Go map never gets smaller by itself.
func (d *expiryHeap) shrink() {
	const minCapacity, unusedFactor = 64, 8
	if cap(d.entries) <= minCapacity || len(d.entries)*unusedFactor > cap(d.entries) {
		return
	}
	d.entries = append(make([]expiry, 0, len(d.entries)), d.entries...)
	d.indexOf = make(map[uint64]int, len(d.entries))
	for i, x := range d.entries {
		d.indexOf[x.id] = i
	}
}

// earliest is the first deadline, or a time that never comes.
func (d *expiryHeap) earliest() int64 {
	if len(d.entries) == 0 {
		return math.MaxInt64
	}
	return d.entries[0].at
}

// bytes is about the memory that they take. An entry of the map has 16 bytes, and a fifth of its places is empty.
func (d *expiryHeap) bytes() int64 { return int64(len(d.indexOf))*21 + BytesOf(d.entries) }

// Len, Less, Swap, Push and Pop implement heap.Interface.
func (d *expiryHeap) Len() int           { return len(d.entries) }
func (d *expiryHeap) Less(i, b int) bool { return d.entries[i].at < d.entries[b].at }

func (d *expiryHeap) Swap(i, b int) {
	d.entries[i], d.entries[b] = d.entries[b], d.entries[i]
	d.indexOf[d.entries[i].id], d.indexOf[d.entries[b].id] = i, b
}

func (d *expiryHeap) Push(x any) {
	if d.indexOf == nil {
		d.indexOf = map[uint64]int{}
	}
	d.indexOf[x.(expiry).id] = len(d.entries)
	d.entries = append(d.entries, x.(expiry))
}

func (d *expiryHeap) Pop() any {
	last := len(d.entries) - 1
	x := d.entries[last]
	d.entries = d.entries[:last]
	delete(d.indexOf, x.id)
	return x
}

// expireBatch is how many documents one call of Expire removes at most, so that writers do not wait for the lock.
const expireBatch = 250

// HasExpired says whether the index has a document or a field whose time was over before now, in Unix ms.
func (ix *Index) HasExpired(now int64) bool { return ix.nextExpiry.Load() < now }

// Expire removes some of the documents whose time was over before now, in Unix ms; Overdue says whether more are left.
// It returns the keys of some that have lost fields: until these are put again the index has the fields, and Expire
// returns the keys.
func (ix *Index) Expire(now int64) (changed [][]byte) {
	if !ix.HasExpired(now) {
		return nil
	}
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	defer ix.updateNextExpiry()
	for range expireBatch {
		id := ix.keyExpiry.popDue(now)
		if id == 0 {
			break
		}
		s, doc := ix.locate(id)
		ix.deleteLocked(s.Key(doc))
	}
	for len(changed) < expireBatch/10 { // each is read and indexed anew
		id := ix.fieldExpiry.popDue(now)
		if id == 0 {
			break
		}
		s, doc := ix.locate(id)
		changed = append(changed, s.Key(doc))
		defer ix.fieldExpiry.set(id, now-1) // behind the loop, which would take it again
	}
	return changed
}

// setExpiry notes when a document expires, and when it loses a field.
func (ix *Index) setExpiry(id uint64, doc *Document) {
	ix.keyExpiry.set(id, doc.ExpiresAt)
	ix.fieldExpiry.set(id, doc.FieldExpiresAt)
	ix.updateNextExpiry()
}

// updateNextExpiry notes when the first document expires or loses a field, so that a search need not wait for the lock
// before.
func (ix *Index) updateNextExpiry() {
	ix.nextExpiry.Store(min(ix.keyExpiry.earliest(), ix.fieldExpiry.earliest()))
}
