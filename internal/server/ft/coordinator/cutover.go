package coordinator

import (
	"slices"

	"vermilion/internal/base/crash"
	"vermilion/internal/search/catalog"
	"vermilion/internal/server/ft/registry"
)

// StartCutover runs tryCutover in the background, unless it is already running. A cutover is the switch from an index
// to its replacement after FT.CREATE ... REPLACE. The caller may or may not hold the gate.
func (co *Coordinator) StartCutover() {
	if co.engine.Slots == nil || !co.cutoverMu.TryLock() {
		return
	}
	go func() {
		defer crash.Guard()
		defer co.cutoverMu.Unlock()
		if err := co.tryCutover(); err != nil {
			co.log.Debugf("Search: postponing the cutover to a replacement index: %v", err)
		}
	}()
}

// tryCutover switches each index to its replacement, provided that all nodes, including replicas, have finished
// building the replacement.
func (co *Coordinator) tryCutover() error {
	pending := map[*registry.Index]*registry.Generation{}
	request := []string{"LIST"}
	co.peers.WithGate(func() {
		for _, ix := range co.indexes.All() {
			if g := ix.PendingCutover(); g != nil {
				pending[ix], request = g, append(request, ix.Name)
			}
		}
	})
	if len(pending) == 0 {
		return nil
	}
	all, err := co.peers.Nodes(true)
	if err != nil {
		return err
	}
	catalogs, err := co.fetchCatalogs(all, request...)
	if err != nil {
		return err
	}
	w := <-co.workers
	defer func() { co.workers <- w }()
	w.Exclusively(func() {
		for ix, g := range pending {
			k := catalog.Key{Name: ix.Name}
			ready := !slices.ContainsFunc(catalogs, func(n catalog.Node) bool {
				return n.Entries[k].Backfilling || n.Entries[k].Stamp != co.indexes.Stamp(ix.Name)
			})
			if ready {
				co.indexes.Cutover(ix, g)
			}
		}
	})
	return nil
}
