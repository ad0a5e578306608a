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
	// Masters has an entry for each Share passed to BalanceLoad, in the same order.
	Masters []MasterLoad
	// Hot lists the slots that would overload any master that owns them, heaviest first.
	Hot []HotSlot
}

// MasterLoad describes a master before and after a LoadPlan.
type MasterLoad struct {
	*Node
	Before, After float64 // the master's load
	SlotsAfter    int
	Share         float64 // the master's fair share of the total load, by weight
	Noise         float64 // margin of sampling error in the difference between Before and the master's target load
}

// HotSlot is a slot that is too heavy to be balanced. Owner is its master after the plan is executed.
type HotSlot struct {
	Slot  int
	Owner *Node
}

// BalanceLoad plans moves that give each master load in proportion to its weight, using a greedy bin-packing heuristic.
// The given masters must own all slots that have load, and at least one weight must be positive. The nodes are not
// modified.
//
// A master with weight 0 gives away all its slots.
//
// A slot is hot if its load alone exceeds every master's fair share by more than the threshold. Moving such a slot
// would usually just overload another master. A hot slot therefore moves only if its master has another hot slot, or if
// the receiver has more weight. Otherwise it stays, and its master gives away lighter slots instead.
//
// Balancing starts if any master is more than threshold percent away from its target load. Slots then move, heaviest
// first among those that do not overload the receiver, until all masters are within half the threshold. This hysteresis
// keeps small changes in load from causing new moves.
//
// Planning ends only when no further move is possible or needed, so a second plan for the same load is empty.
func BalanceLoad(shares []Share, load *Load, threshold float64) LoadPlan {
	b := newBalancer(shares, load, threshold/100)
	drained := b.drain()
	b.separateHot()
	b.setTargets()
	if slices.ContainsFunc(b.active, (*bin).unbalanced) {
		b.equalize()
	}
	if !drained && !slices.ContainsFunc(b.active, (*bin).changed) {
		// Discard the moves: they would change no master's load noticeably.
		b = newBalancer(shares, load, threshold/100)
		b.setTargets()
	}
	result := LoadPlan{Steps: b.steps(), Hot: b.hotSlots()}
	for _, m := range b.bins {
		result.Masters = append(result.Masters, MasterLoad{
			Node: m.node, Before: m.initialLoad, After: m.load, SlotsAfter: len(m.slots), Share: m.share,
			Noise: m.noise,
		})
	}
	return result
}

// bin is the state of a master during planning.
type bin struct {
	node              *Node
	index             int // index in balancer.bins
	weight            float64
	slots             []int // sorted by balancer.compare
	initialLoad, load float64
	hot               float64 // combined load of the master's hot slots

	share     float64 // the master's part of the total load, by weight
	target    float64 // the fair share, adjusted for hot slots
	tolerance float64 // the threshold in units of load
	noise     float64
}

func (m *bin) excess() float64 { return m.load - m.target }

// unbalanced reports whether the master is far enough from its target to start a rebalancing.
func (m *bin) unbalanced() bool { return math.Abs(m.excess()) > m.tolerance+m.noise }

// settled reports whether the master is near enough to its target to end a rebalancing.
func (m *bin) settled() bool { return math.Abs(m.excess()) <= m.tolerance/2 }

// changed reports whether the moves so far make a noticeable difference to the master.
func (m *bin) changed() bool { return math.Abs(m.load-m.initialLoad) > m.tolerance/2+m.noise }

// balancer is the state of BalanceLoad.
type balancer struct {
	load      *Load
	total     float64
	weight    float64 // total weight of all masters
	threshold float64 // as a fraction
	hotAbove  float64 // slots with more load than this are hot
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
		m := &bin{node: s.Node, index: i, weight: float64(s.Weight), initialLoad: load.Of(&s.Slots)}
		m.load = m.initialLoad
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

// compare orders slots by ascending load, then by descending slot number. The balancer takes slots from the end of the
// sorted list. Among slots with equal load, the lowest numbers therefore move first, which keeps the moved slots in
// contiguous ranges.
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

// move reassigns a slot and updates the loads of both masters.
func (b *balancer) move(slot int, dst *bin) {
	src := b.owner[slot]
	i, _ := slices.BinarySearchFunc(src.slots, slot, b.compare)
	src.slots = slices.Delete(src.slots, i, i+1)
	src.load = max(0, src.load-b.load.Slots[slot]) // clamp, because rounding errors could make the load negative
	src.hot -= b.hotLoad(slot)

	i, _ = slices.BinarySearchFunc(dst.slots, slot, b.compare)
	dst.slots = slices.Insert(dst.slots, i, slot)
	dst.load += b.load.Slots[slot]
	dst.hot += b.hotLoad(slot)
	b.owner[slot] = dst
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
	var dst *bin
	for _, slot := range slices.Backward(loaded) {
		load := b.load.Slots[slot]
		if dst == nil || dst.load+load > dst.share {
			dst = slices.MinFunc(b.active, func(x, y *bin) int {
				return cmp.Compare((x.load+load)/x.weight, (y.load+load)/y.weight)
			})
		}
		b.move(slot, dst)
	}

	// Distribute the slots without load in proportion to the masters' weights.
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

// separateHot spreads hot slots over the masters, comparing their hot load per unit of weight. A hot slot moves if the
// receiver's value after the move is lower than the source's value before the move, by more than the threshold. Slots
// that are not hot are ignored, because they are balanced later.
func (b *balancer) separateHot() {
	for moved := true; moved; {
		moved = false
		for slot, src := range b.owner {
			load := b.hotLoad(slot)
			if load == 0 || len(src.slots) == 1 {
				continue
			}
			hotRatioAfter := func(m *bin) float64 { return (m.hot + load) / m.weight }
			dst := slices.MinFunc(b.active, func(x, y *bin) int {
				return cmp.Or(cmp.Compare(hotRatioAfter(x), hotRatioAfter(y)), cmp.Compare(x.load, y.load))
			})
			if hotRatioAfter(dst)*(1+b.threshold) < src.hot/src.weight*minGain {
				b.move(slot, dst)
				moved = true
			}
		}
	}
}

// minGain is a factor slightly below 1 that makes a move count as an improvement only if it gains at least 0.1%.
// Without this margin, rounding errors could make both a move and its reverse look like improvements.
const minGain = 0.999

// setTargets divides the total load among the masters by weight. Hot slots no longer move at this point, so a master's
// target is raised to at least the load of its hot slots, and the other masters divide the rest (water-filling).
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

// equalize moves slots from masters above their target to masters below it. It terminates because each move lowers the
// sum of the squared distances from the targets.
func (b *balancer) equalize() {
	for {
		if !b.runPass(b.pickFitting) && !b.runPass(b.pickOversized) {
			return
		}
	}
}

// runPass visits each pair of masters, starting with those farthest from their targets, and moves the slots that
// pickSlot selects. It reports whether any slot moved.
func (b *balancer) runPass(pickSlot func(src, dst *bin) (slot int, ok bool)) (moved bool) {
	bins := slices.Clone(b.active)
	slices.SortStableFunc(bins, func(x, y *bin) int { return cmp.Compare(x.excess(), y.excess()) })
	for _, src := range slices.Backward(bins) {
		for _, dst := range bins {
			// Leave the source at least one slot, because a master that loses its last slot becomes a replica.
			for src.excess() > 0 && dst.excess() < 0 && len(src.slots) > 1 && !(src.settled() && dst.settled()) {
				slot, ok := pickSlot(src, dst)
				if !ok {
					break
				}
				b.move(slot, dst)
				moved = true
			}
		}
	}
	return moved
}

// pickFitting returns the heaviest slot whose move makes neither master overshoot its target by more than half the
// tolerance.
func (b *balancer) pickFitting(src, dst *bin) (slot int, ok bool) {
	limit := min(src.excess()+src.tolerance/2, dst.tolerance/2-dst.excess())
	limit = min(limit, (src.excess()-dst.excess())*minGain, b.hotAbove)
	count := b.countUpTo(src, limit)
	if count == 0 {
		return 0, false
	}
	slot = src.slots[count-1]
	return slot, b.load.Slots[slot] > 0
}

// pickOversized is the fallback when pickFitting finds no slot. It returns the source's lightest slot that has any
// load, provided that the move leaves the receiver clearly less overloaded than the source is now. Without that margin,
// a heavy slot would go back and forth between two masters whenever the load of their other slots changes.
func (b *balancer) pickOversized(src, dst *bin) (slot int, ok bool) {
	idle := b.countUpTo(src, 0)
	if idle == len(src.slots) {
		return 0, false
	}
	slot = src.slots[idle]
	load := b.load.Slots[slot]
	improves := load+src.tolerance+src.noise < (src.excess()-dst.excess())*minGain
	// Also compare the load per unit of weight, because the same excess load matters more on a master with less weight.
	lowersRatio := (dst.load+load)/dst.weight < src.load/src.weight
	return slot, improves && lowersRatio && b.hotLoad(slot) == 0
}

// steps returns a step for each slot that has a new owner.
func (b *balancer) steps() []Step {
	var steps, last []Step
	for _, src := range b.bins {
		var leaving []int
		for slot := range src.node.Slots.All() {
			if b.owner[slot] != src {
				leaving = append(leaving, slot)
			}
		}
		slices.SortStableFunc(leaving, func(x, y int) int { return cmp.Compare(b.owner[x].index, b.owner[y].index) })
		for i, slot := range leaving {
			step := Step{Action: MoveSlot, Slot: slot, Node: src.node, To: b.owner[slot].node}
			if src.weight > 0 && i+1 == src.node.Slots.Len() {
				// This master is giving away all its current slots and receiving others. Postpone its final move until
				// it has received a slot, because a master that is left without slots becomes a replica.
				last = append(last, step)
			} else {
				steps = append(steps, step)
			}
		}
	}
	return append(steps, last...)
}

// hotSlots returns the hot slots. For a master that remains overloaded, it also includes any slot that exceeds half of
// the master's fair share.
func (b *balancer) hotSlots() (hot []HotSlot) {
	for slot, m := range b.owner {
		if m == nil {
			continue
		}
		overloaded := m.excess() > 0 && m.unbalanced()
		if b.hotLoad(slot) > 0 || (overloaded && b.load.Slots[slot] > m.share/2) {
			hot = append(hot, HotSlot{Slot: slot, Owner: m.node})
		}
	}
	slices.SortFunc(hot, func(x, y HotSlot) int { return b.compare(y.Slot, x.Slot) })
	return hot
}
