package engine

import (
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/process"
)

// debugSettings are the settings of the DEBUG command. Non-atomic fields are written with the gate (the global
// big-reader lock) held exclusively and read inside the gate.
type debugSettings struct {
	PauseCron           atomic.Bool // suspends all periodic work
	AllowExpired        bool        // expired keys stay accessible
	PeakResetMs         int64       // interval at which a session's replyBuffer peak is reset; negative for never
	NoReplyBufferResize bool        // disables the resizing of replyBuffer
	LogFlushSleep       int64       // sleep before each write to the AOF, in µs

	GraceSec int64 // seconds to keep the backlog for a Valkey replica after its snapshot; 0 for the default

	HoldMigrationBeforePause   bool // outgoing slot migrations stop before they pause writes
	HoldMigrationBeforeCutover bool // outgoing slot migrations stop before they transfer ownership

	StopAt atomic.Uint32 // the SyncStage values at which the process stops itself
}

// SyncStage is a stage of a full synchronization at which tests can make the process stop itself.
type SyncStage uint32

// The stages.
const (
	// the master is writing a snapshot; the replica has not yet requested the stream
	SnapshotBegun SyncStage = 1 << iota
	// the replica has opened its second connection and is about to request the snapshot
	BeforeSnapshot
	ApplyingBufferedStream // the replica is applying the stream that it buffered during the snapshot
)

// replyGracePeriod is how long the process waits before it stops, so that pending replies can be sent.
const replyGracePeriod = 50 * time.Millisecond

// StopIfRequested stops the process, as SIGSTOP does, if DEBUG has requested that for stage m.
func (d *debugSettings) StopIfRequested(m SyncStage) {
	if SyncStage(d.StopAt.Load())&m == 0 {
		return
	}
	if m == ApplyingBufferedStream { // this stage is reported repeatedly, so stop only once
		d.StopAt.And(^uint32(m))
	} else {
		time.Sleep(replyGracePeriod)
	}
	process.StopSelf()
}

// snapshotGracePeriod is how long the process waits for a snapshot to finish before it stops.
const snapshotGracePeriod = time.Second

// SnapshotBegins is called, with the gate held exclusively, when a snapshot for replicas starts. done is closed when
// the snapshot ends. If DEBUG has requested a stop, SnapshotBegins pauses all clients and lets a small snapshot finish
// before it stops the process. That imitates Redis and Valkey, whose forked child keeps writing while the parent is
// stopped.
func (e *Engine) SnapshotBegins(now int64, done <-chan struct{}) {
	if SyncStage(e.Debug.StopAt.Load())&SnapshotBegun == 0 {
		return
	}
	e.PauseClients(pausedByClient, PauseAll, now, now+(snapshotGracePeriod+2*replyGracePeriod).Milliseconds())
	go func() {
		defer crash.Guard()
		select {
		case <-done:
		case <-time.After(snapshotGracePeriod):
		}
		e.Debug.StopIfRequested(SnapshotBegun)
	}()
}

// scriptDebugMode is a session's SCRIPT DEBUG mode.
type scriptDebugMode uint8

const (
	ScriptDebugOff      scriptDebugMode = iota
	ScriptDebugSync                     // SCRIPT DEBUG SYNC
	ScriptDebugViaClone                 // SCRIPT DEBUG YES: scripts run in a clone of the server
	ScriptDebugInClone                  // the session inside such a clone
)
