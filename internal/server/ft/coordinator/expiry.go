package coordinator

import (
	"errors"

	"vermilion/internal/base/crash"
	"vermilion/internal/net/resp"
	"vermilion/internal/search/catalog"
	"vermilion/internal/server/ft/registry"
)

// ExpireIndexes starts to drop indexes on all masters, unless that is in progress. Inside the gate.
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
				co.Log.Debugf("Search: the temporary index %q is not dropped yet: %v", ix.Name, err)
				return
			}
		}
	}()
}

// dropIfIdle drops a version of a temporary index on all masters, unless one of them has seen a later use.
func (co *Coordinator) dropIfIdle(ix *registry.Index, version catalog.Version) error {
	all, err := co.peers.Masters()
	if err != nil {
		return err
	}
	replies, err := co.peers.SendAll(all, resp.Args(catalogCommand, "IDLE", ix.Name), false)
	if err != nil {
		return err
	}
	busy := false
	for _, reply := range replies {
		if len(reply.Elems) != 2 {
			return errors.New(reply.String())
		}
		idle, left := reply.Elems[0].Int, reply.Elems[1].Int
		if left > 0 { // count from that use on, instead of asking again at each turn of the cron
			busy = true
			ix.NoteRemoteUse(co.Space.Now().UnixMilli() - idle)
		}
	}
	if busy {
		return nil
	}
	condition := resp.Args("IF", ix.Name, registry.FormatVersion(version))
	_, err = co.broadcast(change{argv: resp.Args("FT.DROPINDEX", ix.Name), purge: true, condition: condition})
	return err
}
