package registry

import (
	"vermilion/internal/search/exec"
	"vermilion/internal/search/index"
	"vermilion/internal/server/ft/document"
)

// A search must see a transaction, a script or a command on several keys entirely or not at all, but an index hears of
// their changes one by one. So a search reads a snapshot that is taken while none of them is half done:
//
//   - Those that close the gate can't be, because the snapshot is taken inside the gate. A search among their own
//     commands sees their earlier writes.
//   - The others hold the edition's sequence lock from their first change until they unlock their keys. If one does,
//     the search locks all shards, which waits for it, and takes the snapshot then.

// Snapshot returns a consistent snapshot of the edition, which must be released. keys are those of INKEYS.
func (g *Generation) Snapshot(v *document.Viewer, keys [][]byte) (snapshot *index.Snapshot) {
	v.WithGate(func() {
		if version, ok := g.writes.BeginRead(); ok {
			snapshot = g.Core.Snapshot(keys)
			if g.writes.Validate(version) {
				return
			}
			snapshot.Release()
		}
		v.WithAllKeys(func() { snapshot = g.Core.Snapshot(keys) })
	})
	return snapshot
}

// TagValues returns the values that documents have in a TAG field.
func (g *Generation) TagValues(v *document.Viewer, field int) [][]byte {
	snapshot := g.Snapshot(v, nil)
	defer snapshot.Release()
	return exec.Tags(snapshot, field)
}
