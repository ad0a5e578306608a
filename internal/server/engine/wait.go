package engine

import (
	"errors"
	"slices"

	"vermilion/internal/cmdtable"
	"vermilion/internal/net/netpoll"
)

// A waitReason is why a session does not run its next command.
type waitReason uint8

const (
	notWaiting waitReason = iota
	forState              // a pause, a slow script, loading, an election, or an index that is being built
	forLog                // the leader of a Raft group waits for its log, its lease or an index
	forRole               // the master may have been replaced
	forShare              // its user has used up max-cpu-percent
	forCopy               // a large COPY runs in the background
	forWork               // its task runs in the background, or background work has to catch up with its writes
	forTier               // its values are being read, or others are being spilled
	forOrder              // see package writeorder
	forReader             // the client has to read its replies
	forAck                // the relay has to acknowledge its replies; see prepareReceipt
	forRoom               // its large command does not fit into the memory for clients
	forKeys               // a command such as BLPOP
	forOthers             // a command such as WAIT
	ForResult             // the server works on a command that has begun, such as SAVE or a slow script
)

// A waitEnd is how a wait ends.
type waitEnd uint8

const (
	byRetry  waitEnd = iota + 1 // the command is postponed, and tries again on each tick and change of state
	bySignal                    // the command is postponed until a callback; see await
	byMemory                    // see client_buffers.go
	byReply                     // the command has run, and its reply is outstanding
)

const (
	drop   = netpoll.Drop
	run    = netpoll.Run
	unless = netpoll.RunUnlessAbandoned
)

// waits says, for each reason, how the wait ends, whether input is read meanwhile, and what a hangup does to the
// remaining commands. Those of a paused or blocked client are dropped, as in Redis. After a delay that Redis does not
// have, they run; but where clients that time out and retry would pile up, only if the client has not given up. A Raft
// group never runs the commands of such a client.
var waits = [...]struct {
	end             waitEnd
	input           netpoll.InputRule
	hangup, inGroup netpoll.HangupRule
}{
	forState:  {byRetry, netpoll.LeaveInput, drop, drop},
	forLog:    {byRetry, netpoll.LeaveInput, unless, unless},
	forRole:   {byRetry, netpoll.EnoughInput, unless, unless},
	forShare:  {byRetry, netpoll.EnoughInput, run, unless},
	forCopy:   {byRetry, netpoll.LeaveInput, run, unless},
	forWork:   {bySignal, netpoll.LeaveInput, run, unless},
	forTier:   {bySignal, netpoll.LeaveInput, unless, unless},
	forOrder:  {bySignal, netpoll.LeaveInput, unless, unless},
	forReader: {byMemory, netpoll.BufferInput, run, unless}, // many clients send a whole pipeline before they read
	forAck:    {bySignal, netpoll.BufferInput, run, unless},
	forRoom:   {byMemory, netpoll.LeaveInput, run, unless},
	forKeys:   {byReply, netpoll.BufferInput, drop, drop}, // a hangup behind unread input would cost a popped element
	forOthers: {byReply, netpoll.LeaveInput, drop, drop},
	ForResult: {byReply, netpoll.LeaveInput, drop, unless},
}

// watchHangups prepares a new connection. A Raft group also drops abandoned commands that something else than a wait
// has delayed, such as a stall.
func (s *Session) watchHangups() { s.Conn.DropAbandoned = s.Loop.Engine.InGroup() }

// Wait leaves the rest of the session's input unexecuted until Resume.
func (s *Session) Wait(reason waitReason) {
	s.waiting = reason
	if s.IsPostponed() {
		s.restFrom(0)
	}
	s.Parser.Reset() // any partly parsed later command will be parsed again
	s.Conn.Pause(netpoll.Pause{Input: waits[reason].input, Hangup: s.hangupRule()})
}

func (s *Session) hangupRule() netpoll.HangupRule {
	switch row := &waits[s.waiting]; {
	case s.isReplicationSource() && row.hangup == unless: // what it has sent must run, even if it has crashed
		return run
	case s.Conn.DropAbandoned:
		return row.inGroup
	default:
		return row.hangup
	}
}

// Resume ends the session's wait. It is called on the session's loop, inside the gate.
func (s *Session) Resume() {
	s.waiting = notWaiting
	s.Conn.ResumeRead()
}

// await is Wait for a reason that ends when the returned function is called, which any goroutine may do.
func (s *Session) await(reason waitReason) (done func()) {
	l := s.Loop
	s.Wait(reason)
	return func() {
		l.Post(func() {
			l.runInGate(func() {
				s.Resume()
				if s.IsClosed() {
					s.releaseValues()
				}
			})
		})
	}
}

// waitForState postpones a command that waits for the state of the server or its Raft group.
func (s *Session) waitForState() {
	if e := s.Loop.Engine; e.InGroup() && !e.Conditions.Any(NotLeader) {
		s.Wait(forLog)
	} else {
		s.Wait(forState)
	}
}

// halted reports whether the session is closing or waiting, and so cannot run its next command.
func (s *Session) halted() bool {
	return s.Closing || s.waiting != notWaiting || s.ScriptSuspended || s.Roles.Tunnel != nil
}

// IsPostponed reports whether the session's next command waits, unexecuted, in its input buffer.
func (s *Session) IsPostponed() bool { return s.retries() || waits[s.waiting].end == bySignal }

func (s *Session) retries() bool { return waits[s.waiting].end == byRetry }

// ResumePostponed makes all postponed sessions retry their commands. The gate must be held exclusively.
func (e *Engine) ResumePostponed() {
	for _, s := range e.ClientsWhere((*Session).retries) {
		s.waiting = notWaiting
		conn := s.Conn
		conn.Loop().Post(conn.ResumeRead) // Post fails only if the loop has stopped, and then the connection is closed
	}
}

// RetryPostponed is like ResumePostponed, but any goroutine may call it.
func (e *Engine) RetryPostponed() {
	for _, l := range e.Loops {
		l.Post(func() {
			l.runInGate(func() {
				for _, s := range l.Sessions {
					if s.retries() {
						s.Resume()
					}
				}
			})
		})
	}
}

var errTooManyWaiting = errors.New("closed connections with waiting commands are about to fill maxclients")

// tickWait makes the session retry a postponed command, unless that certainly still has to wait.
func (s *Session) tickWait() {
	e := s.Loop.Engine
	mustWait := e.Pause.Kind != NotPaused || (e.Conditions.Any(ScriptBusy) && !e.Loading())
	// A wait may have no end, and those who could end it must still get in.
	if s.order != nil && s.hangupRule() == unless && e.Ports.Connected.Load() > int64(e.Cfg.Maxclients)/10*9 &&
		s.order.HasHungUp() {
		s.Kill(errTooManyWaiting)
	} else if s.retries() && !mustWait && s.ownCopy() == nil && !s.account.IsQueued() {
		s.Resume()
	}
	// A client that has closed only its sending side must not hold up others for as long as it takes to read.
	if s.Conn.Closing() || (s.waiting == forReader && !s.Conn.DropsOutput()) {
		s.order.End()
	}
}

// keepOrder follows a run of the session's commands that has left the last rest bytes of Loop.input. If they may run
// after a hangup, it makes sure that they do so before the client's later writes.
func (s *Session) keepOrder(rest int) {
	switch {
	case s.waiting == notWaiting:
		if s.order != nil && !s.order.HasHungUp() { // after a hangup, more input may be in the socket
			s.order.End()
			s.order = nil
		}
	case s.order == nil && s.hangupRule() != drop && !s.isReplicationSource() && !s.IsClosed() && s.mayWriteLater(rest):
		s.order = s.account.Order.Begin()
		s.Conn.OnHangup(s.order.HangUp)
	}
}

// mayWriteLater reports whether the input of a waiting session may contain a write.
func (s *Session) mayWriteLater(rest int) bool {
	l := s.Loop
	if rest == 0 { // a client that has all its replies may send anything
		return waits[s.waiting].end != byReply
	}
	writes := func(p ParsedCommand) bool {
		return p.end > len(l.input)-rest && p.row != nil && p.row.Flags&cmdtable.ReadOnly == 0
	}
	return len(l.batch) == 0 || l.batch[len(l.batch)-1].end < len(l.input) || slices.ContainsFunc(l.batch, writes)
}

// awaitsOrder postpones a write that must follow those of clients that have hung up, and reports whether it has.
func (s *Session) awaitsOrder(row *cmdtable.Row, p *ParsedCommand) bool {
	order, waited := &s.account.Order, s.Loop.waitsOf(p)
	// The earlier writes may be waiting for the end of the session's COPY.
	if order.IsNext(s.order) || waited.order || !s.mayAddData(row) || s.isReplicationSource() || s.ownCopy() != nil {
		return false
	}
	s.releaseValues() // the earlier writes may need that memory
	s.waited = pastWaits{order: true, memory: waited.memory}
	order.Await(s.order, s.await(forOrder))
	return true
}

// pastWaits is what a command has waited for. It waits only once for order and for memory, and never twice in a row for
// cold values.
type pastWaits struct {
	order  bool
	memory bool
	values bool // that was its last wait
}

func (l *Loop) waitsOf(p *ParsedCommand) pastWaits {
	if p == &l.batch[0] {
		return l.waited
	}
	return pastWaits{}
}
