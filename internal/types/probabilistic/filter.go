package probabilistic

import (
	"encoding/binary"
	"errors"
	"math"

	"vermilion/internal/storage/object"
)

// This file holds what Bloom filters and cuckoo filters have in common. Both consist of sub-filters, and grow by
// appending one. Both are exported as a header, which describes the sub-filters, followed by chunks of their data.

const (
	// maxFilterSize is the size in bytes of the largest filter, including all of its sub-filters.
	maxFilterSize = min(math.MaxUint32, math.MaxInt)
	// maxChunkSize is the size in bytes of the largest chunk that is exported.
	maxChunkSize = 16 << 20
)

// Outcome is the result of adding an item to a filter. The filter has changed only if the outcome is Added.
type Outcome uint8

// The outcomes of adding an item.
const (
	Added       Outcome = iota
	Present             // the filter seems to contain the item already
	Full                // there is no space for the item, and the filter was created not to grow
	NeedsGrowth         // there is no space for the item until a sub-filter is appended
)

var errFieldRange = errors.New("a number in a filter is out of range")

// filterReader reads the fields of a serialized filter. After an error it returns zero values, so that a loader can
// check err once after several fields.
type filterReader struct {
	from object.Reader
	err  error
}

// uint reads an unsigned integer, which must be at most limit.
func (r *filterReader) uint(limit uint64) (n uint64) {
	if r.err != nil {
		return 0
	}
	n, r.err = r.from.Uint()
	if r.err == nil && n > limit {
		r.err = errFieldRange
	}
	if r.err != nil {
		return 0
	}
	return n
}

func (r *filterReader) float() (f float64) {
	if r.err == nil {
		f, r.err = r.from.Float()
	}
	return f
}

// text reads a string, which is valid until the next field is read.
func (r *filterReader) text() (b []byte) {
	if r.err == nil {
		b, r.err = r.from.Text()
	}
	return b
}

// addToCount adds delta to the 8-byte counter at the given offset of a filter.
func addToCount(filter []byte, offset int, delta int64, beforeWrite func(from, to int)) {
	beforeWrite(offset, offset+8)
	binary.LittleEndian.PutUint64(filter[offset:], binary.LittleEndian.Uint64(filter[offset:])+uint64(delta))
}
