package plan

import (
	"cmp"
	"math"
	"slices"

	"vermilion/internal/base/crc"
)

// Move is a slot to be moved away from a node.
type Move struct {
	Slot int
	From *Node
}

// SelectSlots chooses count slots to move away from the sources. Each source contributes in proportion to the number of
// slots that it owns, starting with its lowest slots.
func SelectSlots(sources []*Node, count int) (moves []Move) {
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
	// Distribute the rounding remainder round-robin, starting after the source whose share was rounded up.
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
	Excess int // number of slots above the master's target; negative if below
}

// Transfer is a number of slots to move from one master to another.
type Transfer struct {
	From, To *Node
	Slots    int
}

// MoveSteps returns the steps that move the given slots to a master.
func MoveSteps(moves []Move, to *Node) (steps []Step) {
	for _, move := range moves {
		steps = append(steps, Step{Action: MoveSlot, Slot: move.Slot, Node: move.From, To: to})
	}
	return steps
}

// Steps expands transfers into slot moves, taking each master's lowest slots first. No master may both give and receive
// slots.
func Steps(transfers []Transfer) (steps []Step) {
	taken := map[*Node]int{} // number of slots already taken from each master
	for _, t := range transfers {
		moves := SelectSlots([]*Node{t.From}, taken[t.From]+t.Slots)
		steps = append(steps, MoveSteps(moves[taken[t.From]:], t.To)...)
		taken[t.From] += t.Slots
	}
	return steps
}

// Balance returns the transfers that give each master slots in proportion to its weight. It sets Excess in each share
// and sorts the shares by Excess. needsRebalance is false if no master's slot count would change by more than threshold
// percent.
func Balance(shares []Share, threshold float32) (transfers []Transfer, needsRebalance bool) {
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
		current := s.Slots.Len()
		s.Excess = current - expected
		sum += s.Excess
		switch {
		case threshold <= 0:
		case current == 0:
			needsRebalance = needsRebalance || expected > 1
		default:
			needsRebalance = needsRebalance || float32(math.Abs(100-100*float64(expected)/float64(current))) > threshold
		}
	}
	if !needsRebalance {
		return nil, false
	}
	// Each master's target slot count was rounded down, so some slots are left over. Give them to masters that are not
	// above their target.
	for prevSum := 0; sum > 0 && sum != prevSum; {
		prevSum = sum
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

// match returns transfers from the masters with too many slots to the masters with too few, pairing the largest surplus
// with the largest deficit. shares must be sorted by Excess.
func match(shares []Share) (transfers []Transfer) {
	deficit, surplus := make([]int, len(shares)), make([]int, len(shares))
	for i, s := range shares {
		deficit[i], surplus[i] = max(0, -s.Excess), max(0, s.Excess)
	}
	to, from := 0, len(shares)-1
	for to < from {
		if count := min(deficit[to], surplus[from]); count > 0 {
			transfers = append(transfers, Transfer{shares[from].Node, shares[to].Node, count})
			deficit[to] -= count
			surplus[from] -= count
		}
		if deficit[to] == 0 {
			to++
		}
		if surplus[from] == 0 {
			from--
		}
	}
	return transfers
}
