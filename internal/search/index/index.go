package index

import (
	"math/rand/v2"
	"slices"
	"sync"
	"sync/atomic"

	"vermilion/internal/base/crash"
	"vermilion/internal/search/schema"
	"vermilion/internal/search/segment"
	"vermilion/internal/vector/hnsw"
)

// Index is an inverted index over a set of documents: immutable segments plus one open segment with a write buffer. It
// is safe for concurrent use.
type Index struct {
	schema       *schema.Schema
	textFields   []textField // by field number
	format       segment.PostingFormat
	noStemFields segment.FieldMask // the NOSTEM fields
	stopWords    map[string]bool
	stopFilter   [16]uint64     // Bloom filter with one hash function; it avoids most lookups in stopWords
	vectors      []*VectorField // by field number; nil for fields of other kinds
	graphs       []*hnsw.Graph
	operations   *OperationCounts // may be nil
	synonyms     atomic.Pointer[schema.Synonyms]
	synonymsHash atomic.Uint64
	phrases      atomic.Pointer[synonymPhrases]
	salt         atomic.Uint64 // SipHash key for document fingerprints
	hasChinese   atomic.Bool   // set once a Chinese document was indexed

	failure atomic.Pointer[crash.Panic] // see failure.go; set with the lock held

	mu            sync.Mutex        // guards the fields below; held only for microseconds
	segments      []*managedSegment // in document ID order; the last segment is the open segment
	keys          keyTable
	keyExpiry     expiryHeap   // when documents expire
	fieldExpiry   expiryHeap   // when the next field of a document expires
	nextExpiry    atomic.Int64 // earliest time in both heaps; read without the lock
	nextID        uint64
	idle          idleState
	snapshots     snapshotTracker
	restore       restoreState
	mergeCheckDue bool // a flush or merge may be due
	merging       bool
	mergesDone    sync.Cond // uses mu; signaled when merging becomes false
	closed        bool

	accounting accounting
}

// New returns an empty index for a schema. The caller must Close it.
func New(s *schema.Schema) *Index {
	ix := &Index{
		schema: s, textFields: make([]textField, len(s.Fields)), vectors: make([]*VectorField, len(s.Fields)),
		nextID: 1, stopWords: map[string]bool{}, segments: []*managedSegment{newOpenSegment(len(s.Fields))},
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
		segment.Bitset(ix.stopFilter[:]).Add(bit)
	}
	ix.SetSynonyms(s.Synonyms)
	// singleInfos collects the PostingInfo values that a term can have if it occurs only once in a document.
	texts, singleInfos := 0, segment.InfoTable{}
	for i, f := range s.Fields {
		switch f.Kind {
		case schema.Text:
			ix.addTextField(i, texts, &singleInfos)
			texts++
		case schema.Vectors:
			ix.vectors[i] = newVectorField(f.Vector)
			if g := ix.vectors[i].Graph; !g.Options().Flat {
				g.OnLinkPanic(ix.fail)
				ix.graphs = append(ix.graphs, g)
			}
		}
	}
	ix.format = segment.PostingFormat{Singles: slices.Clip(singleInfos.Infos), NoFrequencies: s.NoFrequencies}
	return ix
}

// stopBit returns a token's bit in stopFilter.
func (ix *Index) stopBit(h tokenHash) uint16 { return uint16(h.high % uint32(64*len(ix.stopFilter))) }

// Schema returns the schema that the index was created with. It must not be modified.
func (ix *Index) Schema() *schema.Schema { return ix.schema }

// Synonyms returns the current synonym groups. They must not be modified.
func (ix *Index) Synonyms() *schema.Synonyms { return ix.synonyms.Load() }

// SetSynonyms replaces the synonym groups. Documents that are already indexed are affected only when they are passed to
// Put again.
func (ix *Index) SetSynonyms(s schema.Synonyms) {
	ix.synonyms.Store(&s)
	ix.synonymsHash.Store(s.Fingerprint())
}

// HasChinese reports whether any document was ever tokenized as Chinese.
func (ix *Index) HasChinese() bool { return ix.hasChinese.Load() }

// IsStopWord reports whether a token is excluded from the index.
func (ix *Index) IsStopWord(token []byte) bool { return ix.stopWords[string(token)] }

// TextFieldMask returns the mask of the TEXT fields with the given field numbers.
func (ix *Index) TextFieldMask(fields []int) (mask segment.FieldMask) {
	for _, f := range fields {
		mask = mask.Or(ix.textFields[f].mask)
	}
	return mask
}

// NoStemFields returns the mask of the TEXT fields that are declared with NOSTEM.
func (ix *Index) NoStemFields() segment.FieldMask { return ix.noStemFields }

// Put adds a document or replaces the document with the same key. If the indexed content is unchanged, Put only updates
// the expiry times.
//
// If a value is invalid, such as a vector of the wrong size, Put returns a *FieldError and deletes the previous
// version. An invalid GEOSHAPE value is an exception: Put returns the error, but indexes the document without that
// value.
//
// A panic during analysis is returned as a *crash.Panic. If the index has failed, now or earlier, the error is
// ErrFailed.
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
	unchanged, restorable := ix.isUnchanged(doc, fingerprint)
	if unchanged || (restorable && ix.restoreDoc(doc, fingerprint)) {
		return nil
	}
	d, err := ix.prepare(doc)
	if err != nil {
		ix.Delete(doc.Key)
		return err
	}
	defer d.release()
	d.Fingerprint = fingerprint
	// Clear the fingerprint, so that a later Put of the same content reports the error again instead of being skipped.
	if d.shapeErr != nil {
		d.Fingerprint = 0
	}
	ix.insert(doc, d)
	if d.shapeErr != nil {
		return d.shapeErr
	}
	return nil
}

// insert adds an analyzed document to the open segment and deletes its previous version.
func (ix *Index) insert(doc *Document, d *analyzedDoc) {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	if ix.Failure() != nil {
		return
	}
	ix.deleteLocked(doc.Key)
	s := ix.openSegment()
	if !s.canAdd(d) {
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

// register records a live document in the key table and the expiry heaps, and as the owner of its vectors. The caller
// must hold the lock.
func (ix *Index) register(id uint64, doc *Document, d *analyzedDoc) {
	for i, vf := range ix.vectors {
		for _, n := range d.Values[i].Nodes {
			vf.owners.set(n, id)
		}
	}
	ix.keys.put(ix, doc.Key, id)
	ix.setExpiry(id, doc)
}

// Delete deletes the document with the given key and reports whether it existed.
func (ix *Index) Delete(key []byte) bool {
	ix.mu.Lock()
	defer ix.unlock()
	defer ix.failOnPanic()
	return ix.deleteLocked(key)
}

// unlock releases the lock after a change. It then does the follow-up work that does not need the lock. It removes
// vectors from the HNSW graphs once their documents are deleted and no snapshot can read them. It also starts the merge
// goroutine if a merge is due.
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

// pendingWork returns the vectors that can be deleted now, and reports whether the caller must start runMerges. The
// caller must hold the lock.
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
	ix.mergeCheckDue = false
	ix.merging = ix.merging || startMerge
	return unused, startMerge
}

// mergeCheckInterval is the number of deletions in a segment after which the index checks again whether a merge is due.
const mergeCheckInterval = 64

// deleteLocked sets the tombstone of the document with the given key and reports whether the document existed.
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

// locate returns the segment and document number for an ID. The document may be deleted. The segment is nil if a merge
// has dropped the document.
func (ix *Index) locate(id uint64) (*managedSegment, uint16) {
	low, high := 0, len(ix.segments)
	for low < high { // find the first segment that starts after id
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

// IsLive reports whether the document version with the given ID is still current: the document was neither deleted nor
// changed in an indexed field.
func (ix *Index) IsLive(id uint64) bool {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	s, doc := ix.locate(id)
	return s != nil && !s.IsDeleted(doc)
}

// ID returns the ID of the live document with the given key, or 0 if there is none.
func (ix *Index) ID(key []byte) uint64 {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	return ix.keys.find(ix, key)
}

// Key returns the key of the live document with the given ID, or nil if there is none.
func (ix *Index) Key(id uint64) []byte {
	ix.mu.Lock()
	defer ix.mu.Unlock()
	if s, doc := ix.locate(id); s != nil && !s.IsDeleted(doc) {
		return s.Key(doc)
	}
	return nil
}

// Close frees the index's memory. No documents may be put or deleted afterwards. Searches that are still running may
// return incomplete results.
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
