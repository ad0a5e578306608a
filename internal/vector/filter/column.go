package filter

import (
	"hash/maphash"
	"math"
	"sync/atomic"
)

// Column caches the values of one attribute field for many elements, one row per element. Comparing a cached value
// takes one or two nanoseconds; extracting it from JSON takes a hundred times as long.
//
// Rows may be read while other rows are changed. The cache is filled lazily: a Scan that finds a row that is not cached
// yet (an unknown row) parses the element's JSON and stores the value.
type Column struct {
	field []byte
	cells atomic.Pointer[[]atomic.Uint64]
}

// A cell is the cached value of one row, encoded in 64 bits. Numbers use an order-preserving encoding, so that every
// comparison is a range check. All other values sort above the numbers:
//
//	0 ... -1.5 ... 0.0 ... 2.0 ... | 1111 1111 1111 1kkk hhhh ... hhhh      k: kind, h: hash of a string
//
// Strings with the same 48-bit hash are treated as equal. The chance of a false match in a billion comparisons is on
// the order of one in a million, and the random seed prevents crafted collisions.
type cell = uint64

const (
	cellOther   = 0xFFF8 << 48 // all numbers are below this value
	cellUnknown = cellOther | 1<<48
	cellMissing = cellOther | 2<<48 // the field or the element does not exist
	cellNull    = cellOther | 3<<48
	cellList    = cellOther | 4<<48
	cellEmpty   = cellOther | 5<<48 // the empty string
	cellText    = cellOther | 6<<48
	cellHash    = 1<<48 - 1
)

const signBit = 1 << 63

func numberCell(f float64) cell {
	bits := math.Float64bits(f + 0) // adding 0 turns -0 into +0
	if bits&signBit != 0 {
		return ^bits
	}
	return bits | signBit
}

var textSeed = maphash.MakeSeed()

func textCell(b []byte) cell {
	if len(b) == 0 {
		return cellEmpty
	}
	return cellText | maphash.Bytes(textSeed, b)&cellHash
}

// NewColumn returns a column of n unknown rows for a field.
func NewColumn(field []byte, n int) *Column {
	c := &Column{field: field}
	c.cells.Store(new([]atomic.Uint64))
	c.Grow(n)
	return c
}

// Field returns the name of the field.
func (c *Column) Field() []byte { return c.field }

// Bytes returns the column's memory usage.
func (c *Column) Bytes() int { return 8 * len(*c.cells.Load()) }

// Grow resizes the column to n rows. New rows are unknown. Grow must not run concurrently with Set.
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

// Set updates a row from the element's JSON attributes, which are empty if the row has no element.
func (c *Column) Set(row int, attributes []byte, m *Matcher) {
	(*c.cells.Load())[row].Store(m.cell(attributes, c.field))
}

// cell extracts a field from attributes and encodes it as a cell.
func (m *Matcher) cell(attributes, field []byte) cell {
	m.lists, m.texts = m.lists[:0], m.texts[:0]
	v, ok := m.field(attributes, field)
	if !ok {
		return cellMissing
	}
	return cellOf(&v)
}

func cellOf(v *value) cell {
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
