package raftnode

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/raftgroup"
	"vermilion/internal/server/engine"
)

// Verification
//
// In a pass, the leader scans its keys. It locks a few at a time, and logs their names and digests before it unlocks
// them, so the record has a definite place among the writes to those keys. A follower that applies the record must
// have the same digests. After the last record, the leader asks each follower for its finding. If there are
// differences, the nodes that a majority contradicts give up their data; see verify_vote.go.
//
// No node needs a snapshot, so verification neither waits for one nor delays one.

// verifier holds a node's state for both sides of verification.
type verifier struct {
	group *Group

	requests chan chan<- passResult // from RAFT VERIFY
	waiting  atomic.Int32           // the number of requests that no pass has taken yet
	lastPass atomic.Int64           // when this node last saw a pass end, on the clock of now

	checks    chan check              // the records that this node has applied but not compared yet
	unchecked atomic.Int32            // their number, including the one that is being compared
	dataset   atomic.Uint64           // counts the replacements of this node's dataset
	finding   atomic.Pointer[finding] // of the latest pass that this node has seen as a follower
	dispute   atomic.Pointer[dispute] // the difference that this node, as the leader, could not settle; or nil

	mismatches   atomic.Int64 // passes in which this node, or on the leader any follower, was found to differ
	lastVerified atomic.Int64 // when this node, or on the leader all nodes, were last found equal, in Unix seconds
}

// finding is what a follower has found in one pass.
type finding struct {
	pass       uint64
	ended      bool
	gap        string // why something was not compared, or ""
	difference string // the first difference, without user data, or ""
	sum        uint64 // a checksum of what this node has in all places where it differs
	dataset    uint64 // verifier.dataset during the pass
}

// The verdicts of RAFT VERIFY.
const (
	verdictLeader   = "leader"
	verdictOutvoted = "outvoted" // for the leader
	verdictSame     = "same"
	verdictDiffers  = "differs"
	verdictUnknown  = "unknown"
)

// nodeVerdict is the outcome of a pass for one node.
type nodeVerdict struct {
	raftgroup.Member
	answer
}

type passResult struct {
	verdicts []nodeVerdict
	err      error
}

// maxChecks is the number of records that may wait for their comparison. A follower skips any further ones.
const maxChecks = 1024

func newVerifier(g *Group) *verifier {
	v := &verifier{group: g, requests: make(chan chan<- passResult), checks: make(chan check, maxChecks)}
	v.lastPass.Store(int64(now()))
	v.finding.Store(new(finding))
	g.engine.BindRecord(digestRecordKind, v.applyRecord)
	return v
}

// runPasses starts a pass whenever one is requested or due. All requests that wait at that time share it.
func (v *verifier) runPasses() {
	g := v.group
	w := g.space.NewWorker()
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for {
		var clients []chan<- passResult
		select {
		case <-g.ctx.Done():
			return
		case client := <-v.requests:
			clients = v.takeRequests(client)
		case <-tick.C:
			w.Enter()
			interval := time.Duration(g.cfg.RaftVerifyInterval) * time.Second
			w.Leave()
			if v.dispute.Load() != nil || v.finding.Load().difference != "" {
				interval = min(interval, retryInterval)
			}
			if interval == 0 || now() < time.Duration(v.lastPass.Load())+interval {
				continue
			}
		}
		var result passResult
		result.verdicts, result.err = v.runPass(w, len(clients) != 0)
		for _, client := range clients {
			client <- result
		}
	}
}

// takeRequests returns the first request, and all others that are waiting.
func (v *verifier) takeRequests(first chan<- passResult) []chan<- passResult {
	clients := []chan<- passResult{first}
	for {
		select {
		case client := <-v.requests:
			clients = append(clients, client)
		default:
			v.waiting.Add(-int32(len(clients)))
			return clients
		}
	}
}

// raftVerify implements RAFT VERIFY.
func (v *verifier) raftVerify(s *engine.Session, c *command.Ctx) {
	g := v.group
	reply := resp.Writer{Proto: c.Proto}
	s.ReplyLater(c, func() []byte {
		result := v.request()
		if result.err != nil {
			reply.Error(g.errorReply(result.err))
			return reply.Buf
		}
		reply.Array(len(result.verdicts))
		for _, n := range result.verdicts {
			reply.Map(3)
			address := clientAddress(n.Address)
			for _, text := range []string{"address", address, "verdict", n.Verdict, "detail", n.Detail} {
				reply.BulkString(text)
			}
		}
		return reply.Buf
	})
}

// request returns the result of a pass that begins after the call.
func (v *verifier) request() passResult {
	if v.group.state.Load().Role != raftgroup.Leader {
		return passResult{err: raftgroup.ErrNotLeader}
	}
	result := make(chan passResult, 1)
	v.waiting.Add(1)
	select {
	case v.requests <- result:
		return <-result
	case <-v.group.ctx.Done():
		return passResult{err: errStopping}
	}
}

var errStopping = errors.New("this node is stopping")

// askAll asks all other members about a pass, and waits until they have compared the records so far.
func (p *pass) askAll() []nodeVerdict {
	g := p.group
	status := g.status.Load()
	verdicts := make([]nodeVerdict, len(status.Members))
	q := question{Pass: p.header.Pass, Offset: g.changes.Offsets().Stream}
	var asking sync.WaitGroup
	for i, m := range status.Members {
		n := &verdicts[i]
		n.Member = m.Member
		if m.ID == status.ID {
			n.Verdict, n.Detail = verdictLeader, fmt.Sprintf("%d keys", p.keys)
			continue
		}
		asking.Go(crash.Guarded(func() { n.answer = p.ask(m.Member, q) }))
	}
	asking.Wait()
	return verdicts
}

// conclude returns the verdicts for a pass that has ended, and logs them.
func (v *verifier) conclude(p *pass) []nodeVerdict {
	g := v.group
	verdicts := p.askAll()
	v.finding.Store(new(finding)) // this pass supersedes what the node has found as a follower
	count := map[string]int{}
	for _, n := range verdicts {
		count[n.Verdict]++
		switch address := clientAddress(n.Address); n.Verdict {
		case verdictDiffers:
			g.log.Warningf("Verification has found that the data of %s differs: %s", address, n.Detail)
		case verdictUnknown:
			g.log.Noticef("The data of %s could not be verified: %s", address, n.Detail)
		}
	}
	if count[verdictDiffers] != 0 {
		v.mismatches.Add(1)
		p.settle(verdicts)
	} else if count[verdictUnknown] == 0 {
		v.dispute.Store(nil)
		v.lastVerified.Store(time.Now().Unix())
		g.log.Noticef("Verified that all nodes have the same data: %d keys", p.keys)
	}
	return verdicts
}

// question asks a follower for its finding.
type question struct {
	Pass   uint64 `json:"pass"`
	Offset int64  `json:"offset"` // a replication offset after the end of the pass
	// Outvoted tells the follower that a majority had other data in the pass.
	Outvoted bool `json:"outvoted,omitempty"`
}

// answer is the reply to a question.
type answer struct {
	Verdict string `json:"verdict"` // "" if the follower needs more time
	Detail  string `json:"detail"`
	Sum     uint64 `json:"sum,omitempty"` // finding.sum, which is the same on followers that agree with each other
}

// ask waits for the finding of a member.
func (v *verifier) ask(m raftgroup.Member, q question) answer {
	g := v.group
	var a answer
	var err error
	g.await(g.operationTimeout(), func() bool {
		var w *wire
		if w, err = g.bus.dial(g.ctx, m.Address, handshake{Verify: &q, node: m.ID}); err != nil {
			return true
		}
		defer w.close() //nolint:errcheck // closing a socket loses nothing
		err = w.readJSON(&a)
		return err != nil || a.Verdict != ""
	})
	switch {
	case err != nil:
		return answer{Verdict: verdictUnknown, Detail: printable(err.Error())}
	case a.Verdict == "":
		return answer{Verdict: verdictUnknown, Detail: "it has not caught up in time"}
	}
	return answer{printable(a.Verdict), printable(a.Detail), a.Sum}
}

// reply is the other side of ask.
func (v *verifier) reply(w *wire, q question) error {
	if q.Outvoted {
		v.concede(q.Pass)
	}
	var a answer
	v.group.await(time.Second, func() bool {
		a = v.answer(q)
		return a.Verdict != ""
	})
	return w.writeJSON(a)
}

func (v *verifier) answer(q question) answer {
	g := v.group
	defect := g.state.Load().Defect
	caughtUp := g.changes.Offsets().Stream >= q.Offset && v.unchecked.Load() == 0
	switch f := v.finding.Load(); {
	case f.pass == q.Pass && f.difference != "" && (f.ended || caughtUp || defect != ""):
		return answer{verdictDiffers, f.difference, f.sum}
	case f.pass == q.Pass && f.ended && f.gap != "":
		return answer{Verdict: verdictUnknown, Detail: f.gap}
	case f.pass == q.Pass && f.ended:
		return answer{Verdict: verdictSame}
	case defect != "":
		return answer{Verdict: verdictUnknown, Detail: "its dataset is broken: " + defect}
	case caughtUp:
		const why = "it has loaded a snapshot meanwhile, or computes another version of the digests"
		return answer{Verdict: verdictUnknown, Detail: why}
	}
	return answer{}
}
