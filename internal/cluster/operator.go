package cluster

import (
	"fmt"
	"net/netip"
	"slices"
)

// Refusal is why an operator's command can't be done, in Redis's words.
type Refusal string

func (r Refusal) Error() string { return string(r) }

func refuse(format string, args ...any) error { return Refusal(fmt.Sprintf(format, args...)) }

// Meet makes this node and another one know each other, and with them all that they know. ok is false if that is no
// address.
func (s *State) Meet(ip string, port, bus int64) (ok bool) {
	addr, err := netip.ParseAddr(ip)
	if err != nil || addr.Zone() != "" || port <= 0 || port > 65535 || bus <= 0 || bus > 65535 {
		return false
	}
	ip = addr.String()
	for _, n := range s.nodes {
		if n.Is(Handshake) && n.sameAddress(ip, int(port), int(bus)) {
			return true
		}
	}
	n := s.addNode(s.newID(), Handshake|MeetIt)
	n.IP, n.Port, n.BusPort = ip, int(port), int(bus)
	return true
}

// lookup is the node of an ID; unknown is the error if there is none.
func (s *State) lookup(id, unknown string) (*Node, error) {
	if n := s.byID[id]; n != nil {
		return n, nil
	}
	return nil, refuse(unknown, id)
}

const unknownNode = "Unknown node %s"

// Lookup returns the node of an ID that an operator has given.
func (s *State) Lookup(id string) (*Node, error) { return s.lookup(id, unknownNode) }

// Forget removes a node here and, as this one's pings tell of it, everywhere. It is not taken up again for a while.
func (s *State) Forget(id string) error {
	n, err := s.Lookup(id)
	switch {
	case err != nil && s.isForgotten(id):
		return nil // others may have told of it before the operator could
	case err != nil:
		return err
	case n == s.Self:
		return refuse("I tried hard but I can't forget myself...")
	case s.Self.Is(Replica) && s.Self.Master == n:
		return refuse("Can't forget my master!")
	}
	s.forgotten[n.ID] = s.Now + s.ForgetTime
	for _, met := range slices.Clone(s.nodes) { // it would come back under the ID that it tells
		if met != n && met.Is(Handshake) && met.sameAddress(n.IP, n.Port, n.BusPort) {
			s.dropNode(met)
		}
	}
	s.dropNode(n)
	s.todo |= evaluate | save | sync
	s.finish()
	return nil
}

// Replicate makes this node a replica. hasKeys says that there is data here, which a master may not lose so.
func (s *State) Replicate(id string, hasKeys bool) error {
	n, err := s.Lookup(id)
	switch {
	case err != nil:
		return err
	case n == s.Self:
		return refuse("Can't replicate myself")
	case n.Is(Replica):
		return refuse("I can only replicate a master, not a replica.")
	case s.Self.Is(Master) && (s.Self.NumSlots != 0 || hasKeys):
		return refuse("To set a master the node must be empty and without assigned slots.")
	}
	s.follow(n)
	s.todo |= evaluate | save | sync
	s.finish()
	return nil
}

// Detach makes this replica a master without slots and data, in a shard of its own.
func (s *State) Detach() {
	if s.Self.Is(Master) {
		return
	}
	s.detach()
	s.closeSlots()
	s.endManualFailover()
	s.tellAll(false)
	s.todo |= evaluate | save | sync
	s.finish()
}

// detach makes this replica a master that has nothing in common with its former one.
func (s *State) detach() {
	s.promote(s.Self)
	s.Self.ShardID = s.newID()
	s.flush = true
}

// AddSlots makes this node the owner of slots that have none. All or none of them are changed.
func (s *State) AddSlots(ranges []Range) error { return s.changeSlots(ranges, true) }

// DropSlots makes this node forget which nodes serve some slots.
func (s *State) DropSlots(ranges []Range) error { return s.changeSlots(ranges, false) }

func (s *State) changeSlots(ranges []Range, add bool) error {
	var seen SlotSet
	for _, r := range ranges {
		for slot := r.From; slot <= r.To; slot++ {
			switch {
			case !add && s.slots[slot] == nil:
				return refuse("Slot %d is already unassigned", slot)
			case add && s.slots[slot] != nil:
				return refuse("Slot %d is already busy", slot)
			case add && s.stale.Has(slot):
				return refuse(stillStale, slot)
			case seen.Has(slot):
				return refuse("Slot %d specified multiple times", slot)
			}
			seen.Add(slot)
		}
	}
	for _, r := range ranges {
		for slot := r.From; slot <= r.To; slot++ {
			s.setImporting(slot, nil)
			if add {
				s.giveSlot(s.Self, slot)
			} else {
				s.dropSlot(slot)
			}
		}
	}
	s.todo |= evaluate | save | sync
	s.finish()
	return nil
}

// DropMySlots gives up all slots of this node.
func (s *State) DropMySlots() {
	s.dropSlotsOf(s.Self)
	s.todo |= evaluate | save | sync
	s.finish()
}

// BumpEpoch gives this node an epoch above all others, unless it has that already.
func (s *State) BumpEpoch() (bumped bool) {
	bumped = s.bumpEpoch()
	s.finish()
	return bumped
}

// SetEpoch sets the epoch of a node that is new, so that the masters of a new cluster have different ones from the
// start.
func (s *State) SetEpoch(epoch int64) error {
	switch {
	case epoch < 0:
		return refuse("Invalid config epoch specified: %d", epoch)
	case len(s.nodes) > 1:
		return refuse("The user can assign a config epoch only when the node does not know any other node.")
	case s.Self.ConfigEpoch != 0:
		return refuse("Node config epoch is already non-zero")
	}
	s.Self.ConfigEpoch = uint64(epoch)
	s.log.Noticef("configEpoch set to %d via CLUSTER SET-CONFIG-EPOCH", epoch)
	s.CurrentEpoch = max(s.CurrentEpoch, uint64(epoch))
	s.todo |= evaluate | save | sync
	s.finish()
	return nil
}

// FailoverMode is how a replica takes over by hand.
type FailoverMode uint8

// The modes: the master is asked to hold its clients first; only the other masters are asked, for votes; no node is
// asked.
const (
	Agreed FailoverMode = iota
	Forced
	Takeover
	Ordered // as Forced, by the master, which is about to end
)

// Failover makes this replica take over from its master.
func (s *State) Failover(mode FailoverMode) error {
	master := s.Self.Master
	switch {
	case s.Self.Is(Master):
		return refuse("You should send CLUSTER FAILOVER to a replica")
	case master == nil:
		return refuse("I'm a replica but my master is unknown to me")
	case mode == Agreed && (master.Is(Fail) || master.link == nil):
		return refuse("Master is down or failed, please use CLUSTER FAILOVER FORCE")
	}
	s.endManualFailover()
	s.manual.until = s.Now + s.ManualTimeout
	switch mode {
	case Takeover:
		s.log.Noticef("Taking over the master (user request).")
		s.bumpEpoch()
		s.takeOver()
	case Forced, Ordered:
		by := "user"
		if mode == Ordered {
			by = "primary"
		}
		s.log.Noticef("Forced failover %s request accepted.", by)
		s.manual.ready = true
		s.todo |= lookElection
	default:
		s.log.Noticef("Manual failover user request accepted.")
		s.send(s.header(MFStart), master.link)
	}
	s.finish()
	return nil
}

// Reset makes this node forget the cluster, and, if it is a hard one, its own ID and epochs. A replica loses its data.
func (s *State) Reset(hard bool) {
	if s.Self.Is(Replica) {
		s.detach()
	}
	clear(s.forgotten)
	s.closeSlots()
	s.stale = SlotSet{}
	s.export, s.exportPhase, s.imports = nil, NoExport, nil
	s.endManualFailover()
	for slot := range s.slots {
		s.dropSlot(slot)
	}
	for _, n := range slices.Clone(s.nodes) {
		if n != s.Self {
			s.dropNode(n)
		}
	}
	if hard {
		s.CurrentEpoch, s.voted, s.Self.ConfigEpoch = 0, 0, 0
		s.log.Noticef("configEpoch set to 0 via CLUSTER RESET HARD")
		s.rename(s.Self, s.newID())
		s.Self.ShardID = s.newID()
		s.log.Noticef("Node hard reset, now I'm %s", s.Self.ID)
	}
	s.todo |= save | sync | evaluate
	s.finish()
}

// Adopt brings the slots in line with the keys that were found at the start; slots are the slots that have keys. This
// node becomes the owner of a slot without one. The keys of another node's slot are stale.
func (s *State) Adopt(slots []int) {
	s.evaluated = 0 // loading has taken its time, in which nothing was heard of others
	if s.Self.Is(Replica) {
		return
	}
	for _, slot := range slots {
		switch owner := s.slots[slot]; {
		case owner == s.Self || s.importing[slot] != nil || s.stale.Has(slot):
			continue
		case owner == nil:
			s.log.Noticef("I have keys for unassigned slot %d. Taking responsibility for it.", slot)
			s.giveSlot(s.Self, slot)
		default:
			s.log.Noticef("I have keys for slot %d, but the slot is assigned to another node. Deleting keys in the slot.", slot)
			s.stale.Add(slot)
			s.changed = true
		}
		s.todo |= save | sync
	}
	s.finish()
}
