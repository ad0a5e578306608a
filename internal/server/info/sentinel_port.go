package info

import (
	"vermilion/internal/command"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/server/engine"
)

// infoOnSentinelPort implements INFO for a client of raft-sentinel-port. It has no section about the data.
func (o *Observer) infoOnSentinelPort(s *engine.Session, c *command.Ctx) {
	server := func(i *infotext.Writer) { o.describeServer(i, s.Mode(), o.cfg.RaftSentinelPort) }
	wanted, i := wantedSections(c.Args[1:]), new(infotext.Writer)
	for _, section := range []Section{
		{Title: "Server", name: "server", standard: true, write: server},
		{Title: "Sentinel", name: "sentinel", standard: true, write: o.group.Discovery.Info},
	} {
		if wanted(&section) {
			section.appendTo(i)
		}
	}
	c.Verbatim("txt", i.Text)
}
