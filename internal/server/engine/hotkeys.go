package engine

import (
	"vermilion/internal/cmdtable"
	"vermilion/internal/observe/hotkeys"
)

// SetHotKeysSession starts a HOTKEYS run: all event loops add the cost of their commands to the given tracking session.
// A nil session stops the run. The gate must be held exclusively.
func (e *Engine) SetHotKeysSession(session *hotkeys.Session) {
	for _, l := range e.Loops {
		l.hot = nil
		if session != nil {
			l.hot = session.NewTally()
		}
		l.updateTimingMode()
	}
	if session != nil {
		e.Diagnostics.HotKeys = session
	}
}

// countHot adds a command's cost to the current HOTKEYS run. The commands of a script count as part of the script.
func (l *Loop) countHot(row *cmdtable.Row, args [][]byte, ns int64) {
	if l.ScriptCaller != nil {
		return
	}
	l.hotNames = l.hotNames[:0]
	for _, ref := range l.RoutingKeys(row, args) {
		l.hotNames = append(l.hotNames, args[ref.Pos])
	}
	if len(l.hotNames) != 0 {
		began := l.Clock.Now()
		l.hot.Add(l.hotNames, hotkeys.Cost{Ns: ns, Bytes: l.hotBytes})
		l.hot.OverheadNs += l.Clock.Now() - began
	}
	clear(l.hotNames)
}

// expireHotKeysSession stops this loop's counting once the duration of the HOTKEYS run has elapsed.
func (l *Loop) expireHotKeysSession() {
	if l.hot != nil && !l.Engine.Diagnostics.HotKeys.Active(l.Worker.Now) {
		l.hot = nil
		l.updateTimingMode()
	}
}

// updateTimingMode makes the clock time each command separately while a HOTKEYS run or hotkeys-top-k is active.
// Otherwise the clock times groups of commands and reports only the keys of each group's first command.
func (l *Loop) updateTimingMode() { l.Clock.setExact(l.Engine.Cfg, l.hot != nil || l.keyUses != nil) }

// ResetKeyUses restarts the counting of key accesses with the current hotkeys-top-k settings. If keepResult is true,
// the previous result stays available until there is a new one. The gate must be held exclusively.
func (e *Engine) ResetKeyUses(keepResult bool) {
	cfg, now := e.Cfg, e.Space.Now().UnixMilli()
	var previous []hotkeys.KeyRate
	if keepResult && e.Diagnostics.KeyUses != nil {
		previous = e.Diagnostics.KeyUses.Result(now, e.Space.Flushes)
	}
	e.Diagnostics.KeyUses = nil
	if cfg.HotkeysTopK != 0 {
		e.Diagnostics.KeyUses = hotkeys.NewRateTracker(cfg.HotkeysTopK, cfg.HotkeysSamplingPercentage,
			cfg.HotkeysWindowSeconds, now, e.Space.Flushes, previous)
	}
	for _, l := range e.Loops {
		l.keyUses = nil
		if e.Diagnostics.KeyUses != nil {
			l.keyUses = e.Diagnostics.KeyUses.NewTally()
		}
		l.updateTimingMode()
	}
}

// CountKeyUses counts an access to each key of a command. It ignores commands from the master. It also ignores commands
// such as EVAL, because the commands that a script runs are counted individually.
func (l *Loop) CountKeyUses(s *Session, db int, row *cmdtable.Row, args [][]byte) {
	if l.keyUses == nil || s.Roles.Master != nil || runsScript(row) || !l.keyUses.ShouldSample() {
		return
	}
	for _, ref := range l.RoutingKeys(row, args) {
		l.keyUses.Add(l.Worker.Now, l.Engine.Space.Flushes, db, args[ref.Pos])
	}
}
