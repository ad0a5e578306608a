package server

import (
	"vermilion/internal/command"
	"vermilion/internal/config"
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

// LoadModules reports whether the server can start with the loadmodule directives of its configuration. It cannot with
// an unknown module, because its commands or data would be missing.
func (srv *Server) LoadModules() bool {
	for _, d := range srv.Cfg.Directives {
		if d.Words[0] != "loadmodule" {
			continue
		}
		switch path := d.Words[1]; config.KindOfModule(path) {
		case config.BuiltInModule:
			srv.Log.Noticef("Module %s is not loaded, because its commands are built in", path)
		case config.OmittedModule:
			srv.Log.Warningf("Module %s is not loaded, and its features are not available. If you do not use them, "+
				"remove its loadmodule line.", path)
		default:
			srv.refuseModule(path)
			srv.Log.Warningf("Can't load module from %s: server aborting", path)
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
