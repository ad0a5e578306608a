package num

import (
	"encoding/binary"
	"math/bits"
)

// wide is an unsigned 128-bit integer.
type wide struct{ hi, lo uint64 }

func wideFromBytes(b [16]byte) wide {
	return wide{binary.BigEndian.Uint64(b[:8]), binary.BigEndian.Uint64(b[8:])}
}

func (w wide) add(v wide) wide {
	lo, carry := bits.Add64(w.lo, v.lo, 0)
	hi, _ := bits.Add64(w.hi, v.hi, carry)
	return wide{hi, lo}
}

func (w wide) sub(v wide) wide {
	lo, borrow := bits.Sub64(w.lo, v.lo, 0)
	hi, _ := bits.Sub64(w.hi, v.hi, borrow)
	return wide{hi, lo}
}

// shiftRight returns w >> n, and reports whether any set bit was shifted out.
func (w wide) shiftRight(n uint) (r wide, lost bool) {
	switch {
	case n >= 128:
		return wide{}, w != (wide{})
	case n >= 64:
		return wide{0, w.hi >> (n - 64)}, w.lo != 0 || w.hi&(1<<(n-64)-1) != 0
	}
	return wide{w.hi >> n, w.lo>>n | w.hi<<(64-n)}, w.lo&(1<<n-1) != 0
}

// shiftRightSticky returns w >> n. It sets the lowest bit of the result if any set bit was shifted out.
func (w wide) shiftRightSticky(n uint) wide {
	r, lost := w.shiftRight(n)
	if lost {
		r.lo |= 1
	}
	return r
}

// normalize shifts the nonzero w left until its top bit is set, and adjusts exp so that w * 2^exp is unchanged.
func (w wide) normalize(exp int64) (wide, int64) {
	if w.hi == 0 {
		w.hi, w.lo = w.lo, 0
		exp -= 64
	}
	n := bits.LeadingZeros64(w.hi)
	return wide{w.hi<<n | w.lo>>(64-n), w.lo << n}, exp - int64(n)
}

// roundOff returns w / 2^n, rounded half to even. The result must fit in 64 bits, except that rounding up to 2^64
// yields 0.
func (w wide) roundOff(n uint) uint64 {
	if n == 0 {
		return w.lo
	}
	r, sticky := w.shiftRight(n - 1)
	half := r.lo&1 == 1
	r.lo = r.lo>>1 | r.hi<<63
	if half && (sticky || r.lo&1 == 1) {
		r.lo++
	}
	return r.lo
}
