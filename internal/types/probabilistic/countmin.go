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
// The encoding is little-endian, with 8-byte header fields and 4-byte counters:
//
//	count  width  depth  counters of row 0  counters of row 1 ...
type CountMin []byte

const (
	countMinHeader = 3 * 8
	counterSize    = 4
)

// CountMinType is the data type of count-min sketches. Its RDB encoding is compatible with RedisBloom.
var CountMinType = object.Type{Save: saveCountMin, SaveLarge: saveLargeCountMin, Load: loadCountMin}

// CountMinSize returns the size in bytes of a sketch with depth rows of width counters. ok is false if the size would
// not fit in 32 bits.
func CountMinSize(width, depth uint64) (n int, ok bool) {
	high, counters := bits.Mul64(width, depth)
	if high != 0 || counters > (math.MaxUint32-countMinHeader)/counterSize {
		return 0, false
	}
	return countMinHeader + int(counters)*counterSize, true
}

// MakeCountMin initializes a sketch in block, which must hold CountMinSize zero bytes.
func MakeCountMin(block []byte, width, depth uint64) {
	binary.LittleEndian.PutUint64(block[8:], width)
	binary.LittleEndian.PutUint64(block[16:], depth)
}

// Count returns the sum of all increments.
func (s CountMin) Count() uint64 { return binary.LittleEndian.Uint64(s) }

// Width returns the number of counters per row.
func (s CountMin) Width() uint64 { return binary.LittleEndian.Uint64(s[8:]) }

// Depth returns the number of rows.
func (s CountMin) Depth() uint64 { return binary.LittleEndian.Uint64(s[16:]) }

func (s CountMin) setCount(n uint64) { binary.LittleEndian.PutUint64(s, n) }

func (s CountMin) counters() []byte {
	return s[countMinHeader : countMinHeader+int(s.Width()*s.Depth())*counterSize]
}

// counterOffset returns the byte offset of the item's counter in a row.
func (s CountMin) counterOffset(row uint64, item []byte) int {
	at := row*s.Width() + uint64(murmur2(item, uint32(row)))%s.Width()
	return countMinHeader + int(at)*counterSize
}

// Add increments the count of item by n and returns the new estimate. Counters saturate at math.MaxUint32. beforeWrite
// is called before the bytes in [from, to) are modified.
func (s CountMin) Add(item []byte, n uint64, beforeWrite func(from, to int)) (count uint32) {
	count = math.MaxUint32
	beforeWrite(0, countMinHeader)
	for row := range s.Depth() {
		at := s.counterOffset(row, item)
		beforeWrite(at, at+counterSize)
		sum := uint64(binary.LittleEndian.Uint32(s[at:])) + min(n, math.MaxUint32)
		counter := uint32(min(sum, math.MaxUint32))
		binary.LittleEndian.PutUint32(s[at:], counter)
		count = min(count, counter)
	}
	s.setCount(s.Count() + n)
	return count
}

// Estimate returns the estimated count of item. Collisions can make the estimate too high, but not too low.
func (s CountMin) Estimate(item []byte) (count uint32) {
	count = math.MaxUint32
	for row := range s.Depth() {
		count = min(count, binary.LittleEndian.Uint32(s[s.counterOffset(row, item):]))
	}
	return count
}

// Merge sets s to the weighted sum of the source sketches, which must have the same dimensions as s and may include s.
// If any sum is negative or overflows, Merge returns false and leaves s unchanged. beforeWrite is called before the
// bytes in [from, to) are modified.
func (s CountMin) Merge(sources []CountMin, weights []int64, beforeWrite func(from, to int)) bool {
	count, ok := weightedSum(sources, weights, func(f CountMin) uint64 { return f.Count() })
	if !ok {
		return false
	}
	size := countMinHeader + len(s.counters())
	at := 0
	counterOf := func(f CountMin) uint64 { return uint64(binary.LittleEndian.Uint32(f[at:])) }
	for at = countMinHeader; at < size; at += counterSize {
		if n, ok := weightedSum(sources, weights, counterOf); !ok || n > math.MaxUint32 {
			return false
		}
	}
	beforeWrite(0, size)
	for at = countMinHeader; at < size; at += counterSize {
		n, _ := weightedSum(sources, weights, counterOf)
		binary.LittleEndian.PutUint32(s[at:], uint32(n))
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
		if n != 0 && (product/n != w || n == -1 && w == math.MinInt64) {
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

func saveCountMin(value []byte, to object.Writer) {
	s := CountMin(value)
	s.saveHeader(to)
	to.Text(s.counters())
}

func saveLargeCountMin(value *io.SectionReader, to object.LongWriter) error {
	header := make(CountMin, countMinHeader)
	if _, err := value.ReadAt(header, 0); err != nil {
		return err
	}
	header.saveHeader(to)
	return to.LongText(object.Section(value, countMinHeader, int64(header.Width()*header.Depth())*counterSize))
}

func (s CountMin) saveHeader(to object.Writer) {
	to.Uint(s.Width())
	to.Uint(s.Depth())
	to.Uint(s.Count())
}

var errCountMin = errors.New("count-min sketch data does not match its width and depth")

func loadCountMin(from object.Reader, _ int, buf *offheap.Buffer) ([]byte, error) {
	var numbers [3]uint64
	for i := range numbers {
		n, err := from.Uint()
		if err != nil {
			return nil, err
		}
		numbers[i] = n
	}
	counters, err := from.Text()
	if err != nil {
		return nil, err
	}
	size, ok := CountMinSize(numbers[0], numbers[1])
	if !ok || len(counters) == 0 || countMinHeader+len(counters) != size {
		return nil, errCountMin
	}
	s := make(CountMin, countMinHeader)
	MakeCountMin(s, numbers[0], numbers[1])
	s.setCount(numbers[2])
	return buf.Append(s, counters), nil
}
