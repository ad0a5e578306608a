package filter

import (
	"hash/maphash"
	"math"
	"sync/atomic"
)

// Column is the values that one field has in the attributes of many elements, called rows. To compare such a value
// takes a nanosecond or two, to find it in JSON a hundred times as long.
//
// Rows may be read while others are changed. A row that nobody has asked for is not known; who asks for it finds it in
// the JSON and notes it.
type Column struct {
	field []byte
	cells atomic.Pointer[[]atomic.Uint64]
}

// A cell is a value in 64 bits. Numbers are in the order of their size, so that each comparison asks whether a cell is
// in a range. Above them is all else:
//
//	0 ... -1.5 ... 0.0 ... 2.0 ... | 1111 1111 1111 1kkk hhhh ... hhhh      a kind and, of a text, a hash
//
// Two texts with the same hash count as equal: of a billion comparisons one in a million would be wrong by chance, and
// nobody can choose texts for that, because the seed is unknown.
type cell = uint64

const (
	cellOther   = 0xFFF8 << 48 // numbers are below
	cellUnknown = cellOther | 1<<48
	cellMissing = cellOther | 2<<48 // the field, or the element
	cellNull    = cellOther | 3<<48
	cellList    = cellOther | 4<<48
	cellEmpty   = cellOther | 5<<48 // a text
	cellText    = cellOther | 6<<48
	cellHash    = 1<<48 - 1
)

const signBit = 1 << 63

func numberCell(f float64) cell {
	bits := math.Float64bits(f + 0) // there is one zero only
	if bits&signBit != 0 {
		return ^bits
	}
	return bits | signBit
}

func cellNumber(c cell) float64 {
	if c&signBit != 0 {
		return math.Float64frombits(c &^ signBit)
	}
	return math.Float64frombits(^c)
}

var textSeed = maphash.MakeSeed()

func textCell(b []byte) cell {
	if len(b) == 0 {
		return cellEmpty
	}
	return cellText | maphash.Bytes(textSeed, b)&cellHash
}

// NewColumn makes a column of n rows for a field. None is known.
func NewColumn(field []byte, n int) *Column {
	c := &Column{field: field}
	c.cells.Store(new([]atomic.Uint64))
	c.Grow(n)
	return c
}

// Field is the name of the field.
func (c *Column) Field() []byte { return c.field }

// Bytes is the memory that the column has.
func (c *Column) Bytes() int { return 8 * len(*c.cells.Load()) }

// Grow gives the column n rows. New ones are not known. It must not run beside Set.
func (c *Column) Grow(n int) {
	old := *c.cells.Load()
	cells := make([]atomic.Uint64, n)
	for i := range cells {
		if i < len(old) {
			cells[i].Store(old[i].Load())
		} else {
			cells[i].Store(cellUnknown)
		}
	}
	c.cells.Store(&cells)
}

// Set notes the attributes of a row, which are empty if there is no element.
func (c *Column) Set(row int, attributes []byte, m *Matcher) {
	(*c.cells.Load())[row].Store(m.cell(attributes, c.field))
}

// cell is the value of a field as a cell.
func (m *Matcher) cell(attributes, field []byte) cell {
	m.lists, m.texts = m.lists[:0], m.texts[:0]
	v, ok := m.field(attributes, field)
	if !ok {
		return cellMissing
	}
	switch v.kind {
	case number:
		return numberCell(v.num)
	case text:
		return textCell(v.text)
	case list:
		return cellList
	}
	return cellNull
}
