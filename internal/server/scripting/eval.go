package scripting

import (
	"strings"
	"sync/atomic"

	"vermilion/internal/base/num"
	"vermilion/internal/base/version"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/script"
	"vermilion/internal/server/engine"
)

func (g *Scripting) scriptHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"eval":          g.runScript,
		"eval_ro":       g.runScript,
		"evalsha":       g.runScript,
		"evalsha_ro":    g.runScript,
		"fcall":         g.callFunction,
		"fcall_ro":      g.callFunction,
		"script|debug":  scriptDebug,
		"script|exists": g.scriptExists,
		"script|flush":  g.onServer((*Scripting).scriptFlush),
		"script|help":   scriptHelp,
		"script|kill":   func(s *engine.Session, c *command.Ctx) { g.kill(c, false) },
		"script|load":   g.onServer((*Scripting).scriptLoad),
		"script|show":   g.scriptShow,
	}
}

// Scripting is the server's part in scripts and functions. Unless it is confined, a script runs alone, with the gate
// closed: so all of this is written by the thread that keeps the gate closed, and may be read inside the gate.
type Scripting struct {
	*engine.Engine

	Lua         *script.Engine
	loops       []*scriptLoop
	Running     *scriptRun                              // the script that runs alone, or nil; see scriptRun.Interrupt
	DebugInCopy func(s *engine.Session, c *command.Ctx) // runs a script under SCRIPT DEBUG YES
	AllowAll    bool                                    // DEBUG SET-DISABLE-DENY-SCRIPTS: scripts may run any command
	replayed    scriptRun                               // of what an append-only file has

	// debugging is set while a script is debugged and its client is connected. All event loops read it.
	debugging atomic.Bool
}

// New makes the part for an engine, and binds its commands.
func New(e *engine.Engine) *Scripting {
	g := &Scripting{Engine: e}
	g.Lua = script.New(g.identity, g.keysOf, func(a, b string) int {
		if order := e.Cfg.Collation; order != nil {
			return order.Compare(a, b)
		}
		return strings.Compare(a, b)
	})
	g.replayed.scripts, g.replayed.interpreter = g, g.Lua.NewInterpreter()
	for _, l := range e.Loops {
		g.loops = append(g.loops, g.newScriptLoop(l))
	}
	g.limitEval()
	e.Cfg.OnChange(func() error {
		g.limitEval()
		return nil
	}, "maxmemory-scripts", "maxmemory")
	e.Hooks.Scripts = g
	e.Hooks.StatsReset = append(e.Hooks.StatsReset, g.Lua.ResetStats)
	e.Bind(g.scriptHandlers(), g.functionHandlers())
	return g
}

// limitEval applies maxmemory-scripts.
func (g *Scripting) limitEval() { g.Lua.LimitEval(engine.MemoryLimit(g.Cfg, g.Cfg.MaxmemoryScripts)) }

// identity is what scripts are told of the server.
func (g *Scripting) identity() script.Server {
	server := script.Server{Redis: version.Redis, Deprecated: g.Cfg.LuaEnableDeprecatedApi}
	if g.Cfg.Compatibility == config.ValkeyCompatible {
		server.Redis, server.Valkey = version.ValkeyRedis, version.Valkey
	}
	return server
}

// scriptLoop is what an event loop needs for scripts. It belongs to the loop.
type scriptLoop struct {
	*engine.Loop
	scripts *Scripting
	script  scriptRun
	aside   aside
}

func (g *Scripting) newScriptLoop(l *engine.Loop) *scriptLoop {
	sl := &scriptLoop{Loop: l, scripts: g}
	sl.script.scripts, sl.script.l, sl.script.interpreter = g, sl, g.Lua.NewInterpreter()
	return sl
}

// Of is the part of an event loop that runs its scripts.
func (g *Scripting) Of(l *engine.Loop) *scriptLoop { return g.loops[l.Index] }

// keysOf tells scripts where a command has its keys.
func (g *Scripting) keysOf(command string) (first, last, step int, ok bool) {
	row := g.Commands.Lookup([]byte(command))
	switch {
	case row == nil:
		return 0, 0, 0, false
	case row == timeRow, row == publishRow:
		return 0, 0, 0, true
	}
	return row.FixedKeys()
}

// maxConfinedArgs is how many arguments a script may loop over while others wait for its keys.
const maxConfinedArgs = 1000

// KeyScoped implements Scripts; see [script.Script].
func (g *Scripting) KeyScoped(s *engine.Session, row *cmdtable.Row, argv [][]byte) bool {
	l := g.Of(s.Loop)
	if l.Worker.GateClosed() || s.Roles.Master != nil || s.Settings.ScriptDebug != engine.ScriptDebugOff || len(argv) > maxConfinedArgs {
		return false
	}
	var code *script.Script
	switch row {
	case evalRow, evalRoRow:
		if n, ok := num.ParseInt(argv[2]); !ok || n < 0 || n > int64(len(argv)-3) {
			return false
		}
		code, _ = l.script.interpreter.Load(argv[1])
	case evalshaRow, evalshaRoRow:
		code = l.script.interpreter.Find(argv[1])
	}
	return code != nil && code.Confined
}

const (
	errNoScript    = "NOSCRIPT No matching script. Please use EVAL."
	errManyKeys    = "ERR Number of keys can't be greater than number of args"
	errNegativeKey = "ERR Number of keys can't be negative"
)

// codeArgs splits the arguments behind the number of keys. If they are wrong, the error is the reply.
func codeArgs(c *command.Ctx, notNumber string) (keys, args [][]byte, ok bool) {
	n, ok := num.ParseInt(c.Args[2])
	switch {
	case !ok:
		c.Error(notNumber)
	case n > int64(len(c.Args)-3):
		c.Error(errManyKeys)
	case n < 0:
		c.Error(errNegativeKey)
	default:
		return c.Args[3 : 3+n], c.Args[3+n:], true
	}
	return nil, nil, false
}

// runScript is EVAL script numkeys [key ...] [arg ...], and those like it.
func (g *Scripting) runScript(s *engine.Session, c *command.Ctx) {
	s.Loop.FeedMonitorsScript(s, c) // before what the script runs
	l := g.Of(s.Loop)
	switch {
	case s.Settings.ScriptDebug == engine.ScriptDebugOff:
		l.script.eval(s, c, nil)
	case c.Row != evalRow && c.Row != evalRoRow:
		c.Error("ERR Please use EVAL instead of EVALSHA for debugging")
	case s.Settings.ScriptDebug == engine.ScriptDebugViaClone:
		l.scripts.DebugInCopy(s, c)
	default:
		l.debug(s, c)
	}
}

// eval runs the script of a command, under a debugger if there is one. s is nil while an AOF is loaded.
func (r *scriptRun) eval(s *engine.Session, c *command.Ctx, debugger *script.Debugger) {
	byHash := c.Row == evalshaRow || c.Row == evalshaRoRow
	if byHash && len(c.Args[1]) != 40 {
		c.Error(errNoScript)
		return
	}
	keys, args, ok := codeArgs(c, command.ErrNotInteger)
	if !ok {
		return
	}
	var code *script.Script
	if byHash {
		code = r.interpreter.Find(c.Args[1])
		if code == nil {
			c.Error(errNoScript)
			return
		}
	} else {
		var err error
		if code, err = r.interpreter.Load(c.Args[1]); err != nil {
			c.Error(r.scripts.refusal(err.Error()))
			return
		}
	}
	if r.begin(s, c, code.SHA1, code.Flags, false) {
		r.interpreter.Eval(code, &script.Run{Host: r, Keys: keys, Args: args, Out: &c.Writer, Debug: debugger})
		r.end()
	}
}

// callFunction is FCALL function numkeys [key ...] [arg ...], and FCALL_RO.
func (g *Scripting) callFunction(s *engine.Session, c *command.Ctx) {
	s.Loop.FeedMonitorsScript(s, c)
	g.Of(s.Loop).script.fcall(s, c)
}

func (r *scriptRun) fcall(s *engine.Session, c *command.Ctx) {
	engine := r.scripts.Lua
	f := engine.Function(c.Args[1])
	if f == nil {
		c.Error("ERR Function not found")
		return
	}
	keys, args, ok := codeArgs(c, "ERR Bad number of keys provided")
	if !ok {
		return
	}
	if r.begin(s, c, f.Name, f.Flags, true) {
		engine.CallFunction(f, &script.Run{Host: r, Keys: keys, Args: args, Out: &c.Writer})
		r.end()
	}
}

var (
	evalshaRow   = cmdtable.Lookup([]byte("evalsha"))
	evalshaRoRow = cmdtable.Lookup([]byte("evalsha_ro"))
	evalRow      = cmdtable.Lookup([]byte("eval"))
	fcallRow     = cmdtable.Lookup([]byte("fcall"))
	evalRoRow    = cmdtable.Lookup([]byte("eval_ro"))
	fcallRoRow   = cmdtable.Lookup([]byte("fcall_ro"))
	timeRow      = cmdtable.Lookup([]byte("time"))
	publishRow   = cmdtable.Lookup([]byte("publish"))
)

// flagsOf are what the script or function of a command line says of itself; 0 if it says nothing, or is not there.
func (l *scriptLoop) flagsOf(row *cmdtable.Row, argv [][]byte) script.Flags {
	switch row {
	case evalRow, evalRoRow:
		flags, _, _ := script.ParseFlags(argv[1]) // an error comes when it is compiled
		return flags
	case evalshaRow, evalshaRoRow:
		if code := l.script.interpreter.Find(argv[1]); code != nil {
			return code.Flags
		}
	case fcallRow, fcallRoRow:
		if f := l.scripts.Lua.Function(argv[1]); f != nil {
			return f.Flags
		}
	}
	return 0
}

// EffectiveRow implements Scripts. Where a script or function says what it does, that takes the place of what the row
// says.
func (g *Scripting) EffectiveRow(l *engine.Loop, row *cmdtable.Row, argv [][]byte) *cmdtable.Row {
	flags := g.Of(l).flagsOf(row, argv)
	if flags&script.Declared == 0 {
		return row
	}
	as := *row
	as.Flags &^= cmdtable.Stale | cmdtable.DenyOOM | cmdtable.Write | cmdtable.MayReplicate
	if flags&script.NoWrites == 0 {
		as.Flags |= cmdtable.Write
	}
	if flags&(script.NoWrites|script.AllowOOM) == 0 {
		as.Flags |= cmdtable.DenyOOM
	}
	if flags&script.AllowStale != 0 {
		as.Flags |= cmdtable.Stale
	}
	return &as
}

func (g *Scripting) scriptExists(s *engine.Session, c *command.Ctx) {
	c.Array(len(c.Args) - 2)
	for _, sha := range c.Args[2:] {
		found := int64(0)
		if g.Lua.Find(sha) != nil {
			found = 1
		}
		c.Int(found)
	}
}

// scriptFlush is SCRIPT FLUSH [ASYNC|SYNC]; Go frees the scripts in the background in any case.
func (g *Scripting) scriptFlush(c *command.Ctx) {
	if len(c.Args) > 3 || len(c.Args) == 3 && !c.Is(2, "sync") && !c.Is(2, "async") {
		c.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
		return
	}
	countFreed(c, g.Lua.Count(), 0)
	g.Lua.Flush()
	c.OK()
}

func (g *Scripting) scriptLoad(c *command.Ctx) {
	code, err := g.Lua.Load(c.Args[2])
	if err != nil {
		c.Error(err.Error())
		return
	}
	c.BulkString(code.SHA1)
}

func (g *Scripting) scriptShow(_ *engine.Session, c *command.Ctx) {
	code := g.Lua.Find(c.Args[2])
	if code == nil {
		c.Error("NOSCRIPT No matching script.")
		return
	}
	c.BulkString(code.Body)
}

func scriptHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"DEBUG (YES|SYNC|NO)", "Choose whether the next scripts of this connection are debugged.",
		"EXISTS <sha1> [<sha1> ...]", "Tell which of the scripts are in the cache.",
		"FLUSH [ASYNC|SYNC]", "Empty the cache of scripts.",
		"KILL", "Stop the script that is running, unless it has written something.",
		"LOAD <script>", "Put a script into the cache without running it.",
		"SHOW <sha1>", "Show the text of a script in the cache.")
}
