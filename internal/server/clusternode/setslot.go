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

// setSlot is CLUSTER SETSLOT slot IMPORTING|MIGRATING|NODE id, or STABLE, and then TIMEOUT ms.
//
// A master passes the order on to its replicas, if all of them are of a kind that takes it: so a move outlives a
// failover. With TIMEOUT it waits until they have it, and only then does what it is told, or nothing if the time is
// over. Then no node ever hears of an owner that the owner's own replicas don't know.
func (ms *Membership) setSlot(s *engine.Session, c *command.Ctx) {
	m := ms.Node
	switch {
	case m == nil:
		c.Error(errNoCluster)
		return
	case ms.IsReplica() && s.Master == nil:
		replyRefusal(c, errSlotOfReplica)
		return
	}
	o, until, ok := slotOrder(c)
	if !ok {
		return
	}
	if s.Master == nil && ms.Migrations.Moving(o.Slot) {
		c.Error(fmt.Sprintf("ERR Slot %d is currently in an active atomic slot migration. "+
			"CLUSTER MIGRATION CANCEL ends it", o.Slot))
		return
	}
	if until < 0 || !c.MayBlock() || !ms.replicas.AllAcceptSetSlot() {
		ms.ordered(func(m *Node, c *command.Ctx) {
			if m.order(c, func(state *cluster.State) error { return state.SetSlot(o) }) {
				m.tellReplicas(c)
			}
		})(s, c)
		return
	}
	var err error
	m.Apply(c.W, func(state *cluster.State) { err = state.CheckSlot(o) })
	if replyRefusal(c, err) {
		return
	}
	m.tellReplicas(c)
	ms.replicas.WhenAcknowledged(s, c, until, func(answer func(reply []byte)) {
		reply := m.setSlotLater(o)
		m.file.whenKept(func() { answer(reply) })
	})
}

// slotOrder reads the arguments of CLUSTER SETSLOT. until is when the time of its replicas is over, Unix ms: 0 never,
// -1 they are not waited for.
func slotOrder(c *command.Ctx) (o cluster.SetSlotRequest, until int64, ok bool) {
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

// tellReplicas passes the command on to the replicas; the gate is closed.
func (m *Node) tellReplicas(c *command.Ctx) {
	if m.part.IsReplica() || !m.part.replicas.AllAcceptSetSlot() {
		return
	}
	c.W.LogTo = keyspace.OnlyReplicas
	c.W.Log(0, c.Args...)
	c.W.LogTo = keyspace.Everybody
}

// setSlotLater does an order that replicas have, and returns the reply. On a goroutine of its own.
func (m *Node) setSlotLater(o cluster.SetSlotRequest) []byte {
	ms, err, done := m.part, error(nil), false
	for !done && err == nil {
		ended := ms.Look(func(w *keyspace.Worker) {
			w.CloseGate()
			defer w.OpenGate()
			switch {
			case ms.scripts.Running != nil: // the data has to stand still until it ends
				return
			case ms.IsReplica(): // since a moment ago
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
