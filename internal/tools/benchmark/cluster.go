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

// roles selects the cluster nodes that receive the load.
type roles int

const (
	mastersOnly roles = iota
	replicasOnly
	allRoles
)

// String returns the word that reports use for a selected node.
func (r roles) String() string { return [...]string{"master", "replica", "node"}[r] }

// choose returns the selected nodes of a CLUSTER SLOTS entry. nodes[0] is the master.
func (r roles) choose(nodes []remote.SlotNode) []remote.SlotNode {
	switch r {
	case mastersOnly:
		return nodes[:1]
	case replicasOnly:
		return nodes[1:]
	}
	return nodes
}

// cluster holds the cluster nodes that receive the load, by default the masters. Each connection is bound to one node,
// and its keys carry a hash tag that maps to one of that node's slots.
type cluster struct {
	opt   *options
	nodes []*node
	warn  io.Writer

	mu      sync.Mutex    // serializes refetch and guards the nodes' tags
	version atomic.Uint64 // incremented when the slot map changes
}

// tagOf returns the replacement for the placeholder {tag} that maps a key to slot. The result is padded to five bytes,
// the length of the placeholder.
func tagOf(slot int) string {
	tag := "{" + crc.SlotTag(slot) + "}"
	return tag + strings.Repeat("}", len(slotTag)-len(tag))
}

// slotRange is one entry of CLUSTER SLOTS.
type slotRange struct {
	first, last int
	id          string
	addr        endpoint
}

// fetchSlots queries a node for the slot ranges of all nodes with a selected role.
func (o *options) fetchSlots(source endpoint) ([]slotRange, error) {
	l, err := o.dial(source)
	if err != nil {
		return nil, err
	}
	defer l.Close()
	v, err := l.Do("CLUSTER", "SLOTS")
	if err != nil && !v.IsError() {
		return nil, messagef("Failed to fetch cluster configuration from %s: %v", source, err)
	}
	if v.IsError() {
		return nil, messagef("Cluster node %s replied with error:\n%s\nFailed to fetch cluster configuration from %s",
			source, v.Str, source)
	}
	ranges, err := readSlots(v, source, o.roles)
	if err != nil {
		return nil, messagef("Failed to fetch cluster configuration from %s: %v", source, err)
	}
	return ranges, nil
}

// readSlots parses a reply to CLUSTER SLOTS. For each range of slots, it returns one slotRange per node that serves the
// range in a selected role.
func readSlots(v resp.Value, source endpoint, selected roles) (ranges []slotRange, err error) {
	entries, err := remote.ParseSlots(v, source.host)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		for _, n := range selected.choose(e.Nodes) {
			if n.ID == "" {
				return nil, remote.ErrMalformedSlots
			}
			at := endpoint{host: n.Host, port: n.Port}
			ranges = append(ranges, slotRange{first: e.First, last: e.Last, id: n.ID, addr: at})
		}
	}
	return ranges, nil
}

// discover finds and probes the cluster nodes that receive the load.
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
			c.nodes = append(c.nodes, &node{endpoint: r.addr, id: r.id, tag: tagOf(r.first)})
		}
	}
	if len(c.nodes) == 0 || (len(c.nodes) == 1 && o.roles != replicasOnly) {
		return nil, messagef("Invalid cluster: %d node(s).", len(c.nodes))
	}
	for _, n := range c.nodes {
		if err := o.probe(n); err != nil {
			return nil, err
		}
	}
	return c, nil
}

// nodeFor returns the node for connection i, which runs on the given thread. If there are at least as many threads as
// cluster nodes, all connections of a thread go to the same node.
func (l *load) nodeFor(i, thread int) *node {
	if l.cluster != nil && max(1, l.opt.threads) >= len(l.nodes) {
		return l.nodes[thread%len(l.nodes)]
	}
	return l.nodes[i%len(l.nodes)]
}

// handleRedirect handles an error reply from node n. *slotsVersion is the version of the slot map that the connection
// uses. MOVED, ASK and CLUSTERDOWN cause a refresh of the slot map; any other error is fatal.
func (c *cluster) handleRedirect(n *node, slotsVersion *uint64, text string) error {
	down := strings.HasPrefix(text, "CLUSTERDOWN")
	if !down && !strings.HasPrefix(text, "MOVED") && !strings.HasPrefix(text, "ASK") {
		return messagef("Error from server %s: %s", n.endpoint, text)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if current := c.version.Load(); *slotsVersion != current {
		return nil // another connection has refreshed the slot map; the next batch uses it
	}
	if down {
		// A cluster usually recovers by itself, so wait briefly.
		fmt.Fprintf(c.warn, "Error from server %s: %s.\n", n.endpoint, text)
		time.Sleep(time.Second)
	}
	fmt.Fprintln(c.warn, "WARNING: Cluster slots configuration changed, fetching new one...")
	return c.refetch()
}

// refetch updates the hash tags of all nodes. The caller must hold c.mu.
func (c *cluster) refetch() error {
	const errPrefix = "Failed to update cluster slots configuration"
	ranges, err := c.opt.fetchSlots(c.nodes[0].endpoint)
	if err != nil {
		return messagef("%s: %v", errPrefix, err)
	}
	tags := map[string]string{}
	for _, r := range ranges {
		if tags[r.id] == "" {
			tags[r.id] = tagOf(r.first)
		}
	}
	for _, n := range c.nodes {
		if tags[n.id] == "" {
			return messagef("%s: node %s no longer has any slots", errPrefix, n.endpoint)
		}
		n.tag = tags[n.id]
		delete(tags, n.id)
	}
	for id := range tags {
		return messagef("%s: could not find node with ID %s in current configuration.", errPrefix, id)
	}
	c.version.Add(1)
	return nil
}

// refresh returns the request generator that a connection to n must use. That is g, unless the slot map is newer than
// *slotsVersion. In that case refresh updates *slotsVersion and returns a new generator with n's current hash tag.
func (c *cluster) refresh(g *generator, n *node, slotsVersion *uint64) *generator {
	if c == nil || c.version.Load() == *slotsVersion {
		return g
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	*slotsVersion = c.version.Load()
	return g.src.newGenerator(n.tag)
}

// hasTag reports whether any command of the workload contains {tag}.
func (s *workload) hasTag() bool {
	for _, c := range s.commands {
		for _, line := range c.lines() {
			if strings.Contains(strings.Join(line, " "), slotTag) {
				return true
			}
		}
	}
	return false
}
