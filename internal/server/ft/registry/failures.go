package registry

import (
	"cmp"
	"sync"

	"vermilion/internal/search"
)

// failures are documents that could not be indexed.
type failures struct {
	mu     sync.Mutex
	last   Failure
	fields map[string]Failure // by the name of the field
	early  map[string]bool    // keys that were written while the index is filled, and that the scan may find again
}

// Failure is the last of some.
type Failure struct {
	Count        int
	Message, Key string
}

func (f *Failure) note(text, key string) { *f = Failure{f.Count + 1, text, key} }

// note counts a document that could not be indexed. scanned says that the scan has found it, and not a write.
func (f *failures) note(g *Generation, key []byte, err error, scanned bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	switch {
	case scanned && f.early[string(key)]:
		return
	case !scanned && g.scan != nil:
		if f.early == nil {
			f.early = map[string]bool{}
		}
		f.early[string(key)] = true
	}
	f.last.note(err.Error(), string(key))
	if of, ok := err.(*search.FieldError); ok {
		if f.fields == nil {
			f.fields = map[string]Failure{}
		}
		name := g.Schema.Fields[of.Field].Name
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
func (f *failures) get(field string) Failure {
	f.mu.Lock()
	defer f.mu.Unlock()
	if field == "" {
		return f.last
	}
	return f.fields[field]
}
