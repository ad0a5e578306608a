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
	IsClustered   condition = 1 << iota // other nodes may serve the keys
	IsLimited                           // maxmemory is set
	IsUnsaved                           // the last snapshot could not be written
	IsUnlogged                          // the append-only file can not be written; any goroutine may set it
	LacksReplicas                       // min-replicas-to-write forbids to change data; set inside the gate
	IsFollowing                         // this server is a replica
	IsCutOff                            // its link to the master is down; set under the lock of that
	IsHollow                            // its old data is gone and its master's not there: nothing is answered or saved
	IsLoading                           // the data is not all there
	IsBusy                              // a script was left in the middle
	isPaused                            // CLIENT PAUSE, or another pauseReason
	pausesSlots                         // writes to SlotMap.Paused wait
	IsNearlyFull                        // a shard is; set under the shard's lock
	IsCopying                           // see copying
	IsChecked                           // some commands are checked for whether a cluster would take them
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

// awaited are the conditions whose end sessions wait for. Each tick of a loop looks whether it has come.
const awaited = IsHollow | IsLoading | IsBusy | isPaused | pausesSlots | IsCopying

// refuse is the error with which the server's state refuses a command, or "".
func (s *Session) refuse(c *command.Ctx, row *cmdtable.Row, p *Parsed) string {
	e := s.Loop.Engine
	if row.Flags&cmdtable.Protected != 0 {
		if text := e.protectedCommand(s, row); text != "" {
			if e.Cfg.Compatibility == config.ValkeyCompatible && s.mustLogIn() {
				return errNoAuth
			}
			return text
		}
	}
	if s.Master != nil {
		if e.Conditions.Any(IsChecked) {
			s.checkSlots(c, row, p)
		}
		return s.Master.Refuse(row)
	}
	if row.Flags&cmdtable.NoAuth == 0 && s.mustLogIn() {
		return errNoAuth
	}
	if s.Multi != nil {
		if text := e.refuseInMulti(row); text != "" {
			return text
		}
	}
	if text := s.denied(c, row); text != "" {
		return text
	}
	now := condition(e.Conditions.word.Load())
	if now == 0 && s.Class == config.ClientNormal && !s.Monitoring {
		return ""
	}
	return s.refuseUnder(now, c, row, p)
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

// refuseUnder is refuse for a server under some conditions, and for sessions that may not send every command.
func (s *Session) refuseUnder(now condition, c *command.Ctx, row *cmdtable.Row, p *Parsed) string {
	if now&IsClustered != 0 {
		if text := s.Redirect(c, row, p); text != "" {
			return text
		}
	}
	if now&IsChecked != 0 {
		s.checkSlots(c, row, p)
	}
	if now&IsFollowing != 0 && s.belongsToMaster(row) {
		if s.awaitsFailover(row) {
			return "" // see mustWait
		}
		return RedirectionTo(s.Loop.Engine.Cfg.Replicaof)
	}
	if now&(IsLimited|IsBusy) == IsLimited {
		s.Loop.Full = !s.Loop.MakeRoom()
		if s.Loop.Full && s.DeniedOOM(row) {
			return command.ErrOOM
		}
	}
	if now&(IsUnsaved|IsUnlogged) != 0 {
		if text := s.RefuseUnsaved(row); text != "" {
			return text
		}
	}
	if now&LacksReplicas != 0 && s.Writes(row) {
		return ErrTooFewReplicas
	}
	if text := s.RefuseWrite(row); text != "" {
		return text
	}
	if s.Class == config.ClientPubsub {
		if text := s.refuseSubscribed(row); text != "" {
			return text
		}
	}
	if text := s.RefuseStale(row); text != "" {
		return text
	}
	if text := s.refuseLoading(row); text != "" {
		return text
	}
	if now&IsBusy != 0 && row.Flags&cmdtable.AllowBusy == 0 && !s.Loop.Engine.Code.Debugged() {
		return s.Loop.Engine.Code.Busy()
	}
	if s.Monitoring || s.IsReplica() {
		return refuseMonitor(row)
	}
	return ""
}

const (
	errNoAuth         = "NOAUTH Authentication required."
	ErrTooFewReplicas = "NOREPLICAS Not enough good replicas to write."
)

// has says whether a command has a flag, or, for EXEC, one of the queued commands has it.
func (s *Session) has(row *cmdtable.Row, f cmdtable.Flags) bool {
	return row.Flags&f != 0 || row == ExecRow && s.Multi != nil && s.Multi.flags&f != 0
}

// isWithout says whether the command, or any command that EXEC would run, is without the flag.
func (s *Session) isWithout(row *cmdtable.Row, f cmdtable.Flags) bool {
	return row.Flags&f == 0 || row == ExecRow && s.Multi != nil && s.Multi.lacks&f != 0
}

// Writes says whether a command may change data.
func (s *Session) Writes(row *cmdtable.Row) bool { return s.has(row, cmdtable.Write) }

// protectedCommand refuses DEBUG and MODULE where enable-debug-command and enable-module-command do not allow them.
func (e *Engine) protectedCommand(s *Session, row *cmdtable.Row) string {
	name, allow := "DEBUG", e.Cfg.EnableDebugCommand
	if row.Name == "module" || row.Parent != nil && row.Parent.Name == "module" {
		name, allow = "MODULE", e.Cfg.EnableModuleCommand
	}
	if allow.Allows(s.Local()) {
		return ""
	}
	option := "enable-debug-command"
	if name == "MODULE" {
		option = "enable-module-command"
	}
	return "ERR " + name + " command not allowed. If the " + option + " option is set to \"local\", you can run it from a " +
		"local connection, otherwise you need to set this option in the configuration file, and then restart the server."
}

// belongsToMaster says that a client of this replica has to send a command to the master: it can follow a redirection,
// and may not read copies.
func (s *Session) belongsToMaster(row *cmdtable.Row) bool {
	if !s.Redirectable || s.Loop.Engine.Slots != nil {
		return false
	}
	return s.Writes(row) || !s.ReadOnly && s.has(row, cmdtable.ReadOnly)
}

// awaitsFailover says that a command belongs to a master that is about to be one: until then it would send the client
// back.
func (s *Session) awaitsFailover(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	return e.Pause.By[PausedByFailover].Kind != NotPaused && e.IsReplica() && s.belongsToMaster(row)
}

// RedirectionTo is the error that sends a client to a master.
func RedirectionTo(master config.Master) string {
	return fmt.Sprintf("REDIRECT %s:%d", master.Host, master.Port)
}

// RefuseWrite is the error for a client's command that would change the data of a replica, or "".
func (s *Session) RefuseWrite(row *cmdtable.Row) string {
	e := s.Loop.Engine
	if e.IsReplica() && e.Cfg.ReplicaReadOnly && s.Writes(row) && !s.definesEverywhere(row) {
		return "READONLY You can't write against a read only replica."
	}
	return ""
}

// definesEverywhere says whether a command defines something that all masters of a cluster have, so that this node has
// to see to it that they do, whatever its own role is.
func (s *Session) definesEverywhere(row *cmdtable.Row) bool {
	e := s.Loop.Engine
	return row.Flags&cmdtable.Broadcast != 0 && e.Slots != nil && e.Slots.Shared && !s.Colleague && s.Master == nil && !e.Loading()
}

// RefuseStale is the error for a command that would look at data which may be old, or "".
func (s *Session) RefuseStale(row *cmdtable.Row) string {
	e := s.Loop.Engine
	hollow := e.Conditions.Any(IsHollow)
	switch {
	case !e.IsReplica() || e.Cfg.ReplicaServeStaleData && !hollow || !e.Conditions.Any(IsCutOff) || !s.isWithout(row, cmdtable.Stale):
		return ""
	case hollow:
		return ErrHollow
	}
	return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
}

const ErrHollow = "MASTERDOWN This replica has given up its old data, and has not got that of its MASTER."

// refuseLoading is the error for a command that needs data which is still being loaded, or "".
func (s *Session) refuseLoading(row *cmdtable.Row) string {
	state := s.Loop.Engine.LoadState.Load()
	if state == nil || state.Async && !s.has(row, cmdtable.NoAsyncLoading) || !state.Async && !s.isWithout(row, cmdtable.Loading) {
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

// loadPatience is how long a client waits for much data that is being loaded before it gets an error.
const loadPatience = 100 * time.Millisecond

// awaitsData says whether a command waits for data that is being loaded. Little data is not worth an error, however
// long a busy machine takes to load it; as in Redis, "little" is less than loading-process-events-interval-bytes.
func (s *Session) awaitsData(row *cmdtable.Row) bool {
	state := s.Loop.Engine.LoadState.Load()
	if state == nil || state.Async || s.Master != nil || s.refuseLoading(row) == "" {
		return false
	}
	total := state.Total.Load() // -1 where a master streams, which may take long for few bytes
	little := !state.Slow.Load() && total >= 0 && total < s.Loop.Engine.Cfg.LoadingProcessEventsIntervalBytes
	return little || time.Since(state.Began) < loadPatience
}

// RefuseUnsaved is the error for a command that changes data which could not be saved, or "".
func (s *Session) RefuseUnsaved(row *cmdtable.Row) string {
	if !s.Writes(row) && row != pingRow {
		return ""
	}
	return s.Loop.Engine.Parts.Unsafe()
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

// LoadState is how far data is that is being loaded. It is in force from New until the data is there, and while a
// replica takes over the data of its master.
type LoadState struct {
	Began  time.Time
	Total  atomic.Int64 // bytes to read; -1 where a master streams them
	Loaded atomic.Int64
	Slow   atomic.Bool // it may take long, although there is little to read: a script runs
	Async  bool        // the old data is served meanwhile
}
