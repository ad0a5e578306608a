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

func (l *Log) wakeWriter() { l.workReady.Signal() }

// runWriter is the writer goroutine.
func (l *Log) runWriter() {
	defer l.wg.Done()
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		for l.busy || (!l.closing && !l.hasWork()) {
			l.workReady.Wait()
		}
		l.busy = true
		if l.closing {
			l.finish()
			return
		}
		l.step()
		l.busy = false
		l.changed.Broadcast()
		l.mu.Unlock()
		l.notify()
		l.mu.Lock()
	}
}

// hasWork reports whether the writer goroutine has work to do.
func (l *Log) hasWork() bool {
	if l.fatal != nil {
		return l.pendingRewrite != nil // the writer must still fail the rewrite, so that Rewrite.Ready returns
	}
	return l.pendingRewrite != nil || (len(l.buf) > 0 && l.mayWrite()) || l.syncDue()
}

// mayWrite reports whether the buffer may be written now. After an error, no write is attempted until the next Tick.
// With appendfsync everysec, writing is postponed for up to two seconds while a sync is running, because a write may
// block on a file that is being synced.
func (l *Log) mayWrite() bool {
	if l.fatal != nil || (l.writeErr != nil && l.tick < l.retryTick) {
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

// maxUnsyncedBytes is the number of unsynced bytes that triggers an early sync with appendfsync everysec. Syncing much
// more at once can occupy a core for milliseconds and delay an event loop that needs that core.
const maxUnsyncedBytes = 4 << 20

// syncDue reports whether the written data should be synced now. With appendfsync everysec, that is the case if the
// next Tick would come more than a second after the last sync, or if maxUnsyncedBytes bytes are unsynced.
func (l *Log) syncDue() bool {
	if l.synced >= l.written || l.syncErr != nil || l.syncSuspended() {
		return false
	}
	switch l.Fsync {
	case config.FsyncAlways:
		return true
	case config.FsyncEverysec:
		return l.syncing == 0 && (l.lastTick.Add(l.tickInterval).Sub(l.lastSync) > time.Second ||
			l.written-l.synced >= maxUnsyncedBytes)
	}
	return false
}

// step performs the pending work of the writer goroutine. It is called with mu held and releases mu during disk I/O.
// The flag l.busy keeps other goroutines from writing in the meantime.
func (l *Log) step() {
	if l.pendingRewrite != nil {
		l.slow = true
		l.rotateFile(l.pendingRewrite)
		l.pendingRewrite, l.slow = nil, false
		return
	}
	l.slow = l.Fsync == config.FsyncAlways || l.syncing > 0 || len(l.buf) > maxQuickWrite
	if len(l.buf) > 0 && l.mayWrite() {
		if l.Fsync == config.FsyncEverysec && l.syncing > 0 && l.draining == 0 {
			l.delayedSyncs++
			l.logf(logfile.Notice, "Asynchronous AOF fsync is taking too long (disk is busy?). Writing the AOF "+
				"buffer without waiting for fsync to complete, this may slow down Redis.")
		}
		l.write(len(l.buf))
	}
	if l.fatal == nil && l.syncDue() {
		l.lastSync = l.lastTick
		if l.Fsync == config.FsyncAlways {
			_ = l.syncFile(l.file, l.written) // a failure is recorded in l.fatal
		} else {
			l.addJob(job{file: l.file, upTo: l.written})
		}
	}
	l.slow = false
}

// finish is the last step of the writer goroutine. It writes and syncs all data, and makes the syncing goroutine exit.
func (l *Log) finish() {
	l.slow = true
	if l.pendingRewrite != nil {
		l.pendingRewrite.fail(errClosed)
		l.pendingRewrite = nil
	}
	if len(l.buf) > 0 && l.fatal == nil {
		l.write(len(l.buf))
	}
	for l.syncing > 0 {
		l.changed.Wait()
	}
	if l.synced < l.written && l.fatal == nil {
		_ = l.syncFile(l.file, l.written) // Close reports a failure
	}
	l.updateAcked()
	l.busy, l.closed = false, true
	l.jobReady.Signal()
	l.changed.Broadcast()
}

// write writes the first n bytes of the buffer. The caller must have set l.busy and must hold mu, which is released
// during the write.
func (l *Log) write(n int) {
	data := l.buf[:n]
	l.buf, l.spare = append(l.spare[:0], l.buf[n:]...), nil
	l.inflight = n
	file, size := l.file, l.size
	torn := l.torn
	l.mu.Unlock()
	var nWritten int
	var err, truncErr error
	if torn {
		nWritten, err = resumeWrite(file, size, data)
	} else {
		nWritten, err = file.Write(data)
	}
	if err != nil && nWritten > 0 {
		truncErr = undoShortWrite(file, int64(nWritten))
	}
	l.mu.Lock()
	l.inflight, l.postponedSince = 0, 0
	if err != nil {
		l.writeFailed(err, nWritten, n, truncErr)
		l.awaited = 0 // stop holding back the replies that wait for this write; later commands report the error
		l.buf = slices.Concat(data, l.buf)
	} else {
		l.writeSucceeded(n)
		l.spare = data[:0]
	}
	l.largestWrite = max(l.largestWrite, n)
	l.updateAcked()
}

// resumeWrite writes the part of data that file lacks, and returns how much of data the file then has. data belongs at
// the offset start. Only the file's size tells what is there, because a failed truncation may still have taken effect.
func resumeWrite(file fsys.File, start int64, data []byte) (int, error) {
	info, err := file.Stat()
	if err != nil {
		return 0, err
	}
	present := int(min(max(info.Size()-start, 0), int64(len(data))))
	n, err := file.Write(data[present:])
	return present + n, err
}

func (l *Log) writeSucceeded(n int) {
	if l.writeErr != nil {
		l.logf(logfile.Notice, "AOF write error looks solved, Redis can write again.")
		l.setErrors(nil, l.syncErr)
	}
	l.written += int64(n)
	l.size += int64(n)
	l.torn = false
}

// undoShortWrite removes the last n bytes of file, so that no partial record remains. The next write starts at the new
// end, because the file is in append mode.
func undoShortWrite(file fsys.File, n int64) error {
	info, err := file.Stat()
	if err != nil {
		return err
	}
	return file.Truncate(info.Size() - n)
}

// writeFailed handles a write of n bytes that failed after nWritten bytes. truncErr is the error, if any, from
// truncating that partial write.
func (l *Log) writeFailed(err error, nWritten, n int, truncErr error) {
	log := func(format string, args ...any) {}
	if l.now-l.errorLogged > writeErrorLogRate {
		l.errorLogged = l.now
		log = func(format string, args ...any) { l.logf(logfile.Warning, format, args...) }
	}
	if nWritten == 0 {
		log("Error writing to the AOF file: %s", logfile.Strerror(err))
	} else {
		log("Short write while writing to the AOF file: (nwritten=%d, expected=%d)", nWritten, n)
		if truncErr != nil {
			log("Could not remove short write from the append-only file.  Redis may refuse to load the AOF the next "+
				"time it starts.  ftruncate: %s", logfile.Strerror(truncErr))
			l.torn = true
		}
		err = syscall.ENOSPC // the usual cause of a short write, and the error that Redis reports
	}
	l.setErrors(err, l.syncErr)
	l.retryTick = l.tick + 1
	if l.Fsync == config.FsyncAlways {
		l.fatal = &FatalError{
			Text: "Can't recover from AOF write error when the AOF fsync policy is 'always'. Exiting...",
			Err:  err,
		}
	}
}

// syncFile syncs file, which holds the log up to the position upTo, and any pending directory changes. It releases mu
// in the meantime. After one failure it fails for good, because a later fsync would not report the pages that the
// kernel has dropped.
func (l *Log) syncFile(file fsys.File, upTo int64) error {
	if err := l.awaitSync(); err != nil {
		return err
	}
	l.inSync = true
	l.mu.Unlock()
	err := l.set.syncDir()
	if err == nil {
		err = file.Sync()
	}
	l.mu.Lock()
	l.inSync = false
	l.changed.Broadcast()
	if err != nil {
		l.syncFailed(err)
		return err
	}
	l.synced = max(l.synced, upTo)
	l.updateAcked()
	return nil
}

// awaitSync waits until no sync is running, and returns l.syncErr. Syncs must not overlap, because the kernel reports
// an error to only one of them.
func (l *Log) awaitSync() error {
	for l.inSync {
		l.changed.Wait()
	}
	return l.syncErr
}

// syncFailed records a failed sync. With appendfsync always the failure is fatal, because clients are waiting for it.
func (l *Log) syncFailed(err error) {
	if l.Fsync == config.FsyncAlways {
		const format = "Can't persist AOF for fsync error when the AOF fsync policy is 'always': %s. Exiting..."
		l.fatal = &FatalError{Text: fmt.Sprintf(format, logfile.Strerror(err)), Err: err}
	} else {
		l.logf(logfile.Warning, "Fail to fsync the AOF file: %s", logfile.Strerror(err))
	}
	l.setErrors(l.writeErr, err)
}

func (l *Log) setErrors(writeErr, syncErr error) {
	l.writeErr, l.syncErr = writeErr, syncErr
	if failing := writeErr != nil || syncErr != nil; l.failing.Swap(failing) != failing {
		l.onFailing(failing)
	}
}

func (l *Log) addJob(j job) {
	l.jobs = append(l.jobs, j)
	if !j.closeFile && !j.checkFiles {
		l.syncing++
	}
	l.jobReady.Signal()
}

// runSyncer is the syncing goroutine. It runs its jobs in order, so that no file is closed while it is being synced.
func (l *Log) runSyncer() {
	defer l.wg.Done()
	l.mu.Lock()
	defer l.mu.Unlock()
	for {
		for len(l.jobs) == 0 {
			if l.closed {
				return
			}
			l.jobReady.Wait()
		}
		j := l.jobs[0]
		switch {
		case j.closeFile:
			l.mu.Unlock()
			_ = j.file.Close() // the file has already been synced, so an error cannot lose data
			l.mu.Lock()
		case j.checkFiles:
			l.mu.Unlock()
			missing := l.set.findMissing()
			l.mu.Lock()
			if !l.rewriting { // ignore the result during a rewrite, which may have renamed or removed files
				l.missingFile = missing
			}
		default:
			_ = l.syncFile(j.file, j.upTo) // a failure is recorded in l.syncErr
			l.syncing--
			l.wakeWriter()
		}
		l.jobs = l.jobs[1:]
		l.changed.Broadcast()
		l.mu.Unlock()
		l.notify()
		l.mu.Lock()
	}
}
