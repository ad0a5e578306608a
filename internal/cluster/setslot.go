package cluster

// SlotAction is what an operator does with a slot.
type SlotAction uint8

// The actions: the slot begins to move from here to another node, or from there to here; a node becomes its owner,
// which ends a move; the move is given up.
const (
	Migrate SlotAction = iota
	Import
	Assign
	Settle
)

// SlotOrder is CLUSTER SETSLOT. Masters may pass it on to their replicas, so that a move outlives a failover.
type SlotOrder struct {
	Action  SlotAction
	Slot    int
	Node    string // ID; not of Settle
	HasKeys bool   // there are keys of the slot here
}

// CheckSlot returns why an order can't be done, or nil.
func (s *State) CheckSlot(o SlotOrder) error {
	_, err := s.otherEnd(o)
	return err
}

// otherEnd is the node that an order names.
func (s *State) otherEnd(o SlotOrder) (*Node, error) {
	unknown, mine := unknownNode, s.slots[o.Slot] == s.Self
	switch {
	case o.Action == Settle:
		return nil, nil
	case o.Action == Migrate && !mine && s.Self.Is(Master):
		return nil, refuse("I'm not the owner of hash slot %d", o.Slot)
	case o.Action == Import && mine:
		return nil, refuse("I'm already the owner of hash slot %d", o.Slot)
	case o.Action != Assign:
		unknown = "I don't know about node %s"
	}
	n, err := s.lookup(o.Node, unknown)
	switch {
	case err != nil:
		return nil, err
	case (o.Action == Import || n == s.Self) && s.Self.Is(Master) && s.stale.Has(o.Slot):
		return nil, refuse(stillStale, o.Slot)
	case n.Is(Replica) && (s.Self.Is(Master) || o.Action == Assign): // the own master knows it before gossip tells it
		return nil, refuse("Target node is not a master")
	case o.Action == Assign && mine && n != s.Self && o.HasKeys:
		return nil, refuse("Can't assign hashslot %d to a different node while I still hold keys for this hash slot.",
			o.Slot)
	}
	return n, nil
}

// SetSlot does an order of an operator, or of this replica's master.
func (s *State) SetSlot(o SlotOrder) error {
	n, err := s.otherEnd(o)
	if err != nil {
		return err
	}
	switch o.Action {
	case Migrate:
		s.setMigrating(o.Slot, n)
		s.todo |= sync // or after a crash clients would hear that keys are missing which have moved
	case Import:
		s.setImporting(o.Slot, n)
		s.todo |= sync // or after a crash the keys that have arrived would be stale
	case Assign:
		s.assign(o.Slot, n, o.HasKeys)
	default:
		s.setMigrating(o.Slot, nil)
		s.setImporting(o.Slot, nil)
	}
	s.todo |= evaluate | save
	s.finish()
	return nil
}

// assign makes a node the owner of a slot.
func (s *State) assign(slot int, n *Node, hasKeys bool) {
	me, primary := s.Self, s.Self.primary()
	if !hasKeys {
		s.setMigrating(slot, nil)
	}
	wasOurs := s.slots[slot] == primary && primary != nil
	s.dropSlot(slot)
	s.giveSlot(n, slot)
	if wasOurs && n != primary && primary.NumSlots == 0 && s.AllowMigration {
		s.log.Noticef("Configuration change detected. Reconfiguring myself as a replica of %s", n)
		s.follow(n)
		s.todo |= sync
	}
	if n != primary || s.importing[slot] == nil {
		return
	}
	s.setImporting(slot, nil)
	if n == me { // replicas leave it to their master to tell others
		if s.bumpEpoch() { // or others would go on believing the former owner
			s.log.Noticef("configEpoch updated after importing slot %d", slot)
		}
		s.tellAll(false)
		s.todo |= sync // the slot's former owner will not take it back
	}
}
