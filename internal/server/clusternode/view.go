package clusternode

import (
	"fmt"
	"slices"

	"vermilion/internal/cluster"
	"vermilion/internal/command"
	"vermilion/internal/config"
	"vermilion/internal/observe/infotext"
	"vermilion/internal/server/engine"
)

// clusterViewHandlers returns the CLUSTER subcommands that only read the cluster state.
func (ms *Membership) clusterViewHandlers() map[string]engine.Handler {
	return map[string]engine.Handler{
		"cluster|count-failure-reports": ms.viewCluster(func(_ *Node, s *cluster.State, c *command.Ctx) {
			if n, err := s.Lookup(string(c.Args[2])); !replyIfError(c, err) {
				c.Int(int64(s.FailureReports(n)))
			}
		}),
		"cluster|info":       ms.viewCluster((*Node).showInfo),
		"cluster|links":      ms.viewCluster((*Node).showLinks),
		"cluster|myid":       ms.viewCluster(showString(func(s *cluster.State) string { return s.Self.ID })),
		"cluster|myshardid":  ms.viewCluster(showString(func(s *cluster.State) string { return s.Self.Shard() })),
		"cluster|nodes":      ms.viewWithTransport(showNodes),
		"cluster|replicas":   ms.viewWithTransport(showReplicas),
		"cluster|slaves":     ms.viewWithTransport(showReplicas),
		"cluster|shards":     ms.viewWithTransport(showShards),
		"cluster|slot-stats": ms.inCluster((*Node).slotStats),
		"cluster|slots":      ms.viewWithTransport(showSlots),
		"cluster|help":       ms.inCluster(clusterHelp),
	}
}

// viewCluster returns a handler that calls fn with the cluster state.
func (ms *Membership) viewCluster(fn func(m *Node, s *cluster.State, c *command.Ctx)) engine.Handler {
	return ms.inCluster(func(m *Node, c *command.Ctx) {
		m.Read(func(s *cluster.State) { fn(m, s, c) })
	})
}

// OwnsSlots reports whether this node is a cluster master with slots, which also makes it a voter in elections. The
// caller must hold the gate.
func (ms *Membership) OwnsSlots() (owns bool) {
	if ms.Node != nil {
		ms.Node.Read(func(s *cluster.State) { owns = s.Self.Is(cluster.Master) && s.Self.NumSlots != 0 })
	}
	return owns
}

// viewWithTransport is like viewCluster, for replies that contain node addresses. The addresses depend on whether the
// client is connected with TLS and by IPv6.
func (ms *Membership) viewWithTransport(
	fn func(s *cluster.State, c *command.Ctx, transport cluster.ClientTransport),
) engine.Handler {
	return func(s *engine.Session, c *command.Ctx) {
		ms.viewCluster(func(_ *Node, state *cluster.State, c *command.Ctx) { fn(state, c, s.Transport()) })(s, c)
	}
}

// showString returns a callback for viewCluster that replies with the string that getter returns.
func showString(getter func(s *cluster.State) string) func(m *Node, s *cluster.State, c *command.Ctx) {
	return func(_ *Node, s *cluster.State, c *command.Ctx) { c.BulkString(getter(s)) }
}

func showNodes(s *cluster.State, c *command.Ctx, transport cluster.ClientTransport) {
	c.Verbatim("txt", s.AppendNodes(nil, transport))
}

// WriteHealth writes the fields of CLUSTER INFO that describe the state of the cluster, including Valkey's. Outside a
// cluster, it writes nothing. The caller must hold the gate.
func (ms *Membership) WriteHealth(i *infotext.Writer) {
	if m := ms.Node; m != nil {
		m.Read(func(s *cluster.State) { m.infoHealth(i, s, true) })
	}
}

func (m *Node) infoHealth(i *infotext.Writer, s *cluster.State, valkey bool) {
	assigned := 0
	ok := 0
	pfail := 0
	fail := 0
	for _, n := range s.Nodes() {
		assigned += n.NumSlots
		switch {
		case n.Is(cluster.Fail):
			fail += n.NumSlots
		case n.Is(cluster.PFail):
			pfail += n.NumSlots
		default:
			ok += n.NumSlots
		}
	}
	state := "ok"
	// the event loops use Slots, which may lag behind s; report ok only if both are up
	if s.Down() || m.membership.engine.Slots.Down {
		state = "fail"
	}
	i.Word("cluster_state", state)
	i.Num("cluster_slots_assigned", int64(assigned))
	i.Num("cluster_slots_ok", int64(ok))
	i.Num("cluster_slots_pfail", int64(pfail))
	i.Num("cluster_slots_fail", int64(fail))
	if valkey {
		infoFailing(i, s)
	}
	i.Num("cluster_known_nodes", int64(len(s.Nodes())))
	i.Num("cluster_size", int64(s.Size()))
	i.Num("cluster_current_epoch", int64(s.CurrentEpoch))
	i.Num("cluster_my_epoch", int64(s.Self.Epoch()))
}

func (m *Node) showInfo(s *cluster.State, c *command.Ctx) {
	i := &infotext.Writer{}
	valkey := c.Cfg.Compatibility == config.ValkeyCompatible
	m.infoHealth(i, s, valkey)
	sent, received := s.Traffic()
	infoTraffic(i, "sent", sent)
	infoTraffic(i, "received", received)
	if valkey {
		infoBytes(i, sent, received)
	} else {
		m.membership.Migrations.WriteInfo(i, s)
	}
	i.Num("total_cluster_links_buffer_limit_exceeded", m.bufferLimitCloses)
	c.Verbatim("txt", i.Text)
}

func infoTraffic(i *infotext.Writer, direction string, traffic *cluster.Traffic) {
	total := int64(0)
	for t, n := range traffic.Messages {
		total += n
		if n != 0 {
			i.Num(fmt.Sprintf("cluster_stats_messages_%v_%s", cluster.MessageType(t), direction), n)
		}
	}
	i.Num("cluster_stats_messages_"+direction, total)
}

// infoFailing writes Valkey's fields for the number of failing nodes, and for the number of those that own slots and
// can therefore vote.
func infoFailing(i *infotext.Writer, s *cluster.State) {
	for _, field := range []struct {
		name     string
		flag     cluster.Flags
		minSlots int
	}{
		{"cluster_nodes_pfail", cluster.PFail, 0}, {"cluster_nodes_fail", cluster.Fail, 0},
		{"cluster_voting_nodes_pfail", cluster.PFail, 1}, {"cluster_voting_nodes_fail", cluster.Fail, 1},
	} {
		n := int64(0)
		for _, node := range s.Nodes() {
			if node.Is(field.flag) && node.NumSlots >= field.minSlots {
				n++
			}
		}
		i.Num(field.name, n)
	}
}

// infoBytes writes Valkey's fields for the bytes sent and received on the bus.
func infoBytes(i *infotext.Writer, sent, received *cluster.Traffic) {
	all := func(t *cluster.Traffic) (sum int64) {
		for _, n := range t.Bytes {
			sum += n
		}
		return sum
	}
	published := func(t *cluster.Traffic) int64 { return t.Bytes[cluster.Publish] + t.Bytes[cluster.PublishShard] }
	i.Num("cluster_stats_bytes_sent", all(sent))
	i.Num("cluster_stats_bytes_received", all(received))
	i.Num("cluster_stats_pubsub_bytes_sent", published(sent))
	i.Num("cluster_stats_pubsub_bytes_received", published(received))
	i.Num("cluster_stats_module_bytes_sent", sent.Bytes[cluster.ModuleMessage])
	i.Num("cluster_stats_module_bytes_received", received.Bytes[cluster.ModuleMessage])
}

func (m *Node) showLinks(s *cluster.State, c *command.Ctx) {
	links := s.Links()
	c.Array(len(links))
	for _, l := range links {
		direction := "to"
		events := ""
		unsent := int64(0)
		allocated := int64(0)
		if l.Inbound {
			direction = "from"
		}
		if b := m.links[l]; b != nil && b.conn != nil {
			events = "r"
			unsent, allocated = b.unsent()
			if unsent != 0 {
				events = "rw"
			}
		}
		c.Map(6)
		c.BulkString("direction")
		c.BulkString(direction)
		c.BulkString("node")
		c.BulkString(l.Node.ID)
		c.BulkString("create-time")
		c.Int(l.Created)
		c.BulkString("events")
		c.BulkString(events)
		c.BulkString("send-buffer-allocated")
		c.Int(allocated)
		c.BulkString("send-buffer-used")
		c.Int(unsent)
	}
}

func showReplicas(s *cluster.State, c *command.Ctx, transport cluster.ClientTransport) {
	n, err := s.Lookup(string(c.Args[2]))
	if err == nil && n.Is(cluster.Replica) {
		err = cluster.Refusal("The specified node is not a master")
	}
	if replyIfError(c, err) {
		return
	}
	c.Array(len(n.Replicas))
	for _, r := range n.Replicas {
		c.Bulk(s.AppendNode(nil, r, transport))
	}
}

// offsetOf returns a node's replication offset, which is 0 if it has no data yet.
func offsetOf(s *cluster.State, n *cluster.Node) int64 {
	if n == s.Self {
		return s.Offset
	}
	return n.Offset
}

// showSlots implements CLUSTER SLOTS. For each slot range it lists the master and the replicas that can serve reads.
func showSlots(s *cluster.State, c *command.Ctx, transport cluster.ClientTransport) {
	ranges, mark := 0, c.Mark()
	for from := 0; from < cluster.Slots; {
		n, to := s.Owner(from), s.OwnerRangeEnd(from)
		if n != nil {
			ranges++
			showRange(s, c, n, from, to, transport)
		}
		from = to + 1
	}
	c.SetArray(mark, ranges)
}

func showRange(s *cluster.State, c *command.Ctx, n *cluster.Node, from, to int, transport cluster.ClientTransport) {
	nodes := []*cluster.Node{n}
	for _, r := range n.Replicas {
		if !r.Is(cluster.Fail) && offsetOf(s, r) != 0 {
			nodes = append(nodes, r)
		}
	}
	c.Array(2 + len(nodes))
	c.Int(int64(from))
	c.Int(int64(to))
	for _, n := range nodes {
		showEndpoint(s, c, n, transport)
	}
}

// showEndpoint replies with a node's address in the form that cluster-preferred-endpoint-type selects, followed by its
// other addresses.
func showEndpoint(s *cluster.State, c *command.Ctx, n *cluster.Node, transport cluster.ClientTransport) {
	kind := c.Cfg.ClusterPreferredEndpointType
	c.Array(4)
	if kind == config.EndpointUnknown {
		c.Null()
	} else {
		c.BulkString(engine.PreferredHost(c.Cfg, n.ClientIP(transport), n.Hostname))
	}
	c.Int(int64(s.ClientPort(n, transport)))
	c.BulkString(n.ID)
	var metadata []string
	if kind != config.EndpointIP {
		metadata = append(metadata, "ip", n.ClientIP(transport))
	}
	if kind != config.EndpointHostname && n.Hostname != "" {
		metadata = append(metadata, "hostname", n.Hostname)
	}
	if n.Zone != "" {
		metadata = append(metadata, "availability-zone", n.Zone)
	}
	c.Map(len(metadata) / 2)
	for _, word := range metadata {
		c.BulkString(word)
	}
}

// showShards implements CLUSTER SHARDS, which lists the slots and the nodes of each shard. A failed master is still
// listed in its shard, along with the master that replaced it.
func showShards(s *cluster.State, c *command.Ctx, transport cluster.ClientTransport) {
	var order []string
	shards := map[string][]*cluster.Node{}
	for _, n := range s.Nodes() {
		id := n.Shard()
		if shards[id] == nil {
			order = append(order, id)
		}
		shards[id] = append(shards[id], n)
	}
	valkey := c.Cfg.Compatibility == config.ValkeyCompatible
	c.Array(len(order))
	for _, id := range order {
		nodes := shards[id]
		if valkey {
			c.Map(3)
		} else {
			c.Map(2)
		}
		c.BulkString("slots")
		var ranges []cluster.Range
		if i := slices.IndexFunc(nodes, func(n *cluster.Node) bool { return n.NumSlots != 0 }); i >= 0 {
			ranges = nodes[i].Slots.Ranges()
		}
		c.Array(2 * len(ranges))
		for _, r := range ranges {
			c.Int(int64(r.From))
			c.Int(int64(r.To))
		}
		c.BulkString("nodes")
		c.Array(len(nodes))
		for _, n := range nodes {
			showNode(s, c, n, transport)
		}
		if valkey {
			c.BulkString("id")
			c.BulkString(id)
		}
	}
}

func showNode(s *cluster.State, c *command.Ctx, n *cluster.Node, transport cluster.ClientTransport) {
	role := "master"
	health := "online"
	offset := offsetOf(s, n)
	if n.Is(cluster.Replica) {
		role = "replica"
		if offset == 0 {
			health = "loading"
		}
	}
	if n.Is(cluster.Fail) {
		health = "fail"
	}
	fields, mark := 0, c.Mark()
	str := func(name, value string) {
		c.BulkString(name)
		c.BulkString(value)
		fields++
	}
	number := func(name string, value int64) {
		c.BulkString(name)
		c.Int(value)
		fields++
	}
	str("id", n.ID)
	if s.HasPort(n, false) {
		number("port", int64(s.ClientPort(n, cluster.ClientTransport{})))
	}
	if s.HasPort(n, true) {
		number("tls-port", int64(s.ClientPort(n, cluster.ClientTransport{TLS: true})))
	}
	str("ip", n.ClientIP(transport))
	str("endpoint", engine.PreferredHost(c.Cfg, n.ClientIP(transport), n.Hostname))
	if n.Hostname != "" {
		str("hostname", n.Hostname)
	}
	str("role", role)
	number("replication-offset", offset)
	str("health", health)
	if n.Zone != "" {
		str("availability-zone", n.Zone)
	}
	c.SetMap(mark, fields)
}

func clusterHelp(_ *Node, c *command.Ctx) {
	c.Help(
		"ADDSLOTS <slot> [<slot> ...]", "Make this node the owner of slots that have none.",
		"ADDSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]", "The same for ranges of slots.",
		"BUMPEPOCH", "Give this node a configuration epoch above all others.",
		"CANCELSLOTMIGRATIONS", "Cancel all atomic slot migrations.",
		"COUNT-FAILURE-REPORTS <node-id>", "Count the masters that report a node as failing.",
		"COUNTKEYSINSLOT <slot>", "Count the keys of a slot on this node.",
		"DELSLOTS <slot> [<slot> ...]", "Make this node forget the owners of slots.",
		"DELSLOTSRANGE <start slot> <end slot> [<start slot> <end slot> ...]", "The same for ranges of slots.",
		"FAILOVER [FORCE|TAKEOVER]",
		"Promote this replica. FORCE does not wait for its master; TAKEOVER also skips the election.",
		"FORGET <node-id>", "Remove a node from this node's view.",
		"GETKEYSINSLOT <slot> <count>", "List some keys of a slot on this node.",
		"GETSLOTMIGRATIONS", "List the atomic slot migrations.",
		"FLUSHSLOTS", "Give up all slots of this node.",
		"INFO", "Show the state of the cluster.",
		"KEYSLOT <key>", "Compute the slot of a key.",
		"MEET <ip> <port> [<bus-port>]", "Join this node's cluster with that of another node.",
		"MIGRATESLOTS SLOTSRANGE <first> <last> [<first> <last> ...] NODE <node-id> [SLOTSRANGE ...]",
		"Atomically migrate slots from this node to other nodes.",
		"MIGRATION IMPORT <first> <last> [<first> <last> ...] | STATUS (ID <id>|ALL) | CANCEL (ID <id>|ALL)",
		"Atomically migrate slots to this node.",
		"MYID", "Show the ID of this node.",
		"MYSHARDID", "Show the ID of this node's shard, which a master has in common with its replicas.",
		"NODES", "List the nodes: <id> <ip:port> <flags> <master> <pings> <pongs> <epoch> <link> <slot> ...",
		"REPLICATE <node-id>", "Make this node a replica of a master.",
		"RESET [HARD|SOFT]", "Make this node forget the cluster; HARD also gives it a new ID.",
		"SET-CONFIG-EPOCH <epoch>", "Set the configuration epoch of a new node.",
		"SETSLOT <slot> (IMPORTING <node-id>|MIGRATING <node-id>|STABLE|NODE <node-id>)",
		"Begin, abort or complete the migration of a slot.",
		"REPLICAS <node-id>", "List the replicas of a master.",
		"SAVECONFIG", "Write the cluster's configuration file now.",
		"SLOT-STATS SLOTSRANGE <first> <last> | ORDERBY <metric> [LIMIT <n>] [ASC|DESC]",
		"Show usage statistics for the slots of this node's shard.",
		"SLOTS", "List the slots with the nodes that serve them.",
		"SHARDS", "List the masters with their slots and replicas.",
		"LINKS", "List the connections to and from other nodes.")
}
