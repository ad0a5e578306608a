package clustermanager

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/tools/clustermanager/plan"
)

// runCheck is the command check.
func (m *Manager) runCheck() error {
	if err := m.load(m.Args); err != nil {
		return err
	}
	if err := m.showMasters(); err != nil {
		m.tell(err)
	}
	return m.check(true)
}

// fix is the command: a check that mends what it finds.
func (m *Manager) fix() error {
	m.mend = true
	return m.runCheck()
}

// problem tells and counts something that is wrong with the cluster.
func (m *Manager) problem(format string, args ...any) {
	m.problems++
	m.say(plan.Error, format, args...)
}

// check looks for what is wrong with the cluster, and mends it if that is wanted. It returns errTold if something is
// left. It may list the nodes, too.
func (m *Manager) check(list bool) error {
	m.say(plan.Info, ">>> Performing Cluster Check (using node %s)\n", m.nodes[0].Addr())
	if list {
		m.showNodes()
	}
	healthy := m.settled(3 * time.Second)
	if healthy {
		m.say(plan.Success, "[OK] All nodes agree about slots configuration.\n")
	} else {
		m.problem("[ERR] Nodes don't agree about configuration!\n")
	}

	m.say(plan.Info, ">>> Check for open slots...\n")
	closed := true
	if open := m.findOpen(); len(open) > 0 {
		closed = m.mend && m.mended(m.closeSlots(open))
		healthy = closed
		if closed {
			m.settled(3 * time.Second) // else what comes next is planned for a cluster that is changing
		}
	}

	m.say(plan.Info, ">>> Check slots coverage...\n")
	if uncovered := plan.Uncovered(m.nodes); uncovered.Len() == 0 {
		m.say(plan.Success, "[OK] All %d slots covered.\n", crc.Slots)
	} else {
		m.problem("[ERR] Not all %d slots are covered by nodes.\n\n", crc.Slots)
		healthy = m.mend && m.mended(m.cover(uncovered))
		if healthy && !closed { // Nodes refuse to move keys while a slot is not covered.
			healthy = m.mended(m.closeAgain())
		}
	}

	if m.SearchOwners {
		m.say(plan.Info, ">>> Check for multiple slot owners...\n")
		healthy = m.mended(m.searchOwners()) && healthy
	}
	if !healthy {
		return errTold
	}
	return nil
}

// mended tells err, if there is one.
func (m *Manager) mended(err error) bool {
	if err != nil && err != errTold {
		m.tell(err)
	}
	return err == nil
}

// settle waits until ok is true, or the limit has passed. Nodes need a moment to tell each other what has changed.
func (m *Manager) settle(limit time.Duration, ok func() bool) bool {
	m.Out.Flush()
	for start := time.Now(); !ok(); time.Sleep(100 * time.Millisecond) {
		if time.Since(start) > limit {
			return false
		}
	}
	return true
}

// settled waits until all nodes agree, or the limit has passed, and reports whether they do.
func (m *Manager) settled(limit time.Duration) bool {
	return m.settle(limit, func() bool { agree, _ := m.agree(); return agree })
}

// agree reports whether all nodes name the same owners of slots.
func (m *Manager) agree() (bool, error) {
	return m.compareViews(func([]*plan.Node) bool { return true })
}

// joined is agree among nodes that also have met each other.
func (m *Manager) joined() (bool, error) {
	return m.compareViews(func(view []*plan.Node) bool { return plan.Knows(view, m.nodes) })
}

func (m *Manager) compareViews(accept func(view []*plan.Node) bool) (bool, error) {
	signature := ""
	for i, n := range m.nodes {
		view, _, err := m.view(n)
		if err != nil {
			return false, err
		}
		if !accept(view) || i > 0 && plan.Signature(view) != signature {
			return false, nil
		}
		signature = plan.Signature(view)
	}
	return true, nil
}

// findOpen tells and returns the slots that are on their way between nodes.
func (m *Manager) findOpen() []int {
	for _, n := range m.nodes {
		for _, list := range []struct {
			open  []plan.OpenSlot
			state string
		}{{n.Migrating, "migrating"}, {n.Importing, "importing"}} {
			if len(list.open) == 0 {
				continue
			}
			var slots []int
			for _, o := range list.open {
				slots = append(slots, o.Slot)
			}
			m.problem("[WARNING] Node %s has slots in %s state %s.\n", n.Addr(), list.state, join(slots))
		}
	}
	open := plan.Open(m.nodes)
	if len(open) > 0 {
		m.say(plan.Error, "[WARNING] The following slots are open: %s.\n", join(open))
	}
	return open
}

func join(slots []int) string {
	var list []string
	for _, slot := range slots {
		list = append(list, strconv.Itoa(slot))
	}
	return strings.Join(list, ",")
}

// safe refuses to mend while masters are missing, whose slots and keys are unknown.
func (m *Manager) safe() error {
	switch {
	case len(plan.Masters(m.nodes)) == 0:
		return failf("[ERR] No master can be reached. Impossible to fix.")
	case m.unreachable > 0 && !m.FixUnreachable:
		m.say(plan.Warning, "*** %d masters cannot be reached. Fixing now would give their slots to others, and their data could be lost.\n"+
			"*** If that is what you want, use --cluster-fix-with-unreachable-masters.\n", m.unreachable)
		return errTold
	}
	return nil
}

// closeSlots mends slots that were left open.
func (m *Manager) closeSlots(open []int) error {
	if err := m.safe(); err != nil {
		return err
	}
	holders, err := m.countKeys(open...)
	if err != nil {
		return err
	}
	repairs := make([][]plan.Step, len(open))
	for i, slot := range open {
		repairs[i] = plan.MendOpen(slot, holders[slot])
	}
	if err := m.review(slices.Concat(repairs...)); err != nil {
		return err
	}
	for i, slot := range open {
		if err := m.next(); err != nil {
			return err
		}
		m.say(plan.Info, ">>> Fixing open slot %d\n", slot)
		if err := m.carryOut(repairs[i]); err != nil {
			return err
		}
	}
	return nil
}

// closeAgain is closeSlots for the slots that are still open after others were covered. A node moves no keys until it
// has heard that every slot is covered, which at the latest comes with a ping after half of cluster-node-timeout.
func (m *Manager) closeAgain() error {
	m.settled(30 * time.Second)
	if err := m.load(m.Args); err != nil {
		return err
	}
	return m.closeSlots(plan.Open(m.nodes))
}

// cover gives slots without an owner to masters, as far as the user agrees.
func (m *Manager) cover(uncovered plan.Slots) error {
	if err := m.safe(); err != nil {
		return err
	}
	m.say(plan.Info, ">>> Fixing slots coverage...\n")
	holders, err := m.countKeys(slices.Collect(uncovered.All())...)
	if err != nil {
		return err
	}
	// By how many masters have keys in them: none, one, several.
	var kinds [3]plan.Slots
	for slot, masters := range holders {
		kinds[min(2, len(plan.Owners(slot, masters)))].Add(slot)
	}
	fixed := 0
	for i, kind := range []struct{ what, question string }{
		{"have no keys across the cluster", "Fix these slots by covering with a random node?"},
		{"have keys in just one node", "Fix these slots by covering with those nodes?"},
		{"have keys in multiple nodes", "Fix these slots by moving keys into a single node?"},
	} {
		if kinds[i].Len() == 0 {
			continue
		}
		fmt.Fprintf(m.Out, "The following uncovered slots %s:\n%s\n", kind.what, kinds[i].String())
		steps := m.coverAll(&kinds[i], holders)
		if m.Watcher != nil {
			if err := m.review(steps); err != nil {
				return err
			}
		} else if !m.confirm(kind.question) {
			continue
		}
		for _, s := range steps {
			if s.Action == plan.Own && i < 2 { // the keys of other slots have to follow
				if err := m.next(); err != nil {
					return err
				}
			}
			if err := m.step(s); err != nil {
				return err
			}
		}
		fixed += kinds[i].Len()
	}
	if fixed == 0 {
		return errTold
	}
	return nil
}

// coverAll gives slots to masters: neighbouring slots without keys go to the same one.
func (m *Manager) coverAll(slots *plan.Slots, holders map[int][]plan.Holder) []plan.Step {
	masters := plan.Masters(m.nodes)
	var chosen *plan.Node
	return plan.Cover(slots, holders, func(slot int) *plan.Node {
		if chosen == nil || !slots.Has(slot-1) { // neighbours stay together
			chosen = masters[rand.IntN(len(masters))]
		}
		return chosen
	})
}

// searchOwners looks at every slot in every master for slots that several have, or have keys in.
func (m *Manager) searchOwners() error {
	all := make([]int, crc.Slots)
	for slot := range all {
		all[slot] = slot
	}
	holders, err := m.countKeys(all...)
	if err != nil {
		return err
	}
	found := 0
	for _, slot := range all {
		owners := plan.Owners(slot, holders[slot])
		if len(owners) < 2 {
			continue
		}
		m.say(plan.Error, "[WARNING] Slot %d has %d owners:\n", slot, len(owners))
		for _, n := range owners {
			m.say(plan.Error, "    %s\n", n.Addr())
		}
		if !m.mend {
			found++
			continue
		}
		if err := m.carryOut(plan.MendOwners(slot, holders[slot])); err != nil {
			m.say(plan.Error, "Failed to fix multiple owners for slot %d\n", slot)
			return err
		}
	}
	if found > 0 {
		return errTold
	}
	m.say(plan.Success, "[OK] No multiple owners found.\n")
	return nil
}
