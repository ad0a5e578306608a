package engine

import (
	"cmp"

	"vermilion/internal/cmdtable"
	"vermilion/internal/config"
)

// Obstacles is a set of server states in which commands are refused.
type Obstacles uint16

// The obstacles, in the order in which processCommand in Redis checks them.
const (
	notLeading       Obstacles = 1 << iota // this node of a Raft group does not execute the group's commands
	mistakenForShard                       // this leader would answer in the place of a cluster's lost shard
	lacksPassword                          // this node was started with a password that its Raft group may lack
	yielding                               // this master has lost data in a restart
	OutOfMemory                            // the loop's last eviction could not get below maxmemory
	DiskError                              // the data cannot be persisted
	TooFewReplicas                         // min-replicas-to-write forbids writes
	ReadOnlyReplica                        // this replica accepts no writes
	StaleReplica                           // this replica may not serve its data
	NewReplica                             // this replica has never had its master's data
	loadingData                            // the data is being loaded
	busyScript                             // a slow script is running

	anyObstacle    = ^Obstacles(0)
	writeObstacles = notLeading | mistakenForShard | yielding | OutOfMemory | DiskError | TooFewReplicas |
		ReadOnlyReplica
)

// Refusal returns the error for the first of the given obstacles that keeps the session from running a command now, or
// "". It is the one check of the server's state. Dispatch calls it, and calls it again for a command that has had to
// wait. Scripts call it for each of their commands. For EXEC, it covers the queued commands.
//
// A caller that needs another order or another text asks for some obstacles first, and then for all the rest.
func (s *Session) Refusal(row *cmdtable.Row, obstacles Obstacles) string {
	if s.Roles.Master != nil { // the master has already accepted its commands
		return ""
	}
	for left := obstacles & s.Loop.obstacles(); left != 0; left &= left - 1 {
		if text := s.refusalFor(row, left&-left); text != "" {
			return text
		}
	}
	return ""
}

// obstacles returns the obstacles that exist at the moment, for at least some commands.
func (l *Loop) obstacles() (present Obstacles) {
	active := condition(l.Engine.Conditions.word.Load())
	add := func(o Obstacles, exists bool) {
		if exists {
			present |= o
		}
	}
	add(notLeading, active&NotLeader != 0)
	add(mistakenForShard, active&(MistakenForShard|NotLeader) == MistakenForShard)
	add(lacksPassword, active&AwaitsPassword != 0)
	add(yielding, active&Yielding != 0)
	add(OutOfMemory, active&(HasMemoryLimit|ScriptBusy) == HasMemoryLimit && l.OverMaxmemory)
	add(DiskError, active&(RDBFailed|AOFFailed|AOFRepairing) != 0)
	add(TooFewReplicas, active&LacksReplicas != 0)
	add(ReadOnlyReplica|StaleReplica, active&HasMaster != 0)
	add(NewReplica, active&AwaitsFirstSync != 0)
	add(loadingData, l.Engine.Loading())
	add(busyScript, active&ScriptBusy != 0)
	return present
}

// refusalFor returns the error with which one existing obstacle refuses a command, or "" if it does not.
func (s *Session) refusalFor(row *cmdtable.Row, obstacle Obstacles) string {
	hooks := &s.Loop.Engine.Hooks
	switch {
	case obstacle == notLeading:
		return cmp.Or(hooks.Group.Refuse(s, s.dataAccess(row)), s.refuseIfUsersStale(row))
	case obstacle == mistakenForShard && s.dataAccess(row) >= ReadsData:
		return "CLUSTERDOWN This Raft group is not the shard that a cluster expects at this address. See RAFT STATUS."
	case obstacle == lacksPassword:
		return s.refuseWithoutPassword(row)
	case obstacle == yielding:
		return s.refuseWhileYielding(row)
	case obstacle == OutOfMemory && s.DeniedOnOOM(row):
		return s.Loop.Engine.OOMError()
	case obstacle == DiskError:
		return s.refuseOnDiskError(row)
	case obstacle == TooFewReplicas && s.Writes(row):
		return ErrTooFewReplicas
	case obstacle == ReadOnlyReplica:
		return s.refuseIfReadOnly(row)
	case obstacle == StaleReplica:
		return s.refuseIfStale(row)
	case obstacle == NewReplica && row == pingRow: // load balancers go by it, and Sentinel takes it for a sign of life
		return ErrLoading
	case obstacle == NewReplica && s.hasFlag(row, cmdtable.ReadOnly) && !runsScript(row) && row != dbsizeRow:
		return ErrLoading // a script gets it for its own reads, and DBSIZE is how people watch a synchronization
	case obstacle == loadingData:
		return s.refuseIfLoading(row)
	case obstacle == busyScript && row.Flags&cmdtable.AllowBusy == 0 && !hooks.Scripts.IsDebugging():
		return hooks.Scripts.BusyError()
	}
	return ""
}

// WhyNoReads returns why the server refuses all reads, or "". In a Raft group, only loading counts. The caller must be
// inside the gate.
func (e *Engine) WhyNoReads() string {
	switch {
	case e.Loading():
		return "loading the dataset in memory"
	case e.Conditions.Any(Yielding):
		return "waiting for a replica with later writes to take over"
	case e.Conditions.Any(AwaitsFirstSync) || e.refusesStaleData():
		return "waiting for the master's data"
	}
	return ""
}

// refusesStaleData reports whether the server is a replica that must not serve its data until its link is up.
func (e *Engine) refusesStaleData() bool {
	return e.IsReplica() && !e.InGroup() && e.Conditions.Any(MasterLinkDown) &&
		(!e.Cfg.ReplicaServeStaleData || e.Conditions.Any(DataDiscarded))
}

// refuseIfReadOnly returns the error for a write on a read-only replica, or "". A writable replica records that the
// write may destroy data of its master.
func (s *Session) refuseIfReadOnly(row *cmdtable.Row) string {
	e := s.Loop.Engine
	if !e.IsReplica() || !s.Writes(row) || s.mustBroadcast(row) {
		return ""
	}
	if e.Cfg.ReplicaReadOnly {
		return "READONLY You can't write against a read only replica."
	}
	e.Changes.NoteGap()
	return ""
}

// refuseIfStale returns the MASTERDOWN error if this replica may not serve the command from stale data, or "".
func (s *Session) refuseIfStale(row *cmdtable.Row) string {
	e := s.Loop.Engine
	switch {
	case !e.refusesStaleData() || !s.lacksFlag(row, cmdtable.Stale):
		return ""
	case e.Conditions.Any(DataDiscarded):
		return ErrDataDiscarded
	}
	return "MASTERDOWN Link with MASTER is down and replica-serve-stale-data is set to 'no'."
}

// ErrDataDiscarded is the error reply while the DataDiscarded condition holds.
const ErrDataDiscarded = "MASTERDOWN This replica has discarded its old data and has not yet received the MASTER's."

// refuseIfLoading returns the LOADING error if the command needs data that is still being loaded, or "".
func (s *Session) refuseIfLoading(row *cmdtable.Row) string {
	state := s.Loop.Engine.Lifecycle.Loading.Load()
	if state == nil || s.via == SentinelPort || (state.Async && !s.hasFlag(row, cmdtable.NoAsyncLoading)) ||
		(!state.Async && !s.lacksFlag(row, cmdtable.Loading)) {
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

// refuseOnDiskError returns the error for a write or PING while the data cannot be persisted, or "".
func (s *Session) refuseOnDiskError(row *cmdtable.Row) string {
	if (!s.Writes(row) && row != pingRow) || s.via == SentinelPort {
		return ""
	}
	return s.Loop.Engine.Hooks.DiskError()
}

var (
	pingRow   = cmdtable.Lookup([]byte("ping"))
	dbsizeRow = cmdtable.Lookup([]byte("dbsize"))
)
