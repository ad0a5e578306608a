// Package raftgroup implements the protocol of the durable mode, in which a few servers behave as one that never loses
// an acknowledged write. Consensus is Raft (Ongaro and Ousterhout, USENIX ATC 2014), as implemented by
// go.etcd.io/raft. This package adds what that library leaves to its user: founding a group, membership, leases,
// snapshots, and keeping a dataset in step with the log.
//
// A Node is a state machine without I/O, goroutines or a clock. Its methods take events, and it requests actions from
// its Host. The server connects it to sockets and files (server/durable/raftnode), and the tests to a simulator.
//
// # Execute first, then replicate
//
// As in MemoryDB (Taleb et al., SIGMOD 2024), the leader executes a command at once and holds back the reply. The log
// carries the effects: each entry is the next range of the replication stream. Followers apply only committed entries.
//
//	client ─> dataset ─> Batch ─> entries ─> majority of disks ─> Host.Confirm ─> reply
//	                                                  └─> TaskApply on the followers
//
// The leader's dataset is therefore ahead of the commit index. When the leader is deposed, either the next leader
// commits all that the dataset has executed, or the host undoes the rest (rewind.go), or the dataset is rebuilt from
// the snapshot and the log (dataset.go).
//
// Raft never waits for the dataset. The dataset reads the log at its own pace, one Task at a time, so a slow command or
// a long load causes no election.
//
// A dataset that fails to apply an entry, or has diverged, is replaced with the leader's (repair.go). A log that
// contradicts those of a majority is given up (fork.go, log_summary.go).
//
// Writers wait only for a majority, which slows them down when it lags in applying the log (pace.go), or when its logs
// grow too long. A follower that falls far behind skips ahead to a snapshot (backlog.go). The limit for a lagging
// majority starts at half of the speed at which it applies the log, rises while it keeps up, and ends after eight
// election timeouts. A failover right after a sudden overload still waits for what had piled up by then.
//
// # Reads
//
// The leader answers reads under a lease (Gray and Cheriton, SOSP 1989; section 6.4.1 of Ongaro's thesis). See
// lease.go for the rules. The lease is much shorter than the election timeout, so that followers that see the
// leader's connections close can elect another one soon (suspicion.go).
//
// With each heartbeat, a follower promises not to vote for a fifth of the election timeout, but at least 200 ms, plus
// six round trips, and never for longer than the timeout. The leader relies on 80% of that, and delays commands while
// its lease has lapsed. It steps down if its round trips keep exceeding 80% of the timeout.
//
// # Health
//
// The nodes tell each other what is wrong with them (health.go), and compare their wall clocks (clocks.go). A leader
// whose process keeps stalling hands over to another node (stalls.go).
//
// A node that loads, lags by two election timeouts, keeps stalling or cannot serve clients leads only as a last resort,
// and a transfer does not choose it. If a lagging node is elected, it hands over. A leader that is paused or reaches
// maxclients stays the leader. If a majority of the clocks is wrong in the same way, the group follows it.
//
// # Membership
//
// The operator names addresses, and the leader keeps one voter at each of them. A node's ID is random and is stored
// with its log, so a node that has lost its disk is a new node: it cannot vote with the promises of its predecessor.
// It joins as a learner, and replaces the old voter when it has caught up (membership.go, founding.go).
// A disk keeps its vote when the operator moves it to another address (address.go). Copies of the disks can run as a
// group of their own, next to the original (copy.go).
//
// Standbys are learners at a second site. The operator can move the votes there (standby.go), or recover the group
// there, which stops the first site at their first contact (replaced.go).
//
// The leader records a move after two election timeouts, or after 40 if nodes have only exchanged addresses. Until then
// it refuses to remove a node, and replaces no lost disk. A copy has none of the original's standbys. Its nodes refuse
// to start if raft-copy comes with an address of the original, is removed later, or is missing at a new address.
// redis-backup refuses to continue the original's repository from a copy. A member that gets raft-copy and other
// spellings of all addresses becomes a copy; the remedy is to remove the option and to empty its raft-dir.
//
// # Reasons for the pace, the lease and elections
//
// The size of a follower's backlog says little about its lag when values come from a disk. A follower that keeps
// lagging therefore measures the bytes that it applies per second of work, and asks the leader for a share of that,
// which rises until it lags again. Pausing writers whenever it lags would let a much faster leader overshoot each time.
// A limit that is always in force would slow a healthy group whenever its commands change.
//
// The library's own lease counts ticks, and so outlasts a pause of the process. Without leases, ReadIndex would save an
// fsync, but be a second mechanism. A promise not to vote lasts at most an election timeout, which is also how long a
// node waits after a start, so none is stored. It grows with the round trip, so that a reset connection causes no
// election on a slow network.
//
// A closed connection decides only when a node runs for election, never whether it may vote. An unfit node delays its
// candidacy instead of refusing it, because it may hold the longest log. A leader that is paused or at maxclients keeps
// leading, because the pause is meant to stop writes, and the clients would fill the next leader too. A node with a
// broken dataset keeps voting while it gets a snapshot, or two such nodes would stop the group.
//
// # Tests
//
// The protocol and the write-ahead log run in a deterministic simulation with partitions, pauses, drifting clocks,
// crashes, torn writes, full and wiped disks, membership changes and diverged datasets. It must also find planted
// faults, such as a missing lease, a vote right after a restart, or an election as soon as a connection closes.
package raftgroup
