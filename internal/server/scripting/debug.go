package scripting

import (
	"slices"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/script"
	"vermilion/internal/server/engine"
)

// scriptDebug is SCRIPT DEBUG YES|SYNC|NO. With YES scripts are debugged on a copy of the data; see DebugInCopy.
func scriptDebug(s *engine.Session, c *command.Ctx) {
	switch {
	case c.Is(2, "no"):
		s.Settings.ScriptDebug = engine.ScriptDebugOff
	case c.Is(2, "sync"):
		s.Settings.ScriptDebug = engine.ScriptDebugSync
	case c.Is(2, "yes"):
		s.Settings.ScriptDebug = engine.ScriptDebugViaClone
	default:
		c.Error("ERR Use SCRIPT DEBUG YES/SYNC/NO")
		return
	}
	c.OK()
}

// IsDebugging implements Scripts. Other clients wait for the end of the debugging, as in Redis.
func (g *Scripting) IsDebugging() bool { return g.debugging.Load() }

// debug runs a script under the eyes of its client, whose connection ends with it. The script is left wherever it
// stops, as a slow one is.
func (l *scriptLoop) debug(s *engine.Session, c *command.Ctx) {
	e, mark := l.scripts, len(c.Buf)
	debugger := script.NewDebugger(string(c.Args[1]), time.Duration(c.Cfg.BusyReplyThreshold)*time.Millisecond, l.aside.talk)
	if s.Settings.ScriptDebug == engine.ScriptDebugSync {
		e.Log.Noticef("Redis synchronous debugging eval session started")
		defer e.Log.Noticef("Redis synchronous debugging eval session ended")
	}
	e.debugging.Store(true)
	defer e.debugging.Store(false)
	l.script.eval(s, c, debugger)
	c.Buf = slices.Insert(c.Buf, mark, statusLines(debugger.End())...)
	s.CloseAfterReply()
}

// statusLines is an array of simple strings.
func statusLines(lines []string) []byte {
	w := resp.Writer{Proto: 2}
	w.Array(len(lines))
	for _, line := range lines {
		w.Status(line)
	}
	return w.Buf
}

// talk is script.Debugger.Talk: it leaves the script until its client has sent something, or is gone.
func (a *aside) talk(lines []string) (command []string, ok bool) {
	a.said, a.heard, a.listening = statusLines(lines), nil, true
	e := a.s.Loop.Engine
	e.Conditions.Set(engine.ScriptBusy, true)
	a.yield(false)
	e.Conditions.Set(engine.ScriptBusy, false)
	a.listening = false
	return a.heard, len(a.heard) != 0
}

// Receive implements Scripts: it gives the debugger the command that in begins with.
func (g *Scripting) Receive(s *engine.Session, in []byte) (consumed int, listens bool) {
	l := g.Of(s.Loop)
	if !l.aside.listening {
		return 0, false
	}
	args, n, ok, err := s.Parser.Next(nil, in, &l.Limits, true)
	switch {
	case err != nil:
		s.Conn.Close(err)
		return len(in), true
	case !ok:
		s.Conn.Want(s.Parser.Want())
		return 0, true
	}
	for _, arg := range args {
		l.aside.heard = append(l.aside.heard, string(arg))
	}
	if len(l.aside.heard) != 0 {
		l.resumeAside()
	}
	if n < len(in) {
		s.Conn.ResumeRead()
	}
	return n, true
}
