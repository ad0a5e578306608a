package registry

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/index"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/vector/background"
)

// Generation is an index filled by one schema. FT.ALTER, and FT.CREATE with REPLACE, begin another one, which is filled
// beside the old one. That goes on answering until the new one is complete.
type Generation struct {
	Schema       *schema.Schema
	Core         *index.Index
	Reader       *document.Reader
	failures     *failures
	vectors      *background.Workers
	matchers     matcherPool
	writes       keyspace.SeqLock // see snapshot.go
	replacement  bool             // FT.CREATE ... REPLACE began it: until it is complete it is for no query
	rebuildStart time.Time        // when Refill began it; zero: a command did
	abandoned    bool             // it is for no query, and will not be complete: see abandon

	backfill     *backfill    // that fills it; nil: it is complete
	refs         atomic.Int64 // searches that use it, and one more until it is dropped
	running      atomic.Int64 // searches that run
	indexingTime atomic.Int64 // on indexing documents, in ns
	dropped      bool         // it was dropped; written with the gate closed
	// partialProgress is how much of the keys, from 0 to 1, it knows because there was no memory for all; 0 if it was
	// not so. Written with the gate closed.
	partialProgress float64

	panics          *panicLog   // that of its index
	failureReported atomic.Bool // see reportFailure

	schemaBytes int // see definitionBytes
}

func newGeneration(s *schema.Schema) (*Generation, error) {
	r, err := document.NewReader(s)
	if err != nil {
		return nil, err
	}
	g := &Generation{Schema: s, Core: index.New(s), Reader: r, failures: new(failures), schemaBytes: sizeOfSchema(s)}
	g.refs.Store(1)
	return g, nil
}

// newGeneration makes an edition for the index, without adding it.
func (ix *Index) newGeneration(s *schema.Schema) (*Generation, error) {
	g, err := newGeneration(s)
	if err != nil {
		return nil, errors.New(withIndexName(err, ix.Name))
	}
	g.panics, g.vectors = &ix.panics, ix.vectors
	g.Core.SetAccount(ix.account)
	g.Core.SetOperationCounts(ix.operations)
	return g, nil
}

// Retain keeps the edition's memory until release, for work outside the gate. Inside the gate.
func (g *Generation) Retain() { g.refs.Add(1) }

func (g *Generation) Release() {
	if g.refs.Add(-1) == 0 {
		g.Core.Close()
		g.matchers.close()
	}
}

// IsLive says whether a hit is still what the index has found; its key must be locked.
func (g *Generation) IsLive(h *exec.Hit) bool { return !g.dropped && g.Core.IsLive(h.ID) }

// retire has nothing fill the edition any more, nor keep it; the gate must be closed.
func (g *Generation) retire() {
	if g.backfill != nil {
		delete(g.backfill.generations, g)
	}
	g.Core.SetAccount(nil) // the next write may need the memory, before the last search has ended
	g.Release()
}

// Covers says whether the name of a key begins as it should.
func (g *Generation) Covers(key []byte) bool {
	return !g.abandoned && slices.ContainsFunc(g.Schema.Prefixes, func(p string) bool {
		return len(key) >= len(p) && strings.HasPrefix(string(key[:len(p)]), p)
	})
}

// update has the edition know a key as it is now, under the lock of its shard. An error is why it could not be indexed.
func (g *Generation) update(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) error {
	if g.Failed() {
		return nil
	}
	w.BeginWrite(&g.writes)
	began := time.Now()
	err := g.put(w, db, k)
	g.indexingTime.Add(int64(time.Since(began)))
	if g.Failed() {
		g.reportFailure(k.Name)
		return nil // reportFailure has counted it
	}
	if err != nil {
		g.reportPanic(k.Name, err)
	}
	return err
}

// put reads a key and adds it to the edition, or removes it if it is no valid document.
func (g *Generation) put(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) (err error) {
	d := document.NewBuffer()
	defer d.Release()
	var has bool
	if p := crash.Catch(func() { has, err = g.Reader.Read(w, db, k, d) }); p != nil {
		err = p
	}
	if err != nil || !has {
		g.Core.Delete(k.Name)
		return err
	}
	err = g.Core.Put(&d.Document)
	for _, graph := range g.Core.Graphs() {
		g.vectors.Link(graph, &w.Debt)
	}
	if await := g.Core.Backpressure(); await != nil {
		w.Backpressure = await
	}
	return err
}

// Backfilling reports whether a backfill is adding the existing keys to the generation. Inside the gate.
func (g *Generation) Backfilling() bool { return g.backfill != nil }

// Partial reports whether the generation lacks documents because its backfill ran out of memory. Inside the gate.
func (g *Generation) Partial() bool { return g.partialProgress != 0 }

// Replacing reports whether the generation comes from FT.CREATE ... REPLACE and awaits its cutover. Inside the gate.
func (g *Generation) Replacing() bool { return g.replacement }

// Dropped reports whether the generation was dropped with its index, or discarded by a rebuild. Inside the gate.
func (g *Generation) Dropped() bool { return g.dropped }

// IndexName returns the name of the index that the generation belongs to.
func (g *Generation) IndexName() string { return g.panics.index }

// BeginQuery counts a query as running, for INFO, until the matching call of EndQuery.
func (g *Generation) BeginQuery() { g.running.Add(1) }

// EndQuery undoes BeginQuery.
func (g *Generation) EndQuery() { g.running.Add(-1) }

// Failures returns the indexing failures of a field, or of the whole index if field is "".
func (g *Generation) Failures(field string) Failure { return g.failures.get(field) }
