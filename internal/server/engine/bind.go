package engine

import (
	"fmt"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
)

// Handler runs a command that needs the client's session.
type Handler func(s *Session, c *command.Ctx)

// BindSessionless is like Bind, for handlers that need no session. Such commands can also be replayed from an AOF.
func (e *Engine) BindSessionless(family command.Handlers) {
	for name, h := range family {
		row := cmdtable.GroupTable().LookupFullName([]byte(name))
		if row == nil || e.bound[row.ID] {
			panic(fmt.Sprintf("BUG: server: handler %q has no row in cmdtable or is bound twice", name))
		}
		e.handlers[row.ID], e.bound[row.ID] = h, true
	}
}

// Bind registers handlers under the full names of their commands. It panics if a name is not in the command table or is
// already bound.
func (e *Engine) Bind(families ...map[string]Handler) {
	for _, family := range families {
		for name, h := range family {
			row := cmdtable.GroupTable().LookupFullName([]byte(name))
			if row == nil || e.sessionHandlers[row.ID] != nil {
				panic(fmt.Sprintf("BUG: server: handler %q has no row in cmdtable or is bound twice", name))
			}
			e.sessionHandlers[row.ID], e.bound[row.ID] = h, true
		}
	}
}

// Handler returns the handler of a command that needs no session, or nil.
func (e *Engine) Handler(row *cmdtable.Row) command.Handler { return e.handlers[row.ID] }

// SessionHandler returns the handler of a command that needs a session, or nil.
func (e *Engine) SessionHandler(row *cmdtable.Row) Handler { return e.sessionHandlers[row.ID] }

// IsBound reports whether the command has a handler, with or without a session.
func (e *Engine) IsBound(row *cmdtable.Row) bool { return e.bound[row.ID] }

// Wrap replaces the handler of a command that needs a session with the result of wrap, which receives the old handler.
// It must be called before the server starts.
func (e *Engine) Wrap(name string, wrap func(old Handler) Handler) {
	id := e.builtin.LookupFullName([]byte(name)).ID
	e.sessionHandlers[id] = wrap(e.sessionHandlers[id])
}
