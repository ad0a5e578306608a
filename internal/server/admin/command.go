package admin

import (
	"vermilion/internal/base/glob"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
)

func (a *Admin) commandHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"command":                 a.cmdAll,
		"command|count":           a.cmdCount,
		"command|docs":            a.cmdDocs,
		"command|getkeys":         func(s *engine.Session, c *command.Ctx) { cmdKeys(s, c, false) },
		"command|getkeysandflags": func(s *engine.Session, c *command.Ctx) { cmdKeys(s, c, true) },
		"command|help":            cmdHelp,
		"command|info":            a.cmdInfo,
		"command|list":            a.cmdList,
	}
}

// implementedCommands returns the rows (command table entries) of the commands and subcommands that have handlers.
func (a *Admin) implementedCommands() (rows []*cmdtable.Row) {
	for _, row := range a.engine.Commands.All() {
		if a.engine.Implements(row) {
			rows = append(rows, a.withImplementedSubs(row))
		}
	}
	return rows
}

// withImplementedSubs returns the row without the subcommands that have no handler.
func (a *Admin) withImplementedSubs(row *cmdtable.Row) *cmdtable.Row {
	var subs []*cmdtable.Row
	for _, sub := range row.Sub {
		if a.engine.IsBound(sub) {
			subs = append(subs, sub)
		}
	}
	if len(subs) == len(row.Sub) {
		return row
	}
	filtered := *row
	filtered.Sub = subs
	return &filtered
}

// find returns the row for "command" or "container|subcommand", or nil if it is unknown or has no handler.
func (a *Admin) find(name []byte) *cmdtable.Row {
	row := a.engine.Commands.LookupFullName(name)
	if row == nil || !a.engine.Implements(row) {
		return nil
	}
	return a.withImplementedSubs(row)
}

func (a *Admin) cmdAll(s *engine.Session, c *command.Ctx) {
	a.allInfo.reply(c, func(w *resp.Writer) {
		rows := a.implementedCommands()
		w.Array(len(rows))
		for _, row := range rows {
			row.WriteInfo(w)
		}
	})
}

func (a *Admin) cmdCount(s *engine.Session, c *command.Ctx) {
	a.count.reply(c, func(w *resp.Writer) { w.Int(int64(len(a.implementedCommands()))) })
}

func (a *Admin) cmdInfo(s *engine.Session, c *command.Ctx) {
	if len(c.Args) == 2 {
		a.cmdAll(s, c)
		return
	}
	c.Array(len(c.Args) - 2)
	for _, name := range c.Args[2:] {
		if row := a.find(name); row != nil {
			row.WriteInfo(&c.Writer)
		} else {
			c.Null()
		}
	}
}

func (a *Admin) cmdDocs(s *engine.Session, c *command.Ctx) {
	if len(c.Args) == 2 {
		a.allDocs.reply(c, func(w *resp.Writer) { writeDocs(w, a.implementedCommands()) })
		return
	}
	var rows []*cmdtable.Row
	for _, name := range c.Args[2:] {
		if row := a.find(name); row != nil {
			rows = append(rows, row)
		}
	}
	writeDocs(&c.Writer, rows)
}

func writeDocs(w *resp.Writer, rows []*cmdtable.Row) {
	w.Map(len(rows))
	for _, row := range rows {
		w.BulkString(row.FullName())
		row.WriteDocs(w)
	}
}

// cmdList implements COMMAND LIST [FILTERBY (MODULE name | ACLCAT category | PATTERN pattern)].
func (a *Admin) cmdList(s *engine.Session, c *command.Ctx) {
	keep, ok := listFilter(c)
	if !ok {
		c.Error(command.ErrSyntax)
		return
	}
	var names []string
	for _, row := range a.implementedCommands() {
		for _, r := range append([]*cmdtable.Row{row}, row.Sub...) {
			if keep(r) {
				names = append(names, r.FullName())
			}
		}
	}
	c.Array(len(names))
	for _, name := range names {
		c.BulkString(name)
	}
}

func listFilter(c *command.Ctx) (keep func(*cmdtable.Row) bool, ok bool) {
	if len(c.Args) == 2 {
		return func(*cmdtable.Row) bool { return true }, true
	}
	if len(c.Args) != 5 || !c.Is(2, "filterby") {
		return nil, false
	}
	arg := c.Args[4]
	switch {
	case c.Is(3, "module"):
		return func(*cmdtable.Row) bool { return false }, true
	case c.Is(3, "aclcat"):
		cat := cmdtable.LookupCategory(arg)
		return func(r *cmdtable.Row) bool { return r.Cats&cat != 0 }, true
	case c.Is(3, "pattern"):
		return func(r *cmdtable.Row) bool { return glob.Match(arg, []byte(r.FullName()), true) }, true
	}
	return nil, false
}

// cmdKeys implements COMMAND GETKEYS and COMMAND GETKEYSANDFLAGS.
func cmdKeys(s *engine.Session, c *command.Ctx, flags bool) {
	argv := c.Args[2:]
	row := s.Loop.Engine.Commands.Resolve(argv)
	if row == nil || !s.Loop.Engine.Implements(row) {
		c.Error("ERR " + string(cmdtable.ErrInvalidCommand))
		return
	}
	refs, err := row.KeyIndexes(argv, nil)
	if err != nil {
		c.Error("ERR " + err.Error())
		return
	}
	c.Array(len(refs))
	for _, ref := range refs {
		if flags {
			c.Array(2)
		}
		c.Bulk(argv[ref.Pos])
		if flags {
			ref.Flags.Write(&c.Writer)
		}
	}
}

func cmdHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"(no subcommand)", "Return details about all commands.",
		"COUNT", "Return the number of commands.",
		"LIST [FILTERBY (MODULE <module-name>|ACLCAT <category>|PATTERN <pattern>)]",
		"List the names of commands and subcommands.",
		"INFO [<command-name> ...]",
		"Return the arity, flags and key positions of the given commands, or of all commands.",
		"DOCS [<command-name> ...]", "Return the documentation of the given commands, or of all commands.",
		"GETKEYS <full-command>", "Return the keys of a command line.",
		"GETKEYSANDFLAGS <full-command>", "Return the keys of a command line and their access flags.")
}
