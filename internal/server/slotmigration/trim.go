package slotmigration

import (
	"sync/atomic"
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/keyspace"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/server/engine"
)

// trimStep is the number of keys deleted per lock acquisition.
const trimStep = 64

// trimStats holds the statistics of background trimming.
type trimStats struct {
	started, completed, canceled atomic.Int64 // trims since startup; a trim is canceled if the node becomes a replica
	keys, deleted                atomic.Int64 // total and deleted keys of the latest trim
}

func (s *trimStats) begin(keys int) {
	s.started.Add(1)
	s.keys.Store(int64(keys))
	s.deleted.Store(0)
}

func (s *trimStats) end(completed bool) {
	if completed {
		s.completed.Add(1)
	} else {
		s.canceled.Add(1)
	}
}

// writeInfo writes the trim fields of CLUSTER INFO.
func (s *trimStats) writeInfo(i *infotext.Writer) {
	i.Num("cluster_slot_migration_active_trim_current_job_keys", s.keys.Load())
	i.Num("cluster_slot_migration_active_trim_current_job_trimmed", s.deleted.Load())
	i.Num("cluster_slot_migration_stats_active_trim_started", s.started.Load())
	i.Num("cluster_slot_migration_stats_active_trim_completed", s.completed.Load())
	i.Num("cluster_slot_migration_stats_active_trim_cancelled", s.canceled.Load())
}

// trimStaleSlots deletes the keys of all stale slots, except slots that are being imported.
func (h *Manager) trimStaleSlots() {
	var list []int
	keys := 0
	err := h.exclusively(func(*keyspace.Worker) {
		var stale cluster.SlotSet
		h.member.Node.Read(func(s *cluster.State) { stale = s.Stale() })
		for slot := range cluster.Slots {
			if stale.Has(slot) && h.importOf(slot) == nil {
				list = append(list, slot)
				h.trimmingSlots.Add(slot)
				keys += h.Space.SlotLen(slot)
			}
		}
	})
	if err != nil || len(list) == 0 {
		return
	}
	h.trims.begin(keys)
	n := 0
	for n < len(list) && h.trimSlot(list[n]) {
		n++
	}
	h.trims.end(n == len(list))
	_ = h.exclusively(func(w *keyspace.Worker) { // fails only at shutdown
		h.trimmingSlots = cluster.SlotSet{}
		if !h.IsReplica() {
			h.member.Node.Apply(w, func(s *cluster.State) { s.MarkTrimmed(list[:n]) })
		}
	})
}

// trimSlot deletes the keys of a slot, unless this node has become its owner. It returns false if the node has become a
// replica or is shutting down.
func (h *Manager) trimSlot(slot int) bool {
	for i := range h.Space.Databases() {
		for cursor, more := uint64(0), true; more; {
			isReplica, paused := false, false
			err := h.WithGate(func(w *keyspace.Worker) {
				isReplica, paused = h.IsReplica(), h.Pause.Kind != engine.NotPaused
				more = !isReplica && h.Slots.Owner[slot] != h.Slots.Self
				if more && !paused {
					w.Now = h.Space.Now().UnixMilli()
					before := w.Dirty
					cursor, more = h.Space.DB(i).EmptySlotStep(w, slot, cursor, trimStep)
					h.trims.deleted.Add(int64(w.Dirty - before))
				}
			})
			if err == nil && paused && more { // data must not change during a client pause
				err = h.sleep(time.Millisecond)
			}
			if err != nil || isReplica {
				return false
			}
		}
	}
	return true
}
