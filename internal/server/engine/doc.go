// Package engine executes client commands on event loops. It parses the input of connections, decides whether each
// command runs, waits or is refused, locks its keys, and calls its handler. It corresponds to networking.c, blocked.c,
// multi.c and processCommand in Redis, but runs commands on several threads at once.
//
//	netpoll loop ── Data(bytes) ──> parse ──> admission checks ──> lock keys ──> handler ──> propagate
//	                                                                                             │
//	netpoll loop <── the replies of the turn, in one write per connection <──────────────────────┘
//
// Each event loop has a [Loop] with its own keyspace worker, command context, statistics and sessions. The thread that
// reads a command runs it to completion. A batch is a group of pipelined commands that are parsed and prefetched
// together. A turn is one iteration of an event loop.
//
// # Concurrency
//
// Commands run inside the gate, the big-reader lock of package keyspace. A goroutine that holds the gate exclusively
// may access the state of all loops and sessions.
//
//   - A [Session] is accessed by its own loop inside the gate, and by other goroutines with the gate held exclusively.
//   - INFO reads the state of the loops in a survey, which pauses one loop at a time (keyspace.Worker.Survey).
//   - A netpoll.Conn is used only on its loop. Other goroutines post a function to the loop.
//   - The configuration is written with the gate held exclusively and read inside the gate. Values that are needed
//     outside are copied into atomics.
//   - Other goroutines send output to a loop's sessions through the loop's mailbox ([Loop.Mail]). No other lock is
//     taken under the mailbox's lock, so a handler may use the mailbox while it holds stripe locks.
//
// # Subsystems
//
// The engine imports none of the subsystems built on it. A subsystem binds its commands ([Engine.Bind]) and registers
// callbacks in Engine.Hooks (subsystem_hooks.go). It attaches its per-client state to a session as a role, such as
// [Replica] (roles.go). It makes the engine refuse or postpone commands by setting a bit in Engine.Conditions
// (admission.go).
//
// A list of callbacks is copied before it is iterated, or is copy-on-write, because a callback may add or remove
// entries.
//
// # Commands that wait
//
// A session runs its commands in order, so a command that waits holds up the rest of its pipeline. The table in wait.go
// has every reason to wait, and says what a hangup does meanwhile. The command is in one of two states:
//
//   - A postponed command stays unexecuted in the input buffer and is parsed again later. Causes are CLIENT PAUSE,
//     loading, and a command that suspends itself in order to run again (suspend.go).
//   - A blocked command, such as BLPOP or WAIT, has run and waits for its reply ([Blocked]). If it waits for a key, the
//     command that changes the key serves it before any other client can see the change.
//
// # Transactions
//
// EXEC locks the watched keys and the keys of all queued commands at once. If a queued command needs more than key
// locks, EXEC holds the gate exclusively.
//
// # One implementation for every role
//
// A single server, a replica, a cluster node and a Raft node differ only in the source of their writes, so each of
// these tasks is implemented once:
//
//   - [Engine.Become] changes the role, with all its effects.
//   - [Session.Refusal] refuses a command, also in a transaction or script.
//   - [Applier] applies a master's stream or the Raft log.
//   - readahead.Window reads cold values before their commands run.
//   - Persistence.Replace replaces the dataset.
//   - changelog.Log knows the dataset's position, and how much has committed.
//   - A dataset.Section holds state outside the keys.
//   - Config.Sharded is true if keys are divided by slots. Config.Failover selects what decides a failover.
//   - layout.Layout has the shards and slots of either kind of cluster.
//
// # Offsets
//
// One offset cannot serve all readers: redis.set_repl makes the AOF differ from the stream, and held replies need a
// counter that does not go back when a leader is deposed. BACKUP and slot exports do not read the replication stream,
// because they would need a backlog and a second parser. The AOF is loaded outside the event loops, so its replayer
// calls the handlers without a session.
//
// # Process stalls
//
// While the process is stalled, other servers may fail over. Every thread checks for a stall after each wait, before it
// does anything else; see [Engine.DetectStall].
//
// # Timing
//
// Command statistics and latency histograms cost less than one clock read per command: up to 16 consecutive cheap
// commands of the same kind are timed together (clock.go).
package engine
