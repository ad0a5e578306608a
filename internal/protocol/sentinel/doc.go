// Package sentinel implements Redis Sentinel, which provides high availability by monitoring masters, electing a leader
// and performing automatic failover. It follows https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel
// and can monitor a master together with Sentinels that run Redis.
//
// [Sentinel] is a deterministic state machine without sockets, files or clocks:
//
//	Tick, Reply, Closed, ScriptEnded, Commands ──> Sentinel ──> Env: Dial, Send, Disconnect, Save, Event, Start ...
//	       (time and events)                      masters         (side effects)
//	                                              ├─ replicas
//	                                              └─ other Sentinels
//
// One goroutine owns the Sentinel. That goroutine calls Tick ten to twenty times per second, passes in the replies from
// the connections, and calls Flush to save any changed state. The owner also implements [Env], whose methods never wait
// for the network.
//
// # The steps of a failover
//
//	PING unanswered for down-after-milliseconds     +sdown    subjectively down (monitor.go)
//	IS-MASTER-DOWN-BY-ADDR: a quorum agrees         +odown    objectively down (election.go)
//	a new epoch, and a request for votes            +try-failover
//	a majority votes for this Sentinel              +elected-leader
//	the best replica is sent SLAVEOF NO ONE         +selected-slave, +failover-state-...
//	its INFO reports role:master                    +promoted-slave      (failover.go, info.go)
//	the other replicas are sent SLAVEOF, in batches +slave-reconf-...
//	the promoted replica replaces the master        +switch-master
//
// The other Sentinels learn the result from hello messages, which carry the configuration and its epoch. The highest
// epoch wins. The old master is remembered as a replica, and is reconfigured as one when it returns.
//
// # Safety rules
//
//   - A Sentinel votes once per epoch, and the vote is on disk before it is sent. Monitoring continues while the disk
//     is being written (saving.go).
//   - A leader needs at least as many votes as the quorum. It also needs the votes of a majority of all Sentinels ever
//     seen, including those that are down.
//   - No stored password goes to an address that only a remote client without a password has named (trust.go).
//   - After a clock jump or a process stall, a Sentinel only monitors and takes no action for a while (TILT mode).
//
// # Differences from Redis
//
//   - After SLAVEOF NO ONE, this Sentinel requests INFO at once instead of at the next period, so a failover finishes
//     as much as one second sooner.
//   - Sentinels start a failover at staggered times (see startDelay) to avoid a split vote, which blocks failover for
//     twice the failover-timeout. In 1,500 simulated failovers, one Sentinel died together with the master. Without
//     staggering, 10 of them ended in a split vote. With staggering, none did.
//   - A failover starts only once there is a replica to promote, and the log says what speaks against each
//     (candidates.go). A master can ask to be replaced (yield.go).
//   - SENTINEL FAILOVER lets a master that answers hand over all its writes (coordinated.go).
//   - A master that reports itself as a replica counts as down sooner (see hasSteppedDown).
//   - If the promoted replica fails before the other replicas follow it, the failover ends at once, so that a new
//     failover can replace that replica.
//
// # Limits and rare cases
//
//   - A replica is passed over if it lost its link ten times down-after-milliseconds before the master failed. SENTINEL
//     FAILOVER can promote a former master if no replica is left.
//   - Each wait of a planned failover lasts at most half of down-after-milliseconds, or failover-timeout if that is
//     less. The roles also stay if the master is loading. A master that has exited is replaced at once.
//   - A master that calls itself a replica counts as down after down-after-milliseconds, or at once if it follows one
//     of its own replicas.
//   - A notification-script or client-reconfig-script is tried up to ten times if it exits with 1, and is killed after
//     a minute.
//   - SENTINEL SET and SENTINEL CONFIG SET take no paths of password files, and refuse a password that such a file has
//     never had.
//   - If the Sentinel stores a password, the hellos of a remote client without one cannot name new addresses, and its
//     ACL SETUSER is refused. So are SENTINEL CONFIG and SENTINEL MONITOR if there is a sentinel-pass. Sentinels
//     without a password thus learn new addresses only through the servers.
package sentinel
