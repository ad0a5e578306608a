package search

import (
	"slices"
	"sync"
	"sync/atomic"

	"vermilion/internal/base/cores"
)

// A segment that is not packed yet has no lists: to add to the lists of all words of a document would miss the cache
// several times for each word. It has a journal, into which the postings of a document are written behind each other.
// Each posting names the one before it that is about the same word:
//
//	number     1    2    3    4    5    6    7    8
//	name       red  fox  old  dog  red  dog  red  cat        newest of red: 7
//	before     0    0    0    0    1    4    5    0
//	document   0    0    1    1    2    2    3    3
//
// A search follows these links for the words that it wants, and leaves the lists for the next search, which adds only
// what is new. Packing makes all lists in two passes over the postings.

// journal is what the documents of a segment have, in the order in which they came.
type journal struct {
	// These are guarded by the index's lock, until the segment is full.
	numbers  numbering // of the segment's names
	newest   []uint32  // by name: the number of its last posting
	postings postings

	mu        sync.Mutex           // of read; searches take it, without the index's lock
	read      map[uint32]*readList // by name
	readBytes atomic.Int64
}

// readList is a list that was made of the journal.
type readList struct {
	list
	upTo uint32 // the number of its last posting
}

// posting says that a document has a word or a tag.
type posting struct {
	name   uint32
	before uint32 // the number of the last posting with that name, or 0
	places uint32 // where its places end in postings.places; they begin where those of the posting in front of it end
	doc    uint16
	mark   uint16 // of a word
}

// postings only grow, so whoever has a copy sees what was there when it was made. Number 0 is an empty one.
type postings struct {
	full   [][]posting // of blockPostings each
	last   []posting
	places []byte
}

const blockPostings = 1 << 11

func (p *postings) len() int { return len(p.full)*blockPostings + len(p.last) }

// block returns the block with a number, up to that of the last one.
func (p *postings) block(i int) []posting {
	if i < len(p.full) {
		return p.full[i]
	}
	return p.last
}

func (p *postings) at(i uint32) *posting { return &p.block(int(i / blockPostings))[i%blockPostings] }

// next makes room for up to n more postings, and returns them with the number of the first one.
func (p *postings) next(n int) (more []posting, first uint32) {
	switch len(p.last) {
	case 0:
		p.last = make([]posting, 1, 1+n)
	case blockPostings:
		p.full, p.last = append(p.full, p.last), make([]posting, 0, blockPostings)
	}
	from, first := len(p.last), uint32(p.len())
	n = min(n, blockPostings-from)
	p.last = slices.Grow(p.last, n)[:from+n]
	return p.last[from:], first
}

// trail is where the postings of a name are at one moment.
type trail struct {
	postings
	name, newest uint32
}

// trail needs the index's lock.
func (j *journal) trail(name int) trail { return trail{j.postings, uint32(name), j.newest[name]} }

// list returns the list of a trail. It may have documents that came later. hasMarks: the name is that of a word.
func (j *journal) list(t *trail, hasMarks bool) list {
	j.mu.Lock()
	defer j.mu.Unlock()
	l := j.read[t.name]
	if l == nil {
		if j.read == nil {
			j.read = map[uint32]*readList{}
		}
		l = &readList{}
		j.read[t.name] = l
		j.readBytes.Add(readListBytes)
	}
	if l.upTo < t.newest {
		before := l.bytes()
		l.extend(t, hasMarks)
		j.readBytes.Add(l.bytes() - before)
	}
	return l.list
}

const readListBytes = 120 // of an empty one, with its place in the map

func (l *list) bytes() int64 { return bytesOf(l.docs) + bytesOf(l.marks) + bytesOf(l.places) }

// extend adds the postings of a trail that the list does not have yet.
func (l *readList) extend(t *trail, hasMarks bool) {
	missing := make([]uint32, 0, 64)
	for i := t.newest; i > l.upTo; i = t.at(i).before {
		missing = append(missing, i)
	}
	for _, i := range slices.Backward(missing) {
		p := t.at(i)
		if l.docs = append(l.docs, p.doc); hasMarks {
			l.marks = append(l.marks, p.mark)
			l.places = append(l.places, t.places[t.at(i-1).places:p.places]...)
		}
	}
	l.upTo = t.newest
}

// bytes is the journal's memory without that of places.
func (j *journal) bytes() int64 {
	p := &j.postings
	n := bytesOf(j.numbers.slots) + bytesOf(j.newest) + bytesOf(p.last) + j.readBytes.Load()
	if len(p.full) > 0 {
		n += int64(len(p.full)) * bytesOf(p.full[len(p.full)-1])
	}
	return n
}

// invert makes the lists of the new segment from the journal of the only old one.
func (p *packer) invert() {
	from, to := &p.from[0], &p.to.lists
	next := p.measureLists()
	var end listEnd
	marked := uint32(0)
	for i, n := range from.names.ordered() {
		yieldAt(i)
		name, size := from.names.at(int(n)), next[n]
		next[n], end = end, listEnd{end.docs + size.docs, end.places + size.places}
		if p.endList(name, end); kindOf(name) == ofWords {
			marked = end.docs
		}
	}
	to.docs, to.marks, to.places = make([]uint16, end.docs), make([]uint16, marked), make([]byte, end.places)
	p.fillLists(next)
}

// measureLists returns how long the list of each name will be.
func (p *packer) measureLists() []listEnd {
	sizes := make([]listEnd, p.from[0].names.len())
	p.eachBlock(func(block []posting, begin uint32) {
		moved := p.moved[0]
		for _, one := range block {
			if moved[one.doc] >= 0 {
				sizes[one.name].docs++
				sizes[one.name].places += one.places - begin
			}
			begin = one.places
		}
	})
	return sizes
}

// fillLists puts each posting where next says that the list of its name goes on.
func (p *packer) fillLists(next []listEnd) {
	p.eachBlock(func(block []posting, begin uint32) {
		to, moved, marks, places := &p.to.lists, p.moved[0], p.marks[0], p.from[0].journal.postings.places
		for _, one := range block {
			if doc, at := moved[one.doc], &next[one.name]; doc >= 0 {
				to.docs[at.docs] = uint16(doc)
				if int(at.docs) < len(to.marks) {
					to.marks[at.docs] = marks[one.mark]
				}
				at.docs++
				for _, b := range places[begin:one.places] { // mostly one
					to.places[at.places] = b
					at.places++
				}
			}
			begin = one.places
		}
	})
}

// eachBlock calls f with all postings of the journal, and with where the places of the first one begin.
func (p *packer) eachBlock(f func(block []posting, begin uint32)) {
	all, begin := &p.from[0].journal.postings, uint32(0)
	for i := range len(all.full) + 1 {
		block := all.block(i)
		if len(block) == 0 {
			return
		}
		if i == 0 {
			f(block[1:], 0)
		} else {
			f(block, begin)
		}
		begin = block[len(block)-1].places
		cores.Yield()
	}
}
