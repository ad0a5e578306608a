package remote

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/crc"
)

// Node is a line of CLUSTER NODES.
type Node struct {
	ID            string
	IP            string // "" if unknown
	Hostname      string // "" if the node announces none, or is only known from gossip
	Port, BusPort int    // 0 if unknown
	Flags         []string
	Master        string     // the ID of a replica's master, or "-"
	Epoch         uint64     // config epoch
	Linked        bool       // the sender of the reply has a bus connection to this node
	Slots         [][2]int   // the first and the last slot of each range
	Open          []OpenSlot // listed only for the sender of the reply
}

// OpenSlot is a slot that a node is migrating or importing key by key.
type OpenSlot struct {
	Slot      int
	Other     string // the ID of the other node
	Importing bool
}

// Is reports whether the node has one of the flags.
func (n *Node) Is(flags ...string) bool {
	return slices.ContainsFunc(n.Flags, func(flag string) bool { return slices.Contains(flags, flag) })
}

// NumSlots returns the number of the node's slots.
func (n *Node) NumSlots() (count int) {
	for _, r := range n.Slots {
		count += r[1] - r[0] + 1
	}
	return count
}

// ParseNodes parses a reply to CLUSTER NODES. It returns all nodes, and the one of them that sent the reply.
func ParseNodes(text string) (nodes []*Node, myself *Node, err error) {
	for line := range strings.Lines(text) {
		n, ok := parseNode(strings.Fields(line))
		if !ok {
			return nil, nil, fmt.Errorf("malformed line in CLUSTER NODES: %q", line)
		}
		nodes = append(nodes, n)
		if n.Is("myself") {
			myself = n
		}
	}
	if myself == nil {
		return nil, nil, errors.New("the server is missing from its own CLUSTER NODES")
	}
	return nodes, myself, nil
}

// parseNode parses the fields of a line: ID, address, flags, master, ping time, pong time, epoch, link state, slots.
func parseNode(fields []string) (n *Node, ok bool) {
	if len(fields) < 8 {
		return nil, false
	}
	n = &Node{ID: fields[0], Flags: strings.Split(fields[2], ","), Master: fields[3], Linked: fields[7] == "connected"}
	n.Epoch, _ = strconv.ParseUint(fields[6], 10, 64)
	address := strings.Split(fields[1], ",") // ip:port@busPort,hostname,name=value...
	if len(address) > 1 && !strings.Contains(address[1], "=") {
		n.Hostname = address[1]
	}
	n.IP, n.Port, n.BusPort, ok = ParseNodeAddr(address[0])
	for _, slots := range fields[8:] {
		ok = ok && n.parseSlots(slots)
	}
	return n, ok
}

// parseSlots parses a slot ("7"), a range ("0-5460"), a migrating slot ("[7->-ID]") or an importing slot ("[7-<-ID]").
func (n *Node) parseSlots(text string) bool {
	from, rest, hasRest := strings.Cut(strings.Trim(text, "[]"), "-")
	first, err := strconv.Atoi(from)
	if err != nil || first >= crc.Slots {
		return false
	}
	if text[0] == '[' {
		arrow, other, _ := strings.Cut(rest, "-")
		n.Open = append(n.Open, OpenSlot{Slot: first, Other: other, Importing: arrow == "<"})
		return arrow == "<" || arrow == ">"
	}
	last := first
	if hasRest {
		last, err = strconv.Atoi(rest)
	}
	n.Slots = append(n.Slots, [2]int{first, last})
	return err == nil && first <= last && last < crc.Slots
}

// ParseNodeAddr parses host:port, host:port@busPort or host:port@busPort,hostname. The host may be an IPv6 address,
// with or without brackets.
func ParseNodeAddr(text string) (host string, port, busPort int, ok bool) {
	if at := strings.LastIndexByte(text, '@'); at >= 0 {
		bus, _, _ := strings.Cut(text[at+1:], ",")
		busPort, _ = strconv.Atoi(bus)
		text = text[:at]
	}
	colon := strings.LastIndexByte(text, ':')
	if colon < 0 {
		return "", 0, 0, false
	}
	port, _ = strconv.Atoi(text[colon+1:])
	return Unbracket(text[:colon]), port, busPort, true
}
