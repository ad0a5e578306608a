// Package relay is the protocol between a relay and the leader of a Raft group, without I/O. A relay passes the bytes
// of many clients over one link, without parsing them, and moves their sessions to the next leader. Each write runs
// exactly once, and gets its true reply. Where that cannot be proved, the client is disconnected.
//
//	clients ──> relay ══ link ══> leader: one session for each client ──> Raft log: writes and their receipts
//
// There are four rules:
//
//  1. The relay keeps input until it is answered. The leader's replies come in frames. A [Frame] ends between two
//     commands, and tells how much input it answers, and how the state of the session has changed. It is held until
//     what it reveals has committed. The relay passes on only whole frames.
//  2. A write logs a [Receipt], which commits with it. That is a frame of all replies that the relay has not
//     acknowledged and no earlier receipt has. It must include earlier reads: if GET k ran again after a pipelined
//     DEL k had committed, it would return nil. If those replies are too long, the write waits for their
//     acknowledgment instead.
//  3. A new link settles the old one. The leader ends the old link if it has it, and commits a barrier, after which
//     nothing from that link can commit. It then reads the link's receipts from its log. Until then the relay sends no
//     input, so at most one link is unsettled.
//  4. The relay resumes each session with its state and its unanswered input, which by rules 2 and 3 has had no effect.
//
// The limit on the replies in a receipt is 64 KB. The receipt enters the write buffer under the same lock as the write.
// What a handler logs before its reply is known gets a mark instead, and a relay that finds the mark closes the
// connection. Followers skip receipts, and replicas, backups and snapshots never see them.
//
// Raft's dissertation and RIFL (Lee et al., SOSP 2015) keep replies in a replicated table, because a client may retry
// at any time. A relay asks within seconds, so the log is enough, and snapshots need not change.
//
// # Positions
//
// Input and replies are counted in bytes, for each session, and from 0 on each link. A log position is a replication
// offset. Published messages are in the log too, and are sent in its order, so one position says which of them a
// subscriber has had.
//
// # Messages
//
// A link begins with Hello. The leader answers with the receipts and then Welcome. The relay opens the sessions that it
// resumes, and ends that list with Resumed. The encoding of a message, with numbers as unsigned varints, is
//
//	Kind (1 byte) | session | len(body) | body
package relay
