// Package topology finds the masters behind an address and connects to them, as a client or as a replica. The address
// may be that of a single server, of Sentinels, or of any node of a Raft group or a cluster. The tools that follow a
// replication stream share it.
package topology

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/remote"
)

// Endpoint is a server, a Sentinel-managed master, a Raft group or a cluster. It is safe for concurrent use.
type Endpoint struct {
	remote.Server
	Timeout time.Duration // the Timeout of new connections; 0 for IOTimeout
	group   group
}

// IOTimeout is the default limit for each read and write. Masters ping their replicas more often than this, so an idle
// replication connection does not time out.
const IOTimeout = time.Minute

// Dial connects to host and logs in, whatever state the server is in. The connection uses RESP2.
func (s *Endpoint) Dial(host string) (*remote.Conn, error) {
	raw, err := s.Connect(host)
	if err != nil {
		return nil, err
	}
	c := remote.NewConn(raw)
	c.Timeout = cmp.Or(s.Timeout, IOTimeout)
	c.AcceptAnySize()
	if err := s.Login(c); err != nil {
		c.Close()
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	return c, nil
}

// DialData is like Dial, but fails if the server does not serve its data. One that is loading, for example, answers
// INFO, but lists only some of its databases there.
func (s *Endpoint) DialData(host string) (*remote.Conn, error) {
	c, err := s.Dial(host)
	if err != nil {
		return nil, err
	}
	if err := checkReadable(c); err != nil {
		c.Close()
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	return c, nil
}

// checkReadable tries commands that a server refuses while it does not serve its data. One that is renamed or forbidden
// proves nothing.
func checkReadable(c *remote.Conn) error {
	for _, command := range []string{"PING", "DBSIZE"} {
		_, err := c.Do(command)
		reply, ok := errors.AsType[remote.ReplyError](err)
		if ok && reply.HasCode("LOADING") && !isLoading(c) {
			return nil // it is a new replica, for which the caller has a better error
		}
		if !ok || !reply.HasCode(cannotSave, "NOPERM", "ERR") {
			return err
		}
	}
	return nil
}

// isLoading reports whether a server may be loading its data.
func isLoading(c *remote.Conn) bool {
	info, err := c.Info("persistence")
	return err != nil || info["loading"] != "0"
}

// cannotSave is the code with which a server answers PING while its disk fails. Its data is complete, and in need of a
// copy.
const cannotSave = "MISCONF"

// SlotRange is a range of slots and the address of its master.
type SlotRange struct {
	First, Last int
	Host        string
}

// SlotMap returns the slot ranges from the first host that has them, or nil if the endpoint is not a cluster. Once
// FindMaster has returned the leader of a group, the result stays nil.
func (s *Endpoint) SlotMap() (ranges []SlotRange, err error) {
	if isPlain, _ := s.group.state(); s.Master != "" || isPlain {
		return nil, nil
	}
	var first error
	for hosts, i := s.Seeds(), 0; i < len(hosts); i++ {
		if ranges, err = s.askSlots(hosts[i]); err == nil {
			return ranges, nil
		}
		first, hosts = cmp.Or(first, err), appendNew(hosts, s.GroupNodes()...)
	}
	return nil, first
}

// askSlots is SlotMap for one host.
func (s *Endpoint) askSlots(host string) ([]SlotRange, error) {
	c, err := s.Dial(host)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	info, err := c.OptionalInfo("cluster")
	if err == nil && info["cluster_enabled"] == "" { // a hosted service may hide the section
		info, err = c.Info("server")
	}
	if err != nil {
		return nil, err
	}
	if _, cluster := s.group.state(); cluster != "" && !info.IsDurableCluster() {
		return nil, fmt.Errorf("%s no longer belongs to a durable cluster", host)
	}
	if info["cluster_enabled"] != "1" && cmp.Or(info["redis_mode"], info["server_mode"]) != "cluster" {
		return nil, nil
	}
	raft, err := c.RaftInfo()
	switch {
	case err != nil:
		return nil, err
	case info.IsDurableCluster():
		return s.group.askDurableSlots(c, host, raft["raft_cluster_id"])
	case raft["raft_group"] != "": // it only answers as a cluster
		return nil, nil
	}
	return listSlots(c, host)
}

func listSlots(c *remote.Conn, host string) ([]SlotRange, error) {
	v, err := c.Do("CLUSTER", "SLOTS")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	return readSlots(v, host)
}

// readSlots parses the CLUSTER SLOTS reply from the node at addr, and returns the masters' ranges in slot order.
func readSlots(v resp.Value, addr string) (ranges []SlotRange, err error) {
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
		ranges = append(ranges, SlotRange{e.First, e.Last, net.JoinHostPort(master.Host, fmt.Sprint(master.Port))})
	}
	if ranges == nil {
		return nil, fmt.Errorf("%s: the cluster has no slots", addr)
	}
	slices.SortFunc(ranges, func(a, b SlotRange) int { return a.First - b.First })
	return ranges, nil
}

// Masters returns the addresses of all masters.
func (s *Endpoint) Masters() (hosts []string, err error) {
	ranges, err := s.SlotMap()
	if err == nil && ranges == nil {
		host, err := s.FindMaster()
		return []string{host}, err
	}
	for _, r := range ranges {
		hosts = append(hosts, r.Host)
	}
	slices.Sort(hosts)
	return slices.Compact(hosts), err
}
