package aof

import (
	"io"
	"os"
	"strings"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
)

// stagedPrefix is the name prefix of a staging directory. Staging is used when the server starts a new AOF while there
// is an existing one that it never loaded, and that must therefore not be overwritten. The new AOF is written to the
// staging directory, which replaces the AOF directory only when the new AOF is complete. A failure or crash before that
// swap leaves the old files in place.
const stagedPrefix = "temp-new-"

// Stage empties the Set and redirects it to a staging directory. The swap happens when the first rewrite completes or
// CommitStaged is called: the existing AOF is renamed to preserveAs, and the staging directory takes its place.
func (s *Set) Stage(preserveAs string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.DirName = stagedPrefix + s.DirName
	s.preserveAs = preserveAs
	s.manifest, s.manifestErr = Manifest{}, nil
	s.dirUnsynced = true
}

// CommitStaged swaps in the staging directory, if Stage was called. If the swap fails, the error is logged and all
// names remain unchanged.
func (s *Set) CommitStaged() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.commitStaged(); err != nil {
		return err
	}
	return s.syncDirLocked()
}

func (s *Set) commitStaged() error {
	if s.preserveAs == "" {
		return nil
	}
	name := strings.TrimPrefix(s.DirName, stagedPrefix)
	if err := s.swapDirs(name); err != nil {
		s.Logf(logfile.Warning, "Can't keep the append-only file, which this server has not loaded, as %s: %s",
			s.preserveAs, logfile.Strerror(err))
		return err
	}
	s.Logf(logfile.Warning, "This server has not loaded the existing append-only file. It is kept as %s", s.preserveAs)
	s.DirName = name
	s.preserveAs = ""
	s.dirUnsynced = true
	_ = s.syncDirLocked() // on failure, retried before any data counts as durable
	return nil
}

// swapDirs renames the existing AOF to s.preserveAs, and then renames the staging directory to dirName.
func (s *Set) swapDirs(dirName string) error {
	old := s.parentPath(dirName)
	if !fsys.IsDir(s.FS, old) { // a single-file AOF from before Redis 7
		old = s.parentPath(s.FileName)
	}
	if err := s.FS.Rename(old, s.parentPath(s.preserveAs)); err != nil {
		return err
	}
	err := s.FS.SyncDir(s.parent()) // otherwise a machine crash could undo this rename but keep the next one
	if err == nil {
		err = s.FS.Rename(s.dir(), s.parentPath(dirName))
	}
	if err != nil {
		if undoErr := s.FS.Rename(s.parentPath(s.preserveAs), old); undoErr != nil {
			s.Logf(logfile.Warning, "Can't move the existing append-only file back from %s to %s: %s",
				s.preserveAs, old, logfile.Strerror(undoErr))
		}
	}
	return err
}

// unstage removes the staging directory, if there is one.
func (s *Set) unstage() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.preserveAs != "" {
		s.removeAll()
		s.preserveAs = ""
	}
}

// removeAll removes the AOF's files and its directory.
func (s *Set) removeAll() {
	err := Remove(s.Options)
	if err == nil {
		err = s.FS.Remove(s.dir())
	}
	if err != nil { // the leftover files only waste disk space
		s.Logf(logfile.Warning, "Can't remove %s: %s", s.DirName, logfile.Strerror(err))
	}
}

// RecoverStaged cleans up after a process that was killed between Stage and the end of CommitStaged. Afterward there is
// either one complete AOF or none.
func RecoverStaged(opt Options) error {
	s, staged := NewSet(opt), NewSet(opt)
	staged.Stage("")
	switch {
	case !fsys.IsDir(s.FS, staged.dir()):
		return nil
	case !fsys.IsDir(s.FS, s.dir()) && fsys.IsRegular(s.FS, ManifestPath(staged.Options)):
		err := s.FS.Rename(staged.dir(), s.dir())
		if err == nil {
			err = s.FS.SyncDir(s.parent())
		}
		if err != nil {
			s.Logf(logfile.Warning, "Can't rename %s to %s: %s", staged.DirName, s.DirName, logfile.Strerror(err))
		}
		return err
	}
	staged.removeAll()
	return nil
}

func (s *Set) originPath() string { return s.path(s.FileName + ".preloaded") }

// RecordOrigin is used after the AOF has been created by loading a backup. It writes a marker file that identifies that
// backup.
func (s *Set) RecordOrigin(backup string) error {
	f, err := s.FS.OpenFile(s.originPath(), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, fsys.DataFileMode)
	if err != nil {
		return err
	}
	defer f.Close() //nolint:errcheck // the sync reports any write error
	if _, err = io.WriteString(f, backup); err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = s.FS.SyncDir(s.dir())
	}
	return err
}

// Origin returns the backup recorded by RecordOrigin, or "" if there is none.
func (s *Set) Origin() string {
	if !fsys.IsRegular(s.FS, ManifestPath(s.Options)) {
		return ""
	}
	f, err := s.FS.OpenFile(s.originPath(), os.O_RDONLY, 0)
	if err != nil {
		return ""
	}
	defer f.Close() //nolint:errcheck // the file is only read
	backup, err := io.ReadAll(f)
	if err != nil {
		return ""
	}
	return string(backup)
}

// ClearOrigin removes the marker file of RecordOrigin, if there is one.
func (s *Set) ClearOrigin() { _ = s.FS.Remove(s.originPath()) }
