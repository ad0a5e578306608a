package replica

import (
	"strings"

	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/replication"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/master"
	"vermilion/internal/server/persistence"
)

func (u *Replicator) replicaofHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"failover":  u.failoverCommand,
		"role":      u.role,
		"replicaof": u.replicaof,
		"slaveof":   u.replicaof,
	}
}

// replicaof implements REPLICAOF host port | NO ONE. It runs with the gate held exclusively.
func (u *Replicator) replicaof(s *engine.Session, c *command.Ctx) {
	now := u.Cfg.Replicaof
	if u.Cfg.ClusterEnabled {
		c.Error("ERR REPLICAOF not allowed in cluster mode.")
		return
	}
	if u.replicas.Failover.State != master.NoFailover {
		c.Error("ERR REPLICAOF not allowed while failing over.")
		return
	}
	if c.Is(1, "no") && c.Is(2, "one") {
		if u.IsReplica() {
			u.Promote(c.W)
			u.Log.Noticef("MASTER MODE enabled (user request from '%s')", s.InfoForLog())
		}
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
	if strings.EqualFold(now.Host, host) && now.Port == int(port) {
		u.Log.Noticef("REPLICAOF would result into synchronization with the master we are already connected with. No operation performed.")
		c.Status("OK Already connected to specified master")
		return
	}
	s.Loop.CountErrorsSentToOthers(c, u.SetMaster(c.W, config.Master{Host: host, Port: int(port)}))
	u.Log.Noticef("REPLICAOF %s:%d enabled (user request from '%s')", host, port, s.InfoForLog())
	c.OK()
}

// restorePosition adopts the replication position saved in the RDB file that a replica has loaded, which allows a
// partial resynchronization.
func (u *Replicator) restorePosition(at persistence.ReplPosition) {
	if len(at.ID) != replication.IDLen || at.Offset < 0 || at.DB < 0 {
		return
	}
	h := replication.NewHistory()
	h.ID = at.ID
	u.Changes.Restart(h, at.Offset)
	u.resumeFromOwnStream(at.DB)
}

// position returns the position in the master's stream that corresponds to the replica's data. ok is false if the
// position is unknown. The gate must be held exclusively.
func (u *Replicator) position() (p persistence.ReplPosition, ok bool) {
	m, st := u, u.Changes.Stream.State()
	m.Mu.Lock()
	defer m.Mu.Unlock()
	p = persistence.ReplPosition{ID: st.ID, Offset: st.Offset, DB: m.db}
	if m.Session != nil {
		p.DB = m.Session.DB.Index
	}
	return p, m.Session != nil || m.CanResume
}

// replicaRole writes the reply to ROLE on a replica.
func (u *Replicator) replicaRole(c *command.Ctx) {
	u.Mu.Lock()
	defer u.Mu.Unlock()
	offset := int64(-1)
	if u.Session != nil {
		offset = u.Changes.Stream.State().Offset
	}
	c.Array(5)
	c.BulkString("slave")
	c.BulkString(u.Cfg.Replicaof.Host)
	c.Int(int64(u.Cfg.Replicaof.Port))
	c.BulkString(u.state.String())
	c.Int(offset)
}

// role implements ROLE. It runs with the gate held exclusively.
func (u *Replicator) role(s *engine.Session, c *command.Ctx) {
	if u.IsReplica() {
		u.replicaRole(c)
		return
	}
	c.Array(3)
	c.BulkString("master")
	c.Int(u.Changes.Stream.State().Offset)
	var list []*master.Replica
	u.replicas.Each(func(r *master.Replica) {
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
