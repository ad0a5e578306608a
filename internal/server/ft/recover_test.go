package ft

import (
	"testing"

	"vermilion/internal/base/logfile"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/ft/registry"
)

// After a panic in a query, an error replaces the partial reply.
func TestPanicBecomesErrorReply(t *testing.T) {
	e := &engine.Engine{Log: logfile.New()}
	s, c := &Search{engine: e, Indexes: registry.New(e, nil, nil)}, &command.Ctx{Row: &cmdtable.Row{}}
	c.OK()
	s.guarded(func(_ *engine.Session, c *command.Ctx) {
		c.Array(2)
		panic("a defect")
	})(nil, c)
	if got := string(c.Buf); got[:9] != "+OK\r\n-ERR" {
		t.Errorf("the replies are %q", got)
	}
}
