package engine

import (
	"fmt"
	"sync/atomic"
	"time"

	"vermilion/internal/cmdtable"
	"vermilion/internal/command"
	"vermilion/internal/config"
)

// conditions are the reasons for which a server refuses some commands, or lets them wait: a bit for each. A healthy
// server has none, so a command looks at one word. The part of the server that a condition is about sets it, with the
// gate closed if nothing else is said.
type conditions struct{ word atomic.Uint32 }

type condition uint32

// The conditions.
const (
	IsClustered    condition = 1 << iota // other nodes may serve the keys
	HasMaxmemory                         // maxmemory is set
	RDBFailed                            // the last snapshot could not be written
	AOFFailed                            // the append-only file can not be written; any goroutine may set it
	LacksReplicas                        // min-replicas-to-write forbids to change data; set inside the gate
	HasMaster                            // this server is a replica
	MasterLinkDown                       // its link to the master is down; set under the lock of that
	// its old data is gone and its master's not there: nothing is answered or saved
	DataDiscarded
	IsLoading            // the data is not all there
	ScriptBusy           // a script was left in the middle
	isPaused             // CLIENT PAUSE, or another pauseReason
	pausesSlots          // writes to SlotMap.Paused wait
	ShardNearlyFull      // a shard is; set under the shard's lock
	IsCopying            // see copying
	SamplesClusterChecks // some commands are checked for whether a cluster would take them
)

// Set says whether a condition holds from now on.
func (c *conditions) Set(which condition, on bool) {
	if on {
		c.word.Or(uint32(which))
	} else {
		c.word.And(^uint32(which))
	}
}

// Any says whether one of the given conditions holds.
func (c *conditions) Any(of condition) bool { return c.word.Load()&uint32(of) != 0 }

// postponing are the conditions whose end sessions wait for. Each tick of a loop looks whether it has come.
const postponing = DataDiscarded | IsLoading | ScriptBusy | isPaused | pausesSlots | IsCopying

// refuse is the error with which the server's state refuses a command, or "".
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

// refuseInMulti is the error for a command that makes a transaction fail, or "".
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

// refuseByConditions is refuse for a server under some conditions, and for sessions that may not send every command.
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
			return "" // see mustWait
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

// hasFlag says whether a command has a flag, or, for EXEC, one of the queued commands has it.
func (s *Session) hasFlag(row *cmdtable.Row, f cmdtable.Flags) bool {
	return row.Flags&f != 0 || row == ExecRow && s.multi != nil && s.multi.flags&f != 0
}

// lacksFlag says whether the command, or any command that EXEC would run, is without the flag.
func (s *Session) lacksFlag(row *cmdtable.Row, f cmdtable.Flags) bool {
	return row.Flags&f == 0 || row == ExecRow && s.multi != nil && s.multi.lacks&f != 0
}

// Writes says whether a command may change data.
func (s *Session) Writes(row *cmdtable.Row) bool { return s.hasFlag(row, cmdtable.Write) }

// protectedCommand refuses DEBUG and MODULE where enable-debug-command and enable-module-command do not allow them.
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
	return "ERR " + name + " command not allowed. If the " + option + " option is set to \"local\", you can run it from a " +
		"local connection, otherwise you need to set this option in the configuration file, and then restart the server."
}

// mustRedirectToMaster says that a client of this replica has to send a command to the master: it can follow a
// redirection, and may not read copies.
func (s *Session) mustRedirectToMaster(row *cmdtable.Row) bool {
	if !s.Settings.Redirectable || s.Loop.Engine.Slots != nil {
		return false
	}
	return s.Writes(row) || !s.Settings.ReadOnly && s.hasFlag(row, cmdtable.ReadOnly)
}

// awaitsFailover says that a command belongs to a master that is about to be one: until then it would send the client
// back.
func (s *Session) awaitsFailover(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	return e.Pause.By[PausedByFailover].Kind != NotPaused && e.IsReplica() && s.mustRedirectToMaster(row)
}

// RedirectionTo is the error that sends a client to a master.
func RedirectionTo(master config.Master) string {
	return fmt.Sprintf("REDIRECT %s:%d", master.Host, master.Port)
}

// RefuseIfReadOnly is the error for a client's command that would change the data of a replica, or "".
func (s *Session) RefuseIfReadOnly(row *cmdtable.Row) string {
	e := s.Loop.Engine
	if e.IsReplica() && e.Cfg.ReplicaReadOnly && s.Writes(row) && !s.mustBroadcast(row) {
		return "READONLY You can't write against a read only replica."
	}
	return ""
}

// mustBroadcast says whether a command defines something that all masters of a cluster have, so that this node has
// to see to it that they do, whatever its own role is.
func (s *Session) mustBroadcast(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	return row.Flags&cmdtable.Broadcast != 0 && e.Slots != nil && e.Slots.Sharded && !s.Auth.Peer && s.Roles.Master == nil && !e.Loading()
}

// RefuseIfStale is the error for a command that would look at data which may be old, or "".
func (s *Session) RefuseIfStale(row *cmdtable.Row) string {
	e := s.Loop.Engine
	discarded := e.Conditions.Any(DataDiscarded)
	switch {
	case !e.IsReplica() || e.Cfg.ReplicaServeStaleData && !discarded || !e.Conditions.Any(MasterLinkDown) || !s.lacksFlag(row, cmdtable.Stale):
		return ""
	case discarded:
		return ErrDataDiscarded
	}
	return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
}

const ErrDataDiscarded = "MASTERDOWN This replica has given up its old data, and has not got that of its MASTER."

// refuseIfLoading is the error for a command that needs data which is still being loaded, or "".
func (s *Session) refuseIfLoading(row *cmdtable.Row) string {
	state := s.Loop.Engine.Lifecycle.Loading.Load()
	if state == nil || state.Async && !s.hasFlag(row, cmdtable.NoAsyncLoading) || !state.Async && !s.lacksFlag(row, cmdtable.Loading) {
		return ""
	}
	if (row == memoryPurgeRow || row == mallocStatsRow) && s.Loop.Engine.Cfg.Compatibility == config.ValkeyCompatible {
		return ""
	}
	return ErrLoading
}

// What Valkey runs while it loads data, and Redis does not.
var (
	memoryPurgeRow = cmdtable.Lookup([]byte("memory")).LookupSub([]byte("purge"))
	mallocStatsRow = cmdtable.Lookup([]byte("memory")).LookupSub([]byte("malloc-stats"))
)

const ErrLoading = "LOADING Redis is loading the dataset in memory"

// loadingGracePeriod is how long a client waits for much data that is being loaded before it gets an error.
const loadingGracePeriod = 100 * time.Millisecond

// awaitsLoading says whether a command waits for data that is being loaded. Little data is not worth an error, however
// long a busy machine takes to load it; as in Redis, "little" is less than loading-process-events-interval-bytes.
func (s *Session) awaitsLoading(row *cmdtable.Row) bool {
	state := s.Loop.Engine.Lifecycle.Loading.Load()
	if state == nil || state.Async || s.Roles.Master != nil || s.refuseIfLoading(row) == "" {
		return false
	}
	total := state.Total.Load() // -1 where a master streams, which may take long for few bytes
	small := !state.Slow.Load() && total >= 0 && total < s.Loop.Engine.Cfg.LoadingProcessEventsIntervalBytes
	return small || time.Since(state.Began) < loadingGracePeriod
}

// RefuseOnDiskError is the error for a command that changes data which could not be saved, or "".
func (s *Session) RefuseOnDiskError(row *cmdtable.Row) string {
	if !s.Writes(row) && row != pingRow {
		return ""
	}
	return s.Loop.Engine.Hooks.DiskError()
}

var pingRow = cmdtable.Lookup([]byte("ping"))

// refuseSubscribed is the error for a command that a subscriber may not send in RESP2, where its reply could not be
// told from messages; or "".
func (s *Session) refuseSubscribed(row *cmdtable.Row) string {
	if s.Proto != 2 || row.Flags&cmdtable.AllowSubscribed != 0 {
		return ""
	}
	return "ERR Can't execute '" + row.FullName() + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed " +
		"in this context"
}

// refuseMonitor is the error for a command that a session may not send while it monitors, or "".
func refuseMonitor(row *cmdtable.Row) string {
	if row.Flags&(cmdtable.ReadOnly|cmdtable.Write|cmdtable.MayReplicate) == 0 {
		return ""
	}
	return "ERR Replica can't interact with the keyspace" // Redis treats clients in MONITOR as replicas
}

// Lifecycle.Loading is how far data is that is being loaded. It is in force from New until the data is there, and while
// a replica takes over the data of its master.
type LoadState struct {
	Began  time.Time
	Total  atomic.Int64 // bytes to read; -1 where a master streams them
	Loaded atomic.Int64
	Slow   atomic.Bool // it may take long, although there is little to read: a script runs
	Async  bool        // the old data is served meanwhile
}
