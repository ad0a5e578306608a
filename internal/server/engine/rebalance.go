package engine

import "vermilion/internal/net/netpoll"

// Move is netpoll.Options.Move: it changes sessions from one loop to others, with the gate closed, so that no other
// thread sees one on the way.
func (e *Engine) Move(from *netpoll.Loop, moves []netpoll.Move) {
	l := e.Loops[from.Index]
	if e.Conditions.Any(ScriptBusy) { // a loop may be about to take up a script that it has left
		return
	}
	l.Worker.Exclusively(func() {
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
	return !s.closed && !s.halted() && !s.Conn.HasReceiveBuffer() && !s.monitoring && s.Settings.ScriptDebug == ScriptDebugOff &&
		s.Roles.Replica == nil && s.Roles.Master == nil && s.Roles.Subscriber == nil && s.Roles.Tracking == nil
}

// moveTo makes the session one of another loop's; the gate must be closed.
func (s *Session) moveTo(to *Loop) {
	memory, retained := s.memory, s.retained
	s.setMemory(0, 0)
	s.Loop.remove(s)
	s.Loop = to
	to.add(s)
	s.setMemory(memory, retained)
}

// add puts a session on the loop's list.
func (l *Loop) add(s *Session) {
	s.index = len(l.Sessions)
	l.Sessions = append(l.Sessions, s)
}

// remove takes it off.
func (l *Loop) remove(s *Session) {
	last := len(l.Sessions) - 1
	l.Sessions[s.index] = l.Sessions[last]
	l.Sessions[s.index].index = s.index
	l.Sessions[last] = nil
	l.Sessions = l.Sessions[:last]
}
