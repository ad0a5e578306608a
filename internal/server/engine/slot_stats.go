package engine

import (
	"vermilion/internal/base/crc"
	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/config"
)

// SlotStats is what commands about the keys of one slot have cost.
type SlotStats struct {
	Us      int64 // processor time
	In, Out int64 // bytes of requests, and of replies and the stream for replicas
}

// slotCounter counts for one loop what the slots cost. A loop has it only if cluster-slot-stats-enabled asks for it.
// Commands inside of a transaction or a script are part of that.
type slotCounter struct {
	stats      [cluster.Slots]SlotStats
	current    int   // slot of the command that runs; -1: none
	mark       int   // where its reply begins in the buffer of replies
	replicated int64 // of the loop's worker when it began; see keyspace.Record.Fed
	ns         int64 // of commands that took less than a microsecond, not counted yet
}

func newSlotCounter(cfg *config.Config) *slotCounter {
	if !cfg.ClusterEnabled || cfg.ClusterSlotStatsEnabled&(config.SlotStatsCPU|config.SlotStatsNet) == 0 {
		return nil
	}
	return &slotCounter{current: -1}
}

// beginSlotStats finds out which slot pays for a command of the session that may run now.
func (l *Loop) beginSlotStats(s *Session, c *command.Ctx) {
	u := l.slots
	u.current, u.mark, u.replicated = l.Slot, len(c.Buf), l.Worker.Record.ReplicatedBytes
	if s.Roles.Master == nil { // Redirect has looked
		return
	}
	u.current = -1
	if c.Row == ExecRow {
		if keys := l.appendQueued(l.queued[:0], s); len(keys) != 0 {
			u.current = l.Worker.Space().SlotOf(keys[0])
		}
	} else if refs := l.RoutingKeys(c.Row, c.Args); len(refs) != 0 {
		u.current = crc.Slot(c.Args[refs[0].Pos])
	}
}

// endSlotStats counts the bytes of a command that has run, or was refused: of its request, its reply, and what it gave
// to replicas.
func (l *Loop) endSlotStats(s *Session, c *command.Ctx, request int) {
	u := l.slots
	if s.Blocked != nil || u.current < 0 { // a command that waits is counted at the end of the wait
		return
	}
	if c.Row == ExecRow {
		request += len("*1\r\n$5\r\nMULTI\r\n") // which had no slot yet
	}
	use := &u.stats[u.current]
	use.In += int64(request)
	if !s.Muted() {
		use.Out += int64(c.ReplySize(u.mark))
	}
	if fed := l.Worker.Record.ReplicatedBytes - u.replicated; fed != 0 {
		use.Out += fed * int64(l.Engine.Counters.Replicas.Load())
	}
}

// ChargeNoSlot is for a command that may use keys of any slot: none pays for it.
func (l *Loop) ChargeNoSlot() {
	if l.slots != nil {
		l.slots.current = -1
	}
}

// chargeCPU counts processor time. Like INFO commandstats it shows whole microseconds of each command; what takes less
// is put together.
func (u *slotCounter) chargeCPU(slot int, ns int64) {
	if slot < 0 {
		return
	}
	if ns < 1000 {
		u.ns += ns
		ns = u.ns
		u.ns %= 1000
	}
	u.stats[slot].Us += ns / 1000
}

// chargeUnblocked counts what the end of a wait has cost.
func (l *Loop) chargeUnblocked(b *Blocked, reply []byte) {
	if l.slots == nil || len(b.Keys) == 0 {
		return
	}
	use := &l.slots.stats[l.Worker.Space().SlotOf(b.Keys[0])]
	use.In += int64(RequestSize(b.args))
	if !b.muted {
		use.Out += int64(len(reply))
	}
}

// ChargeShardMessage counts bytes that subscribers of a sharded channel get.
func (l *Loop) ChargeShardMessage(channel []byte, bytes int) {
	if l.slots != nil {
		l.slots.stats[crc.Slot(channel)].Out += int64(bytes)
	}
}

// SlotStats is what a slot has cost since statistics were reset or the slot has come here; the gate must be closed.
func (e *Engine) SlotStats(slot int) (sum SlotStats) {
	for _, l := range e.Loops {
		if l.slots != nil {
			use := &l.slots.stats[slot]
			sum.Us, sum.In, sum.Out = sum.Us+use.Us, sum.In+use.In, sum.Out+use.Out
		}
	}
	return sum
}

// resetSlotStats begins anew with the slots that are served here since a change, or are not any more.
func (e *Engine) resetSlotStats(before *[cluster.Slots]bool) {
	for slot, ours := range before {
		if ours == e.Slots.IsOurs(slot) {
			continue
		}
		for _, l := range e.Loops {
			l.slots.stats[slot] = SlotStats{}
		}
	}
}
