package raftverify

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"slices"
	"sync/atomic"

	"vermilion/internal/protocol/replication"
)

// An Assessment is what verification has established about a dataset. It is a groupstate.Kind, so it survives elections
// and restarts, and is copied with the dataset. Unlike other kinds, it is not the same on all nodes.
type Assessment struct {
	nodeID   func() uint64
	state    atomic.Pointer[assessmentState] // immutable
	outvoted atomic.Bool                     // by a decision that Verifier.Concede has yet to carry out
}

type assessmentState struct {
	// Holders are the nodes that have had this dataset since it was last found right. A fault of one of them may have
	// been copied, so two datasets with a common holder are not independent.
	Holders []uint64 `json:"holders,omitempty"`
	// DecisionID changes whenever replicas may have wrong data; see ReplicationID.
	DecisionID uint64 `json:"epoch,omitempty"`
	// IsOutvoted keeps the decision in force for a snapshot that was taken before the node could carry it out.
	IsOutvoted bool `json:"isOutvoted,omitempty"`
	openCases
}

// openCases are the differences that have been confirmed, and are not known to be gone.
type openCases struct {
	Dispute string   `json:"dispute,omitempty"` // describes a difference that the group cannot settle
	Parties []uint64 `json:"parties,omitempty"` // the nodes that were compared when it was found
	// Repaired are the nodes that have been outvoted, and have not been in a pass without differences since.
	Repaired []uint64 `json:"repaired,omitempty"`
}

func (c openCases) equal(other openCases) bool {
	return c.Dispute == other.Dispute && slices.Equal(c.Parties, other.Parties) &&
		slices.Equal(c.Repaired, other.Repaired)
}

// A decision is a record of the Assessment: the consequences of a pass.
type decision struct {
	Cleared    []uint64 `json:"cleared,omitempty"`  // the nodes whose copies have been found right
	Outvoted   []uint64 `json:"outvoted,omitempty"` // the nodes that must give up their datasets
	DecisionID uint64   `json:"epoch,omitempty"`    // 0 if it does not change
	openCases
}

func newDecisionID() uint64 { return rand.Uint64() | 1 }

// Apply implements groupstate.Kind.
func (a *Assessment) Apply(record []byte) error {
	var r decision
	if err := json.Unmarshal(record, &r); err != nil {
		return err
	}
	s, self := *a.state.Load(), a.nodeID()
	s.openCases = r.openCases
	if slices.Contains(r.Cleared, self) {
		s.Holders = []uint64{self}
	}
	if slices.Contains(r.Outvoted, self) { // no replica may get this dataset under the new replication ID
		s.IsOutvoted = true
		a.outvoted.Store(true)
	} else if r.DecisionID != 0 {
		s.DecisionID = r.DecisionID
	}
	a.state.Store(&s)
	return nil
}

// Snapshot implements groupstate.Kind. The snapshot with which a group is founded is right by definition, and has no
// holders.
func (a *Assessment) Snapshot() []byte {
	data, _ := json.Marshal(a.state.Load()) // cannot fail
	return data
}

// Restore implements groupstate.Kind.
func (a *Assessment) Restore(snapshot []byte) error {
	var s assessmentState
	if len(snapshot) != 0 {
		if err := json.Unmarshal(snapshot, &s); err != nil {
			return err
		}
	}
	s.Holders = union(s.Holders, []uint64{a.nodeID()})
	a.state.Store(&s)
	a.outvoted.Store(s.IsOutvoted)
	return nil
}

// Holders returns the nodes that have had this dataset, or a part of it, since it was last found right.
func (a *Assessment) Holders() []uint64 { return a.state.Load().Holders }

// AddHolders records that keys have been copied from a dataset with the given holders. Like any copy, the node then
// asks for a pass, and has no vote of its own until one has cleared it. The gate must be held exclusively.
func (a *Assessment) AddHolders(ids []uint64) {
	s := *a.state.Load()
	s.Holders = union(s.Holders, ids)
	a.state.Store(&s)
}

func union(a, b []uint64) []uint64 {
	all := slices.Concat(a, b)
	slices.Sort(all)
	return slices.Compact(all)
}

// ReplicationID returns the replication ID of the dataset in a group with the given history. It changes on all nodes
// when one has had wrong data, because a replica of that node may have moved on to any other.
func (a *Assessment) ReplicationID(history string) string {
	decisionID := a.state.Load().DecisionID
	if decisionID == 0 {
		return history
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "%s %d", history, decisionID))
	return hex.EncodeToString(sum[:])[:replication.IDLen]
}

// AcceptDataset declares this dataset right, and changes its ReplicationID alone. The gate must be held exclusively.
func (a *Assessment) AcceptDataset() {
	s := *a.state.Load()
	s.DecisionID = newDecisionID()
	s.IsOutvoted = false
	a.state.Store(&s)
}

// IsDisputed reports whether there is a difference that the group cannot settle.
func (a *Assessment) IsDisputed() bool { return a.state.Load().Dispute != "" }

// DecisionID returns a number that stays the same during a dispute, and changes with each decision.
func (a *Assessment) DecisionID() uint64 { return a.state.Load().DecisionID }

// WasOutvoted reports whether the data of a node has been outvoted, and has not been found right since.
func (a *Assessment) WasOutvoted(id uint64) bool { return slices.Contains(a.state.Load().Repaired, id) }

// Problem describes the dispute, or returns "".
func (a *Assessment) Problem() string {
	dispute := a.state.Load().Dispute
	if dispute == "" {
		return ""
	}
	return dispute + "; see RAFT VERIFY, and choose the node whose data is right with RAFT RESOLVE host:port"
}
