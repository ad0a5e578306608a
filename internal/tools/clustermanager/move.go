package clustermanager

import (
	"fmt"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/tools/clustermanager/plan"
)

// runSteps executes the steps of a plan.
func (m *Manager) runSteps(steps []plan.Step) error {
	for _, s := range steps {
		if err := m.runStep(s); err != nil {
			return err
		}
	}
	return nil
}

func (m *Manager) runStep(s plan.Step) (err error) {
	switch s.Action {
	case plan.Print:
		m.logf(s.Level, "%s", s.Text)
	case plan.ForceOwner:
		if err = m.forceOwnership(s.Node, s.Slot); err == nil {
			m.reportMoved(1, 0)
		}
	case plan.SetOwner:
		return m.setSlot(s.Node, s.Slot, "NODE", s.To)
	case plan.Release:
		return m.releaseSlot(s.Node, s.To, s.Slot)
	case plan.SetStable:
		_, err = m.do(s.Node, "CLUSTER", "SETSLOT", strconv.Itoa(s.Slot), "STABLE")
	case plan.MoveSlot:
		return m.moveSlot(s.Slot, s.Node, s.To, true)
	case plan.MoveKeys:
		var multiDB bool
		if multiDB, err = m.isMultiDB(s.Node); err != nil {
			return err
		}
		m.printMove(s.Slot, s.Node, s.To)
		if err = m.moveKeys(s.Slot, s.Node, s.To, multiDB, true); err == nil {
			m.reportMoved(1, 0)
		}
		m.Out.WriteByte('\n')
	}
	return err
}

// forceOwnership makes master n the owner of a slot, regardless of any node's current view. Bumping the config epoch
// makes the other nodes accept the change.
func (m *Manager) forceOwnership(n *plan.Node, slot int) error {
	number, conn := strconv.Itoa(slot), m.conns[n]
	conn.Send("MULTI")
	conn.Send("CLUSTER", "DELSLOTS", number) // fails if the slot has no owner; that error is ignored
	conn.Send("CLUSTER", "ADDSLOTS", number)
	conn.Send("CLUSTER", "BUMPEPOCH")
	conn.Send("EXEC")
	for range 4 {
		if _, err := m.reply(n); err != nil && errorReply(err) == "" {
			return err
		}
	}
	v, err := m.reply(n)
	if err != nil {
		return err
	}
	if len(v.Elems) > 1 && v.Elems[1].IsError() {
		return &nodeError{addr: n.Addr(), text: v.Elems[1].Str, isReply: true}
	}
	n.Slots.Add(slot)
	// In a transaction, this command crashes a Valkey 9.1.0 master that has replicas.
	_, err = m.do(n, "CLUSTER", "SETSLOT", number, "STABLE")
	return err
}

// releaseSlot makes node n give up a slot to owner. The slot is left in importing state on n, so that MIGRATE can still
// move n's keys.
func (m *Manager) releaseSlot(n, owner *plan.Node, slot int) error {
	_, err := m.do(n, "CLUSTER", "DELSLOTS", strconv.Itoa(slot))
	if err != nil && !strings.Contains(errorReply(err), "already unassigned") {
		return err
	}
	if err := m.setSlot(n, slot, "NODE", owner); err != nil {
		return err
	}
	n.Slots.Remove(slot)
	return m.setSlot(n, slot, "IMPORTING", owner)
}

// printMove starts the output line for a slot move. moveKeys then appends a dot for each key.
func (m *Manager) printMove(slot int, src, dst *plan.Node) {
	fmt.Fprintf(m.Out, "Moving slot %d from %s to %s: ", slot, src.Addr(), dst.Addr())
	m.Out.Flush()
}

// moveSlot migrates a slot key by key. If verbose is set, it prints a line for the slot.
func (m *Manager) moveSlot(slot int, src, dst *plan.Node, verbose bool) error {
	multiDB, err := m.isMultiDB(src)
	if err != nil {
		return err
	}
	// retry while the target is still deleting keys left from an earlier time when it owned the slot
	m.poll(30*time.Second, func() bool {
		err = m.setSlot(dst, slot, "IMPORTING", src)
		return !strings.Contains(errorReply(err), "are still being deleted")
	})
	if err != nil {
		return err
	}
	if err := m.migrateSlot(slot, src, dst, multiDB, verbose); err != nil {
		return fmt.Errorf("%w\n*** Slot %d may be left open, with keys in both nodes. --cluster fix closes it. To "+
			"make it move the keys back, first stop the slot's clients and run CLUSTER SETSLOT %[2]d STABLE on %s",
			err, slot, src.Addr())
	}
	// Announce the new owner to the other masters. Gossip would inform them eventually, but until then they would
	// redirect clients to the old owner.
	var others []*plan.Node
	for _, n := range plan.Masters(m.nodes) {
		if n != src && n != dst {
			others = append(others, n)
		}
	}
	err = m.doAll(others, "CLUSTER", "SETSLOT", strconv.Itoa(slot), "NODE", dst.ID)
	// Ignore "Unknown node", because a master may not yet know a target that has just joined the cluster.
	if err != nil && !strings.Contains(errorReply(err), "Unknown node") {
		return err
	}
	src.Slots.Remove(slot)
	dst.Slots.Add(slot)
	m.reportMoved(1, 0)
	return nil
}

// migrateSlot moves a slot that the target is importing, without telling other nodes. multiDB is set if the nodes have
// more than one database.
func (m *Manager) migrateSlot(slot int, src, dst *plan.Node, multiDB, verbose bool) error {
	if verbose {
		m.printMove(slot, src, dst)
	}
	if err := m.setSlot(src, slot, "MIGRATING", dst); err != nil {
		return err
	}
	err := m.moveKeys(slot, src, dst, multiDB, verbose)
	if verbose {
		m.Out.WriteByte('\n')
	}
	if err != nil {
		return err
	}
	// Update the target first. If the source gave up the slot first and the target then failed, the slot would have no
	// owner.
	if err := m.setSlot(dst, slot, "NODE", dst); err != nil {
		return err
	}
	// If this was the source's last slot, the source may already have become a replica, which rejects SETSLOT. Ignore
	// that error.
	err = m.setSlot(src, slot, "NODE", dst)
	if strings.Contains(errorReply(err), "SETSLOT only with masters") {
		return nil
	}
	return err
}

// moveKeys migrates all keys of a slot, in every database if multiDB is set.
func (m *Manager) moveKeys(slot int, src, dst *plan.Node, multiDB, dots bool) error {
	return m.eachDatabase([]*plan.Node{src, dst}, multiDB, func(db int) error {
		return m.moveKeysInDB(db, slot, src, dst, dots)
	})
}

// moveKeysInDB migrates the keys of a slot in database db, which must be selected.
func (m *Manager) moveKeysInDB(db, slot int, src, dst *plan.Node, dots bool) error {
	// at least 1, because an empty result would make the slot look empty and its keys would be left behind
	count := strconv.Itoa(max(1, m.Pipeline))
	for {
		v, err := m.do(src, "CLUSTER", "GETKEYSINSLOT", strconv.Itoa(slot), count)
		if err != nil {
			return err
		}
		keys := stringsOf(v)
		if len(keys) == 0 {
			return nil
		}
		err = m.migrate(db, src, dst, keys, false)
		if strings.Contains(errorReply(err), "BUSYKEY") {
			err = m.replaceKeys(db, slot, src, dst, keys)
		}
		if err != nil {
			return err
		}
		m.reportMoved(0, len(keys))
		if dots {
			m.Out.WriteString(strings.Repeat(".", len(keys)))
		}
		m.Out.Flush()
	}
}

// migrate moves a batch of keys with one MIGRATE command.
func (m *Manager) migrate(db int, src, dst *plan.Node, keys []string, replace bool) error {
	args := []string{"MIGRATE", announcedHost(dst), strconv.Itoa(dst.Port), "", strconv.Itoa(db),
		strconv.Itoa(m.TimeoutMs)}
	if replace {
		args = append(args, "REPLACE")
	}
	args = append(append(args, m.migrateAuth()...), "KEYS")
	return m.whenClusterIsUp(func() error {
		_, err := m.do(src, append(args, keys...)...)
		return err
	})
}

// whenClusterIsUp calls fn again while it fails because the cluster is down. A node needs a moment to reach the ok
// state after it has joined, or after a repair has assigned the last uncovered slot.
func (m *Manager) whenClusterIsUp(fn func() error) (err error) {
	m.poll(5*time.Second, func() bool {
		err = fn()
		// Match anywhere in the text, because the source adds a prefix to an error that comes from the target.
		return !strings.Contains(errorReply(err), "cluster is down")
	})
	return err
}

// migrateAuth returns the AUTH or AUTH2 arguments for MIGRATE.
func (m *Manager) migrateAuth() []string {
	switch {
	case m.User == "" && m.Pass == "":
		return nil
	case m.User == "":
		return []string{"AUTH", m.Pass}
	}
	return []string{"AUTH2", m.User, m.Pass}
}
