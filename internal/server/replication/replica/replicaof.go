package replica

import (
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/replication/master"
)

func (rp *Replicator) replicaofHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"failover":  rp.failoverCommand,
		"role":      rp.role,
		"replicaof": rp.replicaof,
		"slaveof":   rp.replicaof,
	}
}

// replicaof implements REPLICAOF host port | NO ONE. It runs with the gate held exclusively.
func (rp *Replicator) replicaof(s *engine.Session, c *command.Ctx) {
	current := rp.engine.Role().Master
	noOne := c.Is(1, "no") && c.Is(2, "one")
	if noOne && rp.replicas.MayYield() {
		rp.log.Noticef("This master keeps its data (user request from '%s')", s.InfoForLog())
		rp.replicas.Settle()
		c.OK()
		return
	}
	if rp.cfg.Failover() == config.ByGossip {
		c.Error("ERR REPLICAOF not allowed in cluster mode.")
		return
	}
	if rp.replicas.Failover.State != master.NoFailover {
		c.Error("ERR REPLICAOF not allowed while failing over.")
		return
	}
	if noOne {
		if rp.engine.IsReplica() {
			promote := rp.promote
			if isSentinel(s) {
				promote = rp.PromoteInFailover
			}
			promote(c.W)
			rp.log.Noticef("MASTER MODE enabled (user request from '%s')", s.InfoForLog())
		}
		rp.replicas.Hold.Reset()
		c.OK()
		return
	}
	if s.Class == config.ClientReplica {
		c.Error("ERR Command is not valid when client is a replica.")
		return
	}
	port, ok := num.ParseInt(c.Args[2])
	if !ok || port < 0 || port > 65535 {
		c.Error("ERR Invalid master port")
		return
	}
	host := string(c.Args[1])
	if strings.EqualFold(current.Host, host) && current.Port == int(port) {
		rp.log.Noticef("REPLICAOF would result into synchronization with the master we are already connected with. " +
			"No operation performed.")
		c.Status("OK Already connected to specified master")
		return
	}
	s.Loop.CountErrorsSentToOthers(c, rp.SetMaster(c.W, config.Master{Host: host, Port: int(port)}, isSentinel(s)))
	rp.log.Noticef("REPLICAOF %s:%d enabled (user request from '%s')", host, port, s.InfoForLog())
	c.OK()
}

// isSentinel reports whether a client has named its connection as the Sentinels of all vendors do.
func isSentinel(s *engine.Session) bool {
	name := string(s.Settings.Name)
	return strings.HasPrefix(name, "sentinel-") && strings.HasSuffix(name, "-cmd")
}

// replicaRole writes the reply to ROLE on a replica.
func (rp *Replicator) replicaRole(c *command.Ctx) {
	rp.Mu.Lock()
	defer rp.Mu.Unlock()
	offset := int64(-1)
	if rp.Session != nil || rp.engine.InGroup() {
		offset = rp.changes.Stream.State().Offset
	}
	c.Array(5)
	c.BulkString("slave")
	c.BulkString(rp.engine.Role().MasterHost())
	c.Int(int64(rp.engine.Role().Master.Port))
	c.BulkString(rp.state.String())
	c.Int(offset)
}

// role implements ROLE. It runs with the gate held exclusively.
func (rp *Replicator) role(s *engine.Session, c *command.Ctx) {
	if rp.engine.IsReplica() {
		rp.replicaRole(c)
		return
	}
	c.Array(3)
	c.BulkString("master")
	c.Int(rp.changes.Stream.State().Offset)
	var list []*master.Replica
	rp.replicas.Each(func(r *master.Replica) {
		if r.State == master.Online {
			list = append(list, r)
		}
	})
	c.Array(len(list))
	for _, r := range list {
		c.Array(3)
		c.BulkString(r.Host())
		c.BulkInt(int64(r.Port))
		c.BulkInt(max(r.Acked.Load(), 0))
	}
}
