package aof

import (
	"errors"
	"math"
	"os"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
)

// Rewrite is a rewrite under way, see the package's description. Commit or Abort ends it.
type Rewrite struct {
	log      *Log
	position int64
	start    int64 // replication offset there
	waiting  bool  // the log is new and collects into a temporary file
	// Under the log's mu until Ready has returned:
	opened bool
	err    error // why no file could be opened
	seq    int64 // the number of the incr file that begins at position
}

var (
	errClosed    = errors.New("the append-only file is closed")
	errRewriting = errors.New("a rewrite is under way already")
)

// BeginRewrite marks the end of what was appended as the place where a new incr file begins, and returns at once: a
// snapshot of the data at this very moment will replace what lies before. The caller holds up Append meanwhile, and
// lets the first record after it select its database. It waits for Ready before it relies on the new file. start is the
// replication offset of the moment.
func (l *Log) BeginRewrite(start int64) (*Rewrite, error) {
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
	r := &Rewrite{log: l, position: l.appended, start: start}
	l.begin, l.rewriting = r, true
	l.stamped = 0 // a new file says its time
	l.wakeWriter()
	return r, nil
}

// Ready waits until the new incr file is open and in the manifest. On an error the rewrite is over, nothing has
// changed, and the log goes on in the old file.
func (r *Rewrite) Ready() error {
	l := r.log
	l.mu.Lock()
	defer l.mu.Unlock()
	for !r.opened && r.err == nil {
		l.moved.Wait()
	}
	return r.err
}

// fail ends a rewrite that has not begun; the log's mu is held.
func (r *Rewrite) fail(err error) { r.err, r.log.rewriting = err, false }

func (l *Log) endRewrite() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.rewriting = false
}

// turnFile writes and syncs what lies before the rewrite's position and goes on in a new file. It runs in the writer
// goroutine with busy set and mu held, which is released while the disk works.
func (l *Log) turnFile(r *Rewrite) {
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
	if err := l.syncFile(old); err != nil {
		l.syncFailed(err)
		r.fail(err)
		return
	}
	l.synced = max(l.synced, r.position)
	l.updateAcked()
	l.mu.Unlock()
	file, seq, err := l.set.addIncr(r.start)
	l.mu.Lock()
	if err != nil {
		r.fail(err)
		return
	}
	l.file, l.size = file, 0
	l.baseSize += base
	l.lastSync = l.ticked
	r.seq, r.opened = seq, true
	l.addJob(job{file: old, close: true})
}

// addIncr creates the next incr file and lists it.
func (s *Set) addIncr(start int64) (fsys.File, int64, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.makeDir(); err != nil {
		return nil, 0, err
	}
	next := s.manifest.clone()
	info := next.newIncr(s.FileName, start)
	file, err := s.createAppend(info.Name)
	if err != nil {
		return nil, 0, err
	}
	// A rewrite that failed may have left a file of this name; without the sync a crash could bring back its content.
	if err = file.Sync(); err != nil {
		s.Logf(logfile.Warning, "Fail to fsync the AOF file: %s", logfile.Strerror(err))
	} else {
		err = s.replaceManifest(next)
	}
	if err != nil {
		file.Close()
		return nil, 0, err
	}
	s.Logf(logfile.Notice, "Creating AOF incr file %s on background rewrite", info.Name)
	return file, info.Seq, nil
}

func (s *Set) createAppend(name string) (fsys.File, error) {
	file, err := s.FS.OpenFile(s.path(name), os.O_WRONLY|os.O_APPEND|os.O_TRUNC|os.O_CREATE, 0o644)
	if err != nil {
		s.Logf(logfile.Warning, "Can't open the append-only file %s: %s", name, logfile.Strerror(err))
	}
	return file, err
}

// Enable begins a Log at run time, when appendonly becomes yes: what is appended goes to a temporary file until the
// returned Rewrite is committed. Nothing of it would be found after a crash before that, whatever Acked says. If the
// rewrite is aborted or Commit fails, the Log is closed and Enable starts anew.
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
	s.unsyncedNames = true
	s.Logf(logfile.Notice, "Creating AOF incr file %s on background rewrite", name)
	l := newLog(s, opt, file)
	l.rewriting = true
	l.start()
	return l, &Rewrite{log: l, start: opt.Start, opened: true, waiting: true}, nil
}

// StartAt tells at which replication offset a Log of Enable begins, if that was not known then. Nothing has been
// appended yet.
func (r *Rewrite) StartAt(offset int64) { r.start = offset }

// Commit makes a base file, complete in the server's directory under the name temp, the beginning of the AOF, in the
// place of all files before the rewrite's position. On an error these files stay, and temp is gone or unused.
func (r *Rewrite) Commit(temp string, rdb bool) error {
	if err := r.Ready(); err != nil {
		return err
	}
	seq := r.seq
	var err error
	if r.waiting {
		err = r.log.Drain() // the manifest will name the file
		if err == nil {
			err = r.syncWaiting()
		}
	}
	if err == nil {
		seq, err = r.log.set.replaceBase(temp, rdb, r)
	}
	if err != nil {
		_ = r.log.set.FS.Remove(r.log.set.outside(temp))
		r.Abort() // keeps what there is
		return err
	}
	if r.waiting && r.log.set.syncNames() != nil {
		r.log.unsync()
	}
	r.seq, r.waiting = seq, false
	r.log.endRewrite()
	r.log.rewritten()
	r.log.set.RemoveHistory()
	r.log.set.Logf(logfile.Notice, "Background AOF rewrite finished successfully")
	return nil
}

// syncWaiting makes durable what the temporary file has collected.
func (r *Rewrite) syncWaiting() error {
	err := fsys.SyncFile(r.log.set.FS, r.log.set.path(tempIncrName(r.log.set.FileName)))
	if err != nil {
		r.log.set.Logf(logfile.Warning, "Fail to fsync the AOF file: %s", logfile.Strerror(err))
	}
	return err
}

// Abort ends a rewrite without a new base file. Everything written so far stays part of the AOF; but a Log that waits
// for its first rewrite is closed and what it collected is removed.
func (r *Rewrite) Abort() {
	if !r.waiting {
		_ = r.Ready() // the writer goroutine may be about to turn to the new file
		r.log.endRewrite()
		return
	}
	_ = r.log.Close() // what it could not write is thrown away now
	s := r.log.set
	name := tempIncrName(s.FileName)
	s.Logf(logfile.Notice, "Removing the temp incr aof file %s in the background", name)
	_ = s.FS.Remove(s.path(name))
	s.unstage()
}

// unsync takes back that what was written so far is durable: a crash may undo the names of the files it is in. It is
// synced again, with the names.
func (l *Log) unsync() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.synced = 0
	l.updateAcked()
	l.wakeWriter()
}

// rewritten takes the sizes of the files after a rewrite.
func (l *Log) rewritten() {
	var base int64
	m := l.set.Manifest()
	files := m.files()
	for _, info := range files[:len(files)-1] {
		size, _ := l.set.size(info.Name)
		base += size
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.baseSize, l.lost = base, ""
	l.rewriteBase = l.baseSize + l.size
}

// ReplaceBase is a rewrite while no Log is open (BGREWRITEAOF with appendonly no): temp becomes the whole AOF.
func (s *Set) ReplaceBase(temp string, rdb bool) error {
	s.mu.Lock()
	err := s.makeDir()
	s.mu.Unlock()
	if err == nil {
		_, err = s.replaceBase(temp, rdb, &Rewrite{seq: math.MaxInt64})
	}
	if err != nil {
		_ = s.FS.Remove(s.outside(temp))
		s.unstage()
		return err
	}
	s.RemoveHistory()
	s.Logf(logfile.Notice, "Background AOF rewrite finished successfully")
	return nil
}

// replaceBase moves temp in as the new base and retires what it replaces: the old base and the incr files with numbers
// below the rewrite's. If that is waiting, the temporary incr file is moved in, too, behind all others. The number of
// the rewrite's incr file is returned.
func (s *Set) replaceBase(temp string, rdb bool, r *Rewrite) (seq int64, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := fsys.SyncFile(s.FS, s.outside(temp)); err != nil {
		s.Logf(logfile.Warning, "Fail to fsync the temp AOF file %s: %s.", temp, logfile.Strerror(err))
		return 0, err
	}
	seq = r.seq
	next := s.manifest.clone()
	base := next.newBase(s.FileName, rdb)
	if err := s.FS.Rename(s.outside(temp), s.path(base.Name)); err != nil {
		s.Logf(logfile.Warning, "Error trying to rename the temporary AOF base file %s into %s: %s",
			temp, base.Name, logfile.Strerror(err))
		return 0, err
	}
	s.Logf(logfile.Notice, "Successfully renamed the temporary AOF base file %s into %s", temp, base.Name)
	if r.waiting {
		incr := next.newIncr(s.FileName, r.start)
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
		if r.waiting {
			_ = s.FS.Remove(s.path(next.last().Name))
		}
		return 0, err
	}
	return seq, s.takePlace()
}
