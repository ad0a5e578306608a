package replica

import (
	"vermilion/internal/replication"
)

// mayLoseWrites reports whether the master's snapshot may lack writes that this replica has.
func mayLoseWrites(h *replication.Handshake, snapshot replication.Outcome) bool {
	master := h.Master
	if !master.Known() { // Redis and Valkey name only the position of the snapshot
		master = replication.LineageAt(snapshot.ID, snapshot.Offset)
	}
	relation := h.Claim.Compare(master)
	return relation != replication.Same && relation != replication.Behind
}

// keepCopy saves the dataset to a separate file before the master's data replaces it. If it returns an error, the
// caller must keep the current data.
func (f *connector) keepCopy() error {
	rp, w := f.replicator, f.replicator.w
	w.Enter()
	persistent := rp.persist.PersistenceEnabled()
	// With rdb-del-sync-files and without persistence, the operator wants no data on the disk.
	allowed := rp.cfg.ReplRollbackProtection && rp.cfg.ReplKeptCopies > 0 && (persistent || !rp.cfg.RdbDelSyncFiles)
	w.Leave()
	lineage := rp.changes.Lineage()
	if !allowed || rp.copyState.Load() == copyKept {
		return nil
	}
	name, err := rp.persist.KeepCopy(f.ctx, w)
	switch {
	case f.ctx.Err() != nil:
		return errNoLink
	case err != nil && persistent:
		rp.copyState.Store(copyFailed)
		rp.log.Warningf("Not synchronizing, because the master may lack writes of this replica, and saving a copy of "+
			"them failed: %v. To discard them, send CONFIG SET repl-kept-copies 0.", err)
		return errNoLink
	case err != nil: // a server without persistence may have no writable disk at all
		rp.log.Warningf("The master may lack writes of this replica, which has no persistence. Discarding them, "+
			"because saving a copy failed: %v", err)
	case name != "":
		rp.copyState.Store(copyKept)
		rp.log.Warningf("The master may lack writes of this replica, which has %s. The replica's keys are kept as %s",
			lineage.Describe(), name)
	}
	return nil
}

// The values of Replicator.copyState.
const (
	noCopy     = iota
	copyKept   // the current data has been saved, so a repeated transfer needs no second copy
	copyFailed // it must be saved before the master is asked for another snapshot
)
