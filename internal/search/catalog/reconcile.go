package catalog

import (
	"cmp"
	"slices"
)

// Node is the catalog state that one master has reported.
type Node struct {
	Summary
	HasSlots bool
	Entries  map[Key]Entry // required only by Reconcile
}

// flushedOnAll returns the version up to which all masters with slots have voted to drop the entries. A master votes by
// running FLUSHALL. The result is 0 unless all of them have voted.
func flushedOnAll(nodes []Node) Version {
	var votes []Version
	for _, n := range nodes {
		if n.HasSlots {
			votes = append(votes, n.Flushed)
		}
	}
	if len(votes) == 0 {
		return 0
	}
	return slices.Min(votes)
}

// InSync reports whether Reconcile would change nothing. There must be at least one node.
func InSync(nodes []Node) bool {
	first := nodes[0]
	differs := func(n Node) bool { return n.Digest() != first.Digest() || n.Horizon != first.Horizon }
	return !slices.ContainsFunc(nodes, differs) && flushedOnAll(nodes) <= first.Horizon
}

// Flushing reports whether a client seems to be in the middle of flushing all masters.
func Flushing(nodes []Node) bool {
	flushed := flushedOnAll(nodes)
	return slices.ContainsFunc(nodes, func(n Node) bool {
		return n.HasSlots && n.JustFlushed && n.Flushed > flushed
	})
}

// Repair lists the actions that bring one node up to date. They must be applied in the order of the fields.
type Repair struct {
	Reset   bool    // first discard all definitions
	Entries []Entry // entries to install if Catalog.Accepts them; aliases follow their indexes
	// Horizon, if not 0, is the node's new tombstone GC horizon. The node may adopt it only if it has all live entries,
	// that is, if its Summary.Live equals Live after Entries were installed.
	Horizon Version
	Live    uint64
}

// Reconcile merges the catalogs of all masters and returns a Repair for each.
//
// A master without slots may have just joined, with definitions and tombstones that are unrelated to this cluster. Its
// catalog is therefore merged only if no master with slots has ever seen a definition.
func Reconcile(nodes []Node) []Repair {
	sources := slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool { return !n.HasSlots || n.Clock == 0 })
	if len(sources) == 0 {
		sources = nodes
	}
	flushed := flushedOnAll(nodes)
	horizon := flushed
	for _, n := range sources {
		horizon = max(horizon, n.Horizon)
	}
	merged := merge(sources, flushed)
	repairs := make([]Repair, len(nodes))
	for i, n := range nodes {
		repairs[i] = repair(n, merged, horizon)
	}
	return repairs
}

// merge returns the newest entry for each key. It turns an entry into a tombstone in three cases:
//
//   - The entry's version is at most flushedVersion, so all masters have flushed it.
//   - A node has dropped the entry and has since discarded the tombstone.
//   - The entry is an alias whose index does not exist.
func merge(sources []Node, flushedVersion Version) map[Key]Entry {
	merged := map[Key]Entry{}
	for _, n := range sources {
		for k, e := range n.Entries {
			best := merged[k]
			if e.Stamp == best.Stamp {
				e.Backfilling, e.Replacing = e.Backfilling || best.Backfilling, e.Replacing || best.Replacing
			}
			if !best.supersedes(e.Stamp) {
				merged[k] = e
			}
		}
	}
	for k, e := range merged {
		if e.Version <= flushedVersion || slices.ContainsFunc(sources, func(n Node) bool {
			return n.hasForgotten(&e)
		}) {
			merged[k] = e.tombstone()
		}
	}
	for k, e := range merged {
		target, ok := merged[Key{Name: e.Target}]
		if e.Alias && (!ok || target.Dropped || target.Alias) {
			merged[k] = e.tombstone()
		}
	}
	return merged
}

func (e *Entry) tombstone() Entry {
	return Entry{Key: e.Key, Stamp: Stamp{Version: e.Version, Dropped: true}}
}

// hasForgotten reports whether the node has dropped e and discarded the tombstone. That is the case if the node has no
// entry for the key although its GC horizon is at or above the version of e.
func (n *Node) hasForgotten(e *Entry) bool {
	if e.Version > n.Horizon {
		return false
	}
	_, has := n.Entries[e.Key]
	return !has
}

// repair returns the actions that turn the catalog of n into the merged catalog.
func repair(n Node, merged map[Key]Entry, horizon Version) (r Repair) {
	if !n.HasSlots && n.contradicts(merged, horizon) {
		r.Reset, n = true, Node{}
	}
	for k, e := range merged {
		if !e.Dropped {
			r.Live += hash(k, e.Stamp)
		}
		local, has := n.Entries[k]
		obsolete := e.Dropped && e.Version <= horizon && !has
		if e.supersedes(local.Stamp) && !obsolete {
			r.Entries = append(r.Entries, e)
		}
	}
	slices.SortFunc(r.Entries, func(a, b Entry) int {
		switch {
		case a.Alias == b.Alias:
			return cmp.Compare(a.Version, b.Version)
		case a.Alias:
			return 1
		}
		return -1
	})
	// The entries may include tombstones that are older than the horizon. Setting the horizon, even to the same value,
	// makes the node discard them.
	if horizon > n.Horizon || len(r.Entries) != 0 {
		r.Horizon = horizon
	}
	return r
}

// contradicts reports whether the node needs a reset, because installing entries cannot turn its catalog into the
// merged catalog.
func (n *Node) contradicts(merged map[Key]Entry, horizon Version) bool {
	for k, local := range n.Entries {
		obsolete := local.Dropped && local.Version <= horizon && merged[k].Version == 0
		if local.supersedes(merged[k].Stamp) && !obsolete {
			return true
		}
	}
	for _, e := range merged {
		if !e.Dropped && n.hasForgotten(&e) {
			return true
		}
	}
	return n.Horizon > horizon
}
