package scripting

import (
	"bytes"
	"fmt"

	"vermilion/internal/base/num"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
)

var SelectRow = cmdtable.Lookup([]byte("select"))

// An append-only file has commands that change libraries of functions. That of an older server may also have scripts,
// because it logged them instead of what they did.

// codeHandlers are the commands about code whose effects last: the next commands of an append-only file may need them.
var codeHandlers = map[string]func(g *Scripting, c *command.Ctx){
	"eval":             (*Scripting).replayScript,
	"eval_ro":          (*Scripting).replayScript,
	"evalsha":          (*Scripting).replayScript,
	"evalsha_ro":       (*Scripting).replayScript,
	"fcall":            (*Scripting).replayFunction,
	"fcall_ro":         (*Scripting).replayFunction,
	"function|delete":  (*Scripting).functionDelete,
	"function|flush":   (*Scripting).functionFlush,
	"function|load":    (*Scripting).functionLoad,
	"function|restore": (*Scripting).functionRestore,
	"script|flush":     (*Scripting).scriptFlush,
	"script|load":      (*Scripting).scriptLoad,
}

func (g *Scripting) replayScript(c *command.Ctx) { g.replayed.eval(nil, c, nil) }

func (g *Scripting) replayFunction(c *command.Ctx) { g.replayed.fcall(nil, c) }

// ReplayHandler is what runs a command of an append-only file, nil for one that changes no data and is passed over.
// Redis 2.6 wrote such commands too: SAVE and DEBUG RELOAD.
func (g *Scripting) ReplayHandler(row *cmdtable.Row) command.Handler {
	if h := g.Handler(row); h != nil {
		return h
	}
	if h := codeHandlers[row.FullName()]; h != nil {
		return func(c *command.Ctx) { h(g, c) }
	}
	return nil
}

// replay runs a command of a script out of an append-only file. There are neither clients nor subscribers.
func (r *scriptRun) replay(row *cmdtable.Row) {
	c := &r.c
	c.Keys = c.Keys[:0]
	if row.Lock == cmdtable.LockKeys {
		for _, ref := range row.RoutingKeys(c.Args, nil) {
			c.Keys = append(c.Keys, r.scripts.Space.Key(c.Args[ref.Pos]))
		}
	}
	switch h := r.scripts.Handler(row); {
	case h != nil:
		h(c)
	case row == SelectRow:
		if db, err := r.scripts.DatabaseOf(c.Args); err != nil {
			c.Error(command.ErrDBOutOfRange)
		} else {
			c.DB = db
			c.OK()
		}
	case row == publishRow, row == engine.SPublishRow:
		c.Int(0)
	default:
		// The gate is closed, so this may be a session of any loop.
		r.scripts.SessionHandler(row)(&engine.Session{Loop: r.scripts.Engine.Loops[0], DB: c.DB, Proto: c.Proto, User: r.scripts.Users.Default(), Auth: engine.Auth{Authenticated: true}}, c)
	}
}

// DatabaseOf is the database that a SELECT selects.
func (g *Scripting) DatabaseOf(args [][]byte) (*keyspace.DB, error) {
	n, ok := int64(0), false
	if len(args) == 2 {
		n, ok = num.ParseInt(args[1])
	}
	if !ok || n < 0 || n >= int64(g.Space.Databases()) {
		return nil, fmt.Errorf("the commands are for database %s, and the server has %d; see databases in redis.conf",
			bytes.Join(args[1:], []byte(" ")), g.Space.Databases())
	}
	return g.Space.DB(int(n)), nil
}
