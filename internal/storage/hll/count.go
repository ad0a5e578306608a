package hll

import (
	"bytes"
	"math"
	"strconv"
)

// Set is an unpacked array of registers, used to compute the union of several sketches.
type Set [registers]uint8

// Add adds an element to the set.
func (s *Set) Add(element []byte) {
	i, rank := registerAndRank(element)
	s[i] = max(s[i], rank)
}

// Merge merges the sketch b into the set.
func (s *Set) Merge(b []byte) error {
	if Dense(b) {
		mergeDense(s, registersOf(b))
		return nil
	}
	return mergeSparse(s, b[headerSize:])
}

// MergeInto merges the set into the sketch b and returns the updated sketch. A sparse sketch becomes dense if it would
// exceed sparseMax bytes. MergeInto may also merge b into the set.
func (s *Set) MergeInto(b []byte, sparseMax int) (out []byte, err error) {
	if Dense(b) {
		mergeDense(s, registersOf(b))
		packDense(registersOf(b), s)
		return b, nil
	}
	from := firstRun // the registers ascend, so each search continues where the last one ended
	for i := range s {
		if s[i] == 0 {
			continue
		}
		if b, _, err = raiseSparse(b, &from, i, s[i], sparseMax); err != nil {
			return b, err
		}
		if Dense(b) {
			return s.MergeInto(b, sparseMax)
		}
	}
	return b, nil
}

// Count returns the estimated cardinality of the set.
func (s *Set) Count() uint64 {
	// Only the lowest values occur, and bytes.Count uses SIMD. A pass for each value is therefore faster than a single
	// pass that increments a counter for each register.
	var h histogram
	for value, rest := 0, registers; rest > 0; value++ {
		h[value] = bytes.Count(s[:], []byte{byte(value)})
		rest -= h[value]
	}
	return h.estimate()
}

// Count returns the estimated cardinality of the sketch b.
func Count(b []byte) (uint64, error) {
	if Dense(b) {
		var s Set
		mergeDense(&s, registersOf(b))
		return s.Count(), nil
	}
	var h histogram
	if err := countSparse(&h, b[headerSize:]); err != nil {
		return 0, err
	}
	return h.estimate(), nil
}

// histogram counts the registers by value.
type histogram [64]int

// estimate computes the cardinality with the improved estimator from Otmar Ertl, "New cardinality estimation algorithms
// for HyperLogLog sketches" (2017).
func (h *histogram) estimate() uint64 {
	const (
		m     = float64(registers)
		limit = 0.721347520444481703680 // limit of alpha for large m: 1 / (2 ln 2)
	)
	z := m * tau((m-float64(h[rankMax]))/m)
	for k := rankMax - 1; k >= 1; k-- {
		z = (z + float64(h[k])) * 0.5
	}
	z += float64(m * sigma(float64(h[0])/m)) // float64() prevents a fused multiply-add, which would round differently
	return uint64(math.Round(limit * m * m / z))
}

// tau is the correction for saturated registers.
func tau(x float64) float64 {
	if x == 0 || x == 1 {
		return 0
	}
	y, z := 1.0, 1-x
	for last := math.NaN(); z != last; {
		x, last = math.Sqrt(x), z
		y *= 0.5
		z -= float64((1 - x) * (1 - x) * y)
	}
	return z / 3
}

// sigma is the correction for zero registers.
func sigma(x float64) float64 {
	if x == 1 {
		return math.Inf(1)
	}
	y, z := 1.0, x
	for last := math.NaN(); z != last; {
		x, last = x*x, z
		z += float64(x * y)
		y += y
	}
	return z
}

// Registers calls f for each register of a dense sketch.
func Registers(b []byte, f func(v uint8)) {
	for i := range registers {
		f(register(b, i))
	}
}

// RegisterCount is the number of registers in a sketch.
const RegisterCount = registers

// AppendRuns appends the runs of a sparse sketch in the format of PFDEBUG DECODE, such as "z:3 Z:16000 v:5,2". z and Z
// are runs of zeros, and v gives a register value and a run length.
func AppendRuns(dst, b []byte) []byte {
	for first, r := range runs(b) {
		if first != 0 {
			dst = append(dst, ' ')
		}
		switch {
		case r.value != 0:
			dst = append(strconv.AppendInt(append(dst, "v:"...), int64(r.value), 10), ',')
		case r.size == 1:
			dst = append(dst, "z:"...)
		default:
			dst = append(dst, "Z:"...)
		}
		dst = strconv.AppendInt(dst, int64(r.n), 10)
	}
	return dst
}
