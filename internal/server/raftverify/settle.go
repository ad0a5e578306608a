package raftverify

import (
	"encoding/json"
	"errors"
	"slices"

	"vermilion/internal/keyspace"
	"vermilion/internal/raftgroup"
)

var errNoDispute = errors.New("the group's data is not in dispute")

// tenure returns the tenure in which the node may begin a pass.
func (v *Verifier) tenure() (Tenure, error) {
	t := v.host.Tenure()
	if t == nil || t.IsEnding() {
		return nil, raftgroup.ErrNotLeader
	}
	v.Concede() // a ruling of an earlier tenure has committed by now
	return t, nil
}

// verify compares the nodes, and acts on the result. If there is a difference, it first compares them again.
func (v *Verifier) verify(w *keyspace.Worker, urgent bool) (poll, error) {
	t, err := v.tenure()
	if err != nil {
		return nil, err
	}
	cases := v.Ledger.state.Load().openCases
	v.passWanted.Store(false)
	first, err := v.runPass(w, t, urgent)
	switch {
	case err != nil:
		return nil, err
	case !first.differs():
		return first, v.enact(t, first, cases.afterAgreement(first))
	case cases.Dispute != "" && len(cases.repairable(first)) == 0: // a second pass could change nothing
		return first, nil
	}
	second, err := v.runPass(w, t, true) // clients may be getting wrong data
	if err != nil {
		return nil, err
	}
	second = first.confirmedBy(second)
	if second.differs() {
		return second, v.enact(t, second, cases.afterDifference(first, second))
	}
	v.engine.Log.Warningf("A second verification has not confirmed the difference, so no node is repaired")
	if len(second.incomplete()) != 0 {
		v.passWanted.Store(true)
		return second, nil
	}
	return second, v.enact(t, second, cases.afterAgreement(second))
}

// resolve ends a dispute in favor of the node at an address.
func (v *Verifier) resolve(w *keyspace.Worker, address string) error {
	t, err := v.tenure()
	if err != nil {
		return err
	}
	verdicts, err := v.runPass(w, t, true)
	if err != nil {
		return err
	}
	r, err := v.Ledger.state.Load().afterChoice(verdicts, address)
	if err != nil {
		return err
	}
	v.engine.Log.Warningf("RAFT RESOLVE has chosen the data of %s", address)
	return v.enact(t, verdicts, r)
}

// enact commits a ruling, unless it changes nothing. It amends the leader's verdict if that is outvoted.
func (v *Verifier) enact(t Tenure, verdicts poll, r ruling) error {
	if len(r.Cleared) == 0 && r.Epoch == 0 && r.equal(v.Ledger.state.Load().openCases) {
		return nil
	}
	record, _ := json.Marshal(r) // cannot fail
	if err := v.host.CommitRuling(t, record); err != nil {
		return err
	}
	v.Concede()
	for i, n := range verdicts {
		if n.Verdict == verdictLeader && slices.Contains(r.Outvoted, n.ID) {
			verdicts[i].Verdict = verdictOutvoted
			// A reply that is sent before the tenure has ended would be held and discarded.
			v.await(v.timeout, func() bool { return v.host.Tenure() != t })
		}
	}
	return nil
}

// Concede gives up the dataset if a ruling has outvoted it. All records of the Ledger must have committed.
func (v *Verifier) Concede() {
	if v.Ledger.outvoted.Swap(false) {
		v.host.MarkBroken("its data differs from that of the group")
	}
}

// announceCopy asks the leader for a pass, once, if this node's dataset is a copy. Until then, the group lacks a vote.
func (v *Verifier) announceCopy() {
	s, dataset := v.host.Status(), v.dataset.Load()
	if len(v.Ledger.state.Load().Holders) < 2 || v.announced == dataset {
		return
	}
	if v.host.Tenure() != nil {
		v.passWanted.Store(true)
		v.announced = dataset
	} else if s.Readable && s.CaughtUp && s.Leader != "" {
		if _, err := v.askOnce(s.Leader, s.LeaderID, question{WantsPass: true}); err == nil {
			v.announced = dataset
		}
	}
}
