package registry

import (
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/search"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/vector/background"
)

// Generation is an index filled by one schema. FT.ALTER, and FT.CREATE with REPLACE, begin another one, which is filled
// beside the old one. That goes on answering until the new one is complete.
type Generation struct {
	Schema   *schema.Schema
	Core     *search.Index
	Reader   *document.Reader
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

func newGeneration(s *schema.Schema) (*Generation, error) {
	r, err := document.NewReader(s)
	if err != nil {
		return nil, err
	}
	g := &Generation{Schema: s, Core: search.New(s), Reader: r, failures: new(failures), schemaBytes: sizeOfSchema(s)}
	g.users.Store(1)
	return g, nil
}

// newGeneration makes an edition for the index, without adding it.
func (ix *Index) newGeneration(s *schema.Schema) (*Generation, error) {
	g, err := newGeneration(s)
	if err != nil {
		return nil, errors.New(withIndex(err, ix.Name))
	}
	g.panics, g.vectors = &ix.panics, ix.vectors
	g.Core.SetAccount(ix.account)
	g.Core.SetOperationCounts(ix.operations)
	return g, nil
}

// Retain keeps the edition's memory until release, for work outside the gate. Inside the gate.
func (g *Generation) Retain() { g.users.Add(1) }

func (g *Generation) Release() {
	if g.users.Add(-1) == 0 {
		g.Core.Close()
		g.matchers.close()
	}
}

// IsLive says whether a hit is still what the index has found; its key must be locked.
func (g *Generation) IsLive(h *search.Hit) bool { return !g.gone && g.Core.IsLive(h.ID) }

// leave has nothing fill the edition any more, nor keep it; the gate must be closed.
func (g *Generation) leave() {
	if g.scan != nil {
		delete(g.scan.editions, g)
	}
	g.Core.SetAccount(nil) // the next write may need the memory, before the last search has ended
	g.Release()
}

// Covers says whether the name of a key begins as it should.
func (g *Generation) Covers(key []byte) bool {
	return !g.stopped && slices.ContainsFunc(g.Schema.Prefixes, func(p string) bool {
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
	g.spent.Add(int64(time.Since(began)))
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
func (g *Generation) Backfilling() bool { return g.scan != nil }

// Partial reports whether the generation lacks documents because its backfill ran out of memory. Inside the gate.
func (g *Generation) Partial() bool { return g.partly != 0 }

// Replacing reports whether the generation comes from FT.CREATE ... REPLACE and awaits its cutover. Inside the gate.
func (g *Generation) Replacing() bool { return g.replaces }

// Dropped reports whether the generation was dropped with its index, or discarded by a rebuild. Inside the gate.
func (g *Generation) Dropped() bool { return g.gone }

// IndexName returns the name of the index that the generation belongs to.
func (g *Generation) IndexName() string { return g.panics.index }

// BeginQuery counts a query as running, for INFO, until the matching call of EndQuery.
func (g *Generation) BeginQuery() { g.busy.Add(1) }

// EndQuery undoes BeginQuery.
func (g *Generation) EndQuery() { g.busy.Add(-1) }

// Failures returns the indexing failures of a field, or of the whole index if field is "".
func (g *Generation) Failures(field string) Failure { return g.failures.get(field) }
