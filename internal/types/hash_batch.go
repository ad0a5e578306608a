package types

import (
	"math/bits"
	"slices"
	"sync"

	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/listpack"
)

// ExpiryBatch reads and changes the expiries of many fields of a listpackex in linear time. Without it, each field
// costs a search, and each change moves the field, because the listpack is sorted by expiry. A batch instead indexes
// the listpack once, records the changes, and rewrites the listpack once. The result has the same bytes as after the
// equivalent calls to Hash.SetExpiry.
//
// The hash must not be modified in any other way until Commit.
type ExpiryBatch struct {
	h       Hash
	lp      []byte
	fields  []batchField // in listpack order
	slots   []uint32     // open-addressing hash table of the names: an index into fields plus 1, or 0 if empty
	last    *batchField  // the result of the last lookup, or nil
	changed []*batchField
	ms      int64  // the new expiry of the changed fields
	buf     []byte // scratch for the new listpack
	digits  [20]byte
}

// batchField describes one triple of the listpack.
type batchField struct {
	pos, valuePos, expiryPos int
	expiry                   int64
	changed                  bool
}

// minBatchFields is the number of lookups at which indexing the listpack is cheaper than searching it for each field.
const minBatchFields = 6

var expiryBatches = sync.Pool{New: func() any { return new(ExpiryBatch) }}

// BeginExpiryBatch returns a batch for accessing n elements of e's value, or nil if a batch would not be faster than
// accessing them one by one. The caller must call Commit.
func BeginExpiryBatch(a *arena.Arena, e entry.Entry, n int) *ExpiryBatch {
	if n < minBatchFields || e.Encoding() != entry.ListpackEx {
		return nil
	}
	b := expiryBatches.Get().(*ExpiryBatch)
	b.h = HashOf(a, e)
	b.lp = b.h.pack()
	b.index()
	return b
}

// index fills b.fields and b.slots.
func (b *ExpiryBatch) index() {
	numSlots := 2 << bits.Len(uint(b.h.Len()))
	b.slots = slices.Grow(b.slots[:0], numSlots)[:numSlots]
	clear(b.slots)
	for pos := listpack.First(b.lp); pos != listpack.End; {
		valuePos := listpack.Next(b.lp, pos)
		expiryPos := listpack.Next(b.lp, valuePos)
		expiry, _ := listpack.Int(b.lp, expiryPos)
		b.fields = append(b.fields, batchField{pos: pos, valuePos: valuePos, expiryPos: expiryPos, expiry: expiry})
		*b.slot(listpack.GetBytes(b.lp, pos, b.digits[:])) = uint32(len(b.fields))
		pos = listpack.Next(b.lp, expiryPos)
	}
}

// slot returns the slot that holds the named field, or the empty slot in which the field belongs.
func (b *ExpiryBatch) slot(name []byte) *uint32 {
	mask := uint64(len(b.slots) - 1)
	for i := hashField(name); ; i++ {
		slot := &b.slots[i&mask]
		if *slot == 0 || listpack.Compare(b.lp, b.fields[*slot-1].pos, name) {
			return slot
		}
	}
}

// find returns the named field, or nil. Commands access each field several times in a row, so the last result is
// cached.
func (b *ExpiryBatch) find(name []byte) *batchField {
	if b.last != nil && listpack.Compare(b.lp, b.last.pos, name) {
		return b.last
	}
	i := *b.slot(name)
	if i == 0 {
		return nil
	}
	b.last = &b.fields[i-1]
	return b.last
}

// Expiry is like ElementExpiry, and reflects the changes in the batch.
func (b *ExpiryBatch) Expiry(name []byte, nowMs int64) (ms int64, ok bool) {
	f := b.find(name)
	if f == nil {
		return 0, false
	}
	return f.expiry, f.expiry == 0 || f.expiry >= nowMs
}

// Value returns the value of a field, which must exist. The result is valid until the next call to a method of b.
func (b *ExpiryBatch) Value(name []byte) []byte {
	return listpack.GetBytes(b.lp, b.find(name).valuePos, b.digits[:])
}

// SetExpiry is like Hash.SetExpiry. All calls on one batch must pass the same expiry, which must differ from the
// field's current expiry.
func (b *ExpiryBatch) SetExpiry(name []byte, ms int64) {
	f := b.find(name)
	f.expiry, f.changed = ms, true
	b.changed, b.ms = append(b.changed, f), ms
}

// Commit applies the changes to the hash. b must not be used afterwards.
func (b *ExpiryBatch) Commit() {
	if len(b.changed) > 0 {
		b.rebuild()
		lp := b.h.grow(b.h.mutablePack(), len(b.buf))[:len(b.buf)]
		copy(lp, b.buf)
		b.h.shrink(lp)
	}
	*b = ExpiryBatch{fields: b.fields[:0], slots: b.slots, changed: b.changed[:0], buf: b.buf}
	expiryBatches.Put(b)
}

// rebuild writes the new listpack to b.buf.
func (b *ExpiryBatch) rebuild() {
	// Like insertTriple, put a persistent field last, and any other field before those that expire no earlier. In the
	// second case each changed field also precedes those that were changed before it.
	at := len(b.fields)
	if b.ms != 0 {
		slices.Reverse(b.changed)
		for i, f := range b.fields {
			if !f.changed && (f.expiry == 0 || f.expiry >= b.ms) {
				at = i
				break
			}
		}
	}
	b.buf = listpack.New(slices.Grow(b.buf[:0], len(b.lp)+len(b.changed)*listpack.EncodedSizeInt(b.ms)))
	b.appendUnchanged(b.fields[:at])
	for _, f := range b.changed {
		b.appendField(f)
	}
	b.appendUnchanged(b.fields[at:])
}

func (b *ExpiryBatch) appendUnchanged(fields []batchField) {
	for i := range fields {
		if !fields[i].changed {
			b.appendField(&fields[i])
		}
	}
}

func (b *ExpiryBatch) appendField(f *batchField) {
	b.buf = listpack.AppendInt(listpack.AppendEntries(b.buf, b.lp[f.pos:f.expiryPos], 2), f.expiry)
}
