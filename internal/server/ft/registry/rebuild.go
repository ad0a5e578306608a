package registry

import "time"

// rebuildAll discards the contents of all indexes and indexes all keys again in the background. It is called when the
// dataset has been replaced, as after a restart or a full synchronization. The caller must hold the gate exclusively.
//
// The server answers other commands during the rebuild. Clients expect existing indexes to be complete, so queries must
// not be answered while Generation.Rebuilding is true.
func (r *Registry) rebuildAll() {
	r.StampUnversioned()
	r.expiry.restart(r.space.Now())
	r.rebuild(r.indexes)
}

// rebuild is like rebuildAll for the given indexes.
func (r *Registry) rebuild(indexes []*Index) {
	generations := map[*Generation]*Index{}
	for _, ix := range indexes {
		g, err := ix.newGeneration(ix.Newest().Schema)
		if err != nil { // not expected, because the same schema was accepted before
			r.log.Warningf("Search: cannot rebuild index '%s': %v", ix.Name, err)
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

// Rebuilding reports whether this version of the index is being rebuilt and still lacks keys. The caller must hold the
// gate.
func (g *Generation) Rebuilding() bool {
	return g.backfill != nil && !g.backfill.scanned && !g.rebuildStart.IsZero()
}

// RebuildStart returns the time at which the rebuild began, or the zero time if g was created by a command instead of a
// rebuild.
func (g *Generation) RebuildStart() time.Time { return g.rebuildStart }
