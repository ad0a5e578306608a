package aggregate

import (
	"errors"
	"fmt"
	"math"
	"math/bits"
	"math/rand/v2"
	"slices"
	"strings"

	"vermilion/internal/search/arguments"
	"vermilion/internal/search/expression"
)

// reducer makes one value of the rows in a group.
type reducer interface {
	add(r *row) cost
	result() expression.Value
}

// cost is what a reducer has spent on a row, in bytes.
type cost struct{ read, kept int }

// reading is the cost of a reducer that looks at a value and keeps nothing.
func reading(v expression.Value) cost { return cost{read: sizeOf(v) - valueBytes} }

// compile returns what makes the reducer for a group.
func (r *reduce) compile(p *Plan) (func() reducer, error) {
	name := strings.ToUpper(r.name)
	if name == "COUNT" {
		if len(r.args) > 0 {
			return nil, errors.New("SEARCH_ATTR_BAD Count accepts 0 values only")
		}
		return func() reducer { return new(count) }, nil
	}
	if name == "COLLECT" {
		return newCollect(r, p)
	}
	make := simpleReducers[name]
	special := specialReducers[name]
	if make == nil && special == nil {
		return nil, errors.New("SEARCH_REDUCER_NOT_FOUND No such reducer: " + r.name)
	}
	a := &arguments.Reader{Args: r.args, MaxInt: math.MaxUint32}
	column, err := r.property(p, a)
	if err != nil {
		return nil, err
	}
	if special != nil {
		return special(r, p, a, column)
	}
	return func() reducer { return make(column) }, nil
}

// property returns the column that the next argument names.
func (r *reduce) property(p *Plan, a *arguments.Reader) (int, error) {
	if a.Remaining() == 0 {
		return 0, errors.New("SEARCH_PARSE_ARGS Missing arguments for " + r.name)
	}
	return p.reducerInput(string(a.Next()), r.name)
}

// reducerInput returns the column that an argument of a reducer names. clause is where the argument stands.
func (p *Plan) reducerInput(arg, clause string) (int, error) {
	name, err := p.steps.propertyName(arg, clause)
	if err != nil {
		return 0, err
	}
	i := p.column(name, true)
	if i < 0 {
		return 0, fmt.Errorf("SEARCH_PROP_NOT_FOUND Property not loaded nor in pipeline: `%s`", name)
	}
	return i, nil
}

// end returns an error if there are more arguments.
func (r *reduce) end(a *arguments.Reader) error {
	if a.Remaining() == 0 {
		return nil
	}
	return fmt.Errorf("SEARCH_ARG_UNRECOGNIZED Unknown argument `%s` at position %d for %s", a.Args[a.Pos], a.Pos, r.name)
}

// simpleReducers need nothing but a column.
var simpleReducers = map[string]func(column int) reducer{
	"SUM":               func(c int) reducer { return &sum{column: c} },
	"AVG":               func(c int) reducer { return &sum{column: c, mean: true} },
	"MIN":               func(c int) reducer { return &extreme{c, math.Inf(1), -1} },
	"MAX":               func(c int) reducer { return &extreme{c, math.Inf(-1), 1} },
	"STDDEV":            func(c int) reducer { return &deviation{column: c} },
	"TOLIST":            func(c int) reducer { return &toList{column: c, seen: map[string]struct{}{}} },
	"COUNT_DISTINCT":    func(c int) reducer { return &distinct{column: c, seen: map[string]struct{}{}} },
	"COUNT_DISTINCTISH": func(c int) reducer { return &distinctish{column: c} },
}

type count struct{ n int }

func (c *count) add(*row) cost {
	c.n++
	return cost{}
}

func (c *count) result() expression.Value { return expression.NumberValue(float64(c.n)) }

// sum adds numbers up, or calculates their mean. Without any number the result is none.
type sum struct {
	column int
	mean   bool
	n      int
	total  float64
}

func (s *sum) add(r *row) cost {
	if s.column < len(r.values) && r.values[s.column].Kind == expression.Number { // spares copying the value
		s.n++
		s.total += r.values[s.column].Number
		return cost{}
	}
	v := r.value(s.column)
	if f, ok := v.ToNumber(); ok {
		s.n++
		s.total += f
	}
	return reading(v)
}

func (s *sum) result() expression.Value {
	switch {
	case s.n == 0:
		return expression.NumberValue(math.NaN())
	case s.mean:
		return expression.NumberValue(s.total / float64(s.n))
	}
	return expression.NumberValue(s.total)
}

// extreme finds the smallest number, or the largest one if sign is 1.
type extreme struct {
	column int
	value  float64
	sign   float64
}

func (e *extreme) add(r *row) cost {
	v := r.value(e.column)
	if f, ok := v.ToNumber(); ok && (f-e.value)*e.sign > 0 {
		e.value = f
	}
	return reading(v)
}

func (e *extreme) result() expression.Value { return expression.NumberValue(e.value) }

// deviation calculates the standard deviation of a sample, by Welford's method.
type deviation struct {
	column        int
	n             float64
	mean, squares float64
}

func (d *deviation) add(r *row) cost {
	v := r.value(d.column)
	f, ok := v.ToNumber()
	if !ok {
		return reading(v)
	}
	d.n++
	before := f - d.mean
	d.mean += before / d.n
	d.squares += before * (f - d.mean)
	return reading(v)
}

func (d *deviation) result() expression.Value {
	if d.n < 2 {
		return expression.NumberValue(0)
	}
	return expression.NumberValue(math.Sqrt(d.squares / (d.n - 1)))
}

// toList collects the different values.
type toList struct {
	column int
	seen   map[string]struct{}
	key    []byte
	list   []expression.Value
}

func (t *toList) add(r *row) cost {
	v := r.value(t.column)
	c := reading(v)
	switch v.Kind {
	case expression.Missing:
	case expression.List:
		for _, part := range v.List {
			c.kept += t.put(part)
		}
	default:
		c.kept = t.put(v)
	}
	return c
}

// put adds a value unless the list has it, and returns how many bytes that takes.
func (t *toList) put(v expression.Value) int {
	t.key = appendKey(t.key[:0], v)
	if _, has := t.seen[string(t.key)]; has {
		return 0
	}
	t.seen[string(t.key)] = struct{}{}
	t.list = append(t.list, v)
	return entryBytes + len(t.key) + sizeOf(v)
}

func (t *toList) result() expression.Value {
	return expression.Value{Kind: expression.List, List: t.list}
}

// distinct counts the different values.
type distinct struct {
	column int
	seen   map[string]struct{}
	key    []byte
}

func (d *distinct) add(r *row) cost {
	v := r.value(d.column)
	if v.Kind <= expression.Null {
		return cost{}
	}
	c := reading(v)
	d.key = appendKey(d.key[:0], v)
	if _, has := d.seen[string(d.key)]; !has {
		d.seen[string(d.key)] = struct{}{}
		c.kept = entryBytes + len(d.key)
	}
	return c
}

func (d *distinct) result() expression.Value { return expression.NumberValue(float64(len(d.seen))) }

// distinctish estimates the number of different values in 256 bytes: HyperLogLog with the registers and the hash of
// Redis, so that it is wrong by as much.
type distinctish struct {
	column    int
	registers [1 << registerBits]uint8
}

const registerBits = 8

func (d *distinctish) add(r *row) cost {
	v := r.value(d.column)
	if v.Kind <= expression.Null {
		return cost{}
	}
	h := hash(v, 0x5f61767a)
	folded := uint32(h) ^ uint32(h>>32)
	register := &d.registers[folded>>(32-registerBits)]
	rank := min(bits.TrailingZeros32(folded), 32-registerBits) + 1
	*register = max(*register, uint8(rank))
	return reading(v)
}

// hash is FNV-1a, which goes on from h.
func hash(v expression.Value, h uint64) uint64 {
	switch v.Kind {
	case expression.Number:
		bits := math.Float64bits(v.Number)
		for range 8 {
			h = (h ^ bits&0xff) * 0x100000001b3
			bits >>= 8
		}
	case expression.Text:
		for i := range len(v.Text) {
			h = (h ^ uint64(v.Text[i])) * 0x100000001b3
		}
	case expression.List, expression.Map:
		for _, part := range v.List {
			h = hash(part, h)
		}
	}
	return h
}

func (d *distinctish) result() expression.Value {
	const m = float64(len(d.registers))
	sum, empty := 0.0, 0
	for _, rank := range d.registers {
		sum += 1 / float64(uint64(1)<<rank)
		if rank == 0 {
			empty++
		}
	}
	estimate := 0.7213 / (1 + 1.079/m) * m * m / sum
	switch {
	case estimate <= 2.5*m && empty > 0:
		estimate = m * math.Log(m/float64(empty))
	case estimate > 1<<32/30.0:
		estimate = -(1 << 32) * math.Log(1-estimate/(1<<32))
	}
	return expression.NumberValue(math.Floor(estimate))
}

// specialReducers have more arguments than a column.
var specialReducers = map[string]func(r *reduce, p *Plan, a *arguments.Reader, column int) (func() reducer, error){
	"QUANTILE": newQuantile, "FIRST_VALUE": newFirst, "RANDOM_SAMPLE": newSample,
}

// maxSample is the largest number of values that RANDOM_SAMPLE returns.
const maxSample = 1000

func newSample(r *reduce, _ *Plan, a *arguments.Reader, column int) (func() reducer, error) {
	n, err := a.Integer("<sample size>", 0)
	if err != nil {
		return nil, err
	}
	if n > maxSample {
		return nil, errors.New("SEARCH_PARSE_ARGS Sample size too large")
	}
	return func() reducer { return &sample{column: column, size: n} }, nil
}

// sample chooses some values, each with the same chance.
type sample struct {
	column, size int
	seen         int
	list         []expression.Value
}

func (s *sample) add(r *row) cost {
	v := r.value(s.column)
	if v.Kind == expression.Missing {
		return cost{}
	}
	c := reading(v)
	s.seen++
	if len(s.list) < s.size {
		s.list = append(s.list, v)
		c.kept = sizeOf(v)
	} else if i := rand.IntN(s.seen); i < s.size {
		c.kept = max(sizeOf(v)-sizeOf(s.list[i]), 0)
		s.list[i] = v
	}
	return c
}

func (s *sample) result() expression.Value {
	return expression.Value{Kind: expression.List, List: s.list}
}

func newQuantile(r *reduce, _ *Plan, a *arguments.Reader, column int) (func() reducer, error) {
	text, err := a.Text(r.name)
	if err != nil {
		return nil, err
	}
	share, ok := expression.TextValue(string(text)).ToNumber()
	if !ok {
		return nil, arguments.BadArgs(r.name, arguments.ReasonType)
	}
	if !(share >= 0 && share <= 1) {
		return nil, errors.New("SEARCH_PARSE_ARGS Percentage must be between 0.0 and 1.0")
	}
	if a.Remaining() > 0 { // how exact Redis shall be; here the result is exact
		if n, err := a.Integer("<resolution>", 0); err != nil {
			return nil, err
		} else if n < 1 || n > maxSample {
			return nil, errors.New("SEARCH_PARSE_ARGS Invalid resolution")
		}
	}
	return func() reducer { return &quantile{column: column, share: share} }, r.end(a)
}

// quantile finds the number that a share of all numbers is not larger than.
type quantile struct {
	column  int
	share   float64
	numbers []float64
}

func (q *quantile) add(r *row) cost {
	v := r.value(q.column)
	c := reading(v)
	if v.Kind != expression.List {
		v.List = []expression.Value{v}
	}
	for _, part := range v.List {
		if f, ok := part.ToNumber(); ok {
			q.numbers = append(q.numbers, f)
			c.kept += 8
		}
	}
	return c
}

func (q *quantile) result() expression.Value {
	if len(q.numbers) == 0 {
		return expression.NumberValue(math.NaN())
	}
	slices.Sort(q.numbers)
	i := int(math.Ceil(q.share*float64(len(q.numbers)))) - 1
	return expression.NumberValue(q.numbers[max(0, i)])
}

func newFirst(r *reduce, p *Plan, a *arguments.Reader, column int) (func() reducer, error) {
	f := first{column: column, by: -1}
	if a.Accept("BY") {
		var err error
		if f.by, err = r.property(p, a); err != nil {
			return nil, err
		}
		f.descending = a.Accept("DESC")
		if !f.descending {
			a.Accept("ASC")
		}
	}
	return func() reducer { made := f; return &made }, r.end(a)
}

// first finds the value of the first row, or of the first one in the order of another column.
type first struct {
	column, by int // by -1: the order in which rows come
	descending bool
	has        bool
	value, key expression.Value
	largest    int // bytes that value and key have had
}

func (f *first) add(r *row) cost {
	v := r.value(f.column)
	if f.by < 0 {
		if f.has {
			return cost{}
		}
		return f.take(v, expression.Value{})
	}
	key := r.value(f.by)
	if f.has {
		n := expression.Compare(key, f.key)
		if f.descending {
			n = -n
		}
		if f.key.Kind <= expression.Null { // any value is better than none
			n = -n
		}
		if n >= 0 {
			return reading(key)
		}
	}
	return f.take(v, key)
}

// take makes v the value.
func (f *first) take(v, key expression.Value) cost {
	size := sizeOf(v) + sizeOf(key)
	c := cost{read: size, kept: max(size-f.largest, 0)}
	f.value, f.key, f.has, f.largest = v, key, true, max(f.largest, size)
	return c
}

func (f *first) result() expression.Value {
	if f.value.Kind == expression.Missing {
		return expression.Value{Kind: expression.Null}
	}
	return f.value
}
