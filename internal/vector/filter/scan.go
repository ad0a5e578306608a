package filter

import (
	"math"
	"math/bits"
	"sync/atomic"
)

// Scan finds the rows that match a program by the columns of its fields, 64 at a time. Each comparison gives a word
// with a bit for each row, and these are combined as the program says:
//
//	.year > 1990 and .genre == "drama"        0110...   and   0011...   =   0010...
//
// Where columns can't tell, such as for a text that is compared with a number, it asks a Matcher.
type Scan struct {
	matcher *Matcher
	columns []*Column
	steps   []scanStep
	stack   []uint64
	// attributes are those of a row; empty if there is no element.
	attributes func(row int) []byte
}

// scanStep makes a word of a comparison, or combines the last ones.
type scanStep struct {
	op     op      // opField: whether the field is true; opValue: a constant word
	column int     // that is compared
	with   operand // with what
	many   []operand
	word   uint64

	usual, within cellRange // see setRanges
}

// operand is a constant as comparisons need it.
type operand struct {
	num  float64
	cell cell // of a text; cellNull
	null bool
}

func operandOf(v *value) operand {
	o := operand{num: v.number(), null: v.kind == null}
	if v.kind == text {
		o.cell = textCell(v.text)
	}
	return o
}

// mirrored are comparisons with their sides exchanged.
var mirrored = map[op]op{
	opGreater: opLess, opLess: opGreater, opAtLeast: opAtMost, opAtMost: opAtLeast, opEqual: opEqual,
	opUnequal: opUnequal,
}

// Fields are the fields that a program names, each of them once.
func (p *Program) Fields() (fields [][]byte) {
	seen := map[string]bool{}
	for _, s := range p.steps {
		if s.op == opField && !seen[string(s.field)] {
			seen[string(s.field)] = true
			fields = append(fields, s.field)
		}
	}
	return fields
}

// maxScanFields bounds the fields of a Scan, whose construction takes quadratic time in their number.
const maxScanFields = 64

// CanScan says whether columns of its fields are of use for a program, as NewScan does once there are some.
func (p *Program) CanScan() bool {
	var columns []*Column
	for _, f := range p.Fields() {
		columns = append(columns, &Column{field: f})
	}
	_, ok := NewScan(p.Matcher(), columns, nil)
	return ok
}

// NewScan makes a Scan for the program of m, whose fields have these columns. It says false if the program does what
// columns are of no use for: it calculates, looks into lists, compares fields with each other, or names none.
func NewScan(m *Matcher, columns []*Column, attributes func(row int) []byte) (*Scan, bool) {
	if len(columns) == 0 || len(columns) > maxScanFields {
		return nil, false
	}
	s := &Scan{matcher: m, columns: columns, attributes: attributes}
	var waiting []*step // operands that were not used yet; nil is a word
	truth := func(at int) {
		if v := waiting[at]; v != nil {
			s.steps = append(s.steps, s.truth(v))
			waiting[at] = nil
		}
	}
	for i := range m.p.steps {
		x := &m.p.steps[i]
		n := len(waiting)
		switch {
		case x.op <= opField:
			waiting = append(waiting, x)
			continue
		case x.op == opNot:
			truth(n - 1)
			s.steps = append(s.steps, scanStep{op: opNot})
			continue
		case x.op == opAnd || x.op == opOr:
			truth(n - 2)
			truth(n - 1)
			s.steps = append(s.steps, scanStep{op: x.op})
		default:
			c, ok := s.comparison(x.op, waiting[n-2], waiting[n-1])
			if !ok {
				return nil, false
			}
			s.steps = append(s.steps, c)
			waiting[n-2] = nil
		}
		waiting = waiting[:n-1]
	}
	truth(0)
	return s, true
}

func (s *Scan) column(field []byte) int {
	for i, c := range s.columns {
		if string(c.field) == string(field) {
			return i
		}
	}
	panic("BUG: expr: a field without a column")
}

// truth says whether a value is true.
func (s *Scan) truth(v *step) scanStep {
	if v.op == opField {
		c := scanStep{op: opField, column: s.column(v.field)}
		c.setRanges()
		return c
	}
	c := scanStep{op: opValue}
	if v.value.isTrue() {
		c.word = math.MaxUint64
	}
	return c
}

// comparison compares a field with a constant.
func (s *Scan) comparison(o op, a, b *step) (c scanStep, ok bool) {
	if a == nil || b == nil {
		return c, false
	}
	if a.op == opValue && b.op == opField {
		a, b, o = b, a, mirrored[o]
	}
	if a.op != opField || b.op != opValue || o < opGreater || o > opIn {
		return c, false
	}
	c = scanStep{op: o, column: s.column(a.field)}
	if o != opIn {
		c.with = operandOf(&b.value)
		c.setRanges()
		return c, b.value.kind != list
	}
	c.setRanges()
	for i := range b.value.list {
		c.many = append(c.many, operandOf(&b.value.list[i]))
	}
	return c, b.value.kind == list
}

// Block is which of the 64 rows from 64*i on match: a bit for each, the first row in the lowest bit.
func (s *Scan) Block(i int) uint64 {
	s.stack = s.stack[:0]
	missing, unsure := uint64(0), uint64(0)
	for j := range s.steps {
		x, n := &s.steps[j], len(s.stack)
		switch x.op {
		case opValue:
			s.stack = append(s.stack, x.word)
		case opNot:
			s.stack[n-1] = ^s.stack[n-1]
		case opAnd:
			s.stack[n-2] &= s.stack[n-1]
			s.stack = s.stack[:n-1]
		case opOr:
			s.stack[n-2] |= s.stack[n-1]
			s.stack = s.stack[:n-1]
		default:
			yes, gone, maybe := s.compare(x, i)
			s.stack = append(s.stack, yes)
			missing, unsure = missing|gone, unsure|maybe
		}
	}
	matches := s.stack[0] &^ missing &^ unsure
	for row, left := 64*i, unsure&^missing; left != 0; row, left = row+1, left>>1 {
		if left&1 != 0 {
			if a := s.attributes(row); len(a) != 0 && s.matcher.Match(a) {
				matches |= 1 << (row & 63)
			}
		}
	}
	return matches
}

// compare compares 64 rows of a column. missing are rows without the field, unsure those where the column can't tell.
// Most cells are in the range where one more range says all; the others are looked at one by one.
func (s *Scan) compare(x *scanStep, block int) (yes, missing, unsure uint64) {
	all := *s.columns[x.column].cells.Load()
	if len(all) <= 64*block {
		return 0, math.MaxUint64, 0
	}
	cells := all[64*block : min(64*block+64, len(all))]
	usual, within, others := x.usual, x.within, uint64(0)
	for i := range cells {
		c := cells[i].Load()
		yes |= within.has(c) << (i & 63)
		others |= (1 - usual.has(c)) << (i & 63)
	}
	if x.op == opUnequal {
		yes = ^yes
	}
	yes &^= others
	missing = ^uint64(0) << len(cells)
	for ; others != 0; others &= others - 1 {
		i := bits.TrailingZeros64(others)
		bit, c := uint64(1)<<i, cells[i].Load()
		if c == cellUnknown {
			c = s.learn(x.column, &cells[i], 64*block+i)
		}
		is, maybe := false, false
		switch {
		case c == cellMissing:
			missing |= bit
		case c < cellOther:
			is = x.holdsOf(cellNumber(c))
		default:
			is, maybe = x.holdsOfOther(c)
		}
		if is {
			yes |= bit
		}
		if maybe {
			unsure |= bit
		}
	}
	return yes, missing, unsure
}

// cellRange are the cells from one to another.
type cellRange struct{ from, size cell }

func rangeOf(from, to cell) cellRange { return cellRange{from, to - from} }

// has is 1 if the cell is in the range, else 0.
func (r cellRange) has(c cell) (n uint64) {
	if c-r.from <= r.size {
		n = 1
	}
	return n
}

// setRanges finds the range of the cells for which one more range says whether the comparison holds.
func (x *scanStep) setRanges() {
	x.usual, x.within = rangeOf(0, cellOther-1), rangeOf(0, cellOther-1)
	at := numberCell(x.with.num)
	switch {
	case x.op == opIn || x.op == opField || x.with.null:
		x.usual = rangeOf(cellOther, cellOther) // no cell is that
	case x.with.cell != 0 && (x.op == opEqual || x.op == opUnequal):
		x.usual, x.within = rangeOf(cellEmpty, math.MaxUint64), rangeOf(x.with.cell, x.with.cell)
	case x.op == opEqual || x.op == opUnequal:
		x.within = rangeOf(at, at)
	case x.op == opGreater:
		x.within = rangeOf(at+1, cellOther-1)
	case x.op == opAtLeast:
		x.within = rangeOf(at, cellOther-1)
	case x.op == opLess:
		x.within = rangeOf(0, at-1)
	case x.op == opAtMost:
		x.within = rangeOf(0, at)
	}
}

// learn finds a value that is not known in the attributes of its row. If these are just being changed, who changes them
// notes the new value.
func (s *Scan) learn(column int, at *atomic.Uint64, row int) cell {
	c := s.matcher.cell(s.attributes(row), s.columns[column].field)
	at.CompareAndSwap(cellUnknown, c)
	return c
}

// holdsOf says whether the comparison holds of a number.
func (x *scanStep) holdsOf(f float64) bool {
	switch x.op {
	case opGreater:
		return f > x.with.num
	case opAtLeast:
		return f >= x.with.num
	case opLess:
		return f < x.with.num
	case opAtMost:
		return f <= x.with.num
	case opEqual:
		return f == x.with.num && !x.with.null
	case opUnequal:
		return f != x.with.num || x.with.null
	case opField:
		return f != 0
	}
	for i := range x.many {
		if f == x.many[i].num {
			return true
		}
	}
	return false
}

// holdsOfOther is holdsOf for what is no number. It is unsure of a text that may have to be read as a number.
func (x *scanStep) holdsOfOther(c cell) (holds, unsure bool) {
	isText := c >= cellEmpty
	switch x.op {
	case opField:
		return c != cellNull && c != cellEmpty, false
	case opEqual, opUnequal:
		same, unsure := x.with.equals(c, isText)
		return same == (x.op == opEqual), unsure
	case opIn:
		for i := range x.many {
			same, maybe := x.many[i].equals(c, isText)
			holds, unsure = holds || same, unsure || maybe
		}
		return holds, unsure && !holds
	}
	return x.holdsOf(0), isText
}

// equals says whether a cell, which is no number, has the constant's value.
func (o *operand) equals(c cell, isText bool) (same, unsure bool) {
	switch {
	case o.null || c == cellNull:
		return o.null && c == cellNull, false
	case isText && o.cell != 0:
		return c == o.cell, false
	}
	return o.num == 0 && !isText, isText
}
