package engine

import (
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/process"
)

// debugSettings are the settings of the DEBUG command. Non-atomic fields are written with the gate held exclusively and
// read inside the gate.
type debugSettings struct {
	PauseCron           atomic.Bool // suspends all periodic work
	AllowExpired        bool        // expired keys stay accessible
	PeakResetMs         int64       // interval at which a session's replyBuffer peak is reset; negative for never
	NoReplyBufferResize bool        // disables the resizing of replyBuffer
	AOFFlushSleep       int64       // sleep before each write to the AOF, in µs

	// seconds to keep the replication backlog for a Valkey replica that has received its snapshot; 0 for the default
	BacklogGraceSec int64

	HoldMigrationBeforePause   bool // outgoing slot migrations wait before the step that pauses writes
	HoldMigrationBeforeCutover bool // outgoing slot migrations wait before the step that transfers ownership

	SuspendAt atomic.Uint32 // bit set of the SyncStage values at which the process suspends itself (SIGSTOP)
}

// SyncStage is a stage of a full synchronization at which tests can make the process suspend itself (SIGSTOP).
type SyncStage uint32

// The stages.
const (
	// the master is writing a snapshot; the replica has not yet requested the replication stream
	SnapshotBegun SyncStage = 1 << iota
	// in a dual-channel synchronization, the replica has opened its second connection and is about to request the
	// snapshot
	BeforeSnapshot
	ApplyingBufferedStream // the replica is applying the stream that it buffered during the snapshot
)

// replyGracePeriod is how long the process waits before it suspends itself, so that pending replies can be sent.
const replyGracePeriod = 50 * time.Millisecond

// SuspendIfRequested suspends the process, as SIGSTOP does, if DEBUG has requested that for stage m.
func (d *debugSettings) SuspendIfRequested(m SyncStage) {
	if SyncStage(d.SuspendAt.Load())&m == 0 {
		return
	}
	if m == ApplyingBufferedStream { // this stage is reached repeatedly, so clear the request to suspend only once
		d.SuspendAt.And(^uint32(m))
	} else {
		time.Sleep(replyGracePeriod)
	}
	process.StopSelf()
}

// snapshotGracePeriod is how long the process waits for a snapshot to finish before it suspends itself.
const snapshotGracePeriod = time.Second

// SnapshotBegins is called, with the gate held exclusively, when a snapshot for replicas starts. done is closed when
// the snapshot ends. If DEBUG has requested a suspension at this stage, SnapshotBegins pauses all clients, lets a small
// snapshot finish, and then suspends the process. That imitates Redis and Valkey, whose forked child keeps writing the
// snapshot while the parent is suspended.
func (e *Engine) SnapshotBegins(now int64, done <-chan struct{}) {
	if SyncStage(e.Debug.SuspendAt.Load())&SnapshotBegun == 0 {
		return
	}
	e.PauseClients(pausedByClient, PauseAll, now, now+(snapshotGracePeriod+2*replyGracePeriod).Milliseconds())
	go func() {
		defer crash.Guard()
		select {
		case <-done:
		case <-time.After(snapshotGracePeriod):
		}
		e.Debug.SuspendIfRequested(SnapshotBegun)
	}()
}

// scriptDebugMode is a session's SCRIPT DEBUG mode.
type scriptDebugMode uint8

const (
	ScriptDebugOff  scriptDebugMode = iota
	ScriptDebugSync                 // SCRIPT DEBUG SYNC
	// SCRIPT DEBUG YES: scripts run in a temporary clone of the server, where Redis would fork
	ScriptDebugViaClone
	ScriptDebugInClone // the session inside such a clone
)
