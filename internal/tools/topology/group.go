package topology

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"vermilion/internal/tools/remote"
)

// group is what an Endpoint has learned about the Raft group of its server. The address of any node stands for the
// group's leader. It is safe for concurrent use.
type group struct {
	mu       sync.Mutex
	isSingle bool     // the server does not belong to a group
	nodes    []string // the addresses of the group's nodes; nil unless the server is known to belong to a group
}

// IsGroup reports whether FindMaster has found the endpoint to be a Raft group.
func (s *Endpoint) IsGroup() bool { return s.GroupNodes() != nil }

// GroupNodes returns the known addresses of the endpoint's Raft group, or nil if it is not one.
func (s *Endpoint) GroupNodes() []string {
	s.group.mu.Lock()
	defer s.group.mu.Unlock()
	return slices.Clone(s.group.nodes)
}

// FailsOver reports whether FindMaster can return another server after a failover.
func (s *Endpoint) FailsOver() bool { return s.Master != "" || s.IsGroup() }

// FindMaster returns the address to connect to outside a cluster: the server, the master that the Sentinels report, or
// the leader of the server's Raft group.
//
// The given address is tried first. It may be a proxy port or a load balancer, and the only one that is reachable.
func (s *Endpoint) FindMaster() (host string, err error) {
	g := &s.group
	g.mu.Lock()
	defer g.mu.Unlock()
	if s.Master != "" || g.isSingle {
		return s.Resolve()
	}
	var errs []error
	candidates := slices.Clone(s.Hosts)
	for i := 0; i < len(candidates); i++ {
		err := s.askNode(candidates[i])
		if err == nil {
			return candidates[i], nil
		}
		errs = append(errs, err)
		for _, node := range g.nodes {
			if !slices.Contains(candidates, node) {
				candidates = append(candidates, node)
			}
		}
	}
	if g.nodes == nil {
		return "", errs[0]
	}
	return "", fmt.Errorf("cannot reach a leader of the Raft group:\n%w", errors.Join(errs...))
}

// askNode returns nil if host is a single server or the leader of a group, and records the nodes that it knows. The
// caller must hold group.mu.
func (s *Endpoint) askNode(host string) error {
	c, err := s.Dial(host)
	if err != nil {
		return err
	}
	defer c.Close()
	raft, err := c.RaftInfo()
	switch {
	case err != nil:
		return fmt.Errorf("%s: %w", host, err)
	case raft["raft_group"] == "" && s.group.nodes == nil:
		s.group.isSingle = true
		return nil
	case raft["raft_group"] == "":
		return fmt.Errorf("%s no longer belongs to a Raft group", host)
	}
	s.group.add(host)
	s.group.add(raft["raft_leader"])
	status, _ := c.Do("RAFT", "STATUS") // if the user may not run it, the leaders become known one by one
	for _, member := range remote.ParseMap(status)["members"].Elems {
		s.group.add(remote.ParseMap(member)["address"].Str)
	}
	if !raft.ServesAsLeader() {
		return fmt.Errorf("%s has the role %s, and its leader is %s", host, raft["raft_role"],
			cmp.Or(raft["raft_leader"], "unknown"))
	}
	return nil
}

func (g *group) add(address string) {
	if address != "" && !slices.Contains(g.nodes, address) {
		g.nodes = append(g.nodes, address)
	}
}
