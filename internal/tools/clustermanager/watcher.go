package clustermanager

import (
	"slices"

	"vermilion/internal/tools/clustermanager/plan"
)

// Watcher lets a program control a run in place of a user at a terminal.
type Watcher interface {
	// Review receives the planned changes and reports whether to proceed. The fix subcommand calls it once for each
	// kind of problem.
	Review(changes []Change) bool
	// CheckCanceled is called at points where the run can stop safely: before each slot, and while waiting for nodes to
	// join. Returning an error stops the run.
	CheckCanceled() error
	// AddProgress receives the number of slots and keys that have just reached their new owner. By the end of a
	// successful run, the reported slots add up to the number of slots in the Changes that have CountsAsProgress set.
	AddProgress(slots, keys int)
	// Report receives warnings and errors, and an explanation if there is nothing to do.
	Report(text string)
}

// Change is one action of a plan, applied to a set of slots. A change that concerns a whole node has no slots.
type Change struct {
	Text             string     // describes the action, as in "gives up"
	From, To         string     // node addresses; From performs the action, and To is "" if no other node is involved
	Slots            plan.Slots // the affected slots
	MovesKeys        bool       // the keys in the slots move from node From to node To
	CountsAsProgress bool       // the slots are included in the counts passed to Watcher.AddProgress
	Keys             int        // number of keys to move
}

// actionText holds the Change.Text of each action.
var actionText = [...]string{
	plan.ForceOwner: "becomes the owner of",
	plan.SetOwner:   "learns the owner of",
	plan.Release:    "gives up",
	plan.MoveSlot:   "hands over",
	plan.MoveKeys:   "hands over the keys of",
	plan.SetStable:  "closes",
}

// review submits steps to the Watcher, if there is one, before they are executed.
func (m *Manager) review(steps []plan.Step) error {
	if m.Watcher == nil {
		return nil
	}
	changes, err := m.changes(steps)
	if err != nil {
		return err
	}
	return m.reviewChanges(changes...)
}

// reviewChanges submits changes to the Watcher, if there is one.
func (m *Manager) reviewChanges(changes ...Change) error {
	if m.Watcher == nil {
		return nil
	}
	return m.awaitApproval(func() (bool, error) { return m.Watcher.Review(changes), nil })
}

// changes groups steps that have the same action and nodes, and counts the keys to move.
func (m *Manager) changes(steps []plan.Step) (changes []Change, err error) {
	type kind struct {
		action   plan.Action
		node, to *plan.Node
	}
	var moving plan.Slots
	indexes := map[kind]int{}
	for _, s := range steps {
		if s.Action == plan.Print {
			continue
		}
		k := kind{s.Action, s.Node, s.To}
		index, known := indexes[k]
		if !known {
			index = len(changes)
			indexes[k] = index
			moves := s.Action == plan.MoveSlot || s.Action == plan.MoveKeys
			c := Change{Text: actionText[s.Action], From: s.Node.Addr(), MovesKeys: moves}
			c.CountsAsProgress = moves || s.Action == plan.ForceOwner
			if s.To != nil {
				c.To = s.To.Addr()
			}
			changes = append(changes, c)
		}
		changes[index].Slots.Add(s.Slot)
		if changes[index].MovesKeys {
			moving.Add(s.Slot)
		}
	}
	holders, err := m.countKeys(slices.Collect(moving.All())...)
	if err != nil {
		return nil, err
	}
	for k, index := range indexes {
		if !changes[index].MovesKeys {
			continue
		}
		for slot := range changes[index].Slots.All() {
			for _, h := range holders[slot] {
				if h.Node == k.node {
					changes[index].Keys += h.Keys
				}
			}
		}
	}
	return changes, nil
}

// checkCanceled returns an error if the Watcher has canceled the run.
func (m *Manager) checkCanceled() error {
	if m.Watcher == nil {
		return nil
	}
	return m.Watcher.CheckCanceled()
}

func (m *Manager) reportMoved(slots, keys int) {
	if m.Watcher != nil {
		m.Watcher.AddProgress(slots, keys)
	}
}
