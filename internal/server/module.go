package server

import (
	"vermilion/internal/command"
	"vermilion/internal/server/engine"
)

// moduleHandlers returns the handlers of MODULE. Redis modules are shared libraries built for Redis's own process, and
// this server cannot load them. MODULE LOAD therefore always returns Redis's error for a module that fails to load.
func (srv *Server) moduleHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"module|help":   moduleHelp,
		"module|list":   moduleList,
		"module|load":   srv.loadModule,
		"module|loadex": srv.loadModule,
		"module|unload": func(_ *engine.Session, c *command.Ctx) {
			c.Error("ERR Error unloading module: no such module with that name")
		},
	}
}

// moduleList implements MODULE LIST. It lists the built-in equivalents of Redis modules, because clients use MODULE
// LIST to detect whether module commands are available.
func moduleList(_ *engine.Session, c *command.Ctx) { c.ReplyModules(command.BuiltIn) }

func (srv *Server) loadModule(s *engine.Session, c *command.Ctx) {
	srv.refuseModule(string(c.Args[2]))
	c.Error("ERR Error loading the extension. Please check the server logs.")
}

func (srv *Server) refuseModule(path string) {
	srv.Log.Warningf("Module %s failed to load: this server does not support Redis modules", path)
}

// LoadModules reports whether the server can start. If the configuration has a loadmodule directive, LoadModules logs
// an error and returns false, because the module's commands or data would be missing.
func (srv *Server) LoadModules() bool {
	for _, d := range srv.Cfg.Directives {
		if d.Words[0] == "loadmodule" {
			srv.refuseModule(d.Words[1])
			srv.Log.Warningf("Can't load module from %s: server aborting", d.Words[1])
			return false
		}
	}
	return true
}

func moduleHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"LIST", "List the modules that are loaded.",
		"LOAD <path> [<arg> ...]", "Load a module from a file.",
		"LOADEX <path> [CONFIG <name> <value> ...] [ARGS <arg> ...]",
		"Load a module from a file, with configuration parameters.",
		"UNLOAD <name>", "Unload a module.")
}
