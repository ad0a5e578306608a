package lua

import (
	"math"
)

var tableFunctions = []libraryFunc{
	{"concat", tableConcat},
	{"foreach", tableForEach},
	{"foreachi", tableForEachIndex},
	{"getn", func(c Call) int { return c.ReturnNumber(float64(c.Table(1).Len())) }},
	{"maxn", tableMaxN},
	{"insert", tableInsert},
	{"remove", tableRemove},
	{"setn", func(c Call) int {
		c.Table(1)
		c.Fail("'setn' is obsolete")
		return 0
	}},
	{"sort", tableSort},
}

func tableForEachIndex(c Call) int {
	t := c.Table(1)
	f := c.Function(2).Value()
	for i, n := 1, t.Len(); i <= n; i++ {
		if v := c.callValue(f, Number(float64(i)), t.Index(i)); v.p != nil {
			return c.Return(v)
		}
	}
	return 0
}

func tableForEach(c Call) int {
	t := c.Table(1)
	f := c.Function(2).Value()
	for k, v, _ := t.Next(Value{}); k.p != nil; {
		if result := c.callValue(f, k, v); result.p != nil {
			return c.Return(result)
		}
		ok := false
		if k, v, ok = t.Next(k); !ok {
			c.FailPlain("invalid key to 'next'")
		}
	}
	return 0
}

func tableConcat(c Call) int {
	sep := c.textOr(2, "")
	t := c.Table(1)
	from, to := c.Int32Or(3, 1), 0
	if c.IsNoneOrNil(4) {
		to = t.Len()
	} else {
		to = c.Int32(4)
	}
	size := 0
	for i := from; i <= to; i++ { // validate and size the result before allocating it
		v := t.Index(i)
		switch {
		case v.isString():
			size += int(v.n & lengthMask)
		case v.isNumber():
			size += 24
		default:
			c.Fail("invalid value (%s) at index %d in table for 'concat'", v.Type(), i)
		}
		size += len(sep)
		if size > maxStringLen {
			c.FailPlain("%s", errNoMemory)
		}
		c.Work(1)
	}
	c.t.state.charge(size)
	out := make([]byte, 0, size)
	for i := from; i <= to; i++ {
		if v := t.Index(i); v.isString() {
			out = c.t.appendText(out, v.text())
		} else {
			out = appendNumber(out, v.float())
		}
		if i < to {
			out = c.t.appendText(out, sep)
		}
	}
	return c.Return(Bytes(out))
}

func tableMaxN(c Call) int {
	largest := 0.0
	for k := range c.Table(1).All {
		if k.isNumber() {
			largest = math.Max(largest, k.float())
		}
	}
	return c.ReturnNumber(largest)
}

func tableInsert(c Call) int {
	t := c.Table(1)
	end := t.Len() + 1
	at, v := end, c.Arg(2)
	switch c.n {
	case 2:
	case 3:
		at, v = c.Int32(2), c.Arg(3)
		for i := max(end, at); i > at; i-- {
			c.setIndex(t, i, t.Index(i-1))
			c.Work(1)
		}
	default:
		c.Fail("wrong number of arguments to 'insert'")
	}
	c.setIndex(t, at, v)
	return 0
}

func (c Call) setIndex(t *Table, i int, v Value) {
	if t.readonly && !c.t.thaw(t) {
		c.FailPlain("%s", errReadOnly)
	}
	t.SetIndex(i, v)
}

func tableRemove(c Call) int {
	t := c.Table(1)
	end := t.Len()
	at := c.Int32Or(2, end)
	if at < 1 || at > end {
		return 0
	}
	v := t.Index(at)
	for i := at; i < end; i++ {
		c.setIndex(t, i, t.Index(i+1))
		c.Work(1)
	}
	c.setIndex(t, end, Value{})
	return c.Return(v)
}

// sorter implements table.sort as an in-place quicksort. It makes the same comparisons in the same order as PUC-Rio's
// ltablib.c, because scripts can depend on that order: a custom comparison function sees each comparison, and if that
// function is inconsistent, the order of comparisons determines the result.
type sorter struct {
	c   Call
	t   *Table
	cmp Value // the comparison function, or nil
}

func tableSort(c Call) int {
	s := sorter{c: c, t: c.Table(1)}
	n := s.t.Len()
	if !c.IsNoneOrNil(2) {
		s.cmp = c.Function(2).Value()
	}
	s.sort(1, n)
	return 0
}

func (s *sorter) less(a, b Value) bool {
	if s.cmp.p != nil {
		return s.c.callValue(s.cmp, a, b).Truth()
	}
	s.c.Work(1)
	return s.c.t.less(a, b)
}

func (s *sorter) swap(i, j int, a, b Value) {
	s.c.setIndex(s.t, i, a)
	s.c.setIndex(s.t, j, b)
}

// sortPair swaps the elements at i and j if they are out of order.
func (s *sorter) sortPair(i, j int) {
	if a, b := s.t.Index(i), s.t.Index(j); s.less(b, a) {
		s.swap(i, j, b, a)
	}
}

func (s *sorter) sort(low, high int) {
	for low < high {
		s.sortPair(low, high)
		if high-low == 1 {
			return
		}
		middle := (low + high) / 2
		if a, b := s.t.Index(middle), s.t.Index(low); s.less(a, b) {
			s.swap(middle, low, b, a)
		} else {
			s.sortPair(middle, high)
		}
		if high-low == 2 {
			return
		}
		pivot := s.t.Index(middle)
		s.swap(middle, high-1, s.t.Index(high-1), pivot)
		i := s.partition(low, high, pivot)
		a, b := s.t.Index(high-1), s.t.Index(i)
		s.swap(high-1, i, b, a)
		if i-low < high-i { // recurse into the smaller partition to bound the stack depth
			s.sort(low, i-1)
			low = i + 1
		} else {
			s.sort(i+1, high)
			high = i - 1
		}
	}
}

// partition moves the elements less than pivot to the front and returns the index of the first remaining element.
func (s *sorter) partition(low, high int, pivot Value) int {
	i, j := low, high-1
	for {
		a, b := Value{}, Value{}
		for {
			i++
			a = s.t.Index(i)
			if !s.less(a, pivot) {
				break
			}
			if i > high {
				s.c.Fail("invalid order function for sorting")
			}
		}
		for {
			j--
			b = s.t.Index(j)
			if !s.less(pivot, b) {
				break
			}
			if j < low {
				s.c.Fail("invalid order function for sorting")
			}
		}
		if j < i {
			return i
		}
		s.swap(i, j, b, a)
	}
}
