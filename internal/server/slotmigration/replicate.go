package slotmigration

import (
	"context"
	"strconv"
	"strings"

	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/server/master"
	"vermilion/internal/server/propagate"
)

// A master tells its replicas about migrations with subcommands of CLUSTER SYNCSLOTS, if they are all Vermilion:
//
//	STALE range...             these slots have keys that do not count
//	EXPORT [record]            the cutover that this master is the source of, or none
//	GIVEN node epoch range...  that node has taken these slots of this master
//	FROM node range...         this master imports these slots from that node
//	TAKEN range...             this master has accepted these slots

// told is what the replicas were told last. It is written with the gate closed.
type told struct {
	stale  cluster.SlotSet
	export *cluster.Export
	syncs  int64 // how many synchronizations there had been
}

// Aligned implements member.Migrations.
func (h *Handover) Aligned(s *cluster.State) {
	h.notifyReplicas(s)
	h.resumeExport(s)
}

// syncs counts the synchronizations of replicas. Inside the gate.
func (h *Handover) syncs() int64 { return h.replicas.Full + h.replicas.Partial }

// notifyReplicas replicates what has changed, and everything if a replica has come. The gate must be closed.
func (h *Handover) notifyReplicas(s *cluster.State) {
	if s.HoldUntil() != 0 { // a manual failover needs the stream to stand still
		return
	}
	before := h.told
	export, _ := s.Export()
	h.told = told{stale: s.Stale(), export: export, syncs: h.syncs()}
	if h.IsReplica() {
		h.told.syncs = -1 // after a promotion all replicas are new
		return
	}
	all := before.syncs != h.told.syncs
	if before.export != nil && export != before.export {
		for _, o := range s.NewOwners(&before.export.Slots) {
			h.replicate(o.Slots.Ranges(), "GIVEN", o.Owner.ID, strconv.FormatUint(o.Owner.ConfigEpoch, 10))
		}
	}
	switch {
	case export == before.export && !all:
	case export == nil:
		h.replicate(nil, "EXPORT")
	default:
		h.replicate(nil, "EXPORT", export.String())
	}
	if h.told.stale != before.stale || all {
		h.replicate(h.told.stale.Ranges(), "STALE")
	}
}

// replicate sends CLUSTER SYNCSLOTS with some words and ranges to the replicas. Inside the gate.
func (h *Handover) replicate(ranges []cluster.Range, words ...string) {
	if !h.replicas.AllKin() {
		return
	}
	var argv [][]byte
	for _, word := range order(ranges, words...) {
		argv = append(argv, []byte(word))
	}
	h.Changes.Replicate(-1, argv...)
}

// awaitReplicas waits until enough replicas have all that was replicated before, and returns how many have. enough gets
// the number of online replicas that have it, that lack it, and that lack it but are marked as failed.
func (h *Handover) awaitReplicas(ctx context.Context, enough func(acked, missing, failed int) bool) (int, error) {
	var acked, missing, failed int
	err := h.replicas.Await(ctx, func(to propagate.Reach) bool {
		acked, missing, failed = 0, 0, 0
		h.replicas.Each(func(r *master.Replica) {
			switch offset := r.Acked.Load(); {
			case offset < 0: // not online
			case offset >= to.Stream:
				acked++
			case h.hasFailed(r.Node):
				failed++
			default:
				missing++
			}
		})
		return enough(acked, missing, failed)
	})
	return acked, err
}

// hasFailed reports whether most masters say that a node has failed. Inside the gate.
func (h *Handover) hasFailed(id string) (failed bool) {
	h.member.Node.Read(func(s *cluster.State) {
		n := s.Node(id)
		failed = n != nil && n.Is(cluster.Fail)
	})
	return failed
}

// receiveFromMaster is CLUSTER SYNCSLOTS from this replica's master. It ignores what it does not know.
func (h *Handover) receiveFromMaster(c *command.Ctx) {
	var event func(s *cluster.State)
	ok := true
	switch strings.ToLower(string(c.Args[2])) {
	case "stale":
		var slots cluster.SlotSet
		if len(c.Args) > 3 {
			slots, ok = slotsFrom(c, 3)
		}
		event = func(s *cluster.State) { s.SetStale(slots) }
	case "taken":
		var slots cluster.SlotSet
		slots, ok = slotsFrom(c, 3)
		event = func(s *cluster.State) { s.FollowImport(&slots) }
	case "from":
		var slots cluster.SlotSet
		slots, ok = slotsFrom(c, 4)
		event = func(s *cluster.State) { s.FollowExpect(&slots, string(c.Args[3])) }
	case "given":
		event, ok = readGiven(c)
	case "export":
		event, ok = readExport(c)
	case "establish":
		event, ok = readValkeyImport(c)
	case "conf":
		event = readRedisTask(c)
	}
	if !ok {
		return
	}
	if event != nil {
		h.member.Node.Apply(c.W, event)
	}
	c.OK()
}

// slotsFrom is rangesFrom for a set.
func slotsFrom(c *command.Ctx, i int) (slots cluster.SlotSet, ok bool) {
	ranges, ok := rangesFrom(c, i)
	return cluster.SetOf(ranges), ok
}

func readGiven(c *command.Ctx) (event func(*cluster.State), ok bool) {
	slots, ok := slotsFrom(c, 5)
	if !ok {
		return nil, false
	}
	epoch, ok := c.IntArg(4)
	return func(s *cluster.State) { s.FollowHandOver(&slots, string(c.Args[3]), uint64(epoch)) }, ok
}

func readExport(c *command.Ctx) (event func(*cluster.State), ok bool) {
	var export *cluster.Export
	if len(c.Args) > 3 {
		var err error
		if export, err = cluster.ParseExport(string(c.Args[3])); err != nil {
			c.Error("ERR " + err.Error())
			return nil, false
		}
	}
	return func(s *cluster.State) { s.FollowExport(export) }, true
}

// hide returns the event by which a replica learns that its master imports slots.
func hide(slots cluster.SlotSet) func(*cluster.State) {
	return func(s *cluster.State) {
		stale := s.Stale()
		stale.AddAll(&slots)
		s.SetStale(stale)
	}
}

// readValkeyImport reads what a Valkey master sends: ESTABLISH SOURCE node NAME job SLOTSRANGE range...
func readValkeyImport(c *command.Ctx) (event func(*cluster.State), ok bool) {
	from := 3
	for from < len(c.Args) && !c.Is(from, "slotsrange") {
		from += 2
	}
	slots, ok := slotsFrom(c, from+1)
	return hide(slots), ok
}

// readRedisTask reads what a Redis master sends: CONF ASM-TASK id:source:target:operation:state:ranges. It returns nil
// for everything but an import.
func readRedisTask(c *command.Ctx) func(*cluster.State) {
	if len(c.Args) != 5 || !c.Is(3, "asm-task") {
		return nil
	}
	fields := strings.Split(string(c.Args[4]), ":")
	if len(fields) != 6 || fields[3] != "import" {
		return nil
	}
	slots, err := cluster.ParseSlots(strings.ReplaceAll(fields[5], " ", ","))
	if err != nil {
		return nil
	}
	return hide(slots)
}
