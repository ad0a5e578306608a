package engine

import "vermilion/internal/net/netpoll"

// Move implements netpoll.Options.Move: it moves sessions to other event loops to balance the load. It holds the gate
// exclusively, so no other thread sees a session in transit.
func (e *Engine) Move(from *netpoll.Loop, moves []netpoll.Move) {
	l := e.Loops[from.Index]
	// a loop may be about to resume a session's suspended script, so no session may move
	if e.Conditions.Any(ScriptBusy) {
		return
	}
	l.Worker.Exclusively(func() {
		e.moveClosures.Add(1)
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

// GlobalPauses implements netpoll.Options.Pauses. It leaves out the gate closures of Move, which would otherwise undo
// the change that has caused them.
func (e *Engine) GlobalPauses() int64 { return e.Space.GateClosures() - e.moveClosures.Load() }

// movable reports whether the session can move to another event loop. It cannot if the current loop has other
// references to the session, or if the loop's mailbox may hold messages for it.
func (s *Session) movable() bool {
	return !s.IsClosed() && !s.halted() && !s.Conn.HasReceiveBuffer() && !s.monitoring &&
		s.Settings.ScriptDebug == ScriptDebugOff && s.preauth == nil && !s.account.IsQueued() &&
		s.Roles.Replica == nil && s.Roles.Master == nil && s.Roles.Subscriber == nil && s.Roles.Tracking == nil
}

// moveTo moves the session to another loop. The gate must be held exclusively.
func (s *Session) moveTo(to *Loop) {
	memory, extra := s.memory, s.extra
	s.setMemory(0, extraMemory{})
	s.Loop.remove(s)
	s.Loop = to
	to.add(s)
	s.setMemory(memory, extra)
}

// add adds a session to the loop's list.
func (l *Loop) add(s *Session) {
	s.index = len(l.Sessions)
	l.Sessions = append(l.Sessions, s)
	l.remotePorts = append(l.remotePorts, s.Conn.Remote.Port())
	l.restsSince = append(l.restsSince, 0)
	l.sessionsByID[s.ID] = s
}

// remove removes a session from the loop's list.
func (l *Loop) remove(s *Session) {
	last := len(l.Sessions) - 1
	l.Sessions[s.index] = l.Sessions[last]
	l.Sessions[s.index].index = s.index
	l.Sessions[last] = nil
	l.Sessions = l.Sessions[:last]
	l.remotePorts[s.index] = l.remotePorts[last]
	l.remotePorts = l.remotePorts[:last]
	l.restsSince[s.index] = l.restsSince[last]
	l.restsSince = l.restsSince[:last]
	delete(l.sessionsByID, s.ID)
}
