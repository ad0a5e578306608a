package search

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"vermilion/internal/search/schema"
)

// check says what is wrong with the arrays of a segment that come from a file. Searching and packing rely on all that
// it looks at.
func (s *segment) check(of *schema.Schema) error {
	n := len(s.ends)
	if n == 0 || n > mostDocuments || !areEnds(s.ends, len(s.keys)) ||
		len(s.sums) != n || len(s.scores) != n || len(s.lengths) != n || len(s.most) != n {
		return errors.New("its documents are damaged")
	}
	for i, f := range of.Fields {
		c, numbers := &s.columns[i], 0
		if f.Kind == schema.Numeric || f.Kind == schema.Geo {
			numbers = len(c.docs)
		}
		if len(c.numbers) != numbers || len(c.docs) != numbers && f.Kind != schema.Vectors ||
			!slices.IsSorted(c.docs) || len(c.docs) > 0 && int(c.docs[len(c.docs)-1]) >= n {
			return fmt.Errorf("the values of field %s are damaged", f.Name)
		}
	}
	for i := range s.texts {
		if t := &s.texts[i]; len(t.docs) != len(t.ends) || !areEnds(t.ends, len(t.all)) || !ascend(t.docs, n) {
			return errors.New("its texts are damaged")
		}
	}
	if len(s.marks.known) > mostMarks || len(s.lists.ends) != s.names.len() ||
		!areEnds(s.names.ends, len(s.names.text)) {
		return errors.New("its names are damaged")
	}
	return s.checkLists()
}

func (s *segment) checkLists() error {
	l := &s.lists
	var from listEnd
	var before []byte
	marked := 0
	for i, to := range l.ends {
		yieldAt(i)
		name := s.names.at(i)
		ok := len(name) >= kindBytes && bytes.Compare(before, name) < 0 &&
			from.docs < to.docs && int64(to.docs) <= int64(len(l.docs)) &&
			from.places <= to.places && int64(to.places) <= int64(len(l.places)) &&
			ascend(l.docs[from.docs:to.docs], len(s.ends))
		if ok && kindOf(name) == ofWords {
			marked = int(to.docs)
			ok = marked <= len(l.marks) && s.marks.fit(l.marks[from.docs:to.docs], l.places[from.places:to.places])
		}
		if !ok {
			return fmt.Errorf("list %d is damaged", i)
		}
		from, before = to, name
	}
	if len(l.marks) != marked {
		return errors.New("its marks are damaged")
	}
	return nil
}

// fit says whether some marks are known, and have exactly these places.
func (m *marks) fit(numbers []uint16, places []byte) bool {
	left, run := int64(0), 0
	for _, n := range numbers {
		if int(n) >= len(m.known) {
			return false
		}
		left += int64(m.known[n].places)
	}
	for _, b := range places {
		if run++; b < 0x80 {
			left, run = left-1, 0
		} else if run == binary.MaxVarintLen32 {
			return false
		}
	}
	return left == 0 && run == 0
}

// areEnds says whether numbers are the ends of texts that lie behind each other and have so many bytes.
func areEnds(ends []uint32, size int) bool {
	return slices.IsSorted(ends) && (len(ends) == 0 || int64(ends[len(ends)-1]) == int64(size))
}

// ascend says whether each document comes behind the one before, in a segment of n.
func ascend(docs []uint16, n int) bool {
	last := -1
	for _, doc := range docs {
		if int(doc) <= last {
			return false
		}
		last = int(doc)
	}
	return last < n
}
