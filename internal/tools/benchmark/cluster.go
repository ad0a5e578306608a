package benchmark

import (
	"fmt"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

// roles says which nodes of a cluster get the load.
type roles int

const (
	mastersOnly roles = iota
	replicasOnly
	allRoles
)

// String is what a report calls one of these nodes.
func (r roles) String() string { return [...]string{"master", "replica", "node"}[r] }

// choose picks the nodes of an entry of CLUSTER SLOTS, whose first one is the master.
func (r roles) choose(nodes []remote.SlotNode) []remote.SlotNode {
	switch r {
	case mastersOnly:
		return nodes[:1]
	case replicasOnly:
		return nodes[1:]
	}
	return nodes
}

// cluster is the nodes of a Redis cluster that get the load, masters as a rule, and which slots they have. Each
// connection is tied to one node; keys carry a hash tag that leads to one of its slots.
type cluster struct {
	opt   *options
	nodes []*node
	warn  io.Writer

	mu      sync.Mutex    // guards refetching, and the nodes' tags
	version atomic.Uint64 // counts changes of slots
}

// tagOf is what replaces {tag} in keys that must go to slot: always five bytes.
func tagOf(slot int) string {
	tag := "{" + crc.SlotTag(slot) + "}"
	return tag + strings.Repeat("}", len(slotTag)-len(tag))
}

// slotRange is one entry of CLUSTER SLOTS.
type slotRange struct {
	first, last int
	id          string
	at          endpoint
}

// fetchSlots asks a node for the slots of all nodes that get the load.
func (o *options) fetchSlots(from endpoint) ([]slotRange, error) {
	l, err := o.dial(from)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	v, err := l.do("CLUSTER", "SLOTS")
	if err != nil {
		return nil, sayf("Failed to fetch cluster configuration from %s: %v", from, err)
	}
	if v.IsError() {
		return nil, sayf("Cluster node %s replied with error:\n%s\nFailed to fetch cluster configuration from %s", from, v.Str, from)
	}
	ranges, err := readSlots(v, from, o.roles)
	if err != nil {
		return nil, sayf("Failed to fetch cluster configuration from %s: %v", from, err)
	}
	return ranges, nil
}

// readSlots parses a reply to CLUSTER SLOTS and returns one slotRange for each range and each node with a selected role.
func readSlots(v resp.Value, from endpoint, which roles) (ranges []slotRange, err error) {
	entries, err := remote.ParseSlots(v, from.host)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		for _, n := range which.choose(e.Nodes) {
			if n.ID == "" {
				return nil, remote.ErrMalformedSlots
			}
			at := endpoint{host: n.Host, port: n.Port}
			ranges = append(ranges, slotRange{first: e.First, last: e.Last, id: n.ID, at: at})
		}
	}
	return ranges, nil
}

// discover learns the nodes of a cluster that get the load.
func (o *options) discover(warn io.Writer) (*cluster, error) {
	ranges, err := o.fetchSlots(o.endpoint)
	if err != nil {
		return nil, err
	}
	c := &cluster{opt: o, warn: warn}
	known := map[string]bool{}
	for _, r := range ranges {
		if !known[r.id] {
			known[r.id] = true
			c.nodes = append(c.nodes, &node{endpoint: r.at, id: r.id, tag: tagOf(r.first)})
		}
	}
	if len(c.nodes) == 0 || len(c.nodes) == 1 && o.roles != replicasOnly {
		return nil, sayf("Invalid cluster: %d node(s).", len(c.nodes))
	}
	for _, n := range c.nodes {
		if err := o.reach(n); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// nodeFor returns the node that connection number i of a thread goes to.
func (l *load) nodeFor(i, thread int) *node {
	if l.cluster != nil && max(1, l.opt.threads) >= len(l.nodes) {
		return l.nodes[thread%len(l.nodes)]
	}
	return l.nodes[i%len(l.nodes)]
}

// redirected handles an error reply of node n to a connection that has the slots of version *seen.
func (c *cluster) redirected(n *node, seen *uint64, text string) error {
	down := strings.HasPrefix(text, "CLUSTERDOWN")
	if !down && !strings.HasPrefix(text, "MOVED") && !strings.HasPrefix(text, "ASK") {
		return sayf("Error from server %s: %s", n.endpoint, text)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if current := c.version.Load(); *seen != current {
		return nil // another connection has brought the news; the next batch takes it up
	}
	if down {
		// A cluster recovers by itself as a rule, so it is given a moment.
		fmt.Fprintf(c.warn, "Error from server %s: %s.\n", n.endpoint, text)
		time.Sleep(time.Second)
	}
	fmt.Fprintln(c.warn, "WARNING: Cluster slots configuration changed, fetching new one...")
	return c.refetch()
}

// refetch brings the tags of all nodes up to date. The caller has c.mu.
func (c *cluster) refetch() error {
	const failed = "Failed to update cluster slots configuration"
	ranges, err := c.opt.fetchSlots(c.nodes[0].endpoint)
	if err != nil {
		return sayf("%s: %v", failed, err)
	}
	tags := map[string]string{}
	for _, r := range ranges {
		if tags[r.id] == "" {
			tags[r.id] = tagOf(r.first)
		}
	}
	for _, n := range c.nodes {
		if tags[n.id] == "" {
			return sayf("%s: node %s has no slots any more", failed, n.endpoint)
		}
		n.tag = tags[n.id]
		delete(tags, n.id)
	}
	for id := range tags {
		return sayf("%s: could not find node with ID %s in current configuration.", failed, id)
	}
	c.version.Add(1)
	return nil
}

// refresh returns a feeder with the current tag of the node if the slots have changed since version *seen.
func (c *cluster) refresh(f *feeder, n *node, seen *uint64) *feeder {
	if c == nil || c.version.Load() == *seen {
		return f
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	*seen = c.version.Load()
	return f.src.feeder(n.tag)
}

// hasTag reports whether any key of the load carries a hash tag.
func (s *source) hasTag() bool {
	for _, c := range s.commands {
		for _, line := range c.lines() {
			if strings.Contains(strings.Join(line, " "), slotTag) {
				return true
			}
		}
	}
	return false
}
