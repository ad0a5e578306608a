package arena

import (
	"sync/atomic"
	"unsafe"
)

// A block can be lent to a reader that does not hold the owner's lock, such as a connection that sends it. The block is
// freed when all readers have given it back. The owner asks for Own before it changes bytes that a reader may still
// use.

// Loan is a block that is lent.
type Loan struct {
	a       *Arena
	r       Ref
	readers atomic.Int32
	freed   atomic.Bool

	receives  bool // see Receive
	uncounted int  // bytes of the block, as long as Store has not taken it
}

// Lend lends the block in which p lies until Return is called as often, and returns p as a view to keep, so that the
// caller's own need not be on Go's heap. l is nil if p lies in no block of this arena.
func (a *Arena) Lend(p []byte) (view []byte, l *Loan) {
	at := unsafe.Pointer(unsafe.SliceData(p))
	r := a.blockOf(at)
	if r == 0 {
		return nil, nil
	}
	start := a.Ptr(r)
	return unsafe.Slice((*byte)(unsafe.Add(start, uintptr(at)-uintptr(start))), len(p)), a.loanOf(r)
}

// loanOf notes that a block has one more reader.
func (a *Arena) loanOf(r Ref) *Loan {
	l := a.lent[r]
	if l == nil {
		if a.lent == nil {
			a.lent = map[Ref]*Loan{}
		}
		l = &Loan{a: a, r: r}
		a.lent[r] = l
	}
	l.readers.Add(1)
	a.loans.Add(1)
	return l
}

// blockOf is the block in which an address lies, 0 if it is found in none.
func (a *Arena) blockOf(p unsafe.Pointer) Ref {
	off := uintptr(p) - uintptr(a.base)
	if off >= uintptr(len(a.units))<<unitShift {
		return a.asideOf(p)
	}
	ui := uint32(off >> unitShift)
	for a.units[ui].kind == unitUnused { // in a large block: copying p would take longer
		ui--
	}
	switch u := &a.units[ui]; u.kind {
	case unitHuge:
		return hugeRef(ui)
	case unitBody, unitSlab: // n is 0 in the first unit of a slab
		start, size := uintptr(ui-u.n)<<unitShift, uintptr(classes[u.class].size)
		return Ref((start + (off-start)/size*size) / granule)
	}
	return 0
}

// Return takes a block back from one reader, under the lock of its arena's owner, and frees it if it should have been
// freed meanwhile.
func (l *Loan) Return() {
	a := l.a
	if l.readers.Add(-1) == 0 {
		delete(a.lent, l.r)
		l.count()
		if l.freed.Load() {
			a.Free(l.r)
		}
	}
	a.loans.Add(-1)
}

// Keepers is how many readers keep a block in memory that the owner has freed, or 0 if it is still the owner's. Any
// goroutine may ask.
func (l *Loan) Keepers() int {
	if !l.freed.Load() {
		return 0
	}
	return int(l.readers.Load())
}

// Lent says whether the block has readers.
func (a *Arena) Lent(r Ref) bool { return len(a.lent) != 0 && a.lent[r] != nil }

// Fits says whether block r can be used again for size bytes: Alloc would give one as large, and no reader has it.
func (a *Arena) Fits(r Ref, size int) bool { return RoundUp(size) == a.Size(r) && !a.Lent(r) }

// Own is the block whose bytes the owner may change in place of those of r: r itself, or a copy if r is lent, which is
// freed.
func (a *Arena) Own(r Ref) Ref {
	if !a.Lent(r) {
		return r
	}
	n := a.Size(r)
	own := a.Alloc(n)
	copy(a.View(own, n), a.View(r, n))
	a.Free(r)
	return own
}

// Loans is how many readers there are. Any goroutine may call it: an arena that its owner has given up can be released
// when there are none.
func (a *Arena) Loans() int64 { return a.loans.Load() }

// freeLater says that a block is lent, and has Return free it.
func (a *Arena) freeLater(r Ref) bool {
	l := a.lent[r]
	if l != nil {
		l.freed.Store(true)
	}
	return l != nil
}
