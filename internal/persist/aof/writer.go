package aof

import (
	"fmt"
	"slices"
	"syscall"
	"time"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/config"
)

func (l *Log) wakeWriter() { l.work.Signal() }

// runWriter is the writer goroutine.
func (l *Log) runWriter() {
	defer l.ended.Done()
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		for l.busy || !l.closing && !l.due() {
			l.work.Wait()
		}
		l.busy = true
		if l.closing {
			l.finish()
			return
		}
		l.turn()
		l.busy = false
		l.moved.Broadcast()
		l.mu.Unlock()
		l.notify()
		l.mu.Lock()
	}
}

// due reports whether the writer goroutine has something to do.
func (l *Log) due() bool {
	if l.fatal != nil {
		return l.begin != nil // the caller of Rewrite.Ready waits for the error
	}
	return l.begin != nil || len(l.buf) > 0 && l.mayWrite() || l.syncDue()
}

// mayWrite reports whether the buffer may be written now. After an error the next Tick brings another try. While a
// sync is running under everysec, writing is put off for up to two seconds, because the system may hold up a write to
// a file that is being synced.
func (l *Log) mayWrite() bool {
	if l.fatal != nil || l.writeErr != nil && l.tick < l.retryTick {
		return false
	}
	if l.Fsync != config.FsyncEverysec || l.syncing == 0 || l.draining > 0 {
		return true
	}
	if l.postponedSince == 0 {
		l.postponedSince = l.now
	}
	return l.now-l.postponedSince >= maxPostponed || len(l.buf)+l.inflight >= l.maxBuffer
}

// syncStep is how many bytes wait at most for the sync of everysec. The system may need a core for milliseconds to hand
// many more to the disk, and an event loop that needs that core waits.
const syncStep = 4 << 20

// syncDue reports whether what was written should be synced now. Under everysec that is so when the next Tick would
// come more than a second after the last sync.
func (l *Log) syncDue() bool {
	if l.synced >= l.written || l.suspended() {
		return false
	}
	switch l.Fsync {
	case config.FsyncAlways:
		return true
	case config.FsyncEverysec:
		return l.syncing == 0 && (l.ticked.Add(l.pause).Sub(l.lastSync) > time.Second || l.written-l.synced >= syncStep)
	}
	return false
}

// turn does what is due. mu is held, but not while the disk works; busy keeps others away meanwhile.
func (l *Log) turn() {
	if l.begin != nil {
		l.slow = true
		l.turnFile(l.begin)
		l.begin, l.slow = nil, false
		return
	}
	l.slow = l.Fsync == config.FsyncAlways || l.syncing > 0 || len(l.buf) > maxQuickWrite
	if len(l.buf) > 0 && l.mayWrite() {
		if l.Fsync == config.FsyncEverysec && l.syncing > 0 && l.draining == 0 {
			l.delayedSyncs++
			l.set.Logf(logfile.Notice, "Asynchronous AOF fsync is taking too long (disk is busy?). Writing the AOF "+
				"buffer without waiting for fsync to complete, this may slow down Redis.")
		}
		l.write(len(l.buf))
	}
	if l.fatal == nil && l.syncDue() {
		if l.Fsync == config.FsyncAlways {
			l.syncNow()
		} else {
			l.lastSync = l.ticked
			l.addJob(job{file: l.file, upTo: l.written})
		}
	}
	l.slow = false
}

// finish is the writer goroutine's last turn: everything is written and synced, the syncing goroutine ends.
func (l *Log) finish() {
	l.slow = true
	if l.begin != nil {
		l.begin.fail(errClosed)
		l.begin = nil
	}
	if len(l.buf) > 0 && l.fatal == nil {
		l.write(len(l.buf))
	}
	for l.syncing > 0 {
		l.moved.Wait()
	}
	if l.synced < l.written && l.fatal == nil {
		err := l.syncFile(l.file)
		if err == nil {
			l.synced = l.written
		}
		l.setErrors(l.writeErr, err)
	}
	l.updateAcked()
	l.busy, l.closed = false, true
	l.queue.Signal()
	l.moved.Broadcast()
}

// write writes the first n bytes of the buffer. busy is set and mu held; it is released meanwhile.
func (l *Log) write(n int) {
	data := l.buf[:n]
	l.buf, l.spare = append(l.spare[:0], l.buf[n:]...), nil
	l.inflight = n
	file := l.file
	l.mu.Unlock()
	done, err := file.Write(data)
	var cutErr error
	if err != nil && done > 0 {
		cutErr = cutBack(file, int64(done))
	}
	l.mu.Lock()
	l.inflight, l.postponedSince = 0, 0
	if err != nil {
		done = l.writeFailed(err, done, n, cutErr)
		l.awaited = 0 // clients hear of it by the errors that follow
		l.buf = slices.Concat(data[done:], l.buf)
	} else if l.writeErr != nil {
		l.set.Logf(logfile.Notice, "AOF write error looks solved, Redis can write again.")
		l.setErrors(nil, l.syncErr)
	}
	l.written += int64(done)
	l.size += int64(done)
	if err == nil && cap(data) <= maxSpareBuffer {
		l.spare = data[:0]
	}
	l.updateAcked()
}

// cutBack removes the last n bytes of a file, so that no part of a record stays behind. Whatever is written next goes
// to the new end, because files are opened for appending.
func cutBack(file fsys.File, n int64) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	return file.Truncate(info.Size() - n)
}

// writeFailed notes that done of n bytes were written, and that they could be removed again unless cutErr says why
// not. It returns how many of them remain in the file.
func (l *Log) writeFailed(err error, done, n int, cutErr error) (remain int) {
	log := func(format string, args ...any) {}
	if l.now-l.errorLogged > writeErrorLogRate {
		l.errorLogged = l.now
		log = func(format string, args ...any) { l.set.Logf(logfile.Warning, format, args...) }
	}
	if done == 0 {
		log("Error writing to the AOF file: %s", logfile.Strerror(err))
	} else {
		log("Short write while writing to the AOF file: (nwritten=%d, expected=%d)", done, n)
		if cutErr != nil {
			log("Could not remove short write from the append-only file.  Redis may refuse to load the AOF the next "+
				"time it starts.  ftruncate: %s", logfile.Strerror(cutErr))
			remain = done
		}
		err = syscall.ENOSPC // what a short write nearly always means, and what Redis reports
	}
	l.setErrors(err, l.syncErr)
	l.retryTick = l.tick + 1
	if l.Fsync == config.FsyncAlways {
		l.fatal = &FatalError{"Can't recover from AOF write error when the AOF fsync policy is 'always'. Exiting...", err}
	}
	return remain
}

// syncNow syncs the file in the caller's goroutine, under appendfsync always. mu is released meanwhile.
func (l *Log) syncNow() {
	upTo := l.written
	if err := l.syncFile(l.file); err != nil {
		l.syncFailed(err)
		return
	}
	l.synced, l.lastSync = max(l.synced, upTo), l.ticked
	l.setErrors(l.writeErr, nil)
	l.updateAcked()
}

// syncFailed notes that a sync failed. Under appendfsync always that is fatal: the system may have dropped what it
// could not write, and a later sync would not say so.
func (l *Log) syncFailed(err error) {
	if l.Fsync == config.FsyncAlways {
		l.fatal = &FatalError{fmt.Sprintf("Can't persist AOF for fsync error when the AOF fsync policy is 'always': %s. "+
			"Exiting...", logfile.Strerror(err)), err}
	} else if l.syncErr == nil {
		l.set.Logf(logfile.Warning, "Fail to fsync the AOF file: %s", logfile.Strerror(err))
	}
	l.setErrors(l.writeErr, err)
}

func (l *Log) setErrors(writeErr, syncErr error) {
	l.writeErr, l.syncErr = writeErr, syncErr
	if failing := writeErr != nil || syncErr != nil; l.failing.Swap(failing) != failing {
		l.tell(failing)
	}
}

// syncFile makes a file's content durable, and its name. mu is released meanwhile.
func (l *Log) syncFile(file fsys.File) error {
	l.mu.Unlock()
	defer l.mu.Lock()
	if err := l.set.syncNames(); err != nil {
		return err
	}
	return file.Sync()
}

func (l *Log) addJob(j job) {
	l.jobs = append(l.jobs, j)
	if !j.close && !j.look {
		l.syncing++
	}
	l.queue.Signal()
}

// runSyncer is the syncing goroutine. It does its jobs in order, so that no file is closed while it is being synced.
func (l *Log) runSyncer() {
	defer l.ended.Done()
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		for len(l.jobs) == 0 {
			if l.closed {
				return
			}
			l.queue.Wait()
		}
		j := l.jobs[0]
		switch {
		case j.close:
			l.mu.Unlock()
			j.file.Close() // it was synced before
			l.mu.Lock()
		case j.look:
			l.mu.Unlock()
			lost := l.set.missing()
			l.mu.Lock()
			if !l.rewriting { // which would change the files meanwhile
				l.lost = lost
			}
		default:
			l.syncDone(j, l.syncFile(j.file))
			l.wakeWriter()
		}
		l.jobs = l.jobs[1:]
		l.moved.Broadcast()
		l.mu.Unlock()
		l.notify()
		l.mu.Lock()
	}
}

func (l *Log) syncDone(j job, err error) {
	l.syncing--
	if err != nil {
		l.syncFailed(err)
		return
	}
	l.setErrors(l.writeErr, nil)
	l.synced = max(l.synced, j.upTo)
	l.updateAcked()
}
