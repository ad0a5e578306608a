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

// In Sentinel mode a server has the commands of cmdtable.SentinelTable, one loop, and nothing in its keyspace. What
// makes it a Sentinel is added from outside by the functions of this file, and runs on that loop like commands do: so
// nothing of it needs a lock.

// Override has h run a command in place of what this package has for it. To be called before Start.
func (e *Engine) Override(name string, h command.Handler) {
	row := e.builtin.LookupFullName([]byte(name))
	e.handlers[row.ID], e.bound[row.ID] = h, true
}

// Post runs f on the first loop, inside the gate, after what was posted before. Any goroutine may call it once the
// server has started.
func (e *Engine) Post(f func()) {
	l := e.Loops[0]
	l.Post(func() { l.runInGate(f) })
}

// runInGate runs something inside the gate that is no command.
func (l *Loop) runInGate(f func()) {
	defer l.ReportPanic(nil)
	l.Enter()
	f()
	l.EnforceClientLimits()
	l.Leave()
}

// OutboundHandler is a connection to another server that the Sentinel has made. Its methods, and those of the
// netpoll.Conn, are for the loop, as all that is called by Post.
type OutboundHandler interface {
	// Open hands over the connection.
	Open(c *netpoll.Conn)
	// Data is that of netpoll.Handler.
	Data(in []byte) (consumed int)
	// Closed tells that the connection has ended.
	Closed()
}

func (l *Loop) receiveOutbound(p OutboundHandler, in []byte) (consumed int) {
	l.runInGate(func() { consumed = p.Data(in) })
	return consumed
}

// Adopt gives a connection to the loop, which reads and writes for p. After an error there is none any more.
func (e *Engine) Adopt(nc net.Conn, p OutboundHandler) error { return e.Poll.Adopt(nc, p) }

// AtEndOfTurn has f run on the loop, inside the gate, whenever what has come in was dealt with. To be called
// before Start.
func (e *Engine) AtEndOfTurn(f func()) {
	e.Hooks.EndOfTurn = append(e.Hooks.EndOfTurn, func(l *Loop) {
		l.Enter()
		f()
		l.Leave()
	})
}

// AtTick has f run on the loop, inside the gate, ten to twenty times a second. To be called before Start.
func (e *Engine) AtTick(f func()) {
	e.Hooks.ticks = append(e.Hooks.ticks, func(l *Loop) { l.runInGate(f) })
}

// TickPeriod is that of the loops' cron. Sentinels that began together must not do everything together, so each has its
// own.
func (e *Engine) TickPeriod() time.Duration {
	if !e.Cfg.Sentinel {
		return 0
	}
	return 50*time.Millisecond + rand.N(50*time.Millisecond)
}

// ReplyLater takes back what a handler has replied since a mark. find gets it, on a goroutine of its own, and returns
// what the client is sent in the end. Only this client waits.
func (e *Engine) ReplyLater(c *command.Ctx, mark int, find func(reply []byte) []byte) {
	client := e.Loops[0].Running
	reply := client.extractReply(c, mark)
	client.ReplyLater(c, func() []byte { return find(reply) })
}

// tableOf is the table of commands that a server has.
func tableOf(cfg *config.Config) *cmdtable.Table {
	if cfg.Sentinel {
		return cmdtable.SentinelTable()
	}
	return cmdtable.ServerTable()
}
