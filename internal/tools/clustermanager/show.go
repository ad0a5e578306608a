package clustermanager

import (
	"fmt"
	"strings"

	"vermilion/internal/base/crc"
	"vermilion/internal/tools/clustermanager/plan"
)

// showNodes prints all nodes.
func (m *Manager) showNodes() {
	for _, n := range m.nodes {
		fmt.Fprintf(m.Out, "%s\n", describe(n, plan.Replicas(m.nodes, n), ""))
	}
}

// describe formats a node as two or three lines, each prefixed with indent.
func describe(n *plan.Node, replicas int, indent string) string {
	role, suffix := "M", ""
	if n.IsReplica() {
		role, suffix = "S", fmt.Sprintf("\n%s   replicates %s", indent, n.Master)
	} else if replicas > 0 {
		suffix = fmt.Sprintf("\n%s   %d additional replica(s)", indent, replicas)
	}
	return fmt.Sprintf("%s%s: %s %s\n%[1]s   slots:%[5]s (%[6]d slots) %[7]s%[8]s", indent, role, n.ID, n.Addr(),
		n.Slots.String(), n.Slots.Len(), strings.Join(n.Flags, ","), suffix)
}

// info implements the info subcommand. It prints a line for each master, and the totals.
func (m *Manager) info() error {
	if err := m.load(m.Args); err != nil {
		return err
	}
	return m.showMasters()
}

func (m *Manager) showMasters() error {
	masters, keys := plan.Masters(m.nodes), 0
	for _, n := range masters {
		v, err := m.do(n, "DBSIZE")
		if err != nil {
			return err
		}
		fmt.Fprintf(m.Out, "%s (%.8s...) -> %d keys | %d slots | %d slaves.\n", n.Addr(), n.ID, v.Int, n.Slots.Len(),
			plan.Replicas(m.nodes, n))
		keys += int(v.Int)
	}
	m.logf(plan.Success, "[OK] %d keys in %d masters.\n", keys, len(masters))
	fmt.Fprintf(m.Out, "%.2f keys per slot on average.\n", float32(keys)/crc.Slots)
	return nil
}
