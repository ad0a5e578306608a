package raftnode

import (
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/raftgroup"
	"vermilion/internal/server/changelog"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/raftverify"
)

// digestKind is the kind of the log records of package raftverify.
const digestKind = "digest"

// raftVerify implements RAFT VERIFY.
func (g *Group) raftVerify(s *engine.Session, c *command.Ctx) {
	reply := resp.Writer{Proto: c.Proto}
	s.ReplyLater(c, func() []byte {
		if err := g.verifier.Verify(&reply); err != nil {
			reply.Error(g.errorReply(err))
		}
		return reply.Buf
	})
}

// verifyHost implements raftverify.Host.
type verifyHost struct{ *Group }

// Tenure implements raftverify.Host.
func (h verifyHost) Tenure() raftverify.Tenure {
	if t := h.leaderLog.current.Load(); t != nil {
		return t
	}
	return nil
}

// MayLog implements raftverify.Host.
func (h verifyHost) MayLog() bool {
	return h.persist.Quiescent() && !h.engine.IsReplica() && h.HasLease()
}

// LogRecord implements raftverify.Host.
func (h verifyHost) LogRecord(w *keyspace.Worker, db int, data []byte) {
	h.changes.LogRecord(w, changelog.Record{Kind: digestKind, DB: db, Data: data})
}

// Propose implements raftverify.Host.
func (h verifyHost) Propose() (awaitCommit func() bool) {
	signal(h.leaderLog.wake)
	return h.leaderLog.CommitWaiter()
}

// StateSums implements raftverify.Host.
func (h verifyHost) StateSums() map[string]uint64 { return h.Shared.Sums() }

// MarkBroken implements raftverify.Host.
func (h verifyHost) MarkBroken(reason string) {
	h.withNode(func(n *raftgroup.Node) { n.MarkDiverged(reason) })
}

// Term implements raftverify.Tenure.
func (t *tenure) Term() uint64 { return t.term }

// IsEnding implements raftverify.Tenure.
func (t *tenure) IsEnding() bool { return t.ended.Load() || t.planned.Load() }
