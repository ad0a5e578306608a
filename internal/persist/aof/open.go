package aof

import (
	"os"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
)

// Open starts appending at server startup, after Load. If the Set is empty, or not all of it is on the disk, Open
// calls writeBase to write the loaded data to a new base file, whose extension depends on isRDB. Open syncs all files
// of the Set, so that the loaded data is as durable as later appends. It also removes temporary and history files left
// by an earlier process.
func (s *Set) Open(opt LogOptions, isRDB bool, writeBase func(fsys.File) error) (*Log, error) {
	l, err := s.open(opt, isRDB, writeBase)
	if err != nil {
		return nil, err
	}
	for _, temp := range []string{tempManifestName(s.FileName), tempIncrName(s.FileName)} {
		_ = s.FS.Remove(s.path(temp)) // usually absent, and harmless if it remains
	}
	s.RemoveHistory()
	return l, nil
}

func (s *Set) open(opt LogOptions, isRDB bool, writeBase func(fsys.File) error) (*Log, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.makeDir(); err != nil {
		return nil, err
	}
	next := s.manifest.clone()
	flags := os.O_WRONLY | os.O_APPEND | os.O_CREATE
	rewrites := next.empty() || !s.isOnDisk()
	if rewrites {
		if err := s.createBase(&next, isRDB, writeBase); err != nil {
			return nil, err
		}
		flags |= os.O_TRUNC // a failed rewrite may have left a file with the name of the next incr file
	}
	last := next.last()
	created := last == nil || rewrites
	if created {
		incr := next.newIncr(s.FileName, opt.Start)
		next.retire(incr.Seq)
		last = next.last()
	}
	changed := created || last.End.Known
	last.End = Offset{} // the file is about to grow, so its recorded end offset becomes invalid
	name := last.Name
	f, err := s.FS.OpenFile(s.path(name), flags, fsys.DataFileMode)
	if err != nil {
		s.Logf(logfile.Warning, "Can't open the append-only file %s: %s", name, logfile.Strerror(err))
		return nil, err
	}
	l, err := s.openLast(opt, next, changed, f)
	if err != nil {
		_ = f.Close() // the first error is the one to report
		return nil, err
	}
	verb := "Opening"
	if created {
		verb = "Creating"
	}
	s.Logf(logfile.Notice, "%s AOF incr file %s on server start", verb, name)
	return l, nil
}

// isOnDisk reports whether the disk holds the incr files as Load has read them. It does not if an fsync has failed in
// an earlier process, which may have been unable to leave a note of that. Base files need no check, because they are
// listed only after their sync has succeeded. The caller must hold mu.
func (s *Set) isOnDisk() bool {
	if last := s.manifest.last(); last != nil && last.End.Known { // see RecordEnd
		return true
	}
	for _, info := range s.manifest.Incr {
		if err := verify(s.FS, s.path(info.Name)); err != nil {
			s.Logf(logfile.Warning, "Rewriting the AOF, because %s may have lost data in a failed fsync: %s",
				info.Name, logfile.Strerror(err))
			return false
		}
	}
	return true
}

// openLast syncs the files that the manifest m lists, and starts a Log that appends to f, the last of those files. If
// manifestChanged is set, it also installs m as the new manifest.
func (s *Set) openLast(opt LogOptions, m Manifest, manifestChanged bool, f fsys.File) (*Log, error) {
	var earlierSize int64 // total size of all files except the last
	files := m.files()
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
		earlierSize += size
	}
	if manifestChanged {
		if err := s.replaceManifest(m); err != nil {
			return nil, err
		}
	}
	if err := s.syncDirLocked(); err != nil {
		return nil, err
	}
	info, err := f.Stat()
	if err != nil {
		return nil, err
	}
	l := newLog(s, opt, f)
	l.size, l.earlierSize = info.Size(), earlierSize
	if m.Base != nil {
		l.rewriteBase, _ = s.size(m.Base.Name)
	}
	l.start()
	return l, nil
}

// createBase writes a base file and lists it in the manifest m.
func (s *Set) createBase(m *Manifest, isRDB bool, writeBase func(fsys.File) error) error {
	temp := s.parentPath(tempBaseName(os.Getpid()))
	f, err := s.FS.OpenFile(temp, os.O_RDWR|os.O_TRUNC|os.O_CREATE, fsys.DataFileMode)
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
	base := m.newBase(s.FileName, isRDB)
	if err := s.FS.Rename(temp, s.path(base.Name)); err != nil {
		s.Logf(logfile.Warning, "Error moving temp append only file on the final destination: %s",
			logfile.Strerror(err))
		_ = s.FS.Remove(temp)
		return err
	}
	s.dirUnsynced = true
	s.Logf(logfile.Notice, "Creating AOF base file %s on server start", base.Name)
	return nil
}
