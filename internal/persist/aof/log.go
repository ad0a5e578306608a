package aof

import (
	"errors"
	"io/fs"
	"math"
	"os"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
)

// Settings are what can change while a Log is open.
type Settings struct {
	Fsync            config.FsyncPolicy // appendfsync
	NoFsyncOnRewrite bool               // no-appendfsync-on-rewrite
	Timestamps       bool               // aof-timestamp-enabled
}

// LogOptions say how a Log begins.
type LogOptions struct {
	Settings
	Now   time.Time
	Start int64 // replication offset at which the Log begins
	// Notify is called, in a goroutine of the Log and without locks, after Acked or WriteError or Fatal may have
	// changed. It must not block.
	Notify func()
	// Failing is called, under the lock of the Log, when a WriteError appears or goes. It must not block, and may be
	// nil.
	Failing func(bool)
	// MaxBuffer is the number of bytes waiting to be written at which Append waits for the disk; 0: 128 MiB.
	MaxBuffer int
}

const (
	defaultMaxBuffer  = 128 << 20
	maxSpareBuffer    = 1 << 20 // buffers that grew larger are given back to the collector
	writeErrorLogRate = 30      // seconds between lines about the same trouble
	maxPostponed      = 2       // seconds that a running sync may hold up writing
	maxQuickWrite     = 1 << 20 // bytes that a loop writes itself, in less than a millisecond
)

// Log appends to the last incr file of a Set. All methods may be called from any goroutine.
//
// A position is a number of bytes since the Log was opened, time annotations included. Positions are only compared.
type Log struct {
	set       *Set
	notify    func()
	tell      func(failing bool) // LogOptions.Failing
	maxBuffer int
	acked     atomic.Int64 // see Acked
	failing   atomic.Bool  // writeErr or syncErr is set

	mu    sync.Mutex
	work  sync.Cond // the writer goroutine may have something to do
	queue sync.Cond // jobs has grown, or the Log is closed
	moved sync.Cond // anything below has changed
	Settings
	buf       []byte // records that wait to be written
	spare     []byte // empty, becomes buf at the next write
	inflight  int    // bytes being written
	appended  int64  // position of the end of buf
	written   int64  // position of the end of the file
	synced    int64  // position that is on the disk
	awaited   int64  // position that replies wait for to be written, where appendfsync is not always
	file      fsys.File
	size      int64    // of file
	baseSize  int64    // of the files before file
	busy      bool     // a goroutine writes to the file, without mu
	slow      bool     // the work under way may take a disk's time
	draining  int      // callers of Drain
	begin     *Rewrite // what the writer goroutine is to begin
	rewriting bool     // a Rewrite has not ended yet
	closing   bool
	closed    bool

	now            int64         // Unix seconds, by the last Tick
	ticked         time.Time     // the last Tick
	pause          time.Duration // until the next one
	lastSync       time.Time     // the Tick before the last sync was begun
	tick           int64         // number of Ticks
	stamped        int64         // time of the last annotation
	postponedSince int64         // since when writing waits for a sync; 0: it doesn't
	background     bool          // a snapshot or rewrite is writing
	delayedSyncs   int64
	rewriteBase    int64 // size after the last rewrite

	writeErr    error // why writing fails; nil: it doesn't
	retryTick   int64 // the Tick after which a failed write is tried again
	errorLogged int64 // when the last write error was logged
	syncErr     error // why the last sync in the background failed
	fatal       *FatalError

	lost string // a file of the AOF that was removed from outside; "": none, as of the last look

	jobs    []job // for the syncing goroutine
	syncing int   // syncs among jobs, with the one under way
	ended   sync.WaitGroup
}

// A job of the syncing goroutine: to sync a file, which makes everything up to a position durable, to close it, or to
// look whether all files are there.
type job struct {
	file  fsys.File
	upTo  int64
	close bool
	look  bool
}

// FatalError is a write or sync that failed under appendfsync always: replies were promised that can't be given, and
// the data in memory can't be taken back. Redis logs the error's text and exits with status 1; nothing is written any
// more.
type FatalError struct {
	Text string // as Redis logs it
	Err  error
}

func (e *FatalError) Error() string { return e.Text }
func (e *FatalError) Unwrap() error { return e.Err }

// Open begins to append when a server starts, after Load. If the Set is empty, writeBase is called to write a base
// file of the data (an RDB file, or commands), which is empty then. All files of the Set are made durable: what was
// loaded is as safe as what will be appended. What an earlier process has left behind is removed.
func (s *Set) Open(opt LogOptions, rdb bool, writeBase func(fsys.File) error) (*Log, error) {
	l, err := s.open(opt, rdb, writeBase)
	if err != nil {
		return nil, err
	}
	for _, temp := range []string{tempManifestName(s.FileName), tempIncrName(s.FileName)} {
		_ = s.FS.Remove(s.path(temp)) // harmless if it stays; there is none as a rule
	}
	s.RemoveHistory()
	return l, nil
}

func (s *Set) open(opt LogOptions, rdb bool, writeBase func(fsys.File) error) (*Log, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.makeDir(); err != nil {
		return nil, err
	}
	next := s.manifest.clone()
	if next.empty() {
		if err := s.createBase(&next, rdb, writeBase); err != nil {
			return nil, err
		}
	}
	last := next.last()
	created := last == nil
	if created {
		next.newIncr(s.FileName, opt.Start)
		last = next.last()
	}
	changed := created || last.End.Known
	last.End = Offset{} // the file goes on
	name := last.Name
	f, err := s.FS.OpenFile(s.path(name), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o644)
	if err != nil {
		s.Logf(logfile.Warning, "Can't open the append-only file %s: %s", name, logfile.Strerror(err))
		return nil, err
	}
	l, err := s.openLast(opt, next, changed, f)
	if err != nil {
		f.Close()
		return nil, err
	}
	verb := "Opening"
	if created {
		verb = "Creating"
	}
	s.Logf(logfile.Notice, "%s AOF incr file %s on server start", verb, name)
	return l, nil
}

// openLast makes the files of next durable, and next if it is new, and starts a Log on f, the last of the files.
func (s *Set) openLast(opt LogOptions, next Manifest, changed bool, f fsys.File) (*Log, error) {
	var before int64 // the size of the files before the last
	files := next.files()
	for _, info := range files {
		if err := fsys.SyncFile(s.FS, s.path(info.Name)); err != nil {
			s.Logf(logfile.Warning, "Fail to fsync the AOF file: %s", logfile.Strerror(err))
			return nil, err
		}
	}
	for _, info := range files[:len(files)-1] {
		size, err := s.size(info.Name)
		if err != nil {
			return nil, err
		}
		before += size
	}
	if changed {
		if err := s.replaceManifest(next); err != nil {
			return nil, err
		}
	}
	if err := s.syncNamesLocked(); err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	l := newLog(s, opt, f)
	l.size, l.baseSize = info.Size(), before
	if next.Base != nil {
		l.rewriteBase, _ = s.size(next.Base.Name)
	}
	l.start()
	return l, nil
}

// createBase writes the first base file of an empty Set and lists it in next.
func (s *Set) createBase(next *Manifest, rdb bool, writeBase func(fsys.File) error) error {
	temp := s.outside(tempBaseName(os.Getpid()))
	f, err := s.FS.OpenFile(temp, os.O_RDWR|os.O_TRUNC|os.O_CREATE, 0o644)
	if err != nil {
		s.Logf(logfile.Warning, "Opening the temp file for AOF rewrite in rewriteAppendOnlyFile(): %s",
			logfile.Strerror(err))
		return err
	}
	err = writeBase(f)
	if err == nil {
		err = f.Sync()
	}
	if closeErr := f.Close(); err == nil {
		err = closeErr
	}
	if err != nil {
		s.Logf(logfile.Warning, "Write error writing append only file on disk: %s", logfile.Strerror(err))
		_ = s.FS.Remove(temp)
		return err
	}
	base := next.newBase(s.FileName, rdb)
	if err := s.FS.Rename(temp, s.path(base.Name)); err != nil {
		s.Logf(logfile.Warning, "Error moving temp append only file on the final destination: %s",
			logfile.Strerror(err))
		_ = s.FS.Remove(temp)
		return err
	}
	s.unsyncedNames = true
	s.Logf(logfile.Notice, "Creating AOF base file %s on server start", base.Name)
	return nil
}

func newLog(s *Set, opt LogOptions, f fsys.File) *Log {
	l := &Log{
		set: s, notify: opt.Notify, tell: opt.Failing, Settings: opt.Settings, file: f,
		now: opt.Now.Unix(), ticked: opt.Now, lastSync: opt.Now,
	}
	l.maxBuffer = opt.MaxBuffer
	if l.maxBuffer == 0 {
		l.maxBuffer = defaultMaxBuffer
	}
	if l.tell == nil {
		l.tell = func(bool) {}
	}
	if l.notify == nil {
		l.notify = func() {}
	}
	l.errorLogged = math.MinInt64 / 2 // the first error is logged at any time
	l.work.L, l.queue.L, l.moved.L = &l.mu, &l.mu, &l.mu
	return l
}

func (l *Log) start() {
	l.updateAcked()
	l.ended.Add(2)
	go crash.Guarded(l.runWriter)()
	go crash.Guarded(l.runSyncer)()
}

// Append adds a record, one or more whole commands in RESP that belong together, and returns the position of its end.
// The caller keeps the order of the log: it calls Append under the lock that orders its records. The record is copied;
// it is written by the next Flush or Tick. Append waits only while too much is waiting for a disk that neither writes
// nor fails.
//
// After BeginRewrite a new file begins, which must select its database again.
func (l *Log) Append(record []byte) (position int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for len(l.buf)+l.inflight >= l.maxBuffer && l.writeErr == nil && l.fatal == nil && !l.closing {
		l.wakeWriter()
		l.moved.Wait()
	}
	if l.Timestamps && l.stamped < l.now {
		l.stamped = l.now
		before := len(l.buf)
		l.buf = append(l.buf, "#TS:"...)
		l.buf = strconv.AppendInt(l.buf, l.now, 10)
		l.buf = append(l.buf, '\r', '\n')
		l.appended += int64(len(l.buf) - before)
	}
	l.buf = append(l.buf, record...)
	l.appended += int64(len(record))
	l.updateAcked()
	return l.appended
}

// Flush hands what was appended to the system, so that it survives the end of the process: Redis writes before it
// replies. It is called once per turn of a loop, before replies leave, which then wait for Acked. Under appendfsync
// always it only wakes the writer. It never waits for a sync: while one is under way, the writer goroutine does the
// writing later, and replies do not wait. Much at once is for the writer as well, and for that they do.
func (l *Log) Flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for l.busy && !l.slow && !l.closed {
		l.moved.Wait()
	}
	if len(l.buf) == 0 || l.closed { // what is appended after Close is never written
		return
	}
	if !l.mayWrite() || l.busy || l.begin != nil || l.syncing > 0 || len(l.buf) > maxQuickWrite || l.Fsync == config.FsyncAlways {
		if l.mayWrite() && l.begin == nil && l.syncing == 0 {
			l.awaited = l.appended
			l.updateAcked()
		}
		l.wakeWriter()
		return
	}
	l.busy = true
	l.write(len(l.buf))
	l.busy = false
	l.moved.Broadcast()
	if l.closing || l.due() {
		l.wakeWriter()
	}
}

// Tick brings the time; the server's cron calls it, several times a second, and says how long it will pause until the
// next call. What is due by time happens soon after: the sync of everysec, writing that was postponed, another try
// after an error.
func (l *Log) Tick(now time.Time, pause time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Unix() > l.now && len(l.jobs) == 0 && !l.rewriting {
		l.addJob(job{look: true})
	}
	l.now, l.ticked, l.pause = now.Unix(), now, pause
	l.tick++
	l.wakeWriter()
}

// Lost is the name of a file of the AOF that another program has removed, or "". What was and is appended would not be
// found at the next start, until a rewrite has begun and ended.
func (l *Log) Lost() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.lost
}

// Acked returns the position up to which replies may leave. Under appendfsync always this is what is on the disk (or,
// while no-appendfsync-on-rewrite suspends syncing, what was written). Else it is what was written as long as there is
// something to wait for, and then the largest number there is.
func (l *Log) Acked() int64 { return l.acked.Load() }

// Synced returns the position up to which everything is on the disk.
func (l *Log) Synced() int64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.synced
}

// updateAcked is called with mu held whenever what Acked depends on has changed.
func (l *Log) updateAcked() {
	switch {
	case l.Fsync != config.FsyncAlways && l.written >= l.awaited:
		l.acked.Store(math.MaxInt64)
	case l.Fsync != config.FsyncAlways, l.suspended():
		l.acked.Store(l.written)
	default:
		l.acked.Store(l.synced)
	}
}

// suspended reports whether syncing is put off because a snapshot or rewrite is writing.
func (l *Log) suspended() bool { return l.NoFsyncOnRewrite && l.background }

// Configure changes the settings.
func (l *Log) Configure(s Settings) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.Settings = s
	l.updateAcked()
	l.wakeWriter()
}

// SetBackground tells whether a snapshot or a rewrite is writing to the disk, for no-appendfsync-on-rewrite.
func (l *Log) SetBackground(on bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.background = on
	l.updateAcked()
	l.wakeWriter()
}

// WriteError returns why the last write or sync failed, nil when all is well. While it is set the server refuses
// writes with MISCONF; it goes away by itself when writing succeeds again.
func (l *Log) WriteError() error {
	if !l.failing.Load() {
		return nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.writeErr != nil {
		return l.writeErr
	}
	return l.syncErr
}

// Fatal returns the error after which the server must exit, nil without one.
func (l *Log) Fatal() *FatalError {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.fatal
}

// Drain waits until everything appended before is written, without regard to a running sync. It returns the error if
// it can't be written.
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
		if l.closed || l.writeErr != nil && l.retryTick > tick {
			return errors.Join(l.writeErr, errNotWritten)
		}
		l.moved.Wait()
	}
	return nil
}

var errNotWritten = errors.New("the append-only file could not be written")

// Sync writes and syncs what was appended before, at once and whatever the policy. The caller holds up Append.
func (l *Log) Sync() error {
	if err := l.Drain(); err != nil {
		return err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	for !l.closed && (l.busy || l.begin != nil || l.syncing > 0) {
		l.moved.Wait()
	}
	switch {
	case l.closed:
		return errNotWritten
	case l.synced >= l.written:
		return nil
	}
	l.busy, l.slow = true, true
	l.syncNow()
	l.busy, l.slow = false, false
	l.moved.Broadcast()
	l.wakeWriter()
	return l.syncErr
}

// Close writes and syncs what was appended and closes the file. Afterwards nothing may be appended. The first error
// on the way is returned; Redis logs it as "Fail to fsync the AOF file: %s" when it came from the sync.
func (l *Log) Close() error {
	l.mu.Lock()
	l.closing = true
	l.retryTick = l.tick
	l.wakeWriter()
	l.moved.Broadcast()
	l.mu.Unlock()
	l.ended.Wait()

	l.mu.Lock()
	defer l.mu.Unlock()
	var err error
	switch {
	case l.fatal != nil:
		err = l.fatal
	case l.written < l.appended:
		err = errors.Join(l.writeErr, errNotWritten)
	case l.synced < l.written:
		err = l.syncErr
	}
	if closeErr := l.file.Close(); err == nil && !errors.Is(closeErr, fs.ErrClosed) {
		err = closeErr
	}
	return err
}

// Stats are figures of INFO's section Persistence.
type Stats struct {
	CurrentSize   int64 // aof_current_size: bytes in all files
	RewriteBase   int64 // aof_base_size: CurrentSize after the last rewrite or at start
	BufferLength  int   // aof_buffer_length: bytes that wait to be written
	PendingSyncs  int   // aof_pending_bio_fsync
	DelayedSyncs  int64 // aof_delayed_fsync: writes that waited two seconds for a sync
	Written       int64 // position that was handed to the system
	Synced        int64 // position that is on the disk
	LastWriteGood bool  // aof_last_write_status
}

// Stats returns the current figures.
func (l *Log) Stats() Stats {
	l.mu.Lock()
	defer l.mu.Unlock()
	return Stats{
		CurrentSize:   l.baseSize + l.size,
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
