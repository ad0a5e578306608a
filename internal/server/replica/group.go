package replica

import (
	"vermilion/internal/config"
	"vermilion/internal/replication"
)

// A node of a Raft group that is not the leader counts as a replica of the leader. It has no connector, because its
// stream comes from the Raft log.

// SetLeader makes this node of a Raft group a replica of the given leader, or a master if leader is the zero value. The
// replication ID does not change, because the replicas of a group receive only committed writes. The gate (the global
// big-reader lock) must be held exclusively.
func (rp *Replicator) SetLeader(leader config.Master) {
	wasReplica := rp.IsReplica()
	rp.Cfg.Replicaof = leader
	if rp.IsReplica() == wasReplica {
		return
	}
	rp.Changes.SetIsMaster(!rp.IsReplica())
	rp.Mu.Lock()
	rp.CanResume = rp.IsReplica()
	if rp.IsReplica() {
		rp.setStateLocked(replication.LinkConnect)
	} else {
		rp.setStateLocked(replication.LinkNone)
	}
	rp.Mu.Unlock()
	rp.roleChanged()
}

// SetLeaderLink sets whether INFO and ROLE report the link to the leader as up. While it is down, this node accepts no
// replicas of its own. It has no effect on the leader. Any goroutine may call it.
func (rp *Replicator) SetLeaderLink(up bool) {
	state := replication.LinkConnect
	if up {
		state = replication.LinkConnected
	}
	rp.Mu.Lock()
	defer rp.Mu.Unlock()
	if rp.state != replication.LinkNone && rp.state != state {
		rp.setStateLocked(state)
	}
}
