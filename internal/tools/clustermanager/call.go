package clustermanager

import (
	"fmt"
	"strconv"
	"strings"

	"vermilion/internal/tools/clustermanager/plan"
)

// call implements the call subcommand. It sends a command to all nodes and prints their replies.
func (m *Manager) call() error {
	if err := m.load(m.Args[:1]); err != nil {
		return err
	}
	command := m.Args[1:]
	m.logf(plan.Info, ">>> Calling")
	fmt.Fprintf(m.Out, " %s\n", strings.Join(command, " "))
	var result error
	for _, n := range m.nodes {
		if (m.OnlyMasters && n.IsReplica()) || (m.OnlyReplicas && !n.IsReplica()) {
			continue
		}
		m.conns[n].Send(command...)
		v, err := m.conns[n].Reply()
		if m.FailOnError && (err != nil || v.IsError()) {
			result = errReported
		}
		if err != nil {
			fmt.Fprintf(m.Out, "%s: Failed!\n", n.Addr())
		} else {
			fmt.Fprintf(m.Out, "%s: %s\n", n.Addr(), m.Format(v))
		}
	}
	return result
}

// setTimeout implements the set-timeout subcommand. It sets cluster-node-timeout on all nodes and rewrites their
// configuration files.
func (m *Manager) setTimeout() error {
	const minMs = 100
	if ms, _ := strconv.Atoi(m.Args[1]); ms < minMs {
		return stderrf("Setting a node timeout of less than %d milliseconds is a bad idea.", minMs)
	}
	if err := m.load(m.Args[:1]); err != nil {
		return err
	}
	m.logf(plan.Info, ">>> Reconfiguring node timeout in every cluster node...\n")
	failed := 0
	for _, n := range m.nodes {
		_, err := m.do(n, "CONFIG", "SET", "cluster-node-timeout", m.Args[1])
		if err == nil {
			_, err = m.do(n, "CONFIG", "REWRITE")
		}
		if err != nil {
			m.logf(plan.Error, "ERR setting node-timeout for %s: %s\n", n.Addr(), errorText(err))
			failed++
			continue
		}
		m.logf(plan.Warning, "*** New timeout set for %s\n", n.Addr())
	}
	m.logf(plan.Info, ">>> New node timeout set. %d OK, %d ERR.\n", len(m.nodes)-failed, failed)
	return nil
}
