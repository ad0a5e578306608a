package probabilistic

import (
	"encoding/binary"
	"errors"
	"math"
	"math/bits"

	"vermilion/internal/storage/object"
)

// CountMin is a count-min sketch: it counts items in rows of cells without knowing them. An item has one cell in each
// row, which it may share with others, so the least of its cells is the closest to how often it was counted, and never
// less than that.
//
//	count  width  depth   cells of row 0   cells of row 1 ...     8 bytes each, cells 4; little-endian
type CountMin []byte

const (
	countMinHeader = 3 * 8
	cellSize       = 4
)

// CountMinType is the data type.
var CountMinType = object.Type{Save: saveCountMin, Load: loadCountMin}

// CountMinSize is the size in bytes of a sketch with width cells in each of depth rows. It says false if there is no
// such memory.
func CountMinSize(width, depth uint64) (n int, ok bool) {
	high, cells := bits.Mul64(width, depth)
	if high != 0 || cells > (math.MaxUint32-countMinHeader)/cellSize {
		return 0, false
	}
	return countMinHeader + int(cells)*cellSize, true
}

// MakeCountMin makes a sketch of a block of CountMinSize bytes, which are zero.
func MakeCountMin(block []byte, width, depth uint64) {
	binary.LittleEndian.PutUint64(block[8:], width)
	binary.LittleEndian.PutUint64(block[16:], depth)
}

// Count is the sum of all that was counted.
func (s CountMin) Count() uint64 { return binary.LittleEndian.Uint64(s) }

// Width is how many cells a row has.
func (s CountMin) Width() uint64 { return binary.LittleEndian.Uint64(s[8:]) }

// Depth is how many rows there are.
func (s CountMin) Depth() uint64 { return binary.LittleEndian.Uint64(s[16:]) }

func (s CountMin) setCount(n uint64) { binary.LittleEndian.PutUint64(s, n) }

func (s CountMin) cells() []byte {
	return s[countMinHeader : countMinHeader+int(s.Width()*s.Depth())*cellSize]
}

// cell is where the item's cell of a row is.
func (s CountMin) cell(row uint64, item []byte) int {
	at := row*s.Width() + uint64(murmur2(item, uint32(row)))%s.Width()
	return countMinHeader + int(at)*cellSize
}

// Add counts an item n times and returns how often it was counted, at most math.MaxUint32. Before bytes of the sketch
// change, changing is told which.
func (s CountMin) Add(item []byte, n uint64, changing func(from, to int)) (count uint32) {
	count = math.MaxUint32
	changing(0, countMinHeader)
	for row := range s.Depth() {
		at := s.cell(row, item)
		changing(at, at+cellSize)
		sum := uint64(binary.LittleEndian.Uint32(s[at:])) + min(n, math.MaxUint32)
		cell := uint32(min(sum, math.MaxUint32))
		binary.LittleEndian.PutUint32(s[at:], cell)
		count = min(count, cell)
	}
	s.setCount(s.Count() + n)
	return count
}

// Estimate is how often an item was counted, or more.
func (s CountMin) Estimate(item []byte) (count uint32) {
	count = math.MaxUint32
	for row := range s.Depth() {
		count = min(count, binary.LittleEndian.Uint32(s[s.cell(row, item):]))
	}
	return count
}

// Merge makes s the sum of sketches of the same size, each times its weight. s may be one of them. If a sum is negative
// or too large, Merge says false, and nothing has changed. Before bytes of s change, changing is told which.
func (s CountMin) Merge(from []CountMin, weights []int64, changing func(from, to int)) bool {
	count, ok := weigh(from, weights, func(f CountMin) uint64 { return f.Count() })
	if !ok {
		return false
	}
	size := countMinHeader + len(s.cells())
	at := 0
	cellOf := func(f CountMin) uint64 { return uint64(binary.LittleEndian.Uint32(f[at:])) }
	for at = countMinHeader; at < size; at += cellSize {
		if n, ok := weigh(from, weights, cellOf); !ok || n > math.MaxUint32 {
			return false
		}
	}
	changing(0, size)
	for at = countMinHeader; at < size; at += cellSize {
		n, _ := weigh(from, weights, cellOf)
		binary.LittleEndian.PutUint32(s[at:], uint32(n))
	}
	s.setCount(count)
	return true
}

// weigh adds up a number of each sketch times its weight. It says false if the sum, or one on the way, has no place in
// 64 bits, or if the sum is negative.
func weigh(from []CountMin, weights []int64, number func(CountMin) uint64) (sum uint64, ok bool) {
	total := int64(0)
	for i, f := range from {
		n, w := int64(number(f)), weights[i]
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
	to.Uint(s.Width())
	to.Uint(s.Depth())
	to.Uint(s.Count())
	to.Text(s.cells())
}

var errCountMin = errors.New("a count-min sketch has another size than it says")

func loadCountMin(from object.Reader, _ int) ([]byte, error) {
	var numbers [3]uint64
	for i := range numbers {
		n, err := from.Uint()
		if err != nil {
			return nil, err
		}
		numbers[i] = n
	}
	cells, err := from.Text()
	if err != nil {
		return nil, err
	}
	size, ok := CountMinSize(numbers[0], numbers[1])
	if !ok || len(cells) == 0 || countMinHeader+len(cells) != size {
		return nil, errCountMin
	}
	s := make(CountMin, size)
	MakeCountMin(s, numbers[0], numbers[1])
	s.setCount(numbers[2])
	copy(s[countMinHeader:], cells)
	return s, nil
}
