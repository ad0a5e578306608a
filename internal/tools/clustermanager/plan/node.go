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
	ID      string
	Host    string // "" if the cluster does not know it
	Known   string // by which host the other nodes reach it, if that is not Host
	Port    int
	BusPort int      // where nodes talk to each other; 0: unknown
	Flags   []string // as CLUSTER NODES has them, without "myself"
	Master  string   // the ID of a replica's master, "-" if it has none; "" in a master
	Epoch   uint64   // of its configuration
	Linked  bool     // the node that was asked has a connection to this one
	Slots   Slots

	// Slots on their way, in ascending order.
	Migrating, Importing []OpenSlot
}

// OpenSlot is a slot whose keys move between two nodes.
type OpenSlot struct {
	Slot  int
	Other string // the ID of the other node
}

// Addr is host:port.
func (n *Node) Addr() string { return fmt.Sprintf("%s:%d", n.Host, n.Port) }

// IsReplica reports whether the node follows a master.
func (n *Node) IsReplica() bool { return n.Master != "" }

// Is reports whether the node has a flag.
func (n *Node) Is(flag string) bool { return slices.Contains(n.Flags, flag) }

// openTo returns the other node of slot if it is among open.
func openTo(open []OpenSlot, slot int) (other string, found bool) {
	i := slices.IndexFunc(open, func(o OpenSlot) bool { return o.Slot == slot })
	if i < 0 {
		return "", false
	}
	return open[i].Other, true
}

// ErrReply says that a text is no reply to CLUSTER NODES.
var ErrReply = errors.New("invalid CLUSTER NODES reply")

// Parse reads a reply to CLUSTER NODES. myself is the node that gave it, one of nodes.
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

// parseNode reads a line: ID, address, flags, master, times of the last ping and pong, epoch, link, and then slots.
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
	if n.Is("slave") {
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

// parseSlots reads "7", "0-5460", "[7->-ID]" of a slot that goes to a node, or "[7-<-ID]" of one that comes from there.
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

// ParseAddr reads host:port, host:port@busPort or host:port@busPort,hostname. The host may be an IPv6 address.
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
