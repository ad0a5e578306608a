package aof

import (
	"errors"
	"math"
	"os"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
)

// Rewrite is an AOF rewrite in progress; see the package comment. It must be ended with Commit or Abort.
type Rewrite struct {
	log         *Log
	position    int64
	startOffset int64 // replication offset at the position where the new incr file begins
	initial     bool  // this is the first rewrite after Enable, during which the Log appends to a temporary file
	// The following fields are guarded by the Log's mu until Ready has returned.
	opened bool
	err    error // why the new incr file could not be opened
	seq    int64 // sequence number of the new incr file
}

var (
	errClosed    = errors.New("the append-only file is closed")
	errRewriting = errors.New("a rewrite is already in progress")
)

// BeginRewrite marks the current end of the log as the start of a new incremental (incr) file, and returns immediately.
// The caller takes a snapshot of the data at the same moment, and Commit later replaces all earlier files with that
// snapshot. startOffset is the current replication offset.
//
// The caller must prevent concurrent calls to Append, begin the next record with a SELECT command, and wait for Ready
// before relying on the new file.
func (l *Log) BeginRewrite(startOffset int64) (*Rewrite, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.fatal != nil:
		return nil, l.fatal
	case l.closing:
		return nil, errClosed
	case l.rewriting:
		return nil, errRewriting
	}
	r := &Rewrite{log: l, position: l.appended, startOffset: startOffset}
	l.pendingRewrite, l.rewriting = r, true
	l.lastTimestamp = 0 // start the new file with a timestamp annotation
	l.wakeWriter()
	return r, nil
}

// Ready waits until the new incr file is open and listed in the manifest. If it returns an error, the rewrite has ended
// without effect, and the log continues in the old file.
func (r *Rewrite) Ready() error {
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()
	for !r.opened && r.err == nil {
		l.changed.Wait()
	}
	return r.err
}

// fail ends a rewrite whose incr file could not be opened. The caller must hold the Log's mu.
func (r *Rewrite) fail(err error) { r.err, r.log.rewriting = err, false }

func (l *Log) endRewrite() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rewriting = false
}

// rotateFile writes and syncs the data before the rewrite's position, and switches to a new incr file. It runs on the
// writer goroutine, with l.busy set and l.mu held. It releases l.mu during disk I/O.
func (l *Log) rotateFile(r *Rewrite) {
	if l.fatal != nil {
		r.fail(l.fatal)
		return
	}
	if n := int(r.position - l.written); n > 0 {
		l.write(n)
	}
	if l.written < r.position {
		r.fail(l.writeErr)
		return
	}
	old, base := l.file, l.size
	if err := l.syncFile(old, r.position); err != nil {
		r.fail(err)
		return
	}
	l.mu.Unlock()
	file, seq, err := l.set.addIncr(r.startOffset)
	l.mu.Lock()
	if err != nil {
		r.fail(err)
		return
	}
	l.file, l.size = file, 0
	l.earlierSize += base
	l.lastSync = l.lastTick
	r.seq, r.opened = seq, true
	l.addJob(job{file: old, closeFile: true})
}

// addIncr creates the next incr file and adds it to the manifest. It returns the file and its sequence number.
func (s *Set) addIncr(startOffset int64) (fsys.File, int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.makeDir(); err != nil {
		return nil, 0, err
	}
	next := s.manifest.clone()
	info := next.newIncr(s.FileName, startOffset)
	file, err := s.createAppend(info.Name)
	if err != nil {
		return nil, 0, err
	}
	// A failed rewrite may have left a file with this name. Without the sync, a crash could restore its old content.
	if err = file.Sync(); err != nil {
		s.Logf(logfile.Warning, "Fail to fsync the AOF file: %s", logfile.Strerror(err))
	} else {
		err = s.replaceManifest(next)
	}
	if err != nil {
		_ = file.Close() // the first error is the one to report
		return nil, 0, err
	}
	s.Logf(logfile.Notice, "Creating AOF incr file %s on background rewrite", info.Name)
	return file, info.Seq, nil
}

func (s *Set) createAppend(name string) (fsys.File, error) {
	file, err := s.FS.OpenFile(s.path(name), os.O_WRONLY|os.O_APPEND|os.O_TRUNC|os.O_CREATE, fsys.DataFileMode)
	if err != nil {
		s.Logf(logfile.Warning, "Can't open the append-only file %s: %s", name, logfile.Strerror(err))
	}
	return file, err
}

// Enable starts a Log at run time, when appendonly is set to yes. Appended data goes to a temporary file until the
// returned Rewrite is committed. Before the commit, none of that data survives a crash, regardless of Acked. If the
// rewrite is aborted or Commit fails, the Log is closed and the caller must call Enable again.
func (s *Set) Enable(opt LogOptions) (*Log, *Rewrite, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.makeDir(); err != nil {
		return nil, nil, err
	}
	name := tempIncrName(s.FileName)
	file, err := s.createAppend(name)
	if err != nil {
		return nil, nil, err
	}
	_ = file.Lock() // tells a server that starts that the file is in use
	s.dirUnsynced = true
	s.Logf(logfile.Notice, "Creating AOF incr file %s on background rewrite", name)
	l := newLog(s, opt, file)
	l.rewriting = true
	l.start()
	return l, &Rewrite{log: l, startOffset: opt.Start, opened: true, initial: true}, nil
}

// StartAt sets the starting replication offset of a Log created by Enable, for callers that did not yet have the offset
// when they called Enable. It must be called before the first Append.
func (r *Rewrite) StartAt(offset int64) { r.startOffset = offset }

// Commit installs tempName, a complete file in the server's directory, as the new base file. The new base replaces all
// files before the rewrite's position. On error, those files remain and the temporary file is removed.
func (r *Rewrite) Commit(tempName string, isRDB bool) error {
	if err := r.Ready(); err != nil {
		return err
	}
	seq := r.seq
	var err error
	if r.initial {
		err = r.log.Drain() // write the buffered records before the manifest lists their file
		if err == nil {
			err = r.syncTempIncr()
		}
	}
	if err == nil {
		seq, err = r.log.set.replaceBase(tempName, isRDB, r)
	}
	if err != nil {
		_ = r.log.set.FS.Remove(r.log.set.parentPath(tempName))
		r.Abort() // keeps the existing files
		return err
	}
	if r.initial {
		r.log.syncNames()
	}
	r.seq, r.initial = seq, false
	r.log.endRewrite()
	r.log.updateSizes()
	r.log.set.RemoveHistory()
	r.log.set.Logf(logfile.Notice, "Background AOF rewrite finished successfully")
	return nil
}

// syncTempIncr syncs the temporary incr file of an initial rewrite.
func (r *Rewrite) syncTempIncr() error {
	err := fsys.SyncFile(r.log.set.FS, r.log.set.path(tempIncrName(r.log.set.FileName)))
	if err != nil {
		r.log.set.Logf(logfile.Warning, "Fail to fsync the AOF file: %s", logfile.Strerror(err))
		return err
	}
	r.log.mu.Lock()
	defer r.log.mu.Unlock()
	return r.log.awaitSync() // the sync above does not report an error that the Log has already received
}

// Abort ends the rewrite without a new base file. All data written so far remains part of the AOF, except after an
// initial rewrite: then the Log is closed and its temporary file is removed.
func (r *Rewrite) Abort() {
	if !r.initial {
		_ = r.Ready() // wait for any pending switch to the new incr file
		r.log.endRewrite()
		return
	}
	_ = r.log.Close() // unwritten data does not matter, because the file is removed
	s := r.log.set
	name := tempIncrName(s.FileName)
	s.Logf(logfile.Notice, "Removing the temp incr aof file %s in the background", name)
	_ = s.FS.Remove(s.path(name))
}

// syncNames ensures that the renames of an initial rewrite are durable. If they are not, neither is any data that has
// been synced so far.
func (l *Log) syncNames() {
	err := l.set.syncDir()
	if err == nil {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.synced = 0
	l.syncFailed(err)
	l.updateAcked()
	l.changed.Broadcast()
}

// updateSizes recomputes the file sizes after a rewrite.
func (l *Log) updateSizes() {
	var base int64
	m := l.set.Manifest()
	files := m.files()
	for _, info := range files[:len(files)-1] {
		size, _ := l.set.size(info.Name)
		base += size
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.earlierSize, l.missingFile = base, ""
	l.rewriteBase = l.earlierSize + l.size
}

// ReplaceBase completes a rewrite while no Log is open (BGREWRITEAOF with appendonly no). The file named tempName
// becomes the whole AOF.
func (s *Set) ReplaceBase(tempName string, isRDB bool) error {
	s.mu.Lock()
	err := s.makeDir()
	s.mu.Unlock()
	if err == nil {
		_, err = s.replaceBase(tempName, isRDB, &Rewrite{seq: math.MaxInt64})
	}
	if err != nil {
		_ = s.FS.Remove(s.parentPath(tempName))
		return err
	}
	s.RemoveHistory()
	s.Logf(logfile.Notice, "Background AOF rewrite finished successfully")
	return nil
}

// replaceBase installs the file named tempName as the new base file. The old base file and the incr files that precede
// the rewrite r are marked as History (superseded) in the manifest. For an initial rewrite, replaceBase also installs
// the temporary incr file as the last file. It returns the sequence number of the rewrite's incr file.
func (s *Set) replaceBase(tempName string, isRDB bool, r *Rewrite) (seq int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := fsys.SyncFile(s.FS, s.parentPath(tempName)); err != nil {
		s.Logf(logfile.Warning, "Fail to fsync the temp AOF file %s: %s.", tempName, logfile.Strerror(err))
		return 0, err
	}
	seq = r.seq
	next := s.manifest.clone()
	base := next.newBase(s.FileName, isRDB)
	if err := s.FS.Rename(s.parentPath(tempName), s.path(base.Name)); err != nil {
		s.Logf(logfile.Warning, "Error trying to rename the temporary AOF base file %s into %s: %s",
			tempName, base.Name, logfile.Strerror(err))
		return 0, err
	}
	s.Logf(logfile.Notice, "Successfully renamed the temporary AOF base file %s into %s", tempName, base.Name)
	if r.initial {
		incr := next.newIncr(s.FileName, r.startOffset)
		seq = incr.Seq
		tempIncr := tempIncrName(s.FileName)
		if err := s.FS.Rename(s.path(tempIncr), s.path(incr.Name)); err != nil {
			s.Logf(logfile.Warning, "Error trying to rename the temporary AOF incr file %s into %s: %s",
				tempIncr, incr.Name, logfile.Strerror(err))
			_ = s.FS.Remove(s.path(base.Name))
			return 0, err
		}
		s.Logf(logfile.Notice, "Successfully renamed the temporary AOF incr file %s into %s", tempIncr, incr.Name)
	}
	next.retire(seq)
	if err := s.replaceManifest(next); err != nil {
		_ = s.FS.Remove(s.path(base.Name))
		if r.initial {
			_ = s.FS.Remove(s.path(next.last().Name))
		}
		return 0, err
	}
	return seq, nil
}
