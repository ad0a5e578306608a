package plan

import (
	"math"
	"math/rand/v2"
	"slices"

	"vermilion/internal/base/crc"
)

// Placement is the roles of the nodes of a new cluster.
type Placement struct {
	Masters []*Node // in the order of their slots
	Follows []Follow
	Extra   int // how many of the last Follows are beyond the replicas that were asked for
}

// Follow is a replica with its master.
type Follow struct{ Replica, Master *Node }

// Place makes masters of some nodes and gives each of them an equal part of the slots, and replicas of the others, at
// least the number given for each master. It fills in Slots and Master of the nodes. Masters are spread over the hosts,
// and a replica gets a master on another host while there is one: Separate improves on that.
func Place(nodes []*Node, replicas int) (p Placement) {
	order := interleave(nodes)
	count := len(nodes) / (replicas + 1)
	p.Masters = order[:count]
	allot(p.Masters)
	free := order[count:]
	if len(free) > 0 { // The next host in turn is that of the first master: begin behind it.
		free = append(free[1:len(free):len(free)], free[0])
	}
	follow := func(master *Node) {
		i := max(0, slices.IndexFunc(free, func(n *Node) bool { return n.Host != master.Host }))
		replica := free[i]
		free = slices.Delete(free, i, i+1)
		replica.Master = master.ID
		p.Follows = append(p.Follows, Follow{replica, master})
	}
	for _, master := range p.Masters {
		for range replicas {
			follow(master)
		}
	}
	p.Extra = len(free)
	for i := 0; len(free) > 0; i++ {
		follow(p.Masters[i%count])
	}
	return p
}

// interleave orders nodes so that neighbours are on different hosts where that is possible.
func interleave(nodes []*Node) (order []*Node) {
	var hosts []string
	on := make(map[string][]*Node)
	for _, n := range nodes {
		if on[n.Host] == nil {
			hosts = append(hosts, n.Host)
		}
		on[n.Host] = append(on[n.Host], n)
	}
	for len(order) < len(nodes) {
		for _, host := range hosts {
			if queue := on[host]; len(queue) > 0 {
				order, on[host] = append(order, queue[0]), queue[1:]
			}
		}
	}
	return order
}

// allot gives each master a range of slots.
func allot(masters []*Node) {
	part := crc.Slots / float32(len(masters))
	first, cursor := 0, float32(0)
	for i, n := range masters {
		last := max(first, int(math.Round(float64(cursor+part-1))))
		if i == len(masters)-1 {
			last = crc.Slots - 1
		}
		n.Slots = Slots{}
		for slot := first; slot <= last; slot++ {
			n.Slots.Add(slot)
		}
		first = last + 1
		cursor += part
	}
}

// Crowding says which nodes that should not fail together are on one host.
type Crowding int

// The kinds of crowding, the worst one last.
const (
	Apart       Crowding = iota
	WithReplica          // replicas of the same master
	WithMaster           // a replica and its master
)

// withMaster is how much worse a replica beside its master is than two replicas of a master side by side.
const withMaster = 10000

// crowd counts the replicas of each master on each host.
type crowd struct {
	host   map[string]string // of masters, by ID
	count  map[spot]int
	burden int // the sum over all spots
}

type spot struct{ master, host string }

// weigh returns how bad it is that count replicas are at a spot.
func (c *crowd) weigh(at spot) int {
	switch count := c.count[at]; {
	case c.host[at.master] == at.host:
		return withMaster * count
	case count > 1:
		return count
	}
	return 0
}

func (c *crowd) add(n *Node, change int) {
	at := spot{n.Master, n.Host}
	c.burden -= c.weigh(at)
	c.count[at] += change
	c.burden += c.weigh(at)
}

// exchange swaps the masters of two replicas.
func (c *crowd) exchange(a, b *Node) {
	c.add(a, -1)
	c.add(b, -1)
	a.Master, b.Master = b.Master, a.Master
	c.add(a, 1)
	c.add(b, 1)
}

func (c *crowd) crowding() Crowding {
	switch {
	case c.burden >= withMaster:
		return WithMaster
	case c.burden > 0:
		return WithReplica
	}
	return Apart
}

// Separate exchanges the masters of replicas until as few nodes as possible that should not fail together are on one
// host. It returns how crowded the cluster was and is.
func Separate(nodes []*Node) (before, after Crowding) {
	c := crowd{host: make(map[string]string), count: make(map[spot]int)}
	var replicas []*Node
	for _, n := range nodes {
		if !n.IsReplica() {
			c.host[n.ID] = n.Host
		}
	}
	for _, n := range nodes {
		if n.IsReplica() {
			replicas = append(replicas, n)
			c.add(n, 1)
		}
	}
	before = c.crowding()
	// A walk by chance that never gets worse, but may go sideways: the best place may be several exchanges away.
	chance := rand.New(rand.NewPCG(1, 1))
	least, best := c.burden, mastersOf(replicas)
	for range 1000 * len(nodes) {
		if c.burden == 0 {
			break
		}
		a, b := replicas[chance.IntN(len(replicas))], replicas[chance.IntN(len(replicas))]
		if c.weigh(spot{a.Master, a.Host}) == 0 {
			continue
		}
		burden := c.burden
		c.exchange(a, b)
		if c.burden > burden {
			c.exchange(a, b)
		}
		if c.burden < least {
			least, best = c.burden, mastersOf(replicas)
		}
	}
	for i, n := range replicas {
		n.Master = best[i]
	}
	return before, c.crowding()
}

func mastersOf(replicas []*Node) (ids []string) {
	for _, n := range replicas {
		ids = append(ids, n.Master)
	}
	return ids
}
