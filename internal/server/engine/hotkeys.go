package engine

import (
	"vermilion/internal/cmdtable"
	"vermilion/internal/observe/hotkeys"
)

// SetHotKeySearch has all loops add the cost of their commands to a search, or to none if it is nil; the gate must be
// closed.
func (e *Engine) SetHotKeySearch(search *hotkeys.Search) {
	for _, l := range e.Loops {
		l.hot = nil
		if search != nil {
			l.hot = search.NewTally()
		}
		l.updateTimingMode()
	}
	if search != nil {
		e.Diagnostics.HotKeys = search
	}
}

// countHot adds what a command has cost to the search for hot keys. What runs inside of a script is part of that.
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
		l.hot.Counting += l.Clock.Now() - began
	}
	clear(l.hotNames)
}

// expireHotKeySearch lets the loop count no more when the time of the search is over.
func (l *Loop) expireHotKeySearch() {
	if l.hot != nil && !l.Engine.Diagnostics.HotKeys.Active(l.Worker.Now) {
		l.hot = nil
		l.updateTimingMode()
	}
}

// updateTimingMode has the clock time every single command while hot keys are searched or uses of keys are counted.
func (l *Loop) updateTimingMode() { l.Clock.setExact(l.Engine.Cfg, l.hot != nil || l.uses != nil) }

// ResetKeyUses has all loops count how often keys are used, as hotkeys-top-k says; the gate must be closed. What was
// counted before is forgotten, but for the result, which stays until there is another, if keep says so.
func (e *Engine) ResetKeyUses(keep bool) {
	cfg, now := e.Cfg, e.Space.Now().UnixMilli()
	var before []hotkeys.Used
	if keep && e.Diagnostics.KeyUses != nil {
		before = e.Diagnostics.KeyUses.Result(now, e.Space.Flushes)
	}
	e.Diagnostics.KeyUses = nil
	if cfg.HotkeysTopK != 0 {
		e.Diagnostics.KeyUses = hotkeys.NewUses(cfg.HotkeysTopK, cfg.HotkeysSamplingPercentage, cfg.HotkeysWindowSeconds,
			now, e.Space.Flushes, before)
	}
	for _, l := range e.Loops {
		l.uses = nil
		if e.Diagnostics.KeyUses != nil {
			l.uses = e.Diagnostics.KeyUses.NewTally()
		}
		l.updateTimingMode()
	}
}

// CountKeyUses counts a command's keys for ResetKeyUses. What the master sends is no use, and of a script the commands
// count.
func (l *Loop) CountKeyUses(s *Session, db int, row *cmdtable.Row, args [][]byte) {
	if l.uses == nil || s.Roles.Master != nil || runsScript(row) || !l.uses.Chosen() {
		return
	}
	for _, ref := range l.RoutingKeys(row, args) {
		l.uses.Add(l.Worker.Now, l.Engine.Space.Flushes, db, args[ref.Pos])
	}
}
