package command

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"

	"vermilion/internal/base/collation"
	"vermilion/internal/base/num"
	"vermilion/internal/base/radix"
)

// sorter is elements on their way into order. They are copied into one stretch of memory, each behind its length and
// its number, and ordered by moving their ranks, which decide most comparisons alone.
//
//	text   [3][0]foo[3][1]barbaz[4][2]quux
//	ranks  {"foo", 0} {"barbaz", 11} {"quux", 25}
type sorter struct {
	text  []byte
	ranks []sortRank
	by    [][]byte // texts to sort by, nil for a missing one; nil if sorted by the elements or by numbers
	desc  bool
}

// sortRank is an element, and its place in the order or near it. N is where it is in text. Key is its rank: a number,
// so that it sorts, or the first eight bytes in which texts differ; turned round for DESC.
type sortRank = radix.Item

const sortHeader = 8 // bytes before an element

// loadSorter copies the elements of src whose ranks are from to to-1.
func loadSorter(src sortSource, from, to int, reverse bool) *sorter {
	size := 0
	src.each(from, to, reverse, func(element []byte) { size += sortHeader + len(element) })
	s := &sorter{text: make([]byte, 0, size), ranks: make([]sortRank, 0, to-from)}
	src.each(from, to, reverse, func(element []byte) {
		s.ranks = append(s.ranks, sortRank{N: len(s.text)})
		s.text = binary.LittleEndian.AppendUint32(s.text, uint32(len(element)))
		s.text = binary.LittleEndian.AppendUint32(s.text, uint32(len(s.ranks)-1))
		s.text = append(s.text, element...)
	})
	return s
}

func (s *sorter) element(r sortRank) []byte {
	b := s.text[r.N:]
	return b[sortHeader : sortHeader+int(binary.LittleEndian.Uint32(b))]
}

func (s *sorter) number(r sortRank) int { return int(binary.LittleEndian.Uint32(s.text[r.N+4:])) }

// at is the element in place i of the order.
func (s *sorter) at(i int) []byte { return s.element(s.ranks[i]) }

// key is the text by which an element is sorted, nil if there is none.
func (s *sorter) key(r sortRank) []byte {
	if s.by == nil {
		return s.element(r)
	}
	return s.by[s.number(r)]
}

// rank finds out by what the elements are to be sorted, and says whether all numbers were numbers.
func (s *sorter) rank(c *Ctx, o *sortOptions) (ok bool) {
	s.desc, ok = o.desc, true
	if o.alpha {
		s.rankTexts(c, o)
	} else {
		ok = s.rankNumbers(c, o)
	}
	for i := range s.ranks {
		if o.desc {
			s.ranks[i].Key = ^s.ranks[i].Key
		}
	}
	return ok
}

func (s *sorter) rankNumbers(c *Ctx, o *sortOptions) (ok bool) {
	ok = true
	var v sortValue
	for i := range s.ranks {
		text, found := s.at(i), true
		if o.by != nil {
			v, found = o.by.value(c, text)
			text = v.Bytes()
		}
		f, isNumber := 0.0, true
		if found {
			f, isNumber = num.ParseFloat(text)
		}
		s.ranks[i].Key, ok = radix.Number(f), ok && isNumber
	}
	return ok
}

func (s *sorter) rankTexts(c *Ctx, o *sortOptions) {
	if o.by != nil {
		s.by = make([][]byte, len(s.ranks))
		for i := range s.ranks {
			if v, found := o.by.value(c, s.at(i)); found {
				s.by[i] = append([]byte{}, v.Bytes()...)
			}
		}
	}
	if !o.store {
		s.collate(c.Cfg.Collation)
	}
	prefix := s.commonPrefix()
	for i, r := range s.ranks {
		if text := s.key(r); text != nil { // nothing is before all texts
			s.ranks[i].Key = radix.Prefix(text[prefix:])
		}
	}
}

// collate makes the elements be sorted as C's strcoll compares texts: in the order of the locale, and up to their first
// byte of zero. What is stored is sorted by all bytes instead, so that it is the same on replicas.
func (s *sorter) collate(order *collation.Order) {
	hasZero := func(r sortRank) bool { return bytes.IndexByte(s.key(r), 0) >= 0 }
	if order == nil && !slices.ContainsFunc(s.ranks, hasZero) {
		return
	}
	keys, all := make([][]byte, len(s.ranks)), make([]byte, 0, len(s.text))
	for i, r := range s.ranks {
		if text := s.key(r); text != nil {
			from := len(all)
			all = order.AppendKey(all, text)
			keys[i] = all[from:]
		}
	}
	s.by = keys
}

// commonPrefix is the length of what all texts begin with.
func (s *sorter) commonPrefix() int {
	var first []byte
	for _, r := range s.ranks {
		text := s.key(r)
		if text == nil {
			continue
		}
		if first == nil {
			first = text
		}
		n := 0
		for n < min(len(first), len(text)) && first[n] == text[n] {
			n++
		}
		first = first[:n]
	}
	return len(first)
}

// cText is b up to its first byte of zero.
func cText(b []byte) []byte {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		return b[:i]
	}
	return b
}

// compare is the order of two elements. No two are equal: what would be stays in the order in which it came.
func (s *sorter) compare(x, y sortRank) int {
	if x.Key != y.Key {
		return cmp.Compare(x.Key, y.Key)
	}
	d := s.compareTexts(x, y)
	switch {
	case d == 0:
		return x.N - y.N
	case s.desc:
		return -d
	}
	return d
}

// compareTexts compares elements of the same rank: numbers by their texts.
func (s *sorter) compareTexts(x, y sortRank) int {
	a, b := s.key(x), s.key(y)
	switch {
	case a == nil && b == nil:
		return 0
	case a == nil:
		return -1
	case b == nil:
		return 1
	}
	return bytes.Compare(a, b)
}

// sort brings the elements whose places are from to to-1 into order. What is outside of that is only put on its right
// side.
func (s *sorter) sort(from, to int) {
	if from == 0 && to == len(s.ranks) {
		s.sortAll()
		return
	}
	s.sortPart(s.ranks, from, to, 2*bits.Len(uint(len(s.ranks))))
}

// sortAll sorts by rank, then the elements of the same rank by their texts.
func (s *sorter) sortAll() {
	var by radix.Sorter
	by.Sort(s.ranks)
	by.EachTie(s.ranks, func(tie []sortRank) { slices.SortFunc(tie, s.compare) })
}

// sortPart is sort for some of the ranks. It is a quicksort that leaves parts outside from and to unsorted. After limit
// divisions it stops dividing, because the divisions were uneven.
func (s *sorter) sortPart(ranks []sortRank, from, to, limit int) {
	const small = 64
	for ; len(ranks) > small && (from > 0 || to < len(ranks)) && limit > 0; limit-- {
		if from >= to {
			return
		}
		m := s.divide(ranks)
		switch {
		case to <= m:
			ranks = ranks[:m]
		case from >= m:
			ranks, from, to = ranks[m:], from-m, to-m
		default:
			s.sortPart(ranks[:m], from, m, limit-1)
			ranks, from, to = ranks[m:], 0, to-m
		}
	}
	slices.SortFunc(ranks, s.compare)
}

// divide moves the ranks so that none of the first m comes after one of the others, 0 < m < len(ranks) (Hoare's
// partition, around the median of three).
func (s *sorter) divide(ranks []sortRank) (m int) {
	last := len(ranks) - 1
	mid := last / 2
	if s.compare(ranks[mid], ranks[0]) < 0 {
		ranks[mid], ranks[0] = ranks[0], ranks[mid]
	}
	if s.compare(ranks[last], ranks[mid]) < 0 {
		ranks[last], ranks[mid] = ranks[mid], ranks[last]
		if s.compare(ranks[mid], ranks[0]) < 0 {
			ranks[mid], ranks[0] = ranks[0], ranks[mid]
		}
	}
	pivot := ranks[mid]
	for i, j := 0, last; ; i, j = i+1, j-1 {
		for s.compare(ranks[i], pivot) < 0 {
			i++
		}
		for s.compare(pivot, ranks[j]) < 0 {
			j--
		}
		if i >= j {
			return j + 1
		}
		ranks[i], ranks[j] = ranks[j], ranks[i]
	}
}
