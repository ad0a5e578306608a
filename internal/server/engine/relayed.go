package engine

import (
	"slices"

	"vermilion/internal/cmdtable"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/netpoll"
	"vermilion/internal/protocol/relay"
)

// A relayed session belongs to a client of a proxy port or of redis-relay, and may move to the next leader; see package
// relay. This file divides its output into frames. The messages of the protocol are written to the connection after the
// output that they complete, so netpoll holds both until what they reveal has committed.

// A RelayChannel is the share of one session in the link to a relay.
type RelayChannel interface {
	// EndsWithMessage reports that the last size bytes of the connection's output are a message for the relay.
	EndsWithMessage(size int)
	// ReceiptLink returns the ID of the link, or 0 while it logs no receipts. Any goroutine may call it.
	ReceiptLink() uint64
}

// relayed is the state of a relayed session. It belongs to the session's loop.
type relayed struct {
	channel RelayChannel
	id      uint64 // on the link
	silent  bool   // the node has stopped leading, and leaves all further answers to the next leader

	// Positions in the input.
	consumed   int64 // of the input that Engine.Data has been given
	start, end int64 // of the last command
	multiFrom  int64 // after the MULTI of the open transaction
	replayEnd  int64 // see relay.Open.Answered
	repeated   int64 // see relay.Open.Repeated

	framed    int64 // the position among the replies at the end of the last frame
	bufMark   int   // the index in Ctx.Buf that corresponds to framed
	replyMark int   // the index in Ctx.Buf of the last command's reply
	frames    int64
	last      relay.Frame // its buffers are reused

	unlogged
	savedState

	messages      int64  // the log position up to which the session has been sent its messages
	synced        int64  // for relay.Frame.Messages; see syncMessages
	resubscribed  bool   // the subscriptions have changed since the last frame
	laterMessages []byte // they have arrived during its commands, and follow the next frame
}

// IsRelayed reports whether the session belongs to a client of a relay.
func (s *Session) IsRelayed() bool { return s.relayed != nil }

func (r *relayed) memory() int64 {
	if r == nil {
		return 0
	}
	return int64(cap(r.replies) + cap(r.changes) + cap(r.fresh))
}

// beginRelayed precedes each command of a relayed session, and reports whether it may run now. The command ends at the
// given offset of the input that Engine.Data has been given.
func (s *Session) beginRelayed(p *ParsedCommand, offset int) bool {
	l, r := s.Loop, s.relayed
	end := r.consumed + int64(offset)
	isQueued := s.multi != nil && p.row != nil && isQueuedInMulti(p.row)
	switch {
	case l.Engine.Conditions.Any(NotLeader): // until the link ends
		s.Wait(forState)
		return false
	case end <= r.replayEnd:
		if s.Settings.Replies == ReplyOn {
			s.Settings.Replies = replySkip
		}
	case p.row == nil || isQueued:
	case end <= r.repeated && s.mustNotRepeat(p):
		s.CloseAfterReply()
		return false
	case !s.prepareRelayed(p):
		return false
	}
	r.start, r.end, r.replyMark = r.end, end, len(l.Ctx.Buf)
	if s.multi == nil {
		r.multiFrom = end
	}
	r.mayHaveChanged = r.mayHaveChanged || p.key == 0
	if r.blockedIDs != nil && r.start == r.replayEnd && p.row == xreadRow {
		r.restoreIDs(l.Argv[p.from:p.to])
	}
	return true
}

// prepareRelayed is the part of beginRelayed for a command that is about to run.
func (s *Session) prepareRelayed(p *ParsedCommand) bool {
	if s.relayed.resubscribed {
		s.endFrame()
	}
	if s.hasFlag(p.row, cmdtable.PubSub) && (p.row.Flags&cmdtable.MayReplicate == 0) ||
		(p.row == ResetRow && s.Roles.Subscriber != nil) {
		s.syncMessages()
	}
	return !mayLog(p.row) || s.prepareReceipt()
}

// repeatableAdminRows are the administrative commands that applications send, and that change nothing.
var repeatableAdminRows = []*cmdtable.Row{
	cmdtable.Lookup([]byte("config")).LookupSub([]byte("get")),
	cmdtable.Lookup([]byte("client")).LookupSub([]byte("list")),
	cmdtable.Lookup([]byte("slowlog")).LookupSub([]byte("get")),
	cmdtable.Lookup([]byte("slowlog")).LookupSub([]byte("len")),
	cmdtable.Lookup([]byte("lastsave")),
}

// mustNotRepeat reports whether a command may have had an effect outside the log, as SHUTDOWN has.
func (s *Session) mustNotRepeat(p *ParsedCommand) bool {
	l := s.Loop
	row := l.Engine.Commands.Resolve(l.Argv[p.from:p.to])
	return row != nil && s.hasFlag(row, cmdtable.Admin) && !slices.Contains(repeatableAdminRows, row)
}

// endFrame ends a frame between two commands of the running session.
func (s *Session) endFrame() {
	s.Loop.endReplies(s)
	s.Loop.beginReplies(s, s.Conn.Unsent())
}

// endRelayedReplies is netpoll.Conn.EndAt for the replies of a relayed session.
func (s *Session) endRelayedReplies(buf []byte, dependency int64) {
	r := s.relayed
	r.bufMark = len(buf)
	r.revealsAll = r.revealsAll || dependency == keyspace.EndOfLog
	s.writeFrame(buf, dependency)
	if later := r.laterMessages; len(later) != 0 {
		r.laterMessages = nil
		s.writeOutput(later)
		s.endPush(r.messages)
	}
}

// writeFrame ends the open output of the connection, which consists of replies, with a frame.
func (s *Session) writeFrame(replies []byte, dependency int64) {
	r := s.relayed
	if r.silent || s.IsClosed() || r.end < r.replayEnd {
		s.Conn.EndAt(replies[:0], 0)
		return
	}
	isAnswered := s.Blocked == nil && !s.ScriptSuspended
	f := s.describe(isAnswered)
	r.mayHaveChanged = !isAnswered
	if len(replies)+len(r.fresh) == 0 && f.Answered == r.last.Answered && f.Flags == r.last.Flags {
		s.Conn.EndAt(replies, 0)
		return
	}
	r.frames++
	r.last.Answered, r.last.Flags = f.Answered, f.Flags
	r.last.Note = s.appendNote(r.last.Note[:0], s.Settings.Replies, s.Blocked)
	f.Note, f.Changes, f.Messages = r.last.Note, r.fresh, r.synced
	if r.keepForReceipt(replies) {
		f.Flags |= relay.WantsAck
	}
	r.framed += int64(len(replies))
	r.fresh, r.synced, r.resubscribed = nil, 0, false
	s.endWithMessage(f.Append(replies, r.id), len(replies), dependency)
}

// describe brings the saved state up to date, and returns the position and the flags of a frame. isAnswered tells
// whether the frame has the reply to the last command.
func (s *Session) describe(isAnswered bool) (f relay.Frame) {
	r := s.relayed
	if r.mayHaveChanged {
		s.saveSettings()
	}
	f.Answered = r.start
	if isAnswered {
		f.Answered = r.end
	}
	if s.multi != nil {
		f.Kept = max(f.Answered-r.multiFrom, 0)
	}
	if s.account.HasPlace() {
		f.Flags |= relay.Authenticated
	}
	if s.Roles.Subscriber != nil {
		f.Flags |= relay.Subscribed
	}
	if s.Blocked != nil && s.waiting != ForResult {
		f.Flags |= relay.Blocked
	}
	if s.multi != nil || s.isWatching() {
		f.Flags |= relay.InTransaction
	}
	if s.Closing && isAnswered {
		f.Flags |= relay.Final
	}
	if s.hasUnloggedOutput() {
		f.Flags |= relay.Unframed
	}
	return f
}

// endWithMessage ends the open output of the connection. The bytes of buf from the given index on are for the relay.
func (s *Session) endWithMessage(buf []byte, from int, dependency int64) {
	before := s.Conn.Unsent()
	s.Conn.EndAt(buf, dependency)
	if s.Conn.Unsent() != before { // the output of a closing connection is discarded
		s.relayed.channel.EndsWithMessage(len(buf) - from)
	}
}

// endPush completes output that is not a reply. position is the log position of its last message, or 0.
func (s *Session) endPush(position int64) {
	s.endWithMessage(relay.AppendNumbers(s.Conn.Begin(), relay.KindPush, s.relayed.id, position), 0, netpoll.Latest)
}

// PushReply sends the reply to a command that was blocked or suspended. It may be empty.
func (s *Session) PushReply(reply []byte) {
	l, r := s.Loop, s.relayed
	switch {
	case r == nil:
		if len(reply) != 0 {
			s.Push(reply)
		}
	case s == l.Running: // as in its receipt, the reply precedes anything else that the command has caused
		l.PendingPush = slices.Concat(reply, l.PendingPush)
		l.Worker.Observed = keyspace.EndOfLog
	default:
		r.revealsAll = true
		s.writeFrame(append(s.Conn.Begin(), reply...), netpoll.Latest)
		s.countPush(len(reply))
		s.checkPushLimit()
	}
}

// LeaveToNextLeader makes a relayed session answer nothing more, so that its last command runs again after the link has
// ended. That command must have had no effect that is not in the log.
func (s *Session) LeaveToNextLeader() { s.relayed.silent, s.Closing = true, true }

// MayOweOutput reports whether the log may have a receipt or a message for a relayed session whose counterpart is not
// in its output. The caller is the session's loop, inside the gate, and has drained the mailbox.
func (s *Session) MayOweOutput() bool {
	if b := s.Blocked; b != nil && (s.waiting == ForResult || b.Done.Load() || b.receipt.isLogged()) {
		return true
	}
	return s.Closing || s.ScriptSuspended || s.Conn.Closing()
}

// syncMessages precedes a command that may change the subscriptions. It sends all messages up to the end of the log
// first, so that one position separates those for the old subscriptions from those for the new ones.
func (s *Session) syncMessages() {
	l, r := s.Loop, s.relayed
	l.endReplies(s)
	position := l.Engine.Changes.Offsets().Stream
	l.Running = nil
	l.DrainMailbox()
	l.Running = s
	l.beginReplies(s, s.Conn.Unsent())
	r.synced, r.messages = position, max(r.messages, position)
	l.Worker.Observed = keyspace.EndOfLog // a position that has not committed may be used again
}

// LacksMessage reports whether a relayed session has yet to be sent the message at a log position.
func (s *Session) LacksMessage(position int64) bool { return position > s.relayed.messages }

// PushMessage sends a relayed session a logged message. It may be called for each matching subscription, and must then
// be followed by EndMessage.
func (s *Session) PushMessage(msg []byte) {
	l, r := s.Loop, s.relayed
	l.pushedBytes += len(msg)
	if s == l.Running {
		r.laterMessages = append(r.laterMessages, msg...)
	} else {
		s.writeOutput(msg)
		s.checkPushLimit()
	}
}

// EndMessage records that a relayed session has been sent all copies of the message at a log position.
func (s *Session) EndMessage(position int64) {
	if s.LacksMessage(position) {
		s.relayed.messages = position
		if s != s.Loop.Running {
			s.endPush(position)
		}
	}
}

// SaveSubscription is SaveState for a subscription.
func (s *Session) SaveSubscription(name, value string) {
	r := s.relayed
	s.SaveState(name, value)
	r.resubscribed = true
	if len(r.laterMessages) != 0 && !s.IsClosed() { // after the confirmation, they could be taken for replies
		r.laterMessages = nil
		s.CloseAfterReply()
	}
}
