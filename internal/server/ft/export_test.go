package ft

import "vermilion/internal/server/engine"

// partOf returns the part of a server that has at least one index.
func partOf(e *engine.Engine) *Search {
	for _, l := range e.Space.Listeners {
		if s, ok := l.(*Search); ok {
			return s
		}
	}
	return nil
}

// BreakReader makes reading a document panic, in an index on JSON.
func BreakReader(e *engine.Engine, index string) {
	e.Space.NewWorker().Alone(func() { partOf(e).byName[index].answering().reader.fields[0].path = nil })
}

// BreakIndex makes the next insertion panic under the lock of an index that has two fields or more.
func BreakIndex(e *engine.Engine, index string) {
	e.Space.NewWorker().Alone(func() {
		edition := partOf(e).byName[index].answering()
		intact, shared := *edition.schema, edition.schema
		edition.schema, edition.reader.schema = &intact, &intact
		shared.Fields = nil
	})
}

// FiguresOf returns the metrics of the first index.
func FiguresOf(e *engine.Engine) (f Figures) {
	e.Space.NewWorker().Alone(func() { f = partOf(e).Figures()[0] })
	return f
}

// Restore restores a definition as if it came from an RDB file, on a server that has an index.
func Restore(e *engine.Engine, text string) (err error) {
	e.Space.NewWorker().Alone(func() { err = partOf(e).Restore(text) })
	return err
}

// Definitions returns what an RDB file would have, on a server that has an index.
func Definitions(e *engine.Engine) (texts []string) {
	e.Space.NewWorker().Alone(func() { texts = partOf(e).Definitions() })
	return texts
}

// BreakCursors makes reading on panic for all cursors.
func BreakCursors(e *engine.Engine) {
	e.Space.NewWorker().Alone(func() {
		partOf(e).cursors.endAll(func(c *cursor) bool {
			c.rows = nil
			return false
		})
	})
}

// CountedMemory returns what indexes and cursors add to used_memory after the next turn of the cron.
func CountedMemory(e *engine.Engine) (bytes int64) {
	e.Space.NewWorker().Alone(func() {
		partOf(e).measure()
		for _, part := range e.Parts.Memory {
			bytes += part()
		}
	})
	return bytes
}

// HoldScans keeps indexes from being filled until release is called, on a server that has an index.
func HoldScans(e *engine.Engine) (release func()) {
	var s *Search
	e.Space.NewWorker().Alone(func() { s = partOf(e) })
	w := <-s.scanner
	return func() { s.scanner <- w }
}
