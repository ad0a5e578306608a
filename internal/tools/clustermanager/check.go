package clustermanager

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/base/crc"
	"vermilion/internal/tools/clustermanager/plan"
)

// runCheck implements the check subcommand.
func (m *Manager) runCheck() error {
	if err := m.load(m.Args); err != nil {
		return err
	}
	if err := m.showMasters(); err != nil {
		m.printError(err)
	}
	if !m.durable {
		return m.check(true)
	}
	if m.repair {
		m.logf(plan.Warning, "*** A durable cluster completes its migrations by itself, so this is only a check.\n")
		m.repair = false
	}
	err := m.check(true)
	return cmp.Or(m.checkGroups(), err)
}

// fix implements the fix subcommand, which is a check that also repairs the problems it finds.
func (m *Manager) fix() error {
	m.repair = true
	return m.runCheck()
}

// reportProblem prints and counts a problem with the cluster.
func (m *Manager) reportProblem(format string, args ...any) {
	m.problems++
	m.logf(plan.Error, format, args...)
}

// check checks the cluster, and repairs it if m.repair is set. It returns errReported if problems remain. If listNodes
// is set, it also prints the nodes.
func (m *Manager) check(listNodes bool) error {
	m.logf(plan.Info, ">>> Performing Cluster Check (using node %s)\n", m.nodes[0].Addr())
	if listNodes {
		m.showNodes()
	}
	healthy := m.awaitConsistent(3 * time.Second)
	if healthy {
		m.logf(plan.Success, "[OK] All nodes agree about slots configuration.\n")
	} else {
		m.reportProblem("[ERR] Nodes don't agree about configuration!\n")
	}

	m.logf(plan.Info, ">>> Check for open slots...\n")
	closed := true
	if len(m.findOpen()) > 0 {
		closed = m.repair && m.succeeded(m.closeSlots())
		healthy = closed
		if closed {
			// let the change spread, so that the next repair is planned on a stable configuration
			m.awaitConsistent(3 * time.Second)
		}
	}

	m.logf(plan.Info, ">>> Check slots coverage...\n")
	if uncovered := plan.Uncovered(m.nodes); uncovered.Len() == 0 {
		m.logf(plan.Success, "[OK] All %d slots covered.\n", crc.Slots)
	} else {
		m.reportProblem("[ERR] Not all %d slots are covered by nodes.\n\n", crc.Slots)
		healthy = m.repair && m.succeeded(m.cover())
		// nodes refuse to migrate keys while any slot is uncovered, so the open slots may be repairable only now
		if healthy && !closed {
			healthy = m.succeeded(m.retryCloseSlots())
		}
	}

	if m.SearchOwners {
		m.logf(plan.Info, ">>> Check for multiple slot owners...\n")
		healthy = m.succeeded(m.searchOwners()) && healthy
	}
	if !healthy {
		return errReported
	}
	return nil
}

// succeeded reports whether err is nil. It prints err unless it has already been reported.
func (m *Manager) succeeded(err error) bool {
	if err != nil && err != errReported { //nolint:errorlint // a wrapper adds text that is yet to be printed
		m.printError(err)
	}
	return err == nil
}

// poll calls cond until it returns true or the timeout elapses, and reports whether cond returned true. It is used to
// wait for configuration changes to spread through the cluster.
func (m *Manager) poll(timeout time.Duration, cond func() bool) bool {
	m.Out.Flush()
	for start := time.Now(); !cond(); time.Sleep(100 * time.Millisecond) {
		if time.Since(start) > timeout {
			return false
		}
	}
	return true
}

// awaitConsistent waits until all nodes agree on the slot owners, and reports whether they agreed before the timeout.
func (m *Manager) awaitConsistent(timeout time.Duration) bool {
	return m.poll(timeout, func() bool { agree, _ := m.isConsistent(); return agree })
}

// isConsistent reports whether all nodes agree on the slot owners.
func (m *Manager) isConsistent() (bool, error) {
	return m.compareViews(func([]*plan.Node) bool { return true })
}

// allJoined reports whether all nodes know each other and agree on the slot owners.
func (m *Manager) allJoined() (bool, error) {
	return m.compareViews(func(view []*plan.Node) bool { return plan.Knows(view, m.nodes) })
}

// compareViews fetches each node's view of the cluster with CLUSTER NODES. It reports whether all views agree on the
// slot owners and accept returns true for each view.
func (m *Manager) compareViews(accept func(view []*plan.Node) bool) (bool, error) {
	signature := ""
	for i, n := range m.nodes {
		view, _, err := m.view(n)
		if err != nil {
			return false, err
		}
		if !accept(view) || (i > 0 && plan.Signature(view) != signature) {
			return false, nil
		}
		signature = plan.Signature(view)
	}
	return true, nil
}

// findOpen prints and returns the open slots: those in migrating or importing state.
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
			m.reportProblem("[WARNING] Node %s has slots in %s state %s.\n", n.Addr(), list.state, joinInts(slots))
		}
	}
	open := plan.Open(m.nodes)
	if len(open) > 0 {
		m.logf(plan.Error, "[WARNING] The following slots are open: %s.\n", joinInts(open))
	}
	return open
}

func joinInts(slots []int) string {
	var list []string
	for _, slot := range slots {
		list = append(list, strconv.Itoa(slot))
	}
	return strings.Join(list, ",")
}

// beginRepair reloads the nodes. It refuses repairs while masters are unreachable, because the slots and keys of those
// masters are unknown.
func (m *Manager) beginRepair() error {
	if err := m.reload(); err != nil {
		return err
	}
	switch {
	case len(plan.Masters(m.nodes)) == 0:
		return failf("[ERR] No master can be reached. Impossible to fix.")
	case len(m.unreachable) > 0 && !m.FixUnreachable:
		m.logf(plan.Warning, "*** %d masters cannot be reached. Fixing now would give their slots to others, and "+
			"their data could be lost.\n"+
			"*** If that is what you want, use --cluster-fix-with-unreachable-masters.\n", len(m.unreachable))
		return errReported
	}
	if err := m.checkReplicas(); err != nil {
		return err
	}
	for _, n := range m.unreachable {
		if n.Slots.Len() > 0 { // a replica that had replaced it would have its slots, and its keys
			m.abandoned = append(m.abandoned, n.ID)
		}
	}
	return nil
}

// checkReplicas fails if a running node may have the keys of a master that is gone. A repair would hide those keys or
// make the node delete them.
func (m *Manager) checkReplicas() error {
	var orphans strings.Builder
	for _, n := range m.replicas {
		if !n.IsReplica() && n.Slots.Len() > 0 {
			return failf("[ERR] %s has become a master, but %s still lists it as a replica. "+
				"Fix again when the failover is complete.", n.Addr(), m.nodes[0].Addr())
		}
		if n.IsReplica() && plan.ByID(m.nodes, n.Master) == nil {
			fmt.Fprintf(&orphans, "    %s, replica of %s\n", n.Addr(), n.Master)
		}
	}
	if uncovered := plan.Uncovered(m.nodes); orphans.Len() == 0 || uncovered.Len() == 0 {
		return nil
	}
	return failf("[ERR] These replicas have lost their master, and may have the keys of the uncovered slots:\n%s"+
		"To keep the keys, run CLUSTER FAILOVER TAKEOVER on one replica of each master. The others then replace their "+
		"data with its data, so choose the most current one: compare slave_repl_offset and the keys in INFO. "+
		"To give up the keys, shut the replicas down. If another server has taken the address of a replica, remove "+
		"that replica with CLUSTER FORGET. Then fix again.", orphans.String())
}

// closeSlots repairs slots that were left in migrating or importing state.
func (m *Manager) closeSlots() error {
	if err := m.beginRepair(); err != nil {
		return err
	}
	open := plan.Open(m.nodes)
	holders, err := m.countKeys(open...)
	if err != nil {
		return err
	}
	repairs := make([][]plan.Step, len(open))
	for i, slot := range open {
		if err := plan.CheckTarget(slot, holders[slot], m.abandoned); err != nil {
			return failf("[ERR] %s", err)
		}
		repairs[i] = plan.FixOpen(slot, holders[slot])
	}
	if err := m.reviewRepair(slices.Concat(repairs...)); err != nil {
		return err
	}
	for i, slot := range open {
		if err := m.checkCanceled(); err != nil {
			return err
		}
		m.logf(plan.Info, ">>> Fixing open slot %d\n", slot)
		if err := m.runSteps(repairs[i]); err != nil {
			return err
		}
	}
	return nil
}

// retryCloseSlots retries closeSlots after the uncovered slots have been assigned. It first waits for the nodes to
// agree, because a node migrates no keys until it sees that every slot is covered. A node may learn this only from the
// next ping, up to half of cluster-node-timeout later.
func (m *Manager) retryCloseSlots() error {
	m.awaitConsistent(30 * time.Second)
	return m.closeSlots()
}

// A coverage describes the uncovered slots.
type coverage struct {
	holders map[int][]plan.Holder
	kinds   [3]plan.Slots // the slots in which no master, one master, or several masters have keys
}

// loadCoverage begins a repair, and finds the slots that are uncovered now.
func (m *Manager) loadCoverage() (*coverage, error) {
	if err := m.beginRepair(); err != nil {
		return nil, err
	}
	uncovered := plan.Uncovered(m.nodes)
	holders, err := m.countKeys(slices.Collect(uncovered.All())...)
	if err != nil {
		return nil, err
	}
	c := &coverage{holders: holders}
	for slot, masters := range holders {
		c.kinds[min(2, len(plan.Owners(slot, masters)))].Add(slot)
	}
	return c, nil
}

// cover assigns uncovered slots to masters, after confirmation by the user.
func (m *Manager) cover() error {
	c, err := m.loadCoverage()
	if err != nil {
		return err
	}
	m.logf(plan.Info, ">>> Fixing slots coverage...\n")
	fixed := false
	for i, kind := range []struct{ what, question string }{
		{"have no keys across the cluster", "Fix these slots by covering with a random node?"},
		{"have keys in just one node", "Fix these slots by covering with those nodes?"},
	} {
		if c.kinds[i].Len() == 0 {
			continue
		}
		fmt.Fprintf(m.Out, "The following uncovered slots %s:\n%s\n", kind.what, c.kinds[i].String())
		steps := m.coverAll(&c.kinds[i], c.holders)
		accepted, err := m.confirmCover(steps, kind.question)
		if err != nil {
			return err
		}
		if !accepted {
			continue
		}
		if err := m.runCover(steps); err != nil {
			return err
		}
		fixed = true
		if c, err = m.loadCoverage(); err != nil {
			return err
		}
	}
	if c.kinds[2].Len() > 0 {
		return failf("[ERR] The following uncovered slots have keys in multiple nodes:\n%s\n"+
			"Run CLUSTER ADDSLOTS on the master that last served them. Then move the others' keys to it with "+
			"fix --cluster-search-multiple-owners, or delete them with TRIMSLOTS if you know that they are outdated. "+
			"After an interrupted migration, the keys on both nodes are current.", c.kinds[2].String())
	}
	if !fixed {
		return errReported
	}
	return nil
}

// confirmCover reports whether the user accepts the steps. It fails if they have become stale.
func (m *Manager) confirmCover(steps []plan.Step, question string) (bool, error) {
	if m.Watcher != nil {
		return true, m.review(steps)
	}
	if accepted, err := m.confirm(question); !accepted {
		return false, err
	}
	return true, m.checkTopology()
}

// runCover runs the steps of coverAll. It can be canceled between two slots.
func (m *Manager) runCover(steps []plan.Step) error {
	for _, s := range steps {
		if s.Action == plan.ForceOwner {
			if err := m.checkCanceled(); err != nil {
				return err
			}
		}
		if err := m.runStep(s); err != nil {
			return err
		}
	}
	return nil
}

// coverAll plans the assignment of slots to masters. Adjacent slots without keys go to the same random master.
func (m *Manager) coverAll(slots *plan.Slots, holders map[int][]plan.Holder) []plan.Step {
	masters := plan.Masters(m.nodes)
	var chosen *plan.Node
	return plan.Cover(slots, holders, func(slot int) *plan.Node {
		if chosen == nil || !slots.Has(slot-1) { // a new range begins
			chosen = masters[rand.IntN(len(masters))]
		}
		return chosen
	})
}

// searchOwners finds the slots that have several owners or keys on several masters, and repairs them if m.repair is
// set.
func (m *Manager) searchOwners() error {
	if m.repair {
		if err := m.beginRepair(); err != nil {
			return err
		}
	}
	all := make([]int, crc.Slots)
	for slot := range all {
		all[slot] = slot
	}
	holders, err := m.countKeys(all...)
	if err != nil {
		return err
	}
	var found []int
	for _, slot := range all {
		owners := plan.Owners(slot, holders[slot])
		if len(owners) < 2 {
			continue
		}
		m.logf(plan.Error, "[WARNING] Slot %d has %d owners:\n", slot, len(owners))
		for _, n := range owners {
			m.logf(plan.Error, "    %s\n", n.Addr())
		}
		found = append(found, slot)
	}
	if len(found) > 0 {
		if !m.repair {
			return errReported
		}
		if err := m.fixOwners(found, holders); err != nil {
			return err
		}
	}
	m.logf(plan.Success, "[OK] No multiple owners found.\n")
	return nil
}

// fixOwners moves the keys of each slot to its owner. It refuses slots that are still uncovered or open, because the
// earlier repairs have left the decision about those to the user.
func (m *Manager) fixOwners(slots []int, holders map[int][]plan.Holder) error {
	undecided := plan.Uncovered(m.nodes)
	for _, slot := range plan.Open(m.nodes) {
		undecided.Add(slot)
	}
	var repairs []plan.Step
	for _, slot := range slots {
		if undecided.Has(slot) {
			return failf("[ERR] Slot %d is still uncovered or open. Resolve that first, as described above.", slot)
		}
		repairs = append(repairs, plan.FixOwners(slot, holders[slot])...)
	}
	if err := m.reviewRepair(repairs); err != nil {
		return err
	}
	if err := m.runSteps(repairs); err != nil {
		m.logf(plan.Error, "Failed to fix multiple owners\n")
		return err
	}
	return nil
}
