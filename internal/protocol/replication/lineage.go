package replication

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
)

// A Timeline is the part of a replication stream that was written under one replication ID.
type Timeline struct {
	ID  string
	End int64 // the offset at which the timeline ends
}

// maxTimelines is the number of timelines that a Lineage remembers. With it, the text of a lineage fits in the 1,024
// bytes that Redis allows for an annotation in an append-only file.
const maxTimelines = 12

// A Lineage records which writes a dataset contains, so that two datasets can be compared without looking at their keys
// or at clocks. It extends the two replication IDs of Redis to a list, like the timeline history of PostgreSQL. A new
// timeline begins whenever a master is promoted or restarted, and offsets keep growing from one timeline to the next:
//
//	         A          fork      B
//	─────────────────────┬───────────────>  a master that restarted from an old file
//	                     └──────> A         its replica
//
// The zero value describes a dataset that has never been replicated, and is unrelated to all others.
type Lineage struct {
	Timelines []Timeline // oldest first; the last one is current, and ends at the dataset's offset
	// LastWrite is the offset of the end of the last command that changed data. Pings and messages advance the offset
	// too, but losing them loses nothing.
	LastWrite int64
	// Gap is a random number if the dataset may lack writes of its own timelines, because a replica has failed to
	// apply, evicted or overwritten them, and otherwise 0. Copies of the dataset inherit it.
	Gap int64
}

// LineageAt returns the lineage of a dataset of which only the position is known, as with Redis. It returns the zero
// value if the position is invalid.
func LineageAt(id string, offset int64) Lineage {
	if !isID(id) || !isOffset(offset) {
		return Lineage{}
	}
	return Lineage{Timelines: []Timeline{{id, offset}}, LastWrite: offset}
}

func isID(id string) bool { return len(id) == IDLen && strings.Trim(id, "0123456789abcdef") == "" }

// isOffset rejects values from which an offset could overflow.
func isOffset(n int64) bool { return n >= 0 && n < 1<<62 }

// Known reports whether the dataset has been replicated.
func (l Lineage) Known() bool { return len(l.Timelines) != 0 }

// Current returns the last timeline, or the zero value if there is none.
func (l Lineage) Current() Timeline {
	if !l.Known() {
		return Timeline{}
	}
	return l.Timelines[len(l.Timelines)-1]
}

// Has reports whether the dataset has gone through the timeline with the given ID.
func (l Lineage) Has(id string) bool {
	_, found := l.end(id)
	return found
}

// end returns the offset up to which the dataset has the timeline with the given ID.
func (l Lineage) end(id string) (offset int64, found bool) {
	for _, s := range slices.Backward(l.Timelines) {
		if s.ID == id {
			// A replica takes over its master's timelines before it has caught up with them.
			return min(s.End, l.Current().End), true
		}
	}
	return 0, false
}

// A Relation says how one dataset relates to another.
type Relation uint8

// The relations.
const (
	Unrelated Relation = iota // they have no known common past
	Same                      // they have the same writes
	Behind                    // the other has all of its writes, and more
	Ahead                     // it has all of the other's writes, and more
	Diverged                  // each has writes that the other lacks
)

// Compare returns the relation of l to other.
func (l Lineage) Compare(other Lineage) Relation {
	fork := int64(-1)
	for _, s := range l.Timelines {
		if end, found := other.end(s.ID); found {
			fork = max(fork, min(end, s.End, l.Current().End))
		}
	}
	hasMore := l.LastWrite > fork || (other.Gap != 0 && other.Gap != l.Gap)
	otherHasMore := other.LastWrite > fork || (l.Gap != 0 && l.Gap != other.Gap)
	switch {
	case fork < 0:
		return Unrelated
	case hasMore && otherHasMore:
		return Diverged
	case hasMore:
		return Ahead
	case otherHasMore:
		return Behind
	}
	return Same
}

// String returns the text that files and the handshake use: "LastWrite[/Gap],ID:End,ID:End...".
func (l Lineage) String() string {
	text := strconv.AppendInt(nil, l.LastWrite, 10)
	if l.Gap != 0 {
		text = fmt.Appendf(text, "/%d", l.Gap)
	}
	for _, s := range l.Timelines {
		text = fmt.Appendf(text, ",%s:%d", s.ID, s.End)
	}
	return string(text)
}

// Describe returns a short description for log messages.
func (l Lineage) Describe() string {
	if !l.Known() {
		return "no replication history"
	}
	return fmt.Sprintf("history %s up to offset %d", l.Current().ID, l.Current().End)
}

// ParseLineage is the inverse of Lineage.String. It returns the zero value for a malformed text, which proves nothing.
func ParseLineage(text string) Lineage {
	fields := strings.SplitN(upgradeLineage(text), ",", 1+maxTimelines)
	if len(fields) < 2 {
		return Lineage{}
	}
	valid := true
	number := func(field string) int64 {
		n, err := strconv.ParseInt(field, 10, 64)
		valid = valid && err == nil && isOffset(n)
		return n
	}
	lastWrite, gap, hasGap := strings.Cut(fields[0], "/")
	l := Lineage{LastWrite: number(lastWrite)}
	if hasGap {
		l.Gap = number(gap)
	}
	for _, field := range fields[1:] {
		id, end, _ := strings.Cut(field, ":")
		valid = valid && isID(id)
		l.Timelines = append(l.Timelines, Timeline{id, number(end)})
	}
	if !valid {
		return Lineage{}
	}
	return l
}

// Timelines returns the timelines of the stream's lineage, or nil if the dataset has never been replicated.
func (s *Stream) Timelines() []Timeline {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.timelines()
}

func (s *Stream) timelines() []Timeline {
	if !s.replicated {
		return nil
	}
	return append(slices.Clone(s.earlier), Timeline{s.history.ID, s.offset})
}

// SetTimelines sets the timelines that precede the current one, which is ignored if it is among them. With no timelines
// at all, the dataset counts as never replicated.
func (s *Stream) SetTimelines(timelines []Timeline) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.setTimelines(timelines)
}

func (s *Stream) setTimelines(timelines []Timeline) {
	s.replicated = len(timelines) != 0
	s.earlier = slices.DeleteFunc(slices.Clone(timelines), func(t Timeline) bool { return t.ID == s.history.ID })
	// A replica that left a timeline before it had caught up will never get the rest of the timelines before it.
	for i := len(s.earlier) - 2; i >= 0; i-- {
		s.earlier[i].End = min(s.earlier[i].End, s.earlier[i+1].End)
	}
	for len(s.earlier) >= maxTimelines {
		i := leastUseful(s.earlier)
		s.earlier = slices.Delete(s.earlier, i, i+1)
	}
}

// leastUseful returns the index of the timeline to forget: an empty one, such as a crash loop leaves, or else the
// second. The first timeline stays, so that a very old copy is still recognized as one of the same dataset.
func leastUseful(timelines []Timeline) int {
	for i := 1; i < len(timelines); i++ {
		if timelines[i].End == timelines[i-1].End {
			return i
		}
	}
	return 1
}
