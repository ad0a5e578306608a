package master

import (
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/num"
	"vermilion/internal/base/words"
	"vermilion/internal/command"
	"vermilion/internal/server/engine"
)

func (a *Replicas) replicaHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"psync":    a.syncCommand,
		"replconf": a.replconf,
		"sync":     a.syncCommand,
		"wait":     a.wait,
		"waitaof":  a.waitAOF,
	}
}

// addressMax is how long the address may be that a replica tells.
const addressMax = 255

// replconf is REPLCONF option value [option value ...]: what a replica tells before it asks for its data, and how far
// it is (ACK offset [FACK offset]).
func (a *Replicas) replconf(s *engine.Session, c *command.Ctx) {
	if len(c.Args)%2 == 0 {
		c.Error(command.ErrSyntax)
		return
	}
	r := a.asReplica(s)
	for i := 1; i < len(c.Args); i += 2 {
		value, ok := c.Args[i+1], true
		switch {
		case c.Is(i, "ack"):
			if len(c.Args) > i+3 && c.Is(i+2, "fack") {
				r.noteSynced(c.Args[i+3])
			}
			r.acknowledge(value)
			return // without a reply
		case c.Is(i, "getack"):
			return // for replicas
		case c.Is(i, "listening-port"):
			port, ok := c.IntArg(i + 1)
			if !ok {
				return
			}
			r.Port = int(port)
		case c.Is(i, "ip-address"):
			if len(value) > addressMax {
				c.Error("ERR REPLCONF ip-address provided by replica instance is too long: " + strconv.Itoa(len(value)) + " bytes")
				return
			}
			r.address = string(value)
		case c.Is(i, "capa"):
			r.noteCapability(string(value))
		case c.Is(i, "version"):
			if !r.noteValkey(string(value)) {
				c.Error("ERR Unrecognized version format: " + string(value))
				return
			}
		case c.Is(i, "set-cluster-node-id"):
			if !a.Cfg.ClusterEnabled {
				c.Error("ERR This instance has cluster support disabled")
				return
			}
			r.Node = string(value)
		case c.Is(i, "rdb-only"):
			r.rdbOnly, ok = flagArg(c, i+1, r.rdbOnly)
		case c.Is(i, "rdb-channel"):
			r.channel, ok = flagArg(c, i+1, r.channel)
		case c.Is(i, "rdb-no-compress"):
			r.plain, ok = flagArg(c, i+1, r.plain)
		case c.Is(i, "rdb-no-checksum"):
			r.unchecked, ok = flagArg(c, i+1, r.unchecked)
		case c.Is(i, "main-ch-client-id"):
			r.firstID, ok = r.couple(c, i+1, "ERR Unrecognized RDB client id: ")
		case c.Is(i, "set-rdb-client-id"):
			r.secondID, ok = r.couple(c, i+1, "ERR Unrecognized RDB client id ")
		case c.Is(i, "rdb-filter-only"):
			ok = r.setFilter(c, value)
		default:
			c.Error("ERR Unrecognized REPLCONF option: " + string(c.Args[i]))
			return
		}
		if !ok {
			return
		}
	}
	c.OK()
}

// flagArg is argument i, 0 or 1. After an error the flag is as it was.
func flagArg(c *command.Ctx, i int, was bool) (on, ok bool) {
	n, ok := c.IntArg(i)
	switch {
	case !ok:
		return was, false
	case n < 0 || n > 1:
		c.Error(errFlagRange)
		return was, false
	}
	return n == 1, true
}

// setFilter is REPLCONF rdb-filter-only: the parts of a snapshot that the replica wants, of which there is one.
func (r *Replica) setFilter(c *command.Ctx, value []byte) bool {
	parts, ok := words.Strings(string(value))
	if !ok {
		c.Error("ERR Missing rdb-filter-only values")
		return false
	}
	r.filter = true
	for _, part := range parts {
		if !strings.EqualFold(part, "functions") {
			c.Error("ERR Unsupported rdb-filter-only option: " + part)
			return false
		}
		r.code = true
	}
	return true
}

// noteSynced takes note of how much of the stream is on the replica's disk.
func (r *Replica) noteSynced(value []byte) {
	if offset, ok := num.ParseInt(value); ok && r.Following() {
		r.synced.Store(max(r.synced.Load(), offset))
	}
}

// acknowledge takes note of how much of the stream the replica has processed.
func (r *Replica) acknowledge(value []byte) {
	offset, ok := num.ParseInt(value)
	if !ok || !r.Following() {
		return
	}
	r.Acked.Store(max(r.Acked.Load(), offset, 0))
	if r.State == Online {
		r.ackedAt.Store(time.Now().Unix())
	}
	if r.all.doubtUntil.Load() != 0 && r.proved() {
		r.all.Cron.Poke()
	}
	if r.State == besideSnapshot {
		r.synchronized()
	}
	if r.held && r.State == Online {
		r.held = false
		r.Conn.WhenSent(r.next)
	}
	r.all.callWaiting()
}
