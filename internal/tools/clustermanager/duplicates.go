package clustermanager

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"vermilion/internal/net/resp"
	"vermilion/internal/tools/clustermanager/plan"
)

// A conflict is a set of keys that a step would overwrite on its target, without evidence that nothing is lost.
type conflict struct {
	step  plan.Step // its action is MoveSlot or MoveKeys
	place           // where the target's copies are now; an earlier step may bring them from another node
	keys  []string
}

// A place is one database of one node.
type place struct {
	node *plan.Node
	db   int
}

// overwritesOwner reports whether the target's copies are the ones that clients use.
func (c conflict) overwritesOwner() bool { return c.step.Action == plan.MoveKeys }

func (c conflict) String() string {
	var text strings.Builder
	fmt.Fprintf(&text, "*** Found %d key(s) of slot %d, database %d, in both source node and target node",
		len(c.keys), c.step.Slot, c.db)
	if c.overwritesOwner() {
		text.WriteString(". Clients use the target's copies.\n")
	} else {
		text.WriteString(" having different values or TTLs. Clients use the source's copies.\n")
	}
	fmt.Fprintf(&text, "    Source node: %s\n    Target node: %s", c.step.Node.Addr(), c.step.To.Addr())
	if c.node != c.step.To {
		fmt.Fprintf(&text, ", once it has received these keys from %s", c.node.Addr())
	}
	text.WriteString("\n    Keys(s):\n")
	for _, key := range c.keys {
		fmt.Fprintf(&text, "    - %q\n", key)
	}
	return text.String()
}

// conflictError lists conflicts, and the commands that decide them.
func conflictError(conflicts ...conflict) error {
	var text strings.Builder
	for _, c := range conflicts {
		text.WriteString(c.String())
	}
	return failf("%sEither copy may be the current one. Delete the unwanted copies, or use --cluster-replace to keep "+
		"those of the source nodes.\nOn a node that imports the slot, send ASKING before each command. If a node "+
		"neither owns nor imports it, first run there: CLUSTER DELSLOTS <slot>, CLUSTER SETSLOT <slot> NODE <owner>, "+
		"and CLUSTER SETSLOT <slot> IMPORTING <owner>.", text.String())
}

// reviewDuplicates fails if the steps would overwrite keys. A conflict shows that all of one node's keys may be
// outdated, so it must be found before any step has mixed them with the others. --cluster-replace decides the
// conflicts, but may have been meant for another slot, so the user must still confirm changes that clients would see.
func (m *Manager) reviewDuplicates(steps []plan.Step) error {
	m.confirmed = make(map[sourceKey]bool)
	conflicts, err := m.findConflicts(steps)
	if err != nil || len(conflicts) == 0 {
		return err
	}
	if !m.Replace {
		return conflictError(conflicts...)
	}
	for _, c := range conflicts {
		m.logf(plan.Warning, "%s", c)
	}
	err = m.awaitApproval(func() (bool, error) { return m.confirm("Overwrite the copies that clients use?") })
	if err != nil {
		return err
	}
	for _, c := range conflicts {
		for _, name := range c.keys {
			m.confirmed[sourceKey{place{c.step.Node, c.db}, name}] = true
		}
	}
	return nil
}

// A sourceKey identifies the copy of a key that a step moves.
type sourceKey struct {
	place
	name string
}

// findConflicts follows the names of the keys through the steps, in which those of one slot must be adjacent.
func (m *Manager) findConflicts(steps []plan.Step) ([]conflict, error) {
	var conflicts []conflict
	var previous plan.Step
	var onTarget slotKeys
	for _, s := range steps {
		if s.Action != plan.MoveSlot && s.Action != plan.MoveKeys {
			continue
		}
		onSource, err := m.listKeys(s.Node, s.Slot)
		if err != nil {
			return nil, err
		}
		if s.Slot != previous.Slot || s.To != previous.To {
			if onTarget, err = m.listKeys(s.To, s.Slot); err != nil {
				return nil, err
			}
		}
		previous = s
		for at, names := range onTarget.merge(onSource) {
			c, err := m.dropHarmless(conflict{step: s, place: at, keys: names})
			if err != nil {
				return nil, err
			}
			if len(c.keys) > 0 {
				conflicts = append(conflicts, c)
			}
		}
	}
	return conflicts, nil
}

// dropHarmless removes the keys from c that can be overwritten without a further decision. Those are never the owner's
// copies, because clients may change them after any comparison.
func (m *Manager) dropHarmless(c conflict) (conflict, error) {
	if c.overwritesOwner() {
		return c, nil
	}
	duplicates := c.keys
	c.keys = nil
	if m.Replace {
		return c, nil
	}
	src, dst := c.step.Node, c.step.To
	err := m.inDatabase([]*plan.Node{src, dst}, c.db, func() error {
		for batch := range slices.Chunk(duplicates, max(1, m.Pipeline)) {
			different, err := m.differingKeys(src, dst, batch)
			if err != nil {
				return err
			}
			c.keys = append(c.keys, different...)
		}
		return nil
	})
	return c, err
}

// A databaseKey is a key's name and the number of its database.
type databaseKey struct {
	db   int
	name string
}

// slotKeys maps keys of one slot to the node that has them.
type slotKeys map[databaseKey]*plan.Node

// merge adds the other keys to s. It returns the sorted names that s already had, grouped by their place in s.
func (s slotKeys) merge(other slotKeys) map[place][]string {
	duplicates := make(map[place][]string)
	for key, n := range other {
		if holder := s[key]; holder != nil {
			at := place{holder, key.db}
			duplicates[at] = append(duplicates[at], key.name)
		} else {
			s[key] = n
		}
	}
	for _, names := range duplicates {
		slices.Sort(names)
	}
	return duplicates
}

// listKeys returns node n's keys in a slot, whether or not it owns the slot.
func (m *Manager) listKeys(n *plan.Node, slot int) (slotKeys, error) {
	multiDB, err := m.isMultiDB(n)
	if err != nil {
		return nil, err
	}
	keys := make(slotKeys)
	return keys, m.eachDatabase([]*plan.Node{n}, multiDB, func(db int) error {
		v, err := m.do(n, "CLUSTER", "GETKEYSINSLOT", strconv.Itoa(slot), strconv.Itoa(math.MaxInt32))
		for _, name := range stringsOf(v) {
			keys[databaseKey{db, name}] = n
		}
		return err
	})
}

// replaceKeys migrates a batch of keys when some already exist on the target, as after an interrupted move. If the
// source owns the slot, the target's copies must be identical to its own, unless --cluster-replace is set. If the
// target owns it, only the keys that the user has confirmed move.
func (m *Manager) replaceKeys(db, slot int, src, dst *plan.Node, keys []string) error {
	m.logf(plan.Warning, "\n*** Target key exists\n")
	if !src.Slots.Has(slot) {
		isUnconfirmed := func(name string) bool { return !m.confirmed[sourceKey{place{src, db}, name}] }
		keys = slices.DeleteFunc(slices.Clone(keys), isUnconfirmed)
		if len(keys) == 0 {
			return failf("*** A client has created a key of slot %d on %s during the repair, and %s has a key of the "+
				"same name. Both were kept. Run --cluster fix again to list them.", slot, dst.Addr(), src.Addr())
		}
	} else if !m.Replace {
		m.logf(plan.Warning, "*** Checking key values on both nodes...\n")
		different, err := m.differingKeys(src, dst, keys)
		if err != nil {
			return err
		}
		if len(different) > 0 {
			step := plan.Step{Action: plan.MoveSlot, Slot: slot, Node: src, To: dst}
			return conflictError(conflict{step: step, place: place{dst, db}, keys: different})
		}
	}
	m.logf(plan.Warning, "*** Replacing target keys...\n")
	return m.migrate(db, src, dst, keys, true)
}

// differingKeys returns the keys that exist on both nodes, and are not known to be identical there. That includes
// every key with a TTL, because MIGRATE shifts the expiry time, and many large collections, because their order varies.
func (m *Manager) differingKeys(src, dst *plan.Node, keys []string) ([]string, error) {
	var ofSrc, ofDst map[string]keyCopy
	err := m.whenClusterIsUp(func() (err error) {
		if ofSrc, err = m.readCopies(src, keys); err == nil {
			ofDst, err = m.readCopies(dst, keys)
		}
		return err
	})
	if err != nil {
		m.logf(plan.Error, "*** Value check failed!\n")
		return nil, err
	}
	var different []string
	for _, key := range keys {
		a, onSrc := ofSrc[key]
		b, onDst := ofDst[key]
		if onSrc && onDst && (a.payload != b.payload || a.hasTTL || b.hasTTL) {
			different = append(different, key)
		}
	}
	return different, nil
}

// A keyCopy is one node's copy of a key.
type keyCopy struct {
	payload string // from DUMP, because DEBUG DIGEST-VALUE omits state such as the consumer groups of a stream
	hasTTL  bool
}

// readCopies returns node n's copies of those keys that it has.
func (m *Manager) readCopies(n *plan.Node, keys []string) (map[string]keyCopy, error) {
	payloads, err := m.readEach(n, "DUMP", keys)
	if err != nil {
		return nil, err
	}
	ttls, err := m.readEach(n, "PTTL", keys)
	if err != nil {
		return nil, err
	}
	const noTTL = -1
	copies := make(map[string]keyCopy)
	for key, payload := range payloads {
		if payload.Str != "" {
			copies[key] = keyCopy{payload: payload.Str, hasTTL: ttls[key].Int != noTTL}
		}
	}
	return copies, nil
}

// readEach runs a command on each key of an open slot, and returns the replies by key. It omits the keys for which n
// redirects to the target of the migration.
func (m *Manager) readEach(n *plan.Node, command string, keys []string) (map[string]resp.Value, error) {
	for _, key := range keys {
		m.conns[n].Send("ASKING") // without it, a node that is importing the slot would redirect the command
		m.conns[n].Send(command, key)
	}
	replies := make(map[string]resp.Value, len(keys))
	var firstErr error
	for _, key := range keys {
		_, askingErr := m.reply(n)
		firstErr = cmp.Or(firstErr, askingErr)
		v, err := m.reply(n)
		if !strings.HasPrefix(errorReply(err), "ASK ") {
			firstErr = cmp.Or(firstErr, err)
			replies[key] = v
		}
	}
	return replies, firstErr
}
