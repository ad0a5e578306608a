package replica

import (
	"strings"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/keyspace"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/replication/master"
)

// failoverCommand implements FAILOVER [TO host port [FORCE]] [ABORT] [TIMEOUT milliseconds]. It runs with the gate held
// exclusively.
func (rp *Replicator) failoverCommand(s *engine.Session, c *command.Ctx) {
	if rp.cfg.Failover() == config.ByGossip {
		c.Error("ERR FAILOVER not allowed in cluster mode. Use CLUSTER FAILOVER command instead.")
		return
	}
	if len(c.Args) == 2 && c.Is(1, "abort") {
		if rp.replicas.Failover.State == master.NoFailover {
			c.Error("ERR No failover in progress.")
			return
		}
		rp.abortFailover(c.W, "Failover manually aborted")
		c.OK()
		return
	}
	f, ok := parseFailoverArgs(c)
	if !ok {
		return
	}
	if text := rp.checkFailover(&f); text != "" {
		c.Error(text)
		return
	}
	if f.Host != "" {
		rp.log.Noticef("FAILOVER requested to %s:%d.", f.Host, f.Port)
	} else {
		rp.log.Noticef("FAILOVER requested to any replica.")
	}
	f.State = master.FailoverWaitingForSync
	rp.replicas.Failover = f
	rp.engine.PauseClients(engine.PausedByFailover, engine.PauseWrite, c.Now(), engine.NoDeadline)
	c.OK()
}

// parseFailoverArgs parses the arguments of FAILOVER. On failure it replies with an error, and ok is false.
func parseFailoverArgs(c *command.Ctx) (f master.Failover, ok bool) {
	for i := 1; i < len(c.Args); i++ {
		remaining := len(c.Args) - 1 - i
		switch {
		case c.Is(i, "timeout") && remaining >= 1 && f.Until == 0:
			ms, ok := c.IntArg(i + 1)
			if !ok {
				return f, false
			}
			if ms <= 0 {
				c.Error("ERR FAILOVER timeout must be greater than 0")
				return f, false
			}
			f.Until = c.Now() + ms
			i++
		case c.Is(i, "to") && remaining >= 2 && f.Host == "":
			port, ok := c.IntArg(i + 2)
			if !ok {
				return f, false
			}
			f.Host, f.Port = string(c.Args[i+1]), int(port)
			i += 2
		case c.Is(i, "force") && !f.Force:
			f.Force = true
		default:
			c.Error(command.ErrSyntax)
			return f, false
		}
	}
	return f, true
}

// checkFailover returns the error reply if the failover cannot start, or "".
func (rp *Replicator) checkFailover(f *master.Failover) string {
	switch {
	case rp.replicas.Failover.State != master.NoFailover:
		return "ERR FAILOVER already in progress."
	case rp.engine.IsReplica():
		return "ERR FAILOVER is not valid when server is a replica."
	case rp.replicas.Count() == 0:
		return "ERR FAILOVER requires connected replicas."
	case f.Force && (f.Until == 0 || f.Host == ""):
		return "ERR FAILOVER with force option requires both a timeout and target HOST and IP."
	case f.Host == "":
		return ""
	}
	switch r := rp.findReplica(f.Host, f.Port); {
	case r == nil:
		return "ERR FAILOVER target HOST and PORT is not a replica."
	case r.State != master.Online:
		return "ERR FAILOVER target replica is not online."
	}
	return ""
}

// findReplica returns the replica that listens on host and port, or nil. The gate must be held exclusively.
func (rp *Replicator) findReplica(host string, port int) (found *master.Replica) {
	rp.replicas.Each(func(r *master.Replica) {
		if found == nil && r.Port == port && strings.EqualFold(r.Host(), host) {
			found = r
		}
	})
	return found
}

// abortFailover keeps or restores this server's master role and resumes writes. w must hold the gate exclusively.
func (rp *Replicator) abortFailover(w *keyspace.Worker, reason string) {
	if f := &rp.replicas.Failover; f.Host != "" {
		rp.log.Noticef("FAILOVER to %s:%d aborted: %s", f.Host, f.Port, reason)
	} else {
		rp.log.Noticef("FAILOVER to any replica aborted: %s", reason)
	}
	if rp.replicas.Failover.State == master.FailoverInProgress {
		rp.promote(w)
	}
	rp.endFailover(w.Now)
}

// endFailover clears the failover state and resumes writes, after success or failure. The gate must be held
// exclusively.
func (rp *Replicator) endFailover(now int64) {
	rp.replicas.Failover = master.Failover{}
	rp.engine.EndPause(engine.PausedByFailover, now)
}

// tickFailover advances a waiting failover once a replica has caught up or the deadline has passed.
func (rp *Replicator) tickFailover(w *keyspace.Worker, _ time.Time) {
	w.Enter()
	waiting := rp.replicas.Failover.State == master.FailoverWaitingForSync
	w.Leave()
	if !waiting {
		return
	}
	w.CloseGate()
	defer w.OpenAndLeave()
	w.ReadClock()
	f := &rp.replicas.Failover
	if f.State != master.FailoverWaitingForSync || !rp.persist.Quiescent() {
		return
	}
	if f.Until != 0 && f.Until <= w.Now {
		if !f.Force {
			rp.abortFailover(w, "Replica never caught up before timeout")
			return
		}
		rp.log.Noticef("FAILOVER to %s:%d time out exceeded, failing over.", f.Host, f.Port)
		rp.demoteToTarget(w)
		return
	}
	end := rp.changes.Stream.State().Offset
	var ready *master.Replica
	rp.replicas.Each(func(r *master.Replica) {
		isCandidate := f.Host == "" || (r.Port == f.Port && strings.EqualFold(r.Host(), f.Host))
		if ready == nil && isCandidate && r.Acked.Load() == end {
			ready = r
		}
	})
	if ready != nil {
		f.Host, f.Port = ready.Host(), ready.Port
		rp.log.Noticef("Failover target %s:%d is synced, failing over.", f.Host, f.Port)
		rp.demoteToTarget(w)
	}
}

// demoteToTarget makes this server a replica of the failover target. The handshake then asks the target to become the
// master. w must hold the gate exclusively.
func (rp *Replicator) demoteToTarget(w *keyspace.Worker) {
	f := &rp.replicas.Failover
	f.State = master.FailoverInProgress
	rp.SetMaster(w, config.Master{Host: f.Host, Port: f.Port}, true)
}

// TakeOver promotes this replica at the request of its master, which sent PSYNC ... FAILOVER on session s. If the
// request is invalid, TakeOver replies with an error and returns false.
func (rp *Replicator) TakeOver(s *engine.Session, c *command.Ctx) bool {
	rp.log.Noticef("Failover request received for replid %s.", c.Args[1])
	rp.Mu.Lock()
	diverged := rp.hasDiverged()
	rp.Mu.Unlock()
	switch {
	case !rp.engine.IsReplica():
		c.Error("ERR PSYNC FAILOVER can't be sent to a master.")
		return false
	case !strings.EqualFold(string(c.Args[1]), rp.changes.Stream.State().ID):
		c.Error("ERR PSYNC FAILOVER replid must match my replid.")
		return false
	case diverged:
		c.Error("ERR PSYNC FAILOVER can't be sent to a replica that has failed to apply a write.")
		return false
	}
	rp.promote(c.W)
	rp.log.Noticef("MASTER MODE enabled (failover request from '%s')", s.InfoForLog())
	return true
}
