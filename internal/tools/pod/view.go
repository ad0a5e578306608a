package pod

import (
	"fmt"
	"slices"
	"strings"
)

const numSlots = 16384

// node is a line of CLUSTER NODES.
type node struct {
	id, ip string
	host   string // "" if the node is only known from gossip
	flags  string
	master string // the ID of a replica's master
	slots  []slotRange
}

// slotRange is an inclusive range of slots.
type slotRange struct{ first, last int }

func (n *node) is(flags ...string) bool { return hasFlag(n.flags, flags...) }

func (n *node) numSlots() (count int) {
	for _, r := range n.slots {
		count += r.last - r.first + 1
	}
	return count
}

// view is what one server of a cluster knows.
type view struct {
	addr  string
	info  fields // of INFO and CLUSTER INFO
	self  *node
	nodes []*node // includes self
}

func (v *view) node(id string) *node {
	if i := slices.IndexFunc(v.nodes, func(n *node) bool { return n.id == id }); i >= 0 {
		return v.nodes[i]
	}
	return nil
}

// askNode returns the view of the server at addr, which is reached at the address via.
func (p *pod) askNode(addr, via string) (*view, error) {
	replies, err := p.client.pipeline(via,
		[]string{"INFO", "replication", "persistence"}, []string{"CLUSTER", "INFO"}, []string{"CLUSTER", "NODES"})
	if err != nil {
		return nil, err
	}
	return parseView(addr, replies[0].Str+replies[1].Str, replies[2].Str)
}

// parseView parses the text of INFO, and that of CLUSTER NODES.
func parseView(addr, info, nodes string) (*view, error) {
	v := &view{addr: addr, info: parseInfo(info)}
	for line := range strings.Lines(nodes) {
		w := strings.Fields(line)
		if len(w) < 8 {
			return nil, fmt.Errorf("%s: unexpected line in CLUSTER NODES: %q", addr, line)
		}
		n := &node{id: w[0], flags: w[2], master: w[3]}
		address, rest, _ := strings.Cut(w[1], ",")
		n.host, _, _ = strings.Cut(rest, ",")
		n.ip = address[:max(strings.LastIndexByte(address, ':'), 0)]
		for _, text := range w[8:] {
			if text[0] != '[' { // not a migration
				bounds := strings.Split(text, "-")
				n.slots = append(n.slots, slotRange{number(bounds[0]), number(bounds[len(bounds)-1])})
			}
		}
		if n.is("myself") {
			v.self = n
		}
		v.nodes = append(v.nodes, n)
	}
	// A name server's cache can lead to the pod that has inherited the IP address.
	if v.self == nil || v.self.host != hostOf(addr) {
		return nil, fmt.Errorf("another server answers for %s", addr)
	}
	return v, nil
}
