package ft

import (
	"slices"

	"vermilion/internal/base/crash"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/search"
	"vermilion/internal/search/query"
	"vermilion/internal/server/engine"
	"vermilion/internal/storage/entry"
)

// checkDeletable returns an error if the documents of an index must not be deleted with it. A failed index is dropped
// to be created again, so its documents stay, unless they were meant to be temporary.
func (ix *index) checkDeletable() error {
	if ix.answering().failed() && !ix.isTemporary() {
		return search.ErrFailed
	}
	return nil
}

// owner returns the edition whose documents are deleted with the index. While a temporary index replaces another one,
// the documents of the other one stay: they may never have been temporary.
func (ix *index) owner() *edition {
	if e := ix.newest(); e.replaces && e.schema.Temporary {
		return e
	}
	return ix.answering()
}

// deleteDocuments deletes the keys that an index has, or will have when it is filled. The log gets a command for each.
// The gate must be closed.
func (s *Search) deleteDocuments(w *keyspace.Worker, ix *index) {
	db := s.Space.DB(0)
	for _, name := range s.documentsOf(w, ix.owner()) {
		k := s.Space.Key(name)
		if db.Delete(w, k, true) {
			w.Log(db.Index, []byte("UNLINK"), name)
			db.Modified(w, k)
			w.Notify(config.NotifyGeneric, "del", db, name)
			w.Dirty++
		}
	}
}

// documentsOf returns the keys of all documents of an edition. If it is incomplete they come from the keyspace.
func (s *Search) documentsOf(w *keyspace.Worker, e *edition) (names [][]byte) {
	if e.scan == nil && e.partly == 0 && !s.Conditions.Any(engine.IsLoading) {
		found, err := e.core.Search(&query.All{Attributes: query.Attributes{Weight: 1, Slop: -1}},
			&search.Options{SortBy: -1, Limit: e.core.NumDocs()})
		if err == nil {
			for _, h := range found.Hits {
				names = append(names, h.Key)
			}
			return names
		}
	}
	db := s.Space.DB(0)
	collect := func(found entry.Entry) {
		if e.covers(found.Key()) {
			names = append(names, slices.Clone(found.Key()))
		}
	}
	for cursor, more := uint64(0), true; more; more = cursor != 0 {
		cursor = db.Scan(w, cursor, scanStep, collect)
	}
	return slices.DeleteFunc(names, func(name []byte) bool { return !e.accepts(w, db, s.Space.Key(name)) })
}

// accepts reports whether the edition would index a key that it covers.
func (e *edition) accepts(w *keyspace.Worker, db *keyspace.DB, k keyspace.Key) (ok bool) {
	d := documents.Get().(*document)
	defer documents.Put(d)
	panicked := crash.Catch(func() {
		has, err := e.reader.read(w, db, k, d)
		ok = has && err == nil && e.core.Accepts(&d.Document)
	})
	return ok && panicked == nil
}
