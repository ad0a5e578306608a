package topology

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync"

	"vermilion/internal/net/resp"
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
	status, _ := c.Call("RAFT", "STATUS") // if the user may not run it, the leaders become known one by one
	for _, member := range mapValue(status, "members").Elems {
		s.group.add(mapValue(member, "address").Str)
	}
	if !raft.IsReadyLeader() {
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

// RaftInfo returns the fields of INFO raft. There are none unless the server is a node of a Raft group.
func (c *Conn) RaftInfo() (Fields, error) {
	info, err := c.Info("raft")
	if reply, ok := errors.AsType[remote.ReplyError](err); ok && reply.HasCode("ERR") {
		return nil, nil // some proxies reject unknown sections
	}
	return info, err
}

// IsReadyLeader reports whether the fields of INFO raft describe a leader that serves clients.
func (f Fields) IsReadyLeader() bool { return f["raft_is_leader"] == "1" && f["raft_ready"] == "1" }

// mapValue returns a value of a map in RESP2, or the zero value.
func mapValue(m resp.Value, key string) resp.Value {
	for i := 0; i+1 < len(m.Elems); i += 2 {
		if m.Elems[i].Str == key {
			return m.Elems[i+1]
		}
	}
	return resp.Value{}
}
