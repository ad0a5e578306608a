package engine

import (
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/process"
)

// debugSettings are what DEBUG changes. Plain fields are written with the gate closed and read inside it.
type debugSettings struct {
	PauseCron           atomic.Bool // no periodic work
	AllowExpired        bool        // what has expired remains
	PeakResetMs         int64       // how long a peak of a session's replyBuffer counts; negative: for ever
	NoReplyBufferResize bool        // replyBuffer is not resized
	LogFlushSleep       int64       // µs before each write to the append-only file

	GraceSec int64 // for which a Valkey's place in the stream is kept behind its snapshot; 0: as usual

	HoldMigrationBeforePause   bool // slots that leave whole don't get as far as that clients may not write,
	HoldMigrationBeforeCutover bool // or are not given away then

	StopAt atomic.Uint32 // moments of full synchronizations at which the process stops itself
}

// SyncStage is one of a full synchronization.
type SyncStage uint32

// The moments.
const (
	// the master writes a snapshot; a replica has not asked for the stream behind it
	SnapshotBegun          SyncStage = 1 << iota
	BeforeSnapshot                   // the replica has a second connection, and asks for the snapshot
	ApplyingBufferedStream           // the replica runs what has waited for the snapshot
)

// replyGracePeriod is how long a stop of the process waits for replies of commands that have led to it.
const replyGracePeriod = 50 * time.Millisecond

// StopIfRequested stops the process if DEBUG has asked for that at this moment.
func (d *debugSettings) StopIfRequested(m SyncStage) {
	if SyncStage(d.StopAt.Load())&m == 0 {
		return
	}
	if m == ApplyingBufferedStream { // it lasts: one stop is enough
		d.StopAt.And(^uint32(m))
	} else {
		time.Sleep(replyGracePeriod)
	}
	process.StopSelf()
}

// snapshotGracePeriod is how long a stop of the process waits for the end of a snapshot.
const snapshotGracePeriod = time.Second

// SnapshotBegins is called when a snapshot for replicas begins, done being closed when it ends; the gate must be
// closed. If DEBUG has asked for a stop, all clients are paused from now on. In Redis and Valkey it is a child process
// that writes the snapshot, and goes on meanwhile; here a small one is completed before the stop.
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

// scriptDebugMode is what SCRIPT DEBUG has made of a session.
type scriptDebugMode uint8

const (
	ScriptDebugOff      scriptDebugMode = iota
	ScriptDebugSync                     // SYNC
	ScriptDebugViaClone                 // YES
	ScriptDebugInClone                  // it runs in the copy, for a session with ScriptDebugViaClone
)
