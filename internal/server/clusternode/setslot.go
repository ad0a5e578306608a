package clusternode

import (
	"fmt"
	"time"

	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/keyspace"
	"vermilion/internal/net/resp"
	"vermilion/internal/server/engine"
)

const errSlotOfReplica = cluster.Refusal("Please use SETSLOT only with masters.")

// setSlot implements CLUSTER SETSLOT slot IMPORTING id|MIGRATING id|NODE id|STABLE [TIMEOUT ms].
//
// A master replicates the command if all its replicas support it, so that a migration survives a failover. With
// TIMEOUT, the master applies the command only after the replicas have acknowledged it, and not at all if they time
// out. No node then learns of a new owner before the owner's own replicas do.
func (ms *Membership) setSlot(s *engine.Session, c *command.Ctx) {
	m := ms.Node
	switch {
	case m == nil:
		c.Error(errNoCluster)
		return
	case ms.IsReplica() && s.Roles.Master == nil:
		replyRefusal(c, errSlotOfReplica)
		return
	}
	o, until, ok := parseSetSlot(c)
	if !ok {
		return
	}
	if s.Roles.Master == nil && ms.Migrations.IsMigrating(o.Slot) {
		c.Error(fmt.Sprintf("ERR Slot %d is currently in an active atomic slot migration. "+
			"CLUSTER MIGRATION CANCEL ends it", o.Slot))
		return
	}
	if until < 0 || !c.MayBlock() || !ms.replicas.AllAcceptSetSlot() {
		ms.durable(func(m *Node, c *command.Ctx) {
			if m.execute(c, func(state *cluster.State) error { return state.SetSlot(o) }) {
				m.replicateSetSlot(c)
			}
		})(s, c)
		return
	}
	var err error
	m.Apply(c.W, func(state *cluster.State) { err = state.CheckSlot(o) })
	if replyRefusal(c, err) {
		return
	}
	m.replicateSetSlot(c)
	ms.replicas.WhenAcknowledged(s, c, until, func(answer func(reply []byte)) {
		reply := m.setSlotLater(o)
		m.file.whenDurable(func() { answer(reply) })
	})
}

// parseSetSlot parses the arguments of CLUSTER SETSLOT. until is the deadline for the replicas in Unix ms. It is 0 for
// no deadline, and -1 if the command does not wait for the replicas.
func parseSetSlot(c *command.Ctx) (o cluster.SetSlotRequest, until int64, ok bool) {
	if o.Slot, ok = slotArg(c, 2, errSlot); !ok {
		return o, 0, false
	}
	options := 5
	switch {
	case c.Is(3, "migrating"):
		o.Action = cluster.SlotMigrating
	case c.Is(3, "importing"):
		o.Action = cluster.SlotImporting
	case c.Is(3, "node"):
		o.Action, o.HasKeys = cluster.SlotNode, c.W.Space().SlotLen(o.Slot) != 0
	case c.Is(3, "stable"):
		o.Action, options = cluster.SlotStable, 4
	default:
		options = len(c.Args) + 1
	}
	switch {
	case len(c.Args) == options+2 && c.Is(options, "timeout"):
		if until, ok = c.BlockArg(options + 1); !ok {
			return o, 0, false
		}
	case len(c.Args) == options:
		until = -1
	case len(c.Args) == options+1 && c.Is(options, "timeout"):
		c.Error("ERR Missing timeout value")
		return o, 0, false
	default:
		c.Error("ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP")
		return o, 0, false
	}
	if o.Action != cluster.SlotStable {
		o.Node = string(c.Args[4])
	}
	return o, until, true
}

// replicateSetSlot propagates the command to the replicas. The caller must hold the gate exclusively.
func (m *Node) replicateSetSlot(c *command.Ctx) {
	if m.membership.IsReplica() || !m.membership.replicas.AllAcceptSetSlot() {
		return
	}
	c.W.LogTo = keyspace.ToReplicas
	c.W.Log(0, c.Args...)
	c.W.LogTo = keyspace.ToAll
}

// setSlotLater applies a request that the replicas have acknowledged, and returns the reply. It runs on a background
// goroutine.
func (m *Node) setSlotLater(o cluster.SetSlotRequest) []byte {
	ms, err, done := m.membership, error(nil), false
	for !done && err == nil {
		ended := ms.WithGate(func(w *keyspace.Worker) {
			w.CloseGate()
			defer w.OpenGate()
			switch {
			case ms.scripts.Running != nil: // the data must not change until the script ends
				return
			case ms.IsReplica(): // this node was demoted while it waited
				err = errSlotOfReplica
			default:
				o.HasKeys = ms.Space.SlotLen(o.Slot) != 0
				m.Apply(w, func(s *cluster.State) { err = s.SetSlot(o) })
			}
			done = true
		})
		if ended != nil {
			err = ended
		} else if !done {
			time.Sleep(time.Millisecond)
		}
	}
	reply := resp.Writer{Proto: 2}
	if err != nil {
		reply.Error("ERR " + err.Error())
	} else {
		reply.OK()
	}
	return reply.Buf
}
