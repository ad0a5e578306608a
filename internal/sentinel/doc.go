// Package sentinel implements Redis Sentinel, which provides high availability by monitoring masters, electing a leader
// and performing automatic failover. It follows https://redis.io/docs/latest/operate/oss_and_stack/management/sentinel
// and works in one group with Redis's Sentinels.
//
// [Sentinel] is a deterministic state machine without sockets, files or clocks:
//
//	Tick, Reply, Closed, ScriptEnded, Commands ──> Sentinel ──> Env: Dial, Send, Disconnect, Save, Event, Start ...
//	       (time and events)                      masters         (side effects)
//	                                              ├─ replicas
//	                                              └─ other Sentinels
//
// One goroutine owns it. That goroutine calls Tick ten to twenty times per second, passes in the replies from its
// connections, and calls Flush. It also implements [Env], whose methods never wait for the network.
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
//   - A Sentinel votes once per epoch, and the vote is on disk before it is sent. Nothing else waits for the disk
//     (saving.go).
//   - A leader needs at least the quorum, and the votes of a majority of all Sentinels ever seen, including those that
//     are down.
//   - After a clock jump or a process stall, a Sentinel only monitors and takes no action for a while (TILT mode).
//
// # Differences from Redis
//
//   - After SLAVEOF NO ONE it requests INFO at once instead of at the next period, so a failover ends up to a second
//     sooner.
//   - Sentinels start a failover at staggered times (see startDelay). Without that, 10 of 1,500 simulated failovers in
//     which a Sentinel died together with the master ended in a split vote, which blocks failover for twice the
//     failover-timeout. With staggering, none did.
//   - A failover also ends if the promoted replica fails before the other replicas follow it, so that it can be
//     replaced in turn.
package sentinel
