package registry

import (
	"sync"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/search/exec"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/ft/document"
)

// WithMatcher calls f with a Matcher that holds the current document at a key, so that f can test queries against that
// document. The Matcher is nil if the key is not a valid document. The key's stripe must be locked.
func (g *Generation) WithMatcher(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key, f func(m *exec.Matcher)) {
	d := document.NewBuffer()
	defer d.Release()
	m, loaded := g.matchers.get(g.Schema), false
	p := crash.Catch(func() {
		isDocument, err := g.Reader.Read(w, db, k, d)
		loaded = isDocument && err == nil && m.Load(&d.Document) == nil
	})
	if p != nil {
		g.panics.logDocument(k.Name, p)
		m.Close() // the panic may have left the matcher inconsistent
		f(nil)
		return
	}
	defer g.matchers.put(m)
	if !loaded {
		f(nil)
		return
	}
	f(m)
}

// matcherPool holds the idle matchers of one Generation.
type matcherPool struct {
	mu   sync.Mutex
	free []*exec.Matcher
}

func (ms *matcherPool) get(sch *schema.Schema) *exec.Matcher {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if last := len(ms.free) - 1; last >= 0 {
		m := ms.free[last]
		ms.free = ms.free[:last]
		return m
	}
	return exec.NewMatcher(sch)
}

func (ms *matcherPool) put(m *exec.Matcher) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.free = append(ms.free, m)
}

// close frees all matchers. None may be in use.
func (ms *matcherPool) close() {
	for _, m := range ms.free {
		m.Close()
	}
	ms.free = nil
}
