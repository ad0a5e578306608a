package engine

import (
	"slices"
	"sync/atomic"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/protocol/relay"
)

// This file logs the receipts of relayed sessions. Whatever the handler of such a session logs is accompanied either by
// a receipt, or by a mark that the reply is unknown, so no command can run twice for lack of one.

// unlogged is what the next receipt must contain, because the relay may not have it.
type unlogged struct {
	covered int64  // the position up to which the replies are acknowledged, logged, or in the frame mustAck
	replies []byte // from covered to the end of the last frame
	changes []byte // of the state
	// revealsAll is set if replies may reveal writes that are still in the buffers of other loops.
	revealsAll bool

	// Numbers of frames.
	acked       int64
	mustAck     int64 // no write may run before it is acknowledged
	lastChanges int64 // the last one with some of changes
}

// maxIdleReplies is the capacity of the largest empty buffer that a session keeps for unlogged.replies.
const maxIdleReplies = 4 << 10

// cover drops the replies up to a position.
func (u *unlogged) cover(position int64) {
	if position <= u.covered {
		return
	}
	n := int(min(position-u.covered, int64(len(u.replies))))
	u.covered, u.replies = position, slices.Delete(u.replies, 0, n)
	if len(u.replies) == 0 && cap(u.replies) > maxIdleReplies {
		u.replies = nil
	}
}

// keepForReceipt is called with the replies of a new frame. It reports whether a write has to wait for the frame's
// acknowledgment instead. That is also so after a change of the subscriptions, because a receipt has no messages.
func (r *relayed) keepForReceipt(replies []byte) (wantsAck bool) {
	rest := replies[min(max(r.covered-r.framed, 0), int64(len(replies))):]
	if len(r.fresh) != 0 {
		r.lastChanges = r.frames
	}
	if len(r.replies)+len(rest)+len(r.changes) > relay.MaxUnlogged || r.resubscribed {
		r.cover(r.framed + int64(len(replies)))
		r.changes, r.mustAck = nil, r.frames
		return true
	}
	r.replies = append(r.replies, rest...)
	return false
}

// Acknowledge handles an acknowledgment for a relayed session. It is called on the session's loop, outside the gate.
func (s *Session) Acknowledge(a relay.Ack) {
	r := s.relayed
	wasAwaited := r.acked < r.mustAck
	r.acked, r.ackedReplies = a.Frames, a.Replies
	if wasAwaited && r.acked >= r.mustAck {
		s.Loop.runInGate(func() {
			if s.waiting == forAck {
				s.Resume()
			}
		})
	}
}

// dropAcknowledged applies the last acknowledgment, which may have arrived outside the gate.
func (r *relayed) dropAcknowledged() {
	r.cover(min(r.ackedReplies, r.framed))
	if r.acked >= r.lastChanges && len(r.fresh) == 0 {
		r.changes = nil
	}
}

// mayLog reports whether a command may log more than the deletion of expired keys.
func mayLog(row *cmdtable.Row) bool {
	isSubscription := row.Flags&(cmdtable.PubSub|cmdtable.MayReplicate) == cmdtable.PubSub
	return !isRead(row) && !isSubscription && row.Cats&cmdtable.CatConnection == 0
}

func isRead(row *cmdtable.Row) bool { return row.Flags&cmdtable.ReadOnly != 0 && !runsScript(row) }

// prepareReceipt precedes a command that may log a receipt. It returns false if it has postponed the session.
func (s *Session) prepareReceipt() bool {
	l, r := s.Loop, s.relayed
	size := r.positionOf(len(l.Ctx.Buf)) - r.covered
	if size+int64(len(r.changes)) > relay.MaxUnlogged {
		s.endFrame()
	}
	if r.acked < r.mustAck {
		s.Wait(forAck)
		return false
	}
	if size > 0 && (r.revealsAll || l.Worker.Observed == keyspace.EndOfLog) {
		l.Worker.CommitAll() // a receipt must follow in the log all that it reveals
		r.revealsAll = false
	}
	return true
}

// positionOf returns the position among the replies for an index in Ctx.Buf.
func (r *relayed) positionOf(index int) int64 { return r.framed + int64(index-r.bufMark) }

// uncovered returns the part of buf, which is a prefix of Ctx.Buf, that is neither covered nor in a frame.
func (r *relayed) uncovered(buf []byte) []byte {
	return buf[min(r.bufMark+int(max(r.covered-r.framed, 0)), len(buf)):]
}

// receiptWriter is the state of a loop for keyspace.Worker.OnUnit.
type receiptWriter struct {
	loop    *Loop
	session *Session     // whose command is running
	ctx     *command.Ctx // of that command
	blocked *Blocked     // the command that is being served

	// The hooks, as values that need no allocation.
	unknown, running, served func(*keyspace.Record)
}

func (w *receiptWriter) init(l *Loop) {
	w.loop, w.unknown, w.running, w.served = l, w.logUnknownReply, w.logRunning, w.logServed
}

// runRelayed is runAndPropagate for a relayed session.
func (l *Loop) runRelayed(s *Session, c *command.Ctx, row *cmdtable.Row) {
	w, receipts := l.Worker, &l.receipts
	dirty := w.Dirty
	w.BeginUnit()
	l.handleRelayed(s, c, row)
	receipts.session, receipts.ctx, w.OnUnit = s, c, receipts.running // others have run if a script was suspended
	if w.Dirty != dirty || c.ForcePropagate {
		l.Propagate(c, row, true)
	}
	w.EndUnit()
	receipts.session, w.OnUnit = nil, nil
}

// handleRelayed is Handle for a relayed session. The reply is unknown for any unit that ends meanwhile.
func (l *Loop) handleRelayed(s *Session, c *command.Ctx, row *cmdtable.Row) {
	l.receipts.session, l.Worker.OnUnit = s, l.receipts.unknown
	l.Handle(s, c, row)
	l.receipts.session, l.Worker.OnUnit = nil, nil
}

// beginReceipt prepares a write buffer for a message of a link, and reports whether that link logs receipts.
func beginReceipt(record *keyspace.Record, channel RelayChannel) bool {
	link := channel.ReceiptLink()
	if link != 0 && (len(record.Receipts) == 0 || record.ReceiptLink != link) {
		record.Receipts, record.ReceiptLink = relay.AppendHeader(record.Receipts, relay.KindLink, link, 0), link
	}
	return link != 0
}

func (w *receiptWriter) logUnknownReply(record *keyspace.Record) {
	if r := w.session.relayed; beginReceipt(record, r.channel) {
		record.Receipts = relay.AppendNumbers(record.Receipts, relay.KindUnknownReply, r.id, r.end)
	}
}

// logRunning logs the receipt for the command whose handler has just returned.
func (w *receiptWriter) logRunning(record *keyspace.Record) {
	s, c := w.session, w.ctx
	l, r := s.Loop, s.relayed
	if l.Deferred != nil || s.Blocked != nil || c.SeparateLast || r.resubscribed || r.acked < r.mustAck {
		w.logUnknownReply(record)
		return
	}
	if !beginReceipt(record, r.channel) {
		return
	}
	// A command that has suspended itself can run again, but what it has logged may have outdated earlier replies.
	isAnswered, mode, end := c.Suspension.For == 0, s.Settings.Replies, r.replyMark
	switch {
	case !isAnswered:
	case mode == ReplyOn:
		end = len(c.Buf)
	case c.Row == ExecRow:
		mode, end = mode.next(), l.ReplyMark
	default:
		mode = mode.next()
	}
	receipt := relay.Receipt{Frame: s.describe(isAnswered), From: r.covered, Replies: r.replies}
	r.last.Note = s.appendNote(r.last.Note[:0], mode, nil)
	receipt.Note, receipt.Changes = r.last.Note, r.changes
	record.Receipts = receipt.Append(record.Receipts, r.id, r.uncovered(c.Buf[:end]))
	r.cover(r.positionOf(end))
	r.changes = nil
}

// blockedReceipt is the receipt of a blocked command, without its reply, for whichever loop serves it.
type blockedReceipt struct {
	relay.Receipt
	logged atomic.Bool
}

func (b *blockedReceipt) isLogged() bool { return b != nil && b.logged.Load() }

// blockRelayed is called when a command of a relayed session is about to wait. Its keys are locked.
func (s *Session) blockRelayed(b *Blocked, c *command.Ctx) {
	r := s.relayed
	if r.blockedUntil != 0 && r.start == r.replayEnd {
		b.Deadline = min(b.Deadline, r.blockedUntil)
	}
	if len(b.Keys) == 0 || isRead(b.row) {
		return
	}
	c.W.Commit() // or another loop could log this receipt before the writes that it answers
	b.receipt = &blockedReceipt{Receipt: relay.Receipt{
		Frame: s.describe(true), From: r.covered, Replies: slices.Concat(r.replies, r.uncovered(c.Buf)),
	}}
	b.receipt.Note, b.receipt.Changes = s.appendNote(nil, s.Settings.Replies.next(), nil), slices.Clone(r.changes)
	b.bytes += int64(len(b.receipt.Replies) + len(r.changes))
}

// logServed logs the receipt for a blocked command that has been served. It reads only constants of the session.
func (w *receiptWriter) logServed(record *keyspace.Record) {
	b, reply := w.blocked, w.loop.serving.Buf
	if b.muted {
		reply = nil
	}
	b.receipt.logged.Store(true)
	if r := b.Session.relayed; beginReceipt(record, r.channel) {
		record.Receipts = b.receipt.Append(record.Receipts, r.id, reply)
	}
}
