package scatter

import (
	"maps"

	"vermilion/internal/cluster"
)

// ownership is an immutable snapshot of the slots for which this node holds keys.
type ownership struct {
	master    bool
	owned     cluster.SlotSet // excludes slots whose owner is uncertain
	leaving   map[int]string  // target node IDs of the owned slots that are migrating key by key
	importing cluster.SlotSet // slots being imported key by key
	hidden    cluster.SlotSet // slots being imported by atomic slot migration, or whose leftover keys are being deleted
	shards    int             // number of masters with slots

	exclusive bool // all local keys are in owned slots, and no migration is in progress
}

// readOwnership computes the ownership from the slot map. It does not set the exclusive field. The caller must hold the
// global lock (gate).
func (p *Peers) readOwnership() *ownership {
	m := p.Slots
	o := &ownership{master: !p.IsReplica(), hidden: m.Hidden}
	owners := map[string]bool{}
	for slot := 0; slot < cluster.Slots; slot++ {
		owner, last := m.Owner[slot], m.RangeEnd(slot)
		if owner != nil {
			owners[owner.ID] = true
		}
		for ; o.master && owner == m.Self && slot <= last; slot++ {
			o.owned.Add(slot)
		}
		slot = last
	}
	o.shards = len(owners)
	o.owned.RemoveAll(&m.Uncertain)
	for slot, move := range m.Moves {
		switch {
		case move.To != nil && o.owned.Has(slot):
			if o.leaving == nil {
				o.leaving = map[int]string{}
			}
			o.leaving[slot] = move.To.ID
		case move.To == nil && o.master:
			o.importing.Add(slot)
		}
	}
	return o
}

// TrackSlots subscribes Peers to changes of the slot map; a node in cluster mode must call it once. After each change
// of this node's ownership, onChange is called with the gate held exclusively. gainedSlots reports that the node may
// serve new slots. leftCluster reports that no slot has an owner any more, as after CLUSTER RESET.
func (p *Peers) TrackSlots(onChange func(gainedSlots, leftCluster bool)) {
	p.Hooks.SlotsChanged = append(p.Hooks.SlotsChanged, func() { p.slotsChanged(onChange) })
}

// slotsChanged updates p.ownership after a change of the slot map. The caller must hold the gate exclusively.
func (p *Peers) slotsChanged(onChange func(gainedSlots, leftCluster bool)) {
	previous, current := p.ownership, p.readOwnership()
	if previous != nil && previous.equal(current) {
		return
	}
	current.exclusive = len(current.leaving) == 0 && current.importing == cluster.SlotSet{} &&
		current.hidden == cluster.SlotSet{}
	for slot := 0; current.exclusive && slot < cluster.Slots; slot++ {
		current.exclusive = current.owned.Has(slot) || p.Space.DB(0).SlotLen(slot) == 0
	}
	p.ownership = current
	gainedSlots := previous == nil || previous.gainsSlots(current)
	leftCluster := current.shards == 0 && (previous == nil || previous.shards != 0)
	onChange(gainedSlots, leftCluster)
	if previous == nil || previous.losesKeys(current) {
		p.Departures.Record(func() {}) // the keys of the lost slots may be deleted at any time from now on
	}
}

// losesKeys reports whether the change from o to newOwnership removes keys from this node. Slots that were migrating
// key by key do not count, because MIGRATE has already moved their keys.
func (o *ownership) losesKeys(newOwnership *ownership) bool {
	lost := o.owned
	lost.RemoveAll(&newOwnership.owned)
	for slot := range o.leaving {
		lost.Remove(slot)
	}
	return lost != cluster.SlotSet{} || o.master && !newOwnership.master
}

// gainsSlots reports whether newOwnership has slots that o does not.
func (o *ownership) gainsSlots(newOwnership *ownership) bool {
	gained := newOwnership.owned
	gained.RemoveAll(&o.owned)
	return gained != cluster.SlotSet{}
}

func (o *ownership) equal(other *ownership) bool {
	return o.master == other.master && o.owned == other.owned && o.importing == other.importing &&
		o.hidden == other.hidden && o.shards == other.shards && maps.Equal(o.leaving, other.leaving)
}

// currentOwnership returns p.ownership, or computes the ownership if the slots have not changed yet. The caller must
// hold the gate.
func (p *Peers) currentOwnership() *ownership {
	if p.ownership == nil {
		return p.readOwnership()
	}
	return p.ownership
}

// TrackDepartures returns a function that reports whether keys have migrated away from this node since the call. It is
// meant for a node that owns all slots of its cluster, and therefore answers queries without Gather. On any other node
// it returns nil. The caller must hold the gate.
func (p *Peers) TrackDepartures() (keysLeft func() bool) {
	if p.Slots == nil || p.Slots.Sharded {
		return nil
	}
	mark := p.Departures.Mark()
	return func() bool { return p.Departures.Since(mark) }
}

// NumShards returns the number of masters that serve slots. The caller must hold the gate.
func (p *Peers) NumShards() int { return p.currentOwnership().shards }
