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
	n := s.len()
	if n == 0 || n > mostDocuments || !areEnds(s.ends, len(s.keys)) ||
		len(s.sums) != n || s.scores.n != n || s.lengths.n != n || s.most.n != n {
		return errors.New("its documents are damaged")
	}
	for i, f := range of.Fields {
		c, numbers := &s.columns[i], 0
		if f.Kind == schema.Numeric || f.Kind == schema.Geo {
			numbers = len(c.docs)
		}
		if len(c.numbers) != numbers || len(c.docs) != numbers && f.Kind != schema.Vectors ||
			!slices.IsSorted(c.docs) || len(c.docs) > 0 && int(c.docs[len(c.docs)-1]) >= n || !s.stored[i].valid(n) {
			return fmt.Errorf("the values of field %s are damaged", f.Name)
		}
	}
	for i := range s.texts {
		if t := &s.texts[i]; len(t.docs) != len(t.ends) || !areEnds(wide(t.ends), len(t.all)) || !ascend(t.docs, n) {
			return errors.New("its texts are damaged")
		}
	}
	if !areEnds(s.names.ends, len(s.names.text)) {
		return errors.New("its names are damaged")
	}
	return s.checkLists()
}

func (s *segment) checkLists() error {
	l := &s.lists
	if l.docEnds.n != s.names.len() || l.placeEnds.n != s.names.len() ||
		!areEnds(l.docEnds, len(l.docs)) || !areEnds(l.placeEnds, len(l.places)) {
		return errors.New("the ends of its lists are damaged")
	}
	var before []byte
	marked := 0
	for i := range s.names.len() {
		yieldAt(i)
		name, one := s.names.at(i), l.at(i)
		ok := len(name) >= kindBytes && bytes.Compare(before, name) < 0 && len(one.docs) > 0 &&
			ascend(one.docs, s.len())
		if ok && kindOf(name) == ofWords {
			marked += len(one.docs)
			ok = one.marks != nil && s.marks.fit(&one)
		}
		if !ok {
			return fmt.Errorf("list %d is damaged", i)
		}
		before = name
	}
	if l.marks.n != marked {
		return errors.New("its marks are damaged")
	}
	return nil
}

// fit says whether the marks of a list are known, and have exactly its places.
func (m *marks) fit(l *list) bool {
	left, run := int64(0), 0
	for i := range l.docs {
		n := l.markAt(i)
		if int64(n) >= int64(len(m.known)) {
			return false
		}
		left += int64(m.known[n].places)
	}
	for _, b := range l.places {
		run++
		if b < 0x80 {
			left, run = left-1, 0
		} else if run == binary.MaxVarintLen32 {
			return false
		}
	}
	return left == 0 && run == 0
}

// areEnds says whether numbers are the ends of texts that lie behind each other and have so many bytes.
func areEnds(ends narrow, size int) bool {
	last := uint32(0)
	for i := range ends.n {
		if ends.at(i) < last {
			return false
		}
		last = ends.at(i)
	}
	return int64(last) == int64(size)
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
