package aof

import (
	"math"
	"time"

	"vermilion/internal/config"
)

// NewEagerLog starts a Log that syncs out once a second, and differs from the log of a Set in these ways:
//
//   - It never postpones a write for a sync, so that AwaitWritten can precede every reply.
//   - Append never blocks. The owner must close the log if the buffer grows too large while it is Stalled.
//   - It cannot be rewritten, and logs nothing.
func NewEagerLog(out Output, now time.Time) *Log {
	l := newLog(nil, LogOptions{Settings: Settings{Fsync: config.FsyncEverysec}, Now: now, MaxBuffer: math.MaxInt}, out)
	l.start()
	return l
}

func (l *Log) isEager() bool { return l.set == nil }

// AwaitWritten returns when an eager log has passed all appended data to the operating system, so that the data
// survives a process crash. It returns sooner if the log has failed or is Stalled.
func (l *Log) AwaitWritten() {
	if l.Acked() == math.MaxInt64 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for goal := l.appended; l.written < goal && l.writeErr == nil && !l.closed; {
		// Handing each write to the writer goroutine would triple the CPU time of a lone client's SET. A slow disk
		// shows in a sync first, and only then can the caller stop waiting.
		if !l.busy && l.syncing == 0 && len(l.buf) <= maxQuickWrite && !l.stalled() {
			l.writeDirectly()
			continue
		}
		l.wakeWriter()
		if l.stalled() {
			return
		}
		l.changed.Wait()
	}
}

const (
	// A write is stalled if it takes longer than stallTime, plus stallTimePerMiB for each MiB of it.
	stallTime       = 250 * time.Millisecond
	stallTimePerMiB = 50 * time.Millisecond
	// stallMemory is how long a stall counts after it has ended. Without it, a disk that is slow all the time would
	// delay clients at each write.
	stallMemory = time.Second
)

// stallDetector notices from one Tick to another that a write does not end.
type stallDetector struct {
	since   time.Time // the first Tick that saw the current write, or zero
	written int64     // Log.written at that time
	until   time.Time // the log counts as stalled before this time
}

func (l *Log) detectStall(now time.Time) {
	s := &l.stall
	switch {
	case l.inflight == 0:
		s.since = time.Time{}
	case s.since.IsZero() || s.written != l.written:
		s.since, s.written = now, l.written
	case now.Sub(s.since) >= stallTime+stallTimePerMiB*time.Duration(l.inflight>>20):
		s.until = now.Add(stallMemory)
		l.changed.Broadcast()
	}
}

func (l *Log) stalled() bool { return l.lastTick.Before(l.stall.until) }

// Stalled reports whether the disk takes so long to accept the writes of an eager log that AwaitWritten does not wait.
func (l *Log) Stalled() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.stalled()
}
