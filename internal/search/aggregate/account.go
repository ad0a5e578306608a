package aggregate

import (
	"fmt"
	"unsafe"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/expression"
)

// About how many bytes the things take that a plan keeps.
const (
	valueBytes   = int(unsafe.Sizeof(expression.Value{}))
	entryBytes   = 48  // of a map, without its key
	groupBytes   = 96  // without its values and reducers
	reducerBytes = 128 // with what refers to it
	partBytes    = 256 // a step, field or reducer of the plan itself
)

var errTooManyParts = fmt.Errorf("SEARCH_LIMIT_OVER An aggregation can have at most %d steps, fields and reducers",
	budget.MaxParts)

// account charges the work of a plan to its budget.
type account struct {
	*budget.Budget
	row     int // bytes charged for the present row, which are free again when the next one is made
	largest int // size of the largest field that was loaded into that row
}

// beginRow is called by an operator that makes a row.
func (a *account) beginRow() {
	a.Free(a.row)
	a.row, a.largest = 0, 0
}

// handOver is beginRow for a row that an operator has kept, and for which size bytes are charged already.
func (a *account) handOver(size int) {
	a.beginRow()
	a.row = size
}

// hold charges a value that is put into the present row, and reports whether the budget still holds.
func (a *account) hold(v expression.Value) bool {
	size := sizeOf(v)
	a.row += size
	return a.Alloc(size) && a.Scan(size-valueBytes)
}

// load is hold for a field of a document. A row may take steps in proportion to its largest field, not to all of them:
// the same field may be loaded under many names.
func (a *account) load(v expression.Value) bool {
	if size := sizeOf(v); size > a.largest {
		a.AllowSteps(budget.Product(size-a.largest, budget.StepsPerByte))
		a.largest = size
	}
	return a.hold(v)
}

// sizeOf returns the bytes of a value. What it shares with other values counts, as it does in a reply.
func sizeOf(v expression.Value) int {
	return valueBytes + len(v.Text) + len(v.Source) + sizeOfAll(v.List)
}

func sizeOfAll(values []expression.Value) (n int) {
	for i := range values {
		n += sizeOf(values[i])
	}
	return n
}

// checkSize returns an error if there are so many steps that planning them, or passing a row through them, would take
// too much time or stack.
func (s *Steps) checkSize() error {
	parts, source := s.size()
	if parts > budget.MaxParts {
		return errTooManyParts
	}
	s.Budget.Parse(source)
	return s.Budget.Err()
}

// Bytes returns about how much memory the steps and their plan take without any rows.
func (s *Steps) Bytes() int {
	parts, source := s.size()
	return parts*partBytes + budget.TreeBytes(source)
}

// size returns the number of steps, fields and reducers, and the length of all expressions.
func (s *Steps) size() (parts, source int) {
	parts = len(s.list)
	for _, step := range s.list {
		switch step := step.(type) {
		case *load:
			parts += len(step.fields)
		case *group:
			parts += len(step.properties) + len(step.reducers)
		case *apply:
			source += len(step.source)
		case *filter:
			source += len(step.source)
		}
	}
	return parts, source
}
