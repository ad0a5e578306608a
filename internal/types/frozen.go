package types

import (
	"bytes"
	"fmt"

	"vermilion/internal/base/crash"
	"vermilion/internal/storage/arena"
	"vermilion/internal/storage/entry"
	"vermilion/internal/storage/object"
)

// Frozen is a large value as it was when a snapshot met it. The snapshot reads it in steps while commands change the
// value. Before a command changes a part that was not read yet, that part is kept for the snapshot.
//
//	entry --------> root <-------- Frozen      read in steps; changes note here what the reader must still see
//	                root <-------- Frozen      the key is gone or has another value: the reader frees the root
//
// Its entry carries a flag (entry.Frozen), so that changing any other value costs no more than a look at it. Changes
// find the Frozen by the arena and the root; the flag may remain when the reader is through, and is taken away by the
// next change.
//
// How the parts are told apart is told at frozenTable, frozenBlocks, frozenGroup and frozenText. All methods but those
// that tell what was frozen need the lock of the arena.
type Frozen struct {
	a     *arena.Arena
	value Detached // the root is 0 when the value has gone without leaving it
	enc   entry.Encoding
	first int64 // time of the element that expires first, 0 if none does
	owned bool  // the root belongs to the reader

	key    []byte
	expiry int64 // -1: none
	clock  uint32
	extras Extras
	len    int
	blocks int // of a list or a stream
	seen   int // elements that were read; of a string, bytes

	parts frozenParts // nil when all was read
}

// frozenParts is what the walk over a frozen value depends on its type for.
type frozenParts interface {
	// read hands up to about max elements to v, and says whether these were the last ones.
	read(f *Frozen, max int, v Visitor) (done bool)
	// drop frees up to about max blocks that belong to the reader besides the root, and says whether these were the
	// last ones.
	drop(f *Frozen, max int) (done bool)
}

// Visitor receives a frozen value. What it is called with is valid during the call.
type Visitor interface {
	// Element is called with a member of a set, and Field with a field of a hash, in no order. It expires at a Unix
	// time in ms, or never if that is 0.
	Element(member []byte, expiry int64)
	Field(name, value []byte, expiry int64)
	Member(member []byte, score float64) // a member of a sorted set, in no order
	Block(pack []byte)                   // some elements of a list, in order: a listpack
	Text(chunk []byte)                   // the next bytes of a string, or of a large object
	// Object is called with a value that ObjectType knows, which save writes.
	Object(t entry.Type, save func(to object.Writer))
	// ObjectPart is called with the next parts of a large object that is not read as bytes.
	ObjectPart(save func(to object.Writer))
	StreamVisitor
	ArrayVisitor
}

const (
	wholeBytes    = 64 << 10 // weight of a value that is read at once: a fraction of a millisecond
	wholeElements = 1 << 10  // elements of a value that is weighed
	elementWeight = 64       // what an element weighs beside its bytes
	stepBytes     = 32 << 10 // bytes that one step reads, about
	heavy         = 1 << 30  // weight of what is not weighed
)

// Weight is about how much work it is to read e's value at once, in bytes of a long string. large says that it is too
// much, and that the value consists of parts: then it must be frozen.
func Weight(a *arena.Arena, e entry.Entry) (weight int, large bool) {
	switch {
	case e.Type() == entry.String && !e.Outline():
		return elementWeight, false
	case e.Type() == entry.String:
		weight = e.StringLen()
	case objects[e.Type()] != nil:
		weight = a.Size(e.Root())
	case !e.Encoding().Packed():
		weight = kindOf(e.Type(), e.Encoding()).weight(a, e.Root())
	}
	if weight == 0 {
		return a.Size(e.Root()), false
	}
	return weight, weight > wholeBytes
}

// outside is what the values of an arena have outside of it, by their roots. It is attached to the arena.
type outside struct {
	frozen  map[arena.Ref]*Frozen // what is frozen and still has its entry
	vectors map[arena.Ref]*vectors
	totals  VectorTotals // of vectors

	untrimmed map[*vectors]struct{} // see TrimVectorSets
}

func outsideOf(a *arena.Arena) *outside {
	o, ok := a.Attached.(*outside)
	if !ok {
		o = &outside{frozen: map[arena.Ref]*Frozen{}, vectors: map[arena.Ref]*vectors{}}
		o.untrimmed = map[*vectors]struct{}{}
		a.Attached = o
	}
	return o
}

// Freeze remembers e's value, which is large (Weight), as it is now. It costs the same for any hash, set and sorted
// set, and some nanoseconds for each listpack of a list or a stream and some more for each consumer. The caller calls
// Step until it is through, or Drop.
func Freeze(a *arena.Arena, e entry.Entry) *Frozen {
	f := &Frozen{a: a, value: Detach(e), enc: e.Encoding(), key: bytes.Clone(e.Key()), expiry: -1, clock: e.Clock()}
	f.first, _ = NextExpiry(a, e)
	f.extras = ExtrasOf(a, e)
	if ms, ok := e.Expiry(); ok {
		f.expiry = ms
	}
	f.len, f.blocks, f.parts = kindOf(e.Type(), e.Encoding()).freeze(a, e)
	outsideOf(a).frozen[f.value.Root] = f
	e.SetFrozen(true)
	return f
}

// frozenOf returns the Frozen that reads e's value, whose flag is set; nil if there is none any more.
func frozenOf(a *arena.Arena, e entry.Entry) *Frozen {
	f := outsideOf(a).frozen[e.Root()]
	if f == nil {
		e.SetFrozen(false)
	}
	return f
}

// HandOver gives the value of e, whose flag is set, to its reader, because e is about to lose it; it must not be
// changed or freed any more. It says false if there is no reader.
func HandOver(a *arena.Arena, e entry.Entry) bool {
	f := frozenOf(a, e)
	if f == nil {
		return false
	}
	f.forget()
	f.owned = true
	f.value.Encoding, f.value.Root = e.Encoding(), e.Root() // not the type, which is read without the lock
	e.SetFrozen(false)
	return true
}

// forget makes f unknown to changes of the value, which is the entry's alone then.
func (f *Frozen) forget() {
	if !f.owned && f.value.Root != 0 {
		delete(outsideOf(f.a).frozen, f.value.Root)
		f.value.Root = 0
	}
}

// Step reads up to about max elements, which v receives; when all were read, it frees about as many blocks of a value
// that is the reader's. It says whether nothing remains to be done.
func (f *Frozen) Step(max int, v Visitor) (done bool) {
	defer crash.GuardKey(f.key)
	if f.parts != nil {
		if !f.parts.read(f, max, v) {
			return false
		}
		if f.seen != f.len {
			panic(fmt.Sprintf("BUG: types: %d of the %d elements of a frozen %s were read", f.seen, f.len, f.value.Type))
		}
		f.parts = nil
		f.forget()
	}
	return FreeStep(f.a, &f.value, max)
}

// Drop ends the reading before its time. It frees about max blocks of what is the reader's and says whether nothing
// remains to be done.
func (f *Frozen) Drop(max int) (done bool) {
	if f.parts != nil {
		f.forget()
		if !f.parts.drop(f, max) {
			return false
		}
		f.parts = nil
	}
	return FreeStep(f.a, &f.value, max)
}

// Abandon ends the reading of a value whose arena is about to be released with all that is in it. It takes no time.
func (f *Frozen) Abandon() {
	if z, ok := f.parts.(*frozenVectors); ok {
		z.drop(f, 0)
	}
	f.parts = nil
}

// Key is the name that the key had.
func (f *Frozen) Key() []byte { return f.key }

// Type is the type of the value.
func (f *Frozen) Type() entry.Type { return f.value.Type }

// Encoding is the encoding that the value had.
func (f *Frozen) Encoding() entry.Encoding { return f.enc }

// NextExpiry is what the function NextExpiry was of the value.
func (f *Frozen) NextExpiry() (ms int64, ok bool) { return f.first, f.first != 0 }

// Len is the number of elements, fields, members or entries; of a string, bytes.
func (f *Frozen) Len() int { return f.len }

// Expiry is the Unix time in milliseconds at which the key was to expire, and whether there was one.
func (f *Frozen) Expiry() (ms int64, ok bool) { return max(f.expiry, 0), f.expiry >= 0 }

// Parts is what the function Parts was of the value.
func (f *Frozen) Parts() int {
	if f.blocks != 0 {
		return f.blocks
	}
	return f.len
}

// Extras is what the value has of them.
func (f *Frozen) Extras() Extras { return f.extras }

// Clock is the access clock that the key had (entry.Entry.Clock).
func (f *Frozen) Clock() uint32 { return f.clock }

// FrozenValues is the number of values in a that are frozen and still have their entries.
func FrozenValues(a *arena.Arena) int {
	return len(outsideOf(a).frozen)
}
