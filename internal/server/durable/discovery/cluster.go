package discovery

import (
	"vermilion/internal/base/crc"
	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/server/engine"
	"vermilion/internal/server/sharding/clusterview"
	"vermilion/internal/storage/entry"
)

// shardCommands work as in any cluster if the keyspace is divided by slots.
var shardCommands = []string{
	"clusterscan", "cluster|cancelslotmigrations", "cluster|countkeysinslot", "cluster|flushslot",
	"cluster|getkeysinslot", "cluster|getslotmigrations", "cluster|migrateslots", "cluster|migration",
	"cluster|slot-stats", "cluster|syncslots",
}

// bindCluster replaces the cluster commands for the clients that see the group as a cluster.
func (s *Service) bindCluster() {
	handlers := map[string]engine.Handler{
		"asking":                        func(_ *engine.Session, c *command.Ctx) { c.OK() },
		"clusterscan":                   refuse("use SCAN"),
		"cluster|count-failure-reports": s.withNode(func(_ *clusterview.View, c *command.Ctx) { c.Int(0) }),
		"cluster|countkeysinslot":       countKeysInSlot,
		"cluster|failover":              refuse("use RAFT TRANSFER"),
		"cluster|forget":                refuse("use RAFT REMOVE"),
		"cluster|getkeysinslot":         getKeysInSlot,
		"cluster|help":                  clusterHelp,
		"cluster|info":                  s.describe(s.clusterInfo),
		"cluster|keyslot":               func(_ *engine.Session, c *command.Ctx) { c.Int(int64(crc.Slot(c.Args[2]))) },
		"cluster|links":                 func(_ *engine.Session, c *command.Ctx) { c.Array(0) },
		"cluster|meet":                  refuse("use RAFT ADD"),
		"cluster|myid":                  s.myID,
		"cluster|myshardid":             s.describe(myShardID),
		"cluster|nodes":                 s.describe((*clusterview.View).ShowNodes),
		"cluster|replicas":              s.withNode((*clusterview.View).ShowReplicas),
		"cluster|replicate":             refuse("the nodes elect their leader"),
		"cluster|shards":                s.describe((*clusterview.View).ShowShards),
		"cluster|slaves":                s.withNode((*clusterview.View).ShowReplicas),
		"cluster|slots":                 s.describe((*clusterview.View).ShowSlots),
	}
	reason := "it is a single shard that always has all slots; see raft-cluster"
	if s.engine.Cfg.Sharded() {
		reason = "slots change their owner only through CLUSTER MIGRATESLOTS or CLUSTER MIGRATION"
		handlers["cluster|forget"] = refuse("use RAFT REMOVE for a node, and redis-cli --cluster del-node for a shard")
	}
	for _, row := range cmdtable.Lookup([]byte("cluster")).Sub {
		if handlers[row.FullName()] == nil {
			handlers[row.FullName()] = refuse(reason)
		}
	}
	if s.engine.Cfg.Sharded() {
		for _, name := range shardCommands {
			delete(handlers, name)
		}
	}
	for name, special := range handlers {
		s.engine.Wrap(name, func(ordinary engine.Handler) engine.Handler {
			return func(session *engine.Session, c *command.Ctx) {
				if session.SeesCluster() {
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

// describe returns a handler that calls show with the group as a cluster.
func (s *Service) describe(show func(*clusterview.View, *command.Ctx)) engine.Handler {
	return func(_ *engine.Session, c *command.Ctx) {
		if s.Cluster != nil {
			show(&clusterview.View{Status: s.Cluster.Status()}, c)
			return
		}
		t := s.topology()
		show(&clusterview.View{Status: t.clusterStatus(c.Cfg.PeerPort() != c.Cfg.Port)}, c)
	}
}

// withNode is like describe, for a subcommand whose first argument is the ID of a node.
func (s *Service) withNode(show func(*clusterview.View, *command.Ctx)) engine.Handler {
	return s.describe(func(v *clusterview.View, c *command.Ctx) {
		if v.Node(string(c.Args[2])) == nil {
			c.Error("ERR Unknown node " + command.ErrorArg(c.Args[2], 128))
			return
		}
		show(v, c)
	})
}

func myShardID(v *clusterview.View, c *command.Ctx) { c.BulkString(v.Shards[0].ID) }

// clusterInfo implements CLUSTER INFO.
func (s *Service) clusterInfo(v *clusterview.View, c *command.Ctx) {
	i := new(infotext.Writer)
	v.WriteHealth(i, s.engine)
	i.Num("cluster_stats_messages_sent", 0)
	i.Num("cluster_stats_messages_received", 0)
	if s.Cluster != nil {
		s.Cluster.WriteInfo(i)
	}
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
	c.ReplyWithAllNames(func(add func(name []byte)) {
		eachInSlot(c, int(slot), func(name []byte) bool {
			if limit == 0 {
				return false
			}
			add(name)
			limit--
			return true
		})
	})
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
