package arena

import "unsafe"

// A large value that comes from a connection need not be copied. The connection borrows a new block and reads into it,
// with what comes before the value in the bytes that a huge block leaves unused in front:
//
//	      | block
//	SET k | the value ................ | EX 10
//
// If Store is then given the value, the block is the result. Else it is freed when the loan ends.

// Receive lends room for front bytes and for size more, which lie in a new block. Until Store takes the block it does
// not count as used. l is nil if there is no such room; there is none for a size of 64 KiB or less.
func (a *Arena) Receive(front, size int) (room []byte, l *Loan) {
	if front > hugeLead || size <= maxSmall || setsAside && size >= asideFrom || !a.HasRoom(size) {
		return nil, nil
	}
	r := a.Alloc(size)
	l = a.loanOf(r)
	l.receives, l.uncounted = true, a.Size(r)
	l.freed.Store(true)
	a.Charge(-l.uncounted)
	return unsafe.Slice((*byte)(unsafe.Add(a.Ptr(r), -front)), front+size), l
}

// Receives says whether block r is lent by Receive. Then the borrower also uses bytes behind the value.
func (a *Arena) Receives(r Ref) bool { return a.Lent(r) && a.lent[r].receives }

// Store returns a new block that begins with p, which is not empty: a copy, or the block in which p was received.
func (a *Arena) Store(p []byte) Ref {
	if len(a.lent) != 0 {
		at := unsafe.Pointer(unsafe.SliceData(p))
		if l := a.lent[a.blockOf(at)]; l != nil && l.uncounted != 0 && a.Ptr(l.r) == at {
			l.count()
			l.freed.Store(false)
			return l.r
		}
	}
	r := a.Alloc(len(p))
	copy(a.View(r, len(p)), p)
	return r
}

// count has a block of Receive count as used.
func (l *Loan) count() {
	l.a.Charge(l.uncounted)
	l.uncounted = 0
}
