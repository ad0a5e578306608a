package integration_test

import (
	"testing"

	"vermilion/internal/cmdtable"
	"vermilion/internal/server/servertest"
)

func TestCommandListsImplementedCommands(t *testing.T) {
	servertest.Run(t, func(t *testing.T) {
		ts := servertest.Start(t, 1)
		c := ts.Dial()
		all := c.Do("COMMAND").Elems
		if n := c.Do("COMMAND", "COUNT").Int; int(n) != len(all) || n == 0 {
			t.Errorf("COUNT %d, COMMAND shows %d", n, len(all))
		}
		if docs := c.Do("COMMAND", "DOCS").Elems; len(docs) != 2*len(all) {
			t.Errorf("DOCS shows %d, COMMAND %d", len(docs)/2, len(all))
		}
		for _, name := range c.Do("COMMAND", "LIST").Elems {
			row := cmdtable.ServerTable().LookupFullName([]byte(name.Str))
			if row == nil || !ts.Implements(row) {
				t.Errorf("%s is listed and has no handler", name.Str)
			}
		}
		for _, row := range cmdtable.All() {
			bound := 0
			for _, sub := range row.Sub {
				if ts.IsBound(sub) {
					bound++
				}
			}
			if bound == 0 {
				continue
			}
			if subs := c.Do("COMMAND", "INFO", row.Name).Elems[0].Elems[9].Elems; len(subs) != bound {
				t.Errorf("%s shows %d subcommands and has %d", row.Name, len(subs), bound)
			}
		}
		if v := c.Do("COMMAND", "INFO", "client|tracking"); !v.Elems[0].Null && !ts.IsBound(cmdtable.ServerTable().LookupFullName([]byte("client|tracking"))) {
			t.Error("a subcommand without handler is shown")
		}
		if got := servertest.Flat(c.Line("command list filterby pattern client|k*")); got != "*[$client|kill ]" {
			t.Errorf("by pattern: %s", got)
		}
		if got := len(c.Line("command list filterby aclcat BITMAP").Elems); got == 0 {
			t.Error("no command of category bitmap")
		}
	})
}
