package engine

import (
	"vermilion/internal/cmdtable"
	"vermilion/internal/observe/hotkeys"
)

// SetHotKeySearch makes all loops add the cost of their commands to search, or stops that if search is nil. The gate
// must be held exclusively.
func (e *Engine) SetHotKeySearch(search *hotkeys.Session) {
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

// countHot adds a command's cost to the hot key search. The commands of a script count as part of the script.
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

// expireHotKeySearch stops the loop's counting when the search's duration has passed.
func (l *Loop) expireHotKeySearch() {
	if l.hot != nil && !l.Engine.Diagnostics.HotKeys.Active(l.Worker.Now) {
		l.hot = nil
		l.updateTimingMode()
	}
}

// updateTimingMode makes the clock time each command separately while hot keys or key uses are counted.
func (l *Loop) updateTimingMode() { l.Clock.setExact(l.Engine.Cfg, l.hot != nil || l.uses != nil) }

// ResetKeyUses restarts the counting of key accesses with the current hotkeys-top-k settings. If keep is set, the
// previous result stays available until there is a new one. The gate must be held exclusively.
func (e *Engine) ResetKeyUses(keep bool) {
	cfg, now := e.Cfg, e.Space.Now().UnixMilli()
	var before []hotkeys.KeyRate
	if keep && e.Diagnostics.KeyUses != nil {
		before = e.Diagnostics.KeyUses.Result(now, e.Space.Flushes)
	}
	e.Diagnostics.KeyUses = nil
	if cfg.HotkeysTopK != 0 {
		e.Diagnostics.KeyUses = hotkeys.NewRateTracker(cfg.HotkeysTopK, cfg.HotkeysSamplingPercentage,
			cfg.HotkeysWindowSeconds, now, e.Space.Flushes, before)
	}
	for _, l := range e.Loops {
		l.uses = nil
		if e.Diagnostics.KeyUses != nil {
			l.uses = e.Diagnostics.KeyUses.NewTally()
		}
		l.updateTimingMode()
	}
}

// CountKeyUses counts an access to each key of a command. It ignores commands from the master, and counts a script's
// commands instead of the script.
func (l *Loop) CountKeyUses(s *Session, db int, row *cmdtable.Row, args [][]byte) {
	if l.uses == nil || s.Roles.Master != nil || runsScript(row) || !l.uses.ShouldSample() {
		return
	}
	for _, ref := range l.RoutingKeys(row, args) {
		l.uses.Add(l.Worker.Now, l.Engine.Space.Flushes, db, args[ref.Pos])
	}
}
