package cluster

import (
	"math/bits"
	"slices"
)

// Owner is the node that serves a slot, or nil.
func (s *State) Owner(slot int) *Node { return s.slots[slot] }

// Migrating is the node that a slot of this one moves to, or nil.
func (s *State) Migrating(slot int) *Node { return s.migrating[slot] }

// Importing is the node from which a slot moves here, or nil.
func (s *State) Importing(slot int) *Node { return s.importing[slot] }

// Moving are the slots that move to or from this node, in order.
func (s *State) Moving() (list []int) {
	for slot := range s.migrating {
		list = append(list, slot)
	}
	for slot := range s.importing {
		if s.migrating[slot] == nil {
			list = append(list, slot)
		}
	}
	slices.Sort(list)
	return list
}

func (s *State) setMigrating(slot int, to *Node) { s.setMoving(s.migrating, slot, to) }
func (s *State) setImporting(slot int, n *Node)  { s.setMoving(s.importing, slot, n) }

func (s *State) setMoving(moving map[int]*Node, slot int, n *Node) {
	if moving[slot] == n {
		return
	}
	if n == nil {
		delete(moving, slot)
	} else {
		moving[slot] = n
	}
	s.changed = true
}

// redirectMoves has slots that move to or from the master of a replica, which takes over now, move to or from that one.
func (s *State) redirectMoves(heir *Node) {
	if heir.Master == nil {
		return
	}
	for _, moving := range []map[int]*Node{s.migrating, s.importing} {
		for slot, n := range moving {
			if n == heir.Master {
				s.setMoving(moving, slot, heir)
				s.todo |= save
			}
		}
	}
}

// closeSlots forgets what was on the move.
func (s *State) closeSlots() {
	clear(s.migrating)
	clear(s.importing)
	s.changed = true
}

// giveSlot makes n the owner of a slot that has none.
func (s *State) giveSlot(n *Node, slot int) {
	s.slots[slot] = n
	if !n.Slots.Has(slot) {
		n.Slots.Add(slot)
		n.NumSlots++
		if n.NumSlots == 1 && s.anyReplicas() {
			n.Flags |= MigrateTo // a new master where the others have replicas should get some, too
		}
	}
	s.changed = true
}

func (s *State) anyReplicas() bool {
	for _, n := range s.nodes {
		if !n.Is(Replica) && len(n.Replicas) > 0 {
			return true
		}
	}
	return false
}

// dropSlot takes a slot away from its owner, if it has one.
func (s *State) dropSlot(slot int) {
	n := s.slots[slot]
	if n == nil {
		return
	}
	s.slots[slot] = nil
	s.unclaimed.Remove(slot)
	if n.Slots.Has(slot) {
		n.Slots.Remove(slot)
		n.NumSlots--
	}
	s.changed = true
}

func (s *State) dropSlotsOf(n *Node) {
	if n.NumSlots == 0 {
		return
	}
	for slot, owner := range s.slots {
		if owner == n {
			s.dropSlot(slot)
		}
	}
}

// free reports that no node claims a slot.
func (s *State) free(slot int) bool { return s.slots[slot] == nil || s.unclaimed.Has(slot) }

// claim takes over what a master says of its slots, under the epoch that it has for them: the newer epoch wins.
//
// If that leaves this node's shard without slots, it has been failed over, or all its slots have moved: this node
// follows the new owner. If it only loses some, their keys go.
func (s *State) claim(by *Node, epoch uint64, slots *SlotSet) {
	me := s.Self
	primary := me.primary()
	var lost []int
	claimed, taken := 0, 0       // slots that it claims, and those that were this shard's
	if epoch >= by.ConfigEpoch { // an older message may have overtaken one that gave slots up
		for i, b := range slots {
			s.unclaimed[i] &^= b & by.Slots[i]
		}
	}
	for slot := 0; slot < Slots; slot++ {
		if i := slot / 8; slot%8 == 0 && slots[i] == by.Slots[i] { // nothing new about these eight, as of most
			claimed += bits.OnesCount8(slots[i])
			slot += 7
			continue
		}
		owner := s.slots[slot]
		switch {
		case !slots.Has(slot):
			if owner == by {
				s.unclaimed.Add(slot) // it remains the owner, unannounced, until another node claims the slot
			}
			continue
		case owner == by:
			claimed++
			continue
		}
		claimed++
		// While this node imports a slot, only CLUSTER SETSLOT changes its owner.
		if s.importing[slot] != nil || !s.free(slot) && !s.yields(slot, epoch) {
			continue
		}
		if owner == me {
			lost = append(lost, slot)
		}
		if owner != nil && owner == primary {
			taken++
		}
		s.dropSlot(slot)
		s.giveSlot(by, slot)
		s.todo |= save | evaluate
	}
	grandmaster := (*Node)(nil)
	if me.Master != nil {
		grandmaster = me.Master.Master
	}
	var successor *Node
	if taken > 0 {
		successor = s.successor()
	}
	if successor != nil {
		s.challengedAt = s.Now // it may have given the remaining slots to nodes that this one has not heard yet
	}
	switch {
	case successor != nil && primary.NumSlots == 0:
		s.log.Noticef("Configuration change detected. Reconfiguring myself as a replica of %s", successor)
		s.follow(successor)
		s.todo |= save | evaluate
	case taken > 0 && primary.NumSlots == 0 && (s.AllowMigration || claimed == taken):
		s.log.Noticef("Configuration change detected. Reconfiguring myself as a replica of %s", by)
		s.follow(by)
		s.todo |= save | evaluate
	case grandmaster != nil && grandmaster != me: // of a TAKEOVER two nodes may think that they follow each other
		s.log.Noticef("I'm a sub-replica! Reconfiguring myself as a replica of grandmaster %s", grandmaster)
		s.follow(grandmaster)
		s.todo |= save | evaluate
	default:
		s.lost = append(s.lost, lost...)
		for _, slot := range lost {
			s.stale.Add(slot)
		}
	}
}
