package info

import (
	"time"

	"vermilion/internal/command"
	"vermilion/internal/observe/latency"
	"vermilion/internal/server/engine"
)

func (o *Observer) latencyHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"latency|latest":    latencyLatest,
		"latency|history":   latencyHistory,
		"latency|reset":     latencyReset,
		"latency|graph":     latencyGraph,
		"latency|doctor":    latencyDoctor,
		"latency|histogram": o.latencyHistogram,
		"latency|help":      latencyHelp,
	}
}

func latencyLatest(s *engine.Session, c *command.Ctx) {
	list := s.Loop.Engine.Diagnostics.Latency.All()
	c.Array(len(list))
	for _, e := range list {
		last := e.Samples[len(e.Samples)-1]
		c.Array(4)
		c.BulkString(e.Name)
		c.Int(last.Unix)
		c.Int(last.Ms)
		c.Int(e.MaxMs)
	}
}

func latencyHistory(s *engine.Session, c *command.Ctx) {
	e, _ := s.Loop.Engine.Diagnostics.Latency.Event(command.ErrorArg(c.Args[2], len(c.Args[2])))
	c.Array(len(e.Samples))
	for _, sample := range e.Samples {
		c.Array(2)
		c.Int(sample.Unix)
		c.Int(sample.Ms)
	}
}

func latencyReset(s *engine.Session, c *command.Ctx) {
	m, n := &s.Loop.Engine.Diagnostics.Latency, 0
	if len(c.Args) == 2 {
		n = m.Reset("")
	}
	for _, a := range c.Args[2:] {
		if name := command.ErrorArg(a, len(a)); name != "" {
			n += m.Reset(name)
		}
	}
	c.Int(int64(n))
}

func latencyGraph(s *engine.Session, c *command.Ctx) {
	name := command.ErrorArg(c.Args[2], len(c.Args[2]))
	e, ok := s.Loop.Engine.Diagnostics.Latency.Event(name)
	if !ok {
		c.Error("ERR No samples available for event '" + name + "'")
		return
	}
	c.Verbatim("txt", e.Graph(time.Now().Unix()))
}

func latencyDoctor(s *engine.Session, c *command.Ctx) {
	e := s.Loop.Engine
	c.Verbatim("txt", latency.Report(e.Diagnostics.Latency.All(), e.Cfg, time.Now().Unix()))
}

func latencyHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"DOCTOR", "Return an analysis of the recorded latency spikes, with advice.",
		"GRAPH <event>", "Return an ASCII graph of an event's latency.",
		"HISTORY <event>", "Return the time and latency of each sample of an event.",
		"LATEST", "Return the latest and the maximum latency of each event.",
		"RESET [<event> ...]", "Discard the samples of the given events, or of all events.",
		"HISTOGRAM [COMMAND ...]", "Return cumulative latency histograms of the given commands, or of all commands.")
}
