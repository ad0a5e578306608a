package plan

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

// slotModel simulates the state of one slot on the nodes of a small cluster.
type slotModel struct {
	t     *testing.T
	name  string
	nodes []*Node
	keys  map[*Node]int
	open  map[*Node]bool // the slot is migrating or importing on the node
}

const slot = 7

func (w *slotModel) holders() (holders []Holder) {
	for _, n := range w.nodes {
		holders = append(holders, Holder{n, w.keys[n]})
	}
	return holders
}

// must fails the test if a real node would have rejected the step.
func (w *slotModel) must(ok bool, s Step) {
	w.t.Helper()
	if !ok {
		w.t.Fatalf("%s: refused: %v %+v", w.name, s.Action, s)
	}
}

func (w *slotModel) runSteps(steps []Step) {
	w.t.Helper()
	for _, s := range steps {
		n, to := s.Node, s.To
		switch s.Action {
		case Print:
		case ForceOwner:
			for _, other := range w.nodes { // a node that loses a slot deletes its keys
				w.must(other == n || !other.Slots.Has(slot) || w.keys[other] == 0, s)
			}
			n.Slots.Add(slot)
			w.open[n] = false
		case SetOwner:
			w.must(!n.Slots.Has(slot) || w.keys[n] == 0, s)
			n.Slots.Remove(slot)
		case Release:
			n.Slots.Remove(slot)
			w.open[n] = true
		case SetStable:
			w.open[n] = false
		case MoveSlot:
			w.must(n.Slots.Has(slot) && !to.Slots.Has(slot), s)
			n.Slots.Remove(slot)
			to.Slots.Add(slot)
			w.open[n], w.open[to] = false, false
			w.keys[n], w.keys[to] = 0, w.keys[n]+w.keys[to]
		case MoveKeys:
			w.must(w.open[n] && to.Slots.Has(slot), s)
			w.keys[n], w.keys[to] = 0, w.keys[n]+w.keys[to]
		}
	}
}

// check verifies that the slot has one owner, which has all keys.
func (w *slotModel) check(keys int, steps []Step) {
	w.t.Helper()
	owners, kept := 0, 0
	for _, n := range w.nodes {
		if w.open[n] {
			w.t.Fatalf("%s: %s is still open\n%+v", w.name, n.ID, steps)
		}
		if n.Slots.Has(slot) {
			owners++
			kept += w.keys[n]
		}
	}
	if owners != 1 || kept != keys {
		w.t.Fatalf("%s: %d owners with %d of %d keys\n%+v", w.name, owners, kept, keys, steps)
	}
}

// forEachState calls f with every possible state of a slot on three masters.
func forEachState(t *testing.T, f func(w *slotModel, keys int)) {
	const owns, open, counts = 2, 5, 2 // open: stable, or migrating to or importing from either other master
	const states = owns * open * counts
	for code := range states * states * states {
		w := &slotModel{t: t, keys: make(map[*Node]int), open: make(map[*Node]bool)}
		keys, rest := 0, code
		for i := range 3 {
			n := &Node{ID: fmt.Sprint("node", i)}
			w.nodes = append(w.nodes, n)
			if rest%owns == 1 {
				n.Slots.Add(slot)
			}
			rest /= owns
			direction := rest % open
			other := OpenSlot{slot, fmt.Sprint("node", (i+1+direction%2)%3)}
			if direction == 1 || direction == 2 {
				n.Migrating = []OpenSlot{other}
			} else if direction > 2 {
				n.Importing = []OpenSlot{other}
			}
			w.open[n] = direction > 0
			rest /= open
			w.keys[n] = rest % counts * (i + 1)
			keys += w.keys[n]
			rest /= counts
			w.name += fmt.Sprintf("[owns %t, %d keys, to %v, from %v]", n.Slots.Has(slot), w.keys[n], n.Migrating, n.Importing)
		}
		f(w, keys)
	}
}

func TestFixOpen(t *testing.T) {
	forEachState(t, func(w *slotModel, keys int) {
		if len(Open(w.nodes)) == 0 {
			return
		}
		steps := FixOpen(slot, w.holders())
		isOwned := slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.Slots.Has(slot) })
		if holders := Owners(slot, w.holders()); !isOwned && len(holders) > 1 {
			if len(steps) != 1 || steps[0].Action != Print {
				t.Fatalf("%s: the plan guesses which keys are current", w.name)
			}
			holders[0].Slots.Add(slot) // the operator's choice
			steps = FixOpen(slot, w.holders())
		}
		for _, s := range steps {
			if isOwned && s.Action == ForceOwner && !s.Node.Slots.Has(slot) {
				t.Fatalf("%s: the slot goes to a master whose keys may be outdated", w.name)
			}
		}
		w.runSteps(steps)
		if slices.ContainsFunc(steps, func(s Step) bool { return strings.Contains(s.Text, "may be outdated") }) {
			w.runSteps(FixOwners(slot, w.holders()))
		}
		w.check(keys, steps)
	})
}

func TestFixOwnersAndCover(t *testing.T) {
	forEachState(t, func(w *slotModel, keys int) {
		if len(Open(w.nodes)) > 0 {
			return
		}
		var steps []Step
		switch owned := slices.ContainsFunc(w.nodes, func(n *Node) bool { return n.Slots.Has(slot) }); {
		case !owned && len(Owners(slot, w.holders())) > 1:
			return // the operator chooses the owner
		case !owned:
			var slots Slots
			slots.Add(slot)
			steps = Cover(&slots, map[int][]Holder{slot: w.holders()}, func(int) *Node { return w.nodes[1] })
		case len(Owners(slot, w.holders())) > 1:
			steps = FixOwners(slot, w.holders())
			if slices.ContainsFunc(steps, func(s Step) bool { return s.Action == ForceOwner && !s.Node.Slots.Has(slot) }) {
				t.Fatal("the slot goes to a master whose keys may be outdated")
			}
		default:
			return
		}
		w.runSteps(steps)
		w.check(keys, steps)
	})
}

// Rolling the migration back would hide the target's keys from clients until they have moved.
func TestFixOpenCompletesMigrationBeforeOtherImports(t *testing.T) {
	source := &Node{ID: "source", Migrating: []OpenSlot{{slot, "target"}}}
	target := &Node{ID: "target", Importing: []OpenSlot{{slot, "source"}}}
	other := &Node{ID: "other", Importing: []OpenSlot{{slot, "source"}}}
	source.Slots.Add(slot)
	steps := FixOpen(slot, []Holder{{other, 1}, {source, 5}, {target, 5}})
	steps = slices.DeleteFunc(steps, func(s Step) bool { return s.Action == Print })
	want := []Step{
		{Action: MoveSlot, Slot: slot, Node: source, To: target},
		{Action: MoveKeys, Slot: slot, Node: other, To: target},
		{Action: SetStable, Slot: slot, Node: other},
	}
	if !slices.Equal(steps, want) {
		t.Errorf("got %+v, want %+v", steps, want)
	}
}

// Any other repair would hide some keys from clients while it runs.
func TestFixOpenCompletesMigration(t *testing.T) {
	source := &Node{ID: "source", Migrating: []OpenSlot{{slot, "target"}}}
	target := &Node{ID: "target", Importing: []OpenSlot{{slot, "source"}}}
	source.Slots.Add(slot)
	for _, moved := range []int{0, 1, 9, 10} {
		steps := FixOpen(slot, []Holder{{source, 10 - moved}, {target, moved}, {&Node{ID: "bystander"}, moved % 2}})
		steps = slices.DeleteFunc(steps, func(s Step) bool { return s.Action == Print })
		if !slices.Equal(steps, []Step{{Action: MoveSlot, Slot: slot, Node: source, To: target}}) {
			t.Errorf("after %d keys have moved: %+v", moved, steps)
		}
	}
}
