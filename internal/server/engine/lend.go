package engine

import (
	"slices"

	"vermilion/internal/command"
	"vermilion/internal/keyspace"
)

// Large strings are sent from where they lie in the keyspace, so that a client that reads slowly holds no copy of them.
// There they stay as they are until the kernel has taken them, whatever happens to their keys. The reply's writer finds
// such strings: see command.Ctx.Bulk.

// loanMemory is about how many bytes it takes to remember a string that is lent: here, in the keyspace and in netpoll.
const loanMemory = 200

// setLends says whether the replies to the session's commands may refer to large strings.
func (s *Session) setLends(c *command.Ctx) { c.Lends = s.lends && !s.Muted() && !s.IsReplica() }

// sendLent puts what the open replies refer to where it belongs in the output.
func (l *Loop) sendLent(s *Session, c *command.Ctx) {
	for i := range c.Loans {
		s.Conn.Lend(c.Holes[i], c.Loans[i].Bytes, s.giveBack)
	}
	s.loans = append(s.loans, c.Loans...)
	l.borrowed += len(c.Loans)
	clear(c.Loans)
	c.Loans, c.Holes = c.Loans[:0], c.Holes[:0]
}

// giveBack returns the oldest of the session's loans, which has been sent or never will be.
func (s *Session) giveBack() {
	w := s.Loop.Worker
	w.Enter()
	w.GiveBack(s.loans[0])
	s.Loop.borrowed--
	s.loans[0] = keyspace.Loan{}
	s.loans = s.loans[1:]
	if len(s.loans) == 0 {
		s.loans = nil
	}
	w.Leave()
}

// copyLent has the reply contain what it refers to since a mark.
func (l *Loop) copyLent(c *command.Ctx, mark int) {
	for last := len(c.Holes) - 1; last >= 0 && c.Holes[last] >= mark; last-- {
		loan := c.Loans[last]
		c.Buf = slices.Insert(c.Buf, c.Holes[last], loan.Bytes...)
		c.Loans, c.Holes = c.Loans[:last], c.Holes[:last]
		l.Post(func() { l.giveBack(loan) })
	}
}

// giveBack ends a loan, from outside the gate.
func (l *Loop) giveBack(loan keyspace.Loan) {
	l.Worker.Enter()
	l.Worker.GiveBack(loan)
	l.Worker.Leave()
}

// lent is how many bytes of the session's replies lie in the keyspace, and how many of them are there for the session
// alone, because their keys have changed or gone.
func (s *Session) lent() (shared, kept int64) {
	add := func(loans []keyspace.Loan) {
		for i := range loans {
			shared += int64(len(loans[i].Bytes))
			kept += int64(loans[i].Kept())
		}
	}
	add(s.loans)
	if s.Loop.Running == s {
		add(s.Loop.Ctx.Loans)
	}
	return shared, kept
}

// Lent is Session.lent of all sessions together; the gate must be closed.
func (e *Engine) Lent() (shared, kept int64) {
	for _, l := range e.Loops {
		if l.borrowed+len(l.Ctx.Loans) == 0 {
			continue
		}
		for _, s := range l.Sessions {
			n, m := s.lent()
			shared, kept = shared+n, kept+m
		}
	}
	return shared, kept
}
