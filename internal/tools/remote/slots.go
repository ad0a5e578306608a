package remote

import (
	"errors"

	"vermilion/internal/base/crc"
	"vermilion/internal/net/resp"
)

// ErrMalformedSlots reports an invalid reply to CLUSTER SLOTS.
var ErrMalformedSlots = errors.New("malformed reply to CLUSTER SLOTS")

// SlotRange is one entry of a reply to CLUSTER SLOTS.
type SlotRange struct {
	First, Last int        // inclusive
	Nodes       []SlotNode // the master, followed by its replicas; never empty
}

// SlotNode is a cluster node that serves a SlotRange.
type SlotNode struct {
	Host string // "?" if the node is configured to announce a host name but has none
	Port int
	ID   string // empty if the server is too old to report node IDs
}

// ParseSlots parses a reply to CLUSTER SLOTS and returns the ranges in the order of the reply. queriedHost is the host
// that sent the reply; it is used for any node whose host is empty in the reply. The only possible error is
// ErrMalformedSlots.
func ParseSlots(reply resp.Value, queriedHost string) ([]SlotRange, error) {
	if reply.Type != resp.TypeArray {
		return nil, ErrMalformedSlots
	}
	var ranges []SlotRange
	for _, entry := range reply.Elems {
		if len(entry.Elems) < 3 {
			return nil, ErrMalformedSlots
		}
		r := SlotRange{First: int(entry.Elems[0].Int), Last: int(entry.Elems[1].Int)}
		if r.First < 0 || r.Last < r.First || r.Last >= crc.Slots {
			return nil, ErrMalformedSlots
		}
		for _, fields := range entry.Elems[2:] {
			if len(fields.Elems) < 2 {
				return nil, ErrMalformedSlots
			}
			node := SlotNode{Host: fields.Elems[0].Str, Port: int(fields.Elems[1].Int)}
			if node.Host == "" {
				node.Host = queriedHost
			}
			if len(fields.Elems) > 2 {
				node.ID = fields.Elems[2].Str
			}
			r.Nodes = append(r.Nodes, node)
		}
		ranges = append(ranges, r)
	}
	return ranges, nil
}
