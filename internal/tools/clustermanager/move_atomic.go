package clustermanager

import (
	"strings"
	"time"

	"vermilion/internal/tools/clustermanager/plan"
)

// Limits of one atomic slot migration (CLUSTER MIGRATESLOTS), which is much faster than key-by-key migration and causes
// no ASK redirections. Each migration waits once for the target's disk and replicas, which favors large batches. The
// limits bound the work that a failure loses, and let the Watcher stop between batches.
const (
	maxAtomicSlots = 1024
	maxAtomicKeys  = 1_000_000
)

// moveSlots executes MoveSlot steps, with atomic slot migration if both masters support it and key by key otherwise. It
// prints a line for each slot if verbose is set, and a '#' otherwise.
func (m *Manager) moveSlots(steps []plan.Step, verbose bool) error {
	for len(steps) > 0 {
		if err := m.checkCanceled(); err != nil {
			return err
		}
		moved, err := m.moveAtomically(steps, verbose)
		if err == nil && moved == 0 {
			moved, err = 1, m.moveSlot(steps[0].Slot, steps[0].Node, steps[0].To, verbose)
		}
		if err != nil {
			return err
		}
		if !verbose {
			m.Out.WriteString(strings.Repeat("#", moved))
			m.inMarks = true
		}
		m.Out.Flush()
		steps = steps[moved:]
	}
	return nil
}

// moveAtomically migrates a batch of the leading steps atomically and returns the number of steps done. It returns 0,
// having changed nothing, if the slots must be migrated key by key.
func (m *Manager) moveAtomically(steps []plan.Step, verbose bool) (moved int, err error) {
	from, to := steps[0].Node, steps[0].To
	if m.KeyByKey || m.keyByKey[from] {
		return 0, nil
	}
	slots, keys, err := m.nextBatch(steps)
	if err != nil {
		return 0, err
	}
	err = m.migrateAtomically(&migration{from: from, to: to, slots: slots})
	switch why := errorReply(err); {
	case err == nil:
	case why == "" || m.AtomicOnly:
		return 0, err
	default:
		m.keyByKey[from] = true
		if !isUnknownSubcommand(err) { // no warning for Redis or an old Valkey, which lack the command
			m.logf(plan.Warning, "*** Atomic slot migration from %s is not possible; migrating key by key: %s\n",
				from.Addr(), why)
		}
		return 0, nil
	}
	for i, count := range keys {
		slot := steps[i].Slot
		from.Slots.Remove(slot)
		to.Slots.Add(slot)
		if verbose {
			m.printMove(slot, from, to)
			m.Out.WriteString(strings.Repeat(".", count) + "\n")
		}
		m.moved(1, count)
	}
	m.awaitConsistent(5 * time.Second) // until then, other nodes redirect clients to the old owner
	return len(keys), nil
}

// nextBatch returns the slots of the leading steps that fit in one atomic migration, and the number of keys in each
// slot.
func (m *Manager) nextBatch(steps []plan.Step) (slots plan.Slots, keys []int, err error) {
	from, to := steps[0].Node, steps[0].To
	var numbers []int
	for _, s := range steps {
		if s.Node != from || s.To != to || len(numbers) == maxAtomicSlots {
			break
		}
		numbers = append(numbers, s.Slot)
	}
	holders, err := m.countKeys(numbers...)
	sum := 0
	for _, slot := range numbers {
		count := 0
		for _, h := range holders[slot] {
			if h.Node == from {
				count = h.Keys
			}
		}
		sum += count
		if sum > maxAtomicKeys && len(keys) > 0 {
			break
		}
		slots.Add(slot)
		keys = append(keys, count)
	}
	return slots, keys, err
}
