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

// If all its replicas are Vermilion servers, a master informs them about migrations with these CLUSTER SYNCSLOTS
// subcommands:
//
//	STALE range...             the keys in these slots must be hidden
//	EXPORT [record]            the cutover of which this master is the source, or none
//	GIVEN node epoch range...  that node has taken these slots from this master
//	FROM node range...         this master is importing these slots from that node
//	TAKEN range...             this master has accepted these slots

// announcedState is the migration state that was last sent to the replicas. It is written with the gate held
// exclusively.
type announcedState struct {
	stale  cluster.SlotSet
	export *cluster.Export
	syncs  int64 // result of syncs at that time
}

// OnClusterChange is called after the server has applied a change of the cluster state. It updates the replicas and
// resumes any in-doubt export.
func (m *Manager) OnClusterChange(s *cluster.State) {
	m.notifyReplicas(s)
	m.resumeExport(s)
}

// syncs returns the number of full and partial replica synchronizations so far. The caller must be inside the gate.
func (m *Manager) syncs() int64 { return m.replicas.FullSyncs + m.replicas.PartialSyncs }

// notifyReplicas replicates changes to the migration state, or the whole state if a replica has synchronized since the
// last call. The gate must be held exclusively.
func (m *Manager) notifyReplicas(s *cluster.State) {
	if s.WritesPausedUntil() != 0 { // the replication offset must not advance during a manual failover
		return
	}
	before := m.announced
	export, _ := s.Export()
	m.announced = announcedState{stale: s.Stale(), export: export, syncs: m.syncs()}
	if m.IsReplica() {
		m.announced.syncs = -1 // forces the whole state to be sent after a promotion
		return
	}
	all := before.syncs != m.announced.syncs
	if before.export != nil && export != before.export {
		for _, o := range s.NewOwners(&before.export.Slots) {
			m.replicate(o.Slots.Ranges(), "GIVEN", o.Owner.ID, strconv.FormatUint(o.Owner.ConfigEpoch, 10))
		}
	}
	switch {
	case export == before.export && !all:
	case export == nil:
		m.replicate(nil, "EXPORT")
	default:
		m.replicate(nil, "EXPORT", export.String())
	}
	if m.announced.stale != before.stale || all {
		m.replicate(m.announced.stale.Ranges(), "STALE")
	}
}

// replicate sends a CLUSTER SYNCSLOTS subcommand to the replicas. The caller must be inside the gate.
func (m *Manager) replicate(ranges []cluster.Range, words ...string) {
	if !m.replicas.AllVermilion() {
		return
	}
	var argv [][]byte
	for _, word := range syncSlotsCommand(ranges, words...) {
		argv = append(argv, []byte(word))
	}
	m.Changes.Replicate(-1, argv...)
}

// awaitReplicas waits until enough returns true, and returns the final value of acked. The arguments of enough count
// the online replicas: acked have acknowledged all writes before the call, failed have not and are marked FAIL, and
// missing are the rest.
func (m *Manager) awaitReplicas(ctx context.Context, enough func(acked, missing, failed int) bool) (int, error) {
	var acked, missing, failed int
	err := m.replicas.Await(ctx, func(to propagate.Offsets) bool {
		acked, missing, failed = 0, 0, 0
		m.replicas.Each(func(r *master.Replica) {
			switch offset := r.Acked.Load(); {
			case offset < 0: // the replica is not online
			case offset >= to.Stream:
				acked++
			case m.hasFailed(r.Node):
				failed++
			default:
				missing++
			}
		})
		return enough(acked, missing, failed)
	})
	return acked, err
}

// hasFailed reports whether the node id is marked FAIL. The caller must be inside the gate.
func (m *Manager) hasFailed(id string) (failed bool) {
	m.member.Node.Read(func(s *cluster.State) {
		n := s.Node(id)
		failed = n != nil && n.Is(cluster.Fail)
	})
	return failed
}

// receiveFromMaster handles CLUSTER SYNCSLOTS from this replica's master. Unknown subcommands are ignored.
func (m *Manager) receiveFromMaster(c *command.Ctx) {
	var event func(s *cluster.State)
	ok := true
	switch strings.ToLower(string(c.Args[2])) {
	case "stale":
		var slots cluster.SlotSet
		if len(c.Args) > 3 {
			slots, ok = parseSlotSet(c, 3)
		}
		event = func(s *cluster.State) { s.SetStale(slots) }
	case "taken":
		var slots cluster.SlotSet
		slots, ok = parseSlotSet(c, 3)
		event = func(s *cluster.State) { s.ReplicateImport(&slots) }
	case "from":
		var slots cluster.SlotSet
		slots, ok = parseSlotSet(c, 4)
		event = func(s *cluster.State) { s.ReplicateImportSource(&slots, string(c.Args[3])) }
	case "given":
		event, ok = parseGiven(c)
	case "export":
		event, ok = parseExport(c)
	case "establish":
		event, ok = parseValkeyImport(c)
	case "conf":
		event = parseRedisTask(c)
	}
	if !ok {
		return
	}
	if event != nil {
		m.member.Node.Apply(c.W, event)
	}
	c.OK()
}

// parseSlotSet is like parseRanges but returns a set.
func parseSlotSet(c *command.Ctx, i int) (slots cluster.SlotSet, ok bool) {
	ranges, ok := parseRanges(c, i)
	return cluster.SetOf(ranges), ok
}

func parseGiven(c *command.Ctx) (event func(*cluster.State), ok bool) {
	slots, ok := parseSlotSet(c, 5)
	if !ok {
		return nil, false
	}
	epoch, ok := c.IntArg(4)
	return func(s *cluster.State) { s.ReplicateTransfer(&slots, string(c.Args[3]), uint64(epoch)) }, ok
}

func parseExport(c *command.Ctx) (event func(*cluster.State), ok bool) {
	var export *cluster.Export
	if len(c.Args) > 3 {
		var err error
		if export, err = cluster.ParseExport(string(c.Args[3])); err != nil {
			c.Error("ERR " + err.Error())
			return nil, false
		}
	}
	return func(s *cluster.State) { s.ReplicateExport(export) }, true
}

// hide returns the event that hides slots on a replica while its master imports them.
func hide(slots cluster.SlotSet) func(*cluster.State) {
	return func(s *cluster.State) {
		stale := s.Stale()
		stale.AddAll(&slots)
		s.SetStale(stale)
	}
}

// parseValkeyImport parses a Valkey master's ESTABLISH SOURCE node NAME job SLOTSRANGE range...
func parseValkeyImport(c *command.Ctx) (event func(*cluster.State), ok bool) {
	from := 3
	for from < len(c.Args) && !c.Is(from, "slotsrange") {
		from += 2
	}
	slots, ok := parseSlotSet(c, from+1)
	return hide(slots), ok
}

// parseRedisTask parses a Redis master's CONF ASM-TASK id:source:target:operation:state:ranges. It returns nil unless
// the operation is an import.
func parseRedisTask(c *command.Ctx) func(*cluster.State) {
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
