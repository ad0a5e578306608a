package journal

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
)

// This file has the two goroutines of a Writer. One writes and one syncs, so that a slow sync delays no write.

// disk is the state of the parts. Writer.mu guards it.
type disk struct {
	next     int64       // the number of the next part; used only by the writing goroutine
	open     []fsys.File // the last part, after those that are complete but not synced
	isClosed bool        // nothing more is written
	last     *namedFiles // those of the last part; nil while they change

	syncDue   chan struct{} // wakes the syncing goroutine
	wantsSync bool          // once Writer.due has been written
	synced    int64         // the position up to which a sync has been requested
	syncedAt  time.Time     // when Tick last requested one
}

// maxUnsynced is the number of bytes that are synced without waiting for the second to end. Syncing much more at once
// can occupy a core for milliseconds, and delay an event loop that needs it.
const maxUnsynced = 4 << 20

// Tick supplies the current time and the interval until the next call, which must come several times a second.
func (w *Writer) Tick(now time.Time, interval time.Duration) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.hurry()
	if d := &w.disk; d.synced < w.queue.end && now.Add(interval).Sub(d.syncedAt) > time.Second {
		d.wantsSync, d.syncedAt = true, now
		w.work.Signal()
	}
	if s := &w.stall; s.overdue != 0 && now.Sub(s.last) >= stallTime+stallMemory {
		s.overdue = 0
		w.publish()
	}
	w.ring.tick(now)
}

// runWriting is the writing goroutine.
func (w *Writer) runWriting() {
	w.mu.Lock()
	defer w.mu.Unlock()
	d, q := &w.disk, &w.queue
	for w.err == nil && (!w.closing || q.start < w.due) {
		goal, wantsSync := w.due, d.wantsSync
		d.wantsSync = false
		for w.err == nil && q.start < goal {
			w.fail(w.step(goal))
			if q.start-d.synced >= maxUnsynced {
				w.requestSync()
			}
		}
		if wantsSync {
			w.requestSync()
		}
		for w.err == nil && !w.closing && q.start >= w.due && !d.wantsSync {
			w.work.Wait()
		}
	}
	w.dropRing(w.err == nil) // after an error, it may have writes that the part lacks
	d.isClosed = true
	close(d.syncDue)
	w.publish()
}

// step begins a part, or writes one block of what lies before goal. The caller must hold mu.
func (w *Writer) step(goal int64) error {
	q := &w.queue
	if len(w.cuts) != 0 {
		if w.cuts[0] == q.start {
			return w.createPart()
		}
		goal = min(goal, w.cuts[0])
	}
	file, data := w.disk.open[len(w.disk.open)-1], q.slice(q.start, goal)
	var err error
	w.onDisk(func() { _, err = file.Write(data) })
	if err != nil || w.err != nil {
		return err
	}
	q.drop(q.start+int64(len(data)), w.ring.inUse != nil)
	w.keep(q.start)
	w.publish()
	return nil
}

// keep records that a kill loses nothing before a position. The caller must hold mu.
func (w *Writer) keep(position int64) { w.kept.Store(max(w.kept.Load(), position)) }

// createPart begins the next part, once the previous one has been written. The caller must hold mu.
func (w *Writer) createPart() (err error) {
	const flags = os.O_WRONLY | os.O_APPEND | os.O_CREATE | os.O_EXCL
	d := &w.disk
	d.last = nil
	w.dropRing(true)
	last := namedFiles{}
	var file fsys.File
	var mapping fsys.Mapping
	w.onDisk(func() {
		// The ring comes first, so that no copy of the directory has the part without it.
		mapping = w.files.createRing(d.next)
		file, err = w.files.FS.OpenFile(w.files.Path(d.next), flags, fsys.DataFileMode)
		for _, path := range []string{w.files.Path(d.next), w.files.ringPath(d.next)} {
			if info, err := w.files.FS.Stat(path); err == nil {
				last[path] = info
			}
		}
	})
	w.ring.mapping, w.ring.part, w.ring.start = mapping, d.next, w.queue.start
	if err != nil {
		w.dropRing(true)
		return err
	}
	d.next, d.open, w.cuts = d.next+1, append(d.open, file), w.cuts[1:]
	d.last = &last
	return nil
}

// namedFiles has open files by their paths.
type namedFiles map[string]fs.FileInfo

// HasLostFile reports whether another program has removed or replaced the last part or its ring, so that writes go to a
// file that no start would find.
func (w *Writer) HasLostFile() (isLost bool) {
	w.mu.Lock()
	last := w.disk.last
	w.mu.Unlock()
	if last == nil {
		return false
	}
	for path, open := range *last {
		named, err := w.files.FS.Stat(path)
		isLost = isLost || err != nil || !fsys.SameFile(open, named)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	return isLost && w.disk.last == last
}

// requestSync has what has been written synced in the background. The caller must hold mu.
func (w *Writer) requestSync() {
	w.disk.synced = w.queue.start
	select {
	case w.disk.syncDue <- struct{}{}:
	default:
	}
}

// runSyncing is the syncing goroutine. It also closes the parts.
func (w *Writer) runSyncing() {
	var named fsys.File // the last part whose name is durable
	var err error
	for isOpen := true; isOpen; {
		_, isOpen = <-w.disk.syncDue
		w.mu.Lock()
		files := w.disk.open
		complete := files
		if isOpen && len(files) != 0 {
			complete = files[:len(files)-1]
		}
		w.disk.open = files[len(complete):]
		w.mu.Unlock()
		for _, file := range files {
			if err == nil { // a failed sync is never retried
				err = file.Sync()
				fsys.DropCache(file)
			}
		}
		if err == nil && len(files) != 0 && files[len(files)-1] != named {
			named, err = files[len(files)-1], w.files.FS.SyncDir(filepath.Dir(w.files.RDB))
		}
		for _, file := range complete {
			err = errors.Join(err, file.Close())
		}
		w.mu.Lock()
		w.fail(err)
		w.mu.Unlock()
	}
}

const (
	// stallTime is how long the disk may take for one block, or to begin a part, before replies stop waiting.
	stallTime = 250 * time.Millisecond
	// stallMemory is how long a stall counts after it has ended. Without it, a disk that is slow all the time would
	// delay clients at each write.
	stallMemory = time.Second
	// maxOverdue is the value of stall.overdue from which Append fails instead of waiting.
	maxOverdue = 4
)

// stall notices that the writing goroutine does not return from the disk. It has a timer of its own, because no Tick
// comes while a script waits in Append. Writer.mu guards it.
type stall struct {
	timer     *time.Timer
	isWriting bool
	began     time.Time // of the current operation
	overdue   int       // how often stallTime has passed in this stall; 0 if there is none
	last      time.Time // when it last did
}

// onDisk runs an operation of the writing goroutine. The caller must hold mu, which is released meanwhile.
func (w *Writer) onDisk(operation func()) {
	s := &w.stall
	s.isWriting, s.began = true, time.Now()
	if s.timer == nil {
		s.timer = time.AfterFunc(stallTime, crash.Guarded(w.noteStall))
	} else {
		s.timer.Reset(stallTime)
	}
	w.mu.Unlock()
	operation()
	w.mu.Lock()
	s.timer.Stop()
	s.isWriting = false
}

func (w *Writer) noteStall() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if s := &w.stall; s.isWriting && time.Since(s.began) >= stallTime {
		s.overdue, s.last = s.overdue+1, time.Now()
		s.timer.Reset(stallTime)
		w.publish()
	}
}

// Stalled reports whether the disk takes so long to accept writes that replies do not wait for it.
func (w *Writer) Stalled() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.stall.overdue != 0
}
