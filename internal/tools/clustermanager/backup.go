package clustermanager

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"vermilion/internal/base/fsys"
	"vermilion/internal/tools/clustermanager/plan"
)

// backup implements the backup subcommand. It saves an RDB snapshot of each master and a description of the cluster in
// a directory.
func (m *Manager) backup() error {
	dir := m.Args[1]
	if err := m.load(m.Args[:1]); err != nil {
		return err
	}
	problems := 0
	if m.check(true) != nil {
		problems = m.problems
	}
	var nodes []string
	for _, n := range m.nodes {
		nodes = append(nodes, nodeJSON(n, problems))
		if n.IsReplica() {
			continue
		}
		m.logf(plan.Info, ">>> Node %s -> Saving RDB...\n", n.Addr())
		m.Out.Flush()
		name := fmt.Sprintf("redis-node-%s-%d-%s.rdb", n.Host, n.Port, n.ID)
		if !m.SaveRDB(m.conns[n], filepath.Join(dir, name)) {
			return errReported
		}
	}
	path := strings.TrimSuffix(dir, "/") + "/nodes.json"
	m.logf(plan.Info, "Saving cluster configuration to: %s\n", path)
	list := "[\n" + strings.Join(nodes, ",\n") + "\n]"
	if err := os.WriteFile(path, []byte(list), fsys.DataFileMode); err != nil {
		return failf("Could not save nodes to: %s\n[ERR] Failed to back cluster!", path)
	}
	if problems > 0 {
		m.logf(plan.Warning, "*** The cluster has problems: review them before you restore this backup.\n")
	}
	m.logf(plan.Success, "[OK] Backup created into: %s\n", dir)
	return nil
}

// nodeJSON returns a node's entry in nodes.json. problems is the number of problems that the cluster check found.
func nodeJSON(n *plan.Node, problems int) string {
	master := "null"
	if n.IsReplica() {
		master = `"` + n.Master + `"`
	}
	fields := []string{
		`"name": "` + n.ID + `"`,
		`"host": "` + n.Host + `"`,
		fmt.Sprintf(`"port": %d`, n.Port),
		`"replicate": ` + master,
		`"slots": [` + n.Slots.JSON() + `]`,
		fmt.Sprintf(`"slots_count": %d`, n.Slots.Len()),
		`"flags": "` + strings.Join(n.Flags, ",") + `"`,
		fmt.Sprintf(`"current_epoch": %d`, n.Epoch),
	}
	if problems > 0 {
		fields = append(fields, fmt.Sprintf(`"cluster_errors": %d`, problems))
	}
	if len(n.Migrating) > 0 {
		fields = append(fields, `"migrating": {`+openJSON(n.Migrating)+`}`)
	}
	if len(n.Importing) > 0 {
		fields = append(fields, `"importing": {`+openJSON(n.Importing)+`}`)
	}
	return "  {\n    " + strings.Join(fields, ",\n    ") + "\n  }"
}

func openJSON(open []plan.OpenSlot) string {
	var pairs []string
	for _, o := range open {
		pairs = append(pairs, fmt.Sprintf(`"%d": "%s"`, o.Slot, o.Other))
	}
	return strings.Join(pairs, ",")
}
