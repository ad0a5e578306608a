package cluster

// SlotAction is a subcommand of CLUSTER SETSLOT.
type SlotAction uint8

// The actions correspond to MIGRATING, IMPORTING, NODE and STABLE.
const (
	SlotMigrating SlotAction = iota
	SlotImporting
	SlotNode
	SlotStable
)

// SetSlotRequest is a CLUSTER SETSLOT command. A master may replicate it, so that a migration survives a failover.
type SetSlotRequest struct {
	Action  SlotAction
	Slot    int
	Node    string // node ID; unused for SlotStable
	HasKeys bool   // whether this node has keys in the slot
}

// CheckSlot returns the error that SetSlot would return, without changing anything.
func (s *State) CheckSlot(o SetSlotRequest) error {
	_, err := s.validateSetSlot(o)
	return err
}

// validateSetSlot checks a request and returns the node that it names.
func (s *State) validateSetSlot(o SetSlotRequest) (*Node, error) {
	unknown, mine := unknownNode, s.slots[o.Slot] == s.Self
	switch {
	case o.Action == SlotStable:
		return nil, nil
	case o.Action == SlotMigrating && !mine && s.Self.Is(Master):
		return nil, refuse("I'm not the owner of hash slot %d", o.Slot)
	case o.Action == SlotImporting && mine:
		return nil, refuse("I'm already the owner of hash slot %d", o.Slot)
	case o.Action != SlotNode:
		unknown = "I don't know about node %s"
	}
	n, err := s.lookup(o.Node, unknown)
	switch {
	case err != nil:
		return nil, err
	case (o.Action == SlotImporting || n == s.Self) && s.Self.Is(Master) && s.stale.Has(o.Slot):
		return nil, refuse(stillStale, o.Slot)
	case n.Is(Replica) && (s.Self.Is(Master) || o.Action == SlotNode):
		// a replica trusts its master, which may learn of a promotion first
		return nil, refuse("Target node is not a master")
	case o.Action == SlotNode && mine && n != s.Self && o.HasKeys:
		return nil, refuse("Can't assign hashslot %d to a different node while I still hold keys for this hash slot.",
			o.Slot)
	}
	return n, nil
}

// SetSlot executes a request from an operator or from this replica's master.
func (s *State) SetSlot(o SetSlotRequest) error {
	n, err := s.validateSetSlot(o)
	if err != nil {
		return err
	}
	switch o.Action {
	case SlotMigrating:
		s.setMigrating(o.Slot, n)
		s.todo |= sync // otherwise, after a crash, migrated keys would be reported as missing
	case SlotImporting:
		s.setImporting(o.Slot, n)
		s.todo |= sync // otherwise, after a crash, the imported keys would be stale
	case SlotNode:
		s.setSlotOwner(o.Slot, n, o.HasKeys)
	default:
		s.setMigrating(o.Slot, nil)
		s.setImporting(o.Slot, nil)
	}
	s.todo |= evaluate | save
	s.finish()
	return nil
}

// setSlotOwner implements CLUSTER SETSLOT NODE.
func (s *State) setSlotOwner(slot int, n *Node, hasKeys bool) {
	me, primary := s.Self, s.Self.primary()
	if !hasKeys {
		s.setMigrating(slot, nil)
	}
	wasOurs := s.slots[slot] == primary && primary != nil
	s.unassignSlot(slot)
	s.assignSlot(n, slot)
	if wasOurs && n != primary && primary.NumSlots == 0 && s.AllowMigration {
		s.log.Noticef("Configuration change detected. Reconfiguring myself as a replica of %s", n)
		s.follow(n)
		s.todo |= sync
	}
	if n != primary || s.importing[slot] == nil {
		return
	}
	s.setImporting(slot, nil)
	if n == me { // a replica leaves the announcement to its master
		if s.bumpEpoch() { // otherwise the former owner's claim would still win
			s.log.Noticef("configEpoch updated after importing slot %d", slot)
		}
		s.broadcastPong(false)
		s.todo |= sync // the former owner will not take the slot back
	}
}
