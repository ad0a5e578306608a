package command

import (
	"bytes"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/glob"
	"vermilion/internal/base/num"
	"vermilion/internal/types"
)

const (
	maxPredicates = 250  // per ARGREP command
	maxRegexpLen  = 2048 // in bytes

	// ARGREP runs under a CPU budget that is measured in steps and grows with the input. grepStepsPerByte is the number
	// of steps that each byte of an examined value adds to the budget. It is higher than the usual allowance
	// (budget.StepsPerByte), because a command can have many predicates and each one scans the value.
	grepStepsPerByte = 64
)

// predicate is one ARGREP condition on a value.
type predicate struct {
	kind    predicateKind
	pattern []byte
	re      *byteRegexp
}

type predicateKind uint8

const (
	noPredicate     predicateKind = iota
	predicateExact                // EXACT
	predicateMatch                // MATCH
	predicateGlob                 // GLOB
	predicateRegexp               // RE
)

func predicateOf(word []byte) predicateKind {
	switch {
	case EqualFold(word, "exact"):
		return predicateExact
	case EqualFold(word, "match"):
		return predicateMatch
	case EqualFold(word, "glob"):
		return predicateGlob
	case EqualFold(word, "re"):
		return predicateRegexp
	default:
		return noPredicate
	}
}

// arrayFilter holds the predicates and options of ARGREP.
type arrayFilter struct {
	predicates         []predicate
	requireAll         bool // AND: all predicates must hold
	nocase, withValues bool
	limit              int64 // 0 means no limit

	// countInstructions is true if the regular expressions are long. The budget is then charged for the instructions
	// that they actually execute (see matchCounting), instead of for the worst case.
	countInstructions bool
	lowered           []byte // lower-case copy of the current value, computed on first use
}

// parseArrayFilter parses the ARGREP arguments from index i on. On failure it replies with an error.
func (c *Ctx) parseArrayFilter(i int) (f arrayFilter, ok bool) {
	for ; i < len(c.Args); i++ {
		kind, more := predicateOf(c.Args[i]), i+1 < len(c.Args)
		switch {
		case kind != noPredicate && more:
			i++
			if len(f.predicates) == maxPredicates {
				c.Error("ERR too many predicates, maximum is 250")
				return f, false
			}
			if kind == predicateRegexp && len(c.Args[i]) > maxRegexpLen {
				c.Error("ERR regular expression is too long, maximum is 2048 bytes")
				return f, false
			}
			f.predicates = append(f.predicates, predicate{kind: kind, pattern: c.Args[i]})
		case c.Is(i, "limit") && more:
			i++
			if f.limit, ok = c.arrayLimit(i); !ok {
				return f, false
			}
		case c.Is(i, "withvalues"):
			f.withValues = true
		case c.Is(i, "nocase"):
			f.nocase = true
		case c.Is(i, "and"), c.Is(i, "or"):
			f.requireAll = c.Is(i, "and")
		default:
			c.Error(ErrSyntax)
			return f, false
		}
	}
	if len(f.predicates) == 0 {
		c.Error(ErrSyntax)
		return f, false
	}
	if err := f.prepare(c.budget); err != nil {
		c.Error("ERR " + err.Error())
		return f, false
	}
	return f, true
}

// prepare compiles the regular expressions. With NOCASE, it also converts the MATCH patterns to lower case. The text of
// a returned error is sent to the client.
func (f *arrayFilter) prepare(b *budget.Budget) error {
	instructions := 0
	for i := range f.predicates {
		switch p := &f.predicates[i]; {
		case p.kind == predicateMatch && f.nocase:
			p.pattern = appendLower(nil, p.pattern)
		case p.kind == predicateRegexp:
			var err error
			p.re, err = compileByteRegexp(p.pattern, f.nocase, b)
			if err != nil {
				return err
			}
			instructions += len(p.re.program.Inst)
		}
	}
	// In the worst case, every instruction runs for every byte of a value. Short regular expressions are simply charged
	// that cost. Count the executed instructions only if the worst case would use more than half of grepStepsPerByte.
	f.countInstructions = instructions > grepStepsPerByte*instructionsPerStep/2
	return nil
}

// matches reports whether a value passes the filter. The result is meaningless if the budget is exceeded.
func (f *arrayFilter) matches(value []byte, b *budget.Budget) bool {
	b.AllowSteps(maxPredicates + len(value)*grepStepsPerByte)
	f.lowered = f.lowered[:0]
	for i := range f.predicates {
		if f.holds(&f.predicates[i], value, b) != f.requireAll {
			return !f.requireAll
		}
	}
	return f.requireAll
}

// holds reports whether value satisfies the predicate p, and charges b for the test.
func (f *arrayFilter) holds(p *predicate, value []byte, b *budget.Budget) bool {
	switch {
	case !b.Scan(len(value)):
		return false
	case p.kind == predicateExact:
		return len(value) == len(p.pattern) && hasPrefix(value, p.pattern, f.nocase)
	case p.kind == predicateMatch && f.nocase:
		if len(f.lowered) == 0 {
			f.lowered = appendLower(f.lowered, value)
		}
		return bytes.Contains(f.lowered, p.pattern)
	case p.kind == predicateMatch:
		return bytes.Contains(value, p.pattern)
	case p.kind == predicateGlob:
		return glob.MatchWithin(p.pattern, value, f.nocase, b)
	case f.countInstructions:
		return p.re.matchCounting(value, b)
	default:
		return b.Step(len(value)*len(p.re.program.Inst)/instructionsPerStep) && p.re.match(value)
	}
}

// appendLower appends text to dst with ASCII letters converted to lower case.
func appendLower(dst, text []byte) []byte {
	for _, x := range text {
		dst = append(dst, lower(x))
	}
	return dst
}

func hasPrefix(b, prefix []byte, nocase bool) bool {
	if !nocase {
		return bytes.HasPrefix(b, prefix)
	}
	if len(b) < len(prefix) {
		return false
	}
	for i, x := range prefix {
		if lower(x) != lower(b[i]) {
			return false
		}
	}
	return true
}

func lower(x byte) byte {
	if 'A' <= x && x <= 'Z' {
		return x + 'a' - 'A'
	}
	return x
}

// argrep implements ARGREP key start end predicate ... [AND | OR] [LIMIT count] [WITHVALUES] [NOCASE]. It replies with
// the indexes of the matching values, in descending order if start > end. "-" and "+" stand for the lowest and the
// highest index.
func argrep(c *Ctx) {
	start, ok := c.boundArg(2)
	if !ok {
		return
	}
	end, ok := c.boundArg(3)
	if !ok {
		return
	}
	f, ok := c.parseArrayFilter(4)
	if !ok {
		return
	}
	x, found, ok := c.readArray()
	if !ok {
		return
	}
	mark, n := c.Mark(), int64(0)
	if found {
		x.Each(start, end, func(i uint64, v types.ArrayValue) bool {
			var buf [32]byte
			value := v.Text(&buf)
			if !f.matches(value, c.budget) {
				return c.budget.Err() == nil
			}
			if f.withValues {
				c.Array(2)
			}
			c.replyUint(i)
			if f.withValues {
				c.Bulk(value)
			}
			n++
			return n != f.limit && !c.replyOverLimit()
		})
	}
	c.SetArray(mark, int(n))
}

// boundArg is like arrayIndex, but also accepts "-" for the lowest index and "+" for the highest index.
func (c *Ctx) boundArg(i int) (index uint64, ok bool) {
	switch string(c.Args[i]) {
	case "-":
		return 0, true
	case "+":
		return types.NoIndex - 1, true
	}
	return c.arrayIndex(i)
}

// arop implements AROP key start end operation [value], which aggregates the values in a range of indexes.
func arop(c *Ctx) {
	start, end, ok := c.arrayRange()
	if !ok {
		return
	}
	s := arrayAggregate{op: c.arrayOp(4)}
	switch {
	case s.op == noArrayOp:
		c.Error("ERR unknown operation")
		return
	case s.op == opMatch && len(c.Args) != 6:
		c.Error("ERR MATCH requires a value argument")
		return
	case s.op == opMatch:
		s.operand = c.Args[5]
	case len(c.Args) != 5:
		c.wrongArity()
		return
	}
	x, found, ok := c.readArray()
	if !ok {
		return
	}
	if found {
		x.Each(start, end, func(_ uint64, v types.ArrayValue) bool {
			s.add(v)
			return true
		})
	}
	switch {
	case s.op == opMatch || s.op == opUsed:
		c.Int(s.integer)
	case !s.hasValue:
		c.Null()
	case s.op.bitwise():
		c.Int(s.integer)
	default:
		c.Bulk(s.number.AppendGeneral(nil))
	}
}

type arrayOp uint8

const (
	noArrayOp arrayOp = iota
	opSum             // SUM
	opMin             // MIN
	opMax             // MAX
	opAnd             // AND
	opOr              // OR
	opXor             // XOR
	opMatch           // MATCH
	opUsed            // USED
)

var arrayOps = [...]string{
	opSum: "sum", opMin: "min", opMax: "max", opAnd: "and", opOr: "or", opXor: "xor",
	opMatch: "match", opUsed: "used",
}

func (c *Ctx) arrayOp(i int) arrayOp {
	for op := opSum; op <= opUsed; op++ {
		if c.Is(i, arrayOps[op]) {
			return op
		}
	}
	return noArrayOp
}

func (op arrayOp) bitwise() bool { return op == opAnd || op == opOr || op == opXor }

// arrayAggregate accumulates the result of AROP.
type arrayAggregate struct {
	op       arrayOp
	operand  []byte // operand of MATCH
	hasValue bool   // at least one value has been accumulated
	number   num.LongDouble
	integer  int64
}

func (s *arrayAggregate) add(v types.ArrayValue) {
	switch s.op {
	case opUsed:
		s.integer++
		return
	case opMatch:
		var buf [32]byte
		if bytes.Equal(v.Text(&buf), s.operand) {
			s.integer++
		}
		return
	}
	x, ok := numberOf(v)
	if !ok {
		return
	}
	if s.op.bitwise() {
		s.addBits(x)
		return
	}
	switch {
	case !s.hasValue:
		s.number, s.hasValue = x, true
	case s.op == opSum:
		s.number = s.number.Add(x)
	case s.op == opMin && x.Less(s.number), s.op == opMax && s.number.Less(x):
		s.number = x
	}
}

// addBits applies the bitwise operation to the integer part of x. It ignores x if that part does not fit in an int64.
func (s *arrayAggregate) addBits(x num.LongDouble) {
	n, ok := x.Int()
	switch {
	case !ok:
	case !s.hasValue:
		s.integer, s.hasValue = n, true
	case s.op == opAnd:
		s.integer &= n
	case s.op == opOr:
		s.integer |= n
	default:
		s.integer ^= n
	}
}

// numberOf returns a value as a number and reports whether the value is numeric.
func numberOf(v types.ArrayValue) (x num.LongDouble, ok bool) {
	if n, ok := v.Integer(); ok {
		return num.LongDoubleFromInt(n), true
	}
	if f, ok := v.Float(); ok {
		return num.LongDoubleFromFloat(f), true
	}
	var buf [32]byte
	return num.ParseLongDouble(v.Text(&buf))
}
