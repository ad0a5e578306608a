package plan

import (
	"fmt"
	"slices"
	"strings"
)

// Action is what a step does.
type Action int

// The actions. Those with To have two nodes.
const (
	Say      Action = iota // only tells Text
	Own                    // Node takes the slot, with the highest epoch: others that still have it delete their keys
	Assign                 // Node learns that the slot is To's
	Yield                  // Node gives the slot up to To, and opens it so that its keys may be moved there
	MoveSlot               // the slot goes from Node to To, with its keys
	MoveKeys               // only the keys do
	Close                  // the slot is no longer open in Node
)

// Tone is how important a text is.
type Tone int

// The tones.
const (
	Plain Tone = iota
	Info
	Warning
	Error
	Success
)

// Step is a part of mending a slot.
type Step struct {
	Action   Action
	Slot     int
	Node, To *Node
	Text     string
	Tone     Tone
}

// Holder is a master with the number of keys that it has in the slot in question.
type Holder struct {
	*Node
	Keys int
}

// mostKeys returns the holder that has most keys, the first if there are several.
func mostKeys(holders []Holder) *Node {
	return slices.MaxFunc(holders, func(a, b Holder) int { return a.Keys - b.Keys }).Node
}

// steps collects what is done about one slot.
type steps struct {
	slot int
	list []Step
}

func (s *steps) say(tone Tone, format string, args ...any) {
	s.list = append(s.list, Step{Action: Say, Slot: s.slot, Tone: tone, Text: fmt.Sprintf(format, args...)})
}

func (s *steps) do(action Action, node, to *Node) {
	s.list = append(s.list, Step{Action: action, Slot: s.slot, Node: node, To: to})
}

// Cover gives slots without an owner to masters: each to the master with most keys in it, to which the keys of the
// others move, or to the one that fallback chooses if there are no keys. Keys move last, because nodes refuse to while
// a slot is not covered.
func Cover(slots *Slots, masters map[int][]Holder, fallback func(slot int) *Node) (cover []Step) {
	var move []Step
	for slot := range slots.All() {
		s := &steps{slot: slot}
		holders := slices.DeleteFunc(slices.Clone(masters[slot]), func(h Holder) bool { return h.Keys == 0 })
		if len(holders) == 0 {
			holders = []Holder{{Node: fallback(slot)}}
		}
		owner := mostKeys(holders)
		if len(holders) > 1 {
			s.say(Info, ">>> Covering slot %d moving keys to %s\n", slot, owner.Addr())
		} else {
			s.say(Info, ">>> Covering slot %d with %s\n", slot, owner.Addr())
		}
		s.do(Own, owner, nil)
		cover = append(cover, s.list...)
		s.list = nil
		for _, h := range holders {
			if h.Node != owner {
				s.do(Yield, h.Node, owner)
				s.gather(h, owner)
			}
		}
		move = append(move, s.list...)
	}
	return append(cover, move...)
}

// gather brings the owner the keys of a master that has given up the slot.
func (s *steps) gather(from Holder, owner *Node) {
	if from.Keys > 0 {
		s.do(MoveKeys, from.Node, owner)
	}
	s.do(Close, from.Node, nil)
}

// MendOwners leaves a slot that several masters have, or have keys in, to the one of them with most keys.
func MendOwners(slot int, masters []Holder) []Step {
	s := &steps{slot: slot}
	s.say(Info, ">>> Fixing multiple owners for slot %d...\n", slot)
	owner := mostKeys(Owners(slot, masters))
	s.say(Info, ">>> Setting slot %d owner: %s\n", slot, owner.Addr())
	for _, m := range masters {
		if m.Node != owner {
			s.do(Yield, m.Node, owner)
		}
	}
	s.do(Own, owner, nil)
	for _, m := range masters {
		if m.Node != owner {
			s.gather(m, owner)
		}
	}
	return s.list
}

// Owners returns the masters that have a slot or keys in it.
func Owners(slot int, masters []Holder) []Holder {
	return slices.DeleteFunc(slices.Clone(masters), func(m Holder) bool { return !m.Slots.Has(slot) && m.Keys == 0 })
}

// MendOpen closes a slot that was left open, by finishing or undoing its move, whichever the masters' keys suggest.
func MendOpen(slot int, masters []Holder) []Step {
	s := &steps{slot: slot}
	owners := Owners(slot, masters)
	for _, m := range owners {
		if !m.Slots.Has(slot) {
			s.say(Warning, "*** Found keys about slot %d in non-owner node %s!\n", slot, m.Addr())
		}
	}
	var owner *Node // if it is clear
	if len(owners) == 1 && owners[0].Slots.Has(slot) {
		owner = owners[0].Node
	}
	migrating, importing := s.whoHasOpen(masters, owner)
	if owner == nil {
		s.say(Info, ">>> No single clear owner for the slot, selecting an owner by # of keys...\n")
		owner = mostKeys(masters)
		s.say(Warning, "*** Configuring %s as the slot owner\n", owner.Addr())
		migrating, importing = nil, without(importing, owner)
		for _, m := range owners {
			if m.Node != owner {
				s.do(Yield, m.Node, owner)
				importing = append(without(importing, m.Node), m.Node)
			}
		}
		s.do(Own, owner, nil)
	}
	// Only an owner can be migrating, so by now that is the one owner, or none.
	switch {
	case len(migrating) == 0 && len(importing) > 0:
		s.say(Info, ">>> Case 2: Moving all the %d slot keys to its owner %s\n", slot, owner.Addr())
		s.returnKeys(importing, masters, owner)
	case len(importing) == 1:
		s.say(Info, ">>> Case 1: Moving slot %d from %s to %s\n", slot, owner.Addr(), importing[0].Addr())
		s.do(MoveSlot, owner, importing[0])
	case len(importing) > 1:
		s.chooseTarget(owner, importing)
	case len(migrating) == 1:
		s.say(Info, ">>> Case 4: Closing slot %d on %s\n", slot, owner.Addr())
		s.do(Close, owner, nil)
	}
	return s.list
}

// whoHasOpen returns and tells which masters have the slot open. Masters that have keys for no other reason count as
// importing, and so do those that still believe to be migrating a slot which is no longer theirs.
func (s *steps) whoHasOpen(masters []Holder, owner *Node) (migrating, importing []*Node) {
	for _, m := range masters {
		_, isMigrating := openTo(m.Migrating, s.slot)
		_, isImporting := openTo(m.Importing, s.slot)
		switch {
		case isMigrating && m.Slots.Has(s.slot):
			migrating = append(migrating, m.Node)
		case isMigrating || isImporting:
			importing = append(importing, m.Node)
		case m.Node != owner && m.Keys > 0:
			s.say(Warning, "*** Found keys about slot %d in node %s!\n", s.slot, m.Addr())
			importing = append(importing, m.Node)
		}
	}
	if len(migrating) > 0 {
		s.say(Plain, "Set as migrating in: %s\n", addrs(migrating))
	}
	if len(importing) > 0 {
		s.say(Plain, "Set as importing in: %s\n", addrs(importing))
	}
	return migrating, importing
}

// returnKeys brings the keys back that are in other masters than the owner.
func (s *steps) returnKeys(importing []*Node, masters []Holder, owner *Node) {
	for _, n := range importing {
		if n != owner {
			s.do(MoveKeys, n, owner)
		}
		s.say(Info, ">>> Setting %d as STABLE in %s\n", s.slot, n.Addr())
		s.do(Close, n, nil)
	}
	for _, m := range masters {
		if m.Node != owner {
			s.do(Assign, m.Node, owner)
		}
	}
}

// chooseTarget finishes a move if one of several importing masters is the one that the owner means, and undoes it if
// none is.
func (s *steps) chooseTarget(owner *Node, importing []*Node) {
	target, _ := openTo(owner.Migrating, s.slot)
	to := ByID(importing, target)
	if to != nil {
		s.say(Info, ">>> Case 3: Moving slot %d from %s to %s and closing it on all the other importing nodes.\n",
			s.slot, owner.Addr(), to.Addr())
		s.do(MoveSlot, owner, to)
	} else {
		s.say(Info, ">>> Case 3: Closing slot %d on both migrating and importing nodes.\n", s.slot)
		s.do(Close, owner, nil)
	}
	for _, n := range importing {
		if n != to {
			s.do(Close, n, nil)
		}
	}
}

func without(nodes []*Node, n *Node) []*Node {
	return slices.DeleteFunc(slices.Clone(nodes), func(m *Node) bool { return m == n })
}

func addrs(nodes []*Node) string {
	var list []string
	for _, n := range nodes {
		list = append(list, n.Addr())
	}
	return strings.Join(list, ",")
}
