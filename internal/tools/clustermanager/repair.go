package clustermanager

import (
	"slices"

	"vermilion/internal/tools/clustermanager/plan"
	"vermilion/internal/tools/remote"
)

// reviewRepair is like review, but also needs the user's decision if the steps would overwrite keys, or move keys to a
// master that may evict keys for them. Unlike in a resharding, the user has not chosen that master. How much memory the
// keys will take there is unknown.
func (m *Manager) reviewRepair(steps []plan.Step) error {
	if err := m.reviewDuplicates(steps); err != nil {
		return err
	}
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
