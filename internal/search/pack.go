package search

import (
	"bytes"
	"math"
	"slices"

	"vermilion/internal/base/cores"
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
		if n := toJoin(full[i:]); n > 1 {
			return full[i : i+n]
		}
		if s.stale || s.living < len(s.ids)/2 {
			return full[i : i+1]
		}
	}
	return nil
}

const (
	joinedAtOnce = 4       // segments
	smallBytes   = 1 << 21 // of a segment that is made in no time
)

// toJoin returns how many segments at the beginning of a row should become one. Those at the end wait for more to come,
// so that a document is not copied again for each new segment.
func toJoin(row []*segment) int {
	var living, size, marks int
	for n, s := range row {
		living, size, marks = living+s.living, size+s.size, marks+len(s.marks.known)
		if living > mostDocuments || size > 4*openBytes || marks > mostMarks {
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
	for !ix.closed {
		from := slices.Clone(ix.toPack())
		if len(from) == 0 {
			break
		}
		views := make([]view, len(from))
		for i, s := range from {
			views[i] = s.view(false)
		}
		ix.mu.Unlock()
		to := packed(views, ix.schema)
		ix.mu.Lock()
		for i, s := range from { // who has died meanwhile
			deaths := slices.Clone(s.dead)
			deaths.without(views[i].dead)
			deaths.all(func(doc uint16) bool {
				n, _ := slices.BinarySearch(to.ids, s.ids[doc])
				to.kill(uint16(n))
				return true
			})
		}
		at := slices.Index(ix.segments, from[0])
		ix.segments = slices.Replace(ix.segments, at, at+len(from), to)
		if len(to.ids) == 0 {
			ix.segments = slices.Delete(ix.segments, at, at+1)
		}
	}
	ix.packing = false
	ix.packed.Broadcast()
}

// packer makes one segment of several.
type packer struct {
	from  []view
	moved [][]int32  // by view and document: its number in to, or -1 if it is dead
	marks [][]uint16 // by view and mark: its number in to
	to    *segment
}

// packed returns a segment with the living documents of others, whose lists lie behind each other, ordered by name.
// A segment with a journal must be the only one.
func packed(from []view, of *schema.Schema) *segment {
	p := packer{from: from, to: newSegment(len(of.Fields))}
	p.to.journal = nil
	p.makeRoom()
	for v := range from {
		p.addDocuments(&from[v])
	}
	if from[0].journal != nil {
		p.invert()
	} else {
		p.addLists()
	}
	p.trim()
	p.to.finish(of)
	return p.to
}

// finish makes all that follows from the arrays of a packed segment, and speeds searches up.
func (s *segment) finish(of *schema.Schema) {
	for i, f := range of.Fields {
		if f.Kind == schema.GeoShape {
			s.columns[i].orderShapes(f.Flat)
		} else {
			s.columns[i].orderNumbers()
		}
	}
	s.names.setPosts()
	s.lists.makeDense(len(s.ids))
	s.findStrong()
	s.marks.numbers = nil // nothing is added any more
}

func (p *packer) addDocuments(from *view) {
	moved := make([]int32, from.n)
	for doc := range moved {
		yieldAt(doc)
		moved[doc] = -1
		if d := uint16(doc); !from.isDead(d) {
			moved[doc] = int32(len(p.to.ids))
			p.to.addDocument(from.ids[doc], from.key(d), from.scores[doc], from.lengths[doc], from.most[doc])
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
	marks := make([]uint16, len(from.marks.known))
	for i, m := range from.marks.known {
		marks[i] = p.to.marks.lookUp(m)
	}
	p.moved, p.marks = append(p.moved, moved), append(p.marks, marks)
	living := from.n - from.dead.len()
	p.to.records += from.records * living / max(1, from.n)
	p.to.size += from.size / max(1, from.n) * living
}

// makeRoom makes the arrays of the new segment as large as those of all old ones together.
func (p *packer) makeRoom() {
	var living, keys, docs, marks, places, names, text int
	for v := range p.from {
		from := &p.from[v]
		living, keys = living+from.n-from.dead.len(), keys+len(from.keys)
		docs, marks, places = docs+len(from.lists.docs), marks+len(from.lists.marks), places+len(from.lists.places)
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
	l, n := &p.to.lists, &p.to.names
	l.docs, l.marks, l.places = make([]uint16, 0, docs), make([]uint16, 0, marks), make([]byte, 0, places)
	l.ends, n.ends, n.text = make([]listEnd, 0, names), make([]uint32, 0, names), make([]byte, 0, text)
}

// trim gives back the room of dead documents, and of names that several segments had.
func (p *packer) trim() {
	l, n := &p.to.lists, &p.to.names
	l.docs, l.marks, l.places = trimmed(l.docs), trimmed(l.marks), trimmed(l.places)
	l.ends, n.ends, n.text = trimmed(l.ends), trimmed(n.ends), trimmed(n.text)
	p.to.keys = trimmed(p.to.keys)
	for i := range p.to.columns {
		c := &p.to.columns[i]
		c.docs, c.numbers, c.nodes = trimmed(c.docs), trimmed(c.numbers), trimmed(c.nodes)
	}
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
	for step := 0; ; step++ {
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
				p.addList(v, p.from[v].lists.at(c.i))
				c.moveTo(&p.from[v].names, c.i+1)
			}
		}
		p.endList(least.name, listEnd{uint32(len(p.to.lists.docs)), uint32(len(p.to.lists.places))})
		if step%yieldAfter == 0 {
			cores.Yield()
		}
	}
}

const yieldAfter = 256 // lists

// cursor is at one of the names of a segment.
type cursor struct {
	i    int
	name []byte // nil: behind the last one
	head uint64
}

func (c *cursor) moveTo(of *names, i int) {
	if c.i, c.name, c.head = i, nil, math.MaxUint64; i < of.len() {
		c.name = of.at(i)
		c.head = head(c.name)
	}
}

func (c *cursor) before(other *cursor) bool {
	if c.head != other.head {
		return c.head < other.head
	}
	return bytes.Compare(c.name, other.name) < 0
}

func (p *packer) addList(v int, from list) {
	to, known := &p.to.lists, p.from[v].marks.known
	if p.from[v].dead == nil {
		to.docs, to.marks = appendAs(to.docs, from.docs, p.moved[v]), appendAs(to.marks, from.marks, p.marks[v])
		to.places = append(to.places, from.places...)
		return
	}
	at := 0
	for i, doc := range from.docs {
		size := 0
		if len(from.marks) > 0 {
			size = placesSize(from.places[at:], known[from.marks[i]].places)
		}
		if moved := p.moved[v][doc]; moved >= 0 {
			to.docs = append(to.docs, uint16(moved))
			if len(from.marks) > 0 {
				to.marks = append(to.marks, p.marks[v][from.marks[i]])
				to.places = append(to.places, from.places[at:at+size]...)
			}
		}
		at += size
	}
}

// appendAs appends what a table has for each of some numbers.
func appendAs[T uint16 | int32](dst, numbers []uint16, table []T) []uint16 {
	dst = slices.Grow(dst, len(numbers))
	to := dst[len(dst):][:len(numbers)]
	for i, n := range numbers {
		to[i] = uint16(table[n])
	}
	return dst[:len(dst)+len(to)]
}

// endList notes the name and the end of the next list, unless all of its documents are dead.
func (p *packer) endList(name []byte, end listEnd) {
	to := &p.to.lists
	if n := len(to.ends); n > 0 && to.ends[n-1].docs == end.docs || end.docs == 0 {
		return
	}
	to.ends = append(to.ends, end)
	p.to.names.text = append(p.to.names.text, name...)
	p.to.names.ends = append(p.to.names.ends, uint32(len(p.to.names.text)))
	if isWord(name) {
		p.to.words++
	}
}
