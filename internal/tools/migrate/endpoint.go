package migrate

import (
	"errors"
	"fmt"
	"net"
	"os"
	"slices"
	"strings"

	"vermilion/internal/base/crc"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

// Endpoint is a source or target: a server, a Sentinel-managed master, a Raft group, a cluster, or files.
type Endpoint struct {
	Path string // an RDB file, an AOF or an AOF directory; "" for a server
	remote.Server
	group group
}

// parseEndpoint parses a file path or a server address. The address has the syntax of remote.Parse, but must not select
// a database.
func parseEndpoint(text string) (*Endpoint, error) {
	if !strings.Contains(text, "://") {
		info, err := os.Stat(text)
		if (err == nil && info.Mode()&os.ModeSocket == 0) || (err != nil && strings.ContainsAny(text, `/\`)) {
			return &Endpoint{Path: text}, err
		}
	}
	server, err := remote.Parse(text)
	if err != nil {
		return nil, err
	}
	if server.DB != 0 {
		return nil, fmt.Errorf("/%d: select databases with --db", server.DB)
	}
	return &Endpoint{Server: *server}, nil
}

// String returns the path or the address, without the password.
func (s *Endpoint) String() string {
	if s.Path != "" {
		return s.Path
	}
	return s.Server.String()
}

// slotRange is a range of slots and the address of its master.
type slotRange struct {
	first, last int
	host        string
}

// slotMap returns the slot ranges from the first reachable host, or nil if the endpoint is not a cluster.
func (s *Endpoint) slotMap() (ranges []slotRange, err error) {
	if s.Master != "" || s.isGroup() {
		return nil, nil
	}
	for _, host := range s.Hosts {
		var c *conn
		if c, err = s.dial(host); err != nil {
			continue
		}
		defer c.Close()
		info, err := c.info("cluster")
		if err != nil || info["cluster_enabled"] != "1" {
			return nil, err
		}
		if raft, err := c.raftInfo(); err != nil || raft["raft_group"] != "" { // it only answers as a cluster
			return nil, err
		}
		v, err := c.call("CLUSTER", "SLOTS")
		if err != nil {
			return nil, err
		}
		return readSlots(v, host)
	}
	return nil, err
}

// readSlots parses the CLUSTER SLOTS reply from the node at addr, and returns the masters' ranges in slot order.
func readSlots(v resp.Value, addr string) (ranges []slotRange, err error) {
	addrHost, _, _ := net.SplitHostPort(addr)
	entries, err := remote.ParseSlots(v, addrHost)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		master := e.Nodes[0]
		if master.Host == "?" {
			master.Host = addrHost
		}
		ranges = append(ranges, slotRange{e.First, e.Last, net.JoinHostPort(master.Host, fmt.Sprint(master.Port))})
	}
	if ranges == nil {
		return nil, fmt.Errorf("%s: the cluster has no slots", addr)
	}
	slices.SortFunc(ranges, func(a, b slotRange) int { return a.first - b.first })
	return ranges, nil
}

// shard is the part of the source that one master serves: all keys, or some slots of a cluster. A shard is identified
// by its slots rather than by the master's address, so it stays valid after a failover.
type shard struct {
	endpoint *Endpoint
	slots    string // slot ranges such as "0-5460 ..."; "" for all keys
}

// shards returns the shards of the endpoint.
func (s *Endpoint) shards() ([]shard, error) {
	ranges, err := s.slotMap()
	if err != nil || ranges == nil {
		return []shard{{endpoint: s}}, err
	}
	var all []shard
	for _, slots := range slotsByHost(ranges) {
		all = append(all, shard{s, slots})
	}
	slices.SortFunc(all, func(a, b shard) int { return strings.Compare(a.slots, b.slots) })
	return all, nil
}

func slotsByHost(ranges []slotRange) map[string]string {
	slots := map[string]string{}
	for _, r := range ranges {
		slots[r.host] = strings.TrimSpace(fmt.Sprintf("%s %d-%d", slots[r.host], r.first, r.last))
	}
	return slots
}

// errMoved means that a shard's slots have moved between masters, so no single replication stream carries all of the
// shard's changes.
var errMoved = errors.New("slots of the source have moved to other masters: finish resharding, then run again")

// masterAddr returns the address of the shard's current master.
func (s shard) masterAddr() (string, error) {
	if s.slots == "" {
		return s.endpoint.findMaster()
	}
	ranges, err := s.endpoint.slotMap()
	if err != nil {
		return "", err
	}
	for host, slots := range slotsByHost(ranges) {
		if slots == s.slots {
			return host, nil
		}
	}
	return "", errMoved
}

func (s shard) String() string {
	if s.slots == "" {
		return s.endpoint.String()
	}
	return s.endpoint.String() + " slots " + s.slots
}

// has reports whether the slot of key belongs to the shard.
func (s shard) has(key []byte) bool {
	if s.slots == "" {
		return true
	}
	slot := crc.Slot(key)
	for text := range strings.SplitSeq(s.slots, " ") {
		var first, last int
		fmt.Sscanf(text, "%d-%d", &first, &last)
		if first <= slot && slot <= last {
			return true
		}
	}
	return false
}
