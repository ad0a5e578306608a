package labelquery

import (
	"bytes"
	"cmp"
	"container/heap"
	"maps"
	"math"
	"slices"

	"vermilion/internal/types/timeseries"
)

// grouping is the GROUPBY option of TS.MRANGE.
type grouping struct {
	label   []byte
	reducer timeseries.Aggregator
	reverse bool
	count   int64 // maximum number of rows per group; 0 for all
}

// group is the set of series that have the same value of the grouping's label.
type group struct {
	value   []byte
	members []series
}

// split returns the groups in the order of their values. Series without the label belong to no group.
func (g *grouping) split(all []series) []group {
	byValue := map[string]group{}
	for _, s := range all {
		for name, value := range s.labels.All() {
			if bytes.Equal(name, g.label) {
				byValue[string(value)] = group{value, append(byValue[string(value)].members, s)}
				break
			}
		}
	}
	return slices.SortedFunc(maps.Values(byValue), func(a, b group) int { return bytes.Compare(a.value, b.value) })
}

// reduce returns one row for each time at which any of the series has a row.
func (g *grouping) reduce(members []series) (rows timeseries.Rows) {
	var pending cursors
	for i, s := range members {
		if len(s.rows.Times) != 0 {
			pending = append(pending, &cursor{s.rows, i})
		}
	}
	heap.Init(&pending)
	result := timeseries.NewAccumulator(g.reducer)
	for len(pending) != 0 {
		time := pending[0].Times[0]
		result.Reset()
		for len(pending) != 0 && pending[0].Times[0] == time {
			result.Add(pending.next())
		}
		value := result.Value()
		if result.IsEmpty() && g.reducer == timeseries.Sum { // unlike an empty bucket, which has the sum 0
			value = math.NaN()
		}
		rows.Times, rows.Values = append(rows.Times, time), append(rows.Values, value)
	}
	if g.reverse {
		slices.Reverse(rows.Times)
		slices.Reverse(rows.Values)
	}
	if g.count != 0 && g.count < int64(len(rows.Times)) {
		rows.Times, rows.Values = rows.Times[:g.count], rows.Values[:g.count]
	}
	return rows
}

// cursor holds the remaining rows of one member of a group.
type cursor struct {
	timeseries.Rows
	member int // breaks ties, so that values are always added in the same order
}

// cursors is a heap of nonempty cursors, ordered by their first times.
type cursors []*cursor

// next removes and returns the earliest sample.
func (h *cursors) next() timeseries.Sample {
	c := (*h)[0]
	sample := timeseries.Sample{Time: c.Times[0], Value: c.Values[0]}
	c.Times, c.Values = c.Times[1:], c.Values[1:]
	if len(c.Times) == 0 {
		heap.Pop(h)
	} else {
		heap.Fix(h, 0)
	}
	return sample
}

func (h cursors) Len() int      { return len(h) }
func (h cursors) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *cursors) Push(c any)   { *h = append(*h, c.(*cursor)) }

func (h cursors) Less(i, j int) bool {
	return cmp.Or(cmp.Compare(h[i].Times[0], h[j].Times[0]), h[i].member-h[j].member) < 0
}

func (h *cursors) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
