package plan

import (
	"cmp"
	"math"
	"slices"

	"vermilion/internal/base/crc"
)

// Move is a slot that leaves a node.
type Move struct {
	Slot int
	From *Node
}

// Take chooses count slots of the sources, from each in proportion to what it has, the lowest ones first.
func Take(sources []*Node, count int) (moves []Move) {
	total := 0
	for _, n := range sources {
		total += n.Slots.Len()
	}
	if total == 0 {
		return nil
	}
	sources = slices.Clone(sources)
	slices.SortStableFunc(sources, func(a, b *Node) int { return cmp.Compare(b.Slots.Len(), a.Slots.Len()) })
	shares, left := make([]int, len(sources)), min(count, total)
	for i, n := range sources {
		share := float64(float32(count) / float32(total) * float32(n.Slots.Len()))
		if i == 0 {
			share = math.Ceil(share)
		}
		shares[i] = min(int(share), n.Slots.Len(), left)
		left -= shares[i]
	}
	// What rounding has left goes around, beginning behind the source whose share was rounded up.
	for i := 0; left > 0; {
		i = (i + 1) % len(sources)
		if shares[i] < sources[i].Slots.Len() {
			shares[i]++
			left--
		}
	}
	for i, n := range sources {
		for slot := range n.Slots.All() {
			if shares[i] == 0 {
				break
			}
			shares[i]--
			moves = append(moves, Move{slot, n})
		}
	}
	return moves
}

// Share is a master with its weight in a rebalancing.
type Share struct {
	*Node
	Weight float32
	Excess int // slots that it has and others should; negative: that it lacks
}

// Transfer is a number of slots that go from one master to another.
type Transfer struct {
	From, To *Node
	Slots    int
}

// MoveSteps are the steps that bring slots to a master.
func MoveSteps(moves []Move, to *Node) (steps []Step) {
	for _, move := range moves {
		steps = append(steps, Step{Action: MoveSlot, Slot: move.Slot, Node: move.From, To: to})
	}
	return steps
}

// Steps are the moves of the slots of transfers, the lowest slots of each master first. No master both gives and gets
// slots.
func Steps(transfers []Transfer) (steps []Step) {
	gone := map[*Node]int{} // how many of its slots have a new owner already
	for _, t := range transfers {
		moves := Take([]*Node{t.From}, gone[t.From]+t.Slots)
		steps = append(steps, MoveSteps(moves[gone[t.From]:], t.To)...)
		gone[t.From] += t.Slots
	}
	return steps
}

// Balance computes what each share has too much, sorts the shares by that, and returns the transfers that give each
// master slots in proportion to its weight. needed is false if no master is further off than threshold percent of what
// it has.
func Balance(shares []Share, threshold float32) (transfers []Transfer, needed bool) {
	var weight float32
	for _, s := range shares {
		weight += s.Weight
	}
	if weight <= 0 {
		return nil, false
	}
	sum := 0
	for i := range shares {
		s := &shares[i]
		expected := int(float32(crc.Slots) / weight * s.Weight)
		has := s.Slots.Len()
		s.Excess = has - expected
		sum += s.Excess
		switch {
		case threshold <= 0:
		case has == 0:
			needed = needed || expected > 1
		default:
			needed = needed || float32(math.Abs(100-100*float64(expected)/float64(has))) > threshold
		}
	}
	if !needed {
		return nil, false
	}
	// Expected numbers were rounded down: what that left over goes to masters that get slots anyway.
	for before := 0; sum > 0 && sum != before; {
		before = sum
		for i := range shares {
			if shares[i].Excess <= 0 && sum > 0 {
				shares[i].Excess--
				sum--
			}
		}
	}
	slices.SortStableFunc(shares, func(a, b Share) int { return cmp.Compare(a.Excess, b.Excess) })
	return match(shares), true
}

// match pairs the masters that lack most slots with the ones that have most to spare.
func match(shares []Share) (transfers []Transfer) {
	lacks, spare := make([]int, len(shares)), make([]int, len(shares))
	for i, s := range shares {
		lacks[i], spare[i] = max(0, -s.Excess), max(0, s.Excess)
	}
	to, from := 0, len(shares)-1
	for to < from {
		if count := min(lacks[to], spare[from]); count > 0 {
			transfers = append(transfers, Transfer{shares[from].Node, shares[to].Node, count})
			lacks[to] -= count
			spare[from] -= count
		}
		if lacks[to] == 0 {
			to++
		}
		if spare[from] == 0 {
			from--
		}
	}
	return transfers
}
