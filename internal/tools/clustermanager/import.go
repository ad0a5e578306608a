package clustermanager

import (
	"fmt"
	"strconv"

	"vermilion/internal/base/crc"
	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
	"vermilion/internal/tools/remote"
)

// importKeys implements the import subcommand, which migrates the keys of a standalone server into the cluster.
func (m *Manager) importKeys() error {
	clusterHost, clusterPort, err := parseAddress(m.Args)
	if err != nil {
		return err
	}
	if m.From == "" {
		return stderrf("[ERR] Option '--cluster-from' is required for subcommand 'import'.")
	}
	host, port, err := parseAddress([]string{m.From})
	if err != nil {
		return stderrf("[ERR] Invalid --cluster-from host: it must be host:port, as in 10.0.0.1:6379")
	}
	m.logf(plan.Info, ">>> Importing data from %s:%d to cluster %s:%d\n", host, port, clusterHost, clusterPort)
	if err := m.loadFrom(clusterHost, clusterPort); err != nil {
		return err
	}
	if err := m.check(true); err != nil {
		return err
	}
	source, err := m.connect(m.DialSource, host, port, m.FromUser, m.FromPass)
	if err != nil {
		return err
	}
	enabled, err := m.isClusterNode(source)
	if err != nil {
		return err
	}
	if enabled {
		return failf("[ERR] The source node should not be a cluster node.")
	}
	keys, err := m.do(source, "DBSIZE")
	if err != nil {
		return err
	}
	m.logf(plan.Warning, "*** Importing %d keys from DB 0\n", keys.Int)
	return m.importFrom(source)
}

// importFrom scans the source server and migrates each key to the master that owns its slot.
func (m *Manager) importFrom(source *plan.Node) error {
	var owners [crc.Slots]*plan.Node
	for _, n := range m.nodes { // the cluster check has verified that every slot has an owner
		for slot := range n.Slots.All() {
			owners[slot] = n
		}
	}
	options := m.migrateAuth()
	if m.Copy {
		options = append(options, "COPY")
	}
	if m.Replace {
		options = append(options, "REPLACE")
	}
	do := func(args ...string) (resp.Value, error) { return m.do(source, args...) }
	var scan remote.CompleteScan
	for cursor := "0"; ; {
		page, err := scan.Step(do, cursor, "COUNT", "1000")
		if err != nil {
			return err
		}
		if len(page.Elems) != 2 {
			return failf("[ERR] Node %s sent an invalid reply to SCAN", source.Addr())
		}
		for _, key := range stringsOf(page.Elems[1]) {
			target := owners[crc.Slot([]byte(key))]
			fmt.Fprintf(m.Out, "Migrating %s to %s: ", key, target.Addr())
			args := []string{"MIGRATE", announcedHost(target), strconv.Itoa(target.Port), key, "0",
				strconv.Itoa(m.TimeoutMs)}
			if _, err := m.do(source, append(args, options...)...); err != nil {
				return err
			}
			m.logf(plan.Success, "OK\n")
		}
		m.Out.Flush()
		cursor = page.Elems[0].Str
		if cursor == "0" {
			return nil
		}
	}
}
