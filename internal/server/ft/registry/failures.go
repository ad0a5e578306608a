package registry

import (
	"cmp"
	"errors"
	"sync"

	"vermilion/internal/search/index"
)

// failures counts the documents that could not be indexed, for FT.INFO.
type failures struct {
	mu     sync.Mutex
	last   Failure
	fields map[string]Failure // by field name
	// writtenKeys holds the keys that a client wrote, and that could not be indexed, while the background scan of
	// existing keys (the backfill) was running. The backfill does not count these keys a second time.
	writtenKeys map[string]bool
}

// Failure is a count of indexing failures, with the error message and key of the most recent one.
type Failure struct {
	Count        int
	Message, Key string
}

func (f *Failure) record(text, key string) { *f = Failure{f.Count + 1, text, key} }

// record counts a document that could not be indexed. fromBackfill is true if the backfill found the document, and
// false if a client wrote it.
func (f *failures) record(g *Generation, key []byte, err error, fromBackfill bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case fromBackfill && f.writtenKeys[string(key)]:
		return
	case !fromBackfill && g.backfill != nil:
		if f.writtenKeys == nil {
			f.writtenKeys = map[string]bool{}
		}
		f.writtenKeys[string(key)] = true
	}
	f.last.record(err.Error(), string(key))
	if fieldErr, ok := errors.AsType[*index.FieldError](err); ok {
		if f.fields == nil {
			f.fields = map[string]Failure{}
		}
		name := g.Schema.Fields[fieldErr.Field].Name
		field := f.fields[name]
		field.record(fieldErr.Text, string(key))
		f.fields[name] = field
	}
}

// recordIndex counts a failure that does not concern a particular field. key is nil if no key was involved.
func (f *failures) recordIndex(text string, key []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last.record(text, cmp.Or(string(key), "N/A"))
}

// backfillDone discards the state that is needed only during a backfill.
func (f *failures) backfillDone() {
	f.mu.Lock()
	f.writtenKeys = nil
	f.mu.Unlock()
}

// get returns the failures of a field, or of the whole index if field is "".
func (f *failures) get(field string) Failure {
	f.mu.Lock()
	defer f.mu.Unlock()
	if field == "" {
		return f.last
	}
	return f.fields[field]
}
