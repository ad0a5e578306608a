package coordinator

import (
	"errors"

	"vermilion/internal/base/crash"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
	"vermilion/internal/server/ft/registry"
)

// ExpireIndexes starts to drop expired temporary indexes on all masters, unless an earlier call is still in progress.
// The caller must hold the gate.
func (co *Coordinator) ExpireIndexes(expired []*registry.Index) {
	if !co.expiryMu.TryLock() {
		return
	}
	versions := make([]catalog.Version, len(expired))
	for i, ix := range expired {
		versions[i] = co.indexes.Stamp(ix.Name).Version
	}
	go func() {
		defer crash.Guard()
		defer co.expiryMu.Unlock()
		for i, ix := range expired {
			if err := co.dropIfIdle(ix, versions[i]); err != nil {
				co.log.Debugf("Search: postponing the drop of temporary index %q: %v", ix.Name, err)
				return
			}
		}
	}()
}

// dropIfIdle drops a temporary index on all masters, unless a master has used it recently or its definition no longer
// has the given version.
func (co *Coordinator) dropIfIdle(ix *registry.Index, version catalog.Version) error {
	nodes, err := co.peers.Masters()
	if err != nil {
		return err
	}
	replies, err := co.peers.SendAll(nodes, resp.Args(catalogCommand, "IDLE", ix.Name), false)
	if err != nil {
		return err
	}
	busy := false
	for _, reply := range replies {
		if len(reply.Elems) != 2 {
			return errors.New(reply.String())
		}
		idle, remaining := reply.Elems[0].Int, reply.Elems[1].Int
		// If the index has not expired on that master, record when it was last used there. That postpones the local
		// expiry, so the next cron tick does not query the masters again.
		if remaining > 0 {
			busy = true
			ix.NoteRemoteUse(co.engine.Space.Now().UnixMilli() - idle)
		}
	}
	if busy {
		return nil
	}
	condition := resp.Args("IF", ix.Name, registry.FormatVersion(version))
	_, err = co.broadcast(change{argv: resp.Args("FT.DROPINDEX", ix.Name), purge: true, condition: condition})
	return err
}
