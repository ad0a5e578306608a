package slotmigration

import (
	"fmt"

	"vermilion/internal/base/num"
	"vermilion/internal/cluster"
	"vermilion/internal/command"
)

// trimSlots is TRIMSLOTS RANGES count start end ...: the keys of slots that have gone to another node go. Redis's
// masters write it into their append-only files and send it to their replicas, which have to do it at once, because
// keys of the same slots may come next. For others sweep does it, beside the clients.
func (h *Handover) trimSlots(c *command.Ctx) {
	if !c.Cfg.ClusterEnabled {
		c.Error("ERR This instance has cluster support disabled")
		return
	}
	if !c.Is(1, "ranges") {
		c.Error("ERR missing ranges argument")
		return
	}
	n, ok := num.ParseInt(c.Args[2])
	switch {
	case !ok:
		c.Error(command.ErrNotInteger)
		return
	case n < 1 || n > cluster.Slots || len(c.Args) != int(3+2*n):
		c.Error("ERR invalid number of ranges")
		return
	}
	ranges, ok := rangesFrom(c, 3)
	if !ok {
		return
	}
	slots := cluster.SetOf(ranges)
	if c.MustObey {
		for slot := range cluster.Slots {
			if slots.Has(slot) {
				h.Space.EmptySlot(c.W, slot, false)
			}
		}
		c.Unlogged = true // the deletions are in the log
		c.OK()
		return
	}
	var err error
	h.member.Node.Apply(c.W, func(s *cluster.State) { err = s.Discard(&slots) })
	if err != nil {
		c.Error(fmt.Sprintf("ERR %v", err))
		return
	}
	c.OK()
}
