package probabilistic

import (
	"encoding/binary"
	"errors"
	"io"
	"math"
	"math/bits"

	"vermilion/internal/base/offheap"
	"vermilion/internal/storage/object"
)

// CountMin is a count-min sketch (Cormode and Muthukrishnan 2005), which estimates item frequencies without storing the
// items. Each item hashes to one counter in each row. Collisions can only increase a counter, so the minimum of an
// item's counters is the best estimate, and it is never below the true count.
//
// The encoding is little-endian:
//
//	count:8  width:8  depth:4  counter size:4  counters of row 0  counters of row 1 ...
//
// The counters have 1, 2, 4 or 8 bytes.
type CountMin []byte

// Offsets of the fields of the header.
const (
	countMinWidthAt       = 8
	countMinDepthAt       = 16
	countMinCounterSizeAt = 20
	countMinHeader        = 24
)

const (
	// DefaultCounterSize is the size of a counter in bytes, and the only one before RedisBloom 8.12.
	DefaultCounterSize = 4
	// countMinWithCounterSize is the encoding version that added the size of the counters.
	countMinWithCounterSize = 1
)

// CountMinType is the data type of count-min sketches. Its RDB encoding is compatible with RedisBloom.
var CountMinType = object.Type{
	Version: countMinWithCounterSize, VersionOf: countMinVersion,
	Save: saveCountMin, SaveLarge: saveLargeCountMin, Load: loadCountMin,
}

// IsCounterSize reports whether counters can have n bytes.
func IsCounterSize(n uint64) bool { return n <= 8 && bits.OnesCount64(n) == 1 }

// CountMinSize returns the size in bytes of a new sketch with depth rows of width counters. ok is false if the size
// would not fit in 32 bits.
func CountMinSize(width, depth, counterSize uint64) (n int, ok bool) {
	high, counters := bits.Mul64(width, depth)
	if high != 0 || counters > (math.MaxUint32-countMinHeader)/counterSize {
		return 0, false
	}
	return countMinHeader + int(counters*counterSize), true
}

// MakeCountMin initializes a sketch in block, which must hold CountMinSize zero bytes.
func MakeCountMin(block []byte, width, depth, counterSize uint64) {
	CountMin(block).setShape(width, depth, counterSize)
}

func (s CountMin) setShape(width, depth, counterSize uint64) {
	binary.LittleEndian.PutUint64(s[countMinWidthAt:], width)
	binary.LittleEndian.PutUint32(s[countMinDepthAt:], uint32(depth))
	binary.LittleEndian.PutUint32(s[countMinCounterSizeAt:], uint32(counterSize))
}

// Count returns the sum of all increments. It saturates at math.MaxInt64.
func (s CountMin) Count() uint64 { return binary.LittleEndian.Uint64(s) }

// Width returns the number of counters per row.
func (s CountMin) Width() uint64 { return binary.LittleEndian.Uint64(s[countMinWidthAt:]) }

// Depth returns the number of rows.
func (s CountMin) Depth() uint64 { return uint64(binary.LittleEndian.Uint32(s[countMinDepthAt:])) }

func (s CountMin) counterSize() int {
	return int(binary.LittleEndian.Uint32(s[countMinCounterSizeAt:]))
}

// maxCounter returns the highest value of a counter. It fits in the integer of a reply.
func (s CountMin) maxCounter() uint64 { return min(1<<(8*s.counterSize())-1, uint64(math.MaxInt64)) }

func (s CountMin) setCount(n uint64) { binary.LittleEndian.PutUint64(s, min(n, math.MaxInt64)) }

func (s CountMin) numCounters() int { return int(s.Width() * s.Depth()) }

// offset returns the byte offset of counter i. The counters are numbered across all rows.
func (s CountMin) offset(i int) int { return countMinHeader + i*s.counterSize() }

func (s CountMin) counter(i int) uint64 {
	switch b := s[s.offset(i):]; s.counterSize() {
	case 1:
		return uint64(b[0])
	case 2:
		return uint64(binary.LittleEndian.Uint16(b))
	case 4:
		return uint64(binary.LittleEndian.Uint32(b))
	default:
		return binary.LittleEndian.Uint64(b)
	}
}

func (s CountMin) setCounter(i int, n uint64) {
	switch b := s[s.offset(i):]; s.counterSize() {
	case 1:
		b[0] = byte(n)
	case 2:
		binary.LittleEndian.PutUint16(b, uint16(n))
	case 4:
		binary.LittleEndian.PutUint32(b, uint32(n))
	default:
		binary.LittleEndian.PutUint64(b, n)
	}
}

// counterOf returns the number of the item's counter in a row.
func (s CountMin) counterOf(row uint64, item []byte) int {
	return int(row*s.Width() + uint64(murmur2(item, uint32(row)))%s.Width())
}

// Add adds n, modulo 2^64, to the counters of item, and returns the new estimate. Counters saturate; ok is false if the
// estimate would otherwise have been higher. beforeWrite is called before the bytes in [from, to) are modified.
func (s CountMin) Add(item []byte, n uint64, beforeWrite func(from, to int)) (count uint64, ok bool) {
	count = math.MaxUint64
	limit := s.maxCounter()
	beforeWrite(0, countMinHeader)
	for row := range s.Depth() {
		i := s.counterOf(row, item)
		beforeWrite(s.offset(i), s.offset(i+1))
		sum := s.counter(i) + n
		s.setCounter(i, min(sum, limit))
		count = min(count, sum)
	}
	s.setCount(s.Count() + n)
	return min(count, limit), count <= limit
}

// Change adds n, which may be negative, to the count of item, and returns the new estimate. If a counter or the total
// would leave its range, ok is false and s is unchanged, as in RedisBloom 8.12. The exception is what older versions
// can do too: an increment of counters of the default size saturates; see Add.
func (s CountMin) Change(item []byte, n int64, beforeWrite func(from, to int)) (count uint64, ok bool) {
	saturates := n >= 0 && s.counterSize() == DefaultCounterSize
	if !saturates && !s.Fits(item, n) {
		return s.Estimate(item), false
	}
	return s.Add(item, uint64(n), beforeWrite)
}

// Fits reports whether the total and all counters of item stay in their range if n is added.
func (s CountMin) Fits(item []byte, n int64) bool {
	delta := uint64(n) // a negative sum wraps around to more than any limit
	for row := range s.Depth() {
		if s.counter(s.counterOf(row, item))+delta > s.maxCounter() {
			return false
		}
	}
	return s.Count()+delta <= math.MaxInt64
}

// Estimate returns the estimated count of item. Collisions can make the estimate too high, but not too low.
func (s CountMin) Estimate(item []byte) (count uint64) {
	count = math.MaxUint64
	for row := range s.Depth() {
		count = min(count, s.counter(s.counterOf(row, item)))
	}
	return count
}

// Merge sets s to the weighted sum of the source sketches, which must have the same dimensions as s and may include s.
// If any sum is negative or overflows, Merge returns false and leaves s unchanged. beforeWrite is called before the
// bytes in [from, to) are modified.
func (s CountMin) Merge(sources []CountMin, weights []int64, beforeWrite func(from, to int)) bool {
	count, ok := weightedSum(sources, weights, CountMin.Count)
	if !ok {
		return false
	}
	sumAt := func(i int) (uint64, bool) {
		return weightedSum(sources, weights, func(f CountMin) uint64 { return f.counter(i) })
	}
	limit := s.maxCounter()
	for i := range s.numCounters() {
		if n, ok := sumAt(i); !ok || n > limit {
			return false
		}
	}
	beforeWrite(0, s.offset(s.numCounters()))
	for i := range s.numCounters() {
		n, _ := sumAt(i)
		s.setCounter(i, n)
	}
	s.setCount(count)
	return true
}

// weightedSum returns the sum of valueOf(sources[i]) * weights[i] over all i. ok is false if the sum is negative, or if
// an intermediate result overflows int64.
func weightedSum(sources []CountMin, weights []int64, valueOf func(CountMin) uint64) (sum uint64, ok bool) {
	total := int64(0)
	for i, f := range sources {
		n, w := int64(valueOf(f)), weights[i]
		product := n * w
		if n != 0 && product/n != w {
			return 0, false
		}
		next := total + product
		if (next > total) != (product > 0) {
			return 0, false
		}
		total = next
	}
	return uint64(total), total >= 0
}

// countMinVersion chooses the first encoding whenever it can hold the sketch, because RedisBloom 8.8 reads no other.
func countMinVersion(start []byte) int {
	if CountMin(start).counterSize() == DefaultCounterSize {
		return 0
	}
	return countMinWithCounterSize
}

func saveCountMin(value []byte, to object.Writer) {
	s := CountMin(value)
	s.saveHeader(to)
	to.Text(s[countMinHeader:s.offset(s.numCounters())])
}

func saveLargeCountMin(value *io.SectionReader, to object.LongWriter) error {
	header := make(CountMin, countMinHeader)
	if _, err := value.ReadAt(header, 0); err != nil {
		return err
	}
	header.saveHeader(to)
	return to.LongText(object.Section(value, countMinHeader, int64(header.numCounters()*header.counterSize())))
}

func (s CountMin) saveHeader(to object.Writer) {
	to.Uint(s.Width())
	to.Uint(s.Depth())
	to.Uint(s.Count())
	if countMinVersion(s) >= countMinWithCounterSize {
		to.Uint(uint64(s.counterSize()))
	}
}

var errCountMin = errors.New("corrupt count-min sketch")

func loadCountMin(from object.Reader, version int, buf *offheap.Buffer) ([]byte, error) {
	header, size, err := loadCountMinHeader(from, version)
	if err != nil {
		return nil, err
	}
	counters, err := from.Text()
	if err != nil {
		return nil, err
	}
	if countMinHeader+len(counters) != size {
		return nil, errCountMin
	}
	s := CountMin(buf.Append(header, counters))
	if !s.hasValidCounters() {
		return nil, errCountMin
	}
	return s, nil
}

// loadCountMinHeader reads the fields that precede the counters. It returns the header and the size of the sketch.
func loadCountMinHeader(from object.Reader, version int) (header CountMin, size int, err error) {
	r := &filterReader{from: from}
	width := r.uint(math.MaxUint64)
	depth := r.uint(math.MaxUint64)
	count := r.uint(math.MaxUint64)
	counterSize := uint64(DefaultCounterSize)
	if version >= countMinWithCounterSize {
		counterSize = r.uint(math.MaxUint64)
	}
	if r.err != nil {
		return nil, 0, r.err
	}
	if width == 0 || depth == 0 || !IsCounterSize(counterSize) {
		return nil, 0, errCountMin
	}
	size, ok := CountMinSize(width, depth, counterSize)
	if !ok {
		return nil, 0, errCountMin
	}
	header = make(CountMin, countMinHeader)
	header.setShape(width, depth, counterSize)
	header.setCount(count)
	return header, size, nil
}

// hasValidCounters reports whether no counter exceeds maxCounter, which only one of 8 bytes can do.
func (s CountMin) hasValidCounters() bool {
	if s.counterSize() < 8 {
		return true
	}
	for i := range s.numCounters() {
		if s.counter(i) > s.maxCounter() {
			return false
		}
	}
	return true
}
