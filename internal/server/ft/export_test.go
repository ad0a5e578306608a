package ft

import (
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// partOf returns the part of a server that has at least one index.
func partOf(e *engine.Engine) *Search {
	for _, l := range e.Space.Listeners {
		if r, ok := l.(*registry.Registry); ok {
			return r.Owner.(*Search)
		}
	}
	return nil
}

// BreakReader makes reading a document panic, in an index on JSON.
func BreakReader(e *engine.Engine, index string) {
	e.Space.NewWorker().Exclusively(func() {
		g := partOf(e).Indexes.Lookup([]byte(index)).Current()
		onHashes := *g.Schema
		onHashes.JSON = false
		g.Reader, _ = document.NewReader(&onHashes) // this reader has no JSON paths
		g.Reader.SetSchema(g.Schema)
	})
}

// BreakIndex makes the next insertion panic under the lock of an index that has two fields or more.
func BreakIndex(e *engine.Engine, index string) {
	e.Space.NewWorker().Exclusively(func() {
		gen := partOf(e).Indexes.Lookup([]byte(index)).Current()
		intact, shared := *gen.Schema, gen.Schema
		gen.Schema = &intact
		gen.Reader.SetSchema(&intact)
		shared.Fields = nil
	})
}

// FiguresOf returns the metrics of the first index.
func FiguresOf(e *engine.Engine) (f registry.Metrics) {
	e.Space.NewWorker().Exclusively(func() { f = partOf(e).Indexes.Metrics()[0] })
	return f
}

// Restore restores a definition as if it came from an RDB file, on a server that has an index.
func Restore(e *engine.Engine, text string) (err error) {
	e.Space.NewWorker().Exclusively(func() { err = partOf(e).Indexes.Restore(text) })
	return err
}

// Definitions returns what an RDB file would have, on a server that has an index.
func Definitions(e *engine.Engine) (texts []string) {
	e.Space.NewWorker().Exclusively(func() { texts = partOf(e).Indexes.Definitions() })
	return texts
}

// BreakCursors makes reading on panic for all cursors.
func BreakCursors(e *engine.Engine) {
	e.Space.NewWorker().Exclusively(func() {
		partOf(e).cursors.closeIf(func(c *cursor) bool {
			c.rows = nil
			return false
		})
	})
}

// CountedMemory returns what indexes and cursors add to used_memory after the next turn of the cron.
func CountedMemory(e *engine.Engine) (bytes int64) {
	e.Space.NewWorker().Exclusively(func() {
		partOf(e).Indexes.MeasureMemory()
		for _, partial := range e.Hooks.Memory {
			bytes += partial()
		}
	})
	return bytes
}

// HoldScans keeps indexes from being filled until release is called, on a server that has an index.
func HoldScans(e *engine.Engine) (release func()) {
	var s *Search
	e.Space.NewWorker().Exclusively(func() { s = partOf(e) })
	w := <-s.backfillWorker
	return func() { s.backfillWorker <- w }
}
