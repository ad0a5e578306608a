package search

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/search/schema"
	"vermilion/internal/vector/hnsw"
)

// Index is what is known of some documents. All methods may be called at the same time.
type Index struct {
	schema      *schema.Schema
	textFields  []textField // by field
	marking     marking
	noStems     fieldSet // fields in which words are found as they are only
	stopWords   map[string]bool
	mayStop     [16]uint64 // a bit for each of stopWords, where its digest says
	vectors     []*vectors // by field; nil for others
	graphs      []*hnsw.Graph
	operations  *OperationCounts // may be nil
	synonyms    atomic.Pointer[schema.Synonyms]
	synonymsSum atomic.Uint64
	salt        atomic.Uint64 // of sums
	hasChinese  atomic.Bool   // a document in that language was put

	failure atomic.Pointer[crash.Panic] // see failure.go; set with the lock held

	mu       sync.Mutex // of all that follows; a leaf, held for some microseconds
	segments []*segment // in the order of their documents
	keys     keys
	ends     deadlines    // when documents expire
	losses   deadlines    // when they lose a field
	due      atomic.Int64 // no document expires or loses a field before; read without the lock
	nextID   uint64
	rest     rest
	searches searches
	saved    savedDocuments
	review   bool // there may be something to pack
	packing  bool
	packed   sync.Cond // of mu: packing has ended
	closed   bool

	accounting accounting
}

// New makes an empty index, which Close frees.
func New(s *schema.Schema) *Index {
	ix := &Index{
		schema: s, textFields: make([]textField, len(s.Fields)), vectors: make([]*vectors, len(s.Fields)),
		nextID: 1, stopWords: map[string]bool{}, segments: []*segment{newSegment(len(s.Fields))},
	}
	ix.packed.L = &ix.mu
	ix.salt.Store(rand.Uint64())
	words := s.StopWords
	if words == nil {
		words = schema.DefaultStopWords
	}
	for _, w := range words {
		bit := ix.stopBit(digestOf([]byte(w)))
		ix.stopWords[w] = true
		set(ix.mayStop[:]).add(bit)
	}
	ix.SetSynonyms(s.Synonyms)
	texts, singles := 0, marks{}
	for i, f := range s.Fields {
		switch f.Kind {
		case schema.Text:
			ix.addTextField(i, texts, &singles)
			texts++
		case schema.Vectors:
			ix.vectors[i] = newVectors(f.Vector)
			if g := ix.vectors[i].Graph; !g.Options().Flat {
				g.OnLinkPanic(ix.fail)
				ix.graphs = append(ix.graphs, g)
			}
		}
	}
	ix.marking = marking{slices.Clip(singles.known), s.NoFrequencies}
	return ix
}

func (ix *Index) stopBit(d digest) uint16 { return uint16(d.high % uint32(64*len(ix.mayStop))) }

// SetSynonyms says which words mean the same. Documents that the index has are found by that when they are put again.
func (ix *Index) SetSynonyms(s schema.Synonyms) {
	ix.synonyms.Store(&s)
	ix.synonymsSum.Store(s.Fingerprint())
}

// Put adds a document, or replaces the one with its key. After an error, a *FieldError for a value such as a vector of
// another length, the index has no document with that key; but if a shape is none, it has one without the shape. A
// document that is there as it is stays as it is.
//
// A panic while the document is analyzed is returned as a *crash.Panic. If the index has failed, now or earlier, the
// error is ErrFailed.
func (ix *Index) Put(doc *Document) (err error) {
	if ix.Failure() == nil {
		ix.contain(func() { err = ix.put(doc) })
	}
	if ix.Failure() != nil {
		return ErrFailed
	}
	return err
}

func (ix *Index) put(doc *Document) error {
	sum := ix.sum(doc)
	if has, saved := ix.has(doc, sum); has || saved && ix.revive(doc, sum) {
		return nil
	}
	d, err := ix.draft(doc)
	if err != nil {
		ix.Delete(doc.Key)
		return err
	}
	defer d.release()
	d.sum = sum
	if d.flaw != nil { // which has to be told each time
		d.sum = 0
	}
	ix.insert(doc, d)
	if d.flaw != nil {
		return d.flaw
	}
	return nil
}

// insert adds an analyzed document to the last segment, in place of its previous version.
func (ix *Index) insert(doc *Document, d *draft) {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	if ix.Failure() != nil {
		return
	}
	ix.forget(doc.Key)
	s := ix.segments[len(ix.segments)-1]
	if !s.takes(d) {
		s = s.successor()
		ix.seal(s)
	}
	terms := s.words
	s.add(d, ix.nextID)
	ix.countOperations(doc, d, s.words-terms)
	ix.enter(ix.nextID, doc, d)
	ix.nextID++
	ix.changed(s)
}

// enter has a document that lives in a segment be found by its key, its vectors and its times. It needs the lock.
func (ix *Index) enter(id uint64, doc *Document, d *draft) {
	for i, in := range ix.vectors {
		for _, n := range d.columns[i].nodes {
			in.owners.set(n, id)
		}
	}
	ix.keys.put(ix, doc.Key, id)
	ix.schedule(id, doc)
}

// Graphs are those of vectors that want to be linked: whoever has put a document sees to it.
func (ix *Index) Graphs() []*hnsw.Graph { return ix.graphs }

// Delete removes the document with a key and says whether there was one.
func (ix *Index) Delete(key []byte) bool {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	return ix.forget(key)
}

// unlock ends a change. What is left to do because of it happens without the lock.
func (ix *Index) unlock() {
	unused, pack := ix.pendingWork()
	ix.report()
	ix.mu.Unlock()
	for _, r := range unused {
		ix.contain(func() { ix.vectors[r.field].Delete(hnsw.Node(r.node)) })
	}
	if len(unused) > 0 {
		ix.locked(ix.report)
	}
	if pack {
		go crash.Guarded(ix.pack)()
	}
}

// pendingWork returns the vectors that can be deleted now, and whether the caller must start pack. It needs the lock.
func (ix *Index) pendingWork() (unused []retired, pack bool) {
	defer ix.failOnPanic()
	unused = ix.searches.unused()
	for _, r := range unused {
		ix.vectors[r.field].retired--
	}
	unused = slices.DeleteFunc(unused, func(r retired) bool {
		return ix.vectors[r.field].owners.of(hnsw.Node(r.node)) != r.owner
	})
	pack = ix.review && !ix.packing && !ix.closed && len(ix.toPack()) > 0
	ix.review, ix.packing = false, ix.packing || pack
	return unused, pack
}

// reviewEvery is after how many deaths in a segment the index looks whether there is something to pack.
const reviewEvery = 64

// forget has the document with a key die, if there is one.
func (ix *Index) forget(key []byte) bool {
	id := ix.keys.take(ix, key)
	if id == 0 {
		return false
	}
	ix.schedule(id, &Document{})
	s, doc := ix.locate(id)
	s.kill(doc)
	ix.review = ix.review || s.living%reviewEvery == 0 || s.living < reviewEvery
	for field := range ix.vectors {
		if ix.vectors[field] != nil {
			c := &s.columns[field]
			from, to := c.entries(doc)
			ix.searches.retire(field, c.nodes[from:to], id)
			ix.vectors[field].retired += to - from
		}
	}
	ix.changed(s)
	return true
}

// locate returns where a document is, or nil if it is no more. It may be dead.
func (ix *Index) locate(id uint64) (*segment, uint16) {
	low, high := 0, len(ix.segments)
	for low < high { // the first segment that begins behind the document
		if middle := (low + high) / 2; ix.segments[middle].len() == 0 || ix.segments[middle].firstID > id {
			high = middle
		} else {
			low = middle + 1
		}
	}
	if low == 0 {
		return nil, 0
	}
	if doc, found := ix.segments[low-1].find(id); found {
		return ix.segments[low-1], doc
	}
	return nil, 0
}

// IsLive says whether what a hit has found is still so: the document was neither changed in an indexed field nor
// deleted.
func (ix *Index) IsLive(id uint64) bool {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	s, doc := ix.locate(id)
	return s != nil && !s.isDead(doc)
}

// Tags returns the values of a TAG field that documents have, in order.
func (sn *Snapshot) Tags(field int) [][]byte {
	s := sn.ix.begin(&Options{Snapshot: sn})
	defer s.end()
	var tags [][]byte
	for _, name := range s.spread(ofTags+field, nil, func([]byte) bool { return true }, -1) {
		for _, at := range name {
			v := &s.views[at.v]
			if slices.ContainsFunc(s.listAt(at.v, at.i).docs, func(doc uint16) bool { return !v.isDead(doc) }) {
				tags = append(tags, at.name[kindBytes:])
				break
			}
		}
	}
	return tags
}

// NumDocs is how many the index has.
func (ix *Index) NumDocs() (n int) {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	for _, s := range ix.segments {
		n += s.living
	}
	return n
}

// Stats returns the figures for FT.INFO.
func (ix *Index) Stats() Stats {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	defer ix.failOnPanic()
	keys, deadlines := ix.keys.bytes(), ix.ends.bytes()+ix.losses.bytes()
	stats := Stats{MaxID: int(ix.nextID) - 1, Memory: Memory{Bytes: keys + deadlines, Keys: keys, DocTable: deadlines}}
	for _, s := range ix.segments {
		stats.Documents += s.living
		stats.Deleted += s.len() - s.living
		stats.Add(s.memory())
		stats.Records += s.records
		stats.Terms = max(stats.Terms, s.words)
	}
	for _, in := range ix.vectors {
		if in != nil {
			stats.Vectors += in.bytes()
		}
	}
	stats.Bytes += stats.Vectors
	return stats
}

// rest is since when no document has come.
type rest struct {
	nextID uint64
	since  time.Time
}

const (
	restsAfter   = 500 * time.Millisecond
	largeJournal = 1 << 20 // bytes
	manyOpen     = 1 << 11 // documents
)

// Maintain has a large open segment packed if no document has come for a while, so that it takes less memory and is
// searched more quickly. It also releases memory of deleted documents that no further change would release. It is to
// be called a few times a second.
func (ix *Index) Maintain(now time.Time) {
	for _, in := range ix.vectors {
		if in != nil && ix.Failure() == nil {
			ix.contain(func() { in.Trim() })
		}
	}
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	if ix.rest.nextID != ix.nextID {
		ix.rest = rest{ix.nextID, now}
	}
	ix.recountAll() // the limit may have changed, and searches add to the memory of a write buffer
	s := ix.openSegment()
	large := s.len() >= manyOpen || s.journal.bytes()+s.journal.tokens.bytes() >= largeJournal
	atRest := now.Sub(ix.rest.since) >= restsAfter
	worthIt := atRest && (large || ix.hasGarbage(s, minGarbageAtRest))
	if worthIt || ix.buffersExceed(tidyBuffersShare) || ix.isNearLimit() && ix.hasGarbage(s, minGarbageNearLimit) {
		ix.seal(newSegment(len(ix.schema.Fields)))
	}
}

// Close frees the index's memory. Documents must not be put or deleted any more; searches that still run find less.
func (ix *Index) Close() {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	ix.closed = true
	ix.setAccount(nil)
	for _, in := range ix.vectors {
		if in != nil {
			in.Close()
		}
	}
}
