package rdb

import (
	"sort"

	"vermilion/internal/base/offheap"
)

// pendingList holds the IDs in a group's pending entries list (PEL), in order to validate the references to them. An
// entry is owned once it has been assigned to a consumer or released by XNACK. Servers write the IDs in ascending
// order, which allows a much smaller representation than a map.
type pendingList struct {
	ascending []StreamID
	buffer    offheap.Buffer   // holds ascending
	others    map[StreamID]int // the IDs that were out of order, numbered from 0
	owned     []bool           // for ascending, followed by others
	numOwned  int
}

// add adds an ID and reports whether it is new. It must not be called after own.
func (p *pendingList) add(id StreamID) bool {
	if n := len(p.ascending); n == 0 || p.ascending[n-1].Less(id) {
		p.ascending = append(offheap.Grow(&p.buffer, p.ascending, 1), id)
		return true
	}
	if _, exists := p.find(id); exists {
		return false
	}
	if p.others == nil {
		p.others = map[StreamID]int{}
	}
	p.others[id] = len(p.others)
	return true
}

func (p *pendingList) len() int { return len(p.ascending) + len(p.others) }

// find returns the index of an ID in p.owned.
func (p *pendingList) find(id StreamID) (i int, exists bool) {
	i = sort.Search(len(p.ascending), func(i int) bool { return !p.ascending[i].Less(id) })
	if i < len(p.ascending) && p.ascending[i] == id {
		return i, true
	}
	i, exists = p.others[id]
	return len(p.ascending) + i, exists
}

// own marks an entry as owned. It reports whether the entry exists, and whether it was owned before.
func (p *pendingList) own(id StreamID) (exists, wasOwned bool) {
	i, exists := p.find(id)
	if !exists {
		return false, false
	}
	if p.owned == nil {
		p.owned = make([]bool, p.len())
	}
	if p.owned[i] {
		return true, true
	}
	p.owned[i] = true
	p.numOwned++
	return true, false
}
