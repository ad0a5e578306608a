package aggregate

import (
	"fmt"
	"unsafe"

	"vermilion/internal/base/budget"
	"vermilion/internal/search/expression"
)

// Approximate sizes in bytes, for memory accounting.
const (
	valueBytes    = int(unsafe.Sizeof(expression.Value{}))
	entryBytes    = 48  // a map entry, excluding its key
	groupBytes    = 96  // a group, excluding its values and reducers
	reducerBytes  = 128 // a reducer and the reference to it
	planNodeBytes = 256 // a step, field or reducer in the plan
)

var errPipelineTooLong = fmt.Errorf("SEARCH_LIMIT_OVER An aggregation can have at most %d steps, fields and reducers",
	budget.MaxElements)

// account charges the time and memory that a plan uses to the command's budget.
type account struct {
	*budget.Budget
	rowBytes     int // bytes charged for the current row; released when the next row begins
	largestField int // size of the largest field loaded into the current row
}

// beginRow releases the memory charged for the previous row. Operators call it before producing a row.
func (a *account) beginRow() {
	a.Free(a.rowBytes)
	a.rowBytes, a.largestField = 0, 0
}

// beginBufferedRow is like beginRow, for a row that an operator has buffered. The operator charged size bytes when it
// buffered the row, and the next beginRow releases them.
func (a *account) beginBufferedRow(size int) {
	a.beginRow()
	a.rowBytes = size
}

// chargeValue charges a value that is stored in the current row, and reports whether the plan is still within budget.
func (a *account) chargeValue(v expression.Value) bool {
	size := sizeOf(v)
	a.rowBytes += size
	return a.Alloc(size) && a.Scan(size-valueBytes)
}

// chargeField is like chargeValue, for a value loaded from a document. Large documents need more work, so it also
// raises the CPU budget in proportion to the row's largest field. It does not use the sum of the field sizes, because a
// query could then inflate its budget by loading one field under many names.
func (a *account) chargeField(v expression.Value) bool {
	if size := sizeOf(v); size > a.largestField {
		a.AllowSteps(budget.Product(size-a.largestField, budget.StepsPerByte))
		a.largestField = size
	}
	return a.chargeValue(v)
}

// sizeOf returns the size of v in bytes. Memory that v shares with other values is counted in full, because a reply
// contains a separate copy for each value.
func sizeOf(v expression.Value) int {
	return valueBytes + len(v.Text) + len(v.Source) + sizeOfAll(v.List)
}

func sizeOfAll(values []expression.Value) (n int) {
	for i := range values {
		n += sizeOf(values[i])
	}
	return n
}

// checkSize returns an error if the pipeline is so long that planning it, or passing a row through it, would take too
// much time or stack space.
func (s *Steps) checkSize() error {
	nodes, source := s.size()
	if nodes > budget.MaxElements {
		return errPipelineTooLong
	}
	s.Budget.Parse(source)
	return s.Budget.Err()
}

// Bytes estimates the memory used by the steps and their plan, excluding rows.
func (s *Steps) Bytes() int {
	nodes, source := s.size()
	return nodes*planNodeBytes + budget.TreeBytes(source)
}

// size returns the total number of steps, fields and reducers, and the total length of all expressions.
func (s *Steps) size() (nodes, source int) {
	nodes = len(s.list)
	for _, step := range s.list {
		switch step := step.(type) {
		case *load:
			nodes += len(step.fields)
		case *group:
			nodes += len(step.properties) + len(step.reducers)
		case *apply:
			source += len(step.source)
		case *filter:
			source += len(step.source)
		}
	}
	return nodes, source
}
