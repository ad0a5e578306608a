package slotmigration

import (
	"sync/atomic"
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/keyspace"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/server/engine"
)

// sweepStep is how many keys are deleted under one lock.
const sweepStep = 64

// sweeps counts what sweep has done.
type sweeps struct {
	began, completed, ended atomic.Int64 // since the start; ended too early, as the node is a replica now
	keys, deleted           atomic.Int64 // of the latest one
}

func (s *sweeps) begin(keys int) {
	s.began.Add(1)
	s.keys.Store(int64(keys))
	s.deleted.Store(0)
}

func (s *sweeps) end(completed bool) {
	if completed {
		s.completed.Add(1)
	} else {
		s.ended.Add(1)
	}
}

// inform adds to CLUSTER INFO.
func (s *sweeps) inform(i *infotext.Writer) {
	i.Num("cluster_slot_migration_active_trim_current_job_keys", s.keys.Load())
	i.Num("cluster_slot_migration_active_trim_current_job_trimmed", s.deleted.Load())
	i.Num("cluster_slot_migration_stats_active_trim_started", s.began.Load())
	i.Num("cluster_slot_migration_stats_active_trim_completed", s.completed.Load())
	i.Num("cluster_slot_migration_stats_active_trim_cancelled", s.ended.Load())
}

// sweep deletes the keys of all stale slots but those that are arriving.
func (h *Handover) sweep() {
	var list []int
	keys := 0
	err := h.alone(func(*keyspace.Worker) {
		var stale cluster.SlotSet
		h.member.Node.Read(func(s *cluster.State) { stale = s.Stale() })
		for slot := range cluster.Slots {
			if stale.Has(slot) && h.arriving(slot) == nil {
				list = append(list, slot)
				h.swept.Add(slot)
				keys += h.Space.SlotLen(slot)
			}
		}
	})
	if err != nil || len(list) == 0 {
		return
	}
	h.sweeps.begin(keys)
	n := 0
	for n < len(list) && h.emptySlot(list[n]) {
		n++
	}
	h.sweeps.end(n == len(list))
	_ = h.alone(func(w *keyspace.Worker) { // the server ends
		h.swept = cluster.SlotSet{}
		if !h.IsReplica() {
			h.member.Node.Apply(w, func(s *cluster.State) { s.Cleared(list[:n]) })
		}
	})
}

// emptySlot deletes the keys of a slot, unless it is this node's by now. It says false if the node can't delete any.
func (h *Handover) emptySlot(slot int) bool {
	for i := range h.Space.Databases() {
		for place, more := uint64(0), true; more; {
			follows, still := false, false
			err := h.Look(func(w *keyspace.Worker) {
				follows, still = h.IsReplica(), h.Pause.Kind != engine.NotPaused
				more = !follows && h.Slots.Owner[slot] != h.Slots.Self
				if more && !still {
					w.Now = h.Space.Now().UnixMilli()
					before := w.Dirty
					place, more = h.Space.DB(i).EmptySlotStep(w, slot, place, sweepStep)
					h.sweeps.deleted.Add(int64(w.Dirty - before))
				}
			})
			if err == nil && still && more { // nothing may change
				err = h.rest(time.Millisecond)
			}
			if err != nil || follows {
				return false
			}
		}
	}
	return true
}
