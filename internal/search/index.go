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
	schema       *schema.Schema
	textFields   []textField // by field
	format       PostingFormat
	noStemFields FieldMask // fields in which words are found as they are only
	stopWords    map[string]bool
	stopFilter   [16]uint64     // a bit for each of stopWords, where its digest says
	vectors      []*VectorField // by field; nil for others
	graphs       []*hnsw.Graph
	operations   *OperationCounts // may be nil
	synonyms     atomic.Pointer[schema.Synonyms]
	synonymsHash atomic.Uint64
	salt         atomic.Uint64 // of sums
	hasChinese   atomic.Bool   // a document in that language was put

	failure atomic.Pointer[crash.Panic] // see failure.go; set with the lock held

	mu            sync.Mutex // of all that follows; a leaf, held for some microseconds
	segments      []*Segment // in the order of their documents
	keys          keyTable
	keyExpiry     expiryHeap   // when documents expire
	fieldExpiry   expiryHeap   // when they lose a field
	nextExpiry    atomic.Int64 // no document expires or loses a field before; read without the lock
	nextID        uint64
	idle          idleState
	snapshots     snapshotTracker
	restore       restoreState
	mergeCheckDue bool // there may be something to pack
	merging       bool
	mergesDone    sync.Cond // of mu: packing has ended
	closed        bool

	accounting accounting
}

// New makes an empty index, which Close frees.
func New(s *schema.Schema) *Index {
	ix := &Index{
		schema: s, textFields: make([]textField, len(s.Fields)), vectors: make([]*VectorField, len(s.Fields)),
		nextID: 1, stopWords: map[string]bool{}, segments: []*Segment{NewSegment(len(s.Fields))},
	}
	ix.mergesDone.L = &ix.mu
	ix.salt.Store(rand.Uint64())
	words := s.StopWords
	if words == nil {
		words = schema.DefaultStopWords
	}
	for _, w := range words {
		bit := ix.stopBit(hashToken([]byte(w)))
		ix.stopWords[w] = true
		Bitset(ix.stopFilter[:]).Add(bit)
	}
	ix.SetSynonyms(s.Synonyms)
	texts, singles := 0, InfoTable{}
	for i, f := range s.Fields {
		switch f.Kind {
		case schema.Text:
			ix.addTextField(i, texts, &singles)
			texts++
		case schema.Vectors:
			ix.vectors[i] = newVectorField(f.Vector)
			if g := ix.vectors[i].Graph; !g.Options().Flat {
				g.OnLinkPanic(ix.fail)
				ix.graphs = append(ix.graphs, g)
			}
		}
	}
	ix.format = PostingFormat{slices.Clip(singles.Infos), s.NoFrequencies}
	return ix
}

func (ix *Index) stopBit(h tokenHash) uint16 { return uint16(h.high % uint32(64*len(ix.stopFilter))) }

// SetSynonyms says which words mean the same. Documents that the index has are found by that when they are put again.
func (ix *Index) SetSynonyms(s schema.Synonyms) {
	ix.synonyms.Store(&s)
	ix.synonymsHash.Store(s.Fingerprint())
}

// Put adds a document, or replaces the one with its key. After an error, a *FieldError for a value such as a vector of
// another length, the index has no document with that key; but if a shape is none, it has one without the shape. A
// document that is there as it is stays as it is.
//
// A panic while the document is analyzed is returned as a *crash.Panic. If the index has failed, now or earlier, the
// error is ErrFailed.
func (ix *Index) Put(doc *Document) (err error) {
	if ix.Failure() == nil {
		ix.guard(func() { err = ix.put(doc) })
	}
	if ix.Failure() != nil {
		return ErrFailed
	}
	return err
}

func (ix *Index) put(doc *Document) error {
	fingerprint := ix.fingerprint(doc)
	if unchanged, restorable := ix.isUnchanged(doc, fingerprint); unchanged || restorable && ix.restoreDoc(doc, fingerprint) {
		return nil
	}
	d, err := ix.prepare(doc)
	if err != nil {
		ix.Delete(doc.Key)
		return err
	}
	defer d.release()
	d.Fingerprint = fingerprint
	if d.shapeErr != nil { // which has to be told each time
		d.Fingerprint = 0
	}
	ix.insert(doc, d)
	if d.shapeErr != nil {
		return d.shapeErr
	}
	return nil
}

// insert adds an analyzed document to the last segment, in place of its previous version.
func (ix *Index) insert(doc *Document, d *analyzedDoc) {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	if ix.Failure() != nil {
		return
	}
	ix.deleteLocked(doc.Key)
	s := ix.segments[len(ix.segments)-1]
	if !s.hasRoomFor(d) {
		s = s.successor()
		ix.seal(s)
	}
	terms := s.TextTerms
	s.add(d, ix.nextID)
	ix.countOperations(doc, d, s.TextTerms-terms)
	ix.register(ix.nextID, doc, d)
	ix.nextID++
	ix.segmentChanged(s)
}

// register has a document that lives in a segment be found by its key, its vectors and its times. It needs the lock.
func (ix *Index) register(id uint64, doc *Document, d *analyzedDoc) {
	for i, vf := range ix.vectors {
		for _, n := range d.Values[i].Nodes {
			vf.owners.set(n, id)
		}
	}
	ix.keys.put(ix, doc.Key, id)
	ix.setExpiry(id, doc)
}

// Graphs are those of vectors that want to be linked: whoever has put a document sees to it.
func (ix *Index) Graphs() []*hnsw.Graph { return ix.graphs }

// Delete removes the document with a key and says whether there was one.
func (ix *Index) Delete(key []byte) bool {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	return ix.deleteLocked(key)
}

// unlock ends a change. What is left to do because of it happens without the lock.
func (ix *Index) unlock() {
	unused, startMerge := ix.pendingWork()
	ix.report()
	ix.mu.Unlock()
	for _, r := range unused {
		ix.guard(func() { ix.vectors[r.field].Delete(hnsw.Node(r.node)) })
	}
	if len(unused) > 0 {
		ix.locked(ix.report)
	}
	if startMerge {
		go crash.Guarded(ix.runMerges)()
	}
}

// pendingWork returns the vectors that can be deleted now, and whether the caller must start pack. It needs the lock.
func (ix *Index) pendingWork() (unused []retiredVector, startMerge bool) {
	defer ix.failOnPanic()
	unused = ix.snapshots.takeUnreferenced()
	for _, r := range unused {
		ix.vectors[r.field].retired--
	}
	unused = slices.DeleteFunc(unused, func(r retiredVector) bool {
		return ix.vectors[r.field].owners.Get(hnsw.Node(r.node)) != r.owner
	})
	startMerge = ix.mergeCheckDue && !ix.merging && !ix.closed && len(ix.nextMerge()) > 0
	ix.mergeCheckDue, ix.merging = false, ix.merging || startMerge
	return unused, startMerge
}

// mergeCheckInterval is after how many deaths in a segment the index looks whether there is something to pack.
const mergeCheckInterval = 64

// deleteLocked has the document with a key die, if there is one.
func (ix *Index) deleteLocked(key []byte) bool {
	id := ix.keys.remove(ix, key)
	if id == 0 {
		return false
	}
	ix.setExpiry(id, &Document{})
	s, doc := ix.locate(id)
	s.Delete(doc)
	ix.mergeCheckDue = ix.mergeCheckDue || s.LiveDocs%mergeCheckInterval == 0 || s.LiveDocs < mergeCheckInterval
	for field := range ix.vectors {
		if ix.vectors[field] != nil {
			c := &s.Columns[field]
			from, to := c.Entries(doc)
			ix.snapshots.retire(field, c.Nodes[from:to], id)
			ix.vectors[field].retired += to - from
		}
	}
	ix.segmentChanged(s)
	return true
}

// locate returns where a document is, or nil if it is no more. It may be dead.
func (ix *Index) locate(id uint64) (*Segment, uint16) {
	low, high := 0, len(ix.segments)
	for low < high { // the first segment that begins behind the document
		if middle := (low + high) / 2; ix.segments[middle].Len() == 0 || ix.segments[middle].FirstID > id {
			high = middle
		} else {
			low = middle + 1
		}
	}
	if low == 0 {
		return nil, 0
	}
	if doc, found := ix.segments[low-1].Find(id); found {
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
	return s != nil && !s.IsDeleted(doc)
}

// Tags returns the values of a TAG field that documents have, in order.
func (sn *Snapshot) Tags(field int) [][]byte {
	s := sn.Index.begin(&Options{Snapshot: sn})
	defer s.close()
	var tags [][]byte
	for _, refs := range s.scanTerms(KindTag+field, nil, func([]byte) bool { return true }, -1) {
		for _, ref := range refs {
			v := &s.Views[ref.v]
			if slices.ContainsFunc(s.postingsAt(ref.v, ref.ord).Docs, func(doc uint16) bool { return !v.IsDeleted(doc) }) {
				tags = append(tags, ref.term[KindLen:])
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
		n += s.LiveDocs
	}
	return n
}

// Stats returns the figures for FT.INFO.
func (ix *Index) Stats() Stats {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	defer ix.failOnPanic()
	keys, expiries := ix.keys.bytes(), ix.keyExpiry.bytes()+ix.fieldExpiry.bytes()
	stats := Stats{MaxID: int(ix.nextID) - 1, Memory: Memory{Bytes: keys + expiries, Keys: keys, DocTable: expiries}}
	for _, s := range ix.segments {
		stats.Documents += s.LiveDocs
		stats.Deleted += s.Len() - s.LiveDocs
		stats.Add(s.Memory())
		stats.Records += s.Records
		stats.Terms = max(stats.Terms, s.TextTerms)
	}
	for _, vf := range ix.vectors {
		if vf != nil {
			stats.Vectors += vf.bytes()
		}
	}
	stats.Bytes += stats.Vectors
	return stats
}

// idleState is since when no document has come.
type idleState struct {
	nextID uint64
	since  time.Time
}

const (
	idleDelay        = 500 * time.Millisecond
	largeBufferBytes = 1 << 20 // bytes
	largeBufferDocs  = 1 << 11 // documents
)

// Maintain has a large open segment packed if no document has come for a while, so that it takes less memory and is
// searched more quickly. It also releases memory of deleted documents that no further change would release. It is to
// be called a few times a second.
func (ix *Index) Maintain(now time.Time) {
	for _, vf := range ix.vectors {
		if vf != nil && ix.Failure() == nil {
			ix.guard(func() { vf.Trim() })
		}
	}
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	if ix.idle.nextID != ix.nextID {
		ix.idle = idleState{ix.nextID, now}
	}
	ix.updateAllUsage() // the limit may have changed, and searches add to the memory of a write buffer
	s := ix.openSegment()
	large := s.Len() >= largeBufferDocs || s.buffer.bytes()+s.buffer.tokens.bytes() >= largeBufferBytes
	idle := now.Sub(ix.idle.since) >= idleDelay
	worthFlushing := idle && (large || ix.hasGarbage(s, minGarbageWhenIdle))
	if worthFlushing || ix.buffersExceed(idleBuffersDivisor) || ix.isNearLimit() && ix.hasGarbage(s, minGarbageNearLimit) {
		ix.seal(NewSegment(len(ix.schema.Fields)))
	}
}

// Close frees the index's memory. Documents must not be put or deleted any more; searches that still run find less.
func (ix *Index) Close() {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	ix.closed = true
	ix.setAccount(nil)
	for _, vf := range ix.vectors {
		if vf != nil {
			vf.Close()
		}
	}
}
