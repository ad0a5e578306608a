package engine

import (
	"math"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// pauseKind is the class of commands that a pause holds back.
type pauseKind uint8

const (
	NotPaused pauseKind = iota
	PauseWrite
	PauseAll
)

// pauseReason is the cause of a pause. Pauses with different reasons end independently.
type pauseReason uint8

const (
	pausedByClient pauseReason = iota // CLIENT PAUSE
	PausedByShutdown
	PausedByFailover
	PausedByCluster  // after a process stall, until the cluster confirms that this node is still a master
	PausedByReplicas // after a process stall, until enough replicas for min-replicas-to-write have responded
	pauseReasons
)

// pause is the state of client pauses. Affected commands are postponed until the pause times out or is ended, for
// example by CLIENT UNPAUSE. Keys neither expire nor are evicted meanwhile. The fields are written with the gate held
// exclusively.
type pause struct {
	Kind pauseKind // the strictest kind over all reasons
	end  int64     // when that kind ends, in Unix ms
	By   [pauseReasons]struct {
		Kind pauseKind
		end  int64
	}
}

// DescribePause returns the reason, kind and remaining milliseconds of the current pause, for INFO.
func (e *Engine) DescribePause(now int64) (reason, kind string, ms int64) {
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
			reason = names[i]
		}
	}
	kind = "write"
	if p.Kind == PauseAll {
		kind = "all"
	}
	return reason, kind, p.end - now
}

// shift moves the ends of all pauses by ms milliseconds.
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

// NoDeadline is the end time of a pause that lasts until EndPause is called.
const NoDeadline = math.MaxInt64

// ClientPause implements CLIENT PAUSE timeout [WRITE|ALL], with the gate held exclusively. If a pause is already in
// effect, the command can only make it longer or stricter.
func ClientPause(s *Session, c *command.Ctx) {
	kind := PauseAll
	switch {
	case len(c.Args) == 3 || (len(c.Args) == 4 && c.Is(3, "all")):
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

// PauseClients starts a pause. If a pause with the same reason exists, it can only become longer or stricter. Times are
// in Unix ms. The pause ends immediately if its resulting end time is not in the future. The gate must be held
// exclusively.
func (e *Engine) PauseClients(reason pauseReason, kind pauseKind, now, end int64) {
	p := &e.Pause.By[reason]
	p.Kind, p.end = max(p.Kind, kind), max(p.end, end)
	e.updatePause(now)
}

// ClientUnpause implements CLIENT UNPAUSE, with the gate held exclusively.
func ClientUnpause(s *Session, c *command.Ctx) {
	s.Loop.Engine.EndPause(pausedByClient, c.Now())
	c.OK()
}

// EndPause ends the pause with the given reason. The gate must be held exclusively.
func (e *Engine) EndPause(reason pauseReason, now int64) {
	e.Pause.By[reason].Kind = NotPaused
	e.updatePause(now)
}

// updatePause recomputes the effective pause, and resumes postponed sessions if it has become less strict. The gate
// must be held exclusively.
func (e *Engine) updatePause(now int64) {
	p := &e.Pause
	prevKind := p.Kind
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
	e.Conditions.Set(IsPaused, p.Kind != NotPaused)
	e.ApplyExpiryMode()
	if p.Kind >= prevKind {
		return
	}
	e.ResumePostponed()
}

// expirePause ends a pause that has timed out. The loop must be inside the gate.
func (l *Loop) expirePause() {
	if l.Engine.Pause.Kind == NotPaused || l.Worker.Now <= l.Engine.Pause.end {
		return
	}
	l.Worker.CloseGate()
	l.Engine.updatePause(l.Worker.Now)
	l.Worker.OpenGate()
}

// pausingConditions are those under which awaitsPause may return true.
const pausingConditions = IsPaused | pausesSlots | ScriptBusy | MayBeReplaced

// awaitsPause postpones a command that must wait for the end of a pause or a hold, and reports whether it has. A hold
// lets PUBLISH pass, because the hellos of Sentinels end it.
func (s *Session) awaitsPause(row *cmdtable.Row) bool {
	switch {
	case s.mustWait(row):
		s.Wait(forState)
	case s.Loop.Engine.Conditions.Any(MayBeReplaced) && s.mayAddData(row) && !s.isReplicationSource():
		s.Wait(forRole)
	default:
		return false
	}
	return true
}

// mustWait reports whether a command has to be postponed because of a pause or a script debugging session. Inside
// MULTI, such a command has to wait even though it would only be queued.
func (s *Session) mustWait(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	if e.Conditions.Any(ScriptBusy) && e.Hooks.Scripts.IsDebugging() && row.Flags&cmdtable.AllowBusy == 0 {
		return true
	}
	if e.Conditions.Any(pausesSlots) && s.writesPausedSlots(row) {
		return true
	}
	// Replicas are exempt, because a failover or shutdown pauses clients while it waits for the replicas'
	// acknowledgments.
	if e.Pause.Kind == NotPaused || s.IsReplica() || (s.Roles.Master != nil && s.Roles.Master.origin.ignoresPause) {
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
