package scatter

import (
	"cmp"
	"slices"

	"vermilion/internal/base/crc"
	"vermilion/internal/cluster"
	"vermilion/internal/net/resp"
)

// The coordinator does not rely on its own view of who serves which slots, because that lags during failovers and
// migrations. Each partial result names the slots that it covers, and has exactly the documents of these (shard.go).
// The coordinator accepts results that do not overlap, and asks again for the slots that are left until each one is
// covered once. In a stable cluster that takes one round.
//
// A slot that migrates key by key has documents on two nodes. The source answers first, and lists the keys that it has
// counted. The target answers in a later round and leaves these out. Keys move only from the source to the target, so
// none is missed in this order.

// coverage is the state of one scatter-gather.
type coverage struct {
	pending  cluster.SlotSet     // not covered yet
	handoffs map[int]*handoff    // those of them for which a source has answered
	accepted []partialResult     // they have no document in common
	round    int                 // how many have been evaluated
	hold     map[string]struct{} // IDs of the nodes from which keys have left during their search
}

// handoff is a slot whose remaining documents have to come from the target of its migration.
type handoff struct {
	target  string   // ID
	counted []string // keys
	round   int      // in which the source has answered
	// unclaimed means that the target has answered without the slot. Either the slot has moved on, or the target
	// does not import it. The latter is true if the source reports the same migration again.
	unclaimed bool
}

// partialResult is a node's reply to a query.
type partialResult struct {
	node string // ID
	report
	payload resp.Value
}

func newCoverage() *coverage { return &coverage{pending: allSlots} }

var allSlots = cluster.SetOf([]cluster.Range{{From: 0, To: cluster.Slots - 1}})

func (c *coverage) complete() bool { return c.pending == cluster.SlotSet{} }

// scopeFor returns what a node is asked for in the next round. nil stands for everything.
func (c *coverage) scopeFor(node string) *Scope {
	if c.round == 0 {
		return nil
	}
	sc := &Scope{wanted: c.pending}
	_, sc.hold = c.hold[node]
	for slot, h := range c.handoffs {
		if h.round == c.round-1 && h.target != node { // others are asked only if the target does not cover it
			sc.wanted.Remove(slot)
			continue
		}
		sc.remainder.Add(slot)
		sc.counted = append(sc.counted, h.counted...)
	}
	return sc
}

// evaluate accepts as many results of a round as do not overlap.
func (c *coverage) evaluate(results []partialResult) {
	// Of two nodes that claim a slot, prefer one that completes it, and then the one that has taken it over.
	slices.SortFunc(results, func(a, b partialResult) int {
		return cmp.Or(
			cmp.Compare(len(a.leaving), len(b.leaving)), cmp.Compare(b.epoch, a.epoch), cmp.Compare(a.node, b.node),
		)
	})
	var taken cluster.SlotSet
	for _, r := range results {
		switch {
		case r.flags&reportInvalid != 0:
			if c.hold == nil {
				c.hold = map[string]struct{}{}
			}
			c.hold[r.node] = struct{}{}
		case r.flags&reportAnswered != 0 && !r.covered.Overlaps(&taken):
			taken.AddAll(&r.covered)
			c.accept(r)
		}
	}
	for _, r := range results {
		for slot, h := range c.handoffs {
			queried := h.round < c.round && h.target == r.node
			if queried && r.flags&reportMaster != 0 && !r.covered.Has(slot) {
				h.unclaimed = true
			}
		}
	}
	c.round++
}

func (c *coverage) accept(r partialResult) {
	if r.flags&reportWholeNode != 0 {
		c.accepted = slices.DeleteFunc(c.accepted, func(earlier partialResult) bool { return earlier.node == r.node })
	}
	c.accepted = append(c.accepted, r)
	c.pending.RemoveAll(&r.covered)
	for slot, target := range r.leaving {
		next := &handoff{target: target, round: c.round}
		if h := c.handoffs[slot]; h != nil {
			if h.unclaimed && h.target == target {
				continue
			}
			next.counted = h.counted
		}
		if c.handoffs == nil {
			c.handoffs = map[int]*handoff{}
		}
		c.handoffs[slot] = next
		c.pending.Add(slot)
	}
	for slot := range c.handoffs {
		if !c.pending.Has(slot) {
			delete(c.handoffs, slot)
		}
	}
	for _, key := range r.counted {
		if h := c.handoffs[crc.Slot([]byte(key))]; h != nil {
			h.counted = append(h.counted, key)
		}
	}
}

// payloads returns the accepted results in the order of their first slots. All merges are stable, so this order breaks
// ties between nodes, and it is the same on every coordinator.
func (c *coverage) payloads() []resp.Value {
	first := make([]int, len(c.accepted))
	atMostOnce := make([]int, len(c.accepted))
	for i := range c.accepted {
		first[i], atMostOnce[i] = firstSlot(&c.accepted[i].covered), i
	}
	slices.SortStableFunc(atMostOnce, func(a, b int) int { return cmp.Compare(first[a], first[b]) })
	payloads := make([]resp.Value, len(atMostOnce))
	for i, at := range atMostOnce {
		payloads[i] = c.accepted[at].payload
	}
	return payloads
}

// firstSlot returns the lowest slot of a set, or cluster.Slots if it is empty.
func firstSlot(set *cluster.SlotSet) int {
	for slot := range set.All() {
		return slot
	}
	return cluster.Slots
}
