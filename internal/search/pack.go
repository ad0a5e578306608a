package search

import (
	"bytes"
	"math"
	"slices"
	"sync"

	"vermilion/internal/base/cores"
	"vermilion/internal/base/radix"
	"vermilion/internal/search/schema"
)

// toPack returns the first segments that should become one: a single one that was open or has many dead documents, or
// neighbours that fit into one. It needs the index's lock.
func (ix *Index) toPack() []*segment {
	full := ix.segments[:len(ix.segments)-1]
	if i := slices.IndexFunc(full, func(s *segment) bool { return s.journal != nil }); i >= 0 {
		return full[i : i+1]
	}
	if ix.saved.bySum != nil { // dead documents may still come to life
		return nil
	}
	for i, s := range full {
		if n := toJoin(full[i:], ix.maxJoinedBytes()); n > 1 {
			return full[i : i+n]
		}
		if s.stale || ix.isWorthMerging(s) {
			return full[i : i+1]
		}
	}
	return nil
}

const (
	joinedAtOnce = 4       // segments
	smallBytes   = 1 << 21 // of a segment that is made in no time
	mostMarks    = 1 << 16 // of one that is made of several: it keeps those of dead documents, too
)

// maxJoinedBytes is the size up to which segments are joined.
func (ix *Index) maxJoinedBytes() int {
	if limit := ix.memoryLimit(); limit != 0 {
		return int(min(limit/segmentShare, 4*openBytes))
	}
	return 4 * openBytes
}

// toJoin returns how many segments at the beginning of a row should become one. Those at the end wait for more to come,
// so that a document is not copied again for each new segment.
func toJoin(row []*segment, maxBytes int) int {
	var living, size, marks int
	for n, s := range row {
		living, size, marks = living+s.living, size+s.size, marks+len(s.marks.known)
		if living > mostDocuments || size > maxBytes || marks > mostMarks {
			return n
		}
	}
	if size <= smallBytes || len(row) >= joinedAtOnce && row[0].size <= size/2 {
		return len(row)
	}
	return 0
}

// pack packs segments until there is nothing to do. It runs in a goroutine of its own, one at a time.
func (ix *Index) pack() {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	for !ix.closed && ix.packNext() {
	}
	ix.packing = false
	ix.report()
	ix.packed.Broadcast()
}

// packNext merges the next segments that need it, and reports whether it has done so. It needs the lock, which it
// releases during the merge.
func (ix *Index) packNext() (packed bool) {
	defer ix.failOnPanic()
	from := slices.Clone(ix.toPack())
	if len(from) == 0 {
		return false
	}
	views := make([]view, len(from))
	for i, s := range from {
		views[i] = s.view()
	}
	var to *segment
	ix.mu.Unlock()
	ix.contain(func() { to = ix.packOf(views) })
	ix.mu.Lock()
	if ix.Failure() != nil {
		return false
	}
	for i, s := range from { // who has died meanwhile
		deaths := slices.Clone(s.dead)
		deaths.without(views[i].dead)
		deaths.all(func(doc uint16) bool {
			n, _ := to.find(s.id(doc))
			to.kill(n)
			return true
		})
	}
	at := slices.Index(ix.segments, from[0])
	ix.segments = slices.Replace(ix.segments, at, at+len(from), to)
	if to.len() == 0 {
		ix.segments = slices.Delete(ix.segments, at, at+1)
	}
	ix.recountAll()
	ix.report()
	return true
}

// packer makes one segment of several.
type packer struct {
	from   []view
	moved  [][]int32 // by view and document: its number in to, or -1 if it is dead
	to     *segment
	seen   int        // names
	listed int        // entries of the lists that have ended
	lists  listWriter // of to; marks that are not narrow yet
}

// packOf returns a segment with the living documents of others, whose lists lie behind each other, ordered by name.
// A segment with a journal must be the only one.
func (ix *Index) packOf(from []view) *segment {
	p := packer{from: from, to: newSegment(len(ix.schema.Fields))}
	p.to.journal = nil
	p.makeRoom()
	for v := range from {
		p.addDocuments(&from[v])
	}
	p.addStored()
	if from[0].journal != nil {
		p.invert(&ix.marking)
	} else {
		p.addLists()
	}
	p.trim()
	p.to.finish(ix.schema)
	return p.to
}

// finish makes all that follows from the arrays of a packed segment, and speeds searches up.
func (s *segment) finish(of *schema.Schema) {
	for i, f := range of.Fields {
		if c := &s.columns[i]; len(c.docs) <= mostDocuments && slices.Equal(c.docs, eachDocument()[:len(c.docs)]) {
			c.docs, c.single = eachDocument()[:len(c.docs):len(c.docs)], true
		}
		s.stored[i].shareDocs()
		if f.Kind == schema.GeoShape {
			s.columns[i].orderShapes(f.Flat)
		} else {
			s.columns[i].orderNumbers()
		}
	}
	s.names.setPosts()
	s.lists.makeDense(s.len())
	s.findStrong()
	s.marks.numbers = nil // nothing is added any more
}

// eachDocument returns the numbers of all documents that a segment can have. Most columns need no others.
var eachDocument = sync.OnceValue(func() []uint16 {
	docs := make([]uint16, mostDocuments)
	for i := range docs {
		docs[i] = uint16(i)
	}
	return docs
})

func (p *packer) addDocuments(from *view) {
	moved, key := make([]int32, from.n), []byte(nil)
	weightBefore := p.to.weight
	for doc := range moved {
		yieldAt(doc)
		moved[doc] = -1
		if d := uint16(doc); !from.isDead(d) {
			moved[doc] = int32(p.to.len())
			key = from.appendKey(key[:0], d)
			p.to.addDocument(from.id(d), key, from.score(d), from.lengthOf(d), from.mostOf(d))
			p.to.addWeight(from.weightOf(d))
			p.to.sums = append(p.to.sums, from.sums[doc])
		}
	}
	for i := range from.columns {
		c := &from.columns[i]
		for k, doc := range c.docs {
			yieldAt(k)
			if to := moved[doc]; to >= 0 && c.nodes != nil {
				p.to.columns[i].add(uint16(to), nil, c.nodes[k:k+1])
			} else if to >= 0 {
				p.to.columns[i].add(uint16(to), c.numbers[k:k+1], nil)
			}
		}
	}
	for i := range from.texts {
		t := &from.texts[i]
		for k, doc := range t.docs {
			if to := moved[doc]; to >= 0 {
				p.to.texts[i].add(uint16(to), t.at(k))
			}
		}
	}
	p.moved = append(p.moved, moved)
	living := from.n - from.dead.len()
	p.to.records += from.records * living / max(1, from.n)
	livingShare := float64(p.to.weight-weightBefore) / float64(max(1, from.weight))
	p.to.size += int(float64(from.size) * livingShare)
}

// makeRoom makes the arrays of the new segment as large as those of all old ones together.
func (p *packer) makeRoom() {
	var living, keys, names, text int
	for v := range p.from {
		from := &p.from[v]
		n := from.n - from.dead.len()
		living, keys = living+n, keys+len(from.keys)+n*len(from.prefix)
		names, text = names+from.names.len(), text+len(from.names.text)
	}
	p.to.makeRoom(living, keys)
	columns := make([]*column, len(p.from))
	for i := range p.to.columns {
		for v := range p.from {
			columns[v] = &p.from[v].columns[i]
		}
		p.to.columns[i].makeRoom(columns...)
	}
	p.to.lists.docEnds.makeRoom(names)
	p.to.lists.placeEnds.makeRoom(names)
	p.to.names.makeRoom(names, text)
}

// trim gives the new segment its lists, and all its arrays as little memory as they need.
func (p *packer) trim() {
	p.to.cutPrefix()
	l, n := &p.to.lists, &p.to.names
	l.docs, l.places, l.marks.words = trimmed(p.lists.docs), trimmed(p.lists.places), trimmed(l.marks.words)
	arrays := append(p.to.figures(), &p.to.weights, &p.to.gaps[0], &p.to.gaps[1], &l.docEnds, &l.placeEnds, &n.ends)
	for _, a := range arrays {
		cores.Yield()
		*a = a.narrowed()
	}
	n.text = trimmed(n.text)
	for i := range p.to.columns {
		c := &p.to.columns[i]
		c.docs, c.numbers, c.nodes = trimmed(c.docs), trimmed(c.numbers), trimmed(c.nodes)
	}
}

// cutPrefix takes what all keys begin with out of them. Their ends must still have the full width.
func (s *segment) cutPrefix() {
	if s.len() == 0 {
		return
	}
	prefix := s.rest(0)
	for doc := range s.len() {
		key, n := s.rest(uint16(doc)), 0
		for n < min(len(key), len(prefix)) && key[n] == prefix[n] {
			n++
		}
		prefix = prefix[:n]
	}
	keys := make([]byte, 0, len(s.keys)-s.len()*len(prefix))
	ends := make([]uint32, s.len())
	for doc := range ends {
		yieldAt(doc)
		keys = append(keys, s.rest(uint16(doc))[len(prefix):]...)
		ends[doc] = uint32(len(keys))
	}
	s.prefix, s.keys, s.ends = bytes.Clone(prefix), keys, wide(ends)
}

func trimmed[T any](s []T) []T {
	if len(s) < cap(s)-cap(s)/16 {
		return slices.Clone(s)
	}
	return s
}

// addLists goes through the names of all views in order.
func (p *packer) addLists() {
	cursors := make([]cursor, len(p.from))
	for v := range cursors {
		cursors[v].moveTo(&p.from[v].names, 0)
	}
	marks := p.beginLists()
	for {
		least := cursors[0]
		for v := 1; v < len(cursors); v++ {
			if cursors[v].before(&least) {
				least = cursors[v]
			}
		}
		if least.name == nil {
			return
		}
		for v := range cursors {
			if c := &cursors[v]; c.head == least.head && bytes.Equal(c.name, least.name) {
				p.addList(v, p.from[v].lists.at(c.i), marks[v])
				c.moveTo(&p.from[v].names, c.i+1)
			}
		}
		p.narrowMarks()
		p.endList(least.name)
	}
}

// beginLists makes room for the lists of all views, and returns by view and mark its number in the new segment.
func (p *packer) beginLists() (marks [][]uint32) {
	var docs, marked, places int
	marks = make([][]uint32, len(p.from))
	for v := range p.from {
		l := &p.from[v].lists
		docs, marked, places = docs+len(l.docs), marked+l.marks.n, places+len(l.places)
		for _, m := range p.from[v].marks.known {
			marks[v] = append(marks[v], p.to.marks.lookUp(m))
		}
	}
	p.lists.docs, p.lists.places = make([]uint16, 0, docs), make([]byte, 0, places)
	p.beginMarks(marked)
	return marks
}

// beginMarks makes room for so many marks in the new segment, when it is known which ones there are.
func (p *packer) beginMarks(n int) {
	p.to.lists.marks = narrowFor(n, 0, uint32(max(1, len(p.to.marks.known))-1))
}

// narrowMarks moves the marks that were written into the new segment.
func (p *packer) narrowMarks() {
	for some := range slices.Chunk(p.lists.marks, 16*yieldEvery) {
		p.to.lists.marks.extend(some)
		if len(some) > yieldEvery {
			cores.Yield()
		}
	}
	p.lists.marks = p.lists.marks[:0]
}

// cursor is at one of the names of a segment.
type cursor struct {
	i    int
	name []byte // nil: behind the last one
	head uint64
}

func (c *cursor) moveTo(of *names, i int) {
	c.i, c.name, c.head = i, nil, math.MaxUint64
	if i < of.len() {
		c.name = of.at(i)
		c.head = radix.Head(c.name)
	}
}

func (c *cursor) before(other *cursor) bool {
	if c.head != other.head {
		return c.head < other.head
	}
	return bytes.Compare(c.name, other.name) < 0
}

// addList adds the living documents of a list of view number v, whose marks get other numbers.
func (p *packer) addList(v int, from list, marks []uint32) {
	to, moved := &p.lists, p.moved[v]
	if p.from[v].dead == nil {
		docs, numbers := to.docs, to.marks
		for _, doc := range from.docs {
			docs = append(docs, uint16(moved[doc]))
		}
		for i := 0; i < len(from.docs) && from.marks != nil; i++ {
			numbers = append(numbers, marks[from.markAt(i)])
		}
		to.docs, to.marks, to.places = docs, numbers, append(to.places, from.places...)
		return
	}
	places := from.places
	for i, doc := range from.docs {
		if moved[doc] >= 0 {
			to.docs = append(to.docs, uint16(moved[doc]))
		}
		if from.marks == nil {
			continue
		}
		mark := from.markAt(i)
		size := placesSize(places, p.from[v].marks.known[mark].places)
		if moved[doc] >= 0 {
			to.marks, to.places = append(to.marks, marks[mark]), append(to.places, places[:size]...)
		}
		places = places[size:]
	}
}

const yieldAfter = 256 // lists

// endList notes the name and the end of the next list, unless all of its documents are dead.
func (p *packer) endList(name []byte) {
	p.seen++
	if p.seen%yieldAfter == 0 {
		cores.Yield()
	}
	if len(p.lists.docs) == p.listed {
		return
	}
	p.listed = len(p.lists.docs)
	p.to.lists.docEnds.add(uint32(len(p.lists.docs)))
	p.to.lists.placeEnds.add(uint32(len(p.lists.places)))
	p.to.names.text = append(p.to.names.text, name...)
	p.to.names.ends.add(uint32(len(p.to.names.text)))
	if isWord(name) {
		p.to.words++
	}
}
