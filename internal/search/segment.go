package search

import (
	"slices"
	"unsafe"

	"vermilion/internal/base/prefetch"
)

const (
	mostDocuments = 1 << 16 // of a segment
	openDocuments = 1 << 14 // after which a segment is packed
	openBytes     = 1 << 28 // likewise; places in a segment are numbers of 32 bits
	openPostings  = 1 << 21 // likewise
	mostWaste     = 1 << 22 // bytes about dead documents, likewise
)

// segment is some of the documents of an index, in the order in which they came, with all that is known of them.
type segment struct {
	ids     []uint64 // of the documents, ascending
	keys    []byte
	ends    []uint32 // where each document's key ends
	scores  []float32
	lengths []uint32 // words, weighed by fields
	most    []uint32 // how often the most frequent word is there, weighed by fields
	sums    []uint64 // see Index.sum; 0: of no use

	topScore float32 // none of scores is higher
	average  float64 // length of a document when the segment was packed; 0 before, or if it has no words

	names   names
	journal *journal // nil once the segment is packed
	lists   lists    // from then on
	marks   marks
	columns []column // by field
	texts   []texts  // by field: what documents are sorted by; then their payloads

	dead     set  // nil as long as there are none
	shared   bool // a search has the set dead: it must not be changed
	stale    bool // somebody wants the memory of the dead documents: see Collect
	expected bool // it comes from a file, and its documents may still come to life: see revive.go
	living   int  // documents
	length   int  // of these, in words

	words   int // names that are words of texts
	records int // entries of lists and columns
	size    int // bytes that were added, about
}

func newSegment(fields int) *segment {
	return &segment{journal: new(journal), columns: make([]column, fields), texts: make([]texts, fields+1)}
}

// successor returns the segment for the documents that this one does not take. It has room for as many names, which
// would else be copied again and again while they become more.
func (s *segment) successor() *segment {
	next := newSegment(len(s.columns))
	if len(s.ids) == openDocuments && s.names.len() > 0 {
		ample := func(n int) int { return n + n/16 }
		n := ample(s.names.len())
		next.makeRoom(openDocuments, ample(len(s.keys)))
		next.names = names{
			text: make([]byte, 0, ample(len(s.names.text))), ends: make([]uint32, 0, n), heads: make([]uint64, 0, n),
		}
		for i := range s.columns {
			next.columns[i].makeRoom(&s.columns[i])
		}
		next.journal.numbers.makeRoom(n)
		next.journal.newest = make([]uint32, 0, n)
		next.journal.postings.places = make([]byte, 0, ample(len(s.journal.postings.places)))
	}
	return next
}

// makeRoom makes the arrays about the documents of an empty segment, whose keys will have so many bytes.
func (s *segment) makeRoom(documents, keys int) {
	s.ids, s.sums = make([]uint64, 0, documents), make([]uint64, 0, documents)
	s.keys, s.ends = make([]byte, 0, keys), make([]uint32, 0, documents)
	s.scores = make([]float32, 0, documents)
	s.lengths, s.most = make([]uint32, 0, documents), make([]uint32, 0, documents)
}

// column is what the documents of a segment have in a field, one entry behind the other. Documents without a value have
// none, those with several as many.
type column struct {
	docs    []uint16
	numbers []float64 // NUMERIC; GEO: 52 bits of a place; GEOSHAPE: see geometry.Numbers
	nodes   []uint32  // VECTOR: the vector's name
	order   []uint32  // of a packed segment: entries in the order of their numbers; of shapes, see orderShapes
	single  bool      // it has an order of numbers, and each entry is that of the document with its number
}

// entries are those of a document.
func (c *column) entries(doc uint16) (from, to int) {
	from = firstEntry(c.docs, doc)
	for to = from; to < len(c.docs) && c.docs[to] == doc; to++ {
	}
	return from, to
}

// firstEntry is where the entries of a document begin, or would begin. Mostly each document has one.
func firstEntry(docs []uint16, doc uint16) int {
	if i := int(doc); i < len(docs) && docs[i] == doc && (i == 0 || docs[i-1] != doc) {
		return i
	}
	i, _ := slices.BinarySearch(docs, doc)
	return i
}

// texts has a text for some documents of a segment.
type texts struct {
	docs []uint16
	all  []byte
	ends []uint32 // where each ends in all
}

// of returns the text of a document.
func (t *texts) of(doc uint16) (text []byte, ok bool) {
	i := firstEntry(t.docs, doc)
	if i == len(t.docs) || t.docs[i] != doc {
		return nil, false
	}
	return t.at(i), true
}

func (t *texts) at(i int) []byte {
	from := uint32(0)
	if i > 0 {
		from = t.ends[i-1]
	}
	return t.all[from:t.ends[i]:t.ends[i]]
}

func (t *texts) add(doc uint16, text []byte) {
	t.docs = append(t.docs, doc)
	t.all = append(t.all, text...)
	t.ends = append(t.ends, uint32(len(t.all)))
}

func (s *segment) key(doc uint16) []byte {
	from := uint32(0)
	if doc > 0 {
		from = s.ends[doc-1]
	}
	return s.keys[from:s.ends[doc]:s.ends[doc]]
}

// payload is that of a document, or nil.
func (s *segment) payload(doc uint16) []byte {
	payload, _ := s.texts[len(s.columns)].of(doc)
	return payload
}

// takes says whether another document can be added.
func (s *segment) takes(d *draft) bool {
	return len(s.ids) == 0 || len(s.ids) < openDocuments && s.size+d.size() <= openBytes && !s.isWasteful() &&
		s.journal.postings.len() < openPostings &&
		len(s.marks.known)+len(d.entries) <= mostMarks // so that there is a number for each of its marks
}

// isWasteful says whether most of a large segment is about dead documents.
func (s *segment) isWasteful() bool {
	dead := len(s.ids) - s.living
	return dead > s.living && s.size/len(s.ids)*dead > mostWaste
}

// add adds a document.
func (s *segment) add(d *draft, id uint64) {
	doc := uint16(len(s.ids))
	s.size += d.size()
	s.records += d.records
	s.addDocument(id, d.key, d.score, d.length, d.most)
	s.sums = append(s.sums, d.sum)
	for i := range d.columns {
		c := &d.columns[i]
		if i < len(s.columns) {
			s.columns[i].add(doc, c.numbers, c.nodes)
		}
		if c.hasText {
			s.texts[i].add(doc, c.text)
		}
	}
	s.addPostings(doc, d)
}

// addPostings writes the entries of a draft into the journal.
func (s *segment) addPostings(doc uint16, d *draft) {
	j := s.journal
	j.numbers.makeRoom(len(d.entries))
	places := uint32(len(j.postings.places))
	j.postings.places = append(j.postings.places, d.places...)
	var slots [mostPrefetched]unsafe.Pointer
	for entries := d.entries; len(entries) > 0; {
		// Each step is taken for all entries before the next one, so that their waits for memory overlap.
		postings, first := j.postings.next(min(len(entries), mostPrefetched))
		for i := range postings {
			slots[i] = j.numbers.address(entries[i].digest)
		}
		prefetch.Lines(slots[:len(postings)])
		for i := range postings {
			p, e := &postings[i], &entries[i]
			if p.doc, p.places = doc, places+e.to; e.kind == ofWords {
				p.mark = s.marks.number(&e.mark)
			}
		}
		for i := range postings {
			postings[i].name = s.number(&entries[i])
		}
		for i := range postings {
			p := &postings[i]
			p.before, j.newest[p.name] = j.newest[p.name], first+uint32(i)
		}
		entries = entries[len(postings):]
	}
}

const mostPrefetched = 64 // cache lines at a time

// number returns the number of an entry's name, which may be new.
func (s *segment) number(e *entry) uint32 {
	j := s.journal
	n := j.numbers.add(e.digest)
	if n == len(j.newest) {
		j.newest = append(j.newest, 0)
		s.names.add(int(e.kind), e.text)
		if isWord(s.names.at(n)) {
			s.words++
		}
	}
	return uint32(n)
}

func (s *segment) addDocument(id uint64, key []byte, score float32, length, most uint32) {
	s.ids = append(s.ids, id)
	s.keys = append(s.keys, key...)
	s.ends = append(s.ends, uint32(len(s.keys)))
	s.scores, s.topScore = append(s.scores, score), max(s.topScore, score)
	s.lengths = append(s.lengths, length)
	s.most = append(s.most, most)
	s.living++
	s.length += int(length)
}

// makeRoom makes the arrays of an empty column as large as those of some others together.
func (c *column) makeRoom(as ...*column) {
	var docs, numbers, nodes int
	for _, other := range as {
		docs, numbers, nodes = docs+len(other.docs), numbers+len(other.numbers), nodes+len(other.nodes)
	}
	c.docs, c.numbers = slices.Grow(c.docs, docs), slices.Grow(c.numbers, numbers)
	c.nodes = slices.Grow(c.nodes, nodes)
}

func (c *column) add(doc uint16, numbers []float64, nodes []uint32) {
	for range max(len(numbers), len(nodes)) {
		c.docs = append(c.docs, doc)
	}
	c.numbers = append(c.numbers, numbers...)
	c.nodes = append(c.nodes, nodes...)
}

// kill notes that a document is dead.
func (s *segment) kill(doc uint16) {
	s.ownDead().add(doc)
	s.living--
	s.length -= int(s.lengths[doc])
}

// ownDead returns the dead documents as a set that may be changed.
func (s *segment) ownDead() set {
	size := (len(s.ids) + 63) / 64
	if s.shared || len(s.dead) < size {
		dead := make(set, size)
		copy(dead, s.dead)
		s.dead, s.shared = dead, false
	}
	return s.dead
}

func (s *segment) isDead(doc uint16) bool { return int(doc>>6) < len(s.dead) && s.dead.has(doc) }

// memory is that of the segment. It has no vectors.
func (s *segment) memory() Memory {
	l := &s.lists
	m := Memory{
		Table: bytesOf(s.ids) + bytesOf(s.scores) + bytesOf(s.lengths) + bytesOf(s.most) + bytesOf(s.sums) +
			bytesOf(s.dead),
		Keys: bytesOf(s.keys) + bytesOf(s.ends), Places: bytesOf(l.places),
	}
	if j := s.journal; j != nil {
		m.Bytes, m.Places = j.bytes(), bytesOf(j.postings.places)
	}
	for i := range s.texts {
		t := &s.texts[i]
		m.Sorting += bytesOf(t.docs) + bytesOf(t.all) + bytesOf(t.ends)
	}
	m.Bytes += m.Table + m.Keys + m.Places + m.Sorting
	m.Bytes += bytesOf(s.names.text) + bytesOf(s.names.ends) + bytesOf(s.names.heads) + bytesOf(s.names.posts)
	m.Bytes += bytesOf(l.docs) + bytesOf(l.marks) + bytesOf(l.ends) + 2*bytesOf(s.marks.known)
	for _, d := range l.dense {
		m.Bytes += bytesOf(d.set) + bytesOf(d.before) + bytesOf(d.strong)
	}
	for i := range s.columns {
		c := &s.columns[i]
		m.Bytes += bytesOf(c.docs) + bytesOf(c.numbers) + bytesOf(c.nodes) + bytesOf(c.order)
	}
	return m
}

func bytesOf[T any](s []T) int64 { return int64(cap(s)) * int64(unsafe.Sizeof(*new(T))) }

// view is a segment as it was when a search began.
type view struct {
	*segment
	n    int // documents
	dead set // of these
}

func (v *view) isDead(doc uint16) bool { return int(doc>>6) < len(v.dead) && v.dead.has(doc) }

// living are the documents that live.
func (v *view) living() set {
	living := newSet(v.n)
	living.fill(v.n)
	living.without(v.dead)
	return living
}

// livingOf is how many of the documents of a list live.
func (v *view) livingOf(l *list) int {
	n := len(l.docs)
	if l.dense != nil {
		return n - l.dense.among(v.dead)
	}
	if v.dead != nil {
		for _, doc := range l.docs {
			if v.isDead(doc) {
				n--
			}
		}
	}
	return n
}

// view returns what a search sees of the segment. It needs the index's lock.
func (s *segment) view(open bool) view {
	s.shared = true
	v := view{segment: s, n: len(s.ids), dead: s.dead}
	if open || s.expected {
		seen := *s
		seen.columns, seen.texts = slices.Clone(s.columns), slices.Clone(s.texts)
		for i := 0; i < len(s.columns) && s.expected; i++ { // they are filled in when documents come to life
			seen.columns[i].nodes = slices.Clone(s.columns[i].nodes)
		}
		v.segment = &seen
	}
	return v
}
