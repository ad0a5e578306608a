package aof

import (
	"bytes"
	"errors"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"vermilion/internal/base/fsys"
)

// numberedSuffix matches what follows appendfilename in the name of a base file or an incr file, if anything does.
var numberedSuffix = regexp.MustCompile(`^(\.\d+\.(base\.rdb|base\.aof|incr\.aof))?$`)

// List returns the paths of the files in the AOF's directory that belong to it, because of their names or because the
// manifest lists them. The manifest comes first. Other servers may keep their files in the same directory.
func List(opt Options) (paths []string) {
	s := NewSet(opt)
	text, _ := fsys.ReadFile(s.FS, ManifestPath(opt)) // it may be lost or damaged
	m, _ := ParseManifest(bytes.NewReader(text))
	entries, _ := s.FS.ReadDir(s.dir()) // the directory may not exist
	for _, entry := range entries {
		name := entry.Name()
		suffix, hasPrefix := strings.CutPrefix(name, s.FileName)
		isListed := slices.ContainsFunc(m.files(), func(i Info) bool { return i.Name == name })
		if name == manifestName(s.FileName) {
			paths = slices.Insert(paths, 0, s.path(name))
		} else if isListed || (hasPrefix && numberedSuffix.MatchString(suffix)) {
			paths = append(paths, s.path(name))
		}
	}
	return paths
}

// TempPaths returns the paths of the temporary files that a crash may leave in the AOF's directory.
func TempPaths(opt Options) []string {
	s := NewSet(opt)
	return []string{s.path(tempManifestName(s.FileName)), s.path(tempIncrName(s.FileName))}
}

// Supersede empties the Set, for a new AOF in place of files that the server has not loaded. paths is the result of
// List. The new files get other names, so that the old AOF stays intact until the new manifest is in place. Just before
// that, keep must give the old files names elsewhere. They are then removed like history files.
func (s *Set) Supersede(paths []string, keep func() error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.manifest, s.manifestErr, s.keep = Manifest{}, nil, keep
	for _, path := range paths {
		if name := filepath.Base(path); name != manifestName(s.FileName) {
			s.manifest.moveToHistory(Info{Name: name, Seq: 1})
		}
	}
}

// keepSuperseded calls the function of Supersede, if that is still due. The caller must hold mu.
func (s *Set) keepSuperseded() (err error) {
	if s.keep != nil {
		err = errors.Join(s.keep(), s.SetOrigin(""))
	}
	if err == nil {
		s.keep = nil
	}
	return err
}
