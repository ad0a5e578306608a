package engine

import (
	"math"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// pauseKind is what a pause holds back.
type pauseKind uint8

const (
	NotPaused pauseKind = iota
	PauseWrite
	PauseAll
)

// pauseReason is what a pause was begun for. The pauses of different reasons end independently.
type pauseReason uint8

const (
	pausedByClient pauseReason = iota // CLIENT PAUSE
	PausedByShutdown
	PausedByFailover
	PausedByCluster  // the process stood still: do other nodes still take this one for a master?
	PausedByReplicas // likewise: are they still there?
	pauseReasons
)

// pause is what holds commands back: they wait unexecuted where they are, in the client's input, until its time is over
// or it is ended, by CLIENT UNPAUSE for example. The data stands still meanwhile: nothing expires and nothing is
// evicted. It is written with the gate closed.
type pause struct {
	Kind pauseKind // the strictest of all reasons,
	end  int64     // and its end, Unix ms
	By   [pauseReasons]struct {
		Kind pauseKind
		end  int64
	}
}

// DescribePause is what INFO says of the pause in force: its reason, what it holds back, and for how many ms more.
func (e *Engine) DescribePause(now int64) (why, what string, ms int64) {
	p := &e.Pause
	if p.Kind == NotPaused || p.end <= now {
		if e.Conditions.Any(pausesSlots) {
			return "slot_migration_in_progress", "write", e.Cfg.ClusterSlotMigrationWritePauseTimeout
		}
		return "none", "none", 0
	}
	names := [pauseReasons]string{
		"client_pause", "shutdown_in_progress", "failover_in_progress", "standstill", "standstill",
	}
	for i, by := range p.By {
		if by.Kind == p.Kind && by.end == p.end {
			why = names[i]
		}
	}
	what = "write"
	if p.Kind == PauseAll {
		what = "all"
	}
	return why, what, p.end - now
}

// shift has pauses end so many ms later by the clock.
func (p *pause) shift(ms int64) {
	ends := []*int64{&p.end}
	for i := range p.By {
		ends = append(ends, &p.By[i].end)
	}
	for _, end := range ends {
		if *end != NoDeadline {
			ShiftTime(end, ms)
		}
	}
}

// NoDeadline is the end of a pause without one.
const NoDeadline = math.MaxInt64

// ClientPause is CLIENT PAUSE timeout [WRITE|ALL]; it runs with the gate closed. A pause that is in force is only made
// longer and stricter.
func ClientPause(s *Session, c *command.Ctx) {
	kind := PauseAll
	switch {
	case len(c.Args) == 3 || len(c.Args) == 4 && c.Is(3, "all"):
	case len(c.Args) == 4 && c.Is(3, "write"):
		kind = PauseWrite
	case len(c.Args) == 4:
		c.Error("ERR CLIENT PAUSE mode must be WRITE or ALL")
		return
	default:
		c.WrongSubcommandArity()
		return
	}
	until, ok := c.BlockArg(2)
	if !ok {
		return
	}
	s.Loop.Engine.PauseClients(pausedByClient, kind, c.Now(), until)
	c.OK()
}

// PauseClients begins a pause, or prolongs and hardens the one for the same reason. An end that has passed, or a time
// that there is not, ends it.
func (e *Engine) PauseClients(why pauseReason, kind pauseKind, now, end int64) {
	p := &e.Pause.By[why]
	p.Kind, p.end = max(p.Kind, kind), max(p.end, end)
	e.updatePause(now)
}

// ClientUnpause is CLIENT UNPAUSE; it runs with the gate closed.
func ClientUnpause(s *Session, c *command.Ctx) {
	s.Loop.Engine.EndPause(pausedByClient, c.Now())
	c.OK()
}

// EndPause ends the pause for one reason; the gate must be closed.
func (e *Engine) EndPause(why pauseReason, now int64) {
	e.Pause.By[why].Kind = NotPaused
	e.updatePause(now)
}

// updatePause finds out what is held back now, and lets commands that wait try again if that is less; the gate must be
// closed.
func (e *Engine) updatePause(now int64) {
	p := &e.Pause
	before := p.Kind
	p.Kind, p.end = NotPaused, 0
	for i := range p.By {
		by := &p.By[i]
		if by.end <= now {
			by.Kind = NotPaused
		}
		switch {
		case by.Kind == NotPaused:
			by.end = 0
		case by.Kind > p.Kind:
			p.Kind, p.end = by.Kind, by.end
		case by.Kind == p.Kind:
			p.end = max(p.end, by.end)
		}
	}
	e.Conditions.Set(isPaused, p.Kind != NotPaused)
	e.ApplyExpiryMode()
	if p.Kind >= before {
		return
	}
	e.ResumePostponed()
}

// ResumePostponed lets commands that wait for something try again; the gate must be closed.
func (e *Engine) ResumePostponed() {
	for _, s := range e.Clients() {
		if s.postponed {
			s.resume()
		}
	}
}

// resume lets the command try again that the session has postponed; the gate must be closed.
func (s *Session) resume() {
	s.postponed = false
	conn := s.Conn
	conn.Loop().Post(conn.ResumeRead) // a loop that has ended has closed it already
}

// expirePause ends a pause whose time is over. The loop is inside the gate.
func (l *Loop) expirePause() {
	if l.Engine.Pause.Kind == NotPaused || l.Worker.Now <= l.Engine.Pause.end {
		return
	}
	l.Worker.CloseGate()
	l.Engine.updatePause(l.Worker.Now)
	l.Worker.OpenGate()
}

// mustWait says whether a command is held back by the pause in force, or because a script is being debugged. One that a
// transaction would only queue is, too.
func (s *Session) mustWait(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	if e.Conditions.Any(ScriptBusy) && e.Hooks.Scripts.IsDebugging() && row.Flags&cmdtable.AllowBusy == 0 {
		return true
	}
	if e.Conditions.Any(pausesSlots) && s.writesPausedSlots(row) {
		return true
	}
	if e.Pause.Kind == NotPaused || s.IsReplica() { // what it says of its progress may be what the pause waits for
		return false
	}
	if e.Pause.Kind == PauseAll || s.awaitsFailover(row) {
		return true
	}
	flags := row.Flags
	if row == ExecRow && s.multi != nil {
		flags |= s.multi.flags
	}
	return flags&(cmdtable.Write|cmdtable.MayReplicate) != 0
}

// postpone leaves the command, and what the client sent behind it, unread until the pause, the slow script or the
// loading ends that it waits for.
func (s *Session) postpone() {
	s.postponed = true
	s.Conn.PauseRead()
	s.Parser.Reset() // what was understood of a command further behind will come again
}

// resumeOnLoop lets the command try again that the session has postponed, on the session's loop inside the gate.
func (s *Session) resumeOnLoop() {
	s.postponed = false
	s.Conn.ResumeRead()
}

// awaitWork postpones the session until done is called, by any goroutine.
func (s *Session) awaitWork() (done func()) {
	l := s.Loop
	s.awaitsWork = true
	s.postponeAndKeepAlive()
	return func() {
		l.Post(func() {
			l.runInGate(func() {
				s.awaitsWork = false
				if s.postponed {
					s.resumeOnLoop()
				}
			})
		})
	}
}

// postponeAndKeepAlive is postpone for a command that runs even if the client hangs up meanwhile.
func (s *Session) postponeAndKeepAlive() {
	s.Conn.IgnoreHangup()
	s.postpone()
}
