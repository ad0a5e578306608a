package scripting

import (
	"slices"
	"time"

	"vermilion/internal/base/glob"
	"vermilion/internal/base/version"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/persist/rdb"
	"vermilion/internal/script"
	"vermilion/internal/server/engine"
)

// functionHandlers returns the handlers of the FUNCTION subcommands. The subcommands that modify libraries also run
// while an AOF is being loaded.
func (g *Scripting) functionHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"function|delete":  g.withoutSession((*Scripting).functionDelete),
		"function|dump":    g.withoutSession((*Scripting).functionDump),
		"function|flush":   g.withoutSession((*Scripting).functionFlush),
		"function|help":    functionHelp,
		"function|kill":    func(s *engine.Session, c *command.Ctx) { g.kill(c, true) },
		"function|list":    g.withoutSession((*Scripting).functionList),
		"function|load":    g.withoutSession((*Scripting).functionLoad),
		"function|restore": g.withoutSession((*Scripting).functionRestore),
		"function|stats":   g.withoutSession((*Scripting).functionStats),
	}
}

// withoutSession adapts a handler that needs no session.
func (g *Scripting) withoutSession(f func(e *Scripting, c *command.Ctx)) engine.Handler {
	return func(s *engine.Session, c *command.Ctx) { f(g, c) }
}

// loadTimeout limits the time that a library's top-level code may take to register its functions.
const loadTimeout = 500 * time.Millisecond

// loadOptions returns the options for loading a library. accepted is true if it comes from a master or a file.
func (g *Scripting) loadOptions(accepted bool) script.LoadOptions {
	o := script.LoadOptions{Accepted: accepted, Log: g.logFromScript}
	if !accepted {
		o.Timeout = loadTimeout
	}
	// Every node of a group runs the top-level code again, whatever its dialect is at that time. The code fails if it
	// reads a missing field, so code that has succeeded without Valkey's fields does the same with them.
	if g.cfg.RaftGroup != "" {
		o.Server = &script.Server{Redis: version.Redis}
		if accepted || g.cfg.Compatibility == config.ValkeyCompatible {
			o.Server.Valkey = version.Valkey
		}
	}
	return o
}

// functionLoad implements FUNCTION LOAD [REPLACE] code.
func (g *Scripting) functionLoad(c *command.Ctx) {
	o := g.loadOptions(c.MustObey)
	last := len(c.Args) - 1
	for i := 2; i < last; i++ {
		if !c.Is(i, "replace") {
			c.Error("ERR Unknown option given: " + engine.ArgText(c.Args[i]))
			return
		}
		o.Replace = true
	}
	engine := g.Lua
	name, err := engine.LoadLibrary(engine.Libraries, string(c.Args[last]), o)
	if err != nil {
		c.Error(err.Error())
		return
	}
	c.W.Dirty++
	c.BulkString(name)
}

func (g *Scripting) functionDelete(c *command.Ctx) {
	if !g.Lua.Delete(string(c.Args[2])) {
		c.Error("ERR Library not found")
		return
	}
	c.W.Dirty++
	c.OK()
}

// functionFlush implements FUNCTION FLUSH [ASYNC|SYNC]. In both modes the garbage collector frees the libraries in the
// background.
func (g *Scripting) functionFlush(c *command.Ctx) {
	switch {
	case len(c.Args) > 3:
		c.WrongSubcommandArity()
		return
	case len(c.Args) == 3 && !c.Is(2, "sync") && !c.Is(2, "async"):
		c.Error("ERR FUNCTION FLUSH only supports SYNC|ASYNC option")
		return
	}
	countLazyFreed(c, g.Lua.FunctionCount(), 1)
	g.Lua.Clear()
	c.W.Dirty++
	c.OK()
}

// countLazyFreed adds flushed scripts or functions, and their interpreters, to the lazyfreed_objects statistic. Like
// Redis, it counts them only if the flush is asynchronous and removes more than 64 entries.
func countLazyFreed(c *command.Ctx, entries, interpreters int) {
	const lazyfreeThreshold = 64
	async := c.Cfg.LazyfreeLazyUserFlush
	if len(c.Args) > 2 {
		async = c.Is(2, "async")
	}
	if async && entries > lazyfreeThreshold {
		c.W.Stats.LazyFreed += int64(entries + interpreters)
	}
}

// functionDump implements FUNCTION DUMP. The reply holds the libraries in RDB format, followed by the trailer of a DUMP
// payload.
func (g *Scripting) functionDump(c *command.Ctx) {
	c.Bulk(rdb.FunctionPayload(g.LibraryCodes(), rdb.WriteOptions{Compress: c.Cfg.Rdbcompression}))
}

// functionRestore implements FUNCTION RESTORE payload [FLUSH|APPEND|REPLACE].
func (g *Scripting) functionRestore(c *command.Ctx) {
	flush, replace := false, false
	switch {
	case len(c.Args) > 4:
		c.WrongSubcommandArity()
		return
	case len(c.Args) == 3, c.Is(3, "append"):
	case c.Is(3, "replace"):
		replace = true
	case c.Is(3, "flush"):
		flush = true
	default:
		c.Error("ERR Wrong restore policy given, value should be either FLUSH, APPEND or REPLACE.")
		return
	}
	engine := g.Lua
	libraries := engine.NewLibraries()
	payload, _, err := rdb.VerifyPayload(c.Args[2], c.SkipsChecksum())
	if err != nil {
		c.Error("ERR DUMP payload version or checksum are wrong")
		return
	}
	codes, err := rdb.ReadFunctions(payload)
	if err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	for _, code := range codes {
		if _, err := engine.LoadLibrary(libraries, code, g.loadOptions(c.MustObey)); err != nil {
			c.Error(err.Error())
			return
		}
	}
	if flush {
		engine.Replace(libraries)
	} else if err := engine.Merge(libraries, replace); err != nil {
		c.Error(err.Error())
		return
	}
	c.W.Dirty++
	c.OK()
}

// functionList implements FUNCTION LIST [LIBRARYNAME pattern] [WITHCODE].
func (g *Scripting) functionList(c *command.Ctx) {
	var pattern []byte
	withCode := false
	for i := 2; i < len(c.Args); i++ {
		switch {
		case !withCode && c.Is(i, "withcode"):
			withCode = true
		case pattern == nil && c.Is(i, "libraryname"):
			i++
			if i == len(c.Args) {
				c.Error("ERR library name argument was not given")
				return
			}
			pattern = c.Args[i]
		default:
			c.Error("ERR Unknown argument " + engine.ArgText(c.Args[i]))
			return
		}
	}
	libraries := g.Lua.All()
	if pattern != nil {
		libraries = slices.DeleteFunc(libraries, func(l *script.Library) bool {
			return !glob.Match(pattern, []byte(l.Name), true)
		})
	}
	c.Array(len(libraries))
	for _, l := range libraries {
		if withCode {
			c.Map(4)
		} else {
			c.Map(3)
		}
		for _, text := range [...]string{"library_name", l.Name, "engine", script.EngineName, "functions"} {
			c.BulkString(text)
		}
		c.Array(len(l.Functions))
		for _, f := range l.Functions {
			replyFunction(c, f)
		}
		if withCode {
			c.BulkString("library_code")
			c.BulkString(l.Code)
		}
	}
}

func replyFunction(c *command.Ctx, f *script.Function) {
	c.Map(3)
	c.BulkString("name")
	c.BulkString(f.Name)
	c.BulkString("description")
	if f.HasDescription {
		c.BulkString(f.Description)
	} else {
		c.Null()
	}
	c.BulkString("flags")
	names := f.Flags.Names()
	c.Set(len(names))
	for _, name := range names {
		c.Status(name)
	}
}

func (g *Scripting) functionStats(c *command.Ctx) {
	r, engine := g.Running, g.Lua
	if r != nil && !r.isFunction {
		c.Error(r.BusyError())
		return
	}
	c.Map(2)
	c.BulkString("running_script")
	if r == nil {
		c.Null()
	} else {
		c.Map(3)
		c.BulkString("name")
		c.BulkString(r.name)
		c.BulkString("command")
		shown := r.command
		if c.User != nil && c.User != r.s.User && !c.User.SeesAllKeys(r.s.DB.Index) {
			shown = shown[:2] // the keys follow the function's name, and the other arguments may name keys too
		}
		c.Array(len(shown))
		for _, a := range shown {
			c.Bulk(a)
		}
		c.BulkString("duration_ms")
		c.Int(time.Since(r.began).Milliseconds())
	}
	c.BulkString("engines")
	c.Map(1)
	c.BulkString(script.EngineName)
	c.Map(2)
	c.BulkString("libraries_count")
	c.Int(int64(engine.LibraryCount()))
	c.BulkString("functions_count")
	c.Int(int64(engine.FunctionCount()))
}

func functionHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"LOAD [REPLACE] <function-code>",
		"Load a library. The first line of the code must be: #!lua name=<library-name>.",
		"DELETE <library-name>", "Delete a library and its functions.",
		"LIST [LIBRARYNAME <pattern>] [WITHCODE]",
		"List the libraries and their functions. WITHCODE includes the source code.",
		"STATS", "Show the running function and the number of libraries and functions.",
		"KILL", "Stop the running function, unless it has already written data.",
		"FLUSH [ASYNC|SYNC]", "Delete all libraries.",
		"DUMP", "Return all libraries as a payload for RESTORE.",
		"RESTORE <payload> [FLUSH|APPEND|REPLACE]",
		"Load the libraries in a payload. APPEND (the default) adds them, FLUSH first deletes all libraries, "+
			"and REPLACE overwrites libraries with the same name.")
}

// StageLibraries loads the libraries of another server, and those of this one that have other names. install, whose
// worker must hold the gate exclusively, makes them this server's libraries and propagates that.
func (g *Scripting) StageLibraries(codes [][]byte) (install func(w *keyspace.Worker), err error) {
	staged, options := g.Lua.NewLibraries(), g.loadOptions(true)
	options.Replace = true
	all := g.LibraryCodes()
	for _, code := range codes {
		all = append(all, string(code))
	}
	for _, code := range all {
		if _, err := g.Lua.LoadLibrary(staged, code, options); err != nil {
			return nil, err
		}
	}
	return func(w *keyspace.Worker) {
		g.Lua.Replace(staged)
		payload := rdb.FunctionPayload(g.LibraryCodes(), rdb.WriteOptions{})
		w.Log(0, []byte("FUNCTION"), []byte("RESTORE"), payload, []byte("FLUSH"))
	}, nil
}

// LibraryCodes returns the source code of all libraries, for RDB and AOF files.
func (g *Scripting) LibraryCodes() (codes []string) {
	for _, l := range g.Lua.All() {
		codes = append(codes, l.Code)
	}
	return codes
}
