package registry

import (
	"vermilion/internal/search/exec"
	"vermilion/internal/search/index"
	"vermilion/internal/server/ft/document"
)

// Snapshot returns a consistent snapshot of this version of the index, which the caller must release. keys holds the
// arguments of INKEYS, or is nil.
//
// A query must see all or none of the changes of a transaction, script or multi-key command, but the index receives
// these changes one by one. So the snapshot is taken while no such writer is in progress:
//
//   - Some writers hold the gate exclusively. The snapshot is taken with the gate held, so it cannot
//     overlap with them. If such a writer runs the query itself, as a script can, the query sees the writer's earlier
//     changes.
//   - Any other writer holds the sequence lock g.writes from its first change until it unlocks its keys. If g.writes is
//     held, Snapshot locks all keyspace stripes, which makes it wait until the writer has unlocked its keys.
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

// TagValues returns the distinct values of a TAG field.
func (g *Generation) TagValues(v *document.Viewer, field int) [][]byte {
	snapshot := g.Snapshot(v, nil)
	defer snapshot.Release()
	return exec.Tags(snapshot, field)
}
