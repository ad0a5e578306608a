package clusternode

import (
	"errors"
	"fmt"

	"vermilion/internal/base/crc"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/num"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/protocol/gossip"
	"vermilion/internal/protocol/layout"
	"vermilion/internal/server/engine"
	"vermilion/internal/storage/entry"
)

// clusterHandlers returns the CLUSTER subcommands that operate on keys or change the cluster state. Those that change
// the state run with the gate held exclusively.
func (ms *Membership) clusterHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"cluster|addslots":         ms.changeSlots(slotArgs, (*gossip.State).AddSlots),
		"cluster|addslotsrange":    ms.changeSlots(rangeArgs, (*gossip.State).AddSlots),
		"cluster|delslots":         ms.changeSlots(slotArgs, (*gossip.State).DeleteSlots),
		"cluster|delslotsrange":    ms.changeSlots(rangeArgs, (*gossip.State).DeleteSlots),
		"cluster|bumpepoch":        ms.durable((*Node).bumpEpoch),
		"cluster|countkeysinslot":  ms.withSlots(ms.countKeysInSlot),
		"cluster|failover":         ms.durable((*Node).failover),
		"cluster|flushslot":        ms.withSlots(flushSlot),
		"cluster|flushslots":       ms.durable((*Node).flushSlots),
		"cluster|forget":           ms.durable((*Node).forget),
		"cluster|getkeysinslot":    ms.withSlots(getKeysInSlot),
		"cluster|keyslot":          ms.inCluster(func(_ *Node, c *command.Ctx) { c.Int(int64(crc.Slot(c.Args[2]))) }),
		"cluster|meet":             ms.durable((*Node).meet),
		"cluster|replicate":        ms.durable((*Node).replicate),
		"cluster|reset":            ms.durable((*Node).reset),
		"cluster|saveconfig":       ms.saveConfig,
		"cluster|set-config-epoch": ms.durable((*Node).setConfigEpoch),
		"cluster|setslot":          ms.setSlot,
		"clusterscan": ms.withSlots(func(c *command.Ctx) {
			command.ClusterScan(c, ms.engine.Slots.RangeEnd)
		}),
	}
}

// inCluster returns a handler that calls fn in cluster mode, and replies with an error otherwise.
func (ms *Membership) inCluster(fn func(m *Node, c *command.Ctx)) engine.Handler {
	return func(s *engine.Session, c *command.Ctx) {
		if m := ms.Node; m != nil {
			fn(m, c)
		} else {
			c.Error(errNoCluster)
		}
	}
}

// withSlots is like inCluster, for a command that needs no gossip, and so also works in a cluster of Raft groups.
func (ms *Membership) withSlots(fn command.Handler) engine.Handler {
	return func(_ *engine.Session, c *command.Ctx) {
		if ms.engine.Slots != nil {
			fn(c)
		} else {
			c.Error(errNoCluster)
		}
	}
}

// durable is like inCluster, for a command that changes the cluster state. The command's reply is held until the
// changes that must survive a crash are on disk.
func (ms *Membership) durable(fn func(m *Node, c *command.Ctx)) engine.Handler {
	return func(s *engine.Session, c *command.Ctx) {
		ms.inCluster(fn)(s, c)
		if ms.Node != nil {
			ms.Node.holdReply(s)
		}
	}
}

// holdReply delays the reply to the current command until the changes that must survive a crash are on disk.
func (m *Node) holdReply(s *engine.Session) {
	if m.file.last() != nil {
		done := s.Loop.DeferReply()
		m.file.whenDurable(func() { done(nil) })
	}
}

// execute calls fn on the cluster state, replies with OK or with fn's error, and reports whether fn succeeded. The
// caller must hold the gate exclusively.
func (m *Node) execute(c *command.Ctx, fn func(s *gossip.State) error) (ok bool) {
	var err error
	m.Apply(c.W, func(s *gossip.State) { err = fn(s) })
	if replyIfError(c, err) {
		return false
	}
	c.OK()
	return true
}

// replyIfError replies with err if it is not nil, and reports whether it did.
func replyIfError(c *command.Ctx, err error) bool {
	if err != nil {
		c.Error("ERR " + err.Error())
	}
	return err != nil
}

const errSlot = "ERR Invalid or out of range slot"

// slotArg parses argument i as a slot number. If the argument is invalid, slotArg replies with errText.
func slotArg(c *command.Ctx, i int, errText string) (slot int, ok bool) {
	n, ok := num.ParseInt(c.Args[i])
	if !ok || n < 0 || n >= layout.Slots {
		c.Error(errText)
		return 0, false
	}
	return int(n), true
}

// slotArgs parses the arguments as single slots.
func slotArgs(c *command.Ctx) (ranges []layout.Range, ok bool) {
	for i := 2; i < len(c.Args); i++ {
		slot, ok := slotArg(c, i, errSlot)
		if !ok {
			return nil, false
		}
		ranges = append(ranges, layout.Range{From: slot, To: slot})
	}
	return ranges, true
}

// rangeArgs parses the arguments as pairs of a first and a last slot.
func rangeArgs(c *command.Ctx) (ranges []layout.Range, ok bool) {
	if len(c.Args)%2 == 1 {
		c.Error("ERR wrong number of arguments for '" + c.Row.FullName() + "' command")
		return nil, false
	}
	for i := 2; i < len(c.Args); i += 2 {
		from, ok := slotArg(c, i, errSlot)
		if !ok {
			return nil, false
		}
		to, ok := slotArg(c, i+1, errSlot)
		if !ok {
			return nil, false
		}
		if from > to {
			c.Error(fmt.Sprintf("ERR start slot number %d is greater than end slot number %d", from, to))
			return nil, false
		}
		ranges = append(ranges, layout.Range{From: from, To: to})
	}
	return ranges, true
}

// changeSlots returns the handler of a command that takes slots as arguments. The handler calls parse to read the
// slots, and passes them to apply.
func (ms *Membership) changeSlots(
	parse func(*command.Ctx) ([]layout.Range, bool), apply func(*gossip.State, []layout.Range) error,
) engine.Handler {
	return ms.durable(func(m *Node, c *command.Ctx) {
		if ranges, ok := parse(c); ok {
			m.execute(c, func(s *gossip.State) error { return apply(s, ranges) })
		}
	})
}

func (m *Node) bumpEpoch(c *command.Ctx) {
	word, epoch := "STILL", uint64(0)
	m.Apply(c.W, func(s *gossip.State) {
		if s.BumpEpoch() {
			word = "BUMPED"
		}
		epoch = s.Self.ConfigEpoch
	})
	c.Status(word + " " + string(num.AppendInt(nil, int64(epoch))))
}

func (ms *Membership) countKeysInSlot(c *command.Ctx) {
	slot, ok := c.IntArg(2)
	if !ok {
		return
	}
	if slot < 0 || slot >= layout.Slots {
		c.Error("ERR Invalid slot")
		return
	}
	count := c.DB.VisibleSlotLen
	valkey := c.Cfg.Compatibility == config.ValkeyCompatible
	if valkey && (ms.engine.IsReplica() || ms.Migrations.IsMigrating(int(slot))) {
		count = c.DB.SlotLen // Valkey also counts keys that are being imported
	}
	c.W.LockSlot(int(slot))
	n := count(int(slot))
	c.W.Unlock()
	c.Int(int64(n))
}

func getKeysInSlot(c *command.Ctx) {
	slot, ok := c.IntArg(2)
	if !ok {
		return
	}
	limit, ok := c.IntArg(3)
	if !ok {
		return
	}
	if slot < 0 || slot >= layout.Slots || limit < 0 {
		c.Error("ERR Invalid slot or number of keys")
		return
	}
	c.W.LockSlot(int(slot))
	defer c.W.Unlock()
	n := int(min(limit, int64(c.DB.VisibleSlotLen(int(slot)))))
	c.ReplyWithAllNames(func(add func(name []byte)) {
		c.DB.EachInSlot(c.W, int(slot), n, func(e entry.Entry) { add(e.Key()) })
	})
}

func (m *Node) failover(c *command.Ctx) {
	mode := gossip.FailoverCoordinated
	ifBest := len(c.Args) == 4 && c.Is(3, "ifbest")
	switch {
	case len(c.Args) == 2:
	case (len(c.Args) == 3 || ifBest) && c.Is(2, "force"):
		mode = gossip.FailoverForce
	case (len(c.Args) == 3 || ifBest) && c.Is(2, "takeover"):
		mode = gossip.FailoverTakeover
	case len(c.Args) == 5 && c.MustObey && c.Is(2, "force") && c.Is(3, "replicaid"):
		mode = gossip.FailoverOnShutdown
	case len(c.Args) == 3:
		c.Error(command.ErrSyntax)
		return
	default:
		c.WrongSubcommandArity()
		return
	}
	m.execute(c, func(s *gossip.State) error {
		if mode == gossip.FailoverOnShutdown && string(c.Args[4]) != s.Self.ID {
			return nil // the command is addressed to another replica
		}
		if ifBest {
			if err := s.CheckBestReplica(); err != nil {
				return err
			}
		}
		return s.Failover(mode)
	})
}

// hasData reports whether this node has any keys. The caller must hold the gate exclusively.
func (m *Node) hasData(c *command.Ctx) bool {
	space := c.W.Space()
	for i := range space.Databases() {
		if space.DB(i).Len() != 0 {
			return true
		}
	}
	return false
}

func (m *Node) flushSlots(c *command.Ctx) {
	if m.hasData(c) {
		c.Error("ERR DB must be empty to perform CLUSTER FLUSHSLOTS.")
		return
	}
	m.execute(c, func(s *gossip.State) error { s.FlushSlots(); return nil })
}

// flushSlot implements CLUSTER FLUSHSLOT slot [ASYNC|SYNC]. It propagates a deletion for each key, because Redis
// replicas do not support FLUSHSLOT.
func flushSlot(c *command.Ctx) {
	slot, ok := slotArg(c, 2, errSlot)
	switch {
	case !ok:
		return
	case len(c.Args) > 4:
		c.WrongSubcommandArity()
		return
	case len(c.Args) == 4 && !c.Is(3, "async") && !c.Is(3, "sync"):
		c.Error(command.ErrSyntax)
		return
	}
	c.W.Space().EmptySlot(c.W, slot, true)
	c.OK()
}

func (m *Node) forget(c *command.Ctx) {
	m.execute(c, func(s *gossip.State) error { return s.Forget(string(c.Args[2])) })
}

func (m *Node) meet(c *command.Ctx) {
	if len(c.Args) > 5 {
		c.WrongSubcommandArity()
		return
	}
	port, ok := num.ParseInt(c.Args[3])
	if !ok {
		c.Error(fmt.Sprintf("ERR Invalid base port specified: %s", c.Args[3]))
		return
	}
	bus := port + gossip.BusOffset
	if len(c.Args) == 5 {
		if bus, ok = num.ParseInt(c.Args[4]); !ok {
			c.Error(fmt.Sprintf("ERR Invalid bus port specified: %s", c.Args[4]))
			return
		}
	}
	m.execute(c, func(s *gossip.State) error {
		if !s.Meet(string(c.Args[2]), port, bus) {
			return errors.New("Invalid node address specified: " + string(c.Args[2]) + ":" + string(c.Args[3]))
		}
		return nil
	})
}

func (m *Node) replicate(c *command.Ctx) {
	if len(c.Args) > 3 {
		if !c.Is(2, "no") { // not REPLICATE NO ONE; the arity check has verified the ONE, but not the NO
			c.Error("ERR wrong number of arguments for '" + c.Row.FullName() + "' command")
			return
		}
		m.execute(c, func(s *gossip.State) error { s.Detach(); return nil })
		return
	}
	hasData := m.hasData(c)
	m.execute(c, func(s *gossip.State) error { return s.Replicate(string(c.Args[2]), hasData) })
}

func (m *Node) reset(c *command.Ctx) {
	hard := len(c.Args) == 3 && c.Is(2, "hard")
	switch {
	case len(c.Args) > 3:
		c.WrongSubcommandArity()
		return
	case len(c.Args) == 3 && !hard && !c.Is(2, "soft"):
		c.Error(command.ErrSyntax)
		return
	case !m.membership.engine.IsReplica() && m.hasData(c):
		c.Error("ERR CLUSTER RESET can't be called with master nodes containing keys")
		return
	}
	m.execute(c, func(s *gossip.State) error { s.Reset(hard); return nil })
}

// saveConfig implements CLUSTER SAVECONFIG. It replies after the write has succeeded or failed.
func (ms *Membership) saveConfig(s *engine.Session, c *command.Ctx) {
	if m := ms.Node; m != nil {
		s.Loop.DeferReplyFunc(c, m.saveReply)
	} else {
		c.Error(errNoCluster)
	}
}

func (m *Node) saveReply() []byte {
	w := resp.Writer{Proto: 2}
	if err := m.save(); err != nil {
		w.Error("ERR error saving the cluster node config: " + logfile.Strerror(err))
	} else {
		w.OK()
	}
	return w.Buf
}

func (m *Node) setConfigEpoch(c *command.Ctx) {
	if epoch, ok := c.IntArg(2); ok {
		m.execute(c, func(s *gossip.State) error { return s.SetEpoch(epoch) })
	}
}

// DebugClusterLink implements DEBUG CLUSTERLINK KILL TO|FROM|ALL id.
func (ms *Membership) DebugClusterLink(s *engine.Session, c *command.Ctx) {
	m := ms.Node
	if m == nil {
		c.Error("ERR Debug option only available for cluster mode enabled setup!")
		return
	}
	all := c.Is(3, "all")
	to, from := all || c.Is(3, "to"), all || c.Is(3, "from")
	if !c.Is(2, "kill") || (!to && !from) {
		c.WrongSubcommandArity()
		return
	}
	m.execute(c, func(s *gossip.State) error {
		n, err := s.Lookup(string(c.Args[4]))
		if err == nil {
			s.CloseLinks(n, to, from)
		}
		return err
	})
}

// DebugSecret implements DEBUG INTERNAL_SECRET. It replies with a checksum of the secret with which the nodes
// authenticate to each other, so that a caller can check that two nodes have the same secret.
func (ms *Membership) DebugSecret(_ *engine.Session, c *command.Ctx) {
	m := ms.Node
	if m == nil {
		c.Error("ERR Internal secret is missing")
		return
	}
	m.Read(func(s *gossip.State) { c.Int(int64(crc.CRC16([]byte(s.Secret)))) })
}

// DebugDropPackets implements DEBUG DROP-CLUSTER-PACKET-FILTER packet-type.
func (ms *Membership) DebugDropPackets(s *engine.Session, c *command.Ctx) {
	t, ok := c.IntArg(2)
	if !ok {
		return
	}
	if m := ms.Node; m != nil {
		m.Apply(c.W, func(s *gossip.State) { s.SetDropFilter(int(t)) })
	}
	c.OK()
}

// DebugCloseOnDrop implements DEBUG CLOSE-CLUSTER-LINK-ON-PACKET-DROP 0|1.
func (ms *Membership) DebugCloseOnDrop(s *engine.Session, c *command.Ctx) {
	if m := ms.Node; m != nil {
		m.Apply(c.W, func(s *gossip.State) { s.CloseOnDrop(c.Is(2, "1")) })
	}
	c.OK()
}
