package registry

import "time"

// After a restart or a full synchronization the indexes are filled again, while the server answers all other commands.
// Clients knew these indexes complete, and would take a part of the documents for all. So a search waits until its
// index has all keys. Where it can't wait, and when the filling has taken longer than search-timeout, it gets the error
// that Redis gives until its indexes are complete: LOADING.

// Rebuild has all indexes begin anew, because other data is there; the gate must be closed.
func (r *Registry) Rebuild() {
	r.StampUnversioned()
	r.expiry.restart(r.Space.Now())
	r.rebuild(r.indexes)
}

// rebuild rebuilds indexes from the keys. Searches wait until they are complete.
func (r *Registry) rebuild(indexes []*Index) {
	generations := map[*Generation]*Index{}
	for _, ix := range indexes {
		g, err := ix.newGeneration(ix.Newest().Schema)
		if err != nil { // the same schema was good before
			r.Log.Warningf("Search: index '%s' can't be filled: %v", ix.Name, err)
			continue
		}
		g.failures, g.rebuildStart = ix.Newest().failures, time.Now()
		ix.endObserver("The data was replaced")
		ix.drop()
		ix.generations, ix.previous = []*Generation{g}, nil
		ix.measureCommands()
		r.prefixes.update(ix)
		generations[g] = ix
	}
	r.startBackfill(generations)
}

// Rebuilding reports whether the generation is being rebuilt and still lacks keys. Inside the gate.
func (g *Generation) Rebuilding() bool {
	return g.backfill != nil && !g.backfill.scanned && !g.rebuildStart.IsZero()
}

// RebuildStart returns when the rebuild of the generation began, or the zero time if a command created it.
func (g *Generation) RebuildStart() time.Time { return g.rebuildStart }
