package topology

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"vermilion/internal/base/simtime"
	"vermilion/internal/tools/remote"
)

// ErrDurableCluster means that a Raft group has been restarted with raft-cluster, so that its leader may no longer have
// all keys.
var ErrDurableCluster = errors.New("the Raft group has become a durable cluster")

// group is what an Endpoint has learned about the Raft group of its server, or about all groups of its durable cluster.
// The address of any node stands for the leader, or for the cluster. It is safe for concurrent use.
type group struct {
	mu       simtime.Mutex
	isSingle bool     // the server does not belong to a group
	nodes    []string // the addresses of the group's nodes; nil unless the server is known to belong to a group
	isPlain  bool     // FindMaster has returned a leader, so the caller takes the group for one server
	cluster  string   // the ID of the durable cluster, once it is known to be founded
	contact  string   // the node that has last answered for the durable cluster
}

// IsGroup reports whether SlotMap or FindMaster has found the endpoint to be a Raft group or a durable cluster.
func (s *Endpoint) IsGroup() bool { return s.GroupNodes() != nil }

// GroupNodes returns the known addresses of the endpoint's Raft group or durable cluster, or nil.
func (s *Endpoint) GroupNodes() []string {
	s.group.mu.Lock()
	defer s.group.mu.Unlock()
	return slices.Clone(s.group.nodes)
}

// Seeds returns the addresses at which to ask about a cluster, the most promising first.
func (s *Endpoint) Seeds() (hosts []string) {
	g := &s.group
	g.mu.Lock()
	defer g.mu.Unlock()
	return appendNew(nil, slices.Concat([]string{g.contact}, s.Hosts, g.nodes)...)
}

// FailsOver reports whether FindMaster can return another server after a failover.
func (s *Endpoint) FailsOver() bool { return s.Master != "" || s.IsGroup() }

// FindMaster returns the address to connect to outside a cluster: the server, the master that the Sentinels report, or
// the leader of the server's Raft group. If that leader has raft-cluster, the error is ErrDurableCluster.
//
// The given address is tried first. It may be a proxy port or a load balancer, and the only one that is reachable.
func (s *Endpoint) FindMaster() (host string, err error) {
	g := &s.group
	g.mu.Lock()
	defer g.mu.Unlock()
	if s.Master != "" || g.isSingle {
		return s.Resolve()
	}
	if g.cluster != "" {
		return "", ErrDurableCluster
	}
	var errs []error
	answers, done := make(chan answer), make(chan struct{})
	defer close(done)
	candidates := slices.Clone(s.Hosts)
	for asked := 0; len(errs) < len(candidates); {
		if asked < len(candidates) {
			go s.askNode(candidates[asked], answers, done)
			asked++
		}
		select {
		case <-time.After(headStart):
		case a := <-answers:
			err := g.record(a)
			if err == nil {
				return a.host, nil
			}
			if errors.Is(err, ErrDurableCluster) {
				g.contact = a.host
				return "", err
			}
			errs = append(errs, err)
		}
		candidates = appendNew(candidates, g.nodes...)
	}
	if g.nodes == nil {
		return "", errs[0]
	}
	return "", fmt.Errorf("cannot reach a leader of the Raft group:\n%w", errors.Join(errs...))
}

// headStart is how long FindMaster waits for a node before it asks the next one too. The machines of a whole site may
// be turned off, and each would take the full timeout.
const headStart = time.Second

// answer is what a server says about its Raft group.
type answer struct {
	host    string
	raft    remote.Fields // INFO raft
	members []string
	err     error
}

// askNode sends the answer of host to a channel, unless done is closed first.
func (s *Endpoint) askNode(host string, answers chan<- answer, done <-chan struct{}) {
	a := answer{host: host}
	a.raft, a.members, a.err = s.askGroup(host)
	select {
	case answers <- a:
	case <-done:
	}
}

func (s *Endpoint) askGroup(host string) (raft remote.Fields, members []string, err error) {
	c, err := s.Dial(host)
	if err != nil {
		return nil, nil, err
	}
	defer c.Close()
	raft, err = c.RaftInfo()
	if err != nil {
		return nil, nil, fmt.Errorf("%s: %w", host, err)
	}
	if raft["raft_group"] != "" {
		members, _ = askMembers(c) // if the user may not ask, the leaders become known one by one
	}
	return raft, members, nil
}

// record notes the nodes that an answer names, and returns nil if it comes from a single server or a leader. The
// caller must hold g.mu.
func (g *group) record(a answer) error {
	host, raft := a.host, a.raft
	switch {
	case a.err != nil:
		return a.err
	case raft["raft_group"] == "" && g.nodes == nil:
		g.isSingle = true
		return nil
	case raft["raft_group"] == "":
		return fmt.Errorf("%s no longer belongs to a Raft group", host)
	}
	g.nodes = appendNew(g.nodes, host, raft["raft_leader"])
	g.nodes = appendNew(g.nodes, a.members...)
	g.cluster = raft["raft_cluster_id"]
	if g.cluster != "" || (raft.ServesAsLeader() && raft["raft_cluster"] != "") {
		return ErrDurableCluster
	}
	if !raft.ServesAsLeader() {
		return fmt.Errorf("%s has the role %s, and its leader is %s", host, raft["raft_role"],
			cmp.Or(raft["raft_leader"], "unknown"))
	}
	g.isPlain = true
	return nil
}

// UpdateNodes records the members of the Raft group to whose leader c is connected, and returns the new ones. A tool
// that stays with one leader needs that: the loss of a site may leave only standbys that were added meanwhile.
func (s *Endpoint) UpdateNodes(c *remote.Conn) (added []string, err error) {
	members, err := askMembers(c)
	s.group.mu.Lock()
	defer s.group.mu.Unlock()
	known := len(s.group.nodes)
	s.group.nodes = appendNew(s.group.nodes, members...)
	return slices.Clone(s.group.nodes[known:]), err
}

// askMembers returns the addresses of a group's nodes, including its standbys.
func askMembers(c *remote.Conn) (addresses []string, err error) {
	status, err := c.Do("RAFT", "STATUS")
	for _, member := range remote.ParseMap(status)["members"].Elems {
		addresses = append(addresses, remote.ParseMap(member)["address"].Str)
	}
	return addresses, err
}

// askDurableSlots is SlotMap for a node with raft-cluster, to which c is connected. It records the nodes that this one
// knows, even if it cannot list the slots: it may lack a leader, while other shards work.
func (g *group) askDurableSlots(c *remote.Conn, host, cluster string) ([]SlotRange, error) {
	ranges, err := listSlots(c, host)
	reply, _ := c.Do("CLUSTER", "NODES") // if the user may not run it, only the leaders become known
	nodes, _, _ := remote.ParseNodes(reply.Str)

	g.mu.Lock()
	defer g.mu.Unlock()
	if g.cluster != "" && cluster != g.cluster {
		return nil, fmt.Errorf("%s no longer belongs to the durable cluster %s", host, g.cluster)
	}
	g.cluster = cluster
	if err == nil {
		g.contact, g.nodes = host, nil // the view is current, so any other node has been removed
	}
	g.nodes = appendNew(g.nodes, host)
	for _, r := range ranges {
		g.nodes = appendNew(g.nodes, r.Host)
	}
	for _, n := range nodes {
		if n.IP != "" {
			g.nodes = appendNew(g.nodes, net.JoinHostPort(n.IP, strconv.Itoa(n.Port)))
		}
	}
	return ranges, err
}

// state returns two of the fields.
func (g *group) state() (isPlain bool, cluster string) {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.isPlain, g.cluster
}

// appendNew appends the addresses that are neither empty nor in the list.
func appendNew(list []string, addresses ...string) []string {
	for _, address := range addresses {
		if address != "" && !slices.Contains(list, address) {
			list = append(list, address)
		}
	}
	return list
}
