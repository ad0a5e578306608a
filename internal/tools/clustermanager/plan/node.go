package plan

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/base/crc"
)

// Node is a node of a cluster.
type Node struct {
	ID            string
	Host          string // "" if unknown
	AnnouncedHost string // the host at which other nodes reach this node, if it is not Host
	Port          int
	BusPort       int      // cluster bus port; 0 if unknown
	Flags         []string // flags from CLUSTER NODES, without "myself"
	Master        string   // a replica's master ID, or "-" if it has none; "" for a master
	Epoch         uint64   // config epoch
	Linked        bool     // the node that sent CLUSTER NODES has a bus connection to this node
	Slots         Slots

	// Migrating and Importing list the open slots in ascending order.
	Migrating, Importing []OpenSlot
}

// OpenSlot is a slot that is being migrated between two nodes.
type OpenSlot struct {
	Slot  int
	Other string // the ID of the other node
}

// Addr returns host:port.
func (n *Node) Addr() string { return fmt.Sprintf("%s:%d", n.Host, n.Port) }

// IsReplica reports whether the node is a replica.
func (n *Node) IsReplica() bool { return n.Master != "" }

// HasFlag reports whether the node has a flag.
func (n *Node) HasFlag(flag string) bool { return slices.Contains(n.Flags, flag) }

// openPeer looks up a slot in a list of open slots, and returns the ID of the other node in its migration.
func openPeer(open []OpenSlot, slot int) (other string, found bool) {
	i := slices.IndexFunc(open, func(o OpenSlot) bool { return o.Slot == slot })
	if i < 0 {
		return "", false
	}
	return open[i].Other, true
}

// ErrReply is returned for a malformed CLUSTER NODES reply.
var ErrReply = errors.New("invalid CLUSTER NODES reply")

// Parse parses a CLUSTER NODES reply. It returns all nodes, and separately the node that sent the reply.
func Parse(reply string) (nodes []*Node, myself *Node, err error) {
	for line := range strings.Lines(reply) {
		n, isMyself, err := parseNode(strings.Fields(line))
		if err != nil {
			return nil, nil, err
		}
		nodes = append(nodes, n)
		if isMyself {
			myself = n
		}
	}
	if myself == nil {
		return nil, nil, ErrReply
	}
	return nodes, myself, nil
}

// parseNode parses the fields of a line: ID, address, flags, master, ping time, pong time, epoch, link state, slots.
func parseNode(fields []string) (n *Node, myself bool, err error) {
	if len(fields) < 8 {
		return nil, false, ErrReply
	}
	n = &Node{ID: fields[0], Linked: fields[7] == "connected"}
	var ok bool
	if n.Host, n.Port, n.BusPort, ok = ParseAddr(fields[1]); !ok {
		return nil, false, ErrReply
	}
	for flag := range strings.SplitSeq(fields[2], ",") {
		if flag == "myself" {
			myself = true
			continue
		}
		n.Flags = append(n.Flags, flag)
	}
	if n.HasFlag("slave") {
		n.Master = fields[3]
	}
	n.Epoch, _ = strconv.ParseUint(fields[6], 10, 64)
	for _, slots := range fields[8:] {
		if !n.parseSlots(slots) {
			return nil, false, ErrReply
		}
	}
	return n, myself, nil
}

// parseSlots parses a slot ("7"), a range ("0-5460"), a migrating slot ("[7->-ID]") or an importing slot ("[7-<-ID]").
func (n *Node) parseSlots(text string) bool {
	if open, isOpen := strings.CutPrefix(text, "["); isOpen {
		open = strings.TrimSuffix(open, "]")
		list := &n.Migrating
		number, other, found := strings.Cut(open, "->-")
		if !found {
			list = &n.Importing
			number, other, found = strings.Cut(open, "-<-")
		}
		slot, err := strconv.Atoi(number)
		*list = append(*list, OpenSlot{slot, other})
		return found && err == nil && slot >= 0 && slot < crc.Slots
	}
	from, to, isRange := strings.Cut(text, "-")
	if !isRange {
		to = from
	}
	first, err1 := strconv.Atoi(from)
	last, err2 := strconv.Atoi(to)
	if err1 != nil || err2 != nil || first < 0 || last >= crc.Slots {
		return false
	}
	for slot := first; slot <= last; slot++ {
		n.Slots.Add(slot)
	}
	return true
}

// ParseAddr parses host:port, host:port@busPort or host:port@busPort,hostname. The host may be an IPv6 address.
func ParseAddr(text string) (host string, port, busPort int, ok bool) {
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
	return text[:colon], port, busPort, true
}
