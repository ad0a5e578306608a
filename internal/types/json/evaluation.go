package json

import (
	"regexp"
	"regexp/syntax"
	"strings"

	"vermilion/internal/base/budget"
)

// Costs that the evaluation of a path charges to the command's budget. Memory is measured in bytes, and CPU work in
// abstract units called steps.
const (
	matchSteps    = 4  // steps for recording a match
	matchBytes    = 48 // size of a Match
	ancestorBytes = 24 // size of the record for one ancestor of a match
	elementBytes  = 32 // temporary memory per array element: a Value, and its float64 for functions such as sum
	skipsPerStep  = 4  // number of elements that can be skipped in one step
	textPerStep   = 64 // number of bytes that can be compared in one step

	unicodeClassBytes = 8 << 10 // memory for a Unicode class such as \pL, which has hundreds of ranges
	patternByteSteps  = 16      // steps for compiling one byte of a regular expression
	// regexp instructions executed per step; a match is assumed to execute every instruction for every input byte
	transitionsPerStep = 32
)

// evaluation is the state of one JSONPath evaluation on one document. It is shared with the subqueries in the path's
// filters.
type evaluation struct {
	budget    *budget.Budget
	scratch   int // temporary memory, in bytes, that is refunded when the enclosing filter finishes
	filters   int // nesting depth of the filters being evaluated
	constants map[*term]*constant
	patterns  map[string]pattern
}

// alloc charges scratch memory and reports whether the evaluation is still within budget.
func (e *evaluation) alloc(n int) bool {
	e.scratch += n
	return e.budget.Alloc(n)
}

// stopped reports whether the budget is exceeded. If so, all further results are meaningless.
func (e *evaluation) stopped() bool { return e.budget.Err() != nil }

// passes reports whether the condition of a filter holds for v.
func (q query) passes(c condition, v Value) bool {
	before := q.scratch
	q.filters++
	holds := c.holds(v, q)
	q.filters--
	q.budget.Free(q.scratch - before)
	q.scratch = before
	return holds
}

// constant is the memoized result of a filter subexpression that does not use @. Without memoization, a filter such as
// [?(@.id in $.ids)] would take quadratic time.
type constant struct {
	// first byte of the value that $ referred to when the result was computed; in a nested filter, $ can refer to
	// another value
	root   *byte
	result result
	set    *valueSet // the result's elements, built on first use
	bytes  int       // memory charged for the result and the set
}

// constant returns the memoized result of t, a term that does not use @.
func (q query) constant(t *term) *constant {
	old := q.constants[t]
	if old != nil && (old.root == &q.doc[0] || t.value != nil) {
		return old
	}
	if old != nil {
		q.budget.Free(old.bytes)
	}
	c := &constant{root: &q.doc[0]}
	c.bytes = q.retain(func() { c.result = t.evaluate(q.doc, q) })
	if q.constants == nil {
		q.constants = map[*term]*constant{}
	}
	q.constants[t] = c
	return c
}

// retain calls f and returns the amount of scratch memory that f charged. It removes that amount from e.scratch, so the
// memory is not refunded when the filter finishes. The caller must refund it later.
func (e *evaluation) retain(f func()) int {
	before := e.scratch
	f()
	bytes := e.scratch - before
	e.scratch = before
	return bytes
}

// pattern is a compiled regular expression.
type pattern struct {
	regexp       *regexp.Regexp // nil for an invalid pattern, which matches nothing
	instructions int
	bytes        int // memory charged for the pattern
}

// maxPatterns is the capacity of the cache of compiled patterns. The limit is needed because patterns can come from the
// document, one per element.
const maxPatterns = 64

// match reports whether text matches the regular expression expr.
func (e *evaluation) match(expr string, text []byte) bool {
	if !e.budget.Scan(len(expr)) {
		return false
	}
	p, known := e.patterns[expr]
	if !known {
		p = e.compile(expr)
		e.cachePattern(expr, p)
	}
	steps := budget.Product(len(text)+1, p.instructions) / transitionsPerStep
	return p.regexp != nil && e.budget.Step(steps) && p.regexp.Match(text)
}

// cachePattern adds a compiled pattern to the cache, which it first empties if the cache is full.
func (e *evaluation) cachePattern(expr string, p pattern) {
	if len(e.patterns) == maxPatterns {
		for _, old := range e.patterns {
			e.budget.Free(old.bytes)
		}
		clear(e.patterns)
	}
	if e.patterns == nil {
		e.patterns = map[string]pattern{}
	}
	e.patterns[expr] = p
}

// compile compiles a pattern if the budget allows it. It computes and charges the size of the program before compiling,
// because a repetition such as x{1000} makes the program much larger than the pattern.
func (e *evaluation) compile(expr string) (p pattern) {
	classes := strings.Count(expr, `\p`) + strings.Count(expr, `\P`)
	p.bytes = budget.Product(len(expr)+classes*(unicodeClassBytes/budget.InstructionBytes), budget.InstructionBytes)
	if !e.budget.Alloc(p.bytes) || !e.budget.Step(budget.Product(len(expr), patternByteSteps)) {
		return p
	}
	tree, err := syntax.Parse(expr, syntax.Perl)
	if err != nil {
		return p
	}
	p.instructions = budget.Instructions(tree)
	program := budget.Product(p.instructions, budget.InstructionBytes)
	p.bytes += program
	if e.budget.Alloc(program) && e.budget.Scan(program) {
		p.regexp, _ = regexp.Compile(expr)
	}
	return p
}

// CompareSteps returns the cost of comparing two values, in budget steps.
func CompareSteps(a, b Value) int {
	switch kind := a.Kind(); {
	case kind != b.Kind() || kind < String:
		return 1
	case kind == String:
		return 1 + min(a.Size(), b.Size())/textPerStep
	case kind == Array:
		// The first term covers walking the elements, which stops at the end of the shorter array. The second term
		// covers nested objects, whose comparison may read the larger value too.
		return 1 + min(a.Size(), b.Size())/skipsPerStep + max(a.Size(), b.Size())/textPerStep
	}
	return 1 + (a.Size()+b.Size())/skipsPerStep
}

// LenSteps returns the cost of v.Len in budget steps. Large containers store their length in the header, and small ones
// must be scanned.
func (v Value) LenSteps() int {
	if v.width() >= width32 {
		return 0
	}
	return v.Size() / (4 * skipsPerStep)
}

// chargeCompare charges the budget for comparing two values. It returns false if the budget is exceeded.
func (e *evaluation) chargeCompare(a, b Value) bool { return e.budget.Step(CompareSteps(a, b)) }

// chargeSize charges the budget for computing the length of r. It returns false if the budget is exceeded.
func (e *evaluation) chargeSize(r result) bool {
	switch {
	case len(r.values) != 1:
		return true
	case r.values[0].isContainer():
		return e.budget.Step(r.values[0].LenSteps())
	}
	return e.budget.Scan(r.values[0].Size())
}

// chargeUnpack charges the budget for copying the values of r and for expanding the containers among them into lists of
// elements. It returns false if the budget is exceeded.
func (e *evaluation) chargeUnpack(r result) bool {
	for _, v := range r.values {
		bytes := v.Size()
		if v.isContainer() {
			bytes += v.Len() * elementBytes
		}
		if !e.alloc(bytes) || !e.budget.Scan(bytes) {
			return false
		}
	}
	return true
}
