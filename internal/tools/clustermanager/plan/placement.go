package plan

import (
	"math"
	"math/rand/v2"
	"slices"

	"vermilion/internal/base/crc"
)

// Placement holds the roles of the nodes in a new cluster.
type Placement struct {
	Masters     []*Node // in the order of their slots
	Assignments []Assignment
	Extra       int // number of entries at the end of Assignments that exceed the requested number of replicas
}

// Assignment pairs a replica with its master.
type Assignment struct{ Replica, Master *Node }

// Place lays out a new cluster. It chooses the masters, divides the slots equally among them, and gives each master at
// least the requested number of replicas. It sets Slots and Master in the nodes. Masters are spread over the hosts.
// Replicas are assigned greedily, preferring a node that is not on the master's host. OptimizeAntiAffinity can improve
// the result.
func Place(nodes []*Node, replicas int) (p Placement) {
	order := interleave(nodes)
	count := len(nodes) / (replicas + 1)
	p.Masters = order[:count]
	allocateSlots(p.Masters)
	free := order[count:]
	if len(free) > 0 { // the first unassigned node may be on the first master's host, so move it to the end
		free = append(free[1:len(free):len(free)], free[0])
	}
	addReplica := func(master *Node) {
		i := max(0, slices.IndexFunc(free, func(n *Node) bool { return n.Host != master.Host }))
		replica := free[i]
		free = slices.Delete(free, i, i+1)
		replica.Master = master.ID
		p.Assignments = append(p.Assignments, Assignment{replica, master})
	}
	for _, master := range p.Masters {
		for range replicas {
			addReplica(master)
		}
	}
	p.Extra = len(free)
	for i := 0; len(free) > 0; i++ {
		addReplica(p.Masters[i%count])
	}
	return p
}

// interleave orders nodes so that adjacent nodes are on different hosts where possible.
func interleave(nodes []*Node) (order []*Node) {
	var hosts []string
	byHost := make(map[string][]*Node)
	for _, n := range nodes {
		if byHost[n.Host] == nil {
			hosts = append(hosts, n.Host)
		}
		byHost[n.Host] = append(byHost[n.Host], n)
	}
	for len(order) < len(nodes) {
		for _, host := range hosts {
			if queue := byHost[host]; len(queue) > 0 {
				order, byHost[host] = append(order, queue[0]), queue[1:]
			}
		}
	}
	return order
}

// allocateSlots gives each master a contiguous range of slots.
func allocateSlots(masters []*Node) {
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

// Colocation classifies anti-affinity violations: nodes that should not fail together but share a host.
type Colocation int

// The kinds of colocation, from best to worst.
const (
	NotColocated Colocation = iota
	WithReplica             // two replicas of the same master share a host
	WithMaster              // a replica shares a host with its master
)

// masterPenalty is the cost of placing a replica on its master's host. Sharing a host with another replica of the same
// master costs 1.
const masterPenalty = 10000

// affinity counts the replicas of each master on each host, and scores the placement.
type affinity struct {
	host  map[string]string // host of each master, by ID
	count map[replicaGroup]int
	score int // total cost of all groups; lower is better
}

type replicaGroup struct{ master, host string }

// cost returns the penalty for the replicas of one master on one host.
func (c *affinity) cost(group replicaGroup) int {
	switch count := c.count[group]; {
	case c.host[group.master] == group.host:
		return masterPenalty * count
	case count > 1:
		return count
	}
	return 0
}

func (c *affinity) add(n *Node, change int) {
	group := replicaGroup{n.Master, n.Host}
	c.score -= c.cost(group)
	c.count[group] += change
	c.score += c.cost(group)
}

// exchange swaps the masters of two replicas.
func (c *affinity) exchange(a, b *Node) {
	c.add(a, -1)
	c.add(b, -1)
	a.Master, b.Master = b.Master, a.Master
	c.add(a, 1)
	c.add(b, 1)
}

func (c *affinity) colocation() Colocation {
	switch {
	case c.score >= masterPenalty:
		return WithMaster
	case c.score > 0:
		return WithReplica
	}
	return NotColocated
}

// OptimizeAntiAffinity reassigns replicas to masters, so that as few replicas as possible share a host with their
// master or with another replica of that master. It returns the worst kind of colocation before and after the
// optimization.
func OptimizeAntiAffinity(nodes []*Node) (initial, optimized Colocation) {
	c := affinity{host: make(map[string]string), count: make(map[replicaGroup]int)}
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
	initial = c.colocation()
	// Randomized local search. Swaps that keep the score equal are accepted, because an improvement may be several
	// swaps away.
	rng := rand.New(rand.NewPCG(1, 1))
	bestScore, best := c.score, mastersOf(replicas)
	for range 1000 * len(nodes) {
		if c.score == 0 {
			break
		}
		a, b := replicas[rng.IntN(len(replicas))], replicas[rng.IntN(len(replicas))]
		if c.cost(replicaGroup{a.Master, a.Host}) == 0 {
			continue
		}
		score := c.score
		c.exchange(a, b)
		if c.score > score {
			c.exchange(a, b)
		}
		if c.score < bestScore {
			bestScore, best = c.score, mastersOf(replicas)
		}
	}
	for i, n := range replicas {
		n.Master = best[i]
	}
	return initial, c.colocation()
}

func mastersOf(replicas []*Node) (ids []string) {
	for _, n := range replicas {
		ids = append(ids, n.Master)
	}
	return ids
}
