package json

import (
	"regexp"
	"regexp/syntax"
	"strings"

	"vermilion/internal/base/budget"
)

// Costs that the evaluation of a path charges to the budget.
const (
	matchSteps   = 4  // recording a match
	matchBytes   = 48 // size of a Match
	parentBytes  = 24 // size of a container
	elementBytes = 32 // a Value in a slice plus a number derived from it
	skipsPerStep = 4  // elements skipped
	textPerStep  = 64 // bytes compared

	unicodeClassBytes  = 8 << 10 // \pL has hundreds of ranges
	patternByteSteps   = 16      // compiling one byte of a pattern
	transitionsPerStep = 32      // assumes the worst case, in which every instruction runs for every input byte
)

// evaluation is the state that a path shares with the paths in its filters while it is evaluated on one document.
type evaluation struct {
	budget    *budget.Budget
	scratch   int // charged bytes that become garbage when the enclosing filter finishes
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
func (in query) passes(c condition, v Value) bool {
	before := in.scratch
	in.filters++
	holds := c.holds(v, in)
	in.filters--
	in.budget.Free(in.scratch - before)
	in.scratch = before
	return holds
}

// constant is the memoized result of a term in a filter that does not depend on the current element. Without it, a
// filter such as [?(@.id in $.ids)] would take quadratic time.
type constant struct {
	root   *byte // the value of $ when the result was computed; it differs in nested filters
	result result
	set    *valueSet // the result's elements, built on first use
	bytes  int       // memory charged for the result and the set
}

// constant returns the result of a term that does not depend on the current element.
func (in query) constant(t *term) *constant {
	old := in.constants[t]
	if old != nil && (old.root == &in.doc[0] || t.value != nil) {
		return old
	}
	if old != nil {
		in.budget.Free(old.bytes)
	}
	c := &constant{root: &in.doc[0]}
	c.bytes = in.retain(func() { c.result = t.evaluate(in.doc, in) })
	if in.constants == nil {
		in.constants = map[*term]*constant{}
	}
	in.constants[t] = c
	return c
}

// retain calls f and returns the amount of scratch memory that f charged. That memory stays charged after the filter
// finishes.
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

// match reports whether text matches a regular expression.
func (e *evaluation) match(source string, text []byte) bool {
	if !e.budget.Scan(len(source)) {
		return false
	}
	p, known := e.patterns[source]
	if !known {
		p = e.compile(source)
		e.remember(source, p)
	}
	steps := budget.Product(len(text)+1, p.instructions) / transitionsPerStep
	return p.regexp != nil && e.budget.Step(steps) && p.regexp.Match(text)
}

func (e *evaluation) remember(source string, p pattern) {
	if len(e.patterns) == maxPatterns {
		for _, old := range e.patterns {
			e.budget.Free(old.bytes)
		}
		clear(e.patterns)
	}
	if e.patterns == nil {
		e.patterns = map[string]pattern{}
	}
	e.patterns[source] = p
}

// compile compiles a pattern if the budget allows it. It computes the program size first, because a repetition such as
// x{1000} multiplies the size.
func (e *evaluation) compile(source string) (p pattern) {
	classes := strings.Count(source, `\p`) + strings.Count(source, `\P`)
	p.bytes = budget.Product(len(source)+classes*(unicodeClassBytes/budget.InstructionBytes), budget.InstructionBytes)
	if !e.budget.Alloc(p.bytes) || !e.budget.Step(budget.Product(len(source), patternByteSteps)) {
		return p
	}
	tree, err := syntax.Parse(source, syntax.Perl)
	if err != nil {
		return p
	}
	p.instructions = budget.Instructions(tree)
	program := budget.Product(p.instructions, budget.InstructionBytes)
	p.bytes += program
	if e.budget.Alloc(program) && e.budget.Scan(program) {
		p.regexp, _ = regexp.Compile(source)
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
	case kind == Array: // the comparison stops at the end of the shorter array, unless the arrays contain objects
		return 1 + min(a.Size(), b.Size())/skipsPerStep + max(a.Size(), b.Size())/textPerStep
	}
	return 1 + (a.Size()+b.Size())/skipsPerStep
}

// LenSteps returns the cost of Len in budget steps. Only large containers store their length in the header.
func (v Value) LenSteps() int {
	if v.width() >= width32 {
		return 0
	}
	return v.Size() / (4 * skipsPerStep)
}

// chargeCompare charges a comparison of two values and reports whether the evaluation is still within budget.
func (e *evaluation) chargeCompare(a, b Value) bool { return e.budget.Step(CompareSteps(a, b)) }

// chargeSize charges computing the length of r and reports whether the evaluation is still within budget.
func (e *evaluation) chargeSize(r result) bool {
	switch {
	case len(r.values) != 1:
		return true
	case r.values[0].isContainer():
		return e.budget.Step(r.values[0].LenSteps())
	}
	return e.budget.Scan(r.values[0].Size())
}

// chargeUnpack charges listing the elements of r's values, or copying the values, and reports whether the evaluation is
// still within budget.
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
