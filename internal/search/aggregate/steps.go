// Package aggregate makes rows of the documents that a query has found, as FT.AGGREGATE asks for them.
//
//	steps.Read(args)                LOAD 1 @price GROUPBY 1 @tag REDUCE SUM 1 @price AS sum SORTBY 2 @sum DESC
//	plan, err := steps.Plan(...)    each step as an operator that takes its rows from the one before:
//
//	                                documents -> load -> group -> sort
//
//	rows := plan.Rows(hits, docs)   the caller takes rows from the last operator, one by one
//
// So a million documents need no more memory than one, unless a step has to see them all: GROUPBY keeps its groups, and
// SORTBY as many rows as it returns.
//
// Each operator sees a table of columns. Those of documents are read when a step needs them. Behind GROUPBY there is
// another table, which has the properties and what the reducers made.
package aggregate

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/search/arguments"
)

// Steps are those of FT.AGGREGATE in the order of its arguments. The zero Steps has none.
type Steps struct {
	Cursor   *Cursor // WITHCURSOR, or nil
	MaxLimit int     // the largest number of rows that LIMIT takes; 0: maxRows
	// Hybrid selects the rules of FT.HYBRID: the names of properties need their prefix, rows have only the scores that
	// a LOAD names, and sortable fields are shown only if they are loaded. Set it before Read, and call Complete after
	// it.
	Hybrid bool
	// WithCount says that the caller will ask for Rows.CountAll, so that a LIMIT must not end the search early.
	WithCount bool
	// Profile says that plans shall be able to tell their Stages, which takes time.
	Profile bool
	// Budget is charged for planning the steps and for making their rows; nil: there are no limits.
	Budget *budget.Budget

	list []step
	// onlyCount says that somewhere is a LIMIT 0 0: then there are no rows.
	onlyCount bool
}

// AddHybridDefaults adds what FT.HYBRID does without being asked. It loads some properties unless there is a LOAD, and
// others in any case. LOAD comes first wherever it stands. If limited is set, there are 10 rows without a LIMIT.
func (s *Steps) AddHybridDefaults(unless, always []string, limited bool) {
	names := always
	if !slices.ContainsFunc(s.list, isLoad) {
		names = slices.Concat(unless, always)
	}
	more := new(load)
	for _, name := range names {
		more.fields = append(more.fields, loadField{name, name})
	}
	s.list = append(s.list, more)
	slices.SortStableFunc(s.list, func(a, b step) int {
		switch {
		case isLoad(a) == isLoad(b):
			return 0
		case isLoad(a):
			return -1
		}
		return 1
	})
	if limited {
		last := s.arrange()
		last.limit = cmp.Or(last.limit, usualLimit)
	}
}

func isLoad(s step) bool {
	_, ok := s.(*load)
	return ok
}

// KeepLoads removes all steps but LOAD.
func (s *Steps) KeepLoads() {
	s.list = slices.DeleteFunc(s.list, func(s step) bool { return !isLoad(s) })
	s.onlyCount = false
}

// DocumentsNeeded returns how many of the first documents make all rows, if none of them is gone; all if only the rows
// can tell.
func (s *Steps) DocumentsNeeded(all int) int {
	if s.WithCount {
		return all
	}
	for _, step := range s.list {
		switch step := step.(type) {
		case *group, *filter:
			return all
		case *arrange:
			if step.keys != nil || step.limit == 0 {
				return all
			}
			all = min(all, step.offset+step.limit)
		}
	}
	return all
}

// Pushdown returns the steps that tell which documents can't be in the result, whatever others are beside them: those
// up to the first SORTBY, LIMIT or GROUPBY. There are none if all count.
func (s *Steps) Pushdown() Steps {
	ahead := Steps{MaxLimit: s.MaxLimit, WithCount: s.WithCount, Budget: s.Budget}
	for i, step := range s.list {
		switch step := step.(type) {
		case *group:
			return ahead
		case *filter:
			ahead.list = s.list[: i+1 : i+1]
		case *arrange:
			first := *step
			first.offset, first.limit = 0, step.offset+step.limit
			ahead.list, ahead.onlyCount = append(s.list[:i:i], &first), s.onlyCount
			return ahead
		}
	}
	return ahead
}

// Cursor is how the rows are read piece by piece.
type Cursor struct {
	Count   int // of the rows in each piece; 0: the usual one
	MaxIdle int // ms until the cursor ends; 0: the usual time
}

// step is one of the following.
type step interface {
	// compile adds the step's operator to a plan.
	compile(p *Plan) error
}

type (
	load struct {
		all    bool
		fields []loadField
	}
	loadField struct{ path, name string }

	group struct {
		properties []string
		reducers   []reduce
	}
	reduce struct {
		name  string
		args  [][]byte
		alias string
	}

	apply  struct{ source, as string }
	filter struct{ source string }

	// arrange is SORTBY and LIMIT: there is one at most between two GROUPBY.
	arrange struct {
		keys          []sortKey
		offset, limit int // limit 0: the usual one
	}
	sortKey struct {
		name       string
		descending bool
	}
)

const (
	maxRows   = 1 << 31   // LIMIT
	maxOffset = 1_000_000 // LIMIT
	maxKeys   = 64        // SORTBY
)

// ParseStep reads the step that args begin with, and returns how many arguments that are: 0 if they begin with none.
// The error is a text for the client.
func (s *Steps) ParseStep(args [][]byte) (n int, err error) {
	a := &arguments.Reader{Args: args, MaxInt: math.MaxUint32}
	switch strings.ToUpper(string(a.Next())) {
	case "LOAD":
		err = s.load(a)
	case "GROUPBY":
		err = s.group(a)
	case "APPLY":
		err = s.apply(a)
	case "FILTER":
		var source []byte
		source, err = a.Text("APPLY/FILTER")
		s.list = append(s.list, &filter{string(source)})
	case "SORTBY":
		err = s.sort(a)
	case "LIMIT":
		err = s.limit(a)
	case "WITHCURSOR":
		err = s.cursor(a)
	default:
		return 0, nil
	}
	if err == nil && len(s.list) > budget.MaxParts { // at once, because SORTBY and LIMIT look through the list
		err = errTooManyParts
	}
	return a.Pos, err
}

func (s *Steps) load(a *arguments.Reader) error {
	if a.Remaining() > 0 && string(a.Args[a.Pos]) == "*" {
		a.Pos++
		s.list = append(s.list, &load{all: true})
		return nil
	}
	words, err := a.List("LOAD")
	if err != nil {
		if strings.HasSuffix(err.Error(), arguments.ReasonType) {
			return fmt.Errorf("SEARCH_PARSE_ARGS Bad arguments for LOAD: Expected number of fields or `*`")
		}
		return err
	}
	l := new(load)
	for i := 0; i < len(words); i++ {
		path, err := s.propertyName(string(words[i]), "LOAD")
		if err != nil {
			return err
		}
		f := loadField{path, path}
		if i+1 < len(words) && strings.EqualFold(string(words[i+1]), "AS") {
			i += 2
			if i == len(words) {
				return fmt.Errorf("SEARCH_PARSE_ARGS LOAD path AS name - must be accompanied with NAME")
			}
			f.name = string(words[i])
			if strings.EqualFold(f.name, "AS") {
				return fmt.Errorf("SEARCH_PARSE_ARGS Alias for LOAD cannot be `AS`")
			}
		}
		l.fields = append(l.fields, f)
	}
	s.list = append(s.list, l)
	return nil
}

// propertyName returns the name of a property without its @. clause is where the argument stands.
func (s *Steps) propertyName(arg, clause string) (string, error) {
	name, prefixed := strings.CutPrefix(arg, "@")
	if s.Hybrid && !prefixed && !strings.HasPrefix(arg, "$") {
		return "", fmt.Errorf("SEARCH_PARSE_ARGS Missing prefix: name requires '@' prefix, JSON path require '$' "+
			"prefix, got: %s in %s", arg, clause)
	}
	return name, nil
}

func (s *Steps) group(a *arguments.Reader) error {
	words, err := a.List("GROUPBY")
	if err != nil {
		return err
	}
	g := new(group)
	for _, w := range words {
		name, ok := strings.CutPrefix(string(w), "@")
		if !ok {
			return fmt.Errorf("SEARCH_PARSE_ARGS Bad arguments for GROUPBY: Unknown property `%s`. Did you mean `@%s`?",
				name, name)
		}
		g.properties = append(g.properties, name)
	}
	for a.Accept("REDUCE") {
		if a.Remaining() == 0 {
			return fmt.Errorf("SEARCH_PARSE_ARGS Bad arguments for REDUCE: SUCCESS")
		}
		r := reduce{name: string(a.Next())}
		if r.args, err = a.List(r.name); err != nil {
			return err
		}
		r.alias = r.defaultAlias()
		if a.Accept("AS") {
			alias, err := a.Text("AS")
			if err != nil {
				return err
			}
			r.alias = string(alias)
		}
		g.reducers = append(g.reducers, r)
	}
	s.list = append(s.list, g)
	return nil
}

func (r *reduce) defaultAlias() string {
	names := make([]string, len(r.args))
	for i, arg := range r.args {
		names[i] = strings.TrimLeft(string(arg), "@")
	}
	return "__generated_alias" + strings.ToLower(r.name+strings.Join(names, ","))
}

func (s *Steps) apply(a *arguments.Reader) error {
	source, err := a.Text("APPLY/FILTER")
	if err != nil {
		return err
	}
	as := source
	if a.Accept("AS") {
		if a.Remaining() == 0 {
			return fmt.Errorf("SEARCH_PARSE_ARGS AS needs argument")
		}
		as = a.Next()
	}
	s.list = append(s.list, &apply{string(source), string(as)})
	return nil
}

// arrange returns the present step of SORTBY and LIMIT. A new one gets its place where the first of the two stands.
func (s *Steps) arrange() *arrange {
	for i := len(s.list) - 1; i >= 0; i-- {
		switch step := s.list[i].(type) {
		case *arrange:
			return step
		case *group:
			i = 0
		}
	}
	step := new(arrange)
	s.list = append(s.list, step)
	return step
}

func (s *Steps) sort(a *arguments.Reader) error {
	words, err := a.List("SORTBY")
	if err != nil {
		return err
	}
	keys, err := s.sortKeys(words)
	if err != nil {
		return err
	}
	limit, hasMax := 0, a.Accept("MAX")
	if hasMax {
		limit, err = a.Integer("MAX", 0)
		if err != nil {
			return arguments.BadArgs("MAX", arguments.ReasonType)
		}
	}
	if keys == nil && limit == 0 { // SORTBY 0 does nothing
		return nil
	}
	step := s.arrange()
	if step.keys != nil {
		return fmt.Errorf("SEARCH_PARSE_ARGS Multiple SORTBY steps are not allowed. Sort multiple fields in a " +
			"single step")
	}
	step.keys = keys
	if hasMax { // as in Redis, even MAX 0 replaces an earlier LIMIT
		step.limit = limit
	}
	return nil
}

func (s *Steps) sortKeys(words [][]byte) (keys []sortKey, err error) {
	for _, w := range words {
		word := string(w)
		descending := strings.EqualFold(word, "DESC")
		switch {
		case descending || strings.EqualFold(word, "ASC"):
			if keys != nil {
				keys[len(keys)-1].descending = descending
			}
		case !s.Hybrid && !strings.HasPrefix(word, "@"):
			return nil, fmt.Errorf("SEARCH_PARSE_ARGS MISSING ASC or DESC after sort field (%s)", word)
		case len(keys) == maxKeys:
			return nil, fmt.Errorf("SEARCH_LIMIT_OVER Cannot sort by more than %d fields", maxKeys)
		default:
			name, err := s.propertyName(word, "SORTBY")
			if err != nil {
				return nil, err
			}
			keys = append(keys, sortKey{name: name})
		}
	}
	return keys, nil
}

func (s *Steps) limit(a *arguments.Reader) error {
	if a.Remaining() < 2 {
		return fmt.Errorf("SEARCH_PARSE_ARGS LIMIT requires two arguments")
	}
	offset, ok := num.ParseInt(a.Next())
	limit, ok2 := num.ParseInt(a.Next())
	most := cmp.Or(s.MaxLimit, maxRows)
	switch {
	case !ok || !ok2 || offset < 0 || limit < 0:
		return fmt.Errorf("SEARCH_PARSE_ARGS LIMIT needs two numeric arguments")
	case limit == 0 && offset != 0:
		return fmt.Errorf("SEARCH_LIMIT_OVER The `offset` of the LIMIT must be 0 when `num` is 0")
	case limit > int64(most):
		return fmt.Errorf("SEARCH_LIMIT_OVER LIMIT exceeds maximum of %d", most)
	case offset > maxOffset:
		return fmt.Errorf("SEARCH_LIMIT_OVER OFFSET exceeds maximum of %d", maxOffset)
	}
	step := s.arrange()
	step.offset, step.limit = int(offset), int(limit)
	s.onlyCount = s.onlyCount || limit == 0
	return nil
}

func (s *Steps) cursor(a *arguments.Reader) (err error) {
	s.Cursor = new(Cursor)
	for err == nil {
		switch {
		case a.Accept("COUNT"):
			s.Cursor.Count, err = a.Integer("COUNT", 1)
		case a.Accept("MAXIDLE"):
			s.Cursor.MaxIdle, err = a.Integer("MAXIDLE", 1)
		default:
			return nil
		}
	}
	return err
}
