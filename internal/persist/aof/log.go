package aof

import (
	"errors"
	"io/fs"
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
)

// Settings are the options that can change while a Log is open.
type Settings struct {
	Fsync            config.FsyncPolicy // appendfsync
	NoFsyncOnRewrite bool               // no-appendfsync-on-rewrite
	Timestamps       bool               // aof-timestamp-enabled
}

// LogOptions configures a new Log.
type LogOptions struct {
	Settings
	Now   time.Time
	Start int64 // replication offset at which the Log starts
	// Notify is called when Acked or an error may have changed. It runs on one of the Log's goroutines with no
	// lock held, and must not block.
	Notify func()
	// Failing, if not nil, is called with true when WriteError or SyncError starts to return an error, and with
	// false when neither does any more. It is called with the Log's lock held and must not block.
	Failing func(bool)
	// MaxBuffer is the number of unwritten bytes at which Append blocks (backpressure). 0 means 128 MiB.
	MaxBuffer int
}

const (
	defaultMaxBuffer  = 128 << 20
	maxSpareBuffer    = 1 << 20 // larger buffers are reused only while the writes need them
	writeErrorLogRate = 30      // minimum seconds between log messages about write errors
	maxPostponed      = 2       // seconds for which a running sync may postpone writing
	maxQuickWrite     = 1 << 20 // the most bytes that Flush writes on an event loop, which takes under a millisecond
)

// Log appends to the last incremental (incr) file of a Set. It is safe for concurrent use. It runs two goroutines: the
// writer goroutine writes the buffered records, and the syncing goroutine runs background jobs such as fsync.
//
// A position is the number of bytes appended since the Log was opened, including timestamp annotations. Positions are
// meaningful only relative to each other.
type Log struct {
	set       *Set
	logf      func(level logfile.Level, format string, args ...any)
	notify    func()
	onFailing func(failing bool) // LogOptions.Failing
	maxBuffer int
	acked     atomic.Int64 // see Acked
	failing   atomic.Bool  // writeErr or syncErr is set
	_         [64]byte     // every turn of a loop reads the fields above, and every Append writes those below

	mu        sync.Mutex
	workReady sync.Cond // signaled when the writer goroutine may have work
	jobReady  sync.Cond // signaled when a job is added or the Log is closed
	changed   sync.Cond // broadcast when any of the state below changes
	Settings
	buf            []byte // records waiting to be written
	spare          []byte // empty buffer that replaces buf at the next write
	largestWrite   int    // bytes of the largest write since the last Tick
	inflight       int    // bytes being written
	torn           bool   // the file may end with the start of buf, from a short write that was not undone
	appended       int64  // position of the end of buf
	written        int64  // position of the end of the file
	synced         int64  // position up to which the file has been fsynced
	awaited        int64  // position that must be written before replies are sent; not used with appendfsync always
	file           fsys.File
	size           int64    // size of file
	earlierSize    int64    // total size of the AOF files that precede file
	busy           bool     // a goroutine is writing to the file without holding mu
	slow           bool     // the write in progress may block on the disk, so Flush must not wait for it
	inSync         bool     // a goroutine is in an fsync; see awaitSync
	draining       int      // number of Drain calls in progress
	pendingRewrite *Rewrite // a rewrite that is waiting for the writer goroutine to switch files
	rewriting      bool     // a Rewrite is in progress
	closing        bool
	closed         bool

	now            int64         // Unix time in seconds of the last Tick
	lastTick       time.Time     // time of the last Tick
	tickInterval   time.Duration // interval until the next Tick
	lastSync       time.Time     // value of lastTick when the last sync started
	tick           int64         // number of Ticks
	lastTimestamp  int64         // Unix time of the last timestamp annotation
	postponedSince int64         // Unix time since which writing has been postponed by a sync, or 0
	background     bool          // a snapshot or rewrite is writing to disk
	delayedSyncs   int64
	rewriteBase    int64 // total size after the last rewrite

	writeErr    error // error of the last write, or nil
	retryTick   int64 // a failed write is retried when tick reaches this value
	errorLogged int64 // Unix time at which a write error was last logged
	syncErr     error // error of the first failed sync, or nil; never cleared
	fatal       *FatalError

	missingFile string // an AOF file that was missing at the last check, or ""

	jobs    []job // queue of the syncing goroutine
	syncing int   // number of sync jobs, including the running one
	wg      sync.WaitGroup
}

// A job is a task for the syncing goroutine. By default the task is to fsync the file, which makes the log durable up
// to the position upTo. If closeFile is set, the task is to close the file. If checkFiles is set, it is to check that
// all AOF files still exist.
type job struct {
	file       fsys.File
	upTo       int64
	closeFile  bool
	checkFiles bool
}

// FatalError is a failed write or sync with appendfsync always. The changes are not durable, so their replies must not
// be sent, but the changes cannot be undone in memory either. As in Redis, the server must log Text and exit with
// status 1. The Log writes nothing further.
type FatalError struct {
	Text string // the log message, in Redis's wording
	Err  error
}

func (e *FatalError) Error() string { return e.Text }
func (e *FatalError) Unwrap() error { return e.Err }

func newLog(s *Set, opt LogOptions, f fsys.File) *Log {
	l := &Log{
		set: s, logf: s.Logf, notify: opt.Notify, onFailing: opt.Failing, Settings: opt.Settings, file: f,
		now: opt.Now.Unix(), lastTick: opt.Now, lastSync: opt.Now,
	}
	l.maxBuffer = opt.MaxBuffer
	if l.maxBuffer == 0 {
		l.maxBuffer = defaultMaxBuffer
	}
	if l.onFailing == nil {
		l.onFailing = func(bool) {}
	}
	if l.notify == nil {
		l.notify = func() {}
	}
	l.errorLogged = math.MinInt64 / 2 // ensures that the first error is logged
	l.workReady.L = &l.mu
	l.jobReady.L = &l.mu
	l.changed.L = &l.mu
	return l
}

func (l *Log) start() {
	l.updateAcked()
	l.wg.Add(2)
	go crash.Guarded(l.runWriter)()
	go crash.Guarded(l.runSyncer)()
}

// Append copies a record, which is one or more complete RESP commands in any pieces, into the buffer and returns the
// position of its end. The record is written by the next Flush or Tick. Records are written in the order of the calls,
// so the caller must still hold the lock under which it made the recorded change. Append blocks only while the buffer
// is full and the disk has not reported an error.
//
// The first record after BeginRewrite starts a new file, so it must begin with a SELECT command.
func (l *Log) Append(pieces ...[]byte) (position int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.buf)+l.inflight >= l.maxBuffer && l.writeErr == nil && l.fatal == nil && !l.closing {
		l.wakeWriter()
		l.changed.Wait()
	}
	if l.Timestamps && l.lastTimestamp < l.now {
		l.lastTimestamp = l.now
		prevLen := len(l.buf)
		l.buf = append(l.buf, "#TS:"...)
		l.buf = strconv.AppendInt(l.buf, l.now, 10)
		l.buf = append(l.buf, '\r', '\n')
		l.appended += int64(len(l.buf) - prevLen)
	}
	size := 0
	for _, p := range pieces {
		size += len(p)
	}
	l.buf = slices.Grow(l.buf, size)
	for _, p := range pieces {
		l.buf = append(l.buf, p...)
	}
	l.appended += int64(size)
	l.updateAcked()
	return l.appended
}

// Flush passes the appended data to the operating system, so that the data survives a process crash. As in Redis, this
// happens before replies are sent: an event loop calls Flush once per iteration and then waits for Acked.
//
// Flush never waits for a sync. It leaves the write to the writer goroutine in three cases:
//
//   - With appendfsync always. Replies wait for the sync.
//   - While a sync is running. Replies do not wait.
//   - If more than maxQuickWrite bytes are buffered. Replies wait for the write.
func (l *Log) Flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.busy && !l.slow && !l.closed {
		l.changed.Wait()
	}
	if len(l.buf) == 0 || l.closed { // data appended after Close is never written
		return
	}
	if !l.mayWrite() || l.busy || l.pendingRewrite != nil || l.syncing > 0 ||
		len(l.buf) > maxQuickWrite || l.Fsync == config.FsyncAlways {
		if l.mayWrite() && l.pendingRewrite == nil && l.syncing == 0 {
			l.awaited = l.appended
			l.updateAcked()
		}
		l.wakeWriter()
		return
	}
	l.writeDirectly()
}

// writeDirectly writes the buffer on the caller's goroutine. The caller must hold mu, and l.busy must not be set.
func (l *Log) writeDirectly() {
	l.busy = true
	l.write(len(l.buf))
	l.busy = false
	l.changed.Broadcast()
	if l.closing || l.hasWork() {
		l.wakeWriter()
	}
}

// Tick supplies the current time and the interval until the next Tick. The server's cron calls it several times a
// second. Tick triggers the time-based work: the sync of appendfsync everysec, postponed writes, and retries after an
// error.
func (l *Log) Tick(now time.Time, interval time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Unix() > l.now && len(l.jobs) == 0 && !l.rewriting {
		l.addJob(job{checkFiles: true})
	}
	l.now = now.Unix()
	l.lastTick = now
	l.tickInterval = interval
	l.tick++
	l.releaseBuffers()
	l.wakeWriter()
}

// releaseBuffers drops the empty buffers that are much larger than the recent writes. Under a heavy load, megabytes
// accumulate during each sync, and growing a new buffer every time would cost more than writing it.
func (l *Log) releaseBuffers() {
	limit := max(maxSpareBuffer, 4*int64(l.largestWrite))
	l.largestWrite = 0
	if int64(cap(l.spare)) > limit {
		l.spare = nil
	}
	if len(l.buf) == 0 && int64(cap(l.buf)) > limit {
		l.buf = nil
	}
}

// MissingFile returns the name of an AOF file that another program has deleted, or "". If a file is missing, the data
// cannot be loaded at the next start unless a rewrite completes first.
func (l *Log) MissingFile() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.missingFile
}

// Acked returns the position up to which replies may be sent:
//
//   - With appendfsync always, it is the synced position. While no-appendfsync-on-rewrite suspends syncing, it is the
//     written position instead.
//   - With the other policies, it is normally math.MaxInt64. While replies have to wait for a write (see Flush), it is
//     the written position.
func (l *Log) Acked() int64 { return l.acked.Load() }

// Synced returns the position up to which the log has been fsynced.
func (l *Log) Synced() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.synced
}

// updateAcked recomputes the value that Acked returns. The caller must hold mu.
func (l *Log) updateAcked() {
	switch {
	case l.Fsync != config.FsyncAlways && l.written >= l.awaited:
		l.acked.Store(math.MaxInt64)
	case l.Fsync != config.FsyncAlways, l.syncSuspended():
		l.acked.Store(l.written)
	default:
		l.acked.Store(l.synced)
	}
}

// syncSuspended reports whether no-appendfsync-on-rewrite currently suspends syncing.
func (l *Log) syncSuspended() bool { return l.NoFsyncOnRewrite && l.background }

// Configure changes the settings.
func (l *Log) Configure(s Settings) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.Settings = s
	l.updateAcked()
	l.wakeWriter()
}

// SetBackground records whether a snapshot or rewrite is writing to disk, for no-appendfsync-on-rewrite.
func (l *Log) SetBackground(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.background = on
	l.updateAcked()
	l.wakeWriter()
}

// WriteError returns the error of the last write, or nil. The error clears when a retry succeeds.
func (l *Log) WriteError() error {
	if !l.failing.Load() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.writeErr
}

// SyncError returns the error of a failed sync, or nil. The error is permanent: the file may have a hole, so Synced
// advances no further. The caller must close the Log, and start another with Set.Enable.
func (l *Log) SyncError() error {
	if !l.failing.Load() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.syncErr
}

// Fatal returns the error that requires the server to exit, or nil.
func (l *Log) Fatal() *FatalError {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fatal
}

// Drain waits until all data appended so far has been written, even if a sync is running. It returns an error if the
// data cannot be written.
func (l *Log) Drain() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.draining++
	defer func() { l.draining-- }()
	goal, tick := l.appended, l.tick
	l.retryTick = min(l.retryTick, tick)
	l.wakeWriter()
	for l.written < goal {
		if l.fatal != nil {
			return l.fatal
		}
		if l.closed || (l.writeErr != nil && l.retryTick > tick) {
			return errors.Join(l.writeErr, errNotWritten)
		}
		l.changed.Wait()
	}
	return nil
}

var errNotWritten = errors.New("the append-only file could not be written")

// Sync immediately writes and syncs all data appended so far, regardless of the fsync policy. The caller must prevent
// concurrent calls to Append.
func (l *Log) Sync() error {
	if err := l.Drain(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.closed && (l.busy || l.pendingRewrite != nil || l.syncing > 0) {
		l.changed.Wait()
	}
	switch {
	case l.closed:
		return errNotWritten
	case l.synced >= l.written:
		return l.syncErr
	}
	l.busy, l.slow = true, true
	l.lastSync = l.lastTick
	err := l.syncFile(l.file, l.written)
	l.busy, l.slow = false, false
	l.changed.Broadcast()
	l.wakeWriter()
	return err
}

// Close writes and syncs the appended data, closes the file, and returns the first error. Nothing may be appended
// afterward.
func (l *Log) Close() error {
	l.mu.Lock()
	l.closing = true
	l.retryTick = l.tick
	l.wakeWriter()
	l.changed.Broadcast()
	l.mu.Unlock()
	l.wg.Wait()

	l.mu.Lock()
	defer l.mu.Unlock()
	var err error
	switch {
	case l.fatal != nil:
		err = l.fatal
	case l.written < l.appended:
		err = errors.Join(l.writeErr, errNotWritten)
	default:
		err = l.syncErr
	}
	if closeErr := l.file.Close(); err == nil && !errors.Is(closeErr, fs.ErrClosed) {
		err = closeErr
	}
	return err
}

// Stats holds the AOF statistics for the Persistence section of INFO.
type Stats struct {
	CurrentSize   int64 // aof_current_size: total bytes in all files
	RewriteBase   int64 // aof_base_size: CurrentSize after the last rewrite or at startup
	BufferLength  int   // aof_buffer_length: bytes waiting to be written
	PendingSyncs  int   // aof_pending_bio_fsync
	DelayedSyncs  int64 // aof_delayed_fsync: writes that waited two seconds for a sync
	Written       int64 // position up to which the log has been written
	Synced        int64 // position up to which the log has been fsynced
	LastWriteGood bool  // aof_last_write_status
}

// Stats returns the current statistics.
func (l *Log) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Stats{
		CurrentSize:   l.earlierSize + l.size,
		RewriteBase:   l.rewriteBase,
		BufferLength:  len(l.buf) + l.inflight,
		PendingSyncs:  l.syncing,
		DelayedSyncs:  l.delayedSyncs,
		Written:       l.written,
		Synced:        l.synced,
		LastWriteGood: l.writeErr == nil && l.syncErr == nil,
	}
}

// ResetDelayedSyncs sets DelayedSyncs to 0, for CONFIG RESETSTAT.
func (l *Log) ResetDelayedSyncs() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.delayedSyncs = 0
}
