package engine

import (
	"vermilion/internal/cmdtable"
	"vermilion/internal/protocol/replication"
)

var (
	publishRow  = cmdtable.Lookup([]byte("publish"))
	spublishRow = cmdtable.Lookup([]byte("spublish"))
)

// usesDataset reports whether a command reads or changes data. Messages do not, and Sentinels depend on them.
func (s *Session) usesDataset(row *cmdtable.Row) bool {
	access := s.dataAccess(row)
	return (access == ReadsData || access == WritesData) && row != publishRow && row != spublishRow
}

// awaitsReplicas reports whether a command must wait until a restarted master knows whether its data is current.
func (s *Session) awaitsReplicas(row *cmdtable.Row) bool {
	return s.Loop.Engine.Conditions.Any(AwaitsReplicas) && s.usesDataset(row) && !s.needsAuth()
}

// refuseWhileYielding returns the error with which a master that has lost data refuses a command, or "".
func (s *Session) refuseWhileYielding(row *cmdtable.Row) string {
	switch {
	case row == pingRow && s.Loop.Engine.Conditions.Any(RefusesPing):
		return replication.PingRefusal
	case row == pingRow || s.usesDataset(row):
		return replication.YieldRefusal
	}
	return ""
}

// dataIsFrozen reports whether keys must be neither expired nor evicted. On a restarted master, such a write would make
// the data diverge from that of the replicas. The caller must hold the gate.
func (e *Engine) dataIsFrozen() bool {
	return e.Pause.Kind != NotPaused || e.Conditions.Any(AwaitsReplicas|Yielding)
}

// MayChangeData reports whether a command of a replication stream counts as a write. row is nil if it is unknown.
func MayChangeData(row *cmdtable.Row) bool {
	switch row {
	case pingRow, replconfRow, publishRow, spublishRow, SelectRow, MultiRow, ExecRow:
		return false
	}
	return true
}

// HasData reports whether the dataset has keys, functions or indexes. The gate must be held exclusively.
func (e *Engine) HasData() bool { return e.Keys() != 0 || len(e.Hooks.Sections.Commands()) != 0 }
