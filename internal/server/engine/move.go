package engine

import "vermilion/internal/net/netpoll"

// Move is netpoll.Options.Move: it changes sessions from one loop to others, with the gate closed, so that no other
// thread sees one on the way.
func (e *Engine) Move(from *netpoll.Loop, moves []netpoll.Move) {
	l := e.Loops[from.Index]
	if e.Conditions.Any(IsBusy) { // a loop may be about to take up a script that it has left
		return
	}
	l.Worker.Alone(func() {
		for i := range moves {
			m := &moves[i]
			if s, ok := m.Conn.UserData.(*Session); ok && s.movable() {
				s.moveTo(e.Loops[m.To.Index])
				if !m.Go() {
					s.moveTo(l)
				}
			}
		}
	})
}

// movable says that the session is a client and nothing else, so that no loop has anything of it in its lists, and none
// sends letters to it.
func (s *Session) movable() bool {
	return !s.Gone && !s.halted() && !s.Conn.Borrows() && !s.Monitoring && s.Debugs == DebugsNot &&
		s.Replica == nil && s.Master == nil && s.Subscriber == nil && s.Reader == nil
}

// moveTo makes the session one of another loop's; the gate must be closed.
func (s *Session) moveTo(to *Loop) {
	memory, kept := s.Memory, s.kept
	s.count(0, 0)
	s.Loop.remove(s)
	s.Loop = to
	to.add(s)
	s.count(memory, kept)
}

// add puts a session on the loop's list.
func (l *Loop) add(s *Session) {
	s.slot = len(l.Sessions)
	l.Sessions = append(l.Sessions, s)
}

// remove takes it off.
func (l *Loop) remove(s *Session) {
	last := len(l.Sessions) - 1
	l.Sessions[s.slot] = l.Sessions[last]
	l.Sessions[s.slot].slot = s.slot
	l.Sessions[last] = nil
	l.Sessions = l.Sessions[:last]
}
