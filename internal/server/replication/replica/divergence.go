package replica

import (
	"strings"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
)

// A replica that has failed to apply a command has diverged from its master. It applies the later commands as well as
// it can, but sends no more acknowledgments. So no master of any vendor counts it for WAIT or min-replicas-to-write, or
// hands over to it. After repl-timeout the master drops the silent link, and a full synchronization repairs the data.
//
// The cause may remain, and keep the snapshot from loading too. A repair therefore loads as swapdb does, whatever
// repl-diskless-load says, and waits twice as long after each failure.

// Failed implements engine.Link.
func (m *masterStream) Failed(c *command.Ctx, row *cmdtable.Row) {
	rp := m.replicator
	fatal := rp.cfg.ReplicaReadOnly && rp.cfg.PropagationErrorBehavior != config.PropagationIgnore
	rp.engine.ReportFailure(engine.FromMaster, c, row, fatal)
	switch {
	case row != nil && row.Parent != nil && row.Parent.Name == "cluster": // it changes no data
	case strings.HasPrefix(c.LastError, command.ErrJSONAmbiguous): // it has been applied
		rp.changes.NoteGap()
	default:
		m.diverge()
	}
}

// Skips implements engine.Link. The commands for a database that this server lacks would otherwise change the one that
// was selected before. SELECT is examined here, because in a transaction it fails only after they have been queued.
func (m *masterStream) Skips(row *cmdtable.Row, args [][]byte) bool {
	if row == engine.SelectRow && len(args) == 2 {
		db, _ := num.ParseInt(args[1])
		m.lacksDB = db >= int64(m.replicator.engine.Space.Databases())
		return false
	}
	if !m.lacksDB || !engine.MayChangeData(row) {
		return false
	}
	m.diverge()
	return true
}

// diverge records that the data lacks a write of the master.
func (m *masterStream) diverge() {
	if m.diverged {
		return
	}
	m.diverged = true
	rp := m.replicator
	rp.changes.NoteGap()
	rp.changes.SetResumable(false)
	rp.log.Warningf("This replica lacks a write of its master. It confirms no more writes, and can't be promoted " +
		"automatically, until a full synchronization, which starts when the master drops the link after repl-timeout.")
	rp.Mu.Lock()
	defer rp.Mu.Unlock()
	rp.standing.diverged = true
	rp.engine.Conditions.Set(engine.MasterLinkDown, true) // so that no other replica copies this data
}

// hasDiverged reports whether the data is known to lack writes below its offset. The caller must hold Mu.
func (rp *Replicator) hasDiverged() bool {
	// After a restart, only the lineage tells.
	return rp.standing.diverged || (!rp.standing.synchronized && rp.changes.Lineage().Gap != 0)
}

// needsRepair reports whether a full synchronization is due to divergence. The caller must hold the gate.
func (rp *Replicator) needsRepair() bool {
	rp.Mu.Lock()
	defer rp.Mu.Unlock()
	return rp.hasDiverged() && !rp.changes.Resumable()
}

// postponeRepair returns how long to wait after a repair has failed.
func (f *connector) postponeRepair() time.Duration {
	f.repairDelay = max(2*f.repairDelay, f.timeout)
	f.replicator.log.Warningf("The master's snapshot could not be loaded, so this replica keeps its data, but gets no "+
		"more writes. It tries again in %v, or when it is restarted.", f.repairDelay)
	return f.repairDelay
}
