package cmdtable

import "sync"

// raftFlags lets the RAFT command work in every state of a node, because operators need it most when the node is not
// serving.
const raftFlags = OnlyGroup | Diagnostic | NoScript | Loading | Stale | AllowBusy

// raftRows are the commands that administer a Raft group.
var raftRows = []*Row{
	{Name: "raft", Arity: -2, Flags: OnlyGroup,
		Since: "8.8.0", Summary: "Commands for the Raft group of this server", Complexity: "See the subcommands"},
	{Name: "raft|accept-loss", Arity: 2, Flags: raftFlags | Admin | NoMulti, Lock: LockWorld,
		Since: "8.8.0", Summary: "Open the slots of a shard that may have lost keys",
		Complexity: "O(1)"},
	{Name: "raft|add", Arity: -3, Syntax: "address [STANDBY]", Flags: raftFlags | Admin | NoMulti,
		Since: "8.8.0", Summary: "Add the node at host:port[@busport] to the group", Complexity: "O(1)"},
	{Name: "raft|apply", Arity: -2, Syntax: "[item...]", Flags: raftFlags | Admin | NoMulti,
		Since: "8.8.0", Summary: "Give the group the users, settings and labels in this node's files",
		Complexity: "O(N), N users"},
	{Name: "raft|diff", Arity: -2, Syntax: "[item...]", Flags: raftFlags | Admin | NoMulti,
		Since: "8.8.0", Summary: "Show what RAFT APPLY would change", Complexity: "O(N), N users"},
	{Name: "raft|dissolve", Arity: 2, Flags: raftFlags&^(AllowBusy|Loading) | Admin | NoMulti, Lock: LockWorld,
		Since: "8.8.0", Summary: "Turn the only node of a group into a single server, and shut it down",
		Complexity: "O(N), N keys"},
	{Name: "raft|help", Arity: 2, Flags: raftFlags,
		Since: "8.8.0", Summary: "List the subcommands of RAFT", Complexity: "O(1)"},
	// Its reply waits for the commit, so that it shows no label that a failover could take back.
	{Name: "raft|labels", Arity: 2, Flags: raftFlags&^Diagnostic | Admin | NoMulti,
		Since: "8.8.0", Summary: "Return the labels of the group", Complexity: "O(1)"},
	{Name: "raft|recover", Arity: -2, Syntax: "[group-name]", Flags: raftFlags | Admin | NoMulti,
		Since: "8.8.0", Summary: "Rebuild a group that has no majority or no intact data, which may lose writes",
		Complexity: "O(1)"},
	{Name: "raft|relay", Arity: 3, Syntax: "<request: NODES | LINK>", Flags: raftFlags | NoMulti, Cats: CatConnection,
		Since: "8.8.0", Summary: "Find the leader, or turn this connection into the link of a relay",
		Complexity: "O(N), N nodes"},
	{Name: "raft|remove", Arity: -3, Syntax: "address [FORCE]", Flags: raftFlags | Admin | NoMulti,
		Since: "8.8.0", Summary: "Remove the node at host:port from the group", Complexity: "O(1)"},
	{Name: "raft|resolve", Arity: 3, Syntax: "address", Flags: raftFlags | Admin | NoMulti,
		Since: "8.8.0", Summary: "End a dispute by giving all nodes the data of the node at host:port",
		Complexity: "O(N), N keys"},
	{Name: "raft|restoring", Arity: 3, Syntax: "<enabled: ON | OFF>", Flags: raftFlags | Admin | NoMulti,
		Since: "8.8.0", Summary: "Let this connection use the slots that may have lost keys", Complexity: "O(1)"},
	{Name: "raft|snapshot", Arity: 2, Flags: raftFlags | Admin | NoMulti,
		Since: "8.8.0", Summary: "Write a snapshot and compact the log of this node", Complexity: "O(N), N keys"},
	{Name: "raft|status", Arity: 2, Flags: raftFlags, Tips: "nondeterministic_output",
		Since: "8.8.0", Summary: "Describe this node and the members of its group", Complexity: "O(N), N nodes"},
	{Name: "raft|switch", Arity: 3, Syntax: "address", Flags: raftFlags | Admin | NoMulti,
		Since: "8.8.0", Summary: "Make the site of the node at host:port the one that votes", Complexity: "O(1)"},
	{Name: "raft|transfer", Arity: -2, Syntax: "[address]", Flags: raftFlags | Admin | NoMulti,
		Since: "8.8.0", Summary: "Transfer the leadership to another node", Complexity: "O(1)"},
	{Name: "raft|verify", Arity: 2, Flags: raftFlags | Admin | NoMulti, Tips: "nondeterministic_output",
		Since: "8.8.0", Summary: "Compare the data of all nodes with that of the leader", Complexity: "O(N), N keys"},
}

// GroupTable returns the commands of a node in a Raft group: those of ServerTable, RAFT, and the subcommands of
// SENTINEL with which clients find the leader.
func GroupTable() *Table { return group() }

var group = sync.OnceValue(func() *Table {
	rows := make([]*Row, len(all()))
	for i, r := range all() {
		rows[i] = r
		if r.Flags&OnlySentinel != 0 {
			rows[i] = r.forDiscovery()
		}
	}
	return newTable(rows, func(*Row) bool { return true })
})

// forDiscovery returns a copy of the SENTINEL row for a Raft group. Applications send these subcommands to the data
// port, as the user that they otherwise are, so the copies are connection commands instead of administrative ones.
// FAILOVER is the exception: it is another name for RAFT TRANSFER.
func (r *Row) forDiscovery() *Row {
	c := r.withSubcommands(Discovery)
	c.Summary = "Commands with which Sentinel clients find the leader of the Raft group"
	c.Flags, c.Cats = OnlyGroup, CatSlow
	for _, sub := range c.Sub {
		if sub.Name == "failover" {
			sub.Flags = raftFlags | Sentinel | Admin | NoMulti
			continue
		}
		sub.Flags, sub.Cats = raftFlags|Discovery, CatConnection|CatSlow
	}
	return c
}
