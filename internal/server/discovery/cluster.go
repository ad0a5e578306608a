package discovery

import (
	"crypto/sha1"
	"encoding/hex"
	"fmt"
	"slices"

	"vermilion/internal/base/crc"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/server/engine"
	"vermilion/internal/storage/entry"
)

// bindCluster replaces the cluster commands for the clients that see the group as a cluster of one shard.
func (s *Service) bindCluster() {
	handlers := map[string]engine.Handler{
		"asking":                        func(_ *engine.Session, c *command.Ctx) { c.OK() },
		"clusterscan":                   refuse("use SCAN"),
		"cluster|count-failure-reports": s.withNode(func(c *command.Ctx, _ *Topology, _ int) { c.Int(0) }),
		"cluster|countkeysinslot":       countKeysInSlot,
		"cluster|failover":              refuse("use RAFT TRANSFER"),
		"cluster|forget":                refuse("use RAFT REMOVE"),
		"cluster|getkeysinslot":         getKeysInSlot,
		"cluster|help":                  clusterHelp,
		"cluster|info":                  s.clusterInfo,
		"cluster|keyslot":               func(_ *engine.Session, c *command.Ctx) { c.Int(int64(crc.Slot(c.Args[2]))) },
		"cluster|links":                 func(_ *engine.Session, c *command.Ctx) { c.Array(0) },
		"cluster|meet":                  refuse("use RAFT ADD"),
		"cluster|myid":                  s.myID,
		"cluster|myshardid":             s.myShardID,
		"cluster|nodes":                 s.clusterNodes,
		"cluster|replicas":              s.withNode(clusterReplicas),
		"cluster|replicate":             refuse("the nodes elect their leader"),
		"cluster|shards":                s.withLeader(clusterShards),
		"cluster|slaves":                s.withNode(clusterReplicas),
		"cluster|slots":                 s.withLeader(clusterSlots),
	}
	for _, row := range cmdtable.Lookup([]byte("cluster")).Sub {
		if handlers[row.FullName()] == nil {
			handlers[row.FullName()] = refuse("it is a single shard that always has all slots")
		}
	}
	for name, special := range handlers {
		s.engine.Wrap(name, func(ordinary engine.Handler) engine.Handler {
			return func(session *engine.Session, c *command.Ctx) {
				if session.SeesOneShard() {
					special(session, c)
				} else {
					ordinary(session, c)
				}
			}
		})
	}
}

func refuse(reason string) engine.Handler {
	return func(_ *engine.Session, c *command.Ctx) {
		c.Error("ERR '" + c.Row.FullName() + "' is not allowed in a Raft group: " + reason)
	}
}

// withLeader returns a handler that runs a subcommand if there is a leader. Otherwise it replies with an error, which
// makes clients ask another node. They would believe an empty list of slots.
func (s *Service) withLeader(run func(c *command.Ctx, t *Topology)) engine.Handler {
	return func(_ *engine.Session, c *command.Ctx) {
		t := s.topology()
		if t.Leader < 0 {
			c.Error(engine.ErrClusterDown)
			return
		}
		run(c, &t)
	}
}

// withNode returns a handler that runs a subcommand with the index of the node whose ID is its first argument.
func (s *Service) withNode(run func(c *command.Ctx, t *Topology, node int)) engine.Handler {
	return func(_ *engine.Session, c *command.Ctx) {
		t, id := s.topology(), string(c.Args[2])
		i := slices.IndexFunc(t.Nodes, func(n Node) bool { return n.ID == id })
		if i < 0 {
			c.Error("ERR Unknown node " + command.ErrorArg(c.Args[2], 128))
			return
		}
		run(c, &t, i)
	}
}

// myShardID implements CLUSTER MYSHARDID. The ID is derived from the group's name, so all nodes agree on it.
func (s *Service) myShardID(_ *engine.Session, c *command.Ctx) {
	id := sha1.Sum([]byte(s.topology().Name))
	c.BulkString(hex.EncodeToString(id[:]))
}

// clusterSlots implements CLUSTER SLOTS. It lists the leader, and the followers that can serve reads.
func clusterSlots(c *command.Ctx, t *Topology) {
	listed := []int{t.Leader}
	for _, i := range t.followers() {
		if t.health(i) == online {
			listed = append(listed, i)
		}
	}
	c.Array(1)
	c.Array(2 + len(listed))
	c.Int(0)
	c.Int(crc.Slots - 1)
	for _, i := range listed {
		c.Array(4)
		c.BulkString(t.Nodes[i].Host)
		c.Int(int64(t.Nodes[i].Port))
		c.BulkString(t.Nodes[i].ID)
		c.Map(0)
	}
}

// clusterShards implements CLUSTER SHARDS.
func clusterShards(c *command.Ctx, t *Topology) {
	c.Array(1)
	c.Map(2)
	c.BulkString("slots")
	c.Array(2)
	c.Int(0)
	c.Int(crc.Slots - 1)
	c.BulkString("nodes")
	c.Array(len(t.Nodes))
	describeShardNode(c, t, t.Leader, "master") // some clients take the first node for the master
	for _, i := range t.followers() {
		describeShardNode(c, t, i, "replica")
	}
}

func describeShardNode(c *command.Ctx, t *Topology, i int, role string) {
	f, mark := fieldWriter{c: c}, c.Mark()
	node := t.Nodes[i]
	f.text("id", node.ID)
	if c.Cfg.PeerPort() == c.Cfg.Port {
		f.integer("port", int64(node.Port))
	} else {
		f.integer("tls-port", int64(node.Port))
	}
	f.text("ip", node.Host)
	f.text("endpoint", node.Host)
	f.text("role", role)
	f.integer("replication-offset", node.Offset)
	f.text("health", t.health(i))
	c.SetMap(mark, f.n)
}

// clusterNodes implements CLUSTER NODES.
func (s *Service) clusterNodes(_ *engine.Session, c *command.Ctx) {
	t := s.topology()
	var text []byte
	for i := range t.Nodes {
		text = append(append(text, t.nodeLine(i)...), '\n')
	}
	c.Verbatim("txt", text)
}

// clusterReplicas implements CLUSTER REPLICAS node-id.
func clusterReplicas(c *command.Ctx, t *Topology, node int) {
	if node != t.Leader {
		c.Error("ERR The specified node is not a master")
		return
	}
	c.Array(len(t.Nodes) - 1)
	for _, i := range t.followers() {
		c.BulkString(t.nodeLine(i))
	}
}

// nodeLine returns a node's line in CLUSTER NODES. The port of the cluster bus is 0, because there is no such bus.
func (t *Topology) nodeLine(i int) string {
	flags, master := "slave", "-"
	link, slots := "connected", ""
	switch {
	case i == t.Leader:
		flags, slots = "master", fmt.Sprintf(" 0-%d", crc.Slots-1)
	case t.Leader >= 0:
		master = t.Nodes[t.Leader].ID
	}
	switch {
	case i == t.Self:
		flags = "myself," + flags
	case t.health(i) == failed:
		flags, link = flags+",fail", "disconnected"
	}
	node := t.Nodes[i]
	return fmt.Sprintf("%s %s:%d@0 %s %s 0 0 %d %s%s",
		node.ID, node.Host, node.Port, flags, master, t.Term, link, slots)
}

// clusterInfo implements CLUSTER INFO.
func (s *Service) clusterInfo(_ *engine.Session, c *command.Ctx) {
	t := s.topology()
	state, served := "ok", int64(crc.Slots)
	if t.Leader < 0 {
		state, served = "fail", 0
	}
	i := new(infotext.Writer)
	i.Word("cluster_state", state)
	i.Num("cluster_slots_assigned", crc.Slots)
	i.Num("cluster_slots_ok", served)
	i.Num("cluster_slots_pfail", 0)
	i.Num("cluster_slots_fail", crc.Slots-served)
	i.Num("cluster_known_nodes", int64(len(t.Nodes)))
	i.Num("cluster_size", 1)
	i.Num("cluster_current_epoch", int64(t.Term))
	i.Num("cluster_my_epoch", int64(t.Term))
	i.Num("cluster_stats_messages_sent", 0)
	i.Num("cluster_stats_messages_received", 0)
	i.Num("total_cluster_links_buffer_limit_exceeded", 0)
	c.Verbatim("txt", i.Text)
}

// countKeysInSlot implements CLUSTER COUNTKEYSINSLOT slot.
func countKeysInSlot(s *engine.Session, c *command.Ctx) {
	slot, ok := c.IntArg(2)
	if !ok || !mayReadKeys(s, c) {
		return
	}
	if slot < 0 || slot >= crc.Slots {
		c.Error("ERR Invalid slot")
		return
	}
	n := int64(0)
	eachInSlot(c, int(slot), func([]byte) bool {
		n++
		return true
	})
	c.Int(n)
}

// getKeysInSlot implements CLUSTER GETKEYSINSLOT slot count.
func getKeysInSlot(s *engine.Session, c *command.Ctx) {
	slot, ok := c.IntArg(2)
	if !ok {
		return
	}
	limit, ok := c.IntArg(3)
	if !ok || !mayReadKeys(s, c) {
		return
	}
	if slot < 0 || slot >= crc.Slots || limit < 0 {
		c.Error("ERR Invalid slot or number of keys")
		return
	}
	mark, n := c.Mark(), 0
	eachInSlot(c, int(slot), func(name []byte) bool {
		if int64(n) == limit {
			return false
		}
		c.Bulk(name)
		n++
		return true
	})
	c.SetArray(mark, n)
}

// mayReadKeys replies with an error if the data of a follower is incomplete or uncommitted.
func mayReadKeys(s *engine.Session, c *command.Ctx) bool {
	if s.Loop.Engine.Conditions.Any(engine.DataUnconfirmed) {
		c.Error(engine.ErrLoading)
		return false
	}
	return true
}

// eachInSlot visits the keys of a slot until visit returns false. Like KEYS, it reads the whole database, because the
// keyspace of a group is not divided by slots.
func eachInSlot(c *command.Ctx, slot int, visit func(name []byte) bool) {
	c.DB.Each(c.W, func(e entry.Entry) bool { return crc.Slot(e.Key()) != slot || visit(e.Key()) })
}

func clusterHelp(_ *engine.Session, c *command.Ctx) {
	c.Help(
		"COUNTKEYSINSLOT <slot>", "Count the keys of a slot. This reads all keys.",
		"GETKEYSINSLOT <slot> <count>", "List some keys of a slot. This may read all keys.",
		"INFO", "Show the state of the Raft group as that of a cluster.",
		"KEYSLOT <key>", "Compute the slot of a key.",
		"MYID", "Show the ID of this node.",
		"MYSHARDID", "Show the ID of the only shard, which is the group.",
		"NODES", "List the nodes: <id> <ip:port> <flags> <master> <pings> <pongs> <epoch> <link> <slot> ...",
		"REPLICAS <node-id>", "List the followers of the leader.",
		"SHARDS", "List the leader and its followers, with their health.",
		"SLOTS", "List the leader and the followers that can serve reads.")
}
