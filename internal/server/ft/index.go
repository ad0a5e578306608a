package ft

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cmp"
	"errors"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/search"
	"vermilion/internal/search/schema"
	"vermilion/internal/vector/background"
)

const tagField = schema.Tag

// index is what FT.CREATE has made.
type index struct {
	name       string
	aliases    []string
	routes     []string                 // the prefixes under which Search.prefixes has it
	definition [][][]byte               // the commands that made it: FT.CREATE, then FT.ALTER
	before     [][][]byte               // of the one that answers until FT.CREATE ... REPLACE is done; or nil
	editions   []*edition               // what it knows, in some forms; see answering
	former     []*edition               // whose place others have taken, and which searches still use
	watches    atomic.Pointer[[]*watch] // nil: there are none; see watches
	turnsLeft  atomic.Int32             // until it leaves the activeSet
	measured   atomic.Int64             // its share of Search.memory
	uses       atomic.Int64
	dialects   dialects     // of queries about it
	lastUse    atomic.Int64 // Unix ms, of an index that goes when nobody uses it
	panics     panicLog
	account    *search.Account // that its editions report their memory to
	vectors    *background.Workers
	operations *search.OperationCounts // that they count their work in

	// skipsKeys says that it was created with SKIPINITIALSCAN, and hasSkipped that a later scan may have added the keys
	// that it had left out. They are written with the gate closed.
	skipsKeys, hasSkipped bool

	commandBytes, aliasBytes int // see definitionBytes
}

// edition is an index filled by one schema. FT.ALTER, and FT.CREATE with REPLACE, begin another one, which is filled
// beside the old one. That goes on answering until the new one is complete.
type edition struct {
	schema   *schema.Schema
	core     *search.Index
	reader   *documentReader
	failures *failures
	vectors  *background.Workers
	matchers matchers
	writes   keyspace.SeqLock // see snapshot.go
	replaces bool             // FT.CREATE ... REPLACE began it: until it is complete it is for no query
	refilled time.Time        // when Refill began it; zero: a command did
	stopped  bool             // it is for no query, and will not be complete: see abandon

	scan  *scan        // that fills it; nil: it is complete
	users atomic.Int64 // searches that use it, and one more until it is dropped
	busy  atomic.Int64 // searches that run
	spent atomic.Int64 // on indexing documents, in ns
	gone  bool         // it was dropped; written with the gate closed
	// partly is how much of the keys, from 0 to 1, it knows because there was no memory for all; 0 if it was not so.
	// Written with the gate closed.
	partly float64

	panics          *panicLog   // that of its index
	failureReported atomic.Bool // see reportFailure

	schemaBytes int // see definitionBytes
}

func newEdition(s *schema.Schema) (*edition, error) {
	r, err := newDocumentReader(s)
	if err != nil {
		return nil, err
	}
	e := &edition{schema: s, core: search.New(s), reader: r, failures: new(failures), schemaBytes: sizeOfSchema(s)}
	e.users.Store(1)
	return e, nil
}

// newEdition makes an edition for the index, without adding it.
func (ix *index) newEdition(s *schema.Schema) (*edition, error) {
	e, err := newEdition(s)
	if err != nil {
		return nil, errors.New(withIndex(err, ix.name))
	}
	e.panics, e.vectors = &ix.panics, ix.vectors
	e.core.SetAccount(ix.account)
	e.core.SetOperationCounts(ix.operations)
	return e, nil
}

// hold keeps the edition's memory until release, for work outside the gate. Inside the gate.
func (e *edition) hold() { e.users.Add(1) }

func (e *edition) release() {
	if e.users.Add(-1) == 0 {
		e.core.Close()
		e.matchers.close()
	}
}

// alive says whether a hit is still what the index has found; its key must be locked.
func (e *edition) alive(h *search.Hit) bool { return !e.gone && e.core.IsLive(h.ID) }

// answering is the edition that answers queries.
func (ix *index) answering() *edition { return ix.editions[0] }

// newest is the edition with the schema as it should be.
func (ix *index) newest() *edition { return ix.editions[len(ix.editions)-1] }

// drop gives all memory back when the last search has ended; the gate must be closed.
func (ix *index) drop() {
	for _, e := range slices.Concat(ix.former, ix.editions) {
		e.gone = true
		e.leave()
	}
	ix.former, ix.editions = nil, nil
}

// leave has nothing fill the edition any more, nor keep it; the gate must be closed.
func (e *edition) leave() {
	if e.scan != nil {
		delete(e.scan.editions, e)
	}
	e.core.SetAccount(nil) // the next write may need the memory, before the last search has ended
	e.release()
}

// covers says whether the name of a key begins as it should.
func (e *edition) covers(key []byte) bool {
	return !e.stopped && slices.ContainsFunc(e.schema.Prefixes, func(p string) bool {
		return len(key) >= len(p) && strings.HasPrefix(string(key[:len(p)]), p)
	})
}

// update has the edition know a key as it is now, under the lock of its shard. An error is why it could not be indexed.
func (e *edition) update(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) error {
	if e.failed() {
		return nil
	}
	w.BeginWrite(&e.writes)
	began := time.Now()
	err := e.put(w, db, k)
	e.spent.Add(int64(time.Since(began)))
	if e.failed() {
		e.reportFailure(k.Name)
		return nil // reportFailure has counted it
	}
	if err != nil {
		e.reportPanic(k.Name, err)
	}
	return err
}

// put reads a key and adds it to the edition, or removes it if it is no valid document.
func (e *edition) put(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) (err error) {
	d := documents.Get().(*document)
	defer documents.Put(d)
	var has bool
	if p := crash.Catch(func() { has, err = e.reader.read(w, db, k, d) }); p != nil {
		err = p
	}
	if err != nil || !has {
		e.core.Delete(k.Name)
		return err
	}
	err = e.core.Put(&d.Document)
	for _, g := range e.core.Graphs() {
		e.vectors.Link(g, &w.Debt)
	}
	if await := e.core.Backpressure(); await != nil {
		w.Backpressure = await
	}
	return err
}

// update has an edition know a key that has changed. Failures count only for the newest edition: it shares them with
// those that it will replace.
func (ix *index) update(e *edition, w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) {
	if err := e.update(w, db, k); err != nil && e == ix.newest() {
		e.failures.note(e, k.Name, err, false)
	}
}

// failures are documents that could not be indexed.
type failures struct {
	mu     sync.Mutex
	last   failure
	fields map[string]failure // by the name of the field
	early  map[string]bool    // keys that were written while the index is filled, and that the scan may find again
}

// failure is the last of some.
type failure struct {
	count     int
	text, key string
}

func (f *failure) note(text, key string) { *f = failure{f.count + 1, text, key} }

// note counts a document that could not be indexed. scanned says that the scan has found it, and not a write.
func (f *failures) note(e *edition, key []byte, err error, scanned bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case scanned && f.early[string(key)]:
		return
	case !scanned && e.scan != nil:
		if f.early == nil {
			f.early = map[string]bool{}
		}
		f.early[string(key)] = true
	}
	f.last.note(err.Error(), string(key))
	if of, ok := err.(*search.FieldError); ok {
		if f.fields == nil {
			f.fields = map[string]failure{}
		}
		name := e.schema.Fields[of.Field].Name
		field := f.fields[name]
		field.note(of.Text, string(key))
		f.fields[name] = field
	}
}

// noteIndex counts a failure that is not about one field. key is nil if no key was involved.
func (f *failures) noteIndex(text string, key []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last.note(text, cmp.Or(string(key), "N/A"))
}

// filled notes that the scan has ended.
func (f *failures) filled() {
	f.mu.Lock()
	f.early = nil
	f.mu.Unlock()
}

// get returns the failures of a field; of all, if the name is "".
func (f *failures) get(field string) failure {
	f.mu.Lock()
	defer f.mu.Unlock()
	if field == "" {
		return f.last
	}
	return f.fields[field]
}
