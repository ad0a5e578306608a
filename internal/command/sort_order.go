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

// sorter sorts the elements of a SORT command. It copies them into one buffer, text, where each element is preceded by
// its length and its original index. It then sorts an array of small items, each of which holds a 64-bit sort key and
// an offset into text. Most comparisons need only the sort keys and do not read the buffer. For example:
//
//	text   [3][0]foo[6][1]barbaz[4][2]quux
//	items  {"foo", 0} {"barbaz", 11} {"quux", 25}
type sorter struct {
	text  []byte
	items []sortItem
	// sortStrings holds the string by which each element is sorted, indexed by the element's original position. An
	// entry is nil if the BY value is missing. The slice is nil when sorting by numbers or by the elements themselves.
	sortStrings [][]byte
	desc        bool
}

// sortItem represents one element. N is the element's offset in sorter.text. In a numeric sort, Key is an
// order-preserving encoding of the number. With ALPHA, the prefix that all sort strings share is skipped, and Key holds
// the next eight bytes of the element's sort string. For DESC, the bits of Key are inverted.
type sortItem = radix.Item

const sortHeader = 8 // size of the header before each element, in bytes

// loadSorter copies the elements of src at positions [from, to).
func loadSorter(src sortSource, from, to int, reverse bool) *sorter {
	size := 0
	src.each(from, to, reverse, func(element []byte) { size += sortHeader + len(element) })
	s := &sorter{text: make([]byte, 0, size), items: make([]sortItem, 0, to-from)}
	src.each(from, to, reverse, func(element []byte) {
		s.items = append(s.items, sortItem{N: len(s.text)})
		s.text = binary.LittleEndian.AppendUint32(s.text, uint32(len(element)))
		s.text = binary.LittleEndian.AppendUint32(s.text, uint32(len(s.items)-1))
		s.text = append(s.text, element...)
	})
	return s
}

func (s *sorter) element(r sortItem) []byte {
	b := s.text[r.N:]
	return b[sortHeader : sortHeader+int(binary.LittleEndian.Uint32(b))]
}

func (s *sorter) index(r sortItem) int { return int(binary.LittleEndian.Uint32(s.text[r.N+4:])) }

// at returns the element at position i of the current order.
func (s *sorter) at(i int) []byte { return s.element(s.items[i]) }

// sortString returns the string by which an element is sorted, or nil if its BY value is missing.
func (s *sorter) sortString(r sortItem) []byte {
	if s.sortStrings == nil {
		return s.element(r)
	}
	return s.sortStrings[s.index(r)]
}

// computeKeys computes the sort key of every element. It returns false if a numeric sort encounters a value that is not
// a number.
func (s *sorter) computeKeys(c *Ctx, o *sortOptions) (ok bool) {
	s.desc, ok = o.desc, true
	if o.alpha {
		s.computeStringKeys(c, o)
	} else {
		ok = s.computeNumberKeys(c, o)
	}
	for i := range s.items {
		if o.desc {
			s.items[i].Key = ^s.items[i].Key
		}
	}
	return ok
}

func (s *sorter) computeNumberKeys(c *Ctx, o *sortOptions) (ok bool) {
	ok = true
	var v sortValue
	for i := range s.items {
		text, found := s.at(i), true
		if o.by != nil {
			v, found = o.by.value(c, text)
			text = v.Bytes()
		}
		f, isNumber := 0.0, true
		if found {
			f, isNumber = num.ParseFloat(text)
		}
		s.items[i].Key, ok = radix.Number(f), ok && isNumber
	}
	return ok
}

func (s *sorter) computeStringKeys(c *Ctx, o *sortOptions) {
	if o.by != nil {
		s.sortStrings = make([][]byte, len(s.items))
		for i := range s.items {
			if v, found := o.by.value(c, s.at(i)); found {
				s.sortStrings[i] = append([]byte{}, v.Bytes()...)
			}
		}
	}
	if !o.store {
		s.collate(c.Cfg.Collation)
	}
	prefix := s.commonPrefix()
	for i, r := range s.items {
		if text := s.sortString(r); text != nil { // a missing value keeps key 0 and sorts first
			s.items[i].Key = radix.Prefix(text[prefix:])
		}
	}
}

// collate replaces the sort strings by collation keys. Comparing these keys bytewise gives the same order as C's
// strcoll, which follows the locale and stops at the first zero byte. SORT with STORE does not call collate, so that a
// replica with another locale stores the same result.
func (s *sorter) collate(order *collation.Order) {
	hasZero := func(r sortItem) bool { return bytes.IndexByte(s.sortString(r), 0) >= 0 }
	if order == nil && !slices.ContainsFunc(s.items, hasZero) {
		return
	}
	keys, all := make([][]byte, len(s.items)), make([]byte, 0, len(s.text))
	for i, r := range s.items {
		if text := s.sortString(r); text != nil {
			from := len(all)
			all = order.AppendKey(all, text)
			keys[i] = all[from:]
		}
	}
	s.sortStrings = keys
}

// commonPrefix returns the length of the prefix that all sort strings share.
func (s *sorter) commonPrefix() int {
	var first []byte
	for _, r := range s.items {
		text := s.sortString(r)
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

// cText returns b up to its first zero byte.
func cText(b []byte) []byte {
	if i := bytes.IndexByte(b, 0); i >= 0 {
		return b[:i]
	}
	return b
}

// compare orders two elements. Ties are broken by original position, so the sort is stable.
func (s *sorter) compare(x, y sortItem) int {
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

// compareTexts breaks a tie between two items with equal 64-bit keys by comparing their full sort strings. In a numeric
// sort, it compares the elements themselves.
func (s *sorter) compareTexts(x, y sortItem) int {
	a, b := s.sortString(x), s.sortString(y)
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

// sort orders the items just enough that positions [from, to) hold the same elements as after a full sort. The elements
// outside that range are left in no particular order.
func (s *sorter) sort(from, to int) {
	if from == 0 && to == len(s.items) {
		s.sortAll()
		return
	}
	s.partialSort(s.items, from, to, 2*bits.Len(uint(len(s.items))))
}

// sortAll radix-sorts the items by key, and then sorts each run of equal keys by string.
func (s *sorter) sortAll() {
	var rs radix.Sorter
	rs.Sort(s.items)
	rs.EachTie(s.items, func(tie []sortItem) { slices.SortFunc(tie, s.compare) })
}

// partialSort sorts positions [from, to) of items with a partial quicksort, which skips partitions outside the range.
// As in introsort, it falls back to a full sort after maxDepth partitioning steps.
func (s *sorter) partialSort(items []sortItem, from, to, maxDepth int) {
	const small = 64
	for ; len(items) > small && (from > 0 || to < len(items)) && maxDepth > 0; maxDepth-- {
		if from >= to {
			return
		}
		m := s.partition(items)
		switch {
		case to <= m:
			items = items[:m]
		case from >= m:
			items = items[m:]
			from -= m
			to -= m
		default:
			s.partialSort(items[:m], from, m, maxDepth-1)
			items = items[m:]
			from = 0
			to -= m
		}
	}
	slices.SortFunc(items, s.compare)
}

// partition rearranges items so that items[:m] sort before items[m:], where 0 < m < len(items). It uses Hoare's scheme
// with a median-of-three pivot.
func (s *sorter) partition(items []sortItem) (m int) {
	last := len(items) - 1
	mid := last / 2
	if s.compare(items[mid], items[0]) < 0 {
		items[mid], items[0] = items[0], items[mid]
	}
	if s.compare(items[last], items[mid]) < 0 {
		items[last], items[mid] = items[mid], items[last]
		if s.compare(items[mid], items[0]) < 0 {
			items[mid], items[0] = items[0], items[mid]
		}
	}
	pivot := items[mid]
	for i, j := 0, last; ; i, j = i+1, j-1 {
		for s.compare(items[i], pivot) < 0 {
			i++
		}
		for s.compare(pivot, items[j]) < 0 {
			j--
		}
		if i >= j {
			return j + 1
		}
		items[i], items[j] = items[j], items[i]
	}
}
