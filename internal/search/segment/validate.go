package segment

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"vermilion/internal/search/schema"
)

// validate returns an error if the arrays of a decoded segment are inconsistent. Searches and merges rely on these
// checks and do not repeat them.
func (s *Segment) validate(def *schema.Schema) error {
	n := s.Len()
	if n == 0 || n > MaxDocs || !validEnds(s.keyEnds, len(s.keySuffixes)) ||
		len(s.fingerprints) != n || s.scores.n != n || s.lengths.n != n || s.maxFreqs.n != n {
		return errors.New("corrupt document table")
	}
	for i, f := range def.Fields {
		c, numbers := &s.Columns[i], 0
		if f.Kind == schema.Numeric || f.Kind == schema.Geo {
			numbers = len(c.Docs)
		}
		if len(c.Numbers) != numbers || (len(c.Docs) != numbers && f.Kind != schema.Vectors) ||
			!slices.IsSorted(c.Docs) || (len(c.Docs) > 0 && int(c.Docs[len(c.Docs)-1]) >= n) || !s.stored[i].valid(n) {
			return fmt.Errorf("corrupt values in field %s", f.Name)
		}
	}
	for i := range s.sortKeys {
		t := &s.sortKeys[i]
		if len(t.docs) != len(t.ends) || !validEnds(fullWidth(t.ends), len(t.data)) || !isAscending(t.docs, n) {
			return errors.New("corrupt sort keys")
		}
	}
	if !validEnds(s.Terms.ends, len(s.Terms.text)) {
		return errors.New("corrupt term dictionary")
	}
	return s.validatePostings()
}

func (s *Segment) validatePostings() error {
	l := &s.postings
	if l.docEnds.n != s.Terms.Len() || l.positionEnds.n != s.Terms.Len() ||
		!validEnds(l.docEnds, len(l.docs)) || !validEnds(l.positionEnds, len(l.positions)) {
		return errors.New("corrupt posting list offsets")
	}
	var previous []byte
	numInfoIDs := 0
	for i := range s.Terms.Len() {
		YieldAt(i)
		term, list := s.Terms.At(i), l.at(i)
		ok := len(term) >= KindLen && bytes.Compare(previous, term) < 0 && len(list.Docs) > 0 &&
			isAscending(list.Docs, s.Len())
		if ok && TermKind(term) == KindText {
			numInfoIDs += len(list.Docs)
			ok = list.infoIDs != nil && s.infoTable.validate(&list)
		}
		if !ok {
			return fmt.Errorf("corrupt posting list %d", i)
		}
		previous = term
	}
	if l.infoIDs.n != numInfoIDs {
		return errors.New("corrupt posting info IDs")
	}
	return nil
}

// validate reports whether all info IDs of the posting list are in the table, and whether the list has exactly as many
// positions as its infos declare.
func (t *InfoTable) validate(l *PostingList) bool {
	remaining, varintLen := int64(0), 0
	for i := range l.Docs {
		id := l.InfoID(i)
		if int64(id) >= int64(len(t.Infos)) {
			return false
		}
		remaining += int64(t.Infos[id].NumPositions)
	}
	for _, b := range l.positions {
		varintLen++
		if b < 0x80 {
			remaining, varintLen = remaining-1, 0
		} else if varintLen == binary.MaxVarintLen32 {
			return false
		}
	}
	return remaining == 0 && varintLen == 0
}

// validEnds reports whether the given end offsets are non-decreasing and the last one equals size.
func validEnds(ends PackedInts, size int) bool {
	last := uint32(0)
	for i := range ends.n {
		if ends.At(i) < last {
			return false
		}
		last = ends.At(i)
	}
	return int64(last) == int64(size)
}

// isAscending reports whether docs is strictly ascending and all its elements are less than n.
func isAscending(docs []uint16, n int) bool {
	last := -1
	for _, doc := range docs {
		if int(doc) <= last {
			return false
		}
		last = int(doc)
	}
	return last < n
}
