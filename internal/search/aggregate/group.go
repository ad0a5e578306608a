package aggregate

import (
	"encoding/binary"
	"errors"
	"math"

	"vermilion/internal/search/expression"
)

// grouper implements GROUPBY by hash aggregation. It consumes its whole input and then returns one row per group.
type grouper struct {
	source   operator
	rows     *Rows
	columns  []int // input columns of the grouping properties
	reducers []func() reducer

	groups []groupState
	index  map[string]int // maps a key built by appendKey to an index in groups
	key    []byte
	values []expression.Value // property values of the group being looked up
	ready  bool
	pos    int
	row    row
}

type groupState struct {
	values   []expression.Value
	reducers []reducer
	bytes    int // memory charged for this group
}

// maxGroups is the maximum number of groups that one row can belong to. A row with list-valued properties belongs to
// one group for each combination of list elements.
const maxGroups = 10_000

var errGroups = errors.New("SEARCH_LIMIT_OVER A document is in too many groups")

func (g *grouper) next() (*row, error) {
	for !g.ready {
		r, err := g.source.next()
		if err != nil {
			return nil, err
		}
		if r == nil {
			g.ready, g.index = true, nil
			g.rows.total = len(g.groups)
			break
		}
		count := 1
		for _, c := range g.columns {
			if v := r.value(c); v.Kind == expression.List {
				count *= max(1, len(v.List))
			}
			if count > maxGroups {
				return nil, errGroups
			}
		}
		g.values = g.values[:0]
		g.add(r)
		if err := g.rows.account.Err(); err != nil {
			return nil, err
		}
	}
	if g.pos == len(g.groups) {
		return nil, nil
	}
	found := &g.groups[g.pos]
	g.rows.account.beginBufferedRow(found.bytes)
	g.row.seq = g.pos
	g.pos++
	g.row.values = append(g.row.values[:0], found.values...)
	for _, r := range found.reducers {
		g.row.values = append(g.row.values, r.result())
	}
	*found = groupState{}
	return &g.row, nil
}

// add adds r to each group that it belongs to, by recursing over the grouping properties. g.values holds the values
// chosen for the properties visited so far. For a list-valued property, add recurses once per element.
func (g *grouper) add(r *row) {
	n, account := len(g.values), &g.rows.account
	if !account.Step(1) {
		return
	}
	if n == len(g.columns) {
		group := g.group()
		for _, reducer := range group.reducers {
			cost := reducer.add(r)
			group.bytes += cost.retained
			if !account.Alloc(cost.retained) || !account.Scan(cost.read) {
				return
			}
		}
		return
	}
	v := r.value(g.columns[n])
	if v.Kind == expression.Missing || (v.Kind == expression.List && len(v.List) == 0) {
		v = expression.Value{Kind: expression.Null}
	}
	if v.Kind == expression.List {
		for _, elem := range v.List {
			g.values = append(g.values[:n], elem)
			g.add(r)
		}
	} else {
		g.values = append(g.values, v)
		g.add(r)
	}
	g.values = g.values[:n]
}

// group returns the group for g.values, creating it if necessary.
func (g *grouper) group() *groupState {
	if len(g.columns) == 0 && len(g.groups) == 1 {
		return &g.groups[0]
	}
	g.key = g.key[:0]
	for _, v := range g.values {
		g.key = appendKey(g.key, v)
	}
	g.rows.account.Scan(len(g.key))
	i, ok := g.index[string(g.key)]
	if !ok {
		i = len(g.groups)
		g.index[string(g.key)] = i
		created := groupState{values: append([]expression.Value(nil), g.values...)}
		for _, construct := range g.reducers {
			created.reducers = append(created.reducers, construct())
		}
		created.bytes = groupBytes + entryBytes + len(g.key) + sizeOfAll(g.values) + len(g.reducers)*reducerBytes
		g.rows.account.Alloc(created.bytes)
		g.groups = append(g.groups, created)
	}
	return &g.groups[i]
}

// appendKey appends an encoding of v to b. Different values have different encodings.
func appendKey(b []byte, v expression.Value) []byte {
	b = append(b, byte(v.Kind))
	switch v.Kind {
	case expression.Number:
		return binary.LittleEndian.AppendUint64(b, math.Float64bits(v.Number))
	case expression.Text:
		b = binary.AppendUvarint(b, uint64(len(v.Text)))
		return append(b, v.Text...)
	case expression.List, expression.Map:
		b = binary.AppendUvarint(b, uint64(len(v.List)))
		for _, elem := range v.List {
			b = appendKey(b, elem)
		}
	}
	return b
}
