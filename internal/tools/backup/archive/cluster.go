package archive

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/tools/backup/repository"
	"vermilion/internal/tools/remote"
	"vermilion/internal/tools/topology"
)

const (
	discoveryInterval = 500 * time.Millisecond
	// shardGrace is how long a shard must be without a master before it counts as removed.
	shardGrace = 5 * time.Second
	// staleAfter is the age from which a master's status no longer delays the slot map.
	staleAfter = 2 * time.Second
	// settleTime is how long the masters may disagree about the slots before that is recorded.
	settleTime = time.Second
)

// clusterNode is a line of CLUSTER NODES.
type clusterNode struct {
	id, host string
	flags    []string
	epoch    int64
	slots    [][2]int
	moving   []int // the slots that it is importing or migrating key by key; known only to the node itself
}

func (n clusterNode) is(flag string) bool { return slices.Contains(n.flags, flag) }

// askNodes returns the nodes that the server at host knows. The first is the server itself.
func askNodes(c *topology.Conn, host string) ([]clusterNode, error) {
	reply, err := c.Call("CLUSTER", "NODES")
	if err != nil {
		return nil, fmt.Errorf("%s: %w", host, err)
	}
	var nodes []clusterNode
	for line := range strings.Lines(reply.Str) {
		n, ok := parseNode(line)
		if !ok {
			return nil, fmt.Errorf("%s: malformed line in CLUSTER NODES: %q", host, line)
		}
		nodes = append(nodes, n)
		if n.is("myself") {
			n.host = host
			nodes[len(nodes)-1], nodes[0] = nodes[0], n
		}
	}
	if len(nodes) == 0 || !nodes[0].is("myself") {
		return nil, fmt.Errorf("%s is missing from its own CLUSTER NODES", host)
	}
	return nodes, nil
}

func parseNode(line string) (n clusterNode, ok bool) {
	const firstSlotField = 8
	fields := strings.Fields(line)
	if len(fields) < firstSlotField {
		return n, false
	}
	address, _, _ := strings.Cut(fields[1], "@")
	colon := strings.LastIndexByte(address, ':') // an IPv6 address has no brackets
	n = clusterNode{id: fields[0], flags: strings.Split(fields[2], ",")}
	n.host = net.JoinHostPort(address[:max(colon, 0)], address[colon+1:])
	n.epoch, _ = strconv.ParseInt(fields[6], 10, 64)
	for _, field := range fields[firstSlotField:] {
		field, isMoving := strings.CutPrefix(field, "[")
		firstText, lastText, isRange := strings.Cut(field, "-")
		if isMoving || !isRange {
			lastText = firstText
		}
		first, firstErr := strconv.Atoi(firstText)
		last, lastErr := strconv.Atoi(lastText)
		switch {
		case firstErr != nil || lastErr != nil || last < first || last >= crc.Slots:
			return n, false
		case isMoving:
			n.moving = append(n.moving, first)
		default:
			n.slots = append(n.slots, [2]int{first, last})
		}
	}
	return n, true
}

// cluster finds the shards of a cluster and records which slots they own.
type cluster struct {
	*Archiver

	// These belong to discover.
	hosts []string          // the nodes to ask, in turn
	names map[string]string // the shard of each master, by node ID

	stateMu    sync.Mutex
	masters    map[string]shardMaster // by shard, according to gossip
	discovered time.Time              // when all masters with slots last had a shard
	mapped     time.Time              // the slot maps in the spool are complete up to this time
}

type shardMaster struct {
	clusterNode
	seen time.Time
}

// followCluster runs a shard for each master, also one without slots, which may be about to import some.
func (a *Archiver) followCluster(ctx context.Context, ranges []topology.SlotRange) {
	c := &cluster{Archiver: a, names: map[string]string{}, masters: map[string]shardMaster{}, discovered: a.started}
	c.hosts = slices.Clone(a.source.Hosts)
	for _, r := range ranges {
		c.hosts = append(c.hosts, r.Host)
	}
	a.mu.Lock()
	a.cluster = c
	a.mu.Unlock()
	mapping, stopMapping := context.WithCancel(context.WithoutCancel(ctx)) // the last segments wait for it
	var mapper sync.WaitGroup
	mapper.Go(func() { c.mapSlots(mapping) })
	problems := problemLog{log: a.Log}
	for turn := 0; ctx.Err() == nil; turn++ {
		if err := c.discover(ctx, c.hosts[turn%len(c.hosts)]); err != nil {
			a.report(&problems, "cannot find all shards", err)
		}
		sleep(ctx, discoveryInterval)
	}
	a.running.Wait()
	stopMapping()
	mapper.Wait()
}

// discover asks one node for the masters, and starts and stops shards accordingly.
func (c *cluster) discover(ctx context.Context, host string) error {
	conn, err := c.source.Dial(host)
	if err != nil {
		return err
	}
	nodes, err := askNodes(conn, host)
	conn.Close()
	if err != nil || !slices.ContainsFunc(nodes, func(n clusterNode) bool { return n.slots != nil }) {
		return err // without slots, the node has left the cluster
	}
	masters, err := c.nameMasters(nodes)
	c.hosts = nil
	for _, n := range nodes {
		if !n.is("fail") && !n.is("fail?") && !n.is("noaddr") && !n.is("handshake") {
			c.hosts = append(c.hosts, n.host)
		}
	}
	slices.Sort(c.hosts)

	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	if err == nil {
		c.discovered = time.Now()
	}
	for name, n := range masters {
		// A node that has not heard of a failover still names the old master.
		if old := c.masters[name]; old.id != n.id && old.epoch > n.epoch && time.Since(old.seen) < shardGrace {
			continue
		}
		c.masters[name] = shardMaster{n, time.Now()}
	}
	maps.DeleteFunc(c.masters, func(_ string, m shardMaster) bool { return time.Since(m.seen) > shardGrace })
	absent := maps.Clone(c.masters)
	for _, s := range c.allShards() {
		if _, ok := absent[s.name]; !ok {
			s.log.Info("the shard has left the cluster")
			s.stop()
		}
		delete(absent, s.name)
	}
	for name := range absent {
		if name != unknownShard {
			c.startShard(ctx, name, func() (string, error) { return c.findMaster(name) })
		}
	}
	return err
}

// unknownShard stands for the masters that have slots, but cannot be asked for their shard. It has no backup, so a
// restore that needs these slots fails.
const unknownShard = "unreachable"

// nameMasters returns the masters among nodes by shard. It returns an error as well if one with slots is unreachable.
func (c *cluster) nameMasters(nodes []clusterNode) (map[string]clusterNode, error) {
	masters, names := map[string]clusterNode{}, map[string]string{}
	var failure error
	for _, n := range nodes {
		if !n.is("master") || (n.slots == nil && (n.is("fail") || n.is("fail?") || n.is("noaddr"))) {
			continue
		}
		name, err := c.shardOf(n)
		if err != nil {
			if n.slots != nil {
				failure = err
				masters[unknownShard] = clusterNode{slots: append(masters[unknownShard].slots, n.slots...)}
			}
			continue
		}
		other, taken := masters[name]
		if taken && other.slots != nil && n.slots != nil {
			name = n.id // a replica that was reset keeps the ID of its former shard
		}
		names[n.id] = name
		if !taken || n.slots != nil {
			masters[name] = n
		}
	}
	c.names = names
	return masters, failure
}

// shardOf returns the name of a master's shard. Before Redis 7.2, shards have no ID, so a failover starts a new one.
func (c *cluster) shardOf(n clusterNode) (string, error) {
	if name := c.names[n.id]; name != "" {
		return name, nil
	}
	conn, err := c.source.Dial(n.host)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	reply, err := conn.Call("CLUSTER", "MYSHARDID")
	if refusal, ok := errors.AsType[remote.ReplyError](err); ok && refusal.HasCode("ERR") {
		return n.id, nil
	}
	if err == nil && (reply.Str == "" || strings.Trim(reply.Str, "0123456789abcdef") != "") {
		err = fmt.Errorf("malformed shard ID %q", reply.Str)
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", n.host, err)
	}
	return reply.Str, nil
}

func (c *cluster) findMaster(shard string) (string, error) {
	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	if m, ok := c.masters[shard]; ok {
		return m.host, nil
	}
	return "", errors.New("the shard has no master")
}

// mapSlots spools a slot map whenever it has changed, until ctx is canceled.
func (c *cluster) mapSlots(ctx context.Context) {
	problems := problemLog{log: c.Log}
	var last repository.SlotMap
	var held time.Time // when last was last seen to hold
	for settled := time.Now(); sleep(ctx, tickInterval); {
		own, gossip, asked := c.claims()
		m, isSettled := mergeClaims(own, gossip)
		if isSettled {
			settled = time.Now()
		}
		if !reflect.DeepEqual(m, last) {
			if len(m.Shards) == 0 || (!isSettled && time.Since(settled) < settleTime) {
				continue
			}
			// The last mark of a segment still moves for markInterval.
			timed := repository.SlotMap{Since: held, Time: time.Now().Add(markInterval), Shards: m.Shards, Moving: m.Moving}
			o, err := c.spool.PutSlotMap(ctx, timed)
			if err != nil {
				problems.warn("cannot write the slot map to the spool", err)
				continue
			}
			c.spool.add(o, nil)
			last = m
		}
		held = later(held, asked)
		c.stateMu.Lock()
		c.mapped = held
		c.stateMu.Unlock()
	}
}

// claims returns what each shard's master has said about itself, what gossip says about it, and the time of the oldest
// of the first. It prefers a status whose offset has arrived, so that the log of a slot's new owner has all its keys by
// the time of the new map.
func (c *cluster) claims() (own, gossip map[string]clusterNode, asked time.Time) {
	own, gossip = map[string]clusterNode{}, map[string]clusterNode{}
	asked = time.Now()
	for _, s := range c.allShards() {
		master := cmp.Or(s.reached.Load(), s.master.Load())
		if master == nil {
			continue
		}
		own[s.name] = master.self
		if time.Since(master.asked) < staleAfter && master.asked.Before(asked) {
			asked = master.asked
		}
	}
	c.stateMu.Lock()
	defer c.stateMu.Unlock()
	for name, m := range c.masters {
		gossip[name] = m.clusterNode
	}
	return own, gossip, asked
}

// mergeClaims returns the slot map, without times. A slot that no master claims goes to the one that gossip names. A
// slot that two claim goes to the one with the higher epoch, and counts as moving. isSettled is false in both cases.
func mergeClaims(own, gossip map[string]clusterNode) (m repository.SlotMap, isSettled bool) {
	names := []string{""}
	var owners [crc.Slots]uint16 // indexes of names
	claimed := 0
	for source, claims := range []map[string]clusterNode{own, gossip} {
		for _, name := range slices.SortedFunc(maps.Keys(claims), func(a, b string) int {
			return cmp.Or(cmp.Compare(claims[b].epoch, claims[a].epoch), cmp.Compare(a, b))
		}) {
			names = append(names, name)
			for _, r := range claims[name].slots {
				for slot := r[0]; slot <= r[1]; slot++ {
					if source == 0 {
						claimed++
					}
					if owners[slot] == 0 {
						owners[slot] = uint16(len(names) - 1)
					} else if source == 0 {
						m.Moving = append(m.Moving, slot)
					}
				}
			}
		}
	}
	isSettled = claimed == crc.Slots && m.Moving == nil
	for _, n := range own {
		m.Moving = append(m.Moving, n.moving...)
	}
	slices.Sort(m.Moving)
	m.Moving = slices.Compact(m.Moving)

	m.Shards = map[string][][2]int{}
	for name := range own { // one without slots may hold the keys of a moving slot
		if own[name].moving != nil {
			m.Shards[name] = [][2]int{}
		}
	}
	for first, slot := 0, 1; slot <= crc.Slots; slot++ {
		name := names[owners[first]]
		if slot < crc.Slots && names[owners[slot]] == name {
			continue
		}
		if name != "" {
			m.Shards[name] = append(m.Shards[name], [2]int{first, slot - 1})
		}
		first = slot
	}
	return m, isSettled
}

// awaitSlotMap waits until the spool has the slot maps up to the time t, if the source is a cluster. A segment that
// overtook a map would be restored with the wrong slots. It reports false if that takes too long.
func (a *Archiver) awaitSlotMap(t time.Time) bool {
	c := a.knownCluster()
	for began := time.Now(); c != nil; time.Sleep(10 * time.Millisecond) {
		c.stateMu.Lock()
		mapped := c.mapped
		c.stateMu.Unlock()
		if !mapped.Before(t) {
			break
		}
		if time.Since(began) > stopTimeout {
			return false
		}
	}
	return true
}

func (a *Archiver) knownCluster() *cluster {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.cluster
}
