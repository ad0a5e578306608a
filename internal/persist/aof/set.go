package aof

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"vermilion/internal/base/crash"
	"vermilion/internal/base/fsys"
	"vermilion/internal/base/logfile"
)

// Options say where an AOF is.
type Options struct {
	FS       fsys.FS
	Dir      string // the directory the server works in; empty: the current one
	DirName  string // appenddirname
	FileName string // appendfilename
	// Logf writes to the server's log.
	Logf func(level logfile.Level, format string, args ...any)
}

// Set is the files of an AOF. Its methods may be called from any goroutine; Load and Open serve the start of a
// server and are called once, in this order.
type Set struct {
	Options

	mu       sync.Mutex
	manifest Manifest
	// unsyncedNames tells that names changed that a crash may undo. Nothing in the files counts as durable while it
	// is set.
	unsyncedNames bool
	kept          string // see Stage; "": the files are where they belong
	backup        bool   // the files are only read; see OpenBackup

	keepHistory atomic.Bool
}

// NewSet returns an empty Set, whatever files there are.
func NewSet(opt Options) *Set { return &Set{Options: opt, unsyncedNames: true} }

// OpenBackup finds the files of an AOF that is no server's: FileName is a manifest, or the only file. They stay as they
// are: Load passes over a torn end that it would cut off from the server's own file.
func OpenBackup(opt Options) (*Set, error) {
	name, listed := strings.CutSuffix(opt.FileName, manifestName(""))
	if !listed {
		return &Set{Options: opt, manifest: Manifest{Base: &Info{Name: name, Seq: 1, Type: Base}}, backup: true}, nil
	}
	opt.FileName = name
	s, err := OpenSet(opt)
	if err == nil {
		s.backup = true
	}
	return s, err
}

// ManifestPath is where the manifest of an AOF is.
func ManifestPath(opt Options) string {
	return filepath.Join(opt.Dir, opt.DirName, manifestName(opt.FileName))
}

// OpenSet reads the manifest, if there is one; without it the Set is empty. A manifest that can't be read is logged
// and returned as error: the server must not start.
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
	defer f.Close()
	s.manifest, err = ParseManifest(f)
	var bad *ManifestError
	if errors.As(err, &bad) {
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

// End is the replication offset at the end of the files. Where it was not noted it is estimated, and never too low: a
// command counts one, or its bytes.
func (s *Set) End() int64 {
	m := s.Manifest()
	last := m.last()
	if last == nil {
		return 0
	}
	if last.End.Known {
		return last.End.At
	}
	size, _ := s.size(last.Name) // logged
	return last.Start.At + size
}

// NoteEnd notes the replication offset at which the last file ends, after its Log was closed. Without it End estimates,
// so that a failure is no harm; it is logged.
func (s *Set) NoteEnd(offset int64) {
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

// Strays reports whether there are files of an AOF without a manifest that names them: it was lost, or not copied with
// them. They are not loaded, and a new AOF would take their names.
func (s *Set) Strays() bool {
	if m := s.Manifest(); !m.empty() {
		return false
	}
	entries, _ := s.FS.ReadDir(s.dir()) // most often there is no directory
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return strings.HasPrefix(e.Name(), s.FileName+".") })
}

// Paths returns the paths of all files that a start needs: base, incr files, manifest.
func (s *Set) Paths() (paths []string) {
	m := s.Manifest()
	for _, info := range m.files() {
		paths = append(paths, s.path(info.Name))
	}
	return append(paths, s.path(manifestName(s.FileName)))
}

// Remove removes all files that have names of an AOF, also if no manifest lists them. The directory stays, with what
// else is there.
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

// missing is the name of a file without which nothing, or not all, could be loaded; "": all are there.
func (s *Set) missing() string {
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

// KeepHistory sets aof-disable-auto-gc: history files are listed but not removed. It waits for nothing.
func (s *Set) KeepHistory(on bool) { s.keepHistory.Store(on) }

func (s *Set) dir() string             { return filepath.Join(s.Dir, s.DirName) }
func (s *Set) path(name string) string { return filepath.Join(s.Dir, s.DirName, name) }

// outside returns the path of a file in the server's directory.
func (s *Set) outside(name string) string { return filepath.Join(s.Dir, name) }

// parent returns the server's directory.
func (s *Set) parent() string { return filepath.Clean(s.Dir) }

// makeDir creates the AOF's directory if it is missing.
func (s *Set) makeDir() error {
	if fsys.IsDir(s.FS, s.dir()) {
		return nil
	}
	err := fsys.MkdirIfMissing(s.FS, s.dir(), 0o755)
	if err != nil {
		s.Logf(logfile.Warning, "Can't open or create append-only dir %s: %s", s.DirName, logfile.Strerror(err))
		return err
	}
	s.unsyncedNames = true
	return nil
}

// syncNames makes names durable that a crash might undo.
func (s *Set) syncNames() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.syncNamesLocked()
}

func (s *Set) syncNamesLocked() error {
	if !s.unsyncedNames {
		return nil
	}
	err := s.FS.SyncDir(s.dir())
	if err == nil {
		// The directory itself may be new.
		err = s.FS.SyncDir(s.parent())
	}
	// A directory that somebody has removed has no names left. An error would keep the rewrite from beginning that
	// makes the directory anew: see Log.Lost.
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		s.Logf(logfile.Warning, "Fail to fsync AOF directory %s: %s.", s.manifestPath(), logfile.Strerror(err))
		return err
	}
	s.unsyncedNames = false
	return nil
}

// manifestPath is the manifest's name in the log.
func (s *Set) manifestPath() string { return s.DirName + "/" + manifestName(s.FileName) }

// replaceManifest writes next and makes it the manifest. The files it names are made durable by name first. On an
// error the old manifest holds, in memory as on disk. Only that the new one is not durable yet is no error but
// leaves unsyncedNames set. mu is held.
func (s *Set) replaceManifest(next Manifest) error {
	temp := tempManifestName(s.FileName)
	if err := s.writeTempManifest(temp, next); err != nil {
		_ = s.FS.Remove(s.path(temp))
		return err
	}
	s.unsyncedNames = true
	if err := s.syncNamesLocked(); err != nil {
		return err
	}
	name := manifestName(s.FileName)
	if err := s.FS.Rename(s.path(temp), s.path(name)); err != nil {
		s.Logf(logfile.Warning, "Error trying to rename the temporary AOF manifest file %s into %s: %s",
			temp, name, logfile.Strerror(err))
		return err
	}
	s.manifest = next
	s.unsyncedNames = true
	_ = s.syncNamesLocked() // tried again before anything in the files counts as durable
	return nil
}

func (s *Set) writeTempManifest(temp string, m Manifest) error {
	f, err := s.FS.OpenFile(s.path(temp), os.O_WRONLY|os.O_TRUNC|os.O_CREATE, 0o644)
	if err != nil {
		s.Logf(logfile.Warning, "Can't open the AOF manifest file %s: %s", temp, logfile.Strerror(err))
		return err
	}
	defer f.Close()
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

// RemoveHistory removes the files that a rewrite has replaced. What fails is tried again at the next rewrite or start.
func (s *Set) RemoveHistory() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.keepHistory.Load() || len(s.manifest.History) == 0 {
		return
	}
	// Were the manifest that no longer needs the files undone by a crash, they would be missing.
	if s.syncNamesLocked() != nil {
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

// upgrade makes an old single file the base of a new Set. After a failure or a crash at any step it starts again at
// the next start.
func (s *Set) upgrade() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if err := s.makeDir(); err != nil {
		return err
	}
	if err := s.replaceManifest(Manifest{Base: &Info{Name: s.FileName, Seq: 1, Type: Base}}); err != nil {
		return err
	}
	err := s.FS.Rename(s.outside(s.FileName), s.path(s.FileName))
	if err != nil {
		s.Logf(logfile.Warning, "Error trying to move the old AOF file %s into dir %s: %s",
			s.FileName, s.DirName, logfile.Strerror(err))
		return err
	}
	s.unsyncedNames = true
	s.Logf(logfile.Notice, "Successfully migrated an old-style AOF file (%s) into the AOF directory (%s).",
		s.FileName, s.DirName)
	return nil
}

// needsUpgrade reports whether a single file of an old version waits to be moved in: there is one, and the Set is
// empty or an upgrade was begun and not finished.
func (s *Set) needsUpgrade() bool {
	if !fsys.IsRegular(s.FS, s.outside(s.FileName)) {
		return false
	}
	m := &s.manifest
	if !fsys.IsDir(s.FS, s.dir()) || m.empty() {
		return true
	}
	return m.Base != nil && len(m.Incr) == 0 && m.Base.Name == s.FileName &&
		!fsys.IsRegular(s.FS, s.path(s.FileName))
}

// size returns a file's size and logs why it can't be known.
func (s *Set) size(name string) (int64, error) {
	info, err := s.FS.Stat(s.path(name))
	if err != nil {
		s.Logf(logfile.Warning, "Unable to obtain the AOF file %s length. stat: %s", name, logfile.Strerror(err))
		return 0, err
	}
	return info.Size(), nil
}

// tempBaseName is the name, in the server's directory, of a base file being written when the server starts.
func tempBaseName(pid int) string { return fmt.Sprintf("temp-rewriteaof-%d.aof", pid) }
