// Package cluster is Redis Cluster as one of its nodes sees it: which nodes there are, which of them fail, which slots
// each serves, and what to tell the others.
//
// The keys are spread over 16384 slots. A master serves some of them, its replicas follow it, and all nodes talk to
// each other over the bus:
//
//	node ──── Ping, with gossip about others ────> node         every node hears of each other one within half
//	     <─── Pong, the same ─────────────────────              the timeout, and what it serves, under which epoch
//
// [State] is all that a node knows, without sockets, files or clocks. Its owner tells it what happens and does what
// follows:
//
//	Tick, Receive, Connected, Disconnected ──┐               ┌── Changed: bring the server in line, then
//	what an operator orders (operator.go) ───┴──> State ─────┴── Take: save the configuration, connect, send
//
// # Which node owns a slot
//
// There is no leader. Epochs decide which master serves a slot: a master claims its slots under one, and of two claims
// the one with the greater epoch wins, on every node, whenever it arrives. A replica that takes over needs an epoch
// that no other node has, so it asks the masters: each has one vote per epoch, and a majority makes the new master. An
// operator who moves a slot, or lets a replica take over without a vote, makes a new epoch without asking; should two
// nodes then have the same one, that with the smaller ID takes another.
//
// # Which nodes fail
//
//	no answer for the timeout ──> PFail: one node's suspicion
//	most masters say the same ──> Fail: told to all, and a replica may take over
//
// A master that begins to suspect a node reports that at once to a few collectors, which are about the same for all
// masters (gossip.go). Redis leaves it to the next pings, which is slower; nodes of both kinds understand the report.
//
// # What must not be forgotten
//
// A node may forget what it has heard: after a crash it is one that hears it late, and others tell it again. It must
// not forget what it has decided - a vote, an epoch, what an operator has ordered - once another node or a client knows
// of it, or it could decide otherwise. So [Work].Sync wants what was decided to be on disk before any message leaves
// that was made with it or after it. All messages tell this node's epoch, so all wait; nothing else does. Should the
// disk take longer than the timeout, the others see the node as failed. Redis also waits for the disk with what it has
// heard, and with everything it does.
//
// The simulated world of the tests looks for schedules of lost messages, partitions, slow disks and crashes that break
// these rules.
//
// See https://redis.io/docs/latest/operate/oss_and_stack/reference/cluster-spec.
package cluster
