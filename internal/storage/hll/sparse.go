package hll

import (
	"iter"
	"slices"
)

// Limits of the runs of a sparse sketch.
const (
	shortZerosMax = 64 // maximum length of a one-byte run of zeros
	runMax        = 4  // maximum length of a nonzero run
	sparseRankMax = 32
)

// run is a run of equal registers.
type run struct {
	value uint8
	n     int // number of registers
	size  int // encoded size, in bytes
}

// runAt decodes the run at the start of p. If p ends in the middle of a two-byte run, the missing byte counts as 0,
// because Redis reads the string's terminating zero there. In that case the run's size exceeds len(p).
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

// appendZeros appends a run of n zero registers. It does nothing if n is 0.
func appendZeros(p []byte, n int) []byte {
	switch {
	case n == 0:
		return p
	case n <= shortZerosMax:
		return append(p, byte(n-1))
	}
	return append(p, 0x40|byte((n-1)>>8), byte(n-1))
}

// appendValues appends a run of n <= runMax registers with value v. It does nothing if n is 0.
func appendValues(p []byte, v uint8, n int) []byte {
	if n == 0 {
		return p
	}
	return append(p, 0x80|(v-1)<<2|byte(n-1))
}

// position is where a run begins.
type position struct {
	offset   int // in the sketch, in bytes
	register int
}

var firstRun = position{offset: headerSize}

// raiseSparse is raise for a sparse sketch. It produces exactly the same runs as Redis. It searches for register i
// starting at the run *from, and advances *from to a run at which the search for a higher register can start.
func raiseSparse(b []byte, from *position, i int, rank uint8, sparseMax int) (out []byte, changed bool, err error) {
	if rank > sparseRankMax {
		return raiseDense(b, i, rank)
	}
	prevOffset, at, first := findRun(b, *from, i)
	if at == from.offset { // joinRuns needs the preceding run
		prevOffset, at, first = findRun(b, firstRun, i)
	}
	if at >= len(b) {
		return b, false, ErrCorrupt
	}
	*from = firstRun
	if prevOffset != at {
		*from = position{prevOffset, first - runAt(b[prevOffset:]).n}
	}
	r := runAt(b[at:])
	if r.value >= rank {
		return b, false, nil
	}
	// Split the run into the registers before i, register i, and the registers after i.
	var buf [5]byte
	split := buf[:0]
	left := i - first
	right := first + r.n - 1 - i
	if r.value == 0 {
		split = appendZeros(appendValues(appendZeros(split, left), rank, 1), right)
	} else {
		split = appendValues(appendValues(appendValues(split, r.value, left), rank, 1), r.value, right)
	}
	if more := len(split) - r.size; more > 0 && len(b)+more > sparseMax {
		return raiseDense(b, i, rank)
	}
	// the input ended in the middle of this run, so omit the same byte from the output
	if missing := at + r.size - len(b); missing > 0 {
		b = append(b[:at], split[:len(split)-missing]...)
	} else {
		b = slices.Replace(b, at, at+r.size, split...)
	}
	return joinRuns(b, prevOffset), true, nil
}

// findRun finds the run that contains register i, starting at the run from. It returns the byte offset of the preceding
// run (or of from, if that run contains i), the byte offset of the run itself, and the index of its first register.
func findRun(b []byte, from position, i int) (prevOffset, at, first int) {
	prevOffset, first = from.offset, from.register
	for at = from.offset; at < len(b); {
		c := b[at]
		end, next := first+int(runLengths[c]), at+1
		if c&0xc0 == 0x40 { // a two-byte run; decoded here because a call to runAt would dominate the loop
			if next < len(b) {
				end += int(b[next])
			}
			next++
		}
		if i < end {
			break
		}
		prevOffset = at
		at = next
		first = end
	}
	return prevOffset, at, first
}

// mergeSparse raises each register of s to the corresponding register of the runs in p. It returns ErrCorrupt unless
// the runs cover exactly all registers. Like findRun, it decodes the runs itself for speed.
func mergeSparse(s *Set, p []byte) error {
	i := 0
	for at := 0; at < len(p); at++ {
		c := p[at]
		end := i + int(runLengths[c])
		if end > registers {
			return ErrCorrupt
		}
		if c&0x80 != 0 {
			value := c>>2&0x1f + 1
			for ; i < end; i++ {
				s[i] = uint8(max(int(s[i]), int(value))) // amd64 has no conditional move for bytes
			}
		} else if c&0x40 != 0 && at+1 < len(p) {
			at++
			end += int(p[at])
		}
		i = end
	}
	if i != registers {
		return ErrCorrupt
	}
	return nil
}

// countSparse adds the registers of the runs in p to h. It returns ErrCorrupt unless the runs cover exactly all
// registers. Like findRun, it decodes the runs itself for speed.
func countSparse(h *histogram, p []byte) error {
	total := 0
	for at := 0; at < len(p) && total <= registers; at++ {
		c := p[at]
		n := int(runLengths[c])
		if c&0xc0 == 0x40 && at+1 < len(p) { // a two-byte run
			at++
			n += int(p[at])
		}
		h[runValues[c]] += n
		total += n
	}
	if total != registers {
		return ErrCorrupt
	}
	return nil
}

// runLengths and runValues map the first byte of a run to its number of registers and to their value. A second byte
// must be added to that number.
var runLengths, runValues = func() (lengths [256]uint16, values [256]uint8) {
	for c := range lengths {
		r := runAt([]byte{byte(c)})
		lengths[c], values[c] = uint16(r.n), r.value
	}
	return lengths, values
}()

// raiseDense converts a sparse sketch to dense and then calls raise.
func raiseDense(b []byte, i int, rank uint8) (out []byte, changed bool, err error) {
	d, err := ToDense(b)
	if err != nil {
		return b, false, err
	}
	return raise(d, i, rank, 0)
}

// joinRuns merges adjacent runs of equal value, starting at the given byte offset. It examines only the few runs that
// raiseSparse may have affected by splitting a run.
func joinRuns(b []byte, offset int) []byte {
	for range 5 {
		if offset >= len(b) {
			break
		}
		r := runAt(b[offset:])
		if next := offset + 1; r.value != 0 && next < len(b) {
			if s := runAt(b[next:]); s.value == r.value && s.n+r.n <= runMax {
				b[next] = 0x80 | (r.value-1)<<2 | byte(s.n+r.n-1)
				b = slices.Delete(b, offset, next)
				continue
			}
		}
		offset += r.size
	}
	return b
}

// runs yields the runs of a sparse sketch, each with its first register. In a corrupt sketch they may extend past the
// last register.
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

// eachRun calls f for each run of a sparse sketch. It returns ErrCorrupt unless the runs cover exactly all registers.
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

// ToDense converts a sketch to the dense encoding. It returns a dense sketch unchanged.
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
