package clustermanager

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"vermilion/internal/tools/clustermanager/plan"
)

// carryOut does what a plan says.
func (m *Manager) carryOut(steps []plan.Step) error {
	for _, s := range steps {
		if err := m.step(s); err != nil {
			return err
		}
	}
	return nil
}

func (m *Manager) step(s plan.Step) (err error) {
	switch s.Action {
	case plan.Say:
		m.say(s.Tone, "%s", s.Text)
	case plan.Own:
		if err = m.own(s.Node, s.Slot); err == nil {
			m.moved(1, 0)
		}
	case plan.Assign:
		return m.setSlot(s.Node, s.Slot, "NODE", s.To)
	case plan.Yield:
		return m.yield(s.Node, s.To, s.Slot)
	case plan.Close:
		_, err = m.do(s.Node, "CLUSTER", "SETSLOT", strconv.Itoa(s.Slot), "STABLE")
	case plan.MoveSlot:
		return m.moveSlot(s.Slot, s.Node, s.To, true)
	case plan.MoveKeys:
		var several bool
		if several, err = m.hasSeveral(s.Node); err != nil {
			return err
		}
		m.tellMove(s.Slot, s.Node, s.To)
		if err = m.moveKeys(s.Slot, s.Node, s.To, several, true); err == nil {
			m.moved(1, 0)
		}
		m.Out.WriteByte('\n')
	}
	return err
}

// own makes a master the owner of a slot, against all that it or others think. Its new epoch convinces the others.
func (m *Manager) own(n *plan.Node, slot int) error {
	number, conn := strconv.Itoa(slot), m.conns[n]
	conn.Send("MULTI")
	conn.Send("CLUSTER", "DELSLOTS", number) // fails if the slot has no owner
	conn.Send("CLUSTER", "ADDSLOTS", number)
	conn.Send("CLUSTER", "SETSLOT", number, "STABLE")
	conn.Send("CLUSTER", "BUMPEPOCH")
	conn.Send("EXEC")
	for range 5 {
		if _, err := m.reply(n); err != nil && refusal(err) == "" {
			return err
		}
	}
	v, err := m.reply(n)
	if err != nil {
		return err
	}
	if len(v.Elems) > 1 && v.Elems[1].IsError() {
		return &nodeError{addr: n.Addr(), text: v.Elems[1].Str, refused: true}
	}
	n.Slots.Add(slot)
	return nil
}

// yield makes a master give up a slot to its owner, open so that MIGRATE may still take its keys.
func (m *Manager) yield(n, owner *plan.Node, slot int) error {
	_, err := m.do(n, "CLUSTER", "DELSLOTS", strconv.Itoa(slot))
	if err != nil && !strings.Contains(refusal(err), "already unassigned") {
		return err
	}
	if err := m.setSlot(n, slot, "NODE", owner); err != nil {
		return err
	}
	n.Slots.Remove(slot)
	return m.setSlot(n, slot, "IMPORTING", owner)
}

// tellMove begins the line of a move, to which moveKeys adds a dot for each key.
func (m *Manager) tellMove(slot int, from, to *plan.Node) {
	fmt.Fprintf(m.Out, "Moving slot %d from %s to %s: ", slot, from.Addr(), to.Addr())
	m.Out.Flush()
}

// moveSlot moves a slot with its keys, and prints a line about it if tell is set.
func (m *Manager) moveSlot(slot int, from, to *plan.Node, tell bool) error {
	several, err := m.hasSeveral(from)
	if err != nil {
		return err
	}
	if err := m.handOver(slot, from, to, several, tell); err != nil {
		return fmt.Errorf("%w\n*** Slot %d may be left open, with keys in both nodes. --cluster fix closes it", err, slot)
	}
	// The others would hear of it anyway, but until then redirect clients to the old owner.
	var others []*plan.Node
	for _, n := range plan.Masters(m.nodes) {
		if n != from && n != to {
			others = append(others, n)
		}
	}
	err = m.doAll(others, "CLUSTER", "SETSLOT", strconv.Itoa(slot), "NODE", to.ID)
	if err != nil && !strings.Contains(refusal(err), "Unknown node") { // to has just joined
		return err
	}
	from.Slots.Remove(slot)
	to.Slots.Add(slot)
	m.moved(1, 0)
	return nil
}

// handOver is the part of moveSlot that concerns its two nodes, which may have several databases.
func (m *Manager) handOver(slot int, from, to *plan.Node, several, tell bool) error {
	if tell {
		m.tellMove(slot, from, to)
	}
	var err error
	m.settle(30*time.Second, func() bool { // the target may still delete what it had before the slot left it
		err = m.setSlot(to, slot, "IMPORTING", from)
		return !strings.Contains(refusal(err), "are still being deleted")
	})
	if err != nil {
		return err
	}
	if err := m.setSlot(from, slot, "MIGRATING", to); err != nil {
		return err
	}
	err = m.moveKeys(slot, from, to, several, tell)
	if tell {
		m.Out.WriteByte('\n')
	}
	if err != nil {
		return err
	}
	// The new owner first: if the old owner gave the slot away first and then the new one failed, the slot would have
	// no owner.
	if err := m.setSlot(to, slot, "NODE", to); err != nil {
		return err
	}
	// A master whose last slot has left may follow the new owner already, and then refuses.
	err = m.setSlot(from, slot, "NODE", to)
	if strings.Contains(refusal(err), "SETSLOT only with masters") {
		return nil
	}
	return err
}

// moveKeys moves all keys of a slot, in several databases or one.
func (m *Manager) moveKeys(slot int, from, to *plan.Node, several, dots bool) error {
	return m.eachDatabase([]*plan.Node{from, to}, several, func(db int) error {
		return m.moveKeysOf(db, slot, from, to, dots)
	})
}

// moveKeysOf moves the keys of a slot in one database, which is selected.
func (m *Manager) moveKeysOf(db, slot int, from, to *plan.Node, dots bool) error {
	count := strconv.Itoa(max(1, m.Pipeline)) // with none the slot would leave without its keys
	for {
		v, err := m.do(from, "CLUSTER", "GETKEYSINSLOT", strconv.Itoa(slot), count)
		if err != nil {
			return err
		}
		keys := texts(v)
		if len(keys) == 0 {
			return nil
		}
		err = m.migrate(db, from, to, keys, false)
		if strings.Contains(refusal(err), "BUSYKEY") {
			err = m.replaceKeys(db, from, to, keys)
		}
		if err != nil {
			return err
		}
		m.moved(0, len(keys))
		if dots {
			m.Out.WriteString(strings.Repeat(".", len(keys)))
		}
		m.Out.Flush()
	}
}

func (m *Manager) migrate(db int, from, to *plan.Node, keys []string, replace bool) error {
	args := []string{"MIGRATE", knownAs(to), strconv.Itoa(to.Port), "", strconv.Itoa(db), strconv.Itoa(m.TimeoutMs)}
	if replace {
		args = append(args, "REPLACE")
	}
	args = append(append(args, m.migrateLogin()...), "KEYS")
	var err error
	// A cluster whose last slot was just covered needs a moment to find itself up.
	m.settle(5*time.Second, func() bool {
		_, err = m.do(from, append(args, keys...)...)
		return !strings.Contains(refusal(err), "CLUSTERDOWN The cluster is down") // the target may say so, too
	})
	return err
}

// migrateLogin returns the options by which MIGRATE logs in at the target.
func (m *Manager) migrateLogin() []string {
	switch {
	case m.Pass == "":
		return nil
	case m.User == "":
		return []string{"AUTH", m.Pass}
	}
	return []string{"AUTH2", m.User, m.Pass}
}

// replaceKeys moves keys of which the target has some already, as after a move that was cut short. Unless the user has
// allowed it, no value is overwritten by another one: keys that both nodes have must have equal values.
func (m *Manager) replaceKeys(db int, from, to *plan.Node, keys []string) error {
	m.say(plan.Warning, "\n*** Target key exists\n")
	if !m.Replace {
		m.say(plan.Warning, "*** Checking key values on both nodes...\n")
		different, err := m.compare(from, to, keys)
		if err != nil {
			m.say(plan.Error, "*** Value check failed!\n")
			return err
		}
		if len(different) > 0 {
			return failf("*** Found %d key(s) in both source node and target node having different values.\n"+
				"    Source node: %s\n    Target node: %s\n    Keys(s):\n    - %s\n"+
				"Delete those that are not wanted, or use --cluster-replace to keep the values of the source node.",
				len(different), from.Addr(), to.Addr(), strings.Join(different, "\n    - "))
		}
	}
	m.say(plan.Warning, "*** Replacing target keys...\n")
	return m.migrate(db, from, to, keys, true)
}

// compare returns the keys that two nodes have with different values.
func (m *Manager) compare(a, b *plan.Node, keys []string) (different []string, err error) {
	for _, read := range []func(*plan.Node, []string) ([]string, error){m.digests, m.dumps} {
		var ofA, ofB []string
		if ofA, err = read(a, keys); err == nil {
			ofB, err = read(b, keys)
		}
		if err != nil {
			continue // DEBUG may be forbidden
		}
		for i, key := range keys {
			if ofA[i] != "" && ofB[i] != "" && ofA[i] != ofB[i] {
				different = append(different, key)
			}
		}
		return different, nil
	}
	return nil, err
}

// digests returns a checksum of each value, "" for keys that the node does not have.
func (m *Manager) digests(n *plan.Node, keys []string) ([]string, error) {
	v, err := m.do(n, slices.Concat([]string{"DEBUG", "DIGEST-VALUE"}, keys)...)
	if err != nil {
		return nil, err
	}
	sums := texts(v)
	if len(sums) != len(keys) {
		return nil, &nodeError{addr: n.Addr(), text: "it sent a wrong number of digests"}
	}
	for i, sum := range sums {
		sums[i] = strings.TrimLeft(sum, "0")
	}
	return sums, nil
}

// dumps returns each value as DUMP writes it, "" for keys that the node does not have. Equal values may have different
// dumps, if they are large sets or hashes, but different values never have equal ones.
func (m *Manager) dumps(n *plan.Node, keys []string) (dumps []string, failed error) {
	for _, key := range keys {
		m.conns[n].Send("ASKING") // the slot may be on its way to the node
		m.conns[n].Send("DUMP", key)
	}
	for range keys {
		for _, command := range []string{"ASKING", "DUMP"} {
			v, err := m.reply(n)
			// With ASK the key has gone to the other node.
			if failed == nil && !strings.HasPrefix(refusal(err), "ASK ") {
				failed = err
			}
			switch {
			case command != "DUMP":
			case err != nil:
				dumps = append(dumps, "")
			default:
				dumps = append(dumps, v.Str)
			}
		}
	}
	return dumps, failed
}
