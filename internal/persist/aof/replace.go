package aof

import (
	"io"
	"os"
	"strings"

	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
)

// A new AOF that takes the place of one that was not loaded is written into a directory beside that. The directories
// get their names when it is complete. So if the process fails or is killed before that, the old files remain; after
// it, the new ones are in place.
const stagedPrefix = "temp-new-"

// Stage has the Set begin without files, in a directory of its own. When its first rewrite is complete, or at
// TakePlace, that gets the name of the AOF's, and what is there the name kept.
func (s *Set) Stage(kept string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.DirName, s.kept, s.manifest, s.unsyncedNames = stagedPrefix+s.DirName, kept, Manifest{}, true
}

// TakePlace ends what Stage has begun, if that was called. On an error, which is logged, all names are as before.
func (s *Set) TakePlace() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.takePlace(); err != nil {
		return err
	}
	return s.syncNamesLocked()
}

func (s *Set) takePlace() error {
	if s.kept == "" {
		return nil
	}
	name := strings.TrimPrefix(s.DirName, stagedPrefix)
	if err := s.exchange(name); err != nil {
		s.Logf(logfile.Warning, "Can't keep the append-only file, which this server has not loaded, as %s: %s",
			s.kept, logfile.Strerror(err))
		return err
	}
	s.Logf(logfile.Warning, "This server has not loaded the append-only file that is there. It is kept as %s", s.kept)
	s.DirName, s.kept, s.unsyncedNames = name, "", true
	_ = s.syncNamesLocked() // tried again before anything in the files counts as durable
	return nil
}

// exchange gives the name to the directory of Stage.
func (s *Set) exchange(name string) error {
	old := s.outside(name)
	if !fsys.IsDir(s.FS, old) { // the single file of an old version
		old = s.outside(s.FileName)
	}
	if err := s.FS.Rename(old, s.outside(s.kept)); err != nil {
		return err
	}
	err := s.FS.SyncDir(s.parent()) // or a crash of the machine might undo this renaming, but not the next
	if err == nil {
		err = s.FS.Rename(s.dir(), s.outside(name))
	}
	if err != nil {
		_ = s.FS.Rename(s.outside(s.kept), old)
	}
	return err
}

// unstage removes what Stage has begun and will not be needed.
func (s *Set) unstage() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.kept != "" {
		s.removeAll()
		s.kept = ""
	}
}

// removeAll removes the directory with all that is in it of the AOF.
func (s *Set) removeAll() {
	err := Remove(s.Options)
	if err == nil {
		err = s.FS.Remove(s.dir())
	}
	if err != nil { // it only takes room
		s.Logf(logfile.Warning, "Can't remove %s: %s", s.DirName, logfile.Strerror(err))
	}
}

// FinishReplacing brings to an end what a start that was killed between Stage and TakePlace, or in the middle of that,
// has left: there is one AOF then, complete, or none.
func FinishReplacing(opt Options) error {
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

// NoteOrigin notes beside the files which backup the AOF has begun with.
func (s *Set) NoteOrigin(backup string) error {
	f, err := s.FS.OpenFile(s.originPath(), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o644)
	if err != nil {
		return err
	}
	defer f.Close()
	if _, err = io.WriteString(f, backup); err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = s.FS.SyncDir(s.dir())
	}
	return err
}

// Origin is the backup that the AOF has begun with, since the last start that called ForgetOrigin; "": none.
func (s *Set) Origin() string {
	if !fsys.IsRegular(s.FS, ManifestPath(s.Options)) {
		return ""
	}
	f, err := s.FS.OpenFile(s.originPath(), os.O_RDONLY, 0)
	if err != nil {
		return ""
	}
	defer f.Close()
	backup, err := io.ReadAll(f)
	if err != nil {
		return ""
	}
	return string(backup)
}

// ForgetOrigin takes the note of NoteOrigin away, if there is one.
func (s *Set) ForgetOrigin() { _ = s.FS.Remove(s.originPath()) }
