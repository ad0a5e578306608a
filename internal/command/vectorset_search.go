package command

import (
	"cmp"
	"math"
	"slices"

	"vermilion/internal/base/budget"
	"vermilion/internal/base/num"
	"vermilion/internal/keyspace"
	"vermilion/internal/storage/entry"
	"vermilion/internal/types"
	"vermilion/internal/vector/filter"
	"vermilion/internal/vector/hnsw"
)

const (
	errSimElement  = "ERR element not found in set"
	errSimSyntax   = "ERR syntax error in VSIM command"
	errSimCount    = "ERR invalid COUNT"
	errSimEpsilon  = "ERR invalid EPSILON"
	errSimRecall   = "ERR invalid RECALL"
	errSimFilterEF = "ERR invalid FILTER-EF"

	errRangeStart = "ERR invalid start range format"
	errRangeEnd   = "ERR invalid end range format"
	errRangeOrder = "ERR '-' can only be used as first argument, '+' only as second"
	errRangeCount = "ERR invalid COUNT value"
)

// similarityQuery is a parsed VSIM command.
type similarityQuery struct {
	vector     []float32
	count      int // COUNT
	efSearch   int // EF
	filterEF   int // FILTER-EF; 0 if not given
	epsilon    float32
	recall     float64 // RECALL: the target recall, which overrides EF; 0 if not given
	scores     bool
	attributes bool
	exact      bool
	noThread   bool            // NOTHREAD
	filter     *filter.Program // nil if there is no FILTER
	matcher    *filter.Matcher // evaluator for the filter program
	// columns holds the values of the attribute fields that the filter reads, one column per field. It is nil if the
	// filter reads too many fields or cannot be evaluated on columns.
	columns []*filter.Column
}

// vsim implements VSIM key ELE element|FP32 blob|VALUES n x ... [options].
func vsim(c *Ctx) {
	flags := keyspace.LookupFlags(0)
	task, resumed := c.Resumed.(*vectorSearch)
	if resumed { // the first run of the command has already counted this access to the key
		flags = keyspace.NoStats | keyspace.NoTouch
	}
	s, found, ok := c.vectorSetIn(c.checkType(c.DB.Lookup(c.W, c.Keys[0], flags), entry.VectorSet))
	if !ok {
		return
	}
	if !found {
		c.Array(0)
		return
	}
	q := similarityQuery{count: 10, epsilon: 2}
	if resumed && task.isCurrent(s) {
		q = task.query // parsing the arguments again would give the same query
	} else if next, ok := c.parseQueryVector(s, &q); !ok || !c.parseSimilarityOptions(&q, next) {
		return
	}
	if !c.chargeFilter(q.filter, s) {
		return
	}
	q.efSearch = max(q.efSearch, q.count)
	hits, ok := c.findSimilar(s, &q, task)
	if !ok {
		return
	}
	for i, h := range hits {
		if h.Distance/2 > q.epsilon {
			hits = hits[:i]
			break
		}
	}
	c.replySimilar(s, &q, hits)
}

// chargeFilter charges the command's resource budget for evaluating a filter on every element. filter may be nil.
// chargeFilter returns false if the budget is exceeded. The worst case is charged up front because the search may run
// after the handler has returned, when the budget can no longer be charged.
func (c *Ctx) chargeFilter(filter *filter.Program, s types.VectorSet) bool {
	if filter == nil {
		return true
	}
	c.budget.AllowSteps(budget.Product(s.Len(), budget.StepsPerItem))
	c.budget.AllowInput(s.AttributeBytes())
	steps, passes := filter.Cost()
	return c.budget.Step(budget.Product(s.Len(), steps)) && c.budget.Scan(budget.Product(s.AttributeBytes(), passes))
}

// parseQueryVector sets the query vector of q and returns the index of the next argument. On failure it replies with an
// error.
func (c *Ctx) parseQueryVector(s types.VectorSet, q *similarityQuery) (next int, ok bool) {
	g, r := s.Graph(), s.Projection()
	dim := g.Options().Dim
	if c.Is(2, "ele") {
		n, found := s.Node(c.Args[3])
		if !found {
			c.Error(errSimElement)
			return 0, false
		}
		q.vector = vectorOf(g, n)
		for i, x := range q.vector {
			if x-x != 0 { // NaN or infinite, because the vector's norm overflowed
				q.vector[i] = 0
			}
		}
		return 4, true
	}
	if q.vector, next, ok = c.parseVector(2); !ok {
		c.Error(errVectorSpec)
		return 0, false
	}
	if r != nil && len(q.vector) != dim {
		if len(q.vector) != r.From {
			c.wrongProjectionInput(len(q.vector), r.From)
			return 0, false
		}
		q.vector = r.Apply(q.vector)
	}
	if len(q.vector) != dim {
		c.wrongDimension(len(q.vector), dim)
		return 0, false
	}
	return next, true
}

// parseSimilarityOptions parses the options of VSIM, starting at argument i. On failure it replies with an error.
func (c *Ctx) parseSimilarityOptions(q *similarityQuery, i int) (ok bool) {
	q.efSearch = 100
	for ; i < len(c.Args); i++ {
		more := i+1 < len(c.Args)
		switch {
		case c.Is(i, "withscores"):
			q.scores = true
		case c.Is(i, "withattribs"):
			q.attributes = true
		case c.Is(i, "truth"):
			q.exact = true
		case c.Is(i, "nothread"):
			q.noThread = true
		case c.Is(i, "count") && more:
			i++
			if q.count, ok = c.intArgInRange(i, 1, math.MaxInt64, errSimCount); !ok {
				return false
			}
		case c.Is(i, "epsilon") && more:
			i++
			f, ok := num.ParseFloat(c.Args[i])
			if !ok || f <= 0 {
				c.Error(errSimEpsilon)
				return false
			}
			q.epsilon = float32(f)
		case c.Is(i, "recall") && more:
			i++
			if q.recall, ok = num.ParseFloat(c.Args[i]); !ok || !(q.recall > 0 && q.recall <= 1) {
				c.Error(errSimRecall)
				return false
			}
		case c.Is(i, "ef") && more:
			i++
			if q.efSearch, ok = c.intArgInRange(i, 1, maxVectorEF, errVectorEF); !ok {
				return false
			}
		case c.Is(i, "filter-ef") && more:
			i++
			if q.filterEF, ok = c.intArgInRange(i, 1, math.MaxInt64, errSimFilterEF); !ok {
				return false
			}
		case c.Is(i, "filter") && more:
			i++
			if !c.budget.Parse(len(c.Args[i])) {
				return false
			}
			p, err := filter.Compile(c.Args[i])
			if err != nil {
				c.Error("ERR " + err.Error())
				return false
			}
			q.filter, q.matcher = p, p.Matcher()
		default:
			c.Error(errSimSyntax)
			return false
		}
	}
	return true
}

// maxLockedSearchSize is the set size up to which a search is fast enough to run under the stripe lock.
const maxLockedSearchSize = 256

// vectorSearch is a Task that runs a VSIM search without holding the key's lock.
type vectorSearch struct {
	query similarityQuery
	view  types.VectorSearch
	hits  []hnsw.Hit
}

// Run implements Task. The view keeps the vector set from being freed during the search.
func (s *vectorSearch) Run() {
	s.hits = s.query.search(&s.view)
	s.view.End()
}

// isCurrent reports whether vset is the vector set that was searched and has not changed since.
func (s *vectorSearch) isCurrent(vset types.VectorSet) bool {
	_, unchanged := vset.ValidateSearch(&s.view)
	return unchanged
}

// A search that is expected to be slow always runs on a background thread, unless NOTHREAD is given. A search counts as
// slow if its efSearch is at least longEFSearch, or if it may scan at least longScan elements.
const (
	longEFSearch = 1000
	longScan     = 50_000
)

// offload returns the policy for running the search on a background thread.
func (q *similarityQuery) offload(s types.VectorSet) Offload {
	switch {
	case q.noThread:
		return OffloadNever
	case q.efSearch >= longEFSearch, (q.exact || q.filter != nil) && s.Len() >= longScan:
		return OffloadAlways
	}
	return OffloadIfBusy
}

// findSimilar returns the hits of a query. If the search may be slow, findSimilar instead suspends the command and
// returns false. The search then runs as a task without the lock, so that other clients can use the stripe in the
// meantime. When the command is resumed, task is that finished search. On the command's first run, task is nil.
func (c *Ctx) findSimilar(s types.VectorSet, q *similarityQuery, task *vectorSearch) (hits []hnsw.Hit, ok bool) {
	q.count = min(q.count, s.Len())
	switch q.recall {
	case 0:
	case 1:
		q.exact = true
	default:
		q.efSearch = s.Graph().EFForRecall(q.recall, q.count)
	}
	q.efSearch = min(q.efSearch, s.Len())
	if task != nil {
		return q.validatedHits(s, task), true
	}
	if !c.canSuspend(ForTask) || s.Len() <= maxLockedSearchSize {
		return q.searchLocked(s), true
	}
	if q.filter == nil && !q.exact {
		c.Vectors.SampleRecall(s.Graph(), q.vector, q.count, q.efSearch)
	}
	q.attachColumns(s)
	c.suspend(Suspension{For: ForTask, Task: &vectorSearch{query: *q, view: s.Search()}, Offload: q.offload(s)})
	return nil, false
}

// validatedHits returns the hits of task, which searched without the lock. It updates them for any changes to the set
// since the search began. It repeats the search under the lock in these cases:
//
//   - Too few hits remain.
//   - The key now holds a different vector set.
//   - The query vector has changed, because the element named by ELE was updated.
func (q *similarityQuery) validatedHits(s types.VectorSet, task *vectorSearch) []hnsw.Hit {
	switch same, unchanged := s.ValidateSearch(&task.view); {
	case unchanged:
		return task.hits
	case same && slices.Equal(q.vector, task.query.vector):
		if hits, enough := q.refreshHits(s, task.hits); enough {
			return hits
		}
	case s.Graph().Options().Dim != len(q.vector):
		return nil
	}
	return q.searchLocked(s)
}

func (q *similarityQuery) searchLocked(s types.VectorSet) []hnsw.Hit {
	q.attachColumns(s)
	view := s.Search()
	defer view.End()
	return q.search(&view)
}

// attachColumns sets q.columns and makes the set maintain a column (an array of attribute values) for each field that
// the filter reads. Each column costs memory and slows down writes, so none are created for a filter that cannot be
// evaluated on columns alone.
func (q *similarityQuery) attachColumns(s types.VectorSet) {
	if q.filter != nil && q.filter.CanScan() {
		q.columns, _ = s.Columns(q.filter.Fields())
	}
}

// refreshHits updates hits after the set has been modified. It drops the elements that were removed or no longer pass
// the filter, and recomputes the distances of the rest. enough is false if fewer hits remain than the query could
// return.
func (q *similarityQuery) refreshHits(s types.VectorSet, hits []hnsw.Hit) (current []hnsw.Hit, enough bool) {
	current = hits[:0]
	for _, h := range hits {
		_, attributes, found := s.Element(h.Node)
		if found && (q.filter == nil || q.matcher.Match(attributes)) {
			distance := s.Graph().Distance(h.Node, hnsw.Float32Bytes(q.vector))
			current = append(current, hnsw.Hit{Node: h.Node, Distance: distance})
		}
	}
	slices.SortFunc(current, func(a, b hnsw.Hit) int { return cmp.Compare(a.Distance, b.Distance) })
	return current, len(current) == min(q.count, s.Len())
}

// replySimilar replies with the hits and the requested scores and attributes. In RESP3, the reply is a map if either
// was requested.
func (c *Ctx) replySimilar(s types.VectorSet, q *similarityQuery, hits []hnsw.Hit) {
	itemsPerHit := 1
	if q.scores {
		itemsPerHit++
	}
	if q.attributes {
		itemsPerHit++
	}
	if c.Proto == 3 && itemsPerHit > 1 {
		c.Map(len(hits))
	} else {
		c.Array(itemsPerHit * len(hits))
	}
	for _, h := range hits {
		name, attributes, _ := s.Element(h.Node)
		c.Bulk(name)
		if c.Proto == 3 && itemsPerHit == 3 {
			c.Array(2)
		}
		if q.scores {
			c.Double(1 - float64(h.Distance)/2)
		}
		if q.attributes {
			c.replyAttributes(attributes)
		}
	}
}

// vrange implements VRANGE key start end [count].
func vrange(c *Ctx) {
	if len(c.Args) > 5 {
		c.wrongArity()
		return
	}
	count := int64(math.MaxInt64)
	if len(c.Args) == 5 {
		n, ok := num.ParseInt(c.Args[4])
		if !ok {
			c.Error(errRangeCount)
			return
		}
		if n >= 0 {
			count = n
		}
	}
	from, fromExclusive, ok := parseNameBound(c.Args[2])
	if !ok {
		c.Error(errRangeStart)
		return
	}
	to, toExclusive, ok := parseNameBound(c.Args[3])
	if !ok {
		c.Error(errRangeEnd)
		return
	}
	if string(c.Args[2]) == "+" || string(c.Args[3]) == "-" {
		c.Error(errRangeOrder)
		return
	}
	s, found, ok := c.vectorSet()
	if !ok {
		return
	}
	if !found {
		c.Array(0)
		return
	}
	first, end := 0, s.Len()
	if from != nil {
		first = s.Rank(from, fromExclusive)
	}
	if to != nil {
		end = s.Rank(to, !toExclusive)
	}
	n := int(min(count, int64(max(end-first, 0))))
	c.Array(n)
	s.Names(first, func(name []byte) bool {
		n--
		if n < 0 || c.replyOverLimit() {
			return false
		}
		c.Bulk(name)
		return true
	})
}
