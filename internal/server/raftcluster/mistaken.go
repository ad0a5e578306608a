package raftcluster

import (
	"errors"
	"sync"

	"vermilion/internal/server/engine"
)

// A shard that has lost all its disks may be set up again at its old addresses without raft-cluster. Nothing on those
// nodes then tells them from a single group, which serves all keys, while the cluster still sends its clients there.
// The other shards keep polling those addresses, and each poll names the group that it expects. A node that gets such a
// poll outside a cluster stops serving, and keeps whatever it has accepted until then.

var errMistaken = errors.New("a cluster has lost its shard of this name, and sends its clients to this group; " +
	"copy any keys with redis-cli --rdb, start the nodes with an empty raft-dir and with raft-cluster, and send " +
	"CLUSTER MEET with REPLACE; if that cluster is gone for good, restart the nodes")

// mistakenIdentity records that a cluster takes this group for one of its shards.
type mistakenIdentity struct {
	mu     sync.Mutex // leaf lock
	polled bool
}

// notePoll is called for a poll that expects a group with this one's name.
func (s *Shard) notePoll() {
	s.mistaken.mu.Lock()
	s.mistaken.polled = true
	s.mistaken.mu.Unlock()
	s.reviewIdentity()
}

// reviewIdentity makes the engine follow a poll or a new state. A vacant group with raft-cluster refuses keys anyway.
func (s *Shard) reviewIdentity() {
	s.mistaken.mu.Lock()
	defer s.mistaken.mu.Unlock()
	servesAll := s.name == "" || s.state.Load().mode() == single
	s.engine.Conditions.Set(engine.MistakenForShard, s.mistaken.polled && servesAll)
}

// isMistaken reports whether a cluster takes this group for a shard, although it is none. Only the leader can tell,
// because a follower may have yet to apply the group's first table.
func (s *Shard) isMistaken() bool {
	s.mistaken.mu.Lock()
	defer s.mistaken.mu.Unlock()
	return s.mistaken.polled && s.leads() && s.state.Load().Table == nil
}
