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

const errSetSlotOnReplica = cluster.Refusal("Please use SETSLOT only with masters.")

// setSlot implements CLUSTER SETSLOT slot IMPORTING id|MIGRATING id|NODE id|STABLE [TIMEOUT ms].
//
// A master replicates the command if all its replicas support it, so that a migration survives a failover. With
// TIMEOUT, the master applies the command only after the replicas have acknowledged it. If they do not acknowledge it
// in time, the master does not apply it. This ensures that the replicas of a slot's new owner learn of the change
// before any other node does.
func (ms *Membership) setSlot(s *engine.Session, c *command.Ctx) {
	m := ms.Node
	switch {
	case m == nil:
		c.Error(errNoCluster)
		return
	case ms.engine.IsReplica() && s.Roles.Master == nil:
		replyIfError(c, errSetSlotOnReplica)
		return
	}
	req, deadline, ok := parseSetSlot(c)
	if !ok {
		return
	}
	if s.Roles.Master == nil && ms.Migrations.IsMigrating(req.Slot) {
		c.Error(fmt.Sprintf("ERR Slot %d is currently in an active atomic slot migration. "+
			"CLUSTER MIGRATION CANCEL ends it", req.Slot))
		return
	}
	if deadline < 0 || !c.MayBlock() || !ms.masterRole.AllAcceptSetSlot() {
		ms.durable(func(m *Node, c *command.Ctx) {
			if m.execute(c, func(state *cluster.State) error { return state.SetSlot(req) }) {
				m.replicateSetSlot(c)
			}
		})(s, c)
		return
	}
	var err error
	m.Apply(c.W, func(state *cluster.State) { err = state.CheckSlot(req) })
	if replyIfError(c, err) {
		return
	}
	m.replicateSetSlot(c)
	ms.masterRole.WhenAcknowledged(s, c, deadline, func(answer func(reply []byte)) {
		reply := m.applyAcknowledgedSetSlot(req)
		m.file.whenDurable(func() { answer(reply) })
	})
}

// parseSetSlot parses the arguments of CLUSTER SETSLOT. The returned deadline is for the replicas' acknowledgments, in
// Unix ms. It is 0 for an unlimited wait, and -1 if the command does not wait for the replicas.
func parseSetSlot(c *command.Ctx) (req cluster.SetSlotRequest, deadline int64, ok bool) {
	if req.Slot, ok = slotArg(c, 2, errSlot); !ok {
		return req, 0, false
	}
	firstOptionIndex := 5
	switch {
	case c.Is(3, "migrating"):
		req.Action = cluster.SlotMigrating
	case c.Is(3, "importing"):
		req.Action = cluster.SlotImporting
	case c.Is(3, "node"):
		req.Action, req.HasKeys = cluster.SlotNode, c.W.Space().SlotLen(req.Slot) != 0
	case c.Is(3, "stable"):
		req.Action, firstOptionIndex = cluster.SlotStable, 4
	default:
		firstOptionIndex = len(c.Args) + 1
	}
	switch {
	case len(c.Args) == firstOptionIndex+2 && c.Is(firstOptionIndex, "timeout"):
		if deadline, ok = c.BlockArg(firstOptionIndex + 1); !ok {
			return req, 0, false
		}
	case len(c.Args) == firstOptionIndex:
		deadline = -1
	case len(c.Args) == firstOptionIndex+1 && c.Is(firstOptionIndex, "timeout"):
		c.Error("ERR Missing timeout value")
		return req, 0, false
	default:
		c.Error("ERR Invalid CLUSTER SETSLOT action or number of arguments. Try CLUSTER HELP")
		return req, 0, false
	}
	if req.Action != cluster.SlotStable {
		req.Node = string(c.Args[4])
	}
	return req, deadline, true
}

// replicateSetSlot propagates the command to the replicas. The caller must hold the gate exclusively.
func (m *Node) replicateSetSlot(c *command.Ctx) {
	if m.membership.engine.IsReplica() || !m.membership.masterRole.AllAcceptSetSlot() {
		return
	}
	c.W.LogTo = keyspace.ToReplicas
	c.W.Log(0, c.Args...)
	c.W.LogTo = keyspace.ToAll
}

// applyAcknowledgedSetSlot applies a request that the replicas have acknowledged, and returns the reply. It runs on a
// background goroutine.
func (m *Node) applyAcknowledgedSetSlot(req cluster.SetSlotRequest) []byte {
	ms := m.membership
	err := error(nil)
	done := false
	for !done && err == nil {
		gateErr := ms.engine.WithGate(func(w *keyspace.Worker) {
			w.CloseGate()
			defer w.OpenGate()
			switch {
			case ms.scripts.Running != nil: // the data must not change until the script ends, so retry later
				return
			case ms.engine.IsReplica(): // this node was demoted while it waited
				err = errSetSlotOnReplica
			default:
				req.HasKeys = ms.space.SlotLen(req.Slot) != 0
				m.Apply(w, func(s *cluster.State) { err = s.SetSlot(req) })
			}
			done = true
		})
		if gateErr != nil {
			err = gateErr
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
