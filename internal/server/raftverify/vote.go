package raftverify

import (
	"strings"
	"sync"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/raftgroup"
)

// Any node may be the faulty one, including the leader. A dataset is therefore replaced only if a majority of the
// voters had the same other data. Without such a majority, all copies stay as they are.

// retryInterval is the time between passes while a difference may remain.
const retryInterval = time.Minute

const outvotedDefect = "its data differs from that of the majority"

// dispute is a difference for which there was no majority.
type dispute struct {
	term  uint64
	nodes string // the client addresses of the nodes that differ from the leader
}

// version identifies a node's data in a pass. The zero value is the leader's.
type version struct {
	differs bool
	sum     uint64
}

// version returns the version of the node's data, and whether it is known.
func (n *nodeVerdict) version() (v version, known bool) {
	if n.Verdict == verdictDiffers {
		return version{true, n.Sum}, true
	}
	return version{}, n.Verdict == verdictLeader || n.Verdict == verdictSame
}

// majorityVersion returns the version that a majority of all voters have, if there is one.
func majorityVersion(verdicts []nodeVerdict) (version, bool) {
	voters, votes := 0, map[version]int{}
	for _, n := range verdicts {
		if !n.Voter {
			continue
		}
		voters++
		if v, known := n.version(); known {
			votes[v]++
		}
	}
	for v, count := range votes {
		if count > voters/2 {
			return v, true
		}
	}
	return version{}, false
}

// settle acts on a pass that has found differences. It amends the leader's verdict if that is outvoted.
func (p *pass) settle(verdicts []nodeVerdict) {
	winner, ok := majorityVersion(verdicts)
	if !ok {
		var differing []string
		for _, n := range verdicts {
			if n.Verdict == verdictDiffers {
				differing = append(differing, n.clientAddress())
			}
		}
		p.dispute.Store(&dispute{p.header.Term, strings.Join(differing, ", ")})
		return
	}
	p.dispute.Store(nil)
	var losers []raftgroup.Member
	for i := range verdicts {
		n := &verdicts[i]
		switch v, known := n.version(); {
		case !known || v == winner:
		case n.Verdict == verdictLeader: // first, so that it does not repair the others with its own data
			n.Verdict = verdictOutvoted
			p.host.MarkBroken(outvotedDefect)
		default:
			losers = append(losers, n.Member)
		}
	}
	var telling sync.WaitGroup
	for _, m := range losers { // one that is not reached is found again by the next pass
		telling.Go(crash.Guarded(func() { p.ask(m, question{Pass: p.header.Pass, Outvoted: true}) }))
	}
	telling.Wait()
	if winner.differs { // a reply to RAFT VERIFY that is sent before the tenure has ended would be held and discarded
		p.await(p.timeout, func() bool { return p.host.Tenure() != p.tenure })
	}
}

// concede gives up the dataset that this node had in a pass.
func (v *Verifier) concede(pass uint64) {
	if f := v.finding.Load(); f.pass == pass && f.dataset == v.dataset.Load() {
		v.host.MarkBroken(outvotedDefect)
	}
}

// Problem describes the difference that this leader could not settle, or returns "".
func (v *Verifier) Problem() string {
	d := v.dispute.Load()
	if d == nil || d.term != v.host.Status().Term {
		return ""
	}
	return "the data of " + d.nodes + " differs from the leader's, and no majority has the same data, so no node has " +
		"been repaired; see RAFT VERIFY"
}
