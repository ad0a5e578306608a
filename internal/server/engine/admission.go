package engine

import (
	"fmt"
	"sync/atomic"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
)

// conditions is a bit set of the server states that make the engine refuse or postpone commands. A healthy standalone
// server has none, so admitting a command takes a single load. The responsible subsystem sets each bit, with the gate
// held exclusively unless noted otherwise.
type conditions struct{ word atomic.Uint32 }

type condition uint32

// The conditions.
const (
	IsClustered    condition = 1 << iota // cluster mode is enabled
	HasMaxmemory                         // maxmemory is set
	RDBFailed                            // the last RDB save failed
	AOFFailed                            // the AOF cannot be written; set by any goroutine
	LacksReplicas                        // min-replicas-to-write forbids writes; set inside the gate
	HasMaster                            // this server is a replica
	MasterLinkDown                       // the link to the master is down; set under the link's lock
	// a replica has dropped its old data but lacks the master's, so it neither serves nor saves data
	DataDiscarded
	IsLoading            // data is being loaded
	ScriptBusy           // a slow script is suspended
	isPaused             // a pause is in effect; see pauseReason
	pausesSlots          // writes to the slots in SlotMap.Paused are postponed
	ShardNearlyFull      // set under the lock of that shard
	IsCopying            // a backgroundCopy is active
	SamplesClusterChecks // see cluster_check.go
)

// Set sets or clears the given conditions.
func (c *conditions) Set(which condition, on bool) {
	if on {
		c.word.Or(uint32(which))
	} else {
		c.word.And(^uint32(which))
	}
}

// Any reports whether any of the given conditions holds.
func (c *conditions) Any(of condition) bool { return c.word.Load()&uint32(of) != 0 }

// postponing is the set of conditions that sessions may be waiting out. While one holds, the loops keep ticking at full
// rate.
const postponing = DataDiscarded | IsLoading | ScriptBusy | isPaused | pausesSlots | IsCopying

// refuse runs the admission checks, in the order of processCommand in Redis. It returns the error for the command, or
// "".
func (s *Session) refuse(c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) string {
	e := s.Loop.Engine
	if row.Flags&cmdtable.Protected != 0 {
		if text := e.protectedCommand(s, row); text != "" {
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
		return s.Roles.Master.Refuse(row)
	}
	if row.Flags&cmdtable.NoAuth == 0 && s.needsAuth() {
		return errNoAuth
	}
	if s.multi != nil {
		if text := e.refuseInMulti(row); text != "" {
			return text
		}
	}
	if text := s.refuseByACL(c, row); text != "" {
		return text
	}
	now := condition(e.Conditions.word.Load())
	if now == 0 && s.Class == config.ClientNormal && !s.monitoring {
		return ""
	}
	return s.refuseByConditions(now, c, row, p)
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

// refuseByConditions is the slow part of refuse, for when a condition holds or the client is not a normal one.
func (s *Session) refuseByConditions(now condition, c *command.Ctx, row *cmdtable.Row, p *ParsedCommand) string {
	if now&IsClustered != 0 {
		if text := s.Redirect(c, row, p); text != "" {
			return text
		}
	}
	if now&SamplesClusterChecks != 0 {
		s.sampleClusterCheck(c, row, p)
	}
	if now&HasMaster != 0 && s.mustRedirectToMaster(row) {
		if s.awaitsFailover(row) {
			return "" // mustWait will postpone the command
		}
		return RedirectionTo(s.Loop.Engine.Cfg.Replicaof)
	}
	if now&(HasMaxmemory|ScriptBusy) == HasMaxmemory {
		s.Loop.OverMaxmemory = !s.Loop.PerformEvictions()
		if s.Loop.OverMaxmemory && s.DeniedOnOOM(row) {
			return command.ErrOOM
		}
	}
	if now&(RDBFailed|AOFFailed) != 0 {
		if text := s.RefuseOnDiskError(row); text != "" {
			return text
		}
	}
	if now&LacksReplicas != 0 && s.Writes(row) {
		return ErrTooFewReplicas
	}
	if text := s.RefuseIfReadOnly(row); text != "" {
		return text
	}
	if s.Class == config.ClientPubsub {
		if text := s.refuseSubscribed(row); text != "" {
			return text
		}
	}
	if text := s.RefuseIfStale(row); text != "" {
		return text
	}
	if text := s.refuseIfLoading(row); text != "" {
		return text
	}
	if now&ScriptBusy != 0 && row.Flags&cmdtable.AllowBusy == 0 && !s.Loop.Engine.Hooks.Scripts.IsDebugging() {
		return s.Loop.Engine.Hooks.Scripts.BusyError()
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

// hasFlag reports whether the command has any of the flags f. For EXEC, the queued commands count too.
func (s *Session) hasFlag(row *cmdtable.Row, f cmdtable.Flags) bool {
	return row.Flags&f != 0 || row == ExecRow && s.multi != nil && s.multi.flags&f != 0
}

// lacksFlag reports whether the command, or any command that EXEC would run, lacks the flag f.
func (s *Session) lacksFlag(row *cmdtable.Row, f cmdtable.Flags) bool {
	return row.Flags&f == 0 || row == ExecRow && s.multi != nil && s.multi.lacks&f != 0
}

// Writes reports whether the command may change data.
func (s *Session) Writes(row *cmdtable.Row) bool { return s.hasFlag(row, cmdtable.Write) }

// protectedCommand returns the error for DEBUG or MODULE if enable-debug-command or enable-module-command forbids it,
// or "".
func (e *Engine) protectedCommand(s *Session, row *cmdtable.Row) string {
	name, allow := "DEBUG", e.Cfg.EnableDebugCommand
	if row.Name == "module" || row.Parent != nil && row.Parent.Name == "module" {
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
	return s.Writes(row) || !s.Settings.ReadOnly && s.hasFlag(row, cmdtable.ReadOnly)
}

// awaitsFailover reports whether the command would be redirected to a master that is still being promoted, and that
// would redirect the client back.
func (s *Session) awaitsFailover(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	return e.Pause.By[PausedByFailover].Kind != NotPaused && e.IsReplica() && s.mustRedirectToMaster(row)
}

// RedirectionTo returns the -REDIRECT error for a master.
func RedirectionTo(master config.Master) string {
	return fmt.Sprintf("REDIRECT %s:%d", master.Host, master.Port)
}

// RefuseIfReadOnly returns the error for a write on a read-only replica, or "".
func (s *Session) RefuseIfReadOnly(row *cmdtable.Row) string {
	e := s.Loop.Engine
	if e.IsReplica() && e.Cfg.ReplicaReadOnly && s.Writes(row) && !s.mustBroadcast(row) {
		return "READONLY You can't write against a read only replica."
	}
	return ""
}

// mustBroadcast reports whether this node has to run the command on all masters of the cluster; see Hooks.Broadcast. It
// does so even if it is a replica.
func (s *Session) mustBroadcast(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	return row.Flags&cmdtable.Broadcast != 0 && e.Slots != nil && e.Slots.Sharded &&
		!s.Auth.Peer && s.Roles.Master == nil && !e.Loading()
}

// RefuseIfStale returns the MASTERDOWN error if this replica may not serve the command from stale data, or "".
func (s *Session) RefuseIfStale(row *cmdtable.Row) string {
	e := s.Loop.Engine
	discarded := e.Conditions.Any(DataDiscarded)
	switch {
	case !e.IsReplica() || e.Cfg.ReplicaServeStaleData && !discarded:
		return ""
	case !e.Conditions.Any(MasterLinkDown) || !s.lacksFlag(row, cmdtable.Stale):
		return ""
	case discarded:
		return ErrDataDiscarded
	}
	return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
}

// ErrDataDiscarded is the reply to commands under the condition DataDiscarded.
const ErrDataDiscarded = "MASTERDOWN This replica has discarded its old data and has not yet received the MASTER's."

// refuseIfLoading returns the LOADING error if the command needs data that is still being loaded, or "".
func (s *Session) refuseIfLoading(row *cmdtable.Row) string {
	state := s.Loop.Engine.Lifecycle.Loading.Load()
	if state == nil || state.Async && !s.hasFlag(row, cmdtable.NoAsyncLoading) ||
		!state.Async && !s.lacksFlag(row, cmdtable.Loading) {
		return ""
	}
	if (row == memoryPurgeRow || row == mallocStatsRow) && s.Loop.Engine.Cfg.Compatibility == config.ValkeyCompatible {
		return ""
	}
	return ErrLoading
}

// Valkey allows these commands while it loads data; Redis does not.
var (
	memoryPurgeRow = cmdtable.Lookup([]byte("memory")).LookupSub([]byte("purge"))
	mallocStatsRow = cmdtable.Lookup([]byte("memory")).LookupSub([]byte("malloc-stats"))
)

// ErrLoading is the reply to commands that need data while it is being loaded.
const ErrLoading = "LOADING Redis is loading the dataset in memory"

// loadingGracePeriod is how long after the start of loading commands are postponed instead of refused.
const loadingGracePeriod = 100 * time.Millisecond

// awaitsLoading reports whether a command should be postponed until loading ends, instead of getting LOADING. That is
// always so for a small data set, however long a busy machine takes to load it. As in Redis, small means less than
// loading-process-events-interval-bytes.
func (s *Session) awaitsLoading(row *cmdtable.Row) bool {
	state := s.Loop.Engine.Lifecycle.Loading.Load()
	if state == nil || state.Async || s.Roles.Master != nil || s.refuseIfLoading(row) == "" {
		return false
	}
	total := state.Total.Load() // -1 for a diskless sync, which may be slow even if it is small
	small := !state.Slow.Load() && total >= 0 && total < s.Loop.Engine.Cfg.LoadingProcessEventsIntervalBytes
	return small || time.Since(state.Began) < loadingGracePeriod
}

// RefuseOnDiskError returns the error for a write or PING while the data cannot be persisted, or "".
func (s *Session) RefuseOnDiskError(row *cmdtable.Row) string {
	if !s.Writes(row) && row != pingRow {
		return ""
	}
	return s.Loop.Engine.Hooks.DiskError()
}

var pingRow = cmdtable.Lookup([]byte("ping"))

// refuseSubscribed returns the error for a command that a RESP2 subscriber may not send, or "". The client could not
// tell such a reply from a message.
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
	Total  atomic.Int64 // bytes to read; -1 if the master streams a snapshot of unknown size
	Loaded atomic.Int64
	Slow   atomic.Bool // a script is running, so even a small file may take long
	Async  bool        // the old data is served meanwhile
}
