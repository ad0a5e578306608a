package archive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/internal/tools/remote"
)

const (
	discoveryInterval = 500 * time.Millisecond
	// shardGrace is how long a shard must be without a master before it counts as removed.
	shardGrace = 5 * time.Second
)

// clusterNode is a node of a cluster, and the address at which it is reached.
type clusterNode struct {
	remote.Node
	host string
}

// checkID returns an error unless the server that has answered at n's address with the given ID is n. An address that
// a node has given up can go to a node of another cluster. Any server may answer at an address of the source, for which
// n has no ID.
func (n clusterNode) checkID(id string) error {
	if n.ID != "" && id != n.ID {
		return fmt.Errorf("%s is now the node %s instead of %s", n.host, id, n.ID)
	}
	return nil
}

// askNodes returns the nodes that the server at host knows. The first is the server itself.
func askNodes(c *remote.Conn, host string) ([]clusterNode, error) {
	reply, err := c.Do("CLUSTER", "NODES")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	lines, myself, err := remote.ParseNodes(reply.Str)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	nodes := []clusterNode{{*myself, host}}
	for _, n := range lines {
		if n != myself {
			nodes = append(nodes, clusterNode{*n, net.JoinHostPort(n.IP, strconv.Itoa(n.Port))})
		}
	}
	return nodes, nil
}

// cluster finds the shards of a cluster.
type cluster struct {
	*Archiver

	// These belong to discover.
	nodes  []clusterNode     // those to ask, in turn
	misses int               // how many in a row have not described the cluster
	names  map[string]string // the shard of each master, by node ID

	stateMu    sync.Mutex
	masters    map[string]shardMaster // by shard, according to gossip
	discovered time.Time              // when all masters with slots last had a shard
}

type shardMaster struct {
	clusterNode
	seen time.Time
}

// followCluster runs a shard for each master, also one without slots, which may be about to import some.
func (a *Archiver) followCluster(ctx context.Context) {
	c := &cluster{Archiver: a, names: map[string]string{}, masters: map[string]shardMaster{}, discovered: a.started}
	a.mu.Lock()
	a.cluster = c
	a.mu.Unlock()
	problems := problemLog{log: a.Log}
	for turn := 0; ctx.Err() == nil; turn++ {
		if err := c.discover(ctx, c.nodeToAsk(turn)); err != nil {
			a.report(&problems, "cannot find all shards", err)
		}
		sleep(ctx, discoveryInterval)
	}
	a.running.Wait()
}

// nodeToAsk returns one of the known nodes. Once none of them answers, it also tries the addresses of the source, which
// may lead to the same nodes at new addresses.
func (c *cluster) nodeToAsk(turn int) clusterNode {
	nodes := slices.Clone(c.nodes)
	if c.misses >= len(c.nodes) {
		for _, host := range c.source.Hosts {
			nodes = append(nodes, clusterNode{host: host})
		}
	}
	return nodes[turn%len(nodes)]
}

// dialNode connects to n, and returns the nodes that it knows.
func (c *cluster) dialNode(n clusterNode) (*remote.Conn, []clusterNode, error) {
	conn, err := c.source.Dial(n.host)
	if err != nil {
		return nil, nil, err
	}
	nodes, err := askNodes(conn, n.host)
	if err == nil {
		err = n.checkID(nodes[0].ID)
	}
	if err != nil {
		conn.Close()
		return nil, nil, err
	}
	return conn, nodes, nil
}

// discover asks one node for the masters, and starts and stops shards accordingly.
func (c *cluster) discover(ctx context.Context, node clusterNode) error {
	c.misses++
	conn, nodes, err := c.dialNode(node)
	if err != nil {
		return err
	}
	conn.Close()
	if !slices.ContainsFunc(nodes, func(n clusterNode) bool { return n.Slots != nil }) {
		return nil // the node has left the cluster
	}
	masters, err := c.nameMasters(nodes)
	c.misses = 0
	c.nodes = slices.DeleteFunc(nodes, func(n clusterNode) bool { return n.Is("fail", "fail?", "noaddr", "handshake") })
	slices.SortFunc(c.nodes, func(a, b clusterNode) int { return strings.Compare(a.ID, b.ID) })

	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	if err == nil {
		c.discovered = time.Now()
	}
	for name, n := range masters {
		// A node that has not heard of a failover still names the old master.
		if old := c.masters[name]; old.ID != n.ID && old.Epoch > n.Epoch && time.Since(old.seen) < shardGrace {
			continue
		}
		c.masters[name] = shardMaster{n, time.Now()}
	}
	maps.DeleteFunc(c.masters, func(_ string, m shardMaster) bool { return time.Since(m.seen) > shardGrace })
	absent := maps.Clone(c.masters)
	for _, s := range c.allShards() {
		if _, ok := absent[s.name]; !ok && !s.isDissolved.Load() && !s.hasLeft.Swap(true) {
			s.log.Info("the shard has left the cluster")
			s.stop()
		}
		delete(absent, s.name)
	}
	for name := range absent {
		c.startShard(ctx, name, func() (clusterNode, error) { return c.findMaster(name) })
	}
	return err
}

// nameMasters returns the masters among nodes by shard. It returns an error as well if one with slots is unreachable.
func (c *cluster) nameMasters(nodes []clusterNode) (map[string]clusterNode, error) {
	masters, names := map[string]clusterNode{}, map[string]string{}
	var failure error
	for _, n := range nodes {
		if !n.Is("master") || (n.Slots == nil && n.Is("fail", "fail?", "noaddr")) {
			continue
		}
		name, err := c.shardOf(n)
		if err != nil {
			if n.Slots != nil {
				failure = err
			}
			continue
		}
		other, taken := masters[name]
		if taken && other.Slots != nil && n.Slots != nil {
			name = n.ID // a replica that was reset keeps the ID of its former shard
		}
		names[n.ID] = name
		if !taken || n.Slots != nil {
			masters[name] = n
		}
	}
	c.names = names
	return masters, failure
}

// shardOf returns the name of a master's shard. Before Redis 7.2, shards have no ID, so a failover starts a new one.
func (c *cluster) shardOf(n clusterNode) (string, error) {
	if name := c.names[n.ID]; name != "" {
		return name, nil
	}
	conn, _, err := c.dialNode(n)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	reply, err := conn.Do("CLUSTER", "MYSHARDID")
	if refusal, ok := errors.AsType[remote.ReplyError](err); ok && refusal.HasCode("ERR") {
		return n.ID, nil
	}
	if err == nil && (reply.Str == "" || strings.Trim(reply.Str, "0123456789abcdef") != "") {
		err = fmt.Errorf("malformed shard ID %q", reply.Str)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", n.host, err)
	}
	return reply.Str, nil
}

func (c *cluster) findMaster(shard string) (clusterNode, error) {
	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	if m, ok := c.masters[shard]; ok {
		return m.clusterNode, nil
	}
	return clusterNode{}, errors.New("the shard has no master")
}

func (a *Archiver) knownCluster() *cluster {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.cluster
}
