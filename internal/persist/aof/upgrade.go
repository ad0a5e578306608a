package aof

import (
	"errors"

	"vermilion/internal/base/fsys"
)

// RecoverStaged finishes the work of version 0.1.0, which wrote a new AOF to a directory of its own, and then swapped
// the two directories. A crash between those renames has left the AOF under the temporary name.
func RecoverStaged(opt Options) error {
	s := NewSet(opt)
	opt.DirName = "temp-new-" + opt.DirName
	if fsys.IsDir(s.FS, s.dir()) || !fsys.IsRegular(s.FS, ManifestPath(opt)) {
		return nil
	}
	return errors.Join(s.FS.Rename(s.parentPath(opt.DirName), s.dir()), s.FS.SyncDir(s.parent()))
}
