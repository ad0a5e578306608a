package engine

import (
	"cmp"
	"fmt"
	"sync/atomic"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
)

// conditions is a bit set of the server states that make the engine refuse or postpone commands. On a healthy
// standalone server no bit is set, so admitting a command takes a single atomic load. Each bit is set by the
// responsible subsystem, with the gate held exclusively unless noted otherwise.
type conditions struct{ word atomic.Uint32 }

type condition uint32

// The conditions.
const (
	IsClustered     condition = 1 << iota // cluster mode is enabled
	HasMemoryLimit                        // see memory.Limit
	RDBFailed                             // the last RDB save failed
	AOFFailed                             // the AOF cannot be written; set by any goroutine
	AOFRepairing                          // an fsync of the AOF has failed, and no rewrite has succeeded since
	LacksReplicas                         // min-replicas-to-write forbids writes; set with the gate held in shared mode
	HasMaster                             // this server is a replica
	MasterLinkDown                        // the link to the master is down; set under the replication link's mutex
	AwaitsFirstSync                       // this replica has never had its master's data; set by any goroutine
	// this replica has dropped its old data and has not yet received the master's data, so it neither serves nor saves
	// data
	DataDiscarded
	IsLoading            // data is being loaded
	ScriptBusy           // a long-running script is suspended, and other clients get -BUSY
	IsPaused             // a pause is in effect; see pauseReason
	pausesSlots          // writes to the slots in SlotMap.Paused are postponed
	StripeNearlyFull     // a keyspace stripe is almost out of memory; set under that stripe's lock
	IsCopying            // a large COPY is running in the background; see backgroundCopy
	SamplesClusterChecks // commands are sampled for cluster compatibility; see cluster_check.go
	AwaitsReplicas       // this master has restarted, and commands wait until it knows whether it has lost data
	Yielding             // this master has lost data in a restart, and refuses commands so that a replica takes over
	RefusesPing          // it also refuses PING, so that Sentinels begin a failover
	MayBeReplaced        // this master holds its writes; see package writehold

	// The remaining conditions occur only in a Raft group; see group.go.

	NotLeader        // this node does not execute the group's commands
	DataUnconfirmed  // the data may be incomplete or uncommitted, so it is not served or saved; set by any goroutine
	LogFull          // writes wait until more of the earlier ones have committed; set by any goroutine
	leaseLapsed      // commands may have to wait for the lease; set by any goroutine; see group_lease.go
	hasOffers        // SlotMap.Uncertain is not empty
	hasMissedSlots   // SlotMap.Missed is not empty
	MistakenForShard // a cluster sends clients to this group, which is not its shard; set by any goroutine
	AwaitsPassword   // this node was started with requirepass, which the group may lack; set by any goroutine
	actsAsCluster    // the group answers as a cluster; see group_cluster.go
)

// Set sets or clears the given conditions.
func (c *conditions) Set(mask condition, on bool) {
	if on {
		c.word.Or(uint32(mask))
	} else {
		c.word.And(^uint32(mask))
	}
}

// Any reports whether any of the given conditions holds.
func (c *conditions) Any(mask condition) bool { return c.word.Load()&uint32(mask) != 0 }

// postponingConditions is the set of conditions under which commands may be postponed. Postponed commands are retried
// on the periodic tick of their event loop, so the loops do not lower their tick rate while any of these conditions
// holds.
const postponingConditions = DataDiscarded | IsLoading | ScriptBusy | IsPaused | pausesSlots | IsCopying | LogFull |
	leaseLapsed | AwaitsReplicas | MayBeReplaced

// refuse runs the admission checks, in the same order as processCommand in Redis. It returns the error reply if the
// command is refused, and "" otherwise.
func (s *Session) refuse(c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) string {
	e := s.Loop.Engine
	if row.Flags&cmdtable.Protected != 0 {
		if text := e.refuseProtected(s, row); text != "" {
			if e.Cfg.Compatibility == config.ValkeyCompatible && s.needsAuth() {
				return errNoAuth
			}
			return text
		}
	}
	if s.Roles.Master != nil {
		if e.Conditions.Any(SamplesClusterChecks) {
			s.sampleClusterCheck(c, row, p)
		}
		return s.Roles.Master.refuse(row)
	}
	if s.Roles.Importer != nil && row.Replay == cmdtable.ReplayNever {
		return ErrNotReplayable
	}
	if row.Flags&cmdtable.NoAuth == 0 && s.needsAuth() {
		return errNoAuth
	}
	if !s.account.HasPlace() {
		if text := s.refuseWithoutPlace(row, c.Args); text != "" {
			return text
		}
	}
	if s.multi != nil {
		if text := e.refuseInMulti(row); text != "" {
			return text
		}
	}
	if text := s.refuseByACL(c, row); text != "" {
		return text
	}
	active := condition(e.Conditions.word.Load())
	if active == 0 && s.Class == config.ClientNormal && !s.monitoring {
		return ""
	}
	return s.refuseByConditions(active, c, row, p)
}

// refuseInMulti returns the error for a command that is not allowed in a transaction, or "".
func (e *Engine) refuseInMulti(row *cmdtable.Row) string {
	forbidden := row.Flags&cmdtable.NoMulti != 0
	if e.Cfg.Compatibility != config.ValkeyCompatible {
		if forbidden {
			return "ERR Command not allowed inside a transaction"
		}
		return ""
	}
	if forbidden || row == MultiRow || row == watchRow || row == clientReplyRow {
		return "ERR Command '" + row.FullName() + "' not allowed inside a transaction"
	}
	return ""
}

// refuseByConditions is the slow path of refuse. It runs if any condition bit is set, or if the client is of a special
// kind, such as a subscriber or a monitor.
func (s *Session) refuseByConditions(active condition, c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) string {
	if active&IsClustered != 0 {
		if text := s.Redirect(c, row, p); text != "" {
			return s.deferToLeader(text)
		}
	}
	if active&actsAsCluster != 0 && s.SeesCluster() {
		if text := s.redirectToLeader(c, row); text != "" {
			return text
		}
	}
	if active&SamplesClusterChecks != 0 {
		s.sampleClusterCheck(c, row, p)
	}
	if active&(HasMaster|NotLeader) == HasMaster && s.mustRedirectToMaster(row) {
		if s.awaitsFailover(row) {
			return "" // mustWait will postpone the command
		}
		return RedirectionTo(s.Loop.Engine.Role().Master)
	}
	if active&(HasMemoryLimit|ScriptBusy) == HasMemoryLimit {
		s.Loop.OverMaxmemory = !s.Loop.PerformEvictions()
	}
	if s.Class == config.ClientPubsub && s.refuseSubscribed(row) != "" {
		return cmp.Or(s.Refusal(row, writeObstacles), s.refuseSubscribed(row))
	}
	if text := s.Refusal(row, anyObstacle); text != "" {
		return text
	}
	if s.monitoring || s.IsReplica() {
		return refuseMonitor(row)
	}
	return ""
}

const (
	errNoAuth         = "NOAUTH Authentication required."
	ErrTooFewReplicas = "NOREPLICAS Not enough good replicas to write."
)

// hasFlag reports whether the command has any of the flags in f. For EXEC, it also checks the queued commands.
func (s *Session) hasFlag(row *cmdtable.Row, f cmdtable.Flags) bool {
	return row.Flags&f != 0 || (row == ExecRow && s.multi != nil && s.multi.flags&f != 0)
}

// lacksFlag reports whether the command, or any command that EXEC would run, lacks the flag f.
func (s *Session) lacksFlag(row *cmdtable.Row, f cmdtable.Flags) bool {
	return row.Flags&f == 0 || (row == ExecRow && s.multi != nil && s.multi.missingFlags&f != 0)
}

// Writes reports whether the command may change data.
func (s *Session) Writes(row *cmdtable.Row) bool { return s.hasFlag(row, cmdtable.Write) }

// refuseProtected returns the error for DEBUG or MODULE if enable-debug-command or enable-module-command forbids the
// command, and "" otherwise.
func (e *Engine) refuseProtected(s *Session, row *cmdtable.Row) string {
	name, allow := "DEBUG", e.Cfg.EnableDebugCommand
	if row.Name == "module" || (row.Parent != nil && row.Parent.Name == "module") {
		name, allow = "MODULE", e.Cfg.EnableModuleCommand
	}
	if allow.Allows(s.IsLocal()) {
		return ""
	}
	option := "enable-debug-command"
	if name == "MODULE" {
		option = "enable-module-command"
	}
	return "ERR " + name + " command not allowed. If the " + option + " option is set to \"local\", " +
		"you can run it from a local connection, otherwise you need to set this option in the configuration file, " +
		"and then restart the server."
}

// mustRedirectToMaster reports whether a replica should answer the command with -REDIRECT. The client must support
// redirects, and the command must be a write, or a read without READONLY.
func (s *Session) mustRedirectToMaster(row *cmdtable.Row) bool {
	if !s.Settings.Redirectable || s.Loop.Engine.Slots != nil {
		return false
	}
	return s.Writes(row) || (!s.Settings.ReadOnly && s.hasFlag(row, cmdtable.ReadOnly))
}

// awaitsFailover reports whether the command should wait for a failover to finish instead of being redirected. During a
// failover, this server becomes a replica before the new master has been promoted. Until the promotion, the new master
// would redirect the client back here.
func (s *Session) awaitsFailover(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	return e.Pause.By[PausedByFailover].Kind != NotPaused && e.IsReplica() && s.mustRedirectToMaster(row)
}

// RedirectionTo returns the -REDIRECT error that sends a client to the given master.
func RedirectionTo(master config.Master) string {
	return fmt.Sprintf("REDIRECT %s:%d", master.Host, master.Port)
}

// mustBroadcast reports whether this node has to forward the command to all masters of the cluster; see
// Hooks.Broadcast. A replica forwards such a command too, instead of refusing it as a write.
func (s *Session) mustBroadcast(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	return row.Flags&cmdtable.Broadcast != 0 && e.Slots != nil && e.Slots.Sharded &&
		!s.Auth.Peer && s.Roles.Master == nil && !e.Loading()
}

// loadingGracePeriod is the time from the start of loading during which commands are postponed rather than refused.
const loadingGracePeriod = 100 * time.Millisecond

// awaitsLoading reports whether a command should be postponed until loading ends, instead of getting a LOADING error.
// Commands are postponed during loadingGracePeriod, and for the whole load if the data set is small. As in Redis, a
// data set is small if its size is below loading-process-events-interval-bytes.
func (s *Session) awaitsLoading(row *cmdtable.Row) bool {
	state := s.Loop.Engine.Lifecycle.Loading.Load()
	if state == nil || state.Async || s.Roles.Master != nil || s.refuseIfLoading(row) == "" {
		return false
	}
	small := !state.Slow.Load() && state.Total.Load() < s.Loop.Engine.Cfg.LoadingProcessEventsIntervalBytes
	return small || time.Since(state.Began) < loadingGracePeriod
}

// refuseSubscribed returns the error for a command that a RESP2 subscriber may not send, or "". In RESP2, a client
// cannot distinguish the reply to such a command from a published message.
func (s *Session) refuseSubscribed(row *cmdtable.Row) string {
	if s.Proto != 2 || row.Flags&cmdtable.AllowSubscribed != 0 {
		return ""
	}
	return "ERR Can't execute '" + row.FullName() +
		"': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context"
}

// refuseMonitor returns the error for a keyspace command from a MONITOR client or a replica, or "".
func refuseMonitor(row *cmdtable.Row) string {
	if row.Flags&(cmdtable.ReadOnly|cmdtable.Write|cmdtable.MayReplicate) == 0 {
		return ""
	}
	return "ERR Replica can't interact with the keyspace" // Redis treats MONITOR clients as replicas
}

// LoadState is the progress of loading, at startup or during a full synchronization.
type LoadState struct {
	Began  time.Time
	Total  atomic.Int64 // bytes to read; 0 if that is not known
	Loaded atomic.Int64
	Slow   atomic.Bool // the load may take long whatever Total says: it runs a script, or reads a stream of any length
	Async  bool        // the old data is served while the new data loads
}
