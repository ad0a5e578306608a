package clustermanager

import (
	"strings"
	"time"

	"vermilion/internal/tools/clustermanager/plan"
)

// Slots that move whole (CLUSTER MIGRATESLOTS) take a fraction of the time, and no client is redirected for a single
// key. Each such move waits for the target's disk and replicas once, so many slots go together; but what has arrived
// stays if a later one fails, and the watcher can end the run in between.
const (
	wholeSlots = 1024
	wholeKeys  = 1_000_000
)

// moveSlots carries out steps that each move a slot: whole where both masters can do that, else key by key. It prints a
// line about each slot if tell is set, else a sign.
func (m *Manager) moveSlots(steps []plan.Step, tell bool) error {
	for len(steps) > 0 {
		if err := m.next(); err != nil {
			return err
		}
		moved, err := m.moveWhole(steps, tell)
		if err == nil && moved == 0 {
			moved, err = 1, m.moveSlot(steps[0].Slot, steps[0].Node, steps[0].To, tell)
		}
		if err != nil {
			return err
		}
		if !tell {
			m.Out.WriteString(strings.Repeat("#", moved))
			m.inSigns = true
		}
		m.Out.Flush()
		steps = steps[moved:]
	}
	return nil
}

// moveWhole carries out as many of the first steps as may go together, and returns how many. It is none if the slots
// have to move key by key: nothing has changed then.
func (m *Manager) moveWhole(steps []plan.Step, tell bool) (moved int, err error) {
	from, to := steps[0].Node, steps[0].To
	if m.OneByOne || m.keyByKey[from] {
		return 0, nil
	}
	slots, keys, err := m.together(steps)
	if err != nil {
		return 0, err
	}
	err = m.migrateAtomically(&migration{from: from, to: to, slots: slots})
	switch why := refusal(err); {
	case err == nil:
	case why == "" || m.OnlyWhole:
		return 0, err
	default:
		m.keyByKey[from] = true
		if !isUnknownSubcommand(err) { // it is a Redis, or an old Valkey
			m.say(plan.Warning, "*** Slots of %s can't move whole, so they move key by key: %s\n", from.Addr(), why)
		}
		return 0, nil
	}
	for i, count := range keys {
		slot := steps[i].Slot
		from.Slots.Remove(slot)
		to.Slots.Add(slot)
		if tell {
			m.tellMove(slot, from, to)
			m.Out.WriteString(strings.Repeat(".", count) + "\n")
		}
		m.moved(1, count)
	}
	m.settled(5 * time.Second) // until then others redirect clients to the old owner
	return len(keys), nil
}

// together are the slots of the first steps that may go at one time, and how many keys each has.
func (m *Manager) together(steps []plan.Step) (slots plan.Slots, keys []int, err error) {
	from, to := steps[0].Node, steps[0].To
	var numbers []int
	for _, s := range steps {
		if s.Node != from || s.To != to || len(numbers) == wholeSlots {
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
		if sum > wholeKeys && len(keys) > 0 {
			break
		}
		slots.Add(slot)
		keys = append(keys, count)
	}
	return slots, keys, err
}
