package search

import (
	"bytes"
	"math"
	"slices"
	"sort"
	"unsafe"
)

const (
	mostDocuments = 1 << 16 // of a segment
	openDocuments = 1 << 14 // after which a segment is packed, if anybody has searched it
	openBytes     = 1 << 28 // after which it is packed in any case; places in a segment are numbers of 32 bits
	openPlaces    = 5 << 19 // of names in documents, likewise
	mostWaste     = 1 << 22 // bytes about dead documents, likewise

	placeBytes    = 6  // about what a place of a name takes
	documentBytes = 40 // about what a document takes beside its key and fields
)

// segment is some of the documents of an index, in the order in which they came, with all that is known of them.
type segment struct {
	firstID uint64
	gaps    [2]narrow // how many numbers are missing in front of each document, in halves; empty if none is
	prefix  []byte    // of all keys, once the segment is packed
	keys    []byte    // without that
	ends    narrow    // where each document's key ends
	scores  narrow    // the bits of a float32
	lengths narrow    // words, weighed by fields
	most    narrow    // how often the most frequent word is there, weighed by fields
	weights narrow    // about how many bytes each document has added; files lack them: see deriveWeights
	sums    []uint64  // see Index.sum; 0: of no use

	topScore float32 // none of scores is higher
	average  float64 // length of a document when the segment was packed; 0 before, or if it has no words

	names   names
	journal *journal // nil once the segment is packed
	lists   lists    // from then on
	marks   marks
	columns []column       // by field
	texts   []texts        // by field: what documents are sorted by; then their payloads
	stored  []storedValues // by field: see docvalues.go

	dead     set  // nil as long as there are none
	searched bool // while it was open
	shared   bool // a search has the set dead: it must not be changed
	stale    bool // somebody wants the memory of the dead documents: see Collect
	expected bool // it comes from a file, and its documents may still come to life: see revive.go
	living   int  // documents
	length   int  // of these, in words

	weight     int   // the sum of weights
	deadWeight int   // of that, what dead documents have
	usage      usage // as Index.recount has found it

	words   int // names that are words of texts
	records int // entries of lists and columns
	size    int // bytes that were added, about
}

func newSegment(fields int) *segment {
	return &segment{
		journal: new(journal), columns: make([]column, fields), texts: make([]texts, fields+1),
		stored: make([]storedValues, fields),
	}
}

// successor returns the segment for the documents that this one does not take. It has room for as many names, which
// would else be copied again and again while they become more.
func (s *segment) successor() *segment {
	next := newSegment(len(s.columns))
	if (s.len() >= openDocuments || s.len() > 1 && s.journal.places >= openPlaces) && s.names.len() > 0 {
		next.makeRoom(s.len(), ample(len(s.keys)))
		next.names.makeRoom(ample(s.names.len()), ample(len(s.names.text)))
		next.names.starts = make([]uint16, 0, ample(s.names.len()))
		for i := range s.columns {
			next.columns[i].makeRoom(&s.columns[i])
		}
		next.journal.makeRoom(s.journal)
	}
	return next
}

// makeRoom makes the arrays about the documents of an empty segment, whose keys will have so many bytes.
func (s *segment) makeRoom(documents, keys int) {
	s.keys, s.sums = make([]byte, 0, keys), make([]uint64, 0, documents)
	for _, a := range append(s.figures(), &s.weights) {
		a.makeRoom(documents)
	}
}

// figures are the arrays about documents that files have.
func (s *segment) figures() []*narrow { return []*narrow{&s.ends, &s.scores, &s.lengths, &s.most} }

// len is how many documents the segment has, with the dead ones.
func (s *segment) len() int { return s.ends.n }

func (s *segment) id(doc uint16) uint64 {
	if s.gaps[0].n == 0 {
		return s.firstID + uint64(doc)
	}
	return s.firstID + uint64(doc) + uint64(s.gaps[1].at(int(doc)))<<32 + uint64(s.gaps[0].at(int(doc)))
}

func (s *segment) score(doc uint16) float32   { return math.Float32frombits(s.scores.at(int(doc))) }
func (s *segment) lengthOf(doc uint16) uint32 { return s.lengths.at(int(doc)) }
func (s *segment) mostOf(doc uint16) uint32   { return s.most.at(int(doc)) }

// find returns the document with a number, if the segment has it.
func (s *segment) find(id uint64) (doc uint16, found bool) {
	if s.len() == 0 {
		return 0, false
	}
	if i := id - s.firstID; i < uint64(s.len()) && s.id(uint16(i)) == id { // no number in front of it is missing
		return uint16(i), true
	}
	i := sort.Search(s.len(), func(i int) bool { return s.id(uint16(i)) >= id })
	return uint16(i), i < s.len() && s.id(uint16(i)) == id
}

// column is what the documents of a segment have in a field, one entry behind the other. Documents without a value have
// none, those with several as many.
type column struct {
	docs    []uint16
	numbers []float64 // NUMERIC; GEO: 52 bits of a place; GEOSHAPE: see geometry.Numbers
	nodes   []uint32  // VECTOR: the vector's name
	order   []uint32  // of a packed segment: entries in the order of their numbers; of shapes, see orderShapes
	single  bool      // of a packed segment: each entry is that of the document with its number; see eachDocument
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

// rest is the key of a document without the segment's prefix.
func (s *segment) rest(doc uint16) []byte {
	from, to := s.ends.span(int(doc))
	return s.keys[from:to]
}

func (s *segment) appendKey(dst []byte, doc uint16) []byte {
	return append(append(dst, s.prefix...), s.rest(doc)...)
}

// key returns a copy, which is never nil.
func (s *segment) key(doc uint16) []byte { return s.appendKey([]byte{}, doc) }

func (s *segment) hasKey(doc uint16, key []byte) bool {
	rest, ok := bytes.CutPrefix(key, s.prefix)
	return ok && bytes.Equal(rest, s.rest(doc))
}

// payload is that of a document, or nil.
func (s *segment) payload(doc uint16) []byte {
	payload, _ := s.texts[len(s.columns)].of(doc)
	return payload
}

// takes says whether another document can be added. Searches are slower in a journal than in lists, but to fill few
// large segments takes a fifth less time than to join small ones.
func (s *segment) takes(d *draft) bool {
	most := mostDocuments
	if s.searched {
		most = openDocuments
	}
	return s.len() == 0 || s.len() < most && s.size+d.size()+placeBytes*len(d.met) <= openBytes &&
		!s.isWasteful() && s.journal.places < openPlaces
}

// isWasteful says whether most of a large segment is about dead documents.
func (s *segment) isWasteful() bool {
	dead := s.len() - s.living
	return dead > s.living && s.size/s.len()*dead > mostWaste
}

// add adds a document.
func (s *segment) add(d *draft, id uint64) {
	doc := uint16(s.len())
	before := s.journal.places
	for i := range d.passages {
		s.addPassage(doc, d, i)
	}
	size := d.size() + placeBytes*(s.journal.places-before)
	s.size += size
	s.addWeight(size)
	s.records += d.records + d.freqs.len
	s.addDocument(id, d.key, d.score, d.length, d.freqs.most)
	s.sums = append(s.sums, d.sum)
	for i := range d.columns {
		c := &d.columns[i]
		if i < len(s.columns) {
			s.columns[i].add(doc, c.numbers, c.nodes)
		}
		if c.hasText {
			s.texts[i].add(doc, c.text)
		}
		if len(c.stored) > 0 {
			s.stored[i].add(doc, c.stored)
		}
	}
}

func (s *segment) addDocument(id uint64, key []byte, score float32, length, most uint32) {
	if s.len() == 0 {
		s.firstID = id
	}
	if gap := id - s.firstID - uint64(s.len()); gap != 0 { // then all later documents have one, too
		for half := range s.gaps {
			if s.gaps[half].n == 0 {
				s.gaps[half] = wide(make([]uint32, s.len()))
			}
			s.gaps[half].add(uint32(gap >> (32 * half)))
		}
	}
	s.keys = append(s.keys, key...)
	s.ends.add(uint32(len(s.keys)))
	s.scores.add(math.Float32bits(score))
	s.lengths.add(length)
	s.most.add(most)
	s.living++
	s.length, s.topScore = s.length+int(length), max(s.topScore, score)
}

// addWeight notes the size of the next document.
func (s *segment) addWeight(bytes int) {
	weight := min(bytes, math.MaxInt32)
	s.weights.add(uint32(weight))
	s.weight += weight
}

func (s *segment) weightOf(doc uint16) int { return int(s.weights.at(int(doc))) }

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
	s.length -= int(s.lengthOf(doc))
	s.deadWeight += s.weightOf(doc)
}

// ownDead returns the dead documents as a set that may be changed.
func (s *segment) ownDead() set {
	size := (s.len() + 63) / 64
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
		DocTable: s.gaps[0].bytes() + s.gaps[1].bytes() + s.scores.bytes() + s.lengths.bytes() + s.most.bytes() +
			s.weights.bytes() + bytesOf(s.sums) + bytesOf(s.dead),
		Keys: bytesOf(s.prefix) + bytesOf(s.keys) + s.ends.bytes(), Positions: bytesOf(l.places),
	}
	if j := s.journal; j != nil {
		m.Bytes, m.Positions = j.bytes(), j.tokens.bytes()
	}
	for i := range s.texts {
		t := &s.texts[i]
		m.SortKeys += bytesOf(t.docs) + bytesOf(t.all) + bytesOf(t.ends)
	}
	for i := range s.stored {
		m.DocTable += s.stored[i].bytes()
	}
	m.Bytes += m.DocTable + m.Keys + m.Positions + m.SortKeys
	m.Bytes += bytesOf(s.names.text) + s.names.ends.bytes() + bytesOf(s.names.starts) + bytesOf(s.names.posts)
	m.Bytes += bytesOf(l.docs) + l.marks.bytes() + l.docEnds.bytes() + l.placeEnds.bytes() + 2*bytesOf(s.marks.known)
	m.Bytes += l.aids
	for i := range s.columns {
		c := &s.columns[i]
		m.Bytes += bytesOf(c.numbers) + bytesOf(c.nodes) + bytesOf(c.order)
		if !c.single {
			m.Bytes += bytesOf(c.docs)
		}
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
func (s *segment) view() view {
	s.shared = true
	v := view{segment: s, n: s.len()}
	if s.living < v.n {
		v.dead = s.dead
	}
	if s.journal != nil || s.expected {
		seen := *s
		seen.columns, seen.texts = slices.Clone(s.columns), slices.Clone(s.texts)
		seen.stored = slices.Clone(s.stored)
		for i := 0; i < len(s.columns) && s.expected; i++ { // they are filled in when documents come to life
			seen.columns[i].nodes = slices.Clone(s.columns[i].nodes)
		}
		v.segment = &seen
	}
	return v
}
