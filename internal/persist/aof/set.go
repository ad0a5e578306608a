package aof

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
	"vermilion/internal/base/simtime"
)

// Options specifies the location of an AOF.
type Options struct {
	FS       fsys.FS
	Dir      string // the server's working directory; "" means the current directory
	DirName  string // appenddirname
	FileName string // appendfilename
	// Logf writes to the server's log.
	Logf func(level logfile.Level, format string, args ...any)
}

// Set is the set of files that make up an AOF. It is safe for concurrent use, except that Load and Open are called
// once, in that order, at server startup.
type Set struct {
	Options

	mu       simtime.Mutex
	manifest Manifest
	// dirUnsynced is true if there are directory changes that a crash could undo. While it is set, no data in the files
	// counts as durable.
	dirUnsynced bool
	// manifestErr is set if the directory could not be synced after the manifest was replaced. Another sync would prove
	// nothing, so the manifest has to be replaced again.
	manifestErr error
	// keep is set by Supersede until the files of the former AOF have been kept.
	keep   func() error
	backup bool // the files are read-only; see OpenBackup

	keepHistory atomic.Bool
}

// NewSet returns an empty Set, without looking at existing files.
func NewSet(opt Options) *Set { return &Set{Options: opt, dirUnsynced: true} }

// OpenBackup opens an AOF backup read-only. opt.FileName is either a manifest or a single AOF file. For such a Set,
// Load ignores an incomplete tail instead of truncating the file.
func OpenBackup(opt Options) (*Set, error) {
	name, isManifest := strings.CutSuffix(opt.FileName, manifestName(""))
	if !isManifest {
		return &Set{Options: opt, manifest: Manifest{Base: &Info{Name: name, Seq: 1, Type: Base}}, backup: true}, nil
	}
	opt.FileName = name
	s, err := OpenSet(opt)
	if err == nil {
		s.backup = true
	}
	return s, err
}

// ManifestPath returns the path of an AOF's manifest.
func ManifestPath(opt Options) string {
	return filepath.Join(opt.Dir, opt.DirName, manifestName(opt.FileName))
}

// OpenSet reads the manifest. If there is none, the Set is empty. If the manifest is unreadable or invalid, OpenSet
// logs and returns the error, and the server must not start.
func OpenSet(opt Options) (*Set, error) {
	s := NewSet(opt)
	if !fsys.IsDir(s.FS, s.dir()) {
		s.Logf(logfile.Debug, "The AOF directory %s doesn't exist", s.DirName)
		return s, nil
	}
	name := manifestName(s.FileName)
	if !fsys.IsRegular(s.FS, s.path(name)) {
		s.Logf(logfile.Debug, "The AOF manifest file %s doesn't exist", name)
		return s, nil
	}
	f, err := s.FS.OpenFile(s.path(name), os.O_RDONLY, 0)
	if err != nil {
		s.Logf(logfile.Warning, "Fatal error: can't open the AOF manifest file %s for reading: %s",
			filepath.ToSlash(filepath.Join(s.DirName, name)), logfile.Strerror(err))
		return nil, err
	}
	defer f.Close() //nolint:errcheck // the file is only read
	s.manifest, err = ParseManifest(f)
	if bad, ok := errors.AsType[*ManifestError](err); ok {
		for _, line := range bad.LogLines() {
			s.Logf(logfile.Warning, "%s", line)
		}
	}
	if err != nil {
		return nil, err
	}
	return s, nil
}

// Manifest returns a copy of the manifest.
func (s *Set) Manifest() Manifest {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.manifest.clone()
}

// End returns the replication offset at the end of the AOF. If no offset was recorded, End estimates it as the last
// file's start offset plus its size. The estimate is never too low, because a command adds at least as many bytes to
// the file as to the replication offset.
func (s *Set) End() int64 {
	m := s.Manifest()
	last := m.last()
	if last == nil {
		return 0
	}
	if last.End.Known {
		return last.End.At
	}
	size, _ := s.size(last.Name) // any error has been logged
	return last.Start.At + size
}

// RecordEnd records the replication offset at the end of the last file, after its Log has been closed without an
// error. The record also tells Open that all data has reached the disk. A failure is only logged, because End can fall
// back to an estimate.
func (s *Set) RecordEnd(offset int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	next := s.manifest.clone()
	if last := next.last(); last != nil && last.Start.Known {
		last.End = Offset{offset, true}
		_ = s.replaceManifest(next)
	}
}

// Exists reports whether there are files to load.
func (s *Set) Exists() bool {
	m := s.Manifest()
	return len(m.files()) != 0 || s.needsUpgrade()
}

// Paths returns the paths of all files needed for loading: the base file, the incr files and the manifest, in that
// order.
func (s *Set) Paths() (paths []string) {
	m := s.Manifest()
	for _, info := range m.files() {
		paths = append(paths, s.path(info.Name))
	}
	return append(paths, s.path(manifestName(s.FileName)))
}

// Remove removes all files whose names start with opt.FileName and a dot, and their temporary variants, whether or not
// a manifest lists them. It keeps the directory and any other files.
func Remove(opt Options) error {
	dir := filepath.Join(opt.Dir, opt.DirName)
	entries, err := opt.FS.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	for _, e := range entries {
		if !strings.HasPrefix(strings.TrimPrefix(e.Name(), tempPrefix), opt.FileName+".") {
			continue
		}
		path := filepath.Join(dir, e.Name())
		release := fsys.Hold(opt.FS, path)
		err = errors.Join(err, opt.FS.Remove(path))
		go crash.Guarded(release)()
	}
	return err
}

// findMissing returns the name of a file that is needed for loading but does not exist, or "".
func (s *Set) findMissing() string {
	s.mu.Lock()
	names := []string{manifestName(s.FileName)}
	for _, info := range s.manifest.files() {
		names = append(names, info.Name)
	}
	s.mu.Unlock()
	for _, name := range names {
		if _, err := s.FS.Stat(s.path(name)); errors.Is(err, fs.ErrNotExist) {
			return name
		}
	}
	return ""
}

// KeepHistory applies aof-disable-auto-gc. If keep is true, history files (those superseded by a rewrite) stay in the
// manifest and are not removed. KeepHistory does not block.
func (s *Set) KeepHistory(keep bool) { s.keepHistory.Store(keep) }

func (s *Set) dir() string             { return filepath.Join(s.Dir, s.DirName) }
func (s *Set) path(name string) string { return filepath.Join(s.Dir, s.DirName, name) }

// parentPath returns the path of a file in the server's directory, which is the parent of the AOF directory.
func (s *Set) parentPath(name string) string { return filepath.Join(s.Dir, name) }

// parent returns the server's directory.
func (s *Set) parent() string { return filepath.Clean(s.Dir) }

// makeDir creates the AOF's directory if it is missing.
func (s *Set) makeDir() error {
	if fsys.IsDir(s.FS, s.dir()) {
		return nil
	}
	err := fsys.MkdirIfMissing(s.FS, s.dir(), fsys.DataDirMode)
	if err != nil {
		s.Logf(logfile.Warning, "Can't open or create append-only dir %s: %s", s.DirName, logfile.Strerror(err))
		return err
	}
	s.dirUnsynced = true
	return nil
}

// syncDir makes the manifest and the names of its files durable, unless they are already.
func (s *Set) syncDir() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.syncDirLocked()
}

func (s *Set) syncDirLocked() error {
	if s.manifestErr == nil {
		return s.syncEntries()
	}
	if err := s.replaceManifest(s.manifest); err != nil {
		return err
	}
	return s.manifestErr
}

// syncEntries syncs the AOF directory and its parent if they have changes that a crash could undo.
func (s *Set) syncEntries() error {
	if !s.dirUnsynced {
		return nil
	}
	err := s.FS.SyncDir(s.dir())
	if err == nil {
		// The AOF directory may be new, so its entry in the parent must be synced too.
		err = s.FS.SyncDir(s.parent())
	}
	// If the directory was deleted externally, there is nothing to sync. Returning an error would block the rewrite
	// that recreates the directory; see Log.MissingFile.
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Logf(logfile.Warning, "Fail to fsync AOF directory %s: %s.", s.manifestPath(), logfile.Strerror(err))
		return err
	}
	s.dirUnsynced = false
	return nil
}

// manifestPath returns the manifest's relative path, for log messages.
func (s *Set) manifestPath() string { return s.DirName + "/" + manifestName(s.FileName) }

// replaceManifest atomically replaces the manifest with m, after syncing the directory entries of the files that m
// lists. On error, the old manifest stays in effect, both in memory and on disk. A failure of the final directory sync
// is not an error, but sets manifestErr. The caller must hold mu.
func (s *Set) replaceManifest(m Manifest) error {
	temp := tempManifestName(s.FileName)
	err := s.writeTempManifest(temp, m)
	if err == nil {
		err = s.keepSuperseded()
	}
	if err != nil {
		_ = s.FS.Remove(s.path(temp))
		return err
	}
	s.dirUnsynced = true
	if err := s.syncEntries(); err != nil {
		return err
	}
	name := manifestName(s.FileName)
	if err := s.FS.Rename(s.path(temp), s.path(name)); err != nil {
		s.Logf(logfile.Warning, "Error trying to rename the temporary AOF manifest file %s into %s: %s",
			temp, name, logfile.Strerror(err))
		return err
	}
	s.manifest = m
	s.dirUnsynced = true
	s.manifestErr = s.syncEntries()
	return nil
}

func (s *Set) writeTempManifest(temp string, m Manifest) error {
	f, err := s.FS.OpenFile(s.path(temp), os.O_WRONLY|os.O_TRUNC|os.O_CREATE, fsys.DataFileMode)
	if err != nil {
		s.Logf(logfile.Warning, "Can't open the AOF manifest file %s: %s", temp, logfile.Strerror(err))
		return err
	}
	defer f.Close() //nolint:errcheck // the sync reports any write error
	if _, err := f.Write(m.Append(nil)); err != nil {
		s.Logf(logfile.Warning, "Error trying to write the temporary AOF manifest file %s: %s",
			temp, logfile.Strerror(err))
		return err
	}
	if err := f.Sync(); err != nil {
		s.Logf(logfile.Warning, "Fail to fsync the temp AOF file %s: %s.", temp, logfile.Strerror(err))
		return err
	}
	return nil
}

// RemoveHistory removes the files that a rewrite has superseded. Failed removals are retried at the next rewrite or
// startup.
func (s *Set) RemoveHistory() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.keepHistory.Load() || s.keep != nil || len(s.manifest.History) == 0 {
		return
	}
	// The current manifest must be durable first. Otherwise a crash could restore a manifest that needs these files.
	if s.syncDirLocked() != nil {
		return
	}
	next := s.manifest.clone()
	next.History = nil
	for _, info := range s.manifest.History {
		s.Logf(logfile.Notice, "Removing the history file %s in the background", info.Name)
		release := fsys.Hold(s.FS, s.path(info.Name))
		if err := s.FS.Remove(s.path(info.Name)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			next.History = append(next.History, info)
		}
		go crash.Guarded(release)()
	}
	_ = s.replaceManifest(next)
}

// upgrade converts a single-file AOF from before Redis 7 into the base file of a multi-part AOF. If any step fails or
// is interrupted by a crash, the upgrade is repeated at the next startup.
func (s *Set) upgrade() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.makeDir(); err != nil {
		return err
	}
	if err := s.replaceManifest(Manifest{Base: &Info{Name: s.FileName, Seq: 1, Type: Base}}); err != nil {
		return err
	}
	err := s.FS.Rename(s.parentPath(s.FileName), s.path(s.FileName))
	if err != nil {
		s.Logf(logfile.Warning, "Error trying to move the old AOF file %s into dir %s: %s",
			s.FileName, s.DirName, logfile.Strerror(err))
		return err
	}
	s.dirUnsynced = true
	s.Logf(logfile.Notice, "Successfully migrated an old-style AOF file (%s) into the AOF directory (%s).",
		s.FileName, s.DirName)
	return nil
}

// needsUpgrade reports whether there is a single-file AOF to upgrade. That is the case if the file exists, and either
// the Set is empty or an earlier upgrade was interrupted.
func (s *Set) needsUpgrade() bool {
	if !fsys.IsRegular(s.FS, s.parentPath(s.FileName)) {
		return false
	}
	m := &s.manifest
	if !fsys.IsDir(s.FS, s.dir()) || m.empty() {
		return true
	}
	return m.Base != nil && len(m.Incr) == 0 && m.Base.Name == s.FileName &&
		!fsys.IsRegular(s.FS, s.path(s.FileName))
}

// size returns the size of an AOF file. It logs any error.
func (s *Set) size(name string) (int64, error) {
	info, err := s.FS.Stat(s.path(name))
	if err != nil {
		s.Logf(logfile.Warning, "Unable to obtain the AOF file %s length. stat: %s", name, logfile.Strerror(err))
		return 0, err
	}
	return info.Size(), nil
}

// tempBaseName returns the temporary name, in the server's directory, of a base file written at startup.
func tempBaseName(pid int) string { return fmt.Sprintf("temp-rewriteaof-%d.aof", pid) }
