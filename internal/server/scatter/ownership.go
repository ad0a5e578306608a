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
	hidden    cluster.SlotSet // slots being imported atomically or being trimmed
	shards    int             // number of masters with slots

	exclusive bool // all local keys are in owned slots, and no migration is in progress
}

// readOwnership computes the ownership from the slot map, except for the field exclusive. The caller must hold the
// gate.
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

// TrackSlots makes Peers follow the slot map; a node in cluster mode must call it once. After each change of this
// node's ownership, notify is called with the gate held exclusively. gainedSlots reports that the node may serve new
// slots. leftCluster reports that no slot has an owner any more, as after CLUSTER RESET.
func (p *Peers) TrackSlots(notify func(gainedSlots, leftCluster bool)) {
	p.Hooks.SlotsChanged = append(p.Hooks.SlotsChanged, func() { p.slotsChanged(notify) })
}

// slotsChanged updates p.ownership after a change of the slot map. The caller must hold the gate exclusively.
func (p *Peers) slotsChanged(notify func(gainedSlots, leftCluster bool)) {
	before, now := p.ownership, p.readOwnership()
	if before != nil && before.equal(now) {
		return
	}
	now.exclusive = len(now.leaving) == 0 && now.importing == cluster.SlotSet{} && now.hidden == cluster.SlotSet{}
	for slot := 0; now.exclusive && slot < cluster.Slots; slot++ {
		now.exclusive = now.owned.Has(slot) || p.Space.DB(0).SlotLen(slot) == 0
	}
	p.ownership = now
	gainedSlots := before == nil || before.gainsSlots(now)
	leftCluster := now.shards == 0 && (before == nil || before.shards != 0)
	notify(gainedSlots, leftCluster)
	if before == nil || before.losesKeys(now) {
		p.Departures.Record(func() {}) // the keys of the lost slots may be deleted at any time from now on
	}
}

// losesKeys reports whether the change from o to next removes keys from this node. Slots that were migrating key by key
// do not count, because MIGRATE has already moved their keys.
func (o *ownership) losesKeys(next *ownership) bool {
	lost := o.owned
	lost.RemoveAll(&next.owned)
	for slot := range o.leaving {
		lost.Remove(slot)
	}
	return lost != cluster.SlotSet{} || o.master && !next.master
}

// gainsSlots reports whether next owns slots that o does not.
func (o *ownership) gainsSlots(next *ownership) bool {
	gained := next.owned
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

// TrackDepartures serves a node that owns all slots of its cluster and therefore answers queries without Gather. It
// returns a function that reports whether keys have left the node since the call. On any other node it returns nil. The
// caller must hold the gate.
func (p *Peers) TrackDepartures() (keysLeft func() bool) {
	if p.Slots == nil || p.Slots.Sharded {
		return nil
	}
	mark := p.Departures.Mark()
	return func() bool { return p.Departures.Since(mark) }
}

// NumShards returns the number of masters that serve slots. The caller must hold the gate.
func (p *Peers) NumShards() int { return p.currentOwnership().shards }
