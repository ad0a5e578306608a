package engine

import (
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/process"
)

// debugSettings are what DEBUG changes. Plain fields are written with the gate closed and read inside it.
type debugSettings struct {
	PauseCron     atomic.Bool // no periodic work
	AllowExpired  bool        // what has expired remains
	PeakResetMs   int64       // how long a peak of a session's replyRoom counts; negative: for ever
	KeepReplyRoom bool        // replyRoom is not resized
	LogFlushSleep int64       // µs before each write to the append-only file

	GraceSec int64 // for which a Valkey's place in the stream is kept behind its snapshot; 0: as usual

	SlotsFollow bool // slots that leave whole don't get as far as that clients may not write,
	SlotsWait   bool // or are not given away then

	StopAt atomic.Uint32 // moments of full synchronizations at which the process stops itself
}

// Moment is one of a full synchronization.
type Moment uint32

// The moments.
const (
	SnapshotBegun  Moment = 1 << iota // the master writes a snapshot; a replica has not asked for the stream behind it
	BeforeSnapshot                    // the replica has a second connection, and asks for the snapshot
	StreamsAhead                      // the replica runs what has waited for the snapshot
)

// answerTime is how long a stop of the process waits for replies of commands that have led to it.
const answerTime = 50 * time.Millisecond

// Reached stops the process if DEBUG has asked for that at this moment.
func (d *debugSettings) Reached(m Moment) {
	if Moment(d.StopAt.Load())&m == 0 {
		return
	}
	if m == StreamsAhead { // it lasts: one stop is enough
		d.StopAt.And(^uint32(m))
	} else {
		time.Sleep(answerTime)
	}
	process.StopSelf()
}

// snapshotTime is how long a stop of the process waits for the end of a snapshot.
const snapshotTime = time.Second

// SnapshotBegins is called when a snapshot for replicas begins, done being closed when it ends; the gate must be
// closed. If DEBUG has asked for a stop, all clients are paused from now on. In Redis and Valkey it is a child process
// that writes the snapshot, and goes on meanwhile; here a small one is completed before the stop.
func (e *Engine) SnapshotBegins(now int64, done <-chan struct{}) {
	if Moment(e.Debug.StopAt.Load())&SnapshotBegun == 0 {
		return
	}
	e.PauseClients(pausedByClient, PauseAll, now, now+(snapshotTime+2*answerTime).Milliseconds())
	go func() {
		defer crash.Guard()
		select {
		case <-done:
		case <-time.After(snapshotTime):
		}
		e.Debug.Reached(SnapshotBegun)
	}()
}

// debugMode is what SCRIPT DEBUG has made of a session.
type debugMode uint8

const (
	DebugsNot    debugMode = iota
	DebugsHere             // SYNC
	DebugsInCopy           // YES
	DebugsAsCopy           // it runs in the copy, for a session with DebugsInCopy
)
