package cluster

import "slices"

// During an atomic slot migration, only the source serves the slots while the target receives their keys. This file
// checks the preconditions for starting a migration. The final transfer of ownership is in cutover.go.
//
// Keys in slots that this node does not serve are called stale. They are keys that are still being imported, keys of a
// failed import, or keys left behind on the source. The server hides stale keys from clients. Once it has deleted them,
// it calls MarkTrimmed. nodes.conf records which slots have stale keys.

const errStaleSlotFormat = "Slot %d has stale keys that are still being deleted"

// Stale returns the slots whose keys on this node are invalid because another node serves them.
func (s *State) Stale() SlotSet { return s.stale }

// Hidden returns the slots whose keys the server hides from clients: the stale slots, except those that this node's
// shard serves.
//
// The exception matters on a replica, which receives its set of stale slots from its master. Gossip may show that the
// master has finished importing slots before the updated set arrives, and the set never arrives if the master fails.
// Without the exception, the replica would keep hiding valid keys.
func (s *State) Hidden() SlotSet {
	hidden := s.stale
	if primary := s.Self.primary(); primary != nil {
		hidden.RemoveAll(&primary.Slots)
	}
	return hidden
}

// SetStale sets a replica's stale slots to the set that its master has sent.
func (s *State) SetStale(slots SlotSet) {
	if s.Self.Is(Replica) && s.stale != slots {
		s.stale = slots
		s.changed = true
		s.todo |= save
		s.finish()
	}
}

// BeginImport marks slots as stale because their keys are about to arrive from their current owner, the node sourceID.
func (s *State) BeginImport(slots *SlotSet, sourceID string) error {
	if err := s.checkImportStart(slots, sourceID); err != nil {
		return err
	}
	s.stale.AddAll(slots)
	s.changed = true
	s.todo |= save | sync // otherwise, after a crash, the partial copies would look like valid keys
	s.finish()
	return nil
}

// SourceOf returns the ID of the node that serves all of the given slots. It returns an error if this node cannot
// import them.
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
	if err := s.checkImportStart(slots, source.ID); err != nil {
		return "", err
	}
	if source == s.Self {
		return "", refuse("this node is already the owner of the slot range")
	}
	return source.ID, nil
}

// ServedBy returns the node that serves all slots of the range, or an error if there is no single such node. If owner
// is not nil, ServedBy also returns an error unless owner is that node.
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

// CheckCanExport returns an error if this node cannot start any atomic slot migration now.
func (s *State) CheckCanExport() error {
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

// CheckExportTo returns an error if this node cannot migrate the slots to the node targetID.
func (s *State) CheckExportTo(slots *SlotSet, targetID string) error {
	if err := s.CheckCanExport(); err != nil {
		return err
	}
	n := s.byID[targetID]
	switch {
	case len(targetID) != idLen:
		return refuse("Invalid node name: %s", targetID)
	case n == nil:
		return refuse("Unknown node name: %s", targetID)
	case n == s.Self:
		return refuse("Target node can not be this node.")
	case n.Is(Replica):
		return refuse("Target node is not a master")
	case !s.Owns(s.Self.ID, slots):
		return refuse("Slots are not served by this node.")
	}
	return nil
}

// checkImportStart is like checkImport, but also requires that no slot is in the MIGRATING or IMPORTING state. That is
// required only at the start, because a nearly finished migration must not fail just because a migration of other slots
// has begun.
func (s *State) checkImportStart(slots *SlotSet, sourceID string) error {
	err := s.checkImport(slots, sourceID)
	if err == nil && len(s.migrating)+len(s.importing) != 0 {
		err = refuse("all slot states must be STABLE to start a slot migration task.")
	}
	return err
}

// checkImport returns an error if this node cannot import the slots from the master sourceID.
func (s *State) checkImport(slots *SlotSet, sourceID string) error {
	switch {
	case s.Self.Is(Replica):
		return refuse("slot migration not allowed on replica.")
	case s.down:
		return refuse("the cluster is down")
	}
	for slot := range Slots {
		if owner := s.slots[slot]; slots.Has(slot) && (owner == nil || owner.ID != sourceID) {
			return refuse("slot %d is not served by node %s", slot, sourceID)
		}
	}
	return nil
}

// CheckMigration returns an error if a running migration of the slots can no longer succeed. This node is either the
// source or the target.
func (s *State) CheckMigration(slots *SlotSet, source, target string) error {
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

// Discard marks the keys of the given slots as stale. It fails if this node serves or imports one of the slots.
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

// DiscardForeign marks each of the given slots as stale if this master neither serves nor imports it. The caller passes
// the slots that have keys on this node. A promoted replica has keys in slots of other nodes if its former master
// failed before deleting them.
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

// MarkTrimmed records that all keys of the given slots have been deleted from this node.
func (s *State) MarkTrimmed(slots []int) {
	if slices.ContainsFunc(slots, s.stale.Has) {
		for _, slot := range slots {
			s.stale.Remove(slot)
		}
		s.changed = true
		s.todo |= save
		s.finish()
	}
}

// SetOf returns the set of all slots in the ranges.
func SetOf(ranges []Range) (set SlotSet) {
	for _, r := range ranges {
		for slot := r.From; slot <= r.To; slot++ {
			set.Add(slot)
		}
	}
	return set
}

// Owns reports whether the node with this ID serves all of the slots, according to this node's view.
func (s *State) Owns(id string, slots *SlotSet) bool {
	for slot := range Slots {
		if owner := s.slots[slot]; slots.Has(slot) && (owner == nil || owner.ID != id) {
			return false
		}
	}
	return true
}
