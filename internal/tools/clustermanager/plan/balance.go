package plan

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"vermilion/internal/base/crc"
)

// LoadPlan is the result of BalanceLoad.
type LoadPlan struct {
	// Steps move each slot at most once. They are grouped by source and target.
	Steps []Step
	// Masters has an entry for each share, in the same order.
	Masters []MasterLoad
	// Hot lists the slots that would overload any master that owns them, heaviest first.
	Hot []HotSlot
}

// MasterLoad describes a master before and after a LoadPlan.
type MasterLoad struct {
	*Node
	Before, After float64 // the master's load
	SlotsAfter    int
	Share         float64 // the load that corresponds to the master's weight
	Noise         float64 // sampling margin of error of the difference between Before and the target
}

// HotSlot is a slot that is too heavy to be balanced, with its owner after the plan.
type HotSlot struct {
	Slot  int
	Owner *Node
}

// BalanceLoad plans moves that give each master load in proportion to its weight, using a greedy bin-packing heuristic.
// The masters in shares must own all slots that have load, and at least one weight must be positive. The nodes are not
// modified.
//
// A master with weight 0 gives away all its slots. A slot with more load than any master's share is hot. A hot slot
// moves only away from another hot slot or to a master with more weight; other slots move to compensate for it. If a
// master is then more than threshold percent away from its target, the heaviest slots that fit move until all masters
// are within half the threshold. This hysteresis keeps small changes in load from causing new moves.
//
// Planning ends only when no further move is possible or needed, so a second plan for the same load is empty.
func BalanceLoad(shares []Share, load *Load, threshold float64) LoadPlan {
	b := newBalancer(shares, load, threshold/100)
	drained := b.drain()
	b.separateHot()
	b.setTargets()
	if slices.ContainsFunc(b.active, (*bin).unbalanced) {
		b.level()
	}
	if !drained && !slices.ContainsFunc(b.active, (*bin).changed) {
		// Moving many light slots is not worth a gain that is too small to notice.
		b = newBalancer(shares, load, threshold/100)
		b.setTargets()
	}
	result := LoadPlan{Steps: b.steps(), Hot: b.hotSlots()}
	for _, m := range b.bins {
		result.Masters = append(result.Masters, MasterLoad{
			Node: m.node, Before: m.before, After: m.load, SlotsAfter: len(m.slots), Share: m.share, Noise: m.noise,
		})
	}
	return result
}

// bin is the state of a master during planning.
type bin struct {
	node         *Node
	index        int // index in shares
	weight       float64
	slots        []int // sorted by balancer.compare
	before, load float64
	hot          float64 // the part of load that is in hot slots

	share     float64 // the master's part of the total load, by weight
	target    float64 // share, corrected for hot slots
	tolerance float64 // the threshold in units of load
	noise     float64
}

func (m *bin) excess() float64 { return m.load - m.target }

// unbalanced reports whether the master is far enough from its target to start a rebalancing.
func (m *bin) unbalanced() bool { return math.Abs(m.excess()) > m.tolerance+m.noise }

// settled reports whether the master is near enough to its target to end a rebalancing.
func (m *bin) settled() bool { return math.Abs(m.excess()) <= m.tolerance/2 }

// changed reports whether the moves so far make a noticeable difference to the master.
func (m *bin) changed() bool { return math.Abs(m.load-m.before) > m.tolerance/2+m.noise }

// balancer is the state of BalanceLoad.
type balancer struct {
	load      *Load
	total     float64
	weight    float64 // total weight of all masters
	threshold float64 // as a fraction
	hotAbove  float64 // a slot with more load is hot
	bins      []*bin
	active    []*bin // the bins with a positive weight
	owner     [crc.Slots]*bin
}

func newBalancer(shares []Share, load *Load, threshold float64) *balancer {
	b := &balancer{load: load, total: load.Total(), threshold: threshold}
	for _, s := range shares {
		b.weight += float64(s.Weight)
	}
	for i, s := range shares {
		m := &bin{node: s.Node, index: i, weight: float64(s.Weight), before: load.Of(&s.Slots)}
		m.load = m.before
		m.share = b.total * m.weight / b.weight
		m.slots = slices.SortedFunc(s.Slots.All(), b.compare)
		b.hotAbove = max(b.hotAbove, m.share*(1+threshold))
		b.bins = append(b.bins, m)
		if m.weight > 0 {
			b.active = append(b.active, m)
		}
	}
	for _, m := range b.bins {
		for _, slot := range m.slots {
			b.owner[slot] = m
			m.hot += b.hotLoad(slot)
		}
	}
	return b
}

// compare orders slots by ascending load, then by descending number. Slots are taken from the end, so equally loaded
// slots move lowest first and form contiguous ranges.
func (b *balancer) compare(x, y int) int {
	return cmp.Or(cmp.Compare(b.load.Slots[x], b.load.Slots[y]), cmp.Compare(y, x))
}

// hotLoad returns the load of a hot slot, and 0 for any other.
func (b *balancer) hotLoad(slot int) float64 {
	if b.load.Slots[slot] > b.hotAbove {
		return b.load.Slots[slot]
	}
	return 0
}

// countUpTo returns how many slots of a master have at most the given load.
func (b *balancer) countUpTo(m *bin, load float64) int {
	return sort.Search(len(m.slots), func(i int) bool { return b.load.Slots[m.slots[i]] > load })
}

func (b *balancer) move(slot int, to *bin) {
	from := b.owner[slot]
	i, _ := slices.BinarySearchFunc(from.slots, slot, b.compare)
	from.slots = slices.Delete(from.slots, i, i+1)
	from.load = max(0, from.load-b.load.Slots[slot]) // rounding must not make it negative
	from.hot -= b.hotLoad(slot)

	i, _ = slices.BinarySearchFunc(to.slots, slot, b.compare)
	to.slots = slices.Insert(to.slots, i, slot)
	to.load += b.load.Slots[slot]
	to.hot += b.hotLoad(slot)
	b.owner[slot] = to
}

// drain moves all slots of the masters with weight 0, and reports whether there were any.
func (b *balancer) drain() bool {
	var loaded, idle []int
	for slot, m := range b.owner {
		switch {
		case m == nil || m.weight > 0:
		case b.load.Slots[slot] > 0:
			loaded = append(loaded, slot)
		default:
			idle = append(idle, slot)
		}
	}
	drained := len(loaded)+len(idle) > 0

	// Assign the heaviest slots first. A master keeps receiving slots while they fit, so that equally loaded slots stay
	// contiguous.
	slices.SortFunc(loaded, b.compare)
	var to *bin
	for _, slot := range slices.Backward(loaded) {
		load := b.load.Slots[slot]
		if to == nil || to.load+load > to.share {
			to = slices.MinFunc(b.active, func(x, y *bin) int {
				return cmp.Compare((x.load+load)/x.weight, (y.load+load)/y.weight)
			})
		}
		b.move(slot, to)
	}

	// Slots without load are divided by weight.
	weight := b.weight
	for i, m := range b.active {
		count := len(idle)
		if i < len(b.active)-1 && m.weight < weight {
			count = int(float64(len(idle)) * m.weight / weight)
		}
		for _, slot := range idle[:count] {
			b.move(slot, m)
		}
		idle = idle[count:]
		weight -= m.weight
	}
	return drained
}

// separateHot moves hot slots where that lowers the hot load per weight by more than the threshold. Other load is not
// considered, because it can move instead.
func (b *balancer) separateHot() {
	for moved := true; moved; {
		moved = false
		for slot, from := range b.owner {
			load := b.hotLoad(slot)
			if load == 0 || len(from.slots) == 1 {
				continue
			}
			with := func(m *bin) float64 { return (m.hot + load) / m.weight }
			to := slices.MinFunc(b.active, func(x, y *bin) int {
				return cmp.Or(cmp.Compare(with(x), with(y)), cmp.Compare(x.load, y.load))
			})
			if with(to)*(1+b.threshold) < from.hot/from.weight*minGain {
				b.move(slot, to)
				moved = true
			}
		}
	}
}

// minGain keeps rounding errors from making a move and its reverse both look like improvements.
const minGain = 0.999

// setTargets divides the load by weight, except that no master can have less than its hot slots (water-filling).
func (b *balancer) setTargets() {
	bins := slices.Clone(b.active)
	slices.SortStableFunc(bins, func(x, y *bin) int { return cmp.Compare(y.hot/y.weight, x.hot/x.weight) })
	load, weight := b.total, b.weight
	for _, m := range bins {
		m.target = max(m.hot, load*m.weight/max(weight, m.weight))
		m.tolerance = b.threshold * max(m.share, m.target)
		if b.total > 0 {
			m.noise = b.load.noise(m.node, m.target/b.total)
		}
		load -= m.target
		weight -= m.weight
	}
}

// level moves slots from masters above their target to masters below it. It ends because each move lowers the sum of
// the squared distances from the targets.
func (b *balancer) level() {
	for {
		if !b.pass(b.fitting) && !b.pass(b.oversized) {
			return
		}
	}
}

// pass makes the moves that pick finds for each pair of masters, starting with the masters furthest from their targets.
// It reports whether any slot moved.
func (b *balancer) pass(pick func(from, to *bin) (slot int, ok bool)) (moved bool) {
	bins := slices.Clone(b.active)
	slices.SortStableFunc(bins, func(x, y *bin) int { return cmp.Compare(x.excess(), y.excess()) })
	for _, from := range slices.Backward(bins) {
		for _, to := range bins {
			// A master that loses its last slot would become a replica.
			for from.excess() > 0 && to.excess() < 0 && len(from.slots) > 1 && !(from.settled() && to.settled()) {
				slot, ok := pick(from, to)
				if !ok {
					break
				}
				b.move(slot, to)
				moved = true
			}
		}
	}
	return moved
}

// fitting picks the heaviest slot that takes neither master beyond its target by more than half the tolerance.
func (b *balancer) fitting(from, to *bin) (slot int, ok bool) {
	limit := min(from.excess()+from.tolerance/2, to.tolerance/2-to.excess())
	limit = min(limit, (from.excess()-to.excess())*minGain, b.hotAbove)
	count := b.countUpTo(from, limit)
	if count == 0 {
		return 0, false
	}
	slot = from.slots[count-1]
	return slot, b.load.Slots[slot] > 0
}

// oversized picks the lightest slot with load, if the receiver is then clearly less overloaded than the source is now.
// Without that margin a heavy slot would go back and forth between two masters whenever their other load changes.
func (b *balancer) oversized(from, to *bin) (slot int, ok bool) {
	idle := b.countUpTo(from, 0)
	if idle == len(from.slots) {
		return 0, false
	}
	slot = from.slots[idle]
	load := b.load.Slots[slot]
	improves := load+from.tolerance+from.noise < (from.excess()-to.excess())*minGain
	// The same excess load matters more on a master with less weight.
	bearable := (to.load+load)/to.weight < from.load/from.weight
	return slot, improves && bearable && b.hotLoad(slot) == 0
}

// steps returns a step for each slot that has a new owner.
func (b *balancer) steps() []Step {
	var steps, last []Step
	for _, from := range b.bins {
		var leaving []int
		for slot := range from.node.Slots.All() {
			if b.owner[slot] != from {
				leaving = append(leaving, slot)
			}
		}
		slices.SortStableFunc(leaving, func(x, y int) int { return cmp.Compare(b.owner[x].index, b.owner[y].index) })
		for i, slot := range leaving {
			step := Step{Action: MoveSlot, Slot: slot, Node: from.node, To: b.owner[slot].node}
			if from.weight > 0 && i+1 == from.node.Slots.Len() {
				// A master that exchanges all its slots must receive some first, or it would become a replica.
				last = append(last, step)
			} else {
				steps = append(steps, step)
			}
		}
	}
	return append(steps, last...)
}

// hotSlots returns the hot slots, plus any slot that exceeds half the share of a master that remains overloaded.
func (b *balancer) hotSlots() (hot []HotSlot) {
	for slot, m := range b.owner {
		if m == nil {
			continue
		}
		overloaded := m.excess() > 0 && m.unbalanced()
		if b.hotLoad(slot) > 0 || overloaded && b.load.Slots[slot] > m.share/2 {
			hot = append(hot, HotSlot{Slot: slot, Owner: m.node})
		}
	}
	slices.SortFunc(hot, func(x, y HotSlot) int { return b.compare(y.Slot, x.Slot) })
	return hot
}
