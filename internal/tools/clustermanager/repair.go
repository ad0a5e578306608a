package clustermanager

import (
	"math"
	"slices"
	"strconv"

	"vermilion/internal/tools/clustermanager/plan"
	"vermilion/internal/tools/remote"
)

// reviewRepair is like review, but also needs the user's consent if keys move to a master that may evict keys for them.
// Unlike in a resharding, the user has not chosen that master. How much memory the keys will take there is unknown.
func (m *Manager) reviewRepair(steps []plan.Step) error {
	changes, err := m.changes(steps)
	if err != nil {
		return err
	}
	for _, n := range plan.Masters(m.nodes) {
		i := slices.IndexFunc(changes, func(c Change) bool { return c.Keys > 0 && c.To == n.Addr() })
		if i < 0 {
			continue
		}
		info, err := m.do(n, "INFO", "memory")
		if err != nil {
			return err
		}
		if !remote.ParseInfo(info.Str).Evicts() {
			continue
		}
		if m.Watcher != nil {
			changes[i].Text = "risks evictions on the target and " + changes[i].Text
		} else if err := m.confirmEviction(n); err != nil {
			return err
		}
	}
	return m.reviewChanges(changes...)
}

// confirmEviction fails unless the user accepts that master n may evict keys.
func (m *Manager) confirmEviction(n *plan.Node) error {
	m.logf(plan.Warning, "*** The repair moves keys to %s, which evicts keys if it reaches maxmemory. To rule that "+
		"out, first run CONFIG SET maxmemory-policy noeviction there.\n", n.Addr())
	return m.awaitApproval(func() (bool, error) { return m.confirm("Move the keys anyway?") })
}

// checkDuplicates fails if a key of the slot has different values on the two nodes, in the selected database.
func (m *Manager) checkDuplicates(slot int, src, dst *plan.Node) error {
	var duplicates []string
	seen := make(map[string]bool)
	for _, n := range []*plan.Node{src, dst} {
		v, err := m.do(n, "CLUSTER", "GETKEYSINSLOT", strconv.Itoa(slot), strconv.Itoa(math.MaxInt32))
		if err != nil {
			return err
		}
		for _, key := range stringsOf(v) {
			if seen[key] {
				duplicates = append(duplicates, key)
			}
			seen[key] = true
		}
	}
	for batch := range slices.Chunk(duplicates, max(1, m.Pipeline)) {
		if err := m.checkSameValues(src, dst, batch); err != nil {
			return err
		}
	}
	return nil
}
