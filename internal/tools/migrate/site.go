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

// Site is where data live: a server, what Sentinels watch, a cluster, or files.
type Site struct {
	Path string // of an RDB file, an AOF, or the directory of one; "": not files
	remote.Server
}

// parseSite reads where data live: what remote.Parse reads, without a database, or the path of files.
func parseSite(text string) (*Site, error) {
	if !strings.Contains(text, "://") {
		info, err := os.Stat(text)
		if err == nil && info.Mode()&os.ModeSocket == 0 || err != nil && strings.ContainsAny(text, `/\`) {
			return &Site{Path: text}, err
		}
	}
	server, err := remote.Parse(text)
	if err != nil {
		return nil, err
	}
	if server.DB != 0 {
		return nil, fmt.Errorf("/%d: databases are chosen by --db", server.DB)
	}
	return &Site{Server: *server}, nil
}

// String names the site without its password.
func (s *Site) String() string {
	if s.Path != "" {
		return s.Path
	}
	return s.Server.String()
}

// slotRange is slots of a cluster that one master has.
type slotRange struct {
	first, last int
	host        string
}

// layout returns which master has which slots, or nil if the site is no cluster. Any node that answers will do.
func (s *Site) layout() (ranges []slotRange, err error) {
	if s.Master != "" {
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
		v, err := c.ask("CLUSTER", "SLOTS")
		if err != nil {
			return nil, err
		}
		return readSlots(v, host)
	}
	return nil, err
}

// readSlots parses the reply to CLUSTER SLOTS of the node at the address asked, and returns the masters' ranges in
// slot order.
func readSlots(v resp.Value, asked string) (ranges []slotRange, err error) {
	askedHost, _, _ := net.SplitHostPort(asked)
	entries, err := remote.ParseSlots(v, askedHost)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		master := e.Nodes[0]
		if master.Host == "?" {
			master.Host = askedHost
		}
		ranges = append(ranges, slotRange{e.First, e.Last, net.JoinHostPort(master.Host, fmt.Sprint(master.Port))})
	}
	if ranges == nil {
		return nil, fmt.Errorf("%s: the cluster has no slots", asked)
	}
	slices.SortFunc(ranges, func(a, b slotRange) int { return a.first - b.first })
	return ranges, nil
}

// shard is a part of the source that one master has: all of it, or some slots of a cluster. After a failover that is
// another server.
type shard struct {
	site  *Site
	slots string // "0-5460 ..."; "": all keys
}

// shards returns the parts of a site.
func (s *Site) shards() ([]shard, error) {
	ranges, err := s.layout()
	if err != nil || ranges == nil {
		return []shard{{site: s}}, err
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

// errMoved is what find returns when slots went to another master: their changes are no longer in one stream.
var errMoved = errors.New("slots of the source have moved to other masters: end resharding there, then start again")

// find returns the address of the shard's master now.
func (s shard) find() (string, error) {
	if s.slots == "" {
		return s.site.Resolve()
	}
	ranges, err := s.site.layout()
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
		return s.site.String()
	}
	return s.site.String() + " slots " + s.slots
}

// has says whether the shard has a key's slot.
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
