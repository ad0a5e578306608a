package cluster

import "math"

// A key-by-key migration ends with CLUSTER SETSLOT NODE on the target, and then on the source. In between, both claim
// the slot. If the source takes a new epoch at that moment, because it ends an import of its own or fails over, its
// claim outranks the target's. The target must not give in, because it would delete the only copy of the keys.

// A release holds the slots that this shard has taken from another shard, whose claims to them may be outdated.
type release struct {
	slots SlotSet
	epoch uint64 // the source's epoch when it first claimed none of the slots; math.MaxUint64 until then
}

// endImport ends the key-by-key import of a slot that this shard now owns.
func (s *State) endImport(slot int) {
	shard := s.importing[slot].Shard()
	s.setImporting(slot, nil)
	if s.releases == nil {
		s.releases = map[string]*release{}
	}
	if s.releases[shard] == nil {
		s.releases[shard] = &release{}
	}
	r := s.releases[shard]
	r.slots.Add(slot)
	r.epoch = math.MaxUint64
	s.noteImported(shard, &r.slots)
	s.todo |= save
}

// confirmImports ends the imports of the slots that this shard's master claims. A replica needs it after a tentative
// request, or if it has missed the request.
func (s *State) confirmImports(claimed *SlotSet) {
	for slot := range s.importing {
		if claimed.Has(slot) {
			s.endImport(slot)
		}
	}
}

// noteRelease checks whether a master's own message shows that it has given up the slots that this shard took from it.
func (s *State) noteRelease(sender *Node, m *Message) {
	r, primary := s.releases[sender.Shard()], s.Self.primary()
	if r == nil || primary == nil {
		return
	}
	r.slots.Intersect(&primary.Slots)
	if m.ConfigEpoch > r.epoch {
		delete(s.releases, sender.Shard())
	} else if !r.slots.Overlaps(&m.Slots) && m.ConfigEpoch >= sender.ConfigEpoch {
		r.epoch = m.ConfigEpoch
	}
}

// predatesRelease reports whether a claim comes from the former owner of a slot, which had yet to give it up.
func (s *State) predatesRelease(claimant *Node, slot int, epoch uint64) bool {
	r := s.releases[claimant.Shard()]
	if r == nil || !r.slots.Has(slot) || epoch > r.epoch {
		return false
	}
	isMovingBack := s.migrating[slot] == claimant
	return s.slots[slot] == s.Self.primary() && !isMovingBack
}
