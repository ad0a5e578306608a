package engine

import (
	"math/rand/v2"
	"net"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/net/netpoll"
)

// In Sentinel mode the engine has the commands of cmdtable.SentinelTable, a single event loop and an empty keyspace.
// The Sentinel logic attaches to the engine through the functions in this file. Like the commands, that logic runs on
// the single event loop, so it needs no locks of its own.

// Override replaces the handler of the named command. It must be called before the server starts.
func (e *Engine) Override(name string, h command.Handler) {
	row := e.builtin.LookupFullName([]byte(name))
	e.handlers[row.ID], e.bound[row.ID] = h, true
}

// OverrideWithSession is Override for a handler that needs the session. It returns the former handler of that kind, or
// nil.
func (e *Engine) OverrideWithSession(name string, h Handler) (former Handler) {
	e.Override(name, nil)
	row := e.builtin.LookupFullName([]byte(name))
	former, e.sessionHandlers[row.ID] = e.sessionHandlers[row.ID], h
	return former
}

// Post runs f on the first loop, inside the gate, after the functions that were posted earlier. Any goroutine may call
// it once the server has started.
func (e *Engine) Post(f func()) {
	l := e.Loops[0]
	l.Post(func() { l.runInGate(f) })
}

// runInGate calls f inside the gate, for work on the loop that is not a command.
func (l *Loop) runInGate(f func()) {
	defer l.ReportPanic(nil)
	l.Enter()
	f()
	l.EnforceClientLimits()
	l.Leave()
}

// OutboundHandler handles a connection that a Sentinel has opened to another server. Its methods are called on the
// event loop, and the netpoll.Conn may be used only there.
type OutboundHandler interface {
	// Open is called once, with the connection.
	Open(c *netpoll.Conn)
	// Data is like netpoll.Handler.Data.
	Data(in []byte) (consumed int)
	// Closed is called when the connection has been closed.
	Closed()
}

func (l *Loop) receiveOutbound(p OutboundHandler, in []byte) (consumed int) {
	l.runInGate(func() { consumed = p.Data(in) })
	return consumed
}

// Adopt hands nc to the event loop, which passes its events to p. On error, nc is closed.
func (e *Engine) Adopt(nc net.Conn, p OutboundHandler) error { return e.Poll.Adopt(nc, p) }

// AtEndOfTurn registers f to run on the loop, inside the gate, at the end of every turn (event loop iteration).
// AtEndOfTurn must be called before the server starts.
func (e *Engine) AtEndOfTurn(f func()) {
	e.Hooks.EndOfTurn = append(e.Hooks.EndOfTurn, func(l *Loop) {
		l.Enter()
		f()
		l.Leave()
	})
}

// AtTick registers f to run on the loop, inside the gate, 10 to 20 times per second. It must be called before the
// server starts.
func (e *Engine) AtTick(f func()) {
	e.Hooks.ticks = append(e.Hooks.ticks, func(l *Loop) { l.runInGate(f) })
}

// TickPeriod returns the interval between the ticks of an event loop, or 0 for the default. In Sentinel mode the
// interval is random, so that Sentinels that started together do not act in lockstep.
func (e *Engine) TickPeriod() time.Duration {
	if !e.Cfg.Sentinel {
		return 0
	}
	return 50*time.Millisecond + rand.N(50*time.Millisecond)
}

// ReplyLater removes the handler's reply, which starts at offset mark of c.Buf, and passes it to buildReply on a new
// goroutine. The client is blocked until buildReply returns the final reply.
func (e *Engine) ReplyLater(c *command.Ctx, mark int, buildReply func(reply []byte) []byte) {
	client := e.Loops[0].Running
	reply := client.extractReply(c, mark)
	client.ReplyLater(c, func() []byte { return buildReply(reply) })
}

// CommandsFor returns the command table for the server's mode, before rename-command is applied.
func CommandsFor(cfg *config.Config) *cmdtable.Table {
	switch {
	case cfg.Sentinel:
		return cmdtable.SentinelTable()
	case cfg.RaftGroup != "":
		return cmdtable.GroupTable()
	}
	return cmdtable.ServerTable()
}
