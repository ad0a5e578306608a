package cluster

import "slices"

// During an atomic slot migration the source serves the slots alone while the target receives their keys. This file has
// the conditions for starting one; cutover.go has its end.
//
// Keys of slots that this node does not serve are stale: those that are still being imported, those of an import that
// has failed, and those left behind on the source. The owner of the state hides them, deletes them and then calls
// Cleared. The configuration file records which slots have stale keys.

const stillStale = "Slot %d has keys from before that are still being deleted"

// Stale are the slots whose keys on this node don't count, because another node serves them.
func (s *State) Stale() SlotSet { return s.stale }

// Hidden are the stale slots but those that this node's shard serves. A replica may learn from other nodes
// what its master has taken over, before the master tells it, or instead of that.
func (s *State) Hidden() SlotSet {
	hidden := s.stale
	if primary := s.Self.primary(); primary != nil {
		hidden.RemoveAll(&primary.Slots)
	}
	return hidden
}

// SetStale is for a replica, whose master tells which slots are stale.
func (s *State) SetStale(slots SlotSet) {
	if s.Self.Is(Replica) && s.stale != slots {
		s.stale = slots
		s.changed = true
		s.todo |= save
		s.finish()
	}
}

// Expect notes that copies of all keys of some slots are about to come from their owner.
func (s *State) Expect(slots *SlotSet, from string) error {
	if err := s.mayBegin(slots, from); err != nil {
		return err
	}
	s.stale.AddAll(slots)
	s.changed = true
	s.todo |= save | sync // or after a crash the copies would count as keys of an import
	s.finish()
	return nil
}

// SourceOf is the ID of the node that serves all of some slots, if this one can get them.
func (s *State) SourceOf(slots *SlotSet) (id string, err error) {
	var source *Node
	for slot := range Slots {
		if !slots.Has(slot) {
			continue
		}
		switch owner := s.slots[slot]; {
		case owner == nil:
			return "", refuse("slot has no owner: %d", slot)
		case source != nil && owner != source:
			return "", refuse("slots belong to different source nodes")
		default:
			source = owner
		}
	}
	if err := s.mayBegin(slots, source.ID); err != nil {
		return "", err
	}
	if source == s.Self {
		return "", refuse("this node is already the owner of the slot range")
	}
	return source.ID, nil
}

// ServedBy is the node that serves all slots of a range. It must be the owner of those before, if that is not nil.
func (s *State) ServedBy(r Range, owner *Node) (*Node, error) {
	for slot := r.From; slot <= r.To; slot++ {
		switch n := s.slots[slot]; {
		case n == nil:
			return nil, refuse("Slot %d has no node served.", slot)
		case owner != nil && n != owner:
			return nil, refuse("Requested slots span multiple shards")
		default:
			owner = n
		}
	}
	return owner, nil
}

// MaySend returns why no slot at all can leave this node whole now, or nil.
func (s *State) MaySend() error {
	switch {
	case s.Self.Is(Replica):
		return refuse("Slot migration can only be used on primary nodes.")
	case len(s.importing) != 0:
		return refuse("Slots are being manually imported")
	case len(s.migrating) != 0:
		return refuse("Slots are being manually migrated")
	}
	return nil
}

// MayLeave returns why some slots can't go from this node to another one, or nil.
func (s *State) MayLeave(slots *SlotSet, target string) error {
	if err := s.MaySend(); err != nil {
		return err
	}
	n := s.byID[target]
	switch {
	case len(target) != idLen:
		return refuse("Invalid node name: %s", target)
	case n == nil:
		return refuse("Unknown node name: %s", target)
	case n == s.Self:
		return refuse("Target node can not be this node.")
	case n.Is(Replica):
		return refuse("Target node is not a master")
	case !s.Owns(s.Self.ID, slots):
		return refuse("Slots are not served by this node.")
	}
	return nil
}

// mayBegin is checkMove for the start of a move. One that has got as far as its end does not fail because of what has
// been begun with other slots meanwhile.
func (s *State) mayBegin(slots *SlotSet, from string) error {
	err := s.checkMove(slots, from)
	if err == nil && len(s.migrating)+len(s.importing) != 0 {
		err = refuse("all slot states must be STABLE to start a slot migration task.")
	}
	return err
}

// checkMove returns why this node can't get some slots of a master now, or nil.
func (s *State) checkMove(slots *SlotSet, from string) error {
	switch {
	case s.Self.Is(Replica):
		return refuse("slot migration not allowed on replica.")
	case s.down:
		return refuse("the cluster is down")
	}
	for slot := range Slots {
		if owner := s.slots[slot]; slots.Has(slot) && (owner == nil || owner.ID != from) {
			return refuse("slot %d is not served by node %s", slot, from)
		}
	}
	return nil
}

// Hinders returns why slots that are on their way from one master to another will not get there, or nil. One of both is
// this node.
func (s *State) Hinders(slots *SlotSet, source, target string) error {
	switch {
	case s.Self.Is(Replica):
		return refuse("failover")
	case s.byID[source] == nil || s.byID[target] == nil:
		return refuse("node deleted")
	case !s.Owns(source, slots):
		return refuse("slots configuration updated")
	}
	return nil
}

// Discard has the keys that this node has of some slots not count any more, unless it serves them.
func (s *State) Discard(slots *SlotSet) error {
	for slot := range Slots {
		if slots.Has(slot) && (s.slots[slot] == s.Self || s.importing[slot] != nil) {
			return refuse("the slot %d is served by this node", slot)
		}
	}
	s.stale.AddAll(slots)
	s.changed = true
	s.todo |= save
	s.finish()
	return nil
}

// DiscardForeign marks the keys of slots as stale that this master neither serves nor imports. slots are the slots that
// have keys. A replica has such keys if its master failed before it had deleted them.
func (s *State) DiscardForeign(slots []int) {
	for _, slot := range slots {
		if s.slots[slot] != s.Self && s.importing[slot] == nil {
			s.stale.Add(slot)
			s.changed = true
			s.todo |= save
		}
	}
	s.finish()
}

// Cleared notes that this node has no keys any more of some slots.
func (s *State) Cleared(slots []int) {
	if slices.ContainsFunc(slots, s.stale.Has) {
		for _, slot := range slots {
			s.stale.Remove(slot)
		}
		s.changed = true
		s.todo |= save
		s.finish()
	}
}

// SetOf is the set of the slots in some ranges.
func SetOf(ranges []Range) (set SlotSet) {
	for _, r := range ranges {
		for slot := r.From; slot <= r.To; slot++ {
			set.Add(slot)
		}
	}
	return set
}

// Owns says whether a node serves all slots of a set, as far as this one knows.
func (s *State) Owns(id string, slots *SlotSet) bool {
	for slot := range Slots {
		if owner := s.slots[slot]; slots.Has(slot) && (owner == nil || owner.ID != id) {
			return false
		}
	}
	return true
}
