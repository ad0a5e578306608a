package ft

import (
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/document"
	"vermilion/internal/server/ft/registry"
)

// searchOf returns the search subsystem of a server that has at least one index.
func searchOf(e *engine.Engine) *Search {
	for _, l := range e.Space.Listeners {
		if r, ok := l.(*registry.Registry); ok {
			return r.Owner.(*Search)
		}
	}
	return nil
}

// BreakReader makes an index on JSON panic when it reads a document.
func BreakReader(e *engine.Engine, index string) {
	e.Space.NewWorker().Exclusively(func() {
		g := searchOf(e).Indexes.Lookup([]byte(index)).Current()
		onHashes := *g.Schema
		onHashes.JSON = false
		g.Reader, _ = document.NewReader(&onHashes) // this reader has no JSON paths
		g.Reader.SetSchema(g.Schema)
	})
}

// BreakIndex makes the next insertion panic while the index is locked. The index must have at least two fields.
func BreakIndex(e *engine.Engine, index string) {
	e.Space.NewWorker().Exclusively(func() {
		gen := searchOf(e).Indexes.Lookup([]byte(index)).Current()
		intact, shared := *gen.Schema, gen.Schema
		gen.Schema = &intact
		gen.Reader.SetSchema(&intact)
		shared.Fields = nil
	})
}

// MetricsOf returns the metrics of the first index.
func MetricsOf(e *engine.Engine) (f registry.Metrics) {
	e.Space.NewWorker().Exclusively(func() { f = searchOf(e).Indexes.Metrics()[0] })
	return f
}

// Restore restores a definition as if it came from an RDB file, on a server that has an index.
func Restore(e *engine.Engine, text string) (err error) {
	e.Space.NewWorker().Exclusively(func() { err = searchOf(e).Indexes.Restore(text) })
	return err
}

// Definitions returns the definitions that an RDB file would contain, on a server that has an index.
func Definitions(e *engine.Engine) (texts []string) {
	e.Space.NewWorker().Exclusively(func() { texts = searchOf(e).Indexes.Definitions() })
	return texts
}

// BreakCursors makes the next read of every cursor panic.
func BreakCursors(e *engine.Engine) {
	e.Space.NewWorker().Exclusively(func() {
		searchOf(e).cursors.closeIf(func(c *cursor) bool {
			c.rows = nil
			return false
		})
	})
}

// CountedMemory returns the bytes that indexes and cursors add to used_memory after the next cron tick.
func CountedMemory(e *engine.Engine) (bytes int64) {
	e.Space.NewWorker().Exclusively(func() {
		searchOf(e).Indexes.MeasureMemory()
		for _, partial := range e.Hooks.Memory {
			bytes += partial()
		}
	})
	return bytes
}

// HoldBackfills blocks all backfills until release is called, on a server that has an index.
func HoldBackfills(e *engine.Engine) (release func()) {
	var s *Search
	e.Space.NewWorker().Exclusively(func() { s = searchOf(e) })
	w := <-s.backfillWorker
	return func() { s.backfillWorker <- w }
}

// RequireComplete does to the indexes what a node of a Raft group does when it begins to lead.
func RequireComplete(e *engine.Engine) {
	e.Space.NewWorker().Exclusively(func() { searchOf(e).Indexes.RequireComplete() })
}
