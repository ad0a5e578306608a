package raftnode

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/net/resp"
	"vermilion/internal/protocol/raftgroup"
	"vermilion/internal/server/durable/raftbus"
	"vermilion/internal/server/engine"
)

func (g *Group) raftHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"raft|add":      g.raftAdd,
		"raft|apply":    g.withFiles(g.submit),
		"raft|diff":     g.withFiles(g.preview),
		"raft|help":     raftHelp,
		"raft|labels":   g.raftLabels,
		"raft|recover":  g.raftRecover,
		"raft|relay":    g.raftRelay,
		"raft|remove":   g.raftRemove,
		"raft|resolve":  g.raftResolve,
		"raft|snapshot": g.raftSnapshot,
		"raft|status":   g.raftStatus,
		"raft|switch":   g.raftSwitch,
		"raft|transfer": g.raftTransfer,
		"raft|verify":   g.raftVerify,

		"sentinel|failover": g.sentinelFailover,
	}
}

func raftHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"STATUS", "Describe this node and the members of its group.",
		"ADD <host:port[@busport]> [STANDBY]", "Add the node at that address. It joins as soon as it is reachable. A "+
			"standby gets all data, but no vote.",
		"REMOVE <host:port> [FORCE]", "Remove the node at that address. With FORCE, a single voter may remain.",
		"DISSOLVE", "Turn the only node of a group into a single server, and shut it down.",
		"TRANSFER [<host:port>]", "Transfer the leadership to that node, or to the most suitable one.",
		"SWITCH <host:port>", "Make the site of that node the one that votes, and the other one the standby site.",
		"DIFF [<item> ...]", "Show what APPLY would change.",
		"APPLY [<item> ...]", "Give the group the users, settings and labels in this node's files, or only the "+
			"items: users, settings, a parameter, user:<name>, role:<name> or label:<name>[=<value>].",
		"LABELS", "Return the labels of the group.",
		"RELAY (NODES|LINK)", "Used by redis-relay, to find the leader and to open its link.",
		"SNAPSHOT", "Write a snapshot and compact the log of this node.",
		"VERIFY", "Compare the data of all nodes with that of the leader, and return the verdict for each.",
		"RESOLVE <host:port>", "End a dispute that VERIFY has found, by giving all nodes the data of that node.",
		"RECOVER [<group-name>]", "Rebuild a group that has lost its majority or its site, or in which no node has "+
			"intact data. Without the name, only say what may be lost.",
		"RESTORING (ON|OFF)", "Let this connection use the slots of a cluster's shard that may have lost keys.",
		"ACCEPT-LOSS", "Open those slots to all clients.",
	)
}

// replyLater runs an operation off the event loop, and replies with its error or OK.
func (g *Group) replyLater(s *engine.Session, c *command.Ctx, operation func() error) {
	s.ReplyLater(c, func() []byte {
		var reply resp.Writer
		if err := operation(); err != nil {
			reply.Error(g.ErrorReply(err))
		} else {
			reply.OK()
		}
		return reply.Buf
	})
}

// ErrorReply returns the reply for an operation that has failed.
func (g *Group) ErrorReply(err error) string {
	switch s := g.Status(); {
	case !errors.Is(err, raftgroup.ErrNotLeader) || s.Leader == "":
		return "ERR " + err.Error()
	case s.Role == raftgroup.Leader:
		return fmt.Sprintf("ERR %v; it has been elected, but does not serve at the moment. See RAFT STATUS", err)
	default:
		return fmt.Sprintf("ERR %v; send the command to %s", err, clientAddress(s.Leader))
	}
}

// request passes an operator's request to the node. It waits for a while if another change is in progress, or if the
// node has just been elected and has yet to commit its first entry.
func (g *Group) request(f func(n *raftgroup.Node) error) (err error) {
	g.await(g.operationTimeout(), func() bool {
		err = errors.New("this node is starting")
		g.withNode(func(n *raftgroup.Node) { err = f(n) })
		isTakingOver := errors.Is(err, raftgroup.ErrNotLeader) && g.Status().Role == raftgroup.Leader
		return !isTakingOver && !errors.Is(err, raftgroup.ErrChanging)
	})
	return err
}

// operationTimeout returns how long a command waits for the group to carry out a change.
func (g *Group) operationTimeout() time.Duration { return max(5*g.timeout, 5*time.Second) }

// awaitStatus waits for the outcome of a request.
func (g *Group) awaitStatus(done func(s *raftgroup.Status) bool) error {
	if g.await(g.operationTimeout(), func() bool { return done(g.Status()) && !g.leaderLog.isHandingOver() }) {
		return nil
	}
	return errors.New("the change has not completed in time, but still may; see RAFT STATUS")
}

// allAddresses returns the addresses of the voters and of the standbys.
func allAddresses(s *raftgroup.Status) []string { return slices.Concat(s.Addresses, s.Standbys) }

// addressArg parses the address in an argument. If the group has a node with that host and client port, it returns that
// node's address, so that the bus port need not be repeated.
func (g *Group) addressArg(c *command.Ctx, i int) (address string, ok bool) {
	a, err := config.ParseRaftAddress(string(c.Args[i]))
	for _, known := range allAddresses(g.Status()) {
		if (err == nil && clientAddress(known) == a.Client()) || clientAddress(known) == string(c.Args[i]) {
			return known, true
		}
	}
	if err != nil {
		c.Error("ERR " + raftbus.Printable(err.Error()))
		return "", false
	}
	return a.String(), true
}

// raftAdd implements RAFT ADD host:port [STANDBY]. It replies once the group expects the node, which then joins by
// itself.
func (g *Group) raftAdd(s *engine.Session, c *command.Ctx) {
	add := (*raftgroup.Node).Add
	switch {
	case len(c.Args) == 3:
	case len(c.Args) > 4 || !c.Is(3, "standby"):
		c.Error("ERR syntax error")
		return
	case g.cfg.RaftCluster != "":
		c.Error("ERR " + config.ErrStandbyOfShard.Error())
		return
	default:
		add = (*raftgroup.Node).AddStandby
	}
	address, ok := g.addressArg(c, 2)
	if !ok {
		return
	}
	g.replyLater(s, c, func() error {
		if err := g.request(func(n *raftgroup.Node) error { return add(n, address) }); err != nil {
			return err
		}
		return g.awaitStatus(func(s *raftgroup.Status) bool { return slices.Contains(allAddresses(s), address) })
	})
}

// raftSwitch implements RAFT SWITCH host:port. It replies once the other site can be stopped.
func (g *Group) raftSwitch(s *engine.Session, c *command.Ctx) {
	address, ok := g.addressArg(c, 2)
	if !ok {
		return
	}
	hasBegun := func(s *raftgroup.Status) bool { return s.HasQuorum && slices.Contains(s.Addresses, address) }
	g.replyLater(s, c, func() error {
		err := g.request(func(n *raftgroup.Node) error { return n.Switch(address) })
		// The node to which the operator has sent a switch no longer leads when it is repeated.
		isRepeated := errors.Is(err, raftgroup.ErrNotLeader) && hasBegun(g.Status()) &&
			g.await(g.timeout, func() bool { return g.Status().CaughtUp })
		if err != nil && !isRepeated {
			return err
		}
		return g.awaitStatus(func(s *raftgroup.Status) bool { return hasBegun(s) && !s.Switching })
	})
}

// raftRemove implements RAFT REMOVE host:port [FORCE]. It replies once the node can be stopped without an election.
func (g *Group) raftRemove(s *engine.Session, c *command.Ctx) {
	remove := (*raftgroup.Node).Remove
	if len(c.Args) == 4 && c.Is(3, "force") {
		remove = (*raftgroup.Node).ForceRemove
	} else if len(c.Args) > 3 {
		c.Error("ERR syntax error")
		return
	}
	address, ok := g.addressArg(c, 2)
	if !ok {
		return
	}
	g.replyLater(s, c, func() error {
		if err := g.request(func(n *raftgroup.Node) error { return remove(n, address) }); err != nil {
			return err
		}
		return g.awaitStatus(func(s *raftgroup.Status) bool {
			if s.Address == address { // this node may never learn that the next leader has removed it
				return !slices.Contains(allAddresses(s), address) && s.Role != raftgroup.Leader
			}
			return !slices.ContainsFunc(s.Members, func(m raftgroup.MemberStatus) bool { return m.Address == address })
		})
	})
}

// raftTransfer implements RAFT TRANSFER [host:port].
func (g *Group) raftTransfer(s *engine.Session, c *command.Ctx) {
	address, ok := "", true
	switch {
	case len(c.Args) > 3:
		c.WrongSubcommandArity()
		return
	case len(c.Args) == 3:
		address, ok = g.addressArg(c, 2)
	}
	if ok {
		g.transfer(s, c, address)
	}
}

// sentinelFailover implements SENTINEL FAILOVER name [COORDINATED]. A transfer is always coordinated.
func (g *Group) sentinelFailover(s *engine.Session, c *command.Ctx) {
	switch {
	case string(c.Args[2]) != g.cfg.RaftGroup:
		c.Error("ERR No such master with that name")
	case len(c.Args) > 4 || (len(c.Args) == 4 && !bytes.EqualFold(c.Args[3], []byte("coordinated"))):
		c.Error("ERR syntax error")
	default:
		g.transfer(s, c, "")
	}
}

// transfer passes the leadership to the node at an address or, if that is "", to the most suitable one. It replies once
// that node leads.
func (g *Group) transfer(s *engine.Session, c *command.Ctx, address string) {
	g.replyLater(s, c, func() error {
		term := g.Status().Term
		if err := g.request(func(n *raftgroup.Node) error { return n.Transfer(address) }); err != nil {
			return err
		}
		if err := g.awaitStatus(func(s *raftgroup.Status) bool { return s.Term > term && s.Leader != "" }); err != nil {
			return err
		}
		if s := g.Status(); s.Role == raftgroup.Leader || (address != "" && s.Leader != address) {
			return fmt.Errorf("the transfer has failed, and %s is the leader", clientAddress(s.Leader))
		}
		return nil
	})
}

// raftLabels implements RAFT LABELS.
func (g *Group) raftLabels(_ *engine.Session, c *command.Ctx) {
	if g.IsBehind() { // the labels may still be those of the node's files
		c.Error(errBehind)
		return
	}
	labels := g.Shared.Labels()
	c.Map(len(labels))
	for _, name := range slices.Sorted(maps.Keys(labels)) {
		c.BulkString(name)
		c.BulkString(labels[name])
	}
}

// raftSnapshot implements RAFT SNAPSHOT. It replies once a restart would use the new snapshot.
func (g *Group) raftSnapshot(s *engine.Session, c *command.Ctx) { g.replyLater(s, c, g.takeSnapshot) }

// raftRecover implements RAFT RECOVER [group-name]. Without the name, it only describes the consequences.
func (g *Group) raftRecover(s *engine.Session, c *command.Ctx) {
	if len(c.Args) > 3 {
		c.WrongSubcommandArity()
		return
	}
	confirmed := len(c.Args) == 3 && string(c.Args[2]) == g.cfg.RaftGroup
	g.replyLater(s, c, func() error {
		if s := g.Status(); s.Defect != "" && s.Leader != "" {
			return g.forceRepair(confirmed)
		}
		if err := g.request((*raftgroup.Node).CheckRecover); err != nil {
			return fmt.Errorf("not recovering: %w", err)
		}
		if !confirmed {
			return errors.New(g.describeRecovery())
		}
		if err := g.request((*raftgroup.Node).Recover); err != nil {
			return fmt.Errorf("not recovering: %w", err)
		}
		return g.awaitServing()
	})
}

func (g *Group) awaitServing() error {
	return g.awaitStatus(func(*raftgroup.Status) bool { return !g.engine.Conditions.Any(engine.NotLeader) })
}

func (g *Group) describeRecovery() string {
	s := g.Status()
	written := "an unknown time"
	if s.Clock != 0 {
		written = time.UnixMilli(s.Clock).UTC().Format(time.RFC3339)
	}
	var notes string
	if s.CurrentAt != 0 {
		notes = fmt.Sprintf("It last had all writes of the group at %s, %v ago. ",
			time.Now().Add(s.CurrentAt-now()).UTC().Format(time.RFC3339), (now() - s.CurrentAt).Round(time.Second))
	}
	if s.Defect != "" {
		notes += "Its dataset is broken: " + s.Defect + ". "
	}
	for _, m := range s.Members {
		if m.Standby && m.ID != 0 && !m.Reachable {
			notes += "The standby " + clientAddress(m.Address) + " is not reachable, and may have later writes. "
		}
	}
	if len(s.Standbys) != 0 {
		notes += "Only the nodes of this site will vote. If the other site still runs, it accepts writes until it " +
			"hears from this one. "
	}
	return fmt.Sprintf("Recovery makes this node the only voter of a new group. Its log ends at entry %d, and its "+
		"last committed write is from %s. %sAcknowledged writes that reached only the other nodes are lost for good, "+
		"as are commands that fail here, and writes that were never acknowledged may take effect. Make sure that the "+
		"other voters cannot return, and choose the survivor with the highest last-index. To go ahead, send: "+
		"RAFT RECOVER %s", s.LastIndex, written, notes, g.cfg.RaftGroup)
}
