package hll

import (
	"iter"
	"slices"
)

// Limits of the runs of a sparse value.
const (
	shortZerosMax = 64 // registers in a run of one byte
	runMax        = 4  // registers in a run of a value
	sparseRankMax = 32
)

// run is a run of equal registers.
type run struct {
	value uint8
	n     int // registers
	size  int // bytes
}

// runAt reads the run at the start of p. If its last byte is cut off, that counts as 0, as in Redis, which reads the
// zero byte behind the string; size is larger than the rest of the value then.
func runAt(p []byte) run {
	switch c := p[0]; {
	case c&0x80 != 0:
		return run{c>>2&0x1f + 1, int(c&3) + 1, 1}
	case c&0x40 == 0:
		return run{0, int(c) + 1, 1}
	case len(p) < 2:
		return run{0, int(c&0x3f)<<8 + 1, 2}
	default:
		return run{0, int(c&0x3f)<<8 + int(p[1]) + 1, 2}
	}
}

// appendZeros appends the run of n registers that are 0, if n is not.
func appendZeros(p []byte, n int) []byte {
	switch {
	case n == 0:
		return p
	case n <= shortZerosMax:
		return append(p, byte(n-1))
	}
	return append(p, 0x40|byte((n-1)>>8), byte(n-1))
}

// appendValues appends the run of n registers, at most runMax, that are v, if n is not 0.
func appendValues(p []byte, v uint8, n int) []byte {
	if n == 0 {
		return p
	}
	return append(p, 0x80|(v-1)<<2|byte(n-1))
}

// raiseSparse is raise for a sparse value. It leaves exactly the runs that Redis would.
func raiseSparse(b []byte, i int, rank uint8, sparseMax int) (out []byte, changed bool, err error) {
	if rank > sparseRankMax {
		return raiseDense(b, i, rank)
	}
	before, at, first := findRun(b, i)
	if at >= len(b) {
		return b, false, ErrCorrupt
	}
	r := runAt(b[at:])
	if r.value >= rank {
		return b, false, nil
	}
	// Split it into what comes before the register, the register, and what comes after.
	var room [5]byte
	split, left, right := room[:0], i-first, first+r.n-1-i
	if r.value == 0 {
		split = appendZeros(appendValues(appendZeros(split, left), rank, 1), right)
	} else {
		split = appendValues(appendValues(appendValues(split, r.value, left), rank, 1), r.value, right)
	}
	if more := len(split) - r.size; more > 0 && len(b)+more > sparseMax {
		return raiseDense(b, i, rank)
	}
	if missing := at + r.size - len(b); missing > 0 { // the value ended within the run, and so it does again
		b = append(b[:at], split[:len(split)-missing]...)
	} else {
		b = slices.Replace(b, at, at+r.size, split...)
	}
	return joinRuns(b, before), true, nil
}

// findRun finds the run that has register i: where it is, where the one before it is, and its first register.
func findRun(b []byte, i int) (before, at, first int) {
	before = headerSize
	for at = headerSize; at < len(b); {
		n, size := int(shortRuns[b[at]]), 1
		if n == 0 {
			r := runAt(b[at:])
			n, size = r.n, r.size
		}
		if i < first+n {
			break
		}
		first += n
		before, at = at, at+size
	}
	return before, at, first
}

// shortRuns is the registers of each run of one byte, and 0 for the first byte of longer ones.
var shortRuns = func() (registers [256]uint8) {
	for c := range registers {
		if r := runAt([]byte{byte(c)}); r.size == 1 {
			registers[c] = uint8(r.n)
		}
	}
	return registers
}()

// raiseDense is raise for a sparse value that has to become dense.
func raiseDense(b []byte, i int, rank uint8) (out []byte, changed bool, err error) {
	d, err := ToDense(b)
	if err != nil {
		return b, false, err
	}
	return raise(d, i, rank, 0)
}

// joinRuns joins neighbours with the same value, among the few runs from at on that a split may have touched.
func joinRuns(b []byte, at int) []byte {
	for range 5 {
		if at >= len(b) {
			break
		}
		r := runAt(b[at:])
		if next := at + 1; r.value != 0 && next < len(b) {
			if s := runAt(b[next:]); s.value == r.value && s.n+r.n <= runMax {
				b[next] = 0x80 | (r.value-1)<<2 | byte(s.n+r.n-1)
				b = slices.Delete(b, at, next)
				continue
			}
		}
		at += r.size
	}
	return b
}

// runs yields the runs of a sparse value, each with its first register. Those of a corrupt one may go beyond the last
// register.
func runs(b []byte) iter.Seq2[int, run] {
	return func(yield func(int, run) bool) {
		first := 0
		for at := headerSize; at < len(b); {
			r := runAt(b[at:])
			if !yield(first, r) {
				return
			}
			first += r.n
			at += r.size
		}
	}
}

// eachRun calls f for each run of a sparse value, as long as they belong to registers.
func eachRun(b []byte, f func(first int, r run)) error {
	end := 0
	for first, r := range runs(b) {
		end = first + r.n
		if end > registers {
			return ErrCorrupt
		}
		f(first, r)
	}
	if end != registers {
		return ErrCorrupt
	}
	return nil
}

// ToDense returns the value with the dense encoding. One that has it already is returned as it is.
func ToDense(b []byte) ([]byte, error) {
	if Dense(b) {
		return b, nil
	}
	d := make([]byte, denseSize)
	copy(d, b[:headerSize])
	d[4] = dense
	err := eachRun(b, func(first int, r run) {
		if r.value != 0 {
			for i := range r.n {
				setRegister(d, first+i, r.value)
			}
		}
	})
	return d, err
}
