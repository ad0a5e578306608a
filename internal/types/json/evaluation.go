package json

import (
	"regexp"
	"regexp/syntax"
	"strings"

	"vermilion/internal/base/budget"
)

// What the evaluation of a path is charged.
const (
	matchSteps   = 4  // for recording a match
	matchBytes   = 48 // a Match
	parentBytes  = 24 // a container
	elementBytes = 32 // a Value in a slice, and a number made of it
	skipsPerStep = 4  // elements that are passed over
	textPerStep  = 64 // bytes that are compared

	unicodeClassBytes  = 8 << 10 // \pL has hundreds of ranges
	patternByteSteps   = 16      // to compile a byte of a pattern
	transitionsPerStep = 32      // of the worst case, in which each instruction sees each byte of a text
)

// evaluation is the state that a path shares with the paths in its filters while it looks through one document.
type evaluation struct {
	budget    *budget.Budget
	scratch   int // charged bytes that are garbage once the enclosing filter has decided
	filters   int // that are being evaluated
	constants map[*term]*constant
	patterns  map[string]pattern
}

// alloc charges scratch memory and reports whether the budget still holds.
func (e *evaluation) alloc(n int) bool {
	e.scratch += n
	return e.budget.Alloc(n)
}

// stopped reports whether the budget is exceeded. Results are meaningless from then on.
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
	root   *byte // the value that $ stood for, which differs in nested filters
	result result
	set    *valueSet // of the result's elements; nil: not needed yet
	bytes  int       // charged for the result and the set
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

// retain calls f and returns how much scratch memory it has charged, which stays charged after the filter.
func (e *evaluation) retain(f func()) int {
	before := e.scratch
	f()
	bytes := e.scratch - before
	e.scratch = before
	return bytes
}

// pattern is a compiled regular expression.
type pattern struct {
	regexp       *regexp.Regexp // nil: the source is invalid, and matches nothing
	instructions int
	bytes        int // charged for it
}

// maxPatterns is how many compiled patterns are kept. Each element of a document may bring its own.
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

// compile compiles a pattern if the budget allows it. Its size is found first, because x{1000} multiplies it.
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

// CompareSteps returns how many steps of a budget a comparison of two values takes.
func CompareSteps(a, b Value) int {
	switch kind := a.Kind(); {
	case kind != b.Kind() || kind < String:
		return 1
	case kind == String:
		return 1 + min(a.Size(), b.Size())/textPerStep
	case kind == Array: // the comparison ends with the shorter one, unless there are objects in them
		return 1 + min(a.Size(), b.Size())/skipsPerStep + max(a.Size(), b.Size())/textPerStep
	}
	return 1 + (a.Size()+b.Size())/skipsPerStep
}

// LenSteps returns how many steps of a budget Len takes: only the headers of large containers have their length.
func (v Value) LenSteps() int {
	if v.width() >= width32 {
		return 0
	}
	return v.Size() / (4 * skipsPerStep)
}

// chargeCompare charges a comparison of two values and reports whether the budget still holds.
func (e *evaluation) chargeCompare(a, b Value) bool { return e.budget.Step(CompareSteps(a, b)) }

// chargeSize charges finding the length of r and reports whether the budget still holds.
func (e *evaluation) chargeSize(r result) bool {
	switch {
	case len(r.values) != 1:
		return true
	case r.values[0].isContainer():
		return e.budget.Step(r.values[0].LenSteps())
	}
	return e.budget.Scan(r.values[0].Size())
}

// chargeUnpack charges listing the elements of r's values, or copying the values, and reports whether the budget still
// holds.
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
