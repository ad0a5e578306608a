package registry

import (
	"sync"

	"vermilion/internal/base/crash"
	"vermilion/internal/keyspace"
	"vermilion/internal/search"
	"vermilion/internal/search/schema"
	"vermilion/internal/server/ft/document"
)

// WithMatcher gives a function a matcher for the document of a key, whose shard must be locked; nil if the index can't
// have the key.
func (g *Generation) WithMatcher(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key, with func(m *search.Matcher)) {
	d := document.NewBuffer()
	defer d.Release()
	m, loaded := g.matchers.take(g.Schema), false
	p := crash.Catch(func() {
		has, err := g.Reader.Read(w, db, k, d)
		loaded = has && err == nil && m.Load(&d.Document) == nil
	})
	if p != nil {
		g.panics.document(k.Name, p)
		m.Close() // it may be inconsistent
		with(nil)
		return
	}
	defer g.matchers.put(m)
	if !loaded {
		with(nil)
		return
	}
	with(m)
}

// matchers are those of an edition that nobody uses just now.
type matchers struct {
	mu   sync.Mutex
	free []*search.Matcher
}

func (ms *matchers) take(of *schema.Schema) *search.Matcher {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	if last := len(ms.free) - 1; last >= 0 {
		m := ms.free[last]
		ms.free = ms.free[:last]
		return m
	}
	return search.NewMatcher(of)
}

func (ms *matchers) put(m *search.Matcher) {
	ms.mu.Lock()
	defer ms.mu.Unlock()
	ms.free = append(ms.free, m)
}

// close frees them all. Nobody must use one.
func (ms *matchers) close() {
	for _, m := range ms.free {
		m.Close()
	}
	ms.free = nil
}
