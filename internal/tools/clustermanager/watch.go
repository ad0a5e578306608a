package clustermanager

import (
	"fmt"
	"slices"
	"strings"

	"vermilion/internal/tools/clustermanager/plan"
)

// Watcher steers a run that no terminal does.
type Watcher interface {
	// Review is shown what is going to change, and returns whether it may. fix has a part for each kind of problem.
	Review(changes []Change) bool
	// Next is called before each slot, while nothing is half done, and while nodes get to know each other. An error
	// ends the run there.
	Next() error
	// Moved is told of slots and keys that have reached their new owner: of each slot of a Change that is Counted.
	Moved(slots, keys int)
	// Tell is told what is wrong, or why nothing is to be done.
	Tell(text string)
}

// Change is a part of a plan: the same happens to several slots. One that is about a node as a whole has a Text only.
type Change struct {
	Text     string     // what happens, as in "gives up"
	From, To string     // addresses; From is the node that it happens to, To is "" if that is the only one
	Slots    plan.Slots // the slots that it happens to
	Moves    bool       // whether their keys go from From to To
	Counted  bool       // whether Moved is told of each slot
	Keys     int        // how many keys are moved
}

// doing says what the steps do to slots of a node.
var doing = [...]string{
	plan.Own:      "becomes the owner of",
	plan.Assign:   "learns the owner of",
	plan.Yield:    "gives up",
	plan.MoveSlot: "hands over",
	plan.MoveKeys: "hands over the keys of",
	plan.Close:    "closes",
}

// review lets the watcher, if there is one, see steps before they are taken.
func (m *Manager) review(steps []plan.Step) error {
	if m.Watcher == nil {
		return nil
	}
	changes, err := m.changes(steps)
	if err != nil {
		return err
	}
	return m.reviewed(changes...)
}

// reviewed lets the watcher look at changes, for which it may need minutes. If meanwhile the cluster has become another
// one they are not for it: a slot that had no owner may have one, whose keys would be lost.
func (m *Manager) reviewed(changes ...Change) error {
	if m.Watcher == nil {
		return nil
	}
	planned, err := m.picture()
	if err != nil {
		return err
	}
	if !m.Watcher.Review(changes) {
		return errTold
	}
	now, err := m.picture()
	if err == nil && now != planned {
		err = failf("The cluster has changed since the plan was made, so nothing of it was done. Make a new one.")
	}
	return err
}

// picture is what a plan depends on, as each node sees it: which nodes have failed, which master each replica follows,
// and which slots each node has.
func (m *Manager) picture() (string, error) {
	var all strings.Builder
	for _, n := range m.nodes {
		view, _, err := m.view(n)
		if err != nil {
			return "", err
		}
		slices.SortFunc(view, func(a, b *plan.Node) int { return strings.Compare(a.ID, b.ID) })
		for _, n := range view {
			fmt.Fprintln(&all, n.ID, n.Is("fail"), n.Master, n.Slots.String(), n.Migrating, n.Importing)
		}
	}
	return all.String(), nil
}

// changes puts steps of the same kind between the same nodes together, and counts the keys that move.
func (m *Manager) changes(steps []plan.Step) (changes []Change, err error) {
	type kind struct {
		action   plan.Action
		node, to *plan.Node
	}
	var moving plan.Slots
	places := map[kind]int{}
	for _, s := range steps {
		if s.Action == plan.Say {
			continue
		}
		k := kind{s.Action, s.Node, s.To}
		place, known := places[k]
		if !known {
			place = len(changes)
			places[k] = place
			moves := s.Action == plan.MoveSlot || s.Action == plan.MoveKeys
			c := Change{Text: doing[s.Action], From: s.Node.Addr(), Moves: moves}
			c.Counted = moves || s.Action == plan.Own
			if s.To != nil {
				c.To = s.To.Addr()
			}
			changes = append(changes, c)
		}
		changes[place].Slots.Add(s.Slot)
		if changes[place].Moves {
			moving.Add(s.Slot)
		}
	}
	holders, err := m.countKeys(slices.Collect(moving.All())...)
	if err != nil {
		return nil, err
	}
	for k, place := range places {
		if !changes[place].Moves {
			continue
		}
		for slot := range changes[place].Slots.All() {
			for _, h := range holders[slot] {
				if h.Node == k.node {
					changes[place].Keys += h.Keys
				}
			}
		}
	}
	return changes, nil
}

// next ends the run before the next slot if the watcher wants that.
func (m *Manager) next() error {
	if m.Watcher == nil {
		return nil
	}
	return m.Watcher.Next()
}

func (m *Manager) moved(slots, keys int) {
	if m.Watcher != nil {
		m.Watcher.Moved(slots, keys)
	}
}
