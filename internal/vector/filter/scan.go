package filter

import (
	"cmp"
	"math"
	"math/bits"
	"sync/atomic"
)

// Scan evaluates a program against the columns of its fields, 64 rows at a time. Each comparison produces a bitmask
// with one bit per row, and the program's Boolean operators combine the masks:
//
//	.year > 1990 and .genre == "drama"        0110...   and   0011...   =   0010...
//
// For rows that the columns cannot decide, such as the order of two strings, it falls back to a Matcher.
type Scan struct {
	matcher *Matcher
	columns []*Column
	steps   []scanStep
	stack   []uint64
	// attributes returns the JSON attributes of a row, or an empty slice if the row has no element.
	attributes func(row int) []byte
}

// scanStep pushes the bitmask of a comparison, or combines the top masks of the stack.
type scanStep struct {
	// a comparison or a Boolean operator; or opField, to test whether the field is true; or opValue, to push constMask
	op        op
	column    int     // index of the compared column
	constant  operand // constant to compare with
	list      []operand
	constMask uint64

	// fastRange holds the cells that a range check can decide, and matchRange holds the ones among them that match. See
	// setRanges.
	fastRange, matchRange cellRange
}

// operand is a constant, preprocessed for comparison with cells.
type operand struct {
	cell cell
	// isRounded is set for a number whose cell stands for several integers, so that a Matcher must break a tie.
	isRounded bool
}

func operandOf(v *value) operand { return operand{cellOf(v), v.kind == number && isLarge(v.num)} }

// mirrored maps a comparison to the equivalent one with its operands swapped.
var mirrored = map[op]op{
	opGreater: opLess, opLess: opGreater, opGreaterEqual: opLessEqual, opLessEqual: opGreaterEqual, opEqual: opEqual,
	opNotEqual: opNotEqual,
}

// Fields returns the distinct fields that the program refers to.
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

// maxScanFields limits the number of fields in a Scan, because NewScan takes time quadratic in that number.
const maxScanFields = 64

// CanScan reports whether NewScan would succeed for the program, given columns for its fields.
func (p *Program) CanScan() bool {
	var columns []*Column
	for _, f := range p.Fields() {
		columns = append(columns, &Column{field: f})
	}
	_, ok := NewScan(p.Matcher(), columns, nil)
	return ok
}

// NewScan returns a Scan for the program of m. columns must include every field of the program. It returns false if the
// program uses arithmetic, searches inside a field's value, compares two fields, or refers to no fields or to more than
// maxScanFields.
func NewScan(m *Matcher, columns []*Column, attributes func(row int) []byte) (*Scan, bool) {
	if len(columns) == 0 || len(columns) > maxScanFields {
		return nil, false
	}
	s := &Scan{matcher: m, columns: columns, attributes: attributes}
	var operands []*step // operand stack; nil stands for a computed mask
	truth := func(at int) {
		if v := operands[at]; v != nil {
			s.steps = append(s.steps, s.truth(v))
			operands[at] = nil
		}
	}
	for i := range m.p.steps {
		x := &m.p.steps[i]
		n := len(operands)
		switch {
		case x.op <= opField:
			operands = append(operands, x)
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
			c, ok := s.comparison(x.op, operands[n-2], operands[n-1])
			if !ok {
				return nil, false
			}
			s.steps = append(s.steps, c)
			operands[n-2] = nil
		}
		operands = operands[:n-1]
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
	panic("BUG: filter: field has no column")
}

// truth returns a step that tests whether a field or constant is true.
func (s *Scan) truth(v *step) scanStep {
	if v.op == opField {
		c := scanStep{op: opField, column: s.column(v.field)}
		c.setRanges()
		return c
	}
	c := scanStep{op: opValue}
	if v.value.isTrue() {
		c.constMask = math.MaxUint64
	}
	return c
}

// comparison returns a step that compares a field with a constant. ok is false for other operands.
func (s *Scan) comparison(o op, a, b *step) (c scanStep, ok bool) {
	if a == nil || b == nil {
		return c, false
	}
	if a.op == opValue && b.op == opField {
		a, b = b, a
		o = mirrored[o]
	}
	if a.op != opField || b.op != opValue || o < opGreater || o > opIn {
		return c, false
	}
	c = scanStep{op: o, column: s.column(a.field)}
	if o != opIn {
		c.constant = operandOf(&b.value)
		c.setRanges()
		return c, b.value.kind != list
	}
	c.setRanges()
	for i := range b.value.list {
		c.list = append(c.list, operandOf(&b.value.list[i]))
	}
	return c, b.value.kind == list
}

// Block returns a bitmask of the matches among the 64 rows starting at row 64*i. The first row is the lowest bit.
func (s *Scan) Block(i int) uint64 {
	s.stack = s.stack[:0]
	missing, needsMatcher := uint64(0), uint64(0)
	for j := range s.steps {
		x, n := &s.steps[j], len(s.stack)
		switch x.op {
		case opValue:
			s.stack = append(s.stack, x.constMask)
		case opNot:
			s.stack[n-1] = ^s.stack[n-1]
		case opAnd:
			s.stack[n-2] &= s.stack[n-1]
			s.stack = s.stack[:n-1]
		case opOr:
			s.stack[n-2] |= s.stack[n-1]
			s.stack = s.stack[:n-1]
		default:
			matched, absent, undecided := s.compare(x, i)
			s.stack = append(s.stack, matched)
			missing, needsMatcher = missing|absent, needsMatcher|undecided
		}
	}
	matches := s.stack[0] &^ missing &^ needsMatcher
	for row, left := 64*i, needsMatcher&^missing; left != 0; row, left = row+1, left>>1 {
		if left&1 != 0 {
			if a := s.attributes(row); len(a) != 0 && s.matcher.Match(a) {
				matches |= 1 << (row & 63)
			}
		}
	}
	return matches
}

// compare evaluates a comparison for 64 rows of a column. It returns three masks: the rows that match, the rows that
// lack the field, and the rows that need a Matcher. Cells in x.fastRange need only a range check; the others are
// examined individually.
func (s *Scan) compare(x *scanStep, block int) (matched, missing, needsMatcher uint64) {
	all := *s.columns[x.column].cells.Load()
	if len(all) <= 64*block {
		return 0, math.MaxUint64, 0
	}
	cells := all[64*block : min(64*block+64, len(all))]
	fastRange := x.fastRange
	matchRange := x.matchRange
	others := uint64(0)
	for i := range cells {
		c := cells[i].Load()
		matched |= matchRange.has(c) << (i & 63)
		others |= (1 - fastRange.has(c)) << (i & 63)
	}
	if x.constant.isRounded {
		for i := range cells {
			others |= rangeOf(x.constant.cell, x.constant.cell).has(cells[i].Load()) << (i & 63)
		}
	}
	if x.op == opNotEqual {
		matched = ^matched
	}
	matched &^= others
	missing = ^uint64(0) << len(cells)
	for ; others != 0; others &= others - 1 {
		i := bits.TrailingZeros64(others)
		bit, c := uint64(1)<<i, cells[i].Load()
		if c == cellUnknown {
			c = s.fillCell(x.column, &cells[i], 64*block+i)
		}
		if c == cellMissing {
			missing |= bit
			continue
		}
		isMatch, undecided := x.match(c)
		if isMatch {
			matched |= bit
		}
		if undecided {
			needsMatcher |= bit
		}
	}
	return matched, missing, needsMatcher
}

// cellRange is the inclusive range of cell values [start, start+size].
type cellRange struct{ start, size cell }

func rangeOf(from, to cell) cellRange { return cellRange{from, to - from} }

// has returns 1 if c is in the range and 0 otherwise.
func (r cellRange) has(c cell) (n uint64) {
	if c-r.start <= r.size {
		n = 1
	}
	return n
}

// setRanges prepares the fast path. A cell in x.fastRange satisfies the comparison if and only if it is in
// x.matchRange. For opNotEqual the result is inverted.
func (x *scanStep) setRanges() {
	x.fastRange, x.matchRange = rangeOf(0, cellOther-1), rangeOf(0, cellOther-1)
	at := x.constant.cell
	switch isEquality := x.op == opEqual || x.op == opNotEqual; {
	case at >= cellEmpty && isEquality:
		x.fastRange, x.matchRange = rangeOf(cellEmpty, math.MaxUint64), rangeOf(at, at)
	case x.op == opIn || x.op == opField || at >= cellOther:
		x.fastRange = rangeOf(cellOther, cellOther) // disable the fast path; no cell has this value
	case isEquality:
		x.matchRange = rangeOf(at, at)
	case x.op == opGreater:
		x.matchRange = rangeOf(at+1, cellOther-1)
	case x.op == opGreaterEqual:
		x.matchRange = rangeOf(at, cellOther-1)
	case x.op == opLess:
		x.matchRange = rangeOf(0, at-1)
	case x.op == opLessEqual:
		x.matchRange = rangeOf(0, at)
	}
}

// fillCell extracts a cell that is not cached yet from the attributes of its row, and caches it. It uses
// compare-and-swap so that it does not overwrite the result of a concurrent Set.
func (s *Scan) fillCell(column int, at *atomic.Uint64, row int) cell {
	c := s.matcher.cell(s.attributes(row), s.columns[column].field)
	at.CompareAndSwap(cellUnknown, c)
	return c
}

// match reports whether the value in a cell satisfies the comparison. needsMatcher is true if the cell does not tell.
func (x *scanStep) match(c cell) (holds, needsMatcher bool) {
	at := x.constant.cell
	switch x.op {
	case opField:
		return c != numberCell(0) && c != cellNull && c != cellEmpty, false
	case opIn:
		for _, o := range x.list {
			if c == o.cell {
				return true, o.isRounded
			}
		}
		return false, false
	case opEqual, opNotEqual:
		return (c == at) == (x.op == opEqual), c == at && x.constant.isRounded
	}
	if c < cellOther && at < cellOther {
		return x.op.holdsFor(cmp.Compare(c, at)), c == at && x.constant.isRounded
	}
	return false, c >= cellEmpty && at >= cellEmpty // a cell has only the hash of a string
}
