package search

import (
	"container/heap"
	"math"
)

// Keys expire, and so do fields of hashes, but whoever keeps them removes them only when there is time for it. So an
// index knows when that is due, and a search begins with Expire.

// deadlines are those of documents, in a heap: the first one comes first. They need the index's lock.
type deadlines struct {
	all    []deadline
	places map[uint64]int // in all, by document
}

type deadline struct {
	at int64 // in Unix ms
	id uint64
}

// set gives a document a deadline, or takes it away if it is 0.
func (d *deadlines) set(id uint64, at int64) {
	i, there := d.places[id]
	switch {
	case there && at == 0:
		heap.Remove(d, i)
		d.shrink()
	case there && at != d.all[i].at:
		d.all[i].at = at
		heap.Fix(d, i)
	case !there && at != 0:
		heap.Push(d, deadline{at, id})
	}
}

// take returns a document whose deadline is before now, and takes that away; 0 if there is none.
func (d *deadlines) take(now int64) (id uint64) {
	if d.first() >= now {
		return 0
	}
	id = heap.Pop(d).(deadline).id
	d.shrink()
	return id
}

// shrink copies the deadlines if they use a small part of their memory. A Go map never gets smaller by itself.
func (d *deadlines) shrink() {
	const minCapacity, unusedFactor = 64, 8
	if cap(d.all) <= minCapacity || len(d.all)*unusedFactor > cap(d.all) {
		return
	}
	d.all = append(make([]deadline, 0, len(d.all)), d.all...)
	d.places = make(map[uint64]int, len(d.all))
	for i, x := range d.all {
		d.places[x.id] = i
	}
}

// first is the first deadline, or a time that never comes.
func (d *deadlines) first() int64 {
	if len(d.all) == 0 {
		return math.MaxInt64
	}
	return d.all[0].at
}

// bytes is about the memory that they take. An entry of the map has 16 bytes, and a fifth of its places is empty.
func (d *deadlines) bytes() int64 { return int64(len(d.places))*21 + bytesOf(d.all) }

// Len, Less, Swap, Push and Pop implement heap.Interface.
func (d *deadlines) Len() int           { return len(d.all) }
func (d *deadlines) Less(i, j int) bool { return d.all[i].at < d.all[j].at }

func (d *deadlines) Swap(i, j int) {
	d.all[i], d.all[j] = d.all[j], d.all[i]
	d.places[d.all[i].id], d.places[d.all[j].id] = i, j
}

func (d *deadlines) Push(x any) {
	if d.places == nil {
		d.places = map[uint64]int{}
	}
	d.places[x.(deadline).id] = len(d.all)
	d.all = append(d.all, x.(deadline))
}

func (d *deadlines) Pop() any {
	last := len(d.all) - 1
	x := d.all[last]
	d.all = d.all[:last]
	delete(d.places, x.id)
	return x
}

// expireTogether is how many documents one call of Expire removes at most, so that writers do not wait for the lock.
const expireTogether = 250

// HasExpired says whether the index has a document or a field whose time was over before now, in Unix ms.
func (ix *Index) HasExpired(now int64) bool { return ix.due.Load() < now }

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
	defer ix.noteDue()
	for range expireTogether {
		id := ix.ends.take(now)
		if id == 0 {
			break
		}
		s, doc := ix.locate(id)
		ix.forget(s.key(doc))
	}
	for len(changed) < expireTogether/10 { // each is read and indexed anew
		id := ix.losses.take(now)
		if id == 0 {
			break
		}
		s, doc := ix.locate(id)
		changed = append(changed, s.key(doc))
		defer ix.losses.set(id, now-1) // behind the loop, which would take it again
	}
	return changed
}

// schedule notes when a document expires, and when it loses a field.
func (ix *Index) schedule(id uint64, doc *Document) {
	ix.ends.set(id, doc.ExpiresAt)
	ix.losses.set(id, doc.FieldExpiresAt)
	ix.noteDue()
}

// noteDue notes when the first document expires or loses a field, so that a search need not wait for the lock before.
func (ix *Index) noteDue() { ix.due.Store(min(ix.ends.first(), ix.losses.first())) }
