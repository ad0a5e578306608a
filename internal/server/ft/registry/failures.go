package registry

import (
	"cmp"
	"sync"

	"vermilion/internal/search/index"
)

// failures are documents that could not be indexed.
type failures struct {
	mu          sync.Mutex
	last        Failure
	fields      map[string]Failure // by the name of the field
	writtenKeys map[string]bool    // keys that were written while the index is filled, and that the scan may find again
}

// Failure is the last of some.
type Failure struct {
	Count        int
	Message, Key string
}

func (f *Failure) record(text, key string) { *f = Failure{f.Count + 1, text, key} }

// record counts a document that could not be indexed. scanned says that the scan has found it, and not a write.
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
	if fieldErr, ok := err.(*index.FieldError); ok {
		if f.fields == nil {
			f.fields = map[string]Failure{}
		}
		name := g.Schema.Fields[fieldErr.Field].Name
		field := f.fields[name]
		field.record(fieldErr.Text, string(key))
		f.fields[name] = field
	}
}

// recordIndex counts a failure that is not about one field. key is nil if no key was involved.
func (f *failures) recordIndex(text string, key []byte) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.last.record(text, cmp.Or(string(key), "N/A"))
}

// backfillDone notes that the scan has ended.
func (f *failures) backfillDone() {
	f.mu.Lock()
	f.writtenKeys = nil
	f.mu.Unlock()
}

// get returns the failures of a field; of all, if the name is "".
func (f *failures) get(field string) Failure {
	f.mu.Lock()
	defer f.mu.Unlock()
	if field == "" {
		return f.last
	}
	return f.fields[field]
}
